"""Amounts together with their VAT and their tax case, which the table of accounts gives a key."""

from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.views.books.reverse_charge import compute_owed_vat

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Document, Vat, VatTotal

REVERSE_CHARGE = "purchases_reverse_charge"
NO_DEDUCTION = f"{REVERSE_CHARGE}_no_deduction"


class Amount(NamedTuple):
    """A change of an account, with its VAT. A debit is positive."""

    net_cents: int
    vat_cents: int = 0
    """The VAT that the other party gets or pays, so none under reverse charge."""
    tax_case: str = ""
    """The name of the VAT treatment in the table of accounts; empty if there is no VAT to book."""
    rate_permille: int = 0

    @property
    def gross_cents(self) -> int:
        """The amount with its VAT, by which the counter account changes in the other direction."""
        return self.net_cents + self.vat_cents

    @property
    def is_reverse_charge(self) -> bool:
        """Whether this is a purchase on which the community owes the VAT."""
        return self.tax_case in (REVERSE_CHARGE, NO_DEDUCTION)

    @property
    def owed_cents(self) -> int:
        """The VAT that the community owes under reverse charge."""
        return compute_owed_vat(self.net_cents, self.rate_permille) if self.is_reverse_charge else 0

    def times(self, sign: int) -> Amount:
        """Return the amount, or its opposite for a sign of -1."""
        return self._replace(net_cents=sign * self.net_cents, vat_cents=sign * self.vat_cents)


def build_amount(document: Document, total: VatTotal, *, may_deduct: bool) -> Amount:
    """Return a total with its tax case. VAT that cannot be deducted is a part of the cost."""
    case = _name_case(total.vat, is_sale=document.kind == "invoice", may_deduct=may_deduct)
    vat_cents = 0 if total.vat.category == "AE" else total.vat_cents
    amount = Amount(total.net_cents, vat_cents, case, total.vat.rate_permille)
    return amount if case else Amount(amount.gross_cents)


def name_rate_case(side: str, rate_permille: int) -> str:
    """Return the tax case of sales or purchases with VAT.

    >>> name_rate_case("sales", 200), name_rate_case("purchases", 78)
    ('sales_20', 'purchases_7_8')
    """
    return f"{side}_{Decimal(rate_permille) / 10}".replace(".", "_")


def _name_case(vat: Vat, *, is_sale: bool, may_deduct: bool) -> str:
    if is_sale:
        names = {"E": "sales_exempt", "AE": "sales_reverse_charge", "O": ""}
        return names.get(vat.category, name_rate_case("sales", vat.rate_permille))
    if vat.category == "AE":
        return REVERSE_CHARGE if may_deduct else NO_DEDUCTION
    is_deducted = vat.category == "S" and may_deduct
    return name_rate_case("purchases", vat.rate_permille) if is_deducted else ""
