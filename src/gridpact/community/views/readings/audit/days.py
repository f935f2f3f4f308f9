"""The comparison of one billed day with the values in a cash auditor's files."""

from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.ended_holdings import read_ended_holdings
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.comparison import compare_day, strip_rank
from gridpact.energy.tables.calendar import day_bounds
from gridpact.ledger.days.checks import Reason
from gridpact.ledger.days.intervals import slot_wh

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.community.readings.operator_values import OperatorValues
    from gridpact.ledger.days.types import CommunityDay, MarkedPoint, PointDay

    DayValues = Mapping[str, Sequence[OperatorValues]]
    """The files' values of one day, by `strip_rank` of a metering point's id on the ledger."""


class Outcome(StrEnum):
    """The result of a comparison, the most serious first."""

    NOT_IN_FILES = "not_in_files"
    DIFFERENT = "different"
    SAME_SUMS = "same_sums"
    """The sums agree, but the intervals, quality marks or allocation differ or are unknown."""
    INCOMPLETE = "incomplete"
    """The files have only a part of the day."""
    ESTIMATED = "estimated"
    EQUAL = "equal"


_OUTCOMES = {
    None: Outcome.EQUAL,
    Reason.DIFFERENT: Outcome.SAME_SUMS,
    Reason.ESTIMATED: Outcome.ESTIMATED,
    Reason.NOT_IN_FILES: Outcome.INCOMPLETE,
}


class AuditedDay(NamedTuple):
    """The comparison of one metering point's day, or of the community's sums of an ended day."""

    member: str
    """The member's name; empty, like `point`, for the community's sums."""
    point: str
    day: date
    outcome: Outcome
    billed_wh: tuple[int, int] | None
    """Consumption and feed-in; None for a metering point on a day that has ended."""
    file_wh: tuple[int, int]


def audit_day(
    office: Office, people: Sequence[Person], day: date, values: DayValues
) -> list[AuditedDay]:
    """Compare everything that was billed for a day; the result is empty if nothing was."""
    if (totals := settled_day(office, day)) is None:
        return []
    if totals.ended:
        return list(_audit_ended_day(office, people, day, totals, values))
    return list(_audit_open_day(office, people, day, totals, values))


def _audit_open_day(
    office: Office, people: Sequence[Person], day: date, totals: CommunityDay, values: DayValues
) -> Iterator[AuditedDay]:
    # The ledger says which points were billed. The office's member table only gives them names.
    names = {person.id: person.member.name for person in people}
    numbers = {ledger_point_id(office, h.point): h.point for p in people for h in p.member.holdings}
    billed: list[tuple[str, PointDay]] = []
    stored: dict[str, MarkedPoint] = {}
    bills_files = get_mode(office).bills_files(day)
    for member, result in office.entries.summarize_day("member-day", day, dict).items():
        billed += [(member, point) for point in result.points]
        energy = energy_of(office, member, day)
        # Readings that were imported after the settlement are not the billed ones.
        if bills_files and energy and result.version == energy.version:
            own = {point.point for point in result.points}
            stored |= {point.point: point for point in energy.points if point.point in own}
    differences = compare_day(list(stored.values()), values, is_shared=office.is_shared(day))
    reasons = {item.point: item.reason for item in differences}
    for member, point in billed:
        own_values = values.get(strip_rank(point.point), ())
        if readings := stored.get(point.point):  # A point may take part with one direction only.
            sides = readings.taken_wh, readings.given_wh
            own_values = [item for item in own_values if sides[item.feeds_in]]
        billed_wh = point.taken_wh, point.given_wh
        file_wh = _sum_directions(_list_registers(office, day, totals, own_values))
        outcome = _OUTCOMES[reasons.get(point.point) if point.point in stored else Reason.DIFFERENT]
        # A market can bill its own estimates instead of the stored readings.
        if file_wh != billed_wh and outcome in {Outcome.EQUAL, Outcome.SAME_SUMS}:
            outcome = Outcome.DIFFERENT
        place = names.get(member) or member, numbers.get(point.point, point.point), day
        yield AuditedDay(
            *place, outcome if own_values else Outcome.NOT_IN_FILES, billed_wh, file_wh
        )


def _audit_ended_day(
    office: Office, people: Sequence[Person], day: date, totals: CommunityDay, values: DayValues
) -> Iterator[AuditedDay]:
    """Compare the community's sum of each interval, which is all that an ended day keeps."""
    held: list[OperatorValues] = []
    for person, holding in _list_holdings(office, people, day):
        own = values.get(strip_rank(ledger_point_id(office, holding.point)), ())
        held += (item for item in own if (holding.gives if item.feeds_in else holding.takes))
        if not own:
            place = person.member.name, holding.point, day
            yield AuditedDay(*place, Outcome.NOT_IN_FILES, None, (0, 0))
    registers, count = _list_registers(office, day, totals, held), len(totals.taken_wh)
    sums = [
        [sum(slot_wh(wh, count, slot, slot + 1) for wh in side) for slot in range(count)]
        for side in registers
    ]
    billed_wh, file_wh = (sum(totals.taken_wh), sum(totals.given_wh)), _sum_directions(registers)
    if not held or any(item.gaps.any() for item in held):
        outcome = Outcome.INCOMPLETE
    elif sums == [totals.taken_wh, totals.given_wh] and billed_wh == file_wh:
        outcome = Outcome.EQUAL
    else:
        outcome = Outcome.SAME_SUMS if billed_wh == file_wh else Outcome.DIFFERENT
    yield AuditedDay("", "", day, outcome, billed_wh, file_wh)


def _list_holdings(
    office: Office, people: Sequence[Person], day: date
) -> Iterator[tuple[Person, Holding]]:
    """Yield the metering points with which an ended day was settled."""
    records = read_ended_holdings(office.folder)
    for person in people:
        record = records.get(person.id)
        holdings = record.settled if record and day <= record.last_day else person.member.holdings
        yield from ((person, item) for item in holdings if item.first_day <= day <= item.last_day)


def _list_registers(
    office: Office, day: date, totals: CommunityDay, values: Sequence[OperatorValues]
) -> tuple[list[list[int]], list[list[int]]]:
    """Return the files' consumption and feed-in in the billed part of a day, without gaps."""
    length_s = billed_s = len(range(*day_bounds(day, 1, office.settings.zone)[0]))
    if not office.is_shared(day) and day.isoformat() == office.terms.terms[0].first_day:
        # A market's first day may start after midnight.
        billed_s = min(length_s, len(totals.taken_wh) * office.market.slot_length_s)
    sides: tuple[list[list[int]], list[list[int]]] = [], []
    for item in values:
        first = len(item.wh) * (length_s - billed_s) // length_s
        sides[item.feeds_in].append((item.wh * ~item.gaps)[first:].tolist())
    return sides


def _sum_directions(registers: tuple[list[list[int]], list[list[int]]]) -> tuple[int, int]:
    return sum(map(sum, registers[0])), sum(map(sum, registers[1]))
