"""Earnings and payback time of a battery or of more solar power, from a household's readings.

Source: [WANG24], 3.1, which names "power finance" as a service of the meter. Ours: the method.
"""

from calendar import monthrange
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, datetime, tzinfo
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.meter.prices import SlotPrice
from gridpact.core.model import Quality
from gridpact.core.units import NANO_PER_CURRENCY, SECONDS_PER_DAY, SECONDS_PER_HOUR, WH_PER_KWH
from gridpact.operations.agents.history import SlotEnergy
from gridpact.operations.agents.standard_profile import StandardProfile

if TYPE_CHECKING:
    from gridpact.community.views.energy_history.member_year import MemberYear, PricedHour

RANGES = {
    "battery-kwh": (0, 10_000),
    "battery-kw": (0.01, 10_000),
    "efficiency": (50, 100),
    "plant-kw": (0, 10_000),
    "yield": (100, 3_000),
    "cost": (0, 10**9),
    "retail": (1, 200),
    "feed-in": (-100, 200),
}
"""Plausible values of the command's options and of the page's fields."""
YEAR_S = 365 * SECONDS_PER_DAY
MONTH_DAYS_MIN = 7
"""Days of readings that each calendar month needs to stand for the whole month."""
_MONTHS = range(1, 13)


class Investment(NamedTuple):
    """Equipment that a household could add."""

    battery_kwh: float = 0.0
    """Usable capacity."""
    battery_kw: float = 0.0
    efficiency: float = 0.9
    """Share of the charged energy that the battery returns."""
    plant_kw: float = 0.0
    """Additional peak power."""
    yield_kwh_per_kw: float = 1000.0
    """Annual generation of each additional kW."""


class Earnings(NamedTuple):
    """The effect of an investment on the slots with readings."""

    days: float
    """Total duration of the slots with readings, in days."""
    import_saved_kwh: float
    export_added_kwh: float
    """Additional export; negative if a battery stores energy that was exported before."""
    amount: float
    """Lower costs plus higher revenue, in currency units."""
    annual_amount: float | None
    """`amount` scaled to a year; None unless every calendar month has enough readings."""
    missing_months: list[int]

    def compute_payback_years(self, cost: float) -> float | None:
        """Return the years until the earnings cover a cost; None if never or unknown."""
        annual = self.annual_amount
        return cost / annual if annual is not None and annual > 0 else None


def estimate_earnings(
    investment: Investment,
    slots: Sequence[SlotEnergy],
    prices: Sequence[SlotPrice | PricedHour],
    zone: tzinfo,
    length_s: int,
) -> Earnings:
    """Replay a household's slots with an investment, and price the change at the meter.

    The battery starts empty, stores any surplus and covers any demand.

    Args:
        slots: in time order, of at most a year.
        prices: one for each slot.
    """
    days = [datetime.fromtimestamp(slot.start_s, zone).date() for slot in slots]
    generation = _estimate_generation_wh(investment, slots, days, zone, length_s)
    capacity_wh, efficiency = investment.battery_kwh * WH_PER_KWH, investment.efficiency
    limit_wh = investment.battery_kw * WH_PER_KWH * length_s / SECONDS_PER_HOUR
    stored_wh = saved_wh = added_wh = 0.0
    amounts: dict[int, float] = defaultdict(float)
    for slot, price, day, generated_wh in zip(slots, prices, days, generation, strict=True):
        used_wh = min(generated_wh, slot.import_wh)
        surplus_wh = slot.export_wh + generated_wh - used_wh
        # The order within a slot is unknown. Discharging first never overstates the earnings.
        discharged_wh = min(slot.import_wh - used_wh, limit_wh, stored_wh)
        stored_wh -= discharged_wh
        charged_wh = min(
            surplus_wh, limit_wh - discharged_wh, (capacity_wh - stored_wh) / efficiency
        )
        stored_wh += charged_wh * efficiency
        less_wh, more_wh = used_wh + discharged_wh, surplus_wh - charged_wh - slot.export_wh
        saved_wh, added_wh = saved_wh + less_wh, added_wh + more_wh
        amounts[day.month] += _price_change(price, slot, less_wh, more_wh)
    counts = Counter(day.month for day in days)
    covered = {month: count * length_s / SECONDS_PER_DAY for month, count in counts.items()}
    missing = [month for month in _MONTHS if covered.get(month, 0) < MONTH_DAYS_MIN]
    return Earnings(
        sum(covered.values()),
        saved_wh / WH_PER_KWH,
        added_wh / WH_PER_KWH,
        sum(amounts.values()),
        None if missing else _scale_to_year(amounts, covered),
        missing,
    )


