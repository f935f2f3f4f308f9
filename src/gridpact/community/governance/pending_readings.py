"""The days that wait for a release, in words and in few lines, as any validator reads them."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import date
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.office import MARKET
from gridpact.core.codec import Wire, decode, sha256
from gridpact.core.text.translation import DayRange, Message
from gridpact.ledger.days.checks import CHECK
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.oversight.pending import (
    ALL_DAYS,
    OBJECTIONS,
    Cause,
    PendingDay,
    list_pending_days,
)
from gridpact.ledger.rules.witness import get_witness

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.operations.view import StoreView

CAUSES = {
    Cause.DIFFERENT: Message("The witness's files have other values"),
    Cause.NOT_IN_FILES: Message("The witness's files do not have these readings"),
    Cause.REPLACED: Message(
        "Slots were settled with these unconfirmed amounts, which the office has changed since"
    ),
    Cause.ESTIMATED: Message("The office has filled gaps with estimates"),
    Cause.NOT_COMPARED: Message("The witness has not compared these readings"),
    Cause.NOT_ON_LEDGER: Message(
        "The office has imported nothing, so only estimates can be billed"
    ),
}
"""The causes in words, without a full stop, the most serious first."""
_DISPUTED = {*OBJECTIONS, Cause.REPLACED}
DISPUTED_ROWS_MAX, LATE_ROWS_MAX = 100, 3
"""Numbers of metering points that are shown for a cause. A late file concerns all of them alike."""


class PointRow(NamedTuple):
    """A metering point with its energy on some days."""

    member: str
    point: str
    """Empty if the energy is that of all of the member's points."""
    taken_wh: int
    given_wh: int


class CauseGroup(NamedTuple):
    """The metering points that wait for one cause, the largest energy first."""

    cause: Cause
    rows: list[PointRow]

    @property
    def reason(self) -> Message:
        """The cause in words."""
        return CAUSES[self.cause]

    @property
    def shown(self) -> list[PointRow]:
        """The rows that a list shows one by one."""
        count = DISPUTED_ROWS_MAX if self.cause in _DISPUTED else LATE_ROWS_MAX
        return self.rows if len(self.rows) == count + 1 else self.rows[:count]  # no sum of one

    @property
    def rest(self) -> list[PointRow]:
        """The rows of which a list shows only the sum."""
        return self.rows[len(self.shown) :]


