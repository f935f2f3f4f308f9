"""Market terms: the timetable, standing prices and billing rules of a market, each from a date.

A market with terms is a *real market*. A market without terms follows only the phases that its
operator sends, as in a simulation.

The days before a real market's first day are shared by a key or by contracts. A community that
does only that has terms if it runs on validators, and their first day is `NEVER`.
"""

from datetime import date
from enum import IntEnum
from typing import Annotated, Literal, Protocol

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import Name, Natural, Quantity, SignedQuantity, Text, Wire
from gridpact.core.model import SlotTariff
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.rules.time_of_day import TimeOfDay, Window

Duration = Annotated[int, Meta(ge=0, le=31 * SECONDS_PER_DAY)]
Date = Annotated[str, Meta(pattern=r"^[0-9]{4}-[0-9]{2}-[0-9]{2}\Z")]
NEVER = "9999-01-01"
"""The first trading day of a community whose members do not trade."""
SCARCITY_SUFFIX = ".scarcity"
"""The end of a plain `MarketTerms.region` that stands for the term `quotes=scarcity`."""
SCARCITY_SINCE = 9
"""First version of the rules in which all validators keep that suffix out of a day's tariff."""
EXTENSION_SINCE = 10
"""First version of the rules that decodes a `TermsExtension`."""


def is_date(text: str) -> bool:
    """Return whether a text is an existing date in the form YYYY-MM-DD.

    The wire types also accept invalid dates, so a handler must call this before it parses one.

    >>> [is_date(text) for text in ("2024-02-29", "2026-02-29", "20260228")]
    [True, False, False]
    """
    try:
        return date.fromisoformat(text).isoformat() == text
    except ValueError:
        return False


def is_billing_day(text: str) -> bool:
    """Return whether a text is a date from 1970 on; bill lines cannot have a negative time."""
    return is_date(text) and text >= "1970-01-01"


class StateReader(Protocol):
    """Read access to ledger state, such as a `Draft` or a duty's view."""

    def get[WireType: Wire](self, key: str, wire_type: type[WireType], /) -> WireType | None:
        """Return the value under `key`, or None."""


class ReadingSource(IntEnum):
    """The source of the readings that are billed."""

    DEVICES = 1
    """The members' own meters, which sign their readings."""
    METERING_OPERATOR = 2
    """The metering operator's files."""


class Timetable(Wire, frozen=True):
    """The times at which a market's phases are due, in elapsed seconds."""

    open_s: Duration
    """All slots of a day open this long before the day starts."""
    gate_s: Duration
    """A gate closes this long before its first slot starts."""
    day_ahead: Literal[0, 1]
    """1 if a whole day has one gate, and 0 if every slot has its own."""
    clearing_s: Duration
    """Window between gate closure and clearing, for solver results and suppliers' offers."""
    readings_s: Duration
    """Readings are awaited this long after the end of their day."""
    grace_s: Duration
    """Readings are awaited at least this long after the day's last `delivered` phase."""


class TermsExtension(Wire, frozen=True):
    """The terms for which the released `MarketTerms` has no fields."""

    fee_region: Name
    """Name of the account for network fees."""
    follows_scarcity: Literal[0, 1]
    """1 with `quotes=scarcity`."""
    grid_mg_per_kwh: Quantity | None
    """Emission factor of the grid; None for that of the genesis file."""
    binds_own_prices: Literal[0, 1]
    """1 with `supplier_prices=own`."""
    time_of_day: TimeOfDay | None
    """The hours in which other prices apply than the standing ones."""


