"""A member's cost and saving on all days of a period, whether they are invoiced or not."""

from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.views.energy.types import Totals, add_totals
from gridpact.community.views.summary.documents import round_cents
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.views.snapshot import Snapshot
    from gridpact.community.views.summary.types import Saving


class PeriodSaving(NamedTuple):
    """The saving that pages show, with the parts that they name beside it."""

    cents: int
    """The saving after damages, fines and the invoiced fees; negative for a loss."""
    penalty_cents: int
    """The damages and fines within `cents`; positive if the member pays."""
    basis: Message | None = None
    """The words that say whether fees are deducted; None in a simulation, which has none."""
    comparison: Saving | None = None
    """The source of the prices that the page names; None without an office."""
    uninvoiced_cents: int = 0
    """In a partly invoiced period, the part of `cents` that is before fees."""
    price_micro_per_kwh: int | None = None
    """The mean price of neighbours' energy with all charges, if there is an office."""
    is_corrected: bool = False
    """Whether the days differ from the period's documents, on which the saving rests."""
    is_taken_back: bool = False
    """See `Saving.is_taken_back`."""


class PeriodCost(NamedTuple):
    """The amount that a period costs a member, or earns it."""

    cents: int
    """Positive if the member pays."""
    basis: Message | None
    """The words that say whether fees and VAT count; None in a simulation, which has none."""


def sum_office_cost(
    snapshot: Snapshot, member: str, first: date, last: date, days: Mapping[date, Totals]
) -> PeriodCost:
    """Add the totals of a member's documents within a range to the amounts of its other days."""
    invoiced = snapshot.money.sum_saving(member, first, last)
    others = snapshot.money.select_uninvoiced(member, first, last, days)
    basis = Message("without fees and VAT")
    if invoiced.periods:
        basis = Message("partly without fees and VAT") if others else Message("as invoiced")
    return PeriodCost(snapshot.money.sum_cost(member, first, last, others), basis)


def sum_ledger_cost(totals: Totals, *, is_simulated: bool) -> PeriodCost:
    """Return the cost by the ledger alone."""
    basis = None if is_simulated else Message("without fees and VAT")
    return PeriodCost(round_cents(-totals.balance_nano), basis)


def sum_office_saving(
    snapshot: Snapshot, member: str, first: date, last: date, days: Mapping[date, Totals]
) -> PeriodSaving:
    """Add the saving on a member's documents within a range to that of its other days."""
    money = snapshot.money
    invoiced = money.sum_saving(member, first, last)
    others = money.select_uninvoiced(member, first, last, days)
    estimate = money.estimate_saving(member, others)
    # A document's saving is after its penalties, whereas an estimate covers only the energy.
    penalty_cents = round_cents(add_totals(others.values()).penalty_nano)
    uninvoiced_cents = estimate.cents - penalty_cents
    whole = invoiced + estimate
    is_corrected = False
    if invoiced.periods:
        billed = {day: totals for day, totals in days.items() if day not in others}
        is_corrected = money.is_corrected(member, billed)
        penalty_cents += sum_invoiced_penalties(snapshot, member, first, last)
    priced = money.estimate_saving(member, days) if is_corrected else whole
    is_mixed = bool(invoiced.periods and uninvoiced_cents)
    return PeriodSaving(
        invoiced.cents + uninvoiced_cents,
        penalty_cents,
        Message("partly before fees") if is_mixed else whole.basis,
        replace(whole, periods=frozenset()),  # The page's heading names the days.
        uninvoiced_cents if is_mixed else 0,
        priced.price_micro_per_kwh,
        is_corrected,
        invoiced.is_taken_back and not others,
    )


def sum_ledger_saving(totals: Totals, *, is_simulated: bool) -> PeriodSaving | None:
    """Return the saving by the ledger alone; None if only the office can compare a day."""
    if totals.uncompared_days:
        return None
    cents = round_cents(totals.saved_nano)
    penalty_cents = round_cents(totals.penalty_nano)
    if is_simulated:  # Its saving counts every line of the bills, and so the penalties too.
        return PeriodSaving(cents, penalty_cents)
    return PeriodSaving(cents - penalty_cents, penalty_cents, Message("before fees and VAT"))


def sum_invoiced_penalties(
    snapshot: Snapshot, member: str, first: date = date.min, last: date = date.max
) -> int:
    """Return the cents of damages and fines on a member's valid statements within a range."""
    return sum(
        document.sign * document.total_cents
        for _, bill in snapshot.list_bills(member)
        for document in bill.documents
        if document.purpose == "penalties"
        if first <= document.first_day and document.last_day <= last
        if snapshot.money.compare_document(member, document)  # Only a valid one has a saving.
    )
