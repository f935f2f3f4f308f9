"""Tax profiles: a country's VAT rules, invoice requirements and currency, read from TOML."""

from datetime import date
from decimal import Decimal
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import msgspec
from msgspec import Meta

from gridpact.community.invoicing.tax_rules import (
    Example,
    LocalRules,
    RequiredFields,
    Requirement,
    VatRule,
    VatStatus,
    choose_text,
)
from gridpact.community.invoicing.types import Vat
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import floor_divide
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.toml_file import read_toml

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

PROFILES = Path(__file__).parent / "profiles"
DEFAULT_STATUS = "private"
"""VAT status of a member for whom the member table gives none."""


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
    requirements: list[Requirement] = []
    examples: list[Example] = []
    max_price: Annotated[float, Meta(gt=0, le=100_000)] = 200
    """Highest plausible energy price in hundredths per kWh; it catches a wrong unit."""
    max_fee: Annotated[float, Meta(gt=0, le=1_000_000)] = 1000
    """Highest plausible fee, in the currency."""
    qr_bill: bool = False
    """Whether invoices and reminders have a Swiss QR-bill."""
    local: LocalRules = LocalRules()
    swiss_payouts: bool = False
    """Whether payouts go into files under the Swiss Payment Standards."""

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
        return Vat(rule.category, rate_permille, choose_text(rule.wording, language))

    def find_rules(self, vats: Collection[Vat]) -> list[tuple[str, VatRule]]:
        """Return the rules behind the VAT of a document's lines, each with its seller's status.

        The lines decide, because a correction can have the VAT of a status that has since ended.
        """
        return [
            (name, rule)
            for name, status in self.vat.items()
            for rule in (status, *status.buyers.values())
            if any(map(rule.produces, vats))
        ]

    def list_requirements(
        self, vats: Collection[Vat], total_cents: int, day: date
    ) -> list[Requirement]:
        """Return the requirements for a document, given its VAT, total and last day of delivery."""
        if any(vat.category == "O" for vat in vats):
            return []
        statuses = {name for name, _ in self.find_rules(vats)}
        requirements = (*self.required.expand(), *self.requirements)
        return [item for item in requirements if item.applies(statuses, total_cents, day)]


@cache
def load_shipped_profiles() -> dict[str, TaxProfile]:
    """Return the profiles that come with gridpact, by country."""
    profiles = (_decode(read_toml(path), path) for path in sorted(PROFILES.glob("*.toml")))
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
            "write your own as the manual page “VAT and tax profiles” describes",
            country=repr(country),
            known=", ".join(profiles),
        )
        raise InputError([Problem("country", message)])
    return profiles[country]


def get_local_rules(country: str) -> LocalRules:
    """Return the local rules in a country's shipped profile, or the defaults if there is none."""
    profile = load_shipped_profiles().get(country)
    return profile.local if profile else LocalRules()


def read_profile(path: Path) -> TaxProfile:
    """Read and check a user's own profile. Local rules that it omits are those of its country.

    Raises:
        InputError: the file is unreadable, incomplete or contradicts itself.
    """
    table = read_toml(path)
    if isinstance(local := table.get("local", {}), dict):
        shipped = get_local_rules(str(table.get("country")))
        table["local"] = msgspec.structs.asdict(shipped) | local
    profile = _decode(table, path)
    errors = [*_check_currency(profile), *_check_statuses(profile), *_check_references(profile)]
    try:
        parse_zone(profile.local.time_zone or "UTC")
    except ValueError as error:
        errors.append(("local.time_zone", error.args[0]))
    errors = errors or list(_check_examples(profile))
    if errors:
        raise InputError([Problem(f"{path.name}, {key}", message) for key, message in errors])
    return profile


def _decode(table: Mapping[str, object], path: Path) -> TaxProfile:
    try:
        return msgspec.convert(table, TaxProfile)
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
    if profile.qr_bill and currency != "CHF":
        yield "qr_bill", Message("a QR-bill is in CHF, not in {code}; remove it", code=currency)
    if profile.swiss_payouts and currency != "CHF":
        text = Message("Swiss payout files are in CHF, not in {code}; remove it", code=currency)
        yield "swiss_payouts", text


def _check_statuses(profile: TaxProfile) -> Iterator[tuple[str, Message]]:
    if DEFAULT_STATUS not in profile.vat:
        yield f"vat.{DEFAULT_STATUS}", Message("missing; members without a VAT status need it")
    owners: dict[str, str] = {}
    for name, status in profile.vat.items():
        key = f"vat.{name}"
        yield from _check_rule(key, status)
        for buyer, rule in status.buyers.items():
            yield from _check_rule(f"{key}.buyers.{buyer}", rule)
        for word in (name, *status.words):
            if owners.setdefault(word.casefold().replace("_", " "), name) != name:
                yield (
                    key,
                    Message(
                        "the word {word} also names another status; remove one", word=repr(word)
                    ),
                )


def _check_rule(key: str, rule: VatRule) -> Iterator[tuple[str, Message]]:
    if (rule.category == "S") != bool(rule.rates):
        yield key, Message("category S needs percent, and no other category may have it")
    if rule.category != "S" and not (rule.wording and all(rule.wording.values())):
        yield key, Message("wording is missing; an invoice without VAT must give the reason")
    for percent in rule.rates.values():
        if not percent or Decimal(str(percent)) * 10 % 1:
            text = Message(
                "the rate {rate} must be above 0 and have at most one decimal", rate=str(percent)
            )
            yield key, text


def _check_references(profile: TaxProfile) -> Iterator[tuple[str, Message]]:
    """Find mistyped names of statuses, with which a rule would silently never apply."""
    references = {f"vat.{name}.buyers": list(item.buyers) for name, item in profile.vat.items()}
    for i, requirement in enumerate(profile.requirements, 1):
        references[f"requirements.{i}"] = requirement.statuses
    for i, example in enumerate(profile.examples, 1):
        references[f"examples.{i}"] = [example.seller, example.buyer]
    for key, names in references.items():
        for name in sorted(set(names) - profile.vat.keys()):
            text = Message(
                "{status} is not a VAT status of the tax profile; use one of {known}",
                status=repr(name),
                known=", ".join(profile.vat),
            )
            yield key, text


def _check_examples(profile: TaxProfile) -> Iterator[tuple[str, Message]]:
    def describe(category: str, total_cents: int, needs: Collection[str]) -> str:
        return ", ".join((category, str(Decimal(total_cents).scaleb(-2)), *sorted(set(needs))))

    for i, example in enumerate(profile.examples, 1):
        vat = profile.get_vat(example.seller, example.buyer, example.day, "en")
        net_cents = round(100 * example.net)
        total_cents = net_cents + floor_divide(net_cents * vat.rate_permille + 500, 1000)
        requirements = profile.list_requirements([vat], total_cents, example.day)
        needs = [f"{role}.{name}" for item in requirements for role, name in item.fields]
        actual = describe(vat.category, total_cents, () if example.needs is None else needs)
        expected = describe(example.category, round(100 * example.total), example.needs or ())
        if actual != expected:
            text = Message(
                "the example expects {expected}, but the rules give {actual}; correct one of them",
                expected=expected,
                actual=actual,
            )
            yield f"examples.{i}", text
