"""Price a member's shared energy of a day, with one bill line for each direction and price."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.core.model import BillLine, LineKind
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.days.types import SettleTimedDay, midnight_s

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.ledger.days.types import Energies, SettleDay, TimedPrices


def price_lines(
    body: SettleDay,
    points: Sequence[tuple[str, Energies, Energies]],
    own_prices: Mapping[str, int],
) -> list[BillLine]:
    """Return the lines of a member's bill for a day.

    Args:
        points: each metering point with its allocated and its sold Wh in every interval.
        own_prices: by metering point. They apply all day, in place of any common price.
    """
    sums: dict[tuple[LineKind, int, str], int] = defaultdict(int)
    for point, allocated_wh, sold_wh in points:
        for kind, energies in ((LineKind.PURCHASE, allocated_wh), (LineKind.SALE, sold_wh)):
            is_sale, rest_wh = kind == LineKind.SALE, sum(energies)
            if isinstance(body, SettleTimedDay) and point not in own_prices:
                for window in body.timed.windows:
                    first = _count_intervals(window.start_s, body.timed, len(energies))
                    end = _count_intervals(window.end_s, body.timed, len(energies))
                    price = window.paid_micro_per_kwh if is_sale else window.price_micro_per_kwh
                    window_wh = sum(energies[first:end])
                    sums[kind, price, f".{window.name}"] += window_wh
                    rest_wh -= window_wh
            price = body.paid_micro_per_kwh if is_sale else body.price_micro_per_kwh
            sums[kind, own_prices.get(point, price), ""] += rest_wh
    return [
        BillLine(
            midnight_s(body.day),
            kind,
            0,
            f"{body.market}.{body.day}.shared{suffix}",
            energy_wh,
            2 * price,
            money_nano(price, energy_wh if kind == LineKind.SALE else -energy_wh),
        )
        for (kind, price, suffix), energy_wh in sorted(sums.items())
        if energy_wh
    ]


def get_window_name(line: BillLine) -> str:
    """Return the name of a bill line's time-of-use window, or "" if it has the day's base price."""
    return line.reference.partition(".shared.")[2]


def _count_intervals(before_s: int, timed: TimedPrices, count: int) -> int:
    """Count how many of a day's `count` intervals start before `before_s`."""
    return floor_divide(before_s * count + timed.length_s - 1, timed.length_s)