def estimate_member_earnings(investment: Investment, year: MemberYear) -> Earnings:
    """Replay the readings that a community has of a member, at the member's own prices."""
    slots = [SlotEnergy(h.start_s, h.import_wh, h.export_wh, Quality.MEASURED) for h in year.hours]
    return estimate_earnings(investment, slots, year.hours, year.zone, SECONDS_PER_HOUR)


def _scale_to_year(amounts: Mapping[int, float], covered_days: Mapping[int, float]) -> float:
    """Extrapolate to a year month by month, so that summer days do not fill a gap in winter."""
    return sum(
        amounts[month] * monthrange(2001, month)[1] / covered_days[month] for month in _MONTHS
    )


def _price_change(
    price: SlotPrice | PricedHour, slot: SlotEnergy, import_saved_wh: float, export_added_wh: float
) -> float:
    """Price a change of a slot's energy at the grid's tariffs, plus its effect on local trade."""
    if not isinstance(price, SlotPrice):
        # The neighbours' demand is private, so additional export is assumed to find no buyer.
        export_price = price.feed_in if export_added_wh > 0 else price.export_price
        amount_nano = import_saved_wh * price.import_price + export_added_wh * export_price
        return amount_nano / NANO_PER_CURRENCY
    grid_nano = import_saved_wh * price.retail + export_added_wh * price.feed_in
    before_nano = _compute_trade_gain_nano(price, slot, 0, 0)
    after_nano = _compute_trade_gain_nano(price, slot, import_saved_wh, export_added_wh)
    return (grid_nano + after_nano - before_nano) / NANO_PER_CURRENCY


def _compute_trade_gain_nano(
    price: SlotPrice, slot: SlotEnergy, import_saved_wh: float, export_added_wh: float
) -> float:
    """Return the household's gain over the grid's tariffs from its part of the shared energy.

    The community's totals change with the household's, since neighbours buy only what they need.
    """
    if not price.shared_wh:
        return 0.0
    import_wh, export_wh = slot.import_wh - import_saved_wh, slot.export_wh + export_added_wh
    need_wh = max(0, price.need_wh - slot.import_wh) + import_wh
    surplus_wh = max(0, price.surplus_wh - slot.export_wh) + export_wh
    if need_wh <= 0 or surplus_wh <= 0:
        return 0.0
    # Members share the same fraction of the possible energy as they did.
    fraction = price.shared_wh / max(price.shared_wh, min(price.need_wh, price.surplus_wh))
    shared_wh = fraction * min(need_wh, surplus_wh)
    buyer_gain = price.retail - price.shared_price - price.network_fee
    seller_gain = price.shared_price - price.feed_in
    return shared_wh * (buyer_gain * import_wh / need_wh + seller_gain * export_wh / surplus_wh)


def _estimate_generation_wh(
    investment: Investment,
    slots: Sequence[SlotEnergy],
    days: Sequence[date],
    zone: tzinfo,
    length_s: int,
) -> list[float]:
    """Distribute the annual yield by the sun's height and, if there is a plant, by its exports."""
    if not investment.plant_kw:
        return [0.0] * len(slots)
    profile = StandardProfile(zone)
    sun = [max(0.0, profile.compute_sun_height(slot.start_s + length_s // 2)) for slot in slots]
    hours = range(0, YEAR_S, SECONDS_PER_HOUR)
    annual_sun_s = SECONDS_PER_HOUR * sum(max(0.0, profile.compute_sun_height(s)) for s in hours)
    annual_wh = investment.plant_kw * investment.yield_kwh_per_kw * WH_PER_KWH
    total_wh = annual_wh * sum(sun) * length_s / annual_sun_s
    weights = sun
    if any(slot.export_wh for slot in slots):
        # The meter sees only the surplus, so add what the house draws when the sun is down.
        nights = [slot.import_wh for slot, height in zip(slots, sun, strict=True) if not height]
        load_wh = median(nights) if nights else 0.0
        generated_wh: dict[date, float] = defaultdict(float)
        daily_sun: dict[date, float] = defaultdict(float)
        for slot, height, day in zip(slots, sun, days, strict=True):
            generated_wh[day] += slot.export_wh + load_wh if height else 0.0
            daily_sun[day] += height
        weights = [
            height and height * generated_wh[day] / daily_sun[day]
            for height, day in zip(sun, days, strict=True)
        ]
    scale = total_wh / sum(weights) if any(weights) else 0.0
    return [weight * scale for weight in weights]
