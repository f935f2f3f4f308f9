"""The differences between the timeline and what was billed, and the answers to them."""

from datetime import date
from typing import TYPE_CHECKING, Any

from gridpact.community.database.answers import LEAVE, Answer, decode_by_day, read_answers
from gridpact.community.facts.base import Difference, FactKind
from gridpact.community.facts.kinds import KINDS, get_kind
from gridpact.community.facts.prices import PRICES
from gridpact.community.facts.tariffs import TARIFFS
from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.members.timeline import Entry, get_tariffs
from gridpact.community.tariffs.steps import convert_tariffs, replace_days
from gridpact.core.errors import InputError
from gridpact.energy.tables.calendar import LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.office import Office


BILL = "bill"
"""The answer that bills a difference with the next documents."""


def list_differences(
    billing: BillingFacts, period: str, kinds: Iterable[FactKind[Any]] = KINDS
) -> list[Difference[Any]]:
    """Return the differences of a period. Only prices are fixed before it is closed."""
    if period not in billing.closed:
        kinds = [PRICES]
    return [item for kind in kinds for item in kind.compare(kind.read(billing, period), period)]


def find_differences(
    billing: BillingFacts, undated: Sequence[Entry] = (), *, are_left: bool = False
) -> dict[str, list[Difference[Any]]]:
    """Return by invoiced period, in order, the differences that wait for an answer.

    Args:
        undated: entries whose first day is missing. Differences that depend on one are left out.
        are_left: return those instead that were left as invoiced.
    """
    answers = read_answers(billing.office.folder)
    differences: dict[str, list[Difference[Any]]] = {}
    for period in sorted(billing.closed, key=billing.office.settings.days_of):
        items = _list_independent(billing, period, undated)
        left = _select_left(billing, answers, items)
        for item in items:
            if (item.fact in left) == are_left and item.kind.changes_amounts(billing, item):
                differences.setdefault(period, []).append(item)
    return differences


def build_answers(
    differences: Mapping[str, Sequence[Difference[Any]]], answer: str, author: str, today: date
) -> Iterator[Answer]:
    """Yield the same answer for each difference of each period."""
    for period, items in differences.items():
        for item in items:
            yield Answer(f"{period}:{item.fact}", item.member, item.values, answer, author, today)


def is_left(answers: Mapping[str, Answer], item: Difference[Any]) -> bool:
    """Return whether somebody has decided that a period keeps its side of a difference."""
    answer = answers.get(f"{item.period}:{item.fact}")
    if answer is None or answer.answer != LEAVE:
        return False
    if answer.value in (item.values, _write_released_answer(item)):
        return True
    # The answer about a tariff still holds if its member turns out to have left earlier.
    covered = decode_by_day(answer.value)
    used = {day: covered[day] for day in covered.keys() - item.unused_days}
    return used == decode_by_day(item.values)


def correct_open_tariffs(office: Office) -> Office:
    """Return the community with the settings' tariffs on all days that can be settled again.

    Periods that were left as invoiced keep theirs.
    """
    billed = get_tariffs(office)
    present = convert_tariffs(office.settings.tariffs)
    first_day = find_first_correctable_day(office)
    tariffs = {
        name: replace_days(steps, present.get(name, ()), first_day, LAST_DATE)
        for name, steps in billed.items()
    }
    for period in office.issued_periods() if tariffs != billed else ():
        for item in TARIFFS.compare(TARIFFS.read_prices(office, period), period):
            if is_left(read_answers(office.folder), item):
                days = office.settings.days_of(period)
                tariffs[item.key] = replace_days(tariffs[item.key], billed[item.key], *days)
    return office if tariffs == billed else office.with_tariffs(tariffs)


def _write_released_answer(item: Difference[Any]) -> str:
    """Return the text against which version 0.4.0 stored an answer."""
    days = f" ({min(item.by_day)} to {max(item.by_day)})" if item.kind.is_energy else ""
    return f"{item.billed} -> {item.present}{days}"


def _list_independent(
    billing: BillingFacts, period: str, undated: Sequence[Entry]
) -> list[Difference[Any]]:
    """Return the differences of a period that are the same whichever first days are named."""
    items = []
    for kind in KINDS:
        try:
            if kind.may_differ(billing, period):
                items += list_differences(billing, period, [kind])
        except InputError:
            # A new VAT status may have no rate on days for which it is not meant.
            if not any(get_kind(entry.fact) is kind for entry in undated):
                raise
    dependent = {
        item.fact
        for item in items
        if any(item.kind.depends_on(billing, item, entry) for entry in undated)
    }
    waiting = _add_other_sides(billing, items, dependent)
    return [item for item in items if item.fact not in waiting]


def _select_left(
    billing: BillingFacts, answers: Mapping[str, Answer], items: Sequence[Difference[Any]]
) -> set[str]:
    """Return the facts of a period that stay as invoiced."""
    unanswered = {item.fact for item in items if not is_left(answers, item)}
    return {item.fact for item in items} - _add_other_sides(billing, items, unanswered)


def _add_other_sides(
    billing: BillingFacts, items: Sequence[Difference[Any]], facts: set[str]
) -> set[str]:
    """Return some facts of a period, and those that a handover ties to them.

    Both sides of a handover need the same answer. Billing only one would give the metering point
    two holders, or none.
    """
    points = {item.fact: item.kind.list_points(billing, item) for item in items if facts}
    tied = set(facts)
    while added := {
        fact for fact in points.keys() - tied if any(points[fact] & points[other] for other in tied)
    }:
        tied |= added
    return tied
