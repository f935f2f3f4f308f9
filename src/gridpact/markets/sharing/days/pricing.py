"""Price a member's energy of a day, with one bill line for each direction, source and price."""

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model import BillLine, LineKind
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.days.types import (
    WHOLE_PERCENT,
    GridPrices,
    SettleGridDay,
    SettleTimedDay,
    TimedPrices,
    midnight_s,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.ledger.days.types import Energies, SettleDay
    from gridpact.markets.sharing.days.split import Registers

GRID_KINDS = (LineKind.GRID_IMPORT, LineKind.GRID_EXPORT)
_CREDITS = (LineKind.SALE, LineKind.GRID_EXPORT)


class Window(NamedTuple):
    """A part of a day that has its own price for one kind of bill line."""

    name: str
    start_s: int
    end_s: int
    price_micro_per_kwh: int


class Rate(NamedTuple):
    """The prices of one kind of bill line during a day."""

    price_micro_per_kwh: int
    """The price outside the windows."""
    windows: tuple[Window, ...] = ()
    length_s: int = 0


class CommonPrices(NamedTuple):
    """A day's common prices for consumers and for producers, in millionths per kWh."""

    shared: int
    delivered: int
    timed: TimedPrices | None
    grid: GridPrices | None = None

    def get_rate(self, kind: LineKind) -> Rate:
        """Return the prices of shared energy or of grid energy, in one direction."""
        side, is_grid = kind in _CREDITS, kind in GRID_KINDS
        prices, timed = (self.shared, self.delivered), self.timed
        if is_grid:
            if (grid := self.grid) is None:
                return Rate(0)
            prices, timed = (grid.price_micro_per_kwh, grid.paid_micro_per_kwh), grid.timed
        windows = tuple(
            Window(item.name, item.start_s, item.end_s, price)
            for item in (timed.windows if timed else ())
            if (price := (item.price_micro_per_kwh, item.paid_micro_per_kwh)[side]) or not is_grid
        )
        return Rate(prices[side], windows, timed.length_s if timed and windows else 0)


def get_prices(body: SettleDay) -> CommonPrices:
    """Return the prices of any transaction that settles a day."""
    return CommonPrices(
        body.price_micro_per_kwh,
        body.paid_micro_per_kwh,
        body.timed if isinstance(body, SettleTimedDay | SettleGridDay) else None,
        body.grid if isinstance(body, SettleGridDay) else None,
    )


def price_lines(
    body: SettleDay,
    points: Sequence[tuple[str, Registers]],
    own_prices: Mapping[str, int],
    percents: Mapping[str, int],
) -> list[BillLine]:
    """Return the lines of a member's bill for a day.

    Args:
        points: each of the member's metering points, with its energies in every interval.
        own_prices: by metering point. They replace the common prices of shared energy all day.
        percents: the participation factors, by metering point.
    """
    prices = get_prices(body)
    sums: dict[tuple[LineKind, int, str], int] = defaultdict(int)
    for point, (taken_wh, given_wh, allocated_wh, sold_wh) in points:
        energies = {LineKind.PURCHASE: allocated_wh, LineKind.SALE: sold_wh}
        if prices.grid is not None:
            energies[LineKind.GRID_IMPORT] = _list_rest(taken_wh, allocated_wh, percents[point])
            energies[LineKind.GRID_EXPORT] = _list_rest(given_wh, sold_wh, percents[point])
        for kind, intervals_wh in energies.items():
            is_grid = kind in GRID_KINDS
            has_own_price = point in own_prices and not is_grid
            rate = Rate(own_prices[point]) if has_own_price else prices.get_rate(kind)
            for suffix, price, energy_wh in _sum_by_window(rate, intervals_wh):
                if price or not is_grid:
                    sums[kind, price, suffix] += energy_wh
    return [
        BillLine(
            midnight_s(body.day),
            kind,
            0,
            f"{body.market}.{body.day}.{_name_source(kind)}{suffix}",
            energy_wh,
            2 * price,
            money_nano(price, energy_wh if kind in _CREDITS else -energy_wh),
        )
        for (kind, price, suffix), energy_wh in sorted(sums.items())
        if energy_wh
    ]


def get_window_name(line: BillLine) -> str:
    """Return the name of a bill line's time-of-use window, or "" if it has the day's base price."""
    return line.reference.partition(f".{_name_source(line.kind)}.")[2]


def _name_source(kind: LineKind) -> str:
    return "grid" if kind in GRID_KINDS else "shared"


def _list_rest(metered_wh: Energies, shared_wh: Energies, percent: int) -> Energies:
    """Return the energy of each interval that takes part in the community, but was not shared."""
    # The part beyond the participation factor is billed elsewhere. An allocation that the grid
    # operator states can exceed the participating part.
    return [
        max(0, floor_divide(whole_wh * percent, WHOLE_PERCENT) - part_wh)
        for whole_wh, part_wh in zip(metered_wh, shared_wh, strict=True)
    ]


def _sum_by_window(rate: Rate, intervals_wh: Energies) -> Iterator[tuple[str, int, int]]:
    """Yield the suffix of the reference, the price and the Wh of each window, and of the rest."""
    count, rest_wh = len(intervals_wh), sum(intervals_wh)
    for name, start_s, end_s, price in rate.windows:
        # This counts the intervals that begin before each of the two times.
        first, end = (
            floor_divide(at_s * count + rate.length_s - 1, rate.length_s)
            for at_s in (start_s, end_s)
        )
        window_wh = sum(intervals_wh[first:end])
        rest_wh -= window_wh
        yield f".{name}", price, window_wh
    yield "", rate.price_micro_per_kwh, rest_wh
