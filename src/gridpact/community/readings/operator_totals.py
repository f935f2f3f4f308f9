"""Comparison of the stored readings with the grid operator's totals and register readings."""

from collections import defaultdict
from datetime import date, datetime, timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.operator_totals import StoredTotal, read_operator_totals
from gridpact.community.member_types import key_of
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.deliveries import is_foreign, read_own_ids
from gridpact.energy.metering.messages.content import Quantity
from gridpact.energy.tables.calendar import days_between, midnight_s

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from datetime import tzinfo

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.energy.metering.messages.content import Total
    from gridpact.ledger.days.types import DayEnergy

_TAKEN = (Quantity.IMPORT, Quantity.ALLOCATED, Quantity.RESIDUAL)
_GIVEN = (Quantity.EXPORT, Quantity.SHARED, Quantity.SURPLUS)
Holders = dict[str, list[tuple[str, "Holding"]]]
"""The member ids and holdings of each metering point, by `key_of`."""


class Contradiction(NamedTuple):
    """A total that differs from the sum of the readings by more than rounding explains."""

    total: StoredTotal
    readings_wh: int


def list_holders(people: Iterable[Person]) -> Holders:
    """Return the holders of the metering points that take part."""
    holders = defaultdict(list)
    for person in people:
        for holding in person.member.holdings:
            holders[key_of(holding.point)].append((person.id, holding))
    return dict(holders)


def convert_totals(
    totals: Iterable[Total], holders: Holders, zone: tzinfo
) -> Iterator[StoredTotal]:
    """Yield the totals that can be compared: those of whole days, and of members or the community.

    An erasure could not find the values of other metering points, so they are never stored.
    """
    begun: Total | None = None
    for piece in totals:
        total = piece
        # The quarter-hours of a community's sum are joined until they reach midnight.
        is_next = begun and (begun[:3], begun.quantity, begun.end_s) == (
            piece[:3],
            piece.quantity,
            piece.start_s,
        )
        if begun and is_next and piece.start_s < piece.end_s:
            sums_wh = begun.wh + piece.wh, begun.rounding_wh + piece.rounding_wh
            total = begun._replace(end_s=piece.end_s, wh=sums_wh[0], rounding_wh=sums_wh[1])
        first, end = (datetime.fromtimestamp(s, zone).date() for s in (total.start_s, total.end_s))
        begun = None if midnight_s(end, zone) == total.end_s else total
        if total.kind != "withdrawal" and (begun or midnight_s(first, zone) != total.start_s):
            continue
        subject, member = total.subject, None
        if total.kind != "community" and (subject or total.kind != "withdrawal"):
            if not (own := holders.get(key_of(subject))):
                continue
            # It belongs to the last holder who had begun by then, or else to the first one.
            member, holding = min(
                own, key=lambda row: (row[1].first_day > first, abs(first - row[1].first_day))
            )
            subject = holding.point
        head = total.kind, subject, total.quantity, first, end, total.meter, total.document
        yield StoredTotal(*head, member, *total.version, total.wh, total.rounding_wh)


def find_contradictions(office: Office, people: Iterable[Person]) -> Iterator[Contradiction]:
    """Compare each total whose days all have the readings of all its metering points."""
    if not (totals := list(_list_current(office))):
        return
    holdings = {
        key: [(ledger_point_id(office, holding.point), holding) for _, holding in rows]
        for key, rows in list_holders(people).items()
    }
    everybody = [row for rows in holdings.values() for row in rows]
    read = set(office.entries.list_days("energy"))
    for total in totals:
        days = days_between(total.first_day, total.end_day - timedelta(1))
        if not days or not read.issuperset(days):  # Days that have ended cannot be corrected.
            continue
        own = everybody if total.kind == "community" else holdings.get(key_of(total.subject), [])
        if sums := _sum_readings(office, own, days, total):
            readings_wh, count = sums
            # Rounding a reading to whole Wh changes it by at most half of one.
            if abs(total.wh - readings_wh) > total.rounding_wh + count // 2:
                yield Contradiction(total, readings_wh)


