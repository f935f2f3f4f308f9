"""The local market over a simulated home's horizon, and the start of its loads in it. Ours."""

from typing import TYPE_CHECKING

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.slot_costs import PREMIUM_STEPS, add_outlook

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model import Slot
    from gridpact.core.model.assets import Home
    from gridpact.operations.agents.slot_costs import LocalMarket, SlotMarket, SlotOutlook
    from gridpact.simulation.agents.loads import Start

REGRET_PERCENT = 25
"""Part of its expected saving that an uninterruptible load gives up to avoid its neighbours."""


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
