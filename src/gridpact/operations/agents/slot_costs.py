"""A home's expected cost of energy in a slot, at the tariffs or in the local market.

Only a limited share of its import or export is expected to be traded locally, so the price rises in
tiers from the local price to the tariff. A premium that grows with the home's import comes on top,
so that loads spread over the nearly cheapest slots. The cost is convex, and loads can be placed in
merit order. Ours.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

PREMIUM_STEPS = 16
"""Number of equal steps in which the peak premium rises from no import to full power."""


@dataclass(frozen=True, slots=True)
class SlotMarket:
    """A home's prices and export limit in one slot."""

    buy_micro_per_kwh: int
    sell_micro_per_kwh: int
    """Selling price, at most the buying price."""
    export_max_wh: int | None
    """Export limit; surplus above it is spilled."""

    def exchange_nano(self, net_wh: int) -> int:
        """Return the cost of a net exchange (positive for export); revenue is negative."""
        if net_wh < 0:
            return -net_wh * self.buy_micro_per_kwh
        if self.export_max_wh is not None and net_wh > self.export_max_wh:
            net_wh = self.export_max_wh
        return -net_wh * self.sell_micro_per_kwh

    def steps(self, net_wh: int) -> Iterator[tuple[int, int | None]]:
        """Yield the merit order for extra load as (price, energy); the last step is unbounded."""
        if net_wh > 0:
            exported_wh = net_wh
            if self.export_max_wh is not None and net_wh > self.export_max_wh:
                exported_wh = self.export_max_wh
                yield 0, net_wh - exported_wh
            if exported_wh:
                yield self.sell_micro_per_kwh, exported_wh
        yield self.buy_micro_per_kwh, None

    def take_steps(self, net_wh: int, load_wh: int) -> Iterator[tuple[int, int]]:
        """Yield the (price, energy) steps of the merit order that an extra load uses."""
        for price, energy_wh in self.steps(net_wh) if load_wh else ():
            if energy_wh is None or energy_wh >= load_wh:
                yield price, load_wh
                return
            yield price, energy_wh
            load_wh -= energy_wh

    def strip_steering(self) -> SlotMarket:
        """Return the market without the surcharges that only spread the loads of many homes."""
        return self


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

    def strip_steering(self) -> SlotMarket:
        """Return the market without the peak premium and the offset."""
        purchases, sales, offset = self.outlook
        return LocalMarket(
            self.buy_micro_per_kwh - offset,
            self.sell_micro_per_kwh,
            self.export_max_wh,
            outlook=SlotOutlook(tuple([Tier(p - offset, wh) for p, wh in purchases]), sales, 0),
            step_wh=self.step_wh,
            rise_micro_per_kwh=0,
        )

    def _cap(self, export_wh: int) -> int:
        return export_wh if self.export_max_wh is None else min(export_wh, self.export_max_wh)


def add_outlook(
    market: SlotMarket, outlook: SlotOutlook, full_wh: int, premium_micro_per_kwh: int
) -> LocalMarket:
    """Return a slot's market with the outlook's tiers, kept within its prices and in order.

    Args:
        full_wh: import at which the peak premium is reached.
    """
    buy, sell = market.buy_micro_per_kwh, market.sell_micro_per_kwh
    offset = outlook.offset_micro_per_kwh
    if outlook.sales or outlook.purchases:
        sales = _bound_tiers(outlook.sales, sell, buy, 0)
        lowest = sales[0].price_micro_per_kwh if sales else sell
        outlook = SlotOutlook(_bound_tiers(outlook.purchases, lowest, buy, offset), sales, offset)
    return LocalMarket(
        buy + offset,
        sell,
        market.export_max_wh,
        outlook=outlook,
        step_wh=max(1, full_wh // PREMIUM_STEPS),
        rise_micro_per_kwh=premium_micro_per_kwh // PREMIUM_STEPS,
    )


def _bound_tiers(tiers: tuple[Tier, ...], low: int, high: int, offset: int) -> tuple[Tier, ...]:
    return tuple(
        [
            Tier((price if low <= price <= high else min(max(price, low), high)) + offset, wh)
            for price, wh in tiers
        ]
    )


def build_tiers(tariff: int, margins: Iterable[tuple[int, int]], days: int) -> tuple[Tier, ...]:
    """Return the mean price of each further Wh over the past days, as tiers.

    Args:
        margins: pairs of an energy and of the margin on `tariff` that one day had up to it.
    """
    ordered = sorted(filter(all, margins))
    tiers, reached_wh, margin_sum = [], 0, sum(margin for _, margin in ordered)
    for share_wh, margin in ordered:
        if share_wh > reached_wh:
            tiers.append(Tier(tariff + margin_sum // days, share_wh - reached_wh))
        reached_wh, margin_sum = share_wh, margin_sum - margin
    return tuple(tiers)
