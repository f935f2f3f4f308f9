"""The days that cannot be billed until the witness confirms them or a partner releases them.

No rule uses these queries. They serve the office, the partners' lists and a validator's health.
"""

from collections.abc import Iterable, Iterator, Mapping
from enum import StrEnum
from typing import NamedTuple

from gridpact.ledger.days.checks import (
    CheckedMember,
    MemberCheck,
    Reason,
    Status,
    read_check,
)
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.days.trading import DayPrices, TradedDay, day_prices_key, traded_key
from gridpact.ledger.days.types import (
    CommunityDay,
    DocumentCount,
    MemberDay,
    count_key,
    day_key,
    member_day_key,
)
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.grid_limits import KeyReader
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.witness import get_witness

ALL_DAYS = "0000-01-01", "9999-12-31"


class Cause(StrEnum):
    """The reason why a metering point's day is pending. The first four are those of `Reason`."""

    DIFFERENT = "different"
    NOT_IN_FILES = "not_in_files"
    ESTIMATED = "estimated"
    NOT_ON_LEDGER = "not_on_ledger"
    NOT_COMPARED = "not_compared"
    """The witness has not compared the present readings."""
    REPLACED = "replaced"
    """Slots were settled with unconfirmed readings, which the office has changed since."""


OBJECTIONS = {Cause.DIFFERENT, Cause.NOT_IN_FILES, Cause.ESTIMATED}


class PendingPoint(NamedTuple):
    """A metering point that is not confirmed, with the day's readings or else its estimates."""

    point: str
    """Empty for `Cause.REPLACED`, which has the energy of all of the member's settled slots."""
    cause: Cause
    taken_wh: int
    given_wh: int


class PendingMember(NamedTuple):
    """A member whose readings of a day are neither confirmed nor released."""

    member: str
    digest: bytes
    """The hash by which a release names these readings."""
    status: Status
    points: list[PendingPoint]
    is_settled: bool
    """Whether slots were settled with imported readings that nobody had confirmed."""
    releasers: list[str]
    """The validators that have released these readings, if it takes more than one."""

    @property
    def is_disputed(self) -> bool:
        """Whether a partner must look at it, since more is wrong than a late file."""
        return (
            self.is_settled
            or self.status == Status.SETTLED_UNCONFIRMED
            or any(point.cause in OBJECTIONS for point in self.points)
        )


class PendingDay(NamedTuple):
    """A day with the members that keep it from being billed, in the order of their names."""

    day: str
    members: list[PendingMember]


def list_pending_days(
    state: KeyReader,
    market: str,
    days: Iterable[str] | None = None,
    *,
    within: tuple[str, str] = ALL_DAYS,
) -> list[PendingDay]:
    """Return the days that wait for the witness or for a release, in order; none without a witness.

    Args:
        days: the days that are to be billed; the result is then exact, as for `BILL_DAY`. Without
            them, all open days are read, and those that nothing needs are left out: readings from
            before the first invoice's days, and billed days that have not changed.
        within: the first and the last day to read.
    """
    if not get_witness(state):
        return []
    known = _list_known_days(state, market)
    first_day = _find_first_invoiced_day(state, market) if days is None else ""
    wanted = known if days is None else known.intersection(days)
    names = sorted({*map(owner_of, state.keys("membership/")), *_list_metered(state)})
    pending = []
    for day in sorted(day for day in wanted if max(first_day, within[0]) <= day <= within[1]):
        if has_day_ended(state, market, day):
            continue
        checks = [read_check(state, market, name, day) for name in names]
        members = [_describe_member(state, market, day, item) for item in checks if _waits(item)]
        if members and days is None and _is_billed_unchanged(state, market, day, checks):
            members = list(filter(_has_other_values, members))
        if members:
            pending.append(PendingDay(day, members))
    return pending


def list_disputed_days(state: KeyReader, checks: Mapping[str, MemberCheck]) -> list[str]:
    """Return the pending days that have a disputed member, and read as few readings as possible.

    Args:
        checks: the ledger's checks by key. Those that are plain confirmations may be left out.
    """
    days: set[str] = set()
    first_days: dict[str, str] = {}
    for key, check in checks.items() if get_witness(state) else ():
        _, name, market, day = key.split("/")
        if day in days or not _may_be_disputed(state, market, name, day, check):
            continue
        if market not in first_days:
            first_days[market] = _find_first_invoiced_day(state, market)
        if day < first_days[market] or not _waits(item := read_check(state, market, name, day)):
            continue
        member = _describe_member(state, market, day, item)
        is_needed = not _is_billed_unchanged(state, market, day, [item])
        if member.is_disputed and (is_needed or _has_other_values(member)):
            days.add(day)
    return sorted(days)


