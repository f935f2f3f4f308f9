"""Prices by time of day in `community.toml`, and their windows on a given day."""

from datetime import date, datetime, time, timedelta
from itertools import groupby
from typing import TYPE_CHECKING, Annotated, Literal, get_args

import msgspec
from msgspec import Meta

from gridpact.community.tariffs.prices import Price, Prices, Steps, get_grid_price, get_price
from gridpact.ledger.days.types import GridPrices, PriceWindow, TimedPrices

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import tzinfo

STEP_S = 900
"""Windows begin and end on quarter hours."""
TIME_PRICES_MAX = 8
"""Maximum number of time-of-day prices, which limits a day to 32 price windows."""
_CLOCK = r"([01][0-9]|2[0-3]):(00|15|30|45)"
HOURS_PATTERN = rf"^{_CLOCK}-({_CLOCK}|24:00)\Z"
Weekday = Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]
TimePriceKey = Annotated[str, Meta(pattern=r"^[a-z][a-z0-9-]{0,31}\Z")]


class TimePrice(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """A table `[time_of_day.KEY]`: prices that replace the common ones at certain hours."""

    hours: Annotated[str, Meta(pattern=HOURS_PATTERN)]
    """Local time, such as `10:00-16:00`; `22:00-06:00` is the beginning and end of each day."""
    shared: Annotated[Steps, Meta(min_length=1)]
    """Price that members pay in these hours, by start date; the first date starts the table."""
    delivered: Price
    """Price that members receive for shared energy in these hours."""
    text: Annotated[str, Meta(max_length=60)] = ""
    """Name on invoices; by default the hours."""
    weekdays: Annotated[tuple[Weekday, ...], Meta(min_length=1)] = get_args(Weekday)
    """Days of the week on which the prices apply."""
    months: Annotated[tuple[Annotated[int, Meta(ge=1, le=12)], ...], Meta(min_length=1)] = tuple(
        range(1, 13)
    )
    """Months in which the prices apply."""
    last_day: date = date.max
    """Last day on which the prices apply."""
    grid_import: Price = 0.0
    """Price of energy from the grid in these hours; with 0, that of `[prices]` applies."""
    grid_export: Price = 0.0
    """Price of the surplus in these hours; with 0, that of `[prices]` applies."""

    @property
    def label(self) -> str:
        """The name on invoices."""
        return self.text or self.hours.replace("-", "\N{EN DASH}")

    def applies_on(self, day: date) -> bool:
        """Tell whether the prices apply at some time of a day."""
        return (
            min(self.shared) <= day <= self.last_day
            and day.month in self.months
            and get_args(Weekday)[day.weekday()] in self.weekdays
        )

    def includes(self, clock: str) -> bool:
        """Tell whether a local time such as `09:45` is within the hours."""
        start, end = self.hours.split("-")
        return start <= clock < end if start < end else not end <= clock < start


def plan_windows(prices: Mapping[str, TimePrice], day: date, zone: tzinfo) -> TimedPrices | None:
    """Return a day's price windows for the ledger, or None; the first table that applies wins."""
    active = {name: price for name, price in prices.items() if price.applies_on(day)}
    if not active:
        return None
    start_s, end_s = (
        int(datetime.combine(day + timedelta(days=n), time.min, zone).timestamp()) for n in (0, 1)
    )

    def find_name(at_s: int) -> str:
        # Walking in elapsed time visits a repeated hour twice and a skipped hour never.
        clock = f"{datetime.fromtimestamp(start_s + at_s, zone):%H:%M}"
        return next((name for name, price in active.items() if price.includes(clock)), "")

    windows = []
    for name, group in groupby(range(0, end_s - start_s, STEP_S), find_name):
        if name:
            starts_s, price = list(group), active[name]
            shared, delivered = get_price(price.shared, day), get_price(price.delivered, day)
            windows.append(PriceWindow(name, starts_s[0], starts_s[-1] + STEP_S, shared, delivered))
    return TimedPrices(end_s - start_s, windows) if windows else None


def plan_grid_prices(
    common: Prices, tables: Mapping[str, TimePrice], timed: TimedPrices | None, day: date
) -> GridPrices | None:
    """Return a day's prices for grid energy, or None. `timed` has the day's windows."""

    def get_pair(table: Prices | TimePrice) -> tuple[int, int]:
        return get_grid_price(table.grid_import, day), get_grid_price(table.grid_export, day)

    windows = [
        PriceWindow(window.name, window.start_s, window.end_s, *pair)
        for window in (timed.windows if timed else ())
        if any(pair := get_pair(tables[window.name]))
    ]
    own = TimedPrices(timed.length_s, windows) if timed and windows else None
    return GridPrices(*get_pair(common), own) if own or any(get_pair(common)) else None
