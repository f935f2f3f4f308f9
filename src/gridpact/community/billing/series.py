"""A member's documents from one issuer, and the lines that they have billed."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from gridpact.community.billing.drafts import Kind
    from gridpact.community.invoicing import Document, Line, Vat


class Series(NamedTuple):
    """A member's documents of one kind from one issuer. A correction goes on the next of them."""

    member: str
    kind: Kind
    issuer: str = ""
    """The member in whose name the documents are; empty for the community."""

    @property
    def parties(self) -> tuple[str, str]:
        """The ids of the seller and of the buyer; the community's is empty."""
        return (self.issuer, self.member) if self.kind == "invoice" else (self.member, "")


class BilledLine(NamedTuple):
    """A line of an issued document, with the days that it bills."""

    line: Line
    first_day: date
    last_day: date
    period: str
    """The period of the document."""
    document: Document
    is_valid: bool
    """False if the document is cancelled."""
    taxed_on: date | None = None
    """The day whose VAT a fee for a whole month has, if the VAT changes within that month."""

    @property
    def billed_period(self) -> str:
        """The period that the line corrects, or else that of its document."""
        return self.line.adjustment.period if self.line.adjustment else self.period

    @property
    def is_taxed_as_sale(self) -> bool:
        """Whether the seller's status has decided the VAT, unlike that of a gift or of damages."""
        return bool(self.line.price_micro) and not self.line.is_untaxed


class VatSpan(NamedTuple):
    """Consecutive days with the same VAT."""

    first_day: date
    last_day: date
    vat: Vat

    def overlaps(self, item: BilledLine) -> bool:
        """Return whether a line bills any of these days."""
        return self.first_day <= item.last_day and item.first_day <= self.last_day


def classify_vat(vat: Vat) -> tuple[str, int]:
    """Return the part of a VAT treatment that a correction must keep; the wording may change."""
    return vat.category if vat.category in ("S", "AE") else "", vat.rate_permille
