"""The ledger of a room: which messages of each publisher each other member should get, and which of them arrived.

**Definitions.** A member should get a message (it is *expected*) if both its publisher and that member were joined at the
publish. A member is joined from the answer to its join until it begins to leave, or its connection ends. Messages that
are published while a join or a leave is pending are not expected: they are not counted, and their arrival is
`NOT_EXPECTED`. Every figure counts expected (message, member) pairs: each pair has the outcomes and events of `ledger`, in
the account of its publisher and its member. If one of the two connections breaks, the account goes on, and what was in
flight stays unknown unless a valid copy arrives later: also after the publisher has ended, because the service may
still hold a copy. The account is settled when its member has ended or its publisher has left. *Recovered* is what
arrives on a later connection of the member than it had at the publish.

**Positions.** The messages of a publisher that one member should get are ranges of its numbers. An account maps them to
*positions*, 0, 1, 2, …, without gaps, so that it can use a `ledger.Stream` of positions. At most `RUNS_KEPT` ranges are
kept: what is still missing of older ones stays unknown.

**Memory.** A room of n members has at most n · (n − 1) accounts, each with its own window. `window_of` limits those of
one receiver together to the size of a single stream's, but each has at least 64.

Knows no sockets, clocks or types; the publisher's labels are passed in at the publish.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import cython
from cython import cast, longlong
from cython import int as c_int

if not cython.compiled:  # compiled, these come from the .pxd
    from squall.delivery.ledger import Stream

    NOT_EXPECTED = 5

from squall.delivery.ledger import WINDOW, GapPiece, OutcomeOf, Range, Wait

RUNS_KEPT = 16
WINDOW_MIN = 64


def window_of(members: int) -> int:
    """The window of each account in a room with this many members."""
    return max(WINDOW_MIN, WINDOW // max(1, members - 1))


class MemberAccount:
    """The account of one publisher and one member. `stream` counts in positions; a number is one of the publisher's."""

    def __init__(self, publisher: int, member: int, window: int, orders: bool = True) -> None:
        self.publisher = publisher
        self.member = member
        self.stream = Stream(orders, window)
        self.first = 0
        self.base = 0
        self.earlier = None
        self.read_since = 0

    # --- expected messages ---

    def open(self, number: int) -> list[Range]:
        """From this number on the member should get the messages. Returns the numbers that become unknown by that."""
        position: longlong = self.stream.next_sequence
        if self.first + position - self.base == number:
            return []
        given_up: list[Range] = []
        if position > self.base:
            if self.earlier is None:
                self.earlier = []
            self.earlier.append((self.first, self.base, position))
            if len(self.earlier) > RUNS_KEPT:
                given_up = self._in_numbers(self.stream.give_up_below(self.earlier[1][1]))
                del self.earlier[0]
        self.first, self.base = number, position
        return given_up

    def publish(self, label: c_int) -> int:
        """One more message for the member, under this label; returns its position."""
        if label != self.stream.label:
            self.stream.begin_segment(label, self.stream.epoch)
        return self.stream.assign()

    def breaks(self, *, reader: bool) -> None:
        """The connection of the publisher or the reader broke: what was in flight is no longer expected."""
        self.stream.begin_segment(self.stream.label, self.stream.epoch + 1)
        if reader:
            self.read_since = self.stream.epoch

    def settle(self, lived: bool, outcome_of: OutcomeOf | None = None) -> list[Range]:
        """What is outstanding when one of the two has left, as ranges of numbers with one label each."""
        return self._in_numbers(self.stream.settle(lived, outcome_of))

    def take_evicted(self) -> list[Range]:
        """What left the window since the last call, as unknown ranges of numbers."""
        return self._in_numbers(self.stream.take_evicted())

    def _in_numbers(self, ranges: list[Range]) -> list[Range]:
        """The same in numbers."""
        return [
            (*piece, label, unknown, acknowledged)
            for first, end, label, unknown, acknowledged in ranges
            for piece in self._numbers(first, end)
        ]

    def _numbers(self, first: int, end: int) -> list[tuple[int, int]]:
        """The numbers at the positions from `first` to before `end`, as ranges."""
        pieces: list[tuple[int, int]] = []
        for number, base, stop in self._runs():
            low, high = max(first, base), min(end, stop)
            if low < high:
                pieces.append((number + low - base, number + high - base))
        return pieces

    def _runs(self) -> list[tuple[int, int, int]]:
        """(first number, its position, one past the last position) of each run that is kept, in order."""
        return [*(self.earlier or ()), (self.first, self.base, self.stream.next_sequence)]

    # --- received messages ---

    def position_of(self, number: longlong) -> int:
        """The position of a number; -1 where that message is not expected."""
        position: longlong = self.base + number - self.first
        if number >= self.first:
            return position if position < self.stream.next_sequence else -1
        if self.earlier is not None:
            for first, base, end in self.earlier:
                if first <= number < first + end - base:
                    return base + number - first
        return -1

    def arrive(self, position: longlong, now_ns: longlong) -> int:
        """Count a valid copy; returns an outcome of `ledger`, or NOT_EXPECTED for a position below 0."""
        if position < 0:
            return NOT_EXPECTED
        return self.stream.arrive(position, now_ns)

    def is_recovered(self, position: longlong) -> bool:
        """Whether a message arriving now was published before the reader's present connection."""
        return self.stream.epoch_of(position) < self.read_since

    # --- reading the ledger ---

    def label_of(self, number: int) -> int:
        """The label of a number."""
        return int(self.stream.label_of(self.position_of(number)))

    def arrived_after(self, number: int) -> Iterator[int]:
        """The later numbers that have arrived, in descending order."""
        for position in self.stream.arrived_after(self.position_of(number)):
            yield self._number_of(position)

    def take_waits(self) -> list[Wait]:
        """By how much waits have grown since the last call."""
        return [
            (self._number_of(position), longer_ns, first)
            for position, longer_ns, first in self.stream.take_waits()
        ]

    def take_unmeasured(self) -> list[tuple[int, int]]:
        """Arrivals whose wait continued after their time was discarded."""
        return [piece for positions in self.stream.take_unmeasured() for piece in self._numbers(*positions)]

    def take_gaps(self) -> list[GapPiece]:
        """The gaps found since the last call, split where the label changes, or where the member should not get numbers."""
        pieces: list[GapPiece] = []
        for first, end, label, begins in self.stream.take_gaps():
            numbers = self._numbers(first, end)
            pieces += [(*piece, label, begins and piece is numbers[0]) for piece in numbers]
        return pieces

    def _number_of(self, position: int) -> int:
        """The number at a position; -1 if its range was discarded."""
        return next((first for first, _ in self._numbers(position, position + 1)), -1)

    def has_arrived(self, position: longlong) -> bool:
        """Whether a valid copy has arrived; False if that is no longer known."""
        return position >= 0 and self.stream.has_arrived(position)


