"""Read `community.toml`, the settings of a community."""

from __future__ import annotations

import re
from datetime import date
from typing import TYPE_CHECKING, Annotated, Any, Literal

import msgspec
from msgspec import Meta

from gridpact.community import settings_template as template
from gridpact.community.billing_calendar import BillingCalendar, Length
from gridpact.community.findings import Level
from gridpact.community.invoicing.tax_profile import (
    DEFAULT_STATUS,
    TaxProfile,
    get_shipped_profile,
    load_shipped_profiles,
    read_profile,
)
from gridpact.community.settings_errors import describe_validation_error
from gridpact.community.tariffs.fees import Fee
from gridpact.community.tariffs.prices import (
    SHARED_CENTS,
    Cents,
    Comparison,
    Prices,
    Steps,
    get_price,
    steps_of,
)
from gridpact.community.tariffs.time_of_day import TIME_PRICES_MAX, TimePrice, TimePriceKey
from gridpact.community.tariffs.validation import ENERGY_PRICES, check_dates, check_tariffs
from gridpact.core.addresses import is_server_address
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, check_language
from gridpact.core.units import MICRO_PER_CENT, floor_divide
from gridpact.energy.tables.calendar import FIRST_DATE, parse_zone
from gridpact.energy.tables.toml_file import read_toml
from gridpact.ledger.supply.types import NOTICE_DAYS_MAX

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import tzinfo
    from pathlib import Path

    from gridpact.ledger.rules.terms import TermsHistory

PROFILE_FILE = "tax-profile.toml"
"""Name under which a new community keeps its own tax profile."""
SHARING = "sharing"
"""The default market, in which members do not trade."""
CONTRACTS = "contracts"
"""An organiser's market, in which members sell to each other by contract."""
MINIMUM_AMOUNT_MAX = 100
CO2_MAX = 2000
"""Grams per kWh, more than any power station causes."""
SENDER_PATTERN = r"^[A-Za-z0-9.!#$%&'+/=?^_{|}~-]*@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+$"
"""An e-mail address, or a domain after an @."""


