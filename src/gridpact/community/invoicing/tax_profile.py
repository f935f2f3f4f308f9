"""Tax profiles: a country's VAT rules, invoice requirements and currency, read from TOML."""

from __future__ import annotations

from datetime import date
from decimal import Decimal
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import msgspec
from msgspec import Meta

from gridpact.community.invoicing.types import Vat
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.toml_file import read_toml

if TYPE_CHECKING:
    from collections.abc import Iterator

PROFILES = Path(__file__).parent / "profiles"
DEFAULT_STATUS = "private"
"""VAT status of a member for whom the member table gives none."""

Percent = Annotated[float, Meta(ge=0, le=100)]
PartyField = Literal["street", "post_code", "town", "vat_id", "tax_number", "register_id", "email"]


class VatRule(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The VAT treatment of a sale."""

    category: Literal["S", "E", "AE", "O"]
    """EN 16931 category: S (standard), E (exempt), AE (reverse charge) or O (outside VAT)."""
    percent: Percent | dict[date, Percent] = {}
    """The rate, or rates by their first day of delivery; for category S only."""
    wording: dict[str, str] = {}
    """The sentence that the law requires on the invoice, by language."""

    @property
    def rates(self) -> dict[date, float]:
        """The rates in percent by their first day; empty if no VAT is charged."""
        return self.percent if isinstance(self.percent, dict) else {date.min: self.percent}


class VatStatus(VatRule, forbid_unknown_fields=True, frozen=True):
    """A kind of seller, with the rule for its sales."""

    buyers: dict[str, VatRule] = {}
    """Rules that replace this one, by the VAT status of the buyer."""
    words: list[str] = []
    """Synonyms for this status that a member table may use."""
    occasional_only: bool = False
    """Whether the status is only for occasional sales; a seller with a contract gets a warning."""


class RequiredFields(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Details of the parties that an invoice must show, unless it is outside the scope of VAT."""

    seller: list[PartyField] = []
    buyer: list[PartyField] = []
    buyer_above: Annotated[float, Meta(ge=0, le=1e12)] = 0
    """Invoices up to this total do not need the buyer's details."""
    law: str = ""
    """The provision to cite when a detail is missing."""


class TaxProfile(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The rules under which a community in one country issues invoices."""

    country: Annotated[str, Meta(pattern=r"^[A-Z]{2}\Z")]
    currency: Annotated[str, Meta(pattern=r"^[A-Z]{3}\Z")]
    sepa: bool
    """Whether payments use SEPA: direct debits, payout files and the payment QR code."""
    retention_years: Annotated[int, Meta(ge=0, le=100)]
    """Invoices are kept for this many years after the year of issue."""
    vat: dict[str, VatStatus]
    required: RequiredFields = RequiredFields()
    max_price: Annotated[float, Meta(gt=0, le=100_000)] = 200
    """Highest plausible energy price in hundredths per kWh; it catches a wrong unit."""
    max_fee: Annotated[float, Meta(gt=0, le=1_000_000)] = 1000
    """Highest plausible fee, in the currency."""

    def get_status(self, name: str) -> VatStatus:
        """Return a VAT status.

        Raises:
            InputError: the profile does not define it.
        """
        if name not in self.vat:
            message = Message(
                "no rule for {status} in {country}; use one of {known}, or add it to a tax profile",
                status=name,
                country=self.country,
                known=", ".join(self.vat),
            )
            raise InputError([Problem("VAT status", message)])
        return self.vat[name]

    def get_vat(self, seller: str, buyer: str, day: date, language: str) -> Vat:
        """Return the VAT on a day's delivery, given the VAT statuses of its seller and its buyer.

        Raises:
            InputError: the profile lacks the seller's status, or has no rate on that day.
        """
        status = self.get_status(seller)
        rule = status.buyers.get(buyer, status)
        starts = [start for start in rule.rates if start <= day]
        if rule.rates and not starts:
            message = Message(
                "the tax profile has no rate for {status} on {day}; add one under percent",
                status=seller,
                day=day,
            )
            raise InputError([Problem("VAT status", message)])
        rate_permille = round(10 * rule.rates[max(starts)]) if starts else 0
        languages = (language, language.partition("_")[0], "en", *rule.wording)
        wording = next((rule.wording[name] for name in languages if name in rule.wording), "")
        return Vat(rule.category, rate_permille, wording)


@cache
def load_shipped_profiles() -> dict[str, TaxProfile]:
    """Return the profiles that come with gridpact, by country."""
    profiles = (_decode(path) for path in sorted(PROFILES.glob("*.toml")))
    return {profile.country: profile for profile in profiles}


def get_shipped_profile(country: str) -> TaxProfile:
    """Return the profile of a country.

    Raises:
        InputError: gridpact has none for it.
    """
    profiles = load_shipped_profiles()
    if country not in profiles:
        message = Message(
            "no tax profile for {country} is included, only for {known}; "
            "write your own as the manual page “Prices, fees and tax” describes",
            country=repr(country),
            known=", ".join(profiles),
        )
        raise InputError([Problem("country", message)])
    return profiles[country]


def read_profile(path: Path) -> TaxProfile:
    """Read and check a user's own profile.

    Raises:
        InputError: the file is unreadable, incomplete or contradicts itself.
    """
    profile = _decode(path)
    errors = [*_check_currency(profile), *_check_statuses(profile)]
    if errors:
        raise InputError([Problem(f"{path.name}, {key}", message) for key, message in errors])
    return profile


def _decode(path: Path) -> TaxProfile:
    try:
        return msgspec.convert(read_toml(path), TaxProfile)
    except msgspec.ValidationError as error:
        raise InputError([Problem(path.name, str(error))]) from error


def _check_currency(profile: TaxProfile) -> Iterator[tuple[str, Message]]:
    from babel.numbers import get_currency_precision, is_currency

    currency = profile.currency
    if not is_currency(currency):
        yield "currency", Message("{code} is not an ISO 4217 code such as CHF", code=currency)
    elif get_currency_precision(currency) != 2:
        yield (
            "currency",
            Message("{code} is not supported: its minor unit is not a hundredth", code=currency),
        )
    if profile.sepa and currency != "EUR":
        yield (
            "sepa",
            Message("SEPA pays only in EUR, not in {code}; set sepa = false", code=currency),
        )


def _check_statuses(profile: TaxProfile) -> Iterator[tuple[str, Message]]:
    if DEFAULT_STATUS not in profile.vat:
        yield f"vat.{DEFAULT_STATUS}", Message("missing; members without a VAT status need it")
    owners: dict[str, str] = {}
    for name, status in profile.vat.items():
        key = f"vat.{name}"
        if (status.category == "S") != bool(status.rates):
            yield key, Message("category S needs percent, and no other category may have it")
        if status.category != "S" and not (status.wording and all(status.wording.values())):
            yield key, Message("wording is missing; an invoice without VAT must give the reason")
        for percent in status.rates.values():
            if not percent or Decimal(str(percent)) * 10 % 1:
                yield (
                    key,
                    Message(
                        "the rate {rate} must be above 0 and have at most one decimal",
                        rate=str(percent),
                    ),
                )
        for word in (name, *status.words):
            if owners.setdefault(word.casefold().replace("_", " "), name) != name:
                yield (
                    key,
                    Message(
                        "the word {word} also names another status; remove one", word=repr(word)
                    ),
                )