def find_withdrawn(totals: Iterable[StoredTotal], rows: Iterable[StoredTotal]) -> set[StoredTotal]:
    """Return the totals that the withdrawals among some rows cancel."""
    times_s = {
        (row.subject, row.document): row.created_s
        for row in sorted(rows, key=lambda row: row.created_s)
        if row.kind == "withdrawal" and row.document
    }
    return {
        total
        for total in totals
        for subject in (total.subject, "")  # Without a point, the whole message is withdrawn.
        if total.kind != "withdrawal"
        and total.created_s <= times_s.get((subject, total.document), -1)
    }


def _list_current(office: Office) -> Iterator[StoredTotal]:
    """Yield the newest version of each total, and the differences of register readings."""
    rows = read_operator_totals(office.folder)
    withdrawn = find_withdrawn(rows, rows)
    newest = {row[:6]: row for row in rows if row not in withdrawn}
    yield from (row for row in newest.values() if row.kind == "point")
    registers, sums = defaultdict(list), defaultdict(list)
    own_ids = read_own_ids(office) if rows else set()
    for row in sorted(newest.values(), key=lambda row: row.first_day):
        if row.kind == "register":
            registers[row.subject, row.quantity, row.meter].append(row)
        elif row.kind == "community" and not is_foreign(row.subject, own_ids):
            sums[row.quantity, row.first_day, row.end_day].append(row)
    for first, last in (pair for series in registers.values() for pair in pairwise(series)):
        rounding_wh = max(first.rounding_wh, last.rounding_wh)
        yield first._replace(end_day=last.end_day, wh=last.wh - first.wh, rounding_wh=rounding_wh)
    for parts in sums.values():
        # The member table does not say to which of several community ids a point belongs.
        if len(parts) == max(len(own_ids), 1):
            wh, rounding_wh = sum(row.wh for row in parts), sum(row.rounding_wh for row in parts)
            yield parts[0]._replace(wh=wh, rounding_wh=rounding_wh)


def _sum_readings(
    office: Office,
    holdings: Sequence[tuple[str, Holding]],
    days: Iterable[date],
    total: StoredTotal,
) -> tuple[int, int] | None:
    """Return the energy in Wh that a total refers to and the number of values; None for gaps."""
    energy_wh = count = 0
    for day in days:
        sums = office.entries.summarize_day("energy", day, _sum_day)
        keys = {
            (point, total.quantity)
            for point, holding in holdings
            if holding.first_day <= day <= holding.last_day
            and (holding.takes if total.quantity in _TAKEN else holding.gives)
        }
        if not keys or not keys <= sums.keys():
            return None
        energy_wh += sum(sums[key][0] for key in keys)
        count += sum(sums[key][1] for key in keys)
    return energy_wh, count


def _sum_day(energies: Mapping[str, DayEnergy]) -> dict[tuple[str, str], tuple[int, int]]:
    """Return the energy in Wh and the number of values, by metering point and quantity."""
    sums: dict[tuple[str, str], tuple[int, int]] = {}
    for point in (item for energy in energies.values() for item in energy.points):
        for (whole, shared, rest), whole_wh, shared_wh in (
            (_TAKEN, point.taken_wh, point.allocated_wh),
            (_GIVEN, point.given_wh, point.sold_wh),
        ):
            if whole_wh and not point.estimated:
                sums[point.point, whole] = sum(whole_wh), len(whole_wh)
            if shared_wh and not point.estimated:
                # One of the two parts is the difference of two rounded values.
                sums[point.point, shared] = sum(shared_wh), 2 * len(shared_wh)
                sums[point.point, rest] = sum(whole_wh) - sum(shared_wh), 2 * len(shared_wh)
    return sums
