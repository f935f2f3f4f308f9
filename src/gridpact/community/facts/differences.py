"""The differences between the timeline and what was billed, and the answers to them."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING, Any

from gridpact.community.database.answers import LEAVE, Answer, read_answers
from gridpact.community.facts.base import Difference, FactKind
from gridpact.community.facts.kinds import KINDS
from gridpact.community.facts.prices import PRICES
from gridpact.community.facts.tariffs import TARIFFS
from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.members.timeline import get_tariffs
from gridpact.community.tariffs.steps import convert_tariffs, replace_days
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
    billing: BillingFacts, *, are_left: bool = False
) -> dict[str, list[Difference[Any]]]:
    """Return by invoiced period, in order, the differences that wait for an answer.

    Args:
        are_left: return those instead that were left as invoiced.
    """
    answers = read_answers(billing.office.folder)
    differences: dict[str, list[Difference[Any]]] = {}
    for period in sorted(billing.closed, key=billing.office.settings.days_of):
        kinds = [kind for kind in KINDS if kind.may_differ(billing, period)]
        items = list_differences(billing, period, kinds)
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
    return answer.value in (item.values, _write_released_answer(item))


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


def _select_left(
    billing: BillingFacts, answers: Mapping[str, Answer], items: Sequence[Difference[Any]]
) -> set[str]:
    """Return the facts of a period that stay as invoiced.

    If one side of a handover changes again, both sides need a new answer. Billing only one would
    give the metering point two holders, or none.
    """
    left = {item.fact for item in items if is_left(answers, item)}
    points = {item.fact: item.kind.list_points(billing, item) for item in items}
    while reopened := {
        fact for fact in left if any(points[fact] & points[other] for other in points.keys() - left)
    }:
        left -= reopened
    return left
