"""The rules of a tax profile: VAT by seller and buyer, invoice details, and local rules."""

from datetime import date
from typing import TYPE_CHECKING, Annotated, Literal

import msgspec
from msgspec import Meta

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.invoicing.types import Vat

Amount = Annotated[float, Meta(ge=0, le=1e12)]
"""Money in the profile's currency."""
Category = Literal["S", "E", "AE", "O"]
"""EN 16931 category: S (standard), E (exempt), AE (reverse charge) or O (outside VAT)."""
Percent = Annotated[float, Meta(ge=0, le=100)]
PartyField = Literal["street", "post_code", "town", "vat_id", "tax_number", "register_id", "email"]


class VatRule(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The VAT treatment of a sale."""

    category: Category
    percent: Percent | dict[date, Percent] = {}
    """The rate, or rates by their first day of delivery; for category S only."""
    wording: dict[str, str] = {}
    """The sentence that the law requires on the invoice, by language."""
    note: dict[str, str] = {}
    """A further sentence on the invoice, by language."""
    caution: dict[str, str] = {}
    """The reason why a person must confirm documents under this rule, by language."""
    source: str = ""

    @property
    def rates(self) -> dict[date, float]:
        """The rates in percent by their first day; empty if no VAT is charged."""
        return self.percent if isinstance(self.percent, dict) else {date.min: self.percent}

    def produces(self, vat: Vat) -> bool:
        """Return whether the rule gives this VAT on some day and in some language."""
        rates_permille = {round(10 * percent) for percent in self.rates.values()} or {0}
        return (
            vat.category == self.category
            and vat.rate_permille in rates_permille
            and vat.reason in (self.wording.values() or [""])
        )


class VatStatus(VatRule, forbid_unknown_fields=True, frozen=True):
    """A kind of seller, with the rule for its sales."""

    buyers: dict[str, VatRule] = {}
    """Rules that replace this one, by the VAT status of the buyer."""
    words: list[str] = []
    """Synonyms for this status that a member table may use."""
    occasional_only: bool = False
    """Whether the status is only for occasional sales; a seller with a contract gets a warning."""


class Requirement(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Details of the parties that a document must show, unless it is outside the scope of VAT."""

    seller: list[PartyField] = []
    buyer: list[PartyField] = []
    statuses: list[str] = []
    """The sellers' VAT statuses to which it applies; empty for all."""
    above: Amount | None = None
    """It applies only to documents whose total with VAT exceeds this amount."""
    first_day: date = date.min
    last_day: date = date.max
    stops: bool = False
    """Whether a missing detail prevents the document; otherwise a person can confirm it."""
    law: str = ""
    """The provision to cite when a detail is missing."""
    source: str = ""

    @property
    def fields(self) -> list[tuple[str, PartyField]]:
        """The details, each with its party: `seller` or `buyer`."""
        return [("seller", name) for name in self.seller] + [("buyer", name) for name in self.buyer]

    def applies(self, statuses: set[str], total_cents: int, day: date) -> bool:
        """Return whether it applies to a document, given its last day of delivery."""
        return (
            (not self.statuses or not statuses.isdisjoint(self.statuses))
            and (self.above is None or abs(total_cents) > round(100 * self.above))
            and self.first_day <= day <= self.last_day
        )


class RequiredFields(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The short form of two requirements that stop a document of any seller."""

    seller: list[PartyField] = []
    buyer: list[PartyField] = []
    buyer_above: Amount = 0
    """Invoices up to this total do not need the buyer's details."""
    law: str = ""

    def expand(self) -> list[Requirement]:
        """Return the requirements for the seller and for the buyer."""
        return [
            Requirement(seller=self.seller, stops=True, law=self.law),
            Requirement(buyer=self.buyer, above=self.buyer_above, stops=True, law=self.law),
        ]


class LocalRules(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """A country's rules apart from VAT rates. With the defaults, nothing is assumed or checked."""

    time_zone: str = ""
    """Default time zone of a new community."""
    point_length: Annotated[int, Meta(ge=0, le=60)] = 0
    """Characters of a metering point's name, which begins with the country's code."""
    post_code_digits: Annotated[int, Meta(ge=0, le=20)] = 0
    """Digits of a postcode, in a country where it can begin with a zero."""
    vat_id_example: str = ""
    """A well-formed VAT id. With it, the id of a domestic seller who charges VAT is checked."""
    contract_laws: list[Literal["at", "de-42c", "de-42b"]] = []
    """The statutes under which members can sell to each other; the first is the default."""
    community_duties: Literal["", "at"] = ""
    """The statute that gives a community with large plants the duties of a supplier."""
    eda: bool = False
    """Whether grid operators take requests through the EDA platform."""
    lasting_provisional_values: bool = False
    """Whether some grid operators never replace provisional values with final ones."""
    privacy_authority: dict[str, str] = {}
    """The privacy page's sentence on the supervisory authority, by language."""
    grid_energy: bool = False
    """Whether the setup asks for the prices of energy from and to the grid."""
    vat_by_supply: bool = False
    """Whether VAT on a sale is due for the last day of supply, instead of the invoice's date."""


class Example(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """A sale, and the result that the profile must give for it."""

    seller: str
    buyer: str
    day: date
    net: Amount
    category: Category
    total: Amount
    needs: list[str] | None = None
    """All required details, such as `seller.vat_id`; None leaves them unchecked."""


def choose_text(texts: Mapping[str, str], language: str) -> str:
    """Return a profile's text in a language, or else in English or in any language."""
    languages = (language, language.partition("_")[0], "en", *texts)
    return next((texts[name] for name in languages if name in texts), "")
