"""The VAT that the community owes as the buyer under reverse charge.

A credit note states none, so it is neither on the document nor in the stored journal.
"""

from collections import Counter
from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.journal import Account, JournalRow
from gridpact.community.invoicing.types import VatTotal
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.database.write_offs import WriteOffVat
    from gridpact.community.invoicing.types import Document
    from gridpact.community.settings import Settings

REVERSE_CHARGE_TEXT = "reverse charge"
"""The text of the journal's rows for this VAT."""


def compute_owed_vat(net_cents: int, rate_permille: int) -> int:
    """Return the VAT on a net amount. A half rounds away from zero, so that a reversal is exact.

    >>> compute_owed_vat(50, 190), compute_owed_vat(-50, 190)
    (10, -10)
    """
    cents = floor_divide(abs(net_cents) * rate_permille + 500, 1000)
    return cents if net_cents > 0 else -cents


def add_owed_vat(settings: Settings, document: Document, total: VatTotal) -> VatTotal:
    """Give a purchase under reverse charge the standard rate and its VAT; leave other totals.

    The standard rate is the tax profile's highest on the last day of the credit note's period.
    """
    if total.vat.category != "AE" or document.kind != "self_billed":
        return total
    percents = (
        status.rates[max(starts)]
        for status in settings.general_profile.vat.values()
        if (starts := [start for start in status.rates if start <= document.last_day])
    )
    vat = replace(total.vat, rate_permille=round(10 * max(percents, default=0)))
    return VatTotal(vat, total.net_cents, compute_owed_vat(total.net_cents, vat.rate_permille))


class ReverseCharge(NamedTuple):
    """A voucher's change of the purchases under reverse charge, with the VAT that is owed."""

    day: date
    voucher: str
    document: Document
    total: VatTotal


def list_reverse_charges(
    settings: Settings, documents: Iterable[Document], reductions: Iterable[WriteOffVat]
) -> Iterator[ReverseCharge]:
    """Yield the purchases under reverse charge; cancellations and write-offs are negative."""
    notes = {item.number: item for item in documents if item.kind == "self_billed"}
    changes = [
        (note.issued, note.number, note, total, -1 if note.cancels else 1)
        for note in notes.values()
        for total in note.vat_totals
    ]
    for day, voucher, number, total in reductions:
        if number in notes:
            changes.append((day, voucher, notes[number], total, -1))
    for day, voucher, note, total, sign in changes:
        if total.vat.category == "AE":
            owed = add_owed_vat(settings, note, total).multiply(sign)
            yield ReverseCharge(day, voucher, note, owed)


def derive_postings(charges: Iterable[ReverseCharge]) -> Iterator[JournalRow]:
    """Yield the rows that post the owed VAT as output VAT and as input VAT."""
    amounts = Counter[tuple[date, str]]()
    for charge in charges:
        amounts[charge.day, charge.voucher] += charge.total.vat_cents
    for (day, voucher), cents in amounts.items():
        if cents:
            accounts = Account.INPUT_VAT, Account.OUTPUT_VAT
            debit, credit = accounts if cents > 0 else reversed(accounts)
            yield JournalRow(
                0, day, debit, credit, abs(cents), voucher, "", "", REVERSE_CHARGE_TEXT
            )
