"""Sends requests in the service's own format, matches the replies to them, and checks their content.

A reply belongs to the message whose ID it repeats (`template`). Other messages are foreign if declared so, else
unexpected. A reply that fails a condition or the user's check is wrong: it does not count as a delivery, and a correct
one may still arrive.
"""

from __future__ import annotations

import traceback
from collections.abc import Mapping
from typing import Any

from squall.errors import UserCodeError
from squall.protocols.base import FOREIGN, Answered, Event, Frame, RunContext, SessionInfo, Unexpected, Wrong
from squall.protocols.reading import MISSING, ReceivedMessage, checks_of, meets_any
from squall.protocols.template import Ids
from squall.scenario.exchanges import RequestExchange


class RequestHandler:
    """See the module."""

    def __init__(self, exchange: RequestExchange, session_info: SessionInfo, run_context: RunContext) -> None:
        self._info = session_info
        self._run_context = run_context
        self._ids = Ids(exchange.send, exchange.reply, session_info, run_context)
        self._foreign = checks_of(exchange.foreign, session_info.row)
        tests = checks_of(exchange.correct, session_info.row)
        names = [f"wrong_{each.field or 'text'}" for each in exchange.correct]
        self._correct = tuple(zip(names, tests, strict=True))
        self._check_name = exchange.check or ""

    def begin(self) -> None:
        """The stream continues: earlier requests may still be answered."""

    def message(self, sequence: int, type_index: int, at_ns: int) -> str:
        """See `ProtocolHandler`."""
        return self._ids.message(sequence, type_index, at_ns)

    def read(self, frame: Frame) -> Event:
        """See `ProtocolHandler`."""
        heard = ReceivedMessage(frame)
        if meets_any(heard, self._foreign):
            return FOREIGN
        sequence = self._ids.named_in(heard)
        if isinstance(sequence, Unexpected):
            return sequence
        for name, test in self._correct:
            if not test(heard):
                return Wrong(sequence, name)
        if self._run_context.check is not None and not self._passes(heard, sequence):
            return Wrong(sequence, "wrong_by_check")
        return Answered(sequence)

    def _passes(self, heard: ReceivedMessage, sequence: int) -> bool:
        """Whether the user's function finds the reply correct.

        Raises:
            UserCodeError: it raised. Its message is not shown: it may quote a reply, or the data.
        """
        reply = heard.text if heard.document is MISSING else heard.document
        request: Mapping[str, Any] = {
            **self._info.row,
            "id": self._ids.id_of(sequence),
            "seq": sequence,
            "session": self._info.session,
        }
        check = self._run_context.check
        try:
            return check is None or bool(check(reply, request))
        except Exception as error:  # noqa: BLE001 - the user's code may raise anything
            frames = traceback.extract_tb(error.__traceback__)
            row = f", data row {self._info.index + 1}" if self._info.row else ""
            raise UserCodeError(
                f"exchange.check {self._check_name}: {type(error).__name__} at line {frames[-1].lineno}"
                f" for the reply to message {sequence} of session {self._info.session}{row}",
                hint="its message is hidden: it may quote a data file or a reply",
            ) from None
