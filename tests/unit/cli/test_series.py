"""The commands of the packaged tests, as far as no connection is made."""

from __future__ import annotations

from typing import Any

import pytest
import typer

from squall.cli.series import SCALE, _names_a_target, _scale, arguments_of, refuse_flags
from squall.errors import PlanError
from squall.series.acks import AcksSeries
from squall.series.delivery import DeliverySeries
from squall.series.ordering import OrderingSeries
from squall.series.scaling import ScalingLevel, ScalingSeries
from unit.cli.conftest import World


def test_a_scale_is_the_flag_s_else_the_variable_s_else_full(world: World) -> None:
    assert _scale(world.state(environment={SCALE: "smoke"}), "standard") == "standard"
    assert _scale(world.state(environment={SCALE: "smoke"}), None) == "smoke"
    assert _scale(world.state(), None) == "full"
    with pytest.raises(typer.BadParameter, match="none of smoke, standard, full"):
        _scale(world.state(), "huge")


def test_a_target_is_named_by_an_argument_a_flag_or_a_variable(world: World) -> None:
    assert _names_a_target(world.state(), "ws://one", {})
    assert _names_a_target(world.state(), None, {"target": ["ws://one"]})
    assert _names_a_target(world.state(environment={"SQUALL_TARGET__URL": "ws://one"}), None, {})
    assert not _names_a_target(world.state(environment={"SQUALL_SEED": "4"}), None, {"target": []})


def test_flags_that_a_test_reads_itself_are_taken_out_and_the_others_are_left() -> None:
    given: dict[str, Any] = {"connections": ["10k"], "hold": ["30m"], "messages": [], "seed": ["4"]}
    assert arguments_of(DeliverySeries, given) == {"connections": 10_000, "duration": 1800}
    assert given == {"seed": ["4"]}
    given = {"pattern": ["burst", "rooms"], "settle": ["2s"], "messages": ["5"], "hold": None}
    assert arguments_of(OrderingSeries, given) == {
        "messages_per_connection": 5,
        "tests": ["burst", "rooms"],
        "settle": 2,
    }
    assert given == {"hold": None}


def test_a_flag_can_set_a_field_of_an_argument() -> None:
    given = {"max_retries": ["2"], "drop_rate": ["5%"], "backoff": None}
    assert arguments_of(AcksSeries, given) == {
        "messages": {"max_retry_attempts": 2},
        "faults": {"network_drop_rate": 0.05},
    }


@pytest.mark.parametrize(
    ("given", "flag", "why"),
    [
        ({"hold": ["soon"]}, "--hold", "soon"),
        ({"messages": ["1", "2"]}, "--messages", "2 times"),
    ],
)
def test_a_value_that_is_none_is_refused_by_the_flag_s_name(
    given: dict[str, Any], flag: str, why: str
) -> None:
    with pytest.raises(typer.BadParameter, match=why) as refused:
        arguments_of(DeliverySeries, given)
    assert refused.value.param_hint == flag


def level(text: str) -> Any:
    return ScalingSeries.requested("full", **arguments_of(ScalingSeries, {"level": [text]})).levels[0]


def test_a_level_is_connections_a_duration_and_a_latency() -> None:
    asked = ScalingLevel(connections=10_000, duration=300, expected_latency=100)
    assert level("10k:5m:100ms") == level("10000:300:100") == level("10k:5m:0.1s") == asked


@pytest.mark.parametrize("text", ["5", "1000:5m", "many:5m:50", "1000:soon:50", "1000:5m:quick"])
def test_what_is_no_level_is_refused(text: str) -> None:
    with pytest.raises(PlanError, match=f"level {text}: ") as refused:
        level(text)
    assert "CONNECTIONS:DURATION:LATENCY" in refused.value.hint


def test_a_latency_without_a_unit_is_in_milliseconds() -> None:
    read = [arguments_of(ScalingSeries, {"growth_floor": [text]}) for text in ("5", "2.5", "5ms")]
    assert read == [{"growth_floor": 5}, {"growth_floor": 2.5}, {"growth_floor": 5}]


@pytest.mark.parametrize(
    ("flag", "why"),
    [
        *(
            (each, "each level has its own")
            for each in ("connections", "ramp", "ramp_up", "hold", "ramp_down")
        ),
        ("name", "each run is called by its level"),
        ("arrivals", "it holds a number of connections"),
        ("messages", "sends as long as it is held"),
        *((each, "it is for a single run") for each in ("junit", "web", "prometheus", "linger")),
    ],
)
def test_a_flag_that_would_do_nothing_is_refused_by_its_name(flag: str, why: str) -> None:
    with pytest.raises(typer.BadParameter, match=f"a scaling test takes none: .*{why}") as refused:
        refuse_flags(ScalingSeries, {flag: ["1"], "rate": ["2/s"]})
    assert refused.value.param_hint == f"--{flag.replace('_', '-')}"
