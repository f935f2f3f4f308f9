"""Table of the prices that members pay to, and get from, their own suppliers."""

from __future__ import annotations

from collections import defaultdict
from datetime import date, datetime
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.cache import cache_query
from gridpact.community.tariffs.own_windows import format_own_windows, parse_own_windows
from gridpact.community.tariffs.prices import Comparison
from gridpact.community.tariffs.time_of_day import STEP_S

if TYPE_CHECKING:
    from datetime import tzinfo
    from pathlib import Path
    from sqlite3 import Connection

    from gridpact.ledger.rules.time_of_day import Window


class SupplierPrices(NamedTuple):
    """The prices of a member's supplier, as entered. None stands for the community's price."""

    retail_micro_per_kwh: int | None = None
    """Price of energy from the supplier, with network charges and all taxes."""
    feed_in_micro_per_kwh: int | None = None
    """Price that the member gets for energy fed into the grid, without VAT."""
    retail_windows: tuple[Window, ...] = ()
    """The hours with another retail price; the first window that applies wins."""
    feed_in_windows: tuple[Window, ...] = ()

    def apply(self, prices: Comparison, at: datetime | None = None) -> Comparison:
        """Return the community's comparison prices with the member's own in their place.

        Args:
            at: a slot's start in local time; by default a time outside the windows.
        """
        retail = self.retail_micro_per_kwh
        feed_in = self.feed_in_micro_per_kwh
        if at and (window := _find_window(self.retail_windows, at)):
            retail = window.retail_micro_per_kwh
        if at and (window := _find_window(self.feed_in_windows, at)):
            feed_in = window.feed_in_micro_per_kwh
        return prices._replace(
            retail=prices.retail if retail is None else retail,
            feed_in=prices.feed_in if feed_in is None else feed_in,
        )

    def get_windows(self, *, is_sale: bool) -> tuple[Window, ...]:
        """Return the windows of the feed-in price or of the retail price."""
        return self.feed_in_windows if is_sale else self.retail_windows

    def has_price(self, *, is_sale: bool) -> bool:
        """Return whether the member has entered a feed-in price or a retail price, for any hour."""
        price = self.feed_in_micro_per_kwh if is_sale else self.retail_micro_per_kwh
        return price is not None or bool(self.get_windows(is_sale=is_sale))

    def to_json(self) -> dict[str, int | str | None]:
        """Return the prices by field name, with the windows as people write them."""
        return {
            "retail_micro_per_kwh": self.retail_micro_per_kwh,
            "feed_in_micro_per_kwh": self.feed_in_micro_per_kwh,
            "retail_windows": format_own_windows(self.retail_windows),
            "feed_in_windows": format_own_windows(self.feed_in_windows),
        }


def _find_window(windows: tuple[Window, ...], at: datetime) -> Window | None:
    clock_s = 3600 * at.hour + 60 * at.minute
    return next((window for window in windows if window.includes(at.date(), clock_s)), None)


class SupplierHistory(NamedTuple):
    """A member's prices over time."""

    entries: tuple[tuple[date, SupplierPrices], ...] = ()
    """The prices with their first days, in chronological order."""
    serial: int = 0
    """The number of the latest entry; see `OwnPrices.serial`."""

    def on(self, day: date) -> SupplierPrices:
        """Return the prices of a day; before the first entry, they are the community's."""
        begun = (prices for first_day, prices in reversed(self.entries) if first_day <= day)
        return next(begun, SupplierPrices())

    def compare(self, common: Comparison, start_s: int, end_s: int, zone: tzinfo) -> Comparison:
        """Return the member's comparison prices of an interval, given the community's.

        If a window begins or ends within the interval, its price counts by its share of the time.
        """
        times = [datetime.fromtimestamp(at_s, zone) for at_s in range(start_s, end_s, STEP_S)]
        own = self.on(times[0].date())
        steps = [own.apply(common, time) for time in times]
        return Comparison(*(round(sum(prices) / len(steps)) for prices in zip(*steps, strict=True)))

    @property
    def is_constant(self) -> bool:
        """Whether the prices are the same on all days and at all hours."""
        return not any(
            day > date.min or prices.retail_windows or prices.feed_in_windows
            for day, prices in self.entries
        )

    def insert(self, day: date, prices: SupplierPrices) -> SupplierHistory:
        """Return the history with other prices from a day until the next entry."""
        later = (item for item in self.entries if item[0] > day)
        return self._replace(entries=(*self.replace_from(day, prices).entries, *later))

    def replace_from(self, day: date, prices: SupplierPrices) -> SupplierHistory:
        """Return the history with other prices from a day on."""
        earlier = (item for item in self.entries if item[0] < day)
        return self._replace(entries=(*earlier, (day, prices)))


NO_HISTORY = SupplierHistory()


@cache_query
def _read_all(db: Connection) -> dict[str, SupplierHistory]:
    histories: dict[str, SupplierHistory] = defaultdict(SupplierHistory)
    rows = db.execute("SELECT * FROM supplier_prices ORDER BY first_day")
    for member, first_day, retail, feed_in, *texts, serial in rows:
        windows = parse_own_windows(texts[0], "retail"), parse_own_windows(texts[1], "feed_in")
        prices = SupplierPrices(retail, feed_in, *windows)
        history = histories[member].replace_from(date.fromisoformat(first_day), prices)
        histories[member] = history._replace(serial=serial)
    return dict(histories)


def read_supplier_history(folder: Path) -> defaultdict[str, SupplierHistory]:
    """Return the histories by member id; a member that has entered no prices has an empty one."""
    return defaultdict(SupplierHistory, _read_all(folder))


def read_supplier_prices(folder: Path) -> defaultdict[str, SupplierPrices]:
    """Return the newest prices by member id. Comparisons need the history."""
    newest = {member: history.on(date.max) for member, history in _read_all(folder).items()}
    return defaultdict(SupplierPrices, newest)


def save_supplier_history(db: Connection, member: str, history: SupplierHistory) -> None:
    """Replace all prices of a member."""
    db.execute("DELETE FROM supplier_prices WHERE member_id = ?", (member,))
    db.executemany(
        "INSERT INTO supplier_prices VALUES (?, ?, ?, ?, ?, ?, ?)",
        (
            (member, day.isoformat(), *prices.to_json().values(), history.serial)
            for day, prices in history.entries
        ),
    )
