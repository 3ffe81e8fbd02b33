"""How a scenario names a user class, and what users change in it."""

from __future__ import annotations

from squall.scenario.load import Reconnect
from squall.scenario.user_exchange import split_script


def test_a_script_is_split_at_the_name_of_its_class() -> None:
    assert split_script("a:b/chat.py") == ("a:b/chat.py", "")
    assert split_script("a:b/chat.py:Chat") == ("a:b/chat.py", "Chat")
    assert split_script("chat") == ("chat", "")


def test_users_reconnect_unless_that_is_switched_off() -> None:
    assert Reconnect().replaces_dropped(is_user=True)
    assert not Reconnect().replaces_dropped(is_user=False)
    assert not Reconnect(after_drop=False).replaces_dropped(is_user=True)