class Member:
    """One member: its numbers and receivers as a publisher, and its accounts as a receiver.

    `is_here` says that the plan has it in the room: from its first join on, also while its connection is broken, until
    it begins to leave. `died` says that its connection was broken at its end.
    """

    def __init__(self, number: int) -> None:
        self.number = number
        self.stream = Stream()
        self.joined = False
        self.is_here = False
        self.died = False
        self.receivers: list[MemberAccount] = []
        self.accounts_to: dict[int, MemberAccount] = {}
        self.accounts_from: dict[int, MemberAccount] = {}

    def awaited(self) -> int:
        """How many messages, from it and to it, can still arrive; each counts once for each receiver."""
        count: longlong = 0
        account: MemberAccount
        for each in self.accounts_to.values():
            account = cast(MemberAccount, each)
            count += account.stream.awaited()
        for each in self.accounts_from.values():
            account = cast(MemberAccount, each)
            count += account.stream.awaited()
        return count


class Room:
    """The members of a room, and all accounts between them."""

    def __init__(
        self, window: int, account: Callable[[int, int, int], MemberAccount] = MemberAccount
    ) -> None:
        self.members: dict[int, Member] = {}
        self._window = window
        self._account = account

    def member(self, number: int) -> Member:
        """The member with this number, created if needed."""
        if number not in self.members:
            self.members[number] = Member(number)
        return self.members[number]

    def join(self, number: int) -> list[tuple[MemberAccount, list[Range]]]:
        """Its join was answered. Returns what becomes unknown because of that, by account."""
        me = self.member(number)
        given_up: list[tuple[MemberAccount, list[Range]]] = []
        for other in self._others(me):
            given_up += [self._open(other, me), self._open(me, other)]
        me.joined = me.is_here = True
        me.died = False
        return [each for each in given_up if each[1]]

    def _open(self, publisher: Member, member: Member) -> tuple[MemberAccount, list[Range]]:
        account = publisher.accounts_to.get(member.number)
        if account is None:
            account = self._account(publisher.number, member.number, self._window)
            publisher.accounts_to[member.number] = member.accounts_from[publisher.number] = account
        publisher.receivers.append(account)
        return account, account.open(publisher.stream.next_sequence)

    def leave(self, number: int) -> None:
        """It begins to leave: it need not get later messages, and earlier ones from it and to it may still arrive."""
        self._part(self.member(number))
        self.members[number].is_here = False

    def breaks(self, number: int) -> None:
        """Its connection ended unplanned."""
        me = self.member(number)
        self._part(me)
        for account in me.accounts_to.values():
            account.breaks(reader=False)
        for account in me.accounts_from.values():
            account.breaks(reader=True)

    def ends(self, number: int, *, lived: bool) -> list[tuple[MemberAccount, bool]]:
        """It has left or ended for good: returns the accounts to settle, each with whether both connections lived.

        What a broken member has published may still reach the others: that is settled when they end.
        """
        me = self.member(number)
        self._part(me)
        me.is_here, me.died = False, not lived
        if lived:
            done = [*me.accounts_to.values(), *me.accounts_from.values()]
            return [(each, not self.members[each.publisher].died) for each in done]
        for account in me.accounts_to.values():
            account.breaks(reader=False)
        return [(account, False) for account in me.accounts_from.values()]

    def here_besides(self, number: int) -> int:
        """How many other members the plan has in the room."""
        return sum(each.is_here for each in self.members.values() if each.number != number)

    def _part(self, me: Member) -> None:
        if me.joined:
            me.joined = False
            me.receivers.clear()
            for other in self._others(me):
                other.receivers.remove(other.accounts_to[me.number])

    def _others(self, me: Member) -> list[Member]:
        """The other joined members."""
        return [each for each in self.members.values() if each.joined and each is not me]
