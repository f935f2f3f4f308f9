"""Table of the prices that members pay to, and get from, their own suppliers."""

from collections import defaultdict
from datetime import date, datetime
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.cache import cache_query
from gridpact.community.tariffs.own_windows import format_own_windows, parse_own_windows
from gridpact.community.tariffs.prices import Comparison
from gridpact.community.tariffs.time_of_day import STEP_S

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import tzinfo
    from pathlib import Path
    from sqlite3 import Connection

    from gridpact.ledger.rules.time_of_day import Window

PRICE_KEYS = ("retail", "feed_in")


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

    def take_price(self, key: str, other: SupplierPrices) -> SupplierPrices:
        """Return these prices with the `retail` or `feed_in` price and windows of others."""
        retail, feed_in = (other, self) if key == "retail" else (self, other)
        return SupplierPrices(
            retail.retail_micro_per_kwh,
            feed_in.feed_in_micro_per_kwh,
            retail.retail_windows,
            feed_in.feed_in_windows,
        )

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
    carried: tuple[tuple[date, str], ...] = ()
    """The entries that give only one price, each with the key of the price that it repeats."""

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

    def list_steps(self, key: str) -> dict[date, SupplierPrices]:
        """Return the entries that give the price `retail` or `feed_in`, by their first days."""
        return {day: prices for day, prices in self.entries if (day, key) not in self.carried}

    def replace_steps(self, key: str, steps: Mapping[date, SupplierPrices]) -> SupplierHistory:
        """Return the history with other steps of one price; the other price stays on every day."""
        by_key = {name: steps if name == key else self.list_steps(name) for name in PRICE_KEYS}
        entries, carried = [], []
        prices = SupplierPrices()
        for day in sorted({day for own in by_key.values() for day in own}):
            for name, own in by_key.items():
                if day in own:
                    prices = prices.take_price(name, own[day])
                else:
                    carried.append((day, name))
            entries.append((day, prices))
        return SupplierHistory(tuple(entries), self.serial, tuple(carried))


NO_HISTORY = SupplierHistory()


@cache_query
def _read_all(db: Connection) -> dict[str, SupplierHistory]:
    histories: dict[str, SupplierHistory] = defaultdict(SupplierHistory)
    rows = db.execute("SELECT * FROM supplier_prices ORDER BY first_day")
    for member, first_day, retail, feed_in, *texts, serial, key in rows:
        windows = parse_own_windows(texts[0], "retail"), parse_own_windows(texts[1], "feed_in")
        prices = SupplierPrices(retail, feed_in, *windows)
        day, earlier = date.fromisoformat(first_day), histories[member]
        carried = (*earlier.carried, (day, key)) if key else earlier.carried
        histories[member] = SupplierHistory((*earlier.entries, (day, prices)), serial, carried)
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
    carried = defaultdict(str, history.carried)
    db.executemany(
        "INSERT INTO supplier_prices VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
        (
            (member, day.isoformat(), *prices.to_json().values(), history.serial, carried[day])
            for day, prices in history.entries
        ),
    )
