"""A trend as summary.json has it."""

from __future__ import annotations

import msgspec

from squall.record.growth import Growth


def test_a_limit_that_is_not_known_is_written_as_null() -> None:
    figures = dict.fromkeys(
        ("start_s", "end_s", "first", "last", "per_hour", "per_hour_least", "per_hour_most"), 0.0
    )
    growth = Growth(source="", figure="delivered_per_s", found=False, p_value=1.0, **figures)
    assert msgspec.json.encode(growth).endswith(b'"limit":null,"limit_in_s":null}')
