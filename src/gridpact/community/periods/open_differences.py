"""The differences between the timeline and all invoiced periods, and the answers to them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.database.answers import LEAVE, Answer, read_answers
from gridpact.community.database.period_facts import FEES, MEMBER, TARIFF
from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.member_types import key_of
from gridpact.community.membership.timeline import get_tariffs
from gridpact.community.periods.differences import Difference, compare_tariffs, list_differences
from gridpact.community.periods.ended_holdings import clip_holdings
from gridpact.community.tariffs.steps import convert_tariffs, replace_days
from gridpact.energy.tables.calendar import LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.community.periods.facts import BillingFacts

BILL = "bill"
"""The answer that bills a difference with the next documents."""


def find_differences(facts: BillingFacts, *, are_left: bool = False) -> dict[str, list[Difference]]:
    """Return by invoiced period, in order, the differences that wait for an answer.

    Args:
        are_left: return those instead that were left as invoiced.
    """
    answers, differences = read_answers(facts.office.folder), {}
    for period in sorted(facts.closed, key=facts.office.settings.days_of):
        items = list_differences(facts, period, is_quick=True)
        left = _select_left(facts, answers, period, items)
        if own := [
            item
            for item in items
            if (item.fact in left) == are_left
            and (item.fact != FEES or _changes_fees(facts, period))
        ]:
            differences[period] = own
    return differences


def build_answers(
    differences: Mapping[str, Sequence[Difference]], answer: str, author: str, today: date
) -> Iterator[Answer]:
    """Yield the same answer for each difference of each period."""
    for period, items in differences.items():
        for item in items:
            yield Answer(f"{period}:{item.fact}", item.member, item.values, answer, author, today)


def correct_open_tariffs(office: Office) -> Office:
    """Return the community with the settings' tariffs on all days that can be settled again.

    Periods that were left as invoiced keep theirs.
    """
    settings, billed = office.settings, get_tariffs(office)
    present, answers = convert_tariffs(settings.tariffs), read_answers(office.folder)
    tariffs, first_day = dict(billed), find_first_correctable_day(office)
    for name, steps in billed.items():
        tariffs[name] = replace_days(steps, present.get(name, ()), first_day, LAST_DATE)
    for period in office.issued_periods() if tariffs != billed else ():
        for item in compare_tariffs(office, period):
            if is_left(answers, period, item):
                name = item.fact.removeprefix(TARIFF)
                tariffs[name] = replace_days(tariffs[name], billed[name], *settings.days_of(period))
    return office if tariffs == billed else office.with_tariffs(tariffs)


def is_left(answers: Mapping[str, Answer], period: str, item: Difference) -> bool:
    """Return whether somebody has decided that a period keeps its side of a difference."""
    answer = answers.get(f"{period}:{item.fact}")
    return answer is not None and (answer.answer, answer.value) == (LEAVE, item.values)


def _select_left(
    facts: BillingFacts, answers: Mapping[str, Answer], period: str, items: Sequence[Difference]
) -> set[str]:
    """Return the facts of a period that stay as invoiced.

    If one side of a handover changes again, both sides need a new answer. Billing only one would
    give the metering point two holders, or none.
    """
    left = {item.fact for item in items if is_left(answers, period, item)}
    days = facts.office.settings.days_of(period)
    points = {
        item.fact: {
            key_of(holding.point)
            for member in (
                facts.people[item.member].member,
                facts.get_billed_member(item.member, period),
            )
            for holding in clip_holdings(member.holdings, *days)
        }
        for item in items
        if item.fact.startswith(MEMBER)
    }
    while reopened := {
        fact
        for fact in left & points.keys()
        if any(points[fact] & points[other] for other in points.keys() - left)
    }:
        left -= reopened
    return left


def _changes_fees(facts: BillingFacts, period: str) -> bool:
    """Return whether the present fees would change a member's, which a moved date may not."""
    old, new = facts.get(period).fees, facts.get_present(period).fees
    return any(
        facts.sum_missing_fees(member_id, period, member, old)
        != facts.sum_missing_fees(member_id, period, member, new)
        for member_id, person in facts.people.items()
        # A fee may matter only for a new holder whose handover is part of the same question.
        for member in (facts.get_billed_member(member_id, period), person.member)
    )
