"""The comparison of a new manual row with the corrections that wait for a document.

Before version 0.4, `correct` left out ended days, and a manual row billed them. That sequence must
still bill them once. Every release has billed other corrections itself, so no row replaces those.
"""

from typing import TYPE_CHECKING

from gridpact.community.billing.series import Series
from gridpact.community.findings import Finding, Level
from gridpact.community.invoicing.types import round_to_cents
from gridpact.community.views.corrections.pending import iterate_adjustments, iterate_waiting_energy
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.database.manual_rows import ManualRow


def find_repeated(facts: BillingFacts, row: ManualRow) -> list[ManualRow]:
    """Return the pending corrections of ended days that bill exactly what a new row would."""
    pending = [other for other in _list_corrections(facts, row) if not other.is_entered]
    # One row stands for several if the VAT changes in the period, or it was corrected twice.
    for group in (pending, *([other] for other in pending)):
        has_same_vat = row.has_vat or not any(_is_taxed(facts, other) for other in group)
        if has_same_vat and sum(other.cents for other in group) == row.cents:
            return group
    return []


def list_replaced(facts: BillingFacts, row: ManualRow) -> list[ManualRow]:
    """Return the pending corrections whose place a row with this text has taken."""
    return [other for other in _list_corrections(facts, row) if other.text == row.text]


def check_pending_corrections(facts: BillingFacts, row: ManualRow) -> list[Finding]:
    """Say whether a new row replaces a pending correction, or is billed in addition to one."""
    name = facts.people[row.member].member.name
    currency = facts.office.settings.currency
    if find_repeated(facts, row):
        text = Message(
            "This row repeats the pending correction of {amount} for {name}, and takes its place. "
            "To bill the amount twice, add another row with another text.",
            amount=Money(row.cents * NANO_PER_CENT, currency),
            name=name,
        )
        return [Finding("correction_replaced", Level.NOTE, text)]
    if amounts_nano := list(_iterate_pending_nano(facts, row)):
        text = Message(
            "{name} has a pending correction of {amount} before VAT, and this row is billed in "
            "addition. Add it only if it corrects another mistake.",
            amount=Money(round_to_cents([sum(amounts_nano)])[0] * NANO_PER_CENT, currency),
            name=name,
        )
        return [Finding("correction_pending", Level.CONFIRM, text)]
    return []


def _list_corrections(facts: BillingFacts, row: ManualRow) -> list[ManualRow]:
    key = row.member, row.kind, row.period
    return [
        other
        for other in facts.manual_rows
        if other.days and (other.member, other.kind, other.period) == key
    ]


def _is_taxed(facts: BillingFacts, row: ManualRow) -> bool:
    series = Series(row.member, row.kind)
    return any(facts.get_vat(series, day).rate_permille for day in row.days or ())


def _iterate_pending_nano(facts: BillingFacts, row: ManualRow) -> Iterator[int]:
    """Yield the net corrections that a row might mean; + raises the total of the row's document."""
    signs = {"invoice": -1, "self_billed": -1} | {row.kind: 1}
    if not row.period:
        # Only the amount can tell a forgotten period from, say, the fee for a returned debit.
        for other in facts.manual_rows:
            has_same_amount = signs[other.kind] * other.cents == row.cents
            if other.days and other.member == row.member and has_same_amount:
                yield row.cents * NANO_PER_CENT
        return
    for series, pending in iterate_adjustments(facts, row.member):
        mark = pending.adjustment
        if not mark or (series.member, mark.period) != (row.member, row.period):
            continue
        if mark.kind != "manual" or mark.is_energy:
            yield signs[series.kind] * pending.amount_nano
    for series, _, _, amount_nano in iterate_waiting_energy(facts, [row.period]):
        if series.member == row.member:
            yield signs[series.kind] * amount_nano