class MarketTerms(Wire, frozen=True):
    """The terms of a market from one day until the first day of its next terms."""

    market: Name
    first_day: Date
    start_s: Natural
    """Start of `first_day`, in Unix seconds. A market's first day may start after midnight."""
    time_zone: Text
    """IANA name of the zone in which days are counted. The ledger never interprets it."""
    timetable: Timetable | None
    """None if the operator advances phases at times of its own choice."""
    correction_days: Annotated[int, Meta(ge=0, le=3660)]
    """Number of days after a day during which its readings may be corrected."""
    retail_micro_per_kwh: Quantity
    feed_in_micro_per_kwh: SignedQuantity
    network_fee_micro_per_kwh: Quantity
    # Released genesis files, proposals and state entries contain the terms, so they cannot gain a
    # field. Terms that need no extension keep their bytes, and all code reads `extension`.
    region: Name | TermsExtension
    """Name of the account for network fees, followed by `.scarcity` with `quotes=scarcity`. Terms
    that set any other value of `TermsExtension` have it here instead."""
    own_supplier: Literal[0, 1]
    """1 if members keep their own supplier, so that grid energy is shown but not posted."""
    readings: ReadingSource

    @property
    def has_trading(self) -> bool:
        """Whether members ever trade. Otherwise only the time zone and `readings` apply."""
        return self.first_day != NEVER

    @property
    def is_extended(self) -> bool:
        """Whether the terms are in the form that needs rules 10."""
        return isinstance(self.region, TermsExtension)

    @property
    def extension(self) -> TermsExtension:
        """The further terms, in whichever form they are stored."""
        if isinstance(self.region, TermsExtension):
            return self.region
        name = self.region.removesuffix(SCARCITY_SUFFIX)
        return TermsExtension(name, 0 if name == self.region else 1, None, 0, None)

    @property
    def follows_scarcity(self) -> bool:
        """Whether default quotes follow scarcity. Otherwise agents quote their members' limits."""
        return bool(self.extension.follows_scarcity)

    @property
    def fee_region(self) -> str:
        """Name of the account for network fees, which the term `quotes` does not change."""
        return self.extension.fee_region

    @property
    def binds_own_prices(self) -> bool:
        """Whether the prices of a member's own supplier bind its orders and the remainder."""
        return bool(self.extension.binds_own_prices)

    @property
    def time_of_day(self) -> TimeOfDay | None:
        """The price windows, or None if the standing prices apply at all hours."""
        return self.extension.time_of_day

    @property
    def windows(self) -> tuple[Window, ...]:
        """The windows of `time_of_day`."""
        return self.time_of_day.windows if self.time_of_day else ()

    def extend(self, **values: int | TimeOfDay | None) -> MarketTerms:
        """Return the terms with other values of `extension`, in the released form if possible."""
        extension = replace(self.extension, **values)
        has_factor = extension.grid_mg_per_kwh is not None
        if has_factor or extension.binds_own_prices or extension.time_of_day:
            return replace(self, region=extension)
        suffix = SCARCITY_SUFFIX if extension.follows_scarcity else ""
        return replace(self, region=extension.fee_region + suffix)

    def remove_extension(self) -> MarketTerms:
        """Return the terms without the values that earlier releases cannot decode."""
        return self.extend(grid_mg_per_kwh=None, binds_own_prices=0, time_of_day=None)

    def build_tariff(self, billing_day: str) -> SlotTariff:
        """Return the standing prices as a tariff of a day; they apply outside the windows."""
        return SlotTariff(
            self.retail_micro_per_kwh,
            self.feed_in_micro_per_kwh,
            self.network_fee_micro_per_kwh,
            self.fee_region,
            billing_day,
        )

    def build_slot_tariff(self, billing_day: str, start_s: int) -> SlotTariff:
        """Return the tariff of the slot that starts at a Unix time."""
        tariff = self.build_tariff(billing_day)
        return self.time_of_day.apply(tariff, start_s) if self.time_of_day else tariff

    def list_tariffs(self) -> list[SlotTariff]:
        """Return the standing prices and those of each window, as tariffs of the first day."""
        tariff = self.build_tariff(self.first_day)
        return [tariff, *(window.apply(tariff) for window in self.windows)]


class TermsHistory(Wire, frozen=True):
    """All terms of a market, in chronological order."""

    terms: Annotated[list[MarketTerms], Meta(min_length=1)]

    def at(self, time_s: int) -> MarketTerms:
        """Return the terms in force at a time; before the market starts, its first terms."""
        for terms in reversed(self.terms):
            if terms.start_s <= time_s:
                return terms
        return self.terms[0]

    def on(self, day: str) -> MarketTerms:
        """Return the terms in force on a day; before the market starts, its first terms."""
        return next((t for t in reversed(self.terms) if t.first_day <= day), self.terms[0])


def terms_key(market: str) -> str:
    """Return the state key of a market's `TermsHistory`."""
    return f"terms/{market}"


def is_real_market(state: StateReader, market: str) -> bool:
    """Return whether a market has terms."""
    return state.get(terms_key(market), TermsHistory) is not None


def only_shares(state: StateReader, market: str) -> bool:
    """Return whether a market has terms under which all days are shared, and none is traded."""
    terms = get_terms(state, market, 0)
    return terms is not None and not terms.has_trading


def get_terms(state: StateReader, market: str, time_s: int) -> MarketTerms | None:
    """Return the terms at a time or slot start, or None if the market has no terms."""
    history = state.get(terms_key(market), TermsHistory)
    return None if history is None else history.at(time_s)


def get_terms_on(state: StateReader, market: str, day: str) -> MarketTerms | None:
    """Return the terms of a day such as `2026-06-01`, or None if the market has no terms."""
    history = state.get(terms_key(market), TermsHistory)
    return None if history is None else history.on(day)
