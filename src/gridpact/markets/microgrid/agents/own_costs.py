"""The prices of a microgrid's own supplier, expressed in its bid; for simulated and real members.

The clearing values all grid energy at the market's tariff, and a bid has no field for another.
A dearer supplier is the same as a premium on all energy that is not green, from which the turbine
is exempt. No premium can stand for a better supplier, so such energy is left out of the bid, and
goes to the remainder. Ours.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.model.microgrids import STEPS_MAX, GreenStep
from gridpact.core.units import PICO_PER_NANO, ceil_divide
from gridpact.markets.microgrid.demand_steps import lower_steps, with_steps, without_steps

if TYPE_CHECKING:
    from gridpact.core.model import MicrogridBid, SlotPrices, SlotTariff, Turbine


def apply_own_prices(
    bid: MicrogridBid,
    tariffs: Sequence[SlotTariff | SlotPrices],
    own_tariffs: Sequence[SlotTariff | SlotPrices],
    price_max_micro_per_kwh: int,
) -> MicrogridBid:
    """Return a bid with the costs of the member's own supplier; both lists have one per period."""
    # A bid has one premium for its whole window. The first period is the one that is traded.
    surcharge = own_tariffs[0].retail_micro_per_kwh - tariffs[0].retail_micro_per_kwh
    if surcharge:
        bid = _add_surcharge(bid, surcharge, price_max_micro_per_kwh)
    if bid.storage.energy_max_wh or bid.turbine.energy_max_wh:
        return bid  # The clearing can schedule these only if it knows all load and generation.
    load_wh = list(bid.load_wh)
    renewable_wh = list(bid.renewable_wh)
    for period, (tariff, own) in enumerate(zip(tariffs, own_tariffs, strict=True)):
        if own.retail_micro_per_kwh < tariff.retail_micro_per_kwh:
            wanted_wh = max(renewable_wh[period], bid.green_demand_wh[period])
            load_wh[period] = min(load_wh[period], wanted_wh)
        if own.feed_in_micro_per_kwh > tariff.feed_in_micro_per_kwh:
            renewable_wh[period] = min(renewable_wh[period], load_wh[period])
    return replace(bid, load_wh=load_wh, renewable_wh=renewable_wh)


def _add_surcharge(bid: MicrogridBid, surcharge: int, price_max: int) -> MicrogridBid:
    """Return the bid of a member who pays more for grid energy, or less if it is negative."""
    energies_wh: dict[int, list[int]] = {}
    for step in _split_load(bid):
        premium = min(step.shortage_micro_per_kwh + surcharge, price_max)
        if premium > 0 and any(step.energy_wh):
            # The market's maximum can merge steps, which must have different premiums.
            merged_wh = energies_wh.get(premium, [0] * len(bid.load_wh))
            energies_wh[premium] = list(map(sum, zip(merged_wh, step.energy_wh, strict=True)))
    steps = [GreenStep(wh, premium) for premium, wh in energies_wh.items()][:STEPS_MAX]
    periods = range(len(bid.load_wh))
    priced = replace(
        without_steps(bid),
        green_demand_wh=[sum(step.energy_wh[period] for step in steps) for period in periods],
        shortage_micro_per_kwh=steps[0].shortage_micro_per_kwh if steps else 0,
        turbine=_exempt_turbine(bid.turbine, surcharge, price_max),
    )
    return with_steps(priced, steps[1:])


def _exempt_turbine(turbine: Turbine, surcharge: int, price_max: int) -> Turbine:
    """Take the surcharge off a turbine's cost, since its energy avoids the grid too."""
    if not turbine.energy_max_wh:
        return turbine
    # The market's maximum applies to the cost of the last Wh at full power.
    rise = ceil_divide(2 * turbine.quadratic_pico_per_wh2 * turbine.energy_max_wh, PICO_PER_NANO)
    cost = turbine.linear_micro_per_kwh
    cost_max = max(cost, price_max - rise)
    return replace(turbine, linear_micro_per_kwh=min(max(cost - surcharge, 0), cost_max))


def _split_load(bid: MicrogridBid) -> list[GreenStep]:
    """Return the whole load as steps by falling premium; the last one has none."""
    lower = lower_steps(bid)
    first_wh = [
        green_wh - sum(step.energy_wh[period] for step in lower)
        for period, green_wh in enumerate(bid.green_demand_wh)
    ]
    other_wh = [load - green for load, green in zip(bid.load_wh, bid.green_demand_wh, strict=True)]
    return [GreenStep(first_wh, bid.shortage_micro_per_kwh), *lower, GreenStep(other_wh, 0)]
