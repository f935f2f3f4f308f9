"""A home's expected cost of energy in a slot of the local market.

Only a limited share of its import or export is expected to be traded locally, so the price rises in
tiers from the local price to the tariff. A premium that grows with the home's import comes on top,
so that loads spread over the nearly cheapest slots. The cost is convex, and loads can be placed in
merit order. Ours.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.simulation.agents.loads import SlotMarket

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.core.model import Slot
    from gridpact.core.model.assets import Home
    from gridpact.simulation.agents.loads import Start

REGRET_PERCENT = 25
"""Part of its expected saving that an uninterruptible load gives up to avoid its neighbours."""
PREMIUM_STEPS = 16
"""Number of equal steps in which the peak premium rises from no import to full power."""


class Tier(NamedTuple):
    """An amount of energy with its expected price, including the home's part of the network fee."""

    price_micro_per_kwh: int
    energy_wh: int


class SlotOutlook(NamedTuple):
    """A home's expectations of the local market in one slot."""

    purchases: tuple[Tier, ...]
    """Tiers of import, cheapest first; further import costs the retail price."""
    sales: tuple[Tier, ...]
    """Tiers of export, dearest first; further export earns the feed-in price."""
    offset_micro_per_kwh: int
    """A negligible surcharge on import, by which homes break ties between slots differently."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LocalMarket(SlotMarket):
    """A slot's tariff and export limit, with the tiers of the local market before the tariff."""

    outlook: SlotOutlook
    step_wh: int
    """Import after which the peak premium rises by one step."""
    rise_micro_per_kwh: int
    """Height of a step. The premium steers plans and is never billed."""

    def exchange_nano(self, net_wh: int) -> int:
        """Return the expected cost of a net exchange (positive for export)."""
        if net_wh < 0:
            tiers, price, left_wh = self.outlook.purchases, self.buy_micro_per_kwh, -net_wh
        else:
            tiers, price, left_wh = self.outlook.sales, self.sell_micro_per_kwh, self._cap(net_wh)
        cost_nano = self.tariff_nano(net_wh)
        for tier_price, energy_wh in tiers:
            part_wh = min(left_wh, energy_wh)
            cost_nano -= abs(price - tier_price) * part_wh
            left_wh -= part_wh
        return cost_nano

    def tariff_nano(self, net_wh: int) -> int:
        """Return the cost of a net exchange at the tariff and the peak premium."""
        import_wh = max(0, -net_wh)
        steps = min(import_wh // self.step_wh, PREMIUM_STEPS)
        # Step k adds the same amount to the price of all import above k * step_wh.
        stepped_wh = steps * import_wh - self.step_wh * steps * (steps + 1) // 2
        return SlotMarket.exchange_nano(self, net_wh) + self.rise_micro_per_kwh * stepped_wh

    def steps(self, net_wh: int) -> Iterator[tuple[int, int | None]]:
        """Yield the merit order for extra load as (price, energy); the last step is unbounded."""
        if net_wh > 0:
            left_wh = self._cap(net_wh)
            if left_wh < net_wh:
                yield 0, net_wh - left_wh
            sales = []
            for price, energy_wh in (*self.outlook.sales, (self.sell_micro_per_kwh, left_wh)):
                if left_wh:
                    sales.append((price, min(left_wh, energy_wh)))
                    left_wh -= sales[-1][1]
            yield from reversed(sales)
        import_wh, end_wh, rise = max(0, -net_wh), 0, self.rise_micro_per_kwh
        ramp_wh = PREMIUM_STEPS * self.step_wh if rise else 0
        for price, energy_wh in (*self.outlook.purchases, (self.buy_micro_per_kwh, ramp_wh)):
            end_wh += energy_wh
            while import_wh < end_wh:
                step = min(import_wh // self.step_wh, PREMIUM_STEPS)
                next_wh = min(end_wh, (step + 1) * self.step_wh) if import_wh < ramp_wh else end_wh
                yield price + step * rise, next_wh - import_wh
                import_wh = next_wh
        yield self.buy_micro_per_kwh + PREMIUM_STEPS * rise, None

    def _cap(self, export_wh: int) -> int:
        return export_wh if self.export_max_wh is None else min(export_wh, self.export_max_wh)


def build_local_markets(
    home: Home,
    slots: Sequence[Slot],
    net_wh: Sequence[int],
    markets: Sequence[SlotMarket],
    outlooks: Mapping[int, SlotOutlook],
) -> list[LocalMarket]:
    """Add the outlooks to a horizon's markets, and scale the peak premium to the home's size.

    The home's full power is that of all its devices, plus the highest import in the forecast
    `net_wh`.
    """
    powers_w = [device.charge_w for device in (*home.vehicles, home.battery) if device is not None]
    powers_w += [load.power_w for load in (*home.deferrable, home.heat_pump) if load is not None]
    powers_w += [load.power_max_w for load in home.flexible]
    imports_w = (-n * SECONDS_PER_HOUR // s.length_s for n, s in zip(net_wh, slots, strict=True))
    full_w = sum(powers_w) + max(0, *imports_w)
    return [
        add_outlook(
            market,
            outlooks[slot.start_s],
            full_w * slot.length_s // SECONDS_PER_HOUR,
            home.peak_premium_micro_per_kwh,
        )
        for market, slot in zip(markets, slots, strict=True)
    ]


def add_outlook(
    market: SlotMarket, outlook: SlotOutlook, full_wh: int, premium_micro_per_kwh: int
) -> LocalMarket:
    """Return a slot's market with the outlook's tiers, kept within its prices and in order.

    Args:
        full_wh: import at which the peak premium is reached.
    """
    buy, sell = market.buy_micro_per_kwh, market.sell_micro_per_kwh
    offset = outlook.offset_micro_per_kwh
    sales = tuple(Tier(min(max(price, sell), buy), wh) for price, wh in outlook.sales)
    lowest = sales[0].price_micro_per_kwh if sales else sell
    purchases = tuple(
        Tier(min(max(price, lowest), buy) + offset, wh) for price, wh in outlook.purchases
    )
    return LocalMarket(
        buy + offset,
        sell,
        market.export_max_wh,
        outlook=SlotOutlook(purchases, sales, offset),
        step_wh=max(1, full_wh // PREMIUM_STEPS),
        rise_micro_per_kwh=premium_micro_per_kwh // PREMIUM_STEPS,
    )


def spread_start(
    starts: Sequence[Start], net_wh: Sequence[int], markets: Sequence[LocalMarket]
) -> Start:
    """Choose the start of an uninterruptible load, so that equal homes choose differently.

    Such a load cannot shrink to the home's share. If it needs more, all equal homes would overrun
    the same best slots, so each takes its own favourite among the starts that are nearly as good.
    It overlooks a dearer tariff up to half the peak premium, which is the mean premium of a run at
    full power, and gives up a part of its saving from the local market.
    """
    best = min(starts)
    fits_share = all(
        used_wh - net_wh[number] <= sum(wh for _, wh in markets[number].outlook.purchases[:1])
        for number, used_wh in enumerate(best.run_wh, best.number)
    )
    if fits_share:
        return best
    tariffs_nano = [
        sum(
            markets[number].tariff_nano(net_wh[number] - used_wh)
            - markets[number].tariff_nano(net_wh[number])
            for number, used_wh in enumerate(start.run_wh, start.number)
        )
        for start in starts
    ]
    import_wh = sum(
        max(0, used_wh - max(0, net_wh[number]))
        for number, used_wh in enumerate(best.run_wh, best.number)
    )
    premium_nano = markets[best.number].rise_micro_per_kwh * PREMIUM_STEPS * import_wh // 2
    lowest_nano = min(tariffs_nano)
    highest_nano = best.cost_nano + max(0, lowest_nano - best.cost_nano) * REGRET_PERCENT // 100
    nearly_best = (
        start
        for start, tariff_nano in zip(starts, tariffs_nano, strict=True)
        if start.cost_nano - min(premium_nano, tariff_nano - lowest_nano) <= highest_nano
    )
    return min(nearly_best, key=lambda start: markets[start.number].outlook.offset_micro_per_kwh)