class Sender(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The community's address and accounts, for documents."""

    street: str = ""
    """Street and house number on invoices."""
    post_code: str = ""
    """Postal code on invoices."""
    town: str = ""
    """Town on invoices."""
    register_id: str = ""
    """Number in the register of associations or companies."""
    tax_number: str = ""
    """Tax number assigned by the tax office."""
    vat_id: str = ""
    """VAT identification number."""
    email: str = ""
    """Contact address on invoices."""
    iban: str = ""
    """The community's bank account, for invoices and SEPA files."""
    bic: str = ""
    """BIC of the community's bank."""
    creditor_id: str = ""
    """SEPA creditor identifier, required for direct debits."""
    qr_iban: str = ""
    """Swiss QR-IBAN of the same account; QR-bills then name it, with a QR reference."""

    @property
    def compact_qr_iban(self) -> str:
        """The QR-IBAN in capitals and without spaces."""
        return "".join(self.qr_iban.split()).upper()


class Mail(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Settings of the e-mail account that sends invoices."""

    server: str = ""
    """Host name of the SMTP server."""
    port: Annotated[int, Meta(ge=1, le=65_535)] = 587
    """SMTP port: 465 uses implicit TLS; others use STARTTLS unless the server is local."""
    user: str = ""
    """Login name at the SMTP server; without it, no login is attempted."""
    sender: str = ""
    """Sender address; defaults to the address on the invoices."""


class Mailbox(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Settings of the e-mail account from which meter files are fetched."""

    server: str = ""
    """Host name of the IMAP server; without it, nothing is fetched."""
    port: Annotated[int, Meta(ge=1, le=65_535)] = 993
    """IMAP port with implicit TLS."""
    user: str = ""
    """Login name at the IMAP server."""
    folder: Annotated[str, Meta(min_length=1)] = "INBOX"
    """The folder on the server that is read."""
    senders: list[str] = []
    """From addresses whose attachments are fetched; `@example.org` lists a whole domain."""
    statement_senders: list[str] = []
    """From addresses whose bank statements are booked without review; written like `senders`."""


class Eda(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Settings of Austria's EDA processes, which use the mailbox's account."""

    participant_id: str = ""
    """The community's market participant id, such as RC100123; without it, EDA is not used."""
    community_id: str = ""
    """The community's id at the grid operator (Gemeinschafts-ID)."""
    operator_id: str = ""
    """The grid operator's id; by default the first eight characters of the metering point."""
    smtp_port: Annotated[int, Meta(ge=1, le=65_535)] = 587
    """Port at which the mailbox's server takes outgoing e-mail."""
    register_process: str = "EC_REQ_ONL_02.40"
    """Process and version in the subject of a registration."""
    data_process: str = "CR_REQ_PT_03.00"
    """Process and version in the subject of a request for readings."""
    revoke_process: str = "CM_REV_SP_01.30"
    """Process and version in the subject of a revocation."""


class ContractSettings(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The table `[contracts]` of an organiser's market."""

    notice_days: Annotated[int, Meta(ge=0, le=NOTICE_DAYS_MAX)] = 30
    """Notice period that new offers start with, for price changes and for ending."""
    law: Literal["", "at", "de-42c", "de-42b", "general"] = ""
    """The law whose contract text new offers use; by default that of the country."""


class Settings(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Contents of `community.toml`."""

    name: str
    """The community's name on invoices and SEPA files."""
    prices: Prices
    market: str = SHARING
    """Name of the market; `community move` changes it. Releases before trading reject this key."""
    certificates: Literal["", "granular", "eu-go", "cn-gec"] = ""
    """Scheme of a trading community's green certificates; empty for none."""
    sharing_from: date | None = None
    """First day that a trading community shares pro rata, until its market's first day."""
    sender: Sender = Sender()
    mail: Mail = Mail()
    country: Annotated[str, Meta(pattern="^[A-Z]{2}$")] = "AT"
    """ISO 3166 code, which selects the tax profile."""
    currency: Annotated[str, Meta(pattern="^[A-Z]{3}$")] = "EUR"
    """ISO 4217 code of every price and amount."""
    time_zone: str = "Europe/Vienna"
    """IANA time zone in which days begin."""
    language: str = "de"
    """Language of invoices and other documents."""
    billing: Length | Annotated[dict[date, Length], Meta(min_length=1)] = "month"
    """Length of the billing periods, or lengths by the day from which each holds."""
    due_days: Annotated[int, Meta(ge=0, le=90)] = 14
    """Days from the invoice date until payment is due."""
    netting: bool = False
    """Whether a member's invoice and credit note of a period are set off against each other."""
    payout_after_collection: bool = False
    """Whether payouts wait until the direct debits that are due no later have been booked."""
    minimum_amount: Annotated[float, Meta(ge=0, le=MINIMUM_AMOUNT_MAX)] = 0
    """The smallest amount that is collected or paid out. A smaller one is carried forward."""
    correction_days: Annotated[int, Meta(ge=1, le=1100)] = 90
    """Days for which a day's readings can still be corrected."""
    wait_for_final_values: bool = False
    """Whether a period with provisional values stays open. New communities start with it on."""
    vat: str | Annotated[dict[date, str], Meta(min_length=1)] = "small_business"
    """The community's VAT status in its tax profile, or statuses by their first day."""
    notes: list[str] = []
    """Sentences that are printed on every invoice and credit note."""
    acknowledged: tuple[Literal["retail_without_vat", "supplier_duties"], ...] = ()
    """Codes of lasting warnings that you have dealt with, which then become notes."""
    grid_co2_g_per_kwh: Annotated[float, Meta(ge=0, le=CO2_MAX)] | None = None
    """CO2 of a kWh from the grid, for comparison in the web app; optional."""
    tariffs: dict[str, Cents | Steps] = {}
    """Prices of shared energy by the tariff that the member table names."""
    time_of_day: Annotated[dict[TimePriceKey, TimePrice], Meta(max_length=TIME_PRICES_MAX)] = {}
    fees: dict[str, Fee] = {}
    tax_profile: TaxProfile | None = None
    """The community's own profile, read from the file that the settings name."""
    sharing_until: date | None = None
    """Last day on which a community that moved to a market shares at its own prices."""
    contracts: ContractSettings = ContractSettings()
    mailbox: Mailbox = Mailbox()
    eda: Eda = Eda()
    close_automatically: bool = False
    """Whether the server approves the monthly run of a period that has no findings."""
    parent: str = ""
    """Address of a parent chain's web app, on which the community anchors its blocks."""

    @property
    def has_contracts(self) -> bool:
        """Whether members sell to each other by contract, with the office as their organiser."""
        return self.market == CONTRACTS

    @property
    def minimum_cents(self) -> int:
        """The smallest amount that is collected or paid out."""
        return round(self.minimum_amount * 100)

    @property
    def has_fees(self) -> bool:
        """Whether any fee is charged on some day."""
        amounts = (self.prices.fee_per_month, *(fee.amount for fee in self.fees.values()))
        return any(any(a.values()) if isinstance(a, dict) else a for a in amounts)

    @property
    def is_trading(self) -> bool:
        """Whether members trade in a market instead of sharing energy by a key."""
        return self.market not in (SHARING, CONTRACTS)

    def get_warning_level(self, code: str) -> Level:
        """Return the level of a lasting warning, which is a note once it is acknowledged."""
        return Level.NOTE if code in self.acknowledged else Level.WARNING

    def has_own_prices(self, day: date) -> bool:
        """Return whether a day has the prices of these settings, and not those of a market."""
        return not self.is_trading or day <= (self.sharing_until or date.min)

    def apply_terms(self, history: TermsHistory) -> Settings:
        """Return the settings with the prices and correction period of a market's terms."""
        prices = {
            name: self._list_own_prices(name)
            | {
                date.fromisoformat(terms.first_day): getattr(terms, f"{name}_micro_per_kwh")
                / MICRO_PER_CENT
                for terms in history.terms
            }
            for name in ("retail", "feed_in", "network_fee")
        }
        return msgspec.structs.replace(
            self,
            prices=msgspec.structs.replace(self.prices, **prices),
            correction_days=max(terms.correction_days for terms in history.terms),
        )

    def _list_own_prices(self, name: str) -> Steps:
        """Return a price in cents by its first day, for the days before trading began."""
        price = getattr(self.prices, name)
        steps = [(FIRST_DATE, get_price(price, FIRST_DATE)), *steps_of(price)]
        return {day: micro / MICRO_PER_CENT for day, micro in steps if self.has_own_prices(day)}

    def get_vat_permille(self, day: date, buyer: str = DEFAULT_STATUS) -> int:
        """Return the rate of the VAT that the community charges, by default to a household.

        Raises:
            InputError: the tax profile has no rate on that day.
        """
        status = get_status_on(self.vat, day)
        return self.general_profile.get_vat(status, buyer, day, self.language).rate_permille

    def get_comparison(self, day: date) -> Comparison:
        """Return a day's prices without the community; `retail` and `network_fee` include VAT.

        Raises:
            InputError: the tax profile has no rate for a trading community on that day.
        """
        prices = self.prices.get_comparison(day)
        if self.has_own_prices(day):
            return prices
        # A market's terms bound its net prices, so they lack the VAT that the community adds.
        permille = 1000 + self.get_vat_permille(day)
        return prices._replace(
            retail=floor_divide(prices.retail * permille, 1000),
            network_fee=floor_divide(prices.network_fee * permille, 1000),
        )

    @property
    def tax(self) -> TaxProfile:
        """The tax profile in force: the community's own, or the shipped one of its country.

        Raises:
            InputError: there is neither.
        """
        profile = self.tax_profile or get_shipped_profile(self.country)
        if profile.currency != self.currency:
            message = Message(
                "the included tax profile of {country} is in {expected}, but the community uses "
                "{value}; name your own tax_profile",
                country=self.country,
                expected=profile.currency,
                value=self.currency,
            )
            raise InputError([Problem("country", message)])
        return profile

    @property
    def general_profile(self) -> TaxProfile:
        """The profile for everything but invoices: limits, SEPA, retention and table words.

        A community whose country has no profile in its currency gets Austria's, so that it can
        import readings meanwhile.
        """
        shipped = load_shipped_profiles()
        own = shipped.get(self.country)
        return self.tax_profile or (own if own and own.currency == self.currency else shipped["AT"])

    @property
    def zone(self) -> tzinfo:
        """Zone in which days begin."""
        return parse_zone(self.time_zone)

    @property
    def grid_co2_mg_per_kwh(self) -> int | None:
        """The grid's emission factor in mg of CO2 per kWh; None if it is not set."""
        grams = self.grid_co2_g_per_kwh
        return None if grams is None else round(grams * 1000)

    def tariff(self, name: str) -> list[tuple[date, int]]:
        """Return a tariff's prices, each with its first day; empty for an unknown tariff."""
        return steps_of(self.tariffs.get(name, {}))

    @property
    def calendar(self) -> BillingCalendar:
        """The billing periods."""
        return BillingCalendar(self.billing)

    def period(self, day: date) -> str:
        """Return the name of a day's billing period."""
        return self.calendar.name_period(day)

    def days_of(self, period: str) -> tuple[date, date]:
        """Return the first and the last day of a billing period, or raise InputError."""
        return self.calendar.days_of(period)


def get_status_on(status: str | dict[date, str], day: date) -> str:
    """Return the VAT status of a day; the first of several also applies before its first day."""
    if isinstance(status, str):
        return status
    return status[max((start for start in status if start <= day), default=min(status))]


def read_settings(path: Path, folder: Path | None = None) -> Settings:
    """Read the file, and the tax profile that it names in `folder`, by default beside it.

    Raises:
        InputError: with all problems in the file.
    """
    table = read_toml(path)
    if "tax_profile" in table:
        profile = read_profile(_locate_profile(table["tax_profile"], folder or path.parent))
        defaults = {"country": profile.country, "currency": profile.currency}
        table = defaults | table | {"tax_profile": profile}
    errors = (*check_dates(table), *_check_market_keys(table), *_check_contract_keys(table))
    if problems := [Problem(f"{path.name}, {key}", text) for key, text in errors]:
        raise InputError(problems)
    if table.get("market", SHARING) != SHARING and isinstance(table.get("prices", {}), dict):
        # The ledger has these prices: in the contracts, or in the terms for `Settings.apply_terms`.
        on_ledger = ("shared", "delivered") if table["market"] == CONTRACTS else ENERGY_PRICES
        table["prices"] = dict.fromkeys(on_ledger, 0.0) | table.get("prices", {})
    try:
        settings = msgspec.convert(table, Settings, strict=True)
    except msgspec.ValidationError as error:
        raise InputError([Problem(path.name, describe_validation_error(error))]) from error
    problems = [Problem(path.name, text) for text in settings.calendar.check_changes()]
    try:
        check_language(settings.language, path.name)
    except InputError as error:
        problems += error.problems
    try:
        parse_zone(settings.time_zone)
    except ValueError as error:
        problems.append(Problem(path.name, error.args[0]))
    tariff_errors = check_tariffs(
        settings.prices,
        settings.tariffs,
        settings.time_of_day,
        settings.fees,
        settings.general_profile,
    )
    for key, message in (
        *_check_profile(settings),
        *_check_mailbox(settings),
        *_check_eda(settings.eda),
        *_check_parent(settings.parent),
        *tariff_errors,
    ):
        problems.append(Problem(f"{path.name}, {key}" if key else path.name, message))
    if problems:
        raise InputError(problems)
    return settings


def _check_market_keys(table: dict[str, Any]) -> Iterator[tuple[str, Message]]:
    """Yield the keys that would have no effect in the community's market."""
    if table.get("market", SHARING) in (SHARING, CONTRACTS):
        for key in filter(table.get, ("certificates", "sharing_from", "sharing_until")):
            yield key, Message("applies only if members trade; remove it")
        return
    prices = table["prices"] if isinstance(table.get("prices"), dict) else {}
    of_sharing = () if "sharing_until" in table else (*ENERGY_PRICES, "tariffs", "time_of_day")
    for key in (*of_sharing, "correction_days"):
        if key in prices or table.get(key):
            message = Message(
                "has no effect in a market; remove it, and see `gridpact community terms`"
            )
            yield key, message


def _check_contract_keys(table: dict[str, Any]) -> Iterator[tuple[str, Message]]:
    """Yield the keys that would have no effect in an organiser's market, or outside one."""
    if table.get("market") != CONTRACTS:
        if "contracts" in table:
            yield "contracts", Message("applies only to an organiser's market; remove it")
        return
    prices = table["prices"] if isinstance(table.get("prices"), dict) else {}
    for key in ("shared", "delivered", "tariffs", "time_of_day"):
        if key in prices or table.get(key):
            yield key, Message("has no effect, because each contract has its own price; remove it")
    if table.get("netting"):
        yield (
            "netting",
            Message("has no effect, because each seller invoices separately; remove it"),
        )
    if table.get("billing", "month") != "month":
        yield "billing", Message("is always monthly in an organiser's market; remove it")


def _check_mailbox(settings: Settings) -> Iterator[tuple[str, Message]]:
    mailbox = settings.mailbox
    required = {"user": mailbox.user, "senders": mailbox.senders or mailbox.statement_senders}
    for key, value in required.items():
        if mailbox.server and not value:
            yield f"mailbox.{key}", Message("is empty; fill it in, or remove the server")
    for key in ("senders", "statement_senders"):
        for sender in getattr(mailbox, key):
            if not re.match(SENDER_PATTERN, sender):
                message = Message(
                    "{text} is not an address; write it like data@example.org or @example.org",
                    text=repr(sender),
                )
                yield f"mailbox.{key}", message


def _check_eda(eda: Eda) -> Iterator[tuple[str, Message]]:
    process = "[A-Z_]{1,30}[0-9.]{5}"
    for key, pattern, sample in (
        ("participant_id", "[A-Z]{2}[0-9]{6}", "RC100123"),
        ("community_id", "[0-9A-Z]{33}", "AT00200000000RC100123000000000001"),
        ("operator_id", "(AT[0-9]{6})?", "AT002000"),
        ("register_process", process, Eda().register_process),
        ("data_process", process, Eda().data_process),
        ("revoke_process", process, Eda().revoke_process),
    ):
        if eda.participant_id and not re.fullmatch(pattern, value := getattr(eda, key)):
            message = Message(
                "{value} does not have the form of {sample}; correct it",
                value=repr(value),
                sample=sample,
            )
            yield f"eda.{key}", message


def _check_parent(address: str) -> Iterator[tuple[str, Message]]:
    if address and not is_server_address(address):
        message = Message(
            "{value} does not have the form of {sample}; correct it",
            value=repr(address),
            sample="https://anchors.example.org",
        )
        yield "parent", message


def _locate_profile(name: object, folder: Path) -> Path:
    # A backup has only the community's folder, and the web form must not read files elsewhere.
    if not (isinstance(name, str) and re.fullmatch(r"\w[\w. -]*\.toml", name)):
        message = Message(
            "{name} is not the name of a .toml file in the community's folder; "
            "copy the profile there",
            name=repr(name),
        )
        raise InputError([Problem("tax_profile", message)])
    return folder / name


def _check_profile(settings: Settings) -> Iterator[tuple[str, Message]]:
    profile = settings.general_profile
    for key in ("country", "currency") if settings.tax_profile else ("currency",):
        if getattr(settings, key) != getattr(profile, key):
            yield (
                key,
                Message(
                    "{value} differs from {expected} in the tax profile; "
                    "correct it, or name another tax_profile",
                    value=getattr(settings, key),
                    expected=getattr(profile, key),
                ),
            )
    law = settings.contracts.law
    if law not in {"", "general"} and not law.startswith(settings.country.lower()):
        message = Message(
            "{law} is not a law of {country}; remove it",
            law=law,
            country=settings.country,
        )
        yield "contracts.law", message
    statuses = {settings.vat} if isinstance(settings.vat, str) else set(settings.vat.values())
    for status in sorted(statuses - profile.vat.keys()):
        yield (
            "vat",
            Message(
                "{status} is not a VAT status of the tax profile; use one of {known}",
                status=repr(status),
                known=", ".join(profile.vat),
            ),
        )


def example(
    name: str,
    time_zone: str,
    language: str,
    profile: TaxProfile | None = None,
    *,
    own_profile: bool = False,
    market: str = SHARING,
    certificates: str = "",
) -> str:
    """Write the settings of a new community, by default in Austria.

    Args:
        own_profile: whether the profile is the file PROFILE_FILE in the community's folder.
    """
    profile = profile or get_shipped_profile("AT")
    country = f'country = "{profile.country}"'
    if own_profile:
        country += f'\ntax_profile = "{PROFILE_FILE}"'
    elif profile.currency != "EUR":
        country += f'\ncurrency = "{profile.currency}"'
    status = "small_business" if "small_business" in profile.vat else next(iter(profile.vat))
    vat = f"vat = {msgspec.json.encode(status).decode()}"
    texts = {"name": name, "time_zone": time_zone, "language": language}
    keys, prices = template.SHARING_KEYS, template.SHARING_PRICES
    billing, sender = template.BILLING_KEYS, "on documents"
    if market == CONTRACTS:
        keys, prices = f'market = "{CONTRACTS}"\n{keys}', template.CONTRACT_PRICES
        billing = template.CONTRACT_BILLING_KEYS
        sender = "the organiser; needed only for a fee, or to collect payments"
    elif market != SHARING:
        keys = template.TRADING_KEYS.format(market=f'"{market}"', certificates=f'"{certificates}"')
        prices = template.TRADING_PRICES
    return template.TEMPLATE.format(
        billing=billing,
        sender=sender,
        accounts=template.SWISS_ACCOUNTS if profile.qr_bill else template.ACCOUNTS,
        market=keys,
        prices=prices.format(shared=SHARED_CENTS, currency=profile.currency),
        country=country,
        vat=f'{vat:24} # or another status of the tax profile, such as "standard"',
        **{key: msgspec.json.encode(text).decode() for key, text in texts.items()},
    )
