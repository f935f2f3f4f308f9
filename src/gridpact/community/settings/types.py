"""The contents of `community.toml`, and the values that follow from them."""

from datetime import date
from typing import TYPE_CHECKING, Annotated, Literal

import msgspec
from msgspec import Meta

from gridpact.community.findings import Level
from gridpact.community.invoicing.qr_bill import is_swiss_iban
from gridpact.community.invoicing.tax_profile import (
    DEFAULT_STATUS,
    TaxProfile,
    get_local_rules,
    get_shipped_profile,
    load_shipped_profiles,
)
from gridpact.community.settings.billing_calendar import BillingCalendar, Length
from gridpact.community.settings.sections import ContractSettings, Eda, Mail, Mailbox, Sender
from gridpact.community.tariffs.fees import Fee
from gridpact.community.tariffs.prices import (
    GRID_KEYS,
    Cents,
    Comparison,
    Prices,
    Steps,
    get_grid_price,
    get_price,
    steps_of,
)
from gridpact.community.tariffs.time_of_day import TIME_PRICES_MAX, TimePrice, TimePriceKey
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT, floor_divide
from gridpact.energy.tables.calendar import FIRST_DATE, parse_zone

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.community.invoicing.tax_rules import LocalRules
    from gridpact.ledger.rules.terms import TermsHistory

SHARING = "sharing"
"""The default market, in which members do not trade."""
CONTRACTS = "contracts"
"""An organiser's market, in which members sell to each other by contract."""
MINIMUM_AMOUNT_MAX = 100
CO2_MAX = 2000
"""Grams per kWh, more than any power station causes."""
Grams = Annotated[float, Meta(ge=0, le=CO2_MAX)]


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
    """Days after its invoice for which a day's readings can still be corrected."""
    wait_for_final_values: bool = False
    """Whether a period with provisional values stays open. New communities start with it on."""
    vat: str | Annotated[dict[date, str], Meta(min_length=1)] = "small_business"
    """The community's VAT status in its tax profile, or statuses by their first day."""
    notes: list[str] = []
    """Sentences that are printed on every invoice and credit note."""
    acknowledged: tuple[Literal["retail_without_vat", "supplier_duties"], ...] = ()
    """Codes of lasting warnings that you have dealt with, which then become notes."""
    grid_co2_g_per_kwh: Grams | Annotated[dict[date, Grams], Meta(min_length=1)] | None = None
    """CO2 of a kWh from the grid, to estimate untraced carbon; by default the term `carbon`."""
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
    first_billed_day: date | None = None
    """First day of the first period to bill. Another program has billed the days before it."""

    @property
    def has_contracts(self) -> bool:
        """Whether members sell to each other by contract, with the office as their organiser."""
        return self.market == CONTRACTS

    @property
    def minimum_cents(self) -> int:
        """The smallest amount that is collected or paid out."""
        return round(self.minimum_amount * 100)

    @property
    def account_holder(self) -> str:
        """The name under which banks know the community's account."""
        return " ".join(self.sender.account_holder.split()) or self.name

    @property
    def has_fees(self) -> bool:
        """Whether any fee is charged on some day."""
        amounts = (self.prices.fee_per_month, *(fee.amount for fee in self.fees.values()))
        return any(any(a.values()) if isinstance(a, dict) else a for a in amounts)

    def bills_grid_import(self, day: date) -> bool:
        """Return whether members get the rest of their energy from the community, on a day."""
        return bool(get_grid_price(self.prices.grid_import, day))

    def list_grid_prices(self) -> list[str]:
        """Return the dotted keys of the prices that bill grid energy on some day."""
        timed = {f"time_of_day.{name}": table for name, table in self.time_of_day.items()}
        return [
            f"{name}.{key}"
            for name, table in ({"prices": self.prices} | timed).items()
            for key in GRID_KEYS
            if any(micro for _, micro in steps_of(getattr(table, key)))
        ]

    @property
    def is_trading(self) -> bool:
        """Whether members trade in a market instead of sharing energy by a key."""
        return self.market not in (SHARING, CONTRACTS)

    def get_warning_level(self, code: str) -> Level:
        """Return the level of a lasting warning, which is a note once it is acknowledged."""
        return Level.NOTE if code in self.acknowledged else Level.WARNING

    def bills_day(self, day: date) -> bool:
        """Return False for a day before `first_billed_day`."""
        return day >= (self.first_billed_day or date.min)

    def bills_period(self, name: str) -> bool:
        """Return False if this is the name of a period before `first_billed_day`."""
        return name not in self.calendar or self.bills_day(self.days_of(name)[0])

    def has_own_prices(self, day: date) -> bool:
        """Return whether a day has the prices of these settings, and not those of a market."""
        return not self.is_trading or day <= (self.sharing_until or date.min)

    def bills_own_prices(self, day: date) -> bool:
        """Return whether these prices decide a day's amounts, which a contract's price would."""
        return self.has_own_prices(day) and not self.has_contracts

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
            InputError: a market's price or a grid price needs a tax rate that the profile lacks.
        """
        prices = self.prices.get_comparison(day)
        if self.has_own_prices(day):
            # Without sharing, members would have the grid prices that the community bills.
            retail, feed_in = (self._get_flat_grid_price(key, day) for key in GRID_KEYS)
            if retail:
                retail = floor_divide(retail * (1000 + self.get_vat_permille(day)), 1000)
            return Comparison(
                retail or prices.retail, feed_in or prices.feed_in, prices.network_fee
            )
        # A market's terms bound its net prices, so they lack the VAT that the community adds.
        permille = 1000 + self.get_vat_permille(day)
        return prices._replace(
            retail=floor_divide(prices.retail * permille, 1000),
            network_fee=floor_divide(prices.network_fee * permille, 1000),
        )

    def _get_flat_grid_price(self, key: str, day: date) -> int:
        """Return a day's grid price; 0 if time windows vary it, as a comparison has one price."""
        windows = (w for w in self.time_of_day.values() if min(w.shared) <= day <= w.last_day)
        if any(get_grid_price(getattr(window, key), day) for window in windows):
            return 0
        return get_grid_price(getattr(self.prices, key), day)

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
    def writes_swiss_payouts(self) -> bool:
        """Whether payouts go into files in francs, which only a domestic bank accepts."""
        account = "".join(self.sender.iban.split()).upper()
        return self.general_profile.swiss_payouts and is_swiss_iban(account)

    @property
    def writes_bank_files(self) -> bool:
        """Whether payouts go into files for the bank, instead of being listed for a person."""
        return self.general_profile.sepa or self.writes_swiss_payouts

    @property
    def local_rules(self) -> LocalRules:
        """The country's rules apart from VAT. Unlike `general_profile`, it borrows no others."""
        return self.tax_profile.local if self.tax_profile else get_local_rules(self.country)

    @property
    def zone(self) -> tzinfo:
        """Zone in which days begin."""
        return parse_zone(self.time_zone)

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