@dataclass(frozen=True, slots=True)
class PendingSpan:
    """Pending days of one month, in order, which are shown and released together."""

    days: list[PendingDay]

    @property
    def bounds(self) -> tuple[str, str]:
        """The first and the last day."""
        return self.days[0].day, self.days[-1].day

    @property
    def period(self) -> DayRange:
        """The days as a message parameter."""
        return DayRange(*map(date.fromisoformat, self.bounds))

    @property
    def is_disputed(self) -> bool:
        """Whether more is wrong than a late file."""
        return any(member.is_disputed for day in self.days for member in day.members)

    @property
    def warning(self) -> Message | None:
        """The advice to a releaser if the witness's files contradict some of the readings."""
        causes = {point.cause for day in self.days for item in day.members for point in item.points}
        if causes.isdisjoint((Cause.DIFFERENT, Cause.NOT_IN_FILES)):
            return None
        return Message(
            "The witness's files contradict some of these readings, and you can only accept them "
            "all. Let the office correct them first, unless the grid operator has shown you that "
            "they are right."
        )

    @property
    def is_settled(self) -> bool:
        """Whether slots were settled with readings that nobody had confirmed."""
        return any(member.is_settled for day in self.days for member in day.members)

    @property
    def releasers(self) -> list[str]:
        """The validators that have released all of it, if it takes more than one."""
        names = [set(member.releasers) for day in self.days for member in day.members]
        return sorted(set.intersection(*names))

    @property
    def fingerprint(self) -> str:
        """A hash of the readings and their causes, by which a release names what was shown."""
        content = [
            (day.day, [(member.member, member.digest, member.points) for member in day.members])
            for day in self.days
        ]
        return sha256(msgspec.msgpack.encode(content)).hex()

    def list_groups(self) -> list[CauseGroup]:
        """Return each metering point's sums over the days, by cause."""
        sums: dict[Cause, dict[tuple[str, str], tuple[int, int]]] = defaultdict(dict)
        for member in (member for day in self.days for member in day.members):
            for point in member.points:
                key = member.member, point.point
                taken_wh, given_wh = sums[point.cause].get(key, (0, 0))
                sums[point.cause][key] = taken_wh + point.taken_wh, given_wh + point.given_wh
        groups = []
        for cause in filter(sums.__contains__, CAUSES):
            rows = [PointRow(*key, *energies_wh) for key, energies_wh in sums[cause].items()]
            rows.sort(key=lambda row: -row.taken_wh - row.given_wh)
            groups.append(CauseGroup(cause, rows))
        return groups

    def split(self) -> list[PendingSpan]:
        """Return the runs of consecutive days that have the same problems."""

        def identify_run(item: tuple[int, PendingDay]) -> object:
            index, day = item
            # A member who joins in the middle of a late month should not split it.
            problems = {
                (point.cause, (member.member, point.point) if point.cause in _DISPUTED else None)
                for member in day.members
                for point in member.points
            }
            is_settled = any(member.is_settled for member in day.members)
            return date.fromisoformat(day.day).toordinal() - index, problems, is_settled

        runs = groupby(enumerate(self.days), key=identify_run)
        return [PendingSpan([day for _, day in run]) for _, run in runs]


def group_by_month(days: Iterable[PendingDay]) -> dict[str, PendingSpan]:
    """Return pending days by their month, such as `2026-11`."""
    months = groupby(days, key=lambda day: day.day[:7])
    return {month: PendingSpan(list(own)) for month, own in months}


class _BulkReader:
    """A `KeyReader` for a scan of all members' days, which a query per entry would slow down."""

    def __init__(self, view: StoreView) -> None:
        self._view, self.keys = view, view.keys
        self._rows = {name: view.store.private_rows(name) for name in ("energy", "marks", CHECK)}

    def get[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        if (rows := self._rows.get(parse_namespace(key))) is None:
            return self._view.get(key, wire_type)
        # Each is read once, and the view's cache of decoded readings would fill the memory.
        return decode(wire_type, rows[key]) if key in rows else None


def read_pending_days(view: StoreView, bounds: tuple[str, str] = ALL_DAYS) -> list[PendingDay]:
    """Return the days that wait for the witness or for a release, without those nothing needs."""
    return list_pending_days(_BulkReader(view), MARKET, within=bounds) if get_witness(view) else []


def select_pending_days(view: StoreView, bounds: tuple[str, str]) -> list[PendingDay]:
    """Return the days between two dates that a release would cover."""
    if needed := read_pending_days(view, bounds):
        return needed
    # A day that was billed before the witness was named needs a release if its prices change. The
    # ledger cannot know that, so such days are covered when a partner asks for nothing else.
    first, last = (date.fromisoformat(day).toordinal() for day in bounds)
    days = [date.fromordinal(number).isoformat() for number in range(first, last + 1)]
    return list_pending_days(view, MARKET, days)


def encode_days(days: Sequence[PendingDay]) -> list[dict[str, object]]:
    """Return pending days as JSON objects, with every metering point."""
    return [
        {
            "day": day.day,
            "members": [
                {
                    "member": member.member,
                    "status": member.status.name.lower(),
                    "disputed": member.is_disputed,
                    "settled_unconfirmed": member.is_settled,
                    "released_by": member.releasers,
                    "points": [point._asdict() for point in member.points],
                }
                for member in day.members
            ],
        }
        for day in days
    ]