def _may_be_disputed(
    state: StateReader, market: str, member: str, day: str, check: MemberCheck
) -> bool:
    if any(check.used) or (check.used and not takes_part(state, market, member, day)):
        return True
    is_released = check.is_released and check.released == check.seen
    return not is_released and any(d.reason != Reason.NOT_ON_LEDGER for d in check.differences)


def _list_known_days(state: KeyReader, market: str) -> set[str]:
    """Return the days with imported readings or settled slots; no others can be confirmed."""
    keys = [*state.keys("energy/"), *state.keys(day_prices_key(market, ""))]
    pairs = {tuple(key.rsplit("/", 2)[1:]) for key in keys}
    return {day for name, day in pairs if name == market}


def _list_metered(state: KeyReader) -> Iterator[str]:
    """Yield the parties with meters, whose slots may be settled although they are no members."""
    return map(owner_of, state.keys("metering/"))


def _find_first_invoiced_day(state: KeyReader, market: str) -> str:
    """Return the day before which readings only serve forecasts, or "" if that is unknown."""
    # Only the office knows where billing begins. Until the first invoice, a day before the first
    # billed one may therefore be a day that the witness holds back.
    if state.get(count_key(market), DocumentCount) is None:
        return ""
    prefix = day_key(market, "")
    return min(state.keys(prefix), default=prefix).removeprefix(prefix)


def _waits(item: CheckedMember) -> bool:
    return (item.file is not None or bool(item.check.used)) and not item.status.may_be_billed


def _has_other_values(member: PendingMember) -> bool:
    """Return whether the witness's files contradict the ledger, which matters after billing too."""
    return any(point.cause == Cause.DIFFERENT for point in member.points)


def _is_billed_unchanged(
    state: StateReader, market: str, day: str, checks: Iterable[CheckedMember]
) -> bool:
    """Return whether a day is billed with these members' present readings and metering points."""
    prices = state.get(day_prices_key(market, day), DayPrices)
    if state.get(day_key(market, day), CommunityDay) is None:
        return False
    if prices is not None and not prices.billed_inputs:
        return False
    for item in checks:
        billed, file = state.get(member_day_key(item.member, market, day), MemberDay), item.file
        names = {*(point.point for point in file.points), *file.missing} if file else set()
        if names != {point.point for point in (billed.points if billed else ())}:
            return False
        if file is not None and billed is not None and file.version != billed.version:
            return False
    return True


def _describe_member(
    state: StateReader, market: str, day: str, item: CheckedMember
) -> PendingMember:
    check, status, file = item.check, item.status, item.file
    is_compared = check.seen == item.digest and status != Status.WAITING
    stated = {d.point: Cause[d.reason.name] for d in check.differences if is_compared}
    points = [
        PendingPoint(
            point.point,
            stated.get(point.point, Cause.NOT_COMPARED),
            sum(point.taken_wh),
            sum(point.given_wh),
        )
        for point in (file.points if file else ())
        if point.point in stated or not is_compared
    ]
    if file is not None and file.missing:
        taken_wh, given_wh = _sum_settled_wh(state, market, item.member, day)
        taken_wh = max(0, taken_wh - sum(sum(point.taken_wh) for point in file.points))
        given_wh = max(0, given_wh - sum(sum(point.given_wh) for point in file.points))
        for name in file.missing:
            cause = stated.get(name, Cause.NOT_ON_LEDGER)
            points.append(PendingPoint(name, cause, taken_wh, given_wh))
            taken_wh = given_wh = 0  # Slots have one estimate for all of a member's points.
    # A dishonest witness may object to a point that the member does not have.
    strangers = sorted(stated.keys() - {point.point for point in points})
    points += [PendingPoint(name, stated[name], 0, 0) for name in strangers]
    if status == Status.SETTLED_UNCONFIRMED:
        totals_wh = _sum_settled_wh(state, market, item.member, day)
        points.append(PendingPoint("", Cause.REPLACED, *totals_wh))
    releasers = check.releasers if check.released == item.digest else []
    return PendingMember(item.member, item.digest, status, points, any(check.used), releasers)


def _sum_settled_wh(state: StateReader, market: str, member: str, day: str) -> tuple[int, int]:
    """Return the import and the export with which a member's slots were settled."""
    traded = state.get(traded_key(member, market, day), TradedDay)
    slots = traded.slots if traded else []
    return sum(slot.import_wh for slot in slots), sum(slot.export_wh for slot in slots)
