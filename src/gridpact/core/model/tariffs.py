"""The tariff of a scenario, or of one of its participants."""

from dataclasses import dataclass

from gridpact.core.model.price_series import PriceSeries


@dataclass(frozen=True, slots=True)
class TariffWindow:
    """Time-of-use window with its own prices; the last matching window applies."""

    days: frozenset[int]
    """Weekdays on which it applies, Monday 0 to Sunday 6, in the scenario's time zone."""
    from_minute: int
    """First minute of the day, 0..1439."""
    to_minute: int
    """Exclusive end minute, 1..1440; if not above from_minute, the window spans midnight."""
    retail_micro_per_kwh: int
    feed_in_micro_per_kwh: int


@dataclass(frozen=True, slots=True)
class Tariff:
    """Prices outside the market: retail price, feed-in tariff and network fee."""

    region: str
    """Name of the network region whose account receives the network fee."""
    retail_micro_per_kwh: int
    """Import price including network charges; applies outside all windows."""
    feed_in_micro_per_kwh: int
    """Export price; applies outside all windows."""
    network_fee_micro_per_kwh: int
    """Network fee on energy that is traded between members."""
    windows: tuple[TariffWindow, ...]
    series: tuple[PriceSeries, ...] = ()
    """Time series that replace some of the three prices, also in the windows."""
    inherited: tuple[str, ...] = ()
    """Prices that a participant's tariff leaves to the scenario's: `retail` or `feed_in`. Its
    region and network fee are always the scenario's."""

    @property
    def sources(self) -> tuple[str, ...]:
        """Name and SHA-256 of each price file."""
        return tuple(dict.fromkeys(source for series in self.series for source in series.sources))
