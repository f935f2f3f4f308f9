"""The market-based factors of slots that are being allocated, and their entry in a day's record."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from gridpact.core.model import CarbonRules, SlotCarbon, SlotReadings
from gridpact.ledger.carbon.days import CarbonDay, carbon_day_key, get_carbon_day
from gridpact.ledger.carbon.factors import get_grid_mg_per_kwh
from gridpact.ledger.carbon.intensities import get_intensities
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.fuel_history import get_fuel
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.settlement import choose_readings, registers_of
from gridpact.ledger.settlement.carbon import Supply, compute_mean_mg_per_kwh


class SlotFactors(NamedTuple):
    """The factors of one slot."""

    day: str
    start_s: int
    market_based: CarbonRules
    """Factors of the energy that was bought from members, and from the supplier."""
    residual_mg_per_kwh: int | None
    """Factor of the mix of import and fuel; None if no plant with a fuel fed in."""
    highest_mg_per_kwh: int
    """Highest factor of the market, the grid and the plants with a fuel that fed in."""


def compute_slot_factors(
    draft: Draft, market: Market, day: str, start_s: int, slot: SlotCarbon, members: Iterable[str]
) -> SlotFactors:
    """Return a slot's factors, given its totals and its metered members."""
    default_mg_per_kwh = market.carbon.generation_mg_per_kwh if market.carbon else 0
    grid_mg_per_kwh = get_grid_mg_per_kwh(draft, market, day)

    def read_export_wh(member: str) -> int:
        key = position_key("readings", member, market.market, start_s)
        return registers_of(choose_readings(draft.require(key, SlotReadings).readings))[0]

    # Only exports count, because output that is used behind its meter is sold to nobody.
    fuels = {member: get_fuel(draft, member, day) for member in members}
    burnt = [
        Supply(export_wh, fuel.mg_per_kwh)
        for member, fuel in fuels.items()
        if fuel is not None and (export_wh := read_export_wh(member))
    ]
    highest = max(default_mg_per_kwh, grid_mg_per_kwh, *(supply.mg_per_kwh for supply in burnt))
    local_mg_per_kwh, residual_mg_per_kwh = default_mg_per_kwh, None
    if burnt:
        others_wh = sum(read_export_wh(member) for member, fuel in fuels.items() if fuel is None)
        local_mg_per_kwh = compute_mean_mg_per_kwh([*burnt, Supply(others_wh, default_mg_per_kwh)])
        imported = Supply(slot.imported_wh, grid_mg_per_kwh)
        residual_mg_per_kwh = compute_mean_mg_per_kwh([*burnt, imported])
    market_based = CarbonRules(local_mg_per_kwh, grid_mg_per_kwh)
    return SlotFactors(day, start_s, market_based, residual_mg_per_kwh, highest)


def record_factors(draft: Draft, market: str, slots: Sequence[SlotFactors]) -> None:
    """Add newly allocated slots to the records of their days."""
    for day in sorted({slot.day for slot in slots}):
        own = [slot for slot in slots if slot.day == day]
        series = get_intensities(draft, market, day)
        signed = [series.get_mg_per_kwh(slot.start_s) if series else None for slot in own]
        before = get_carbon_day(draft, market, day) or CarbonDay(0, 0, "", 0, 0, [])
        highest = [slot.highest_mg_per_kwh for slot in own]
        mixes = [
            (slot.start_s, slot.residual_mg_per_kwh)
            for slot in own
            if slot.residual_mg_per_kwh is not None
        ]
        record = CarbonDay(
            grid_mg_per_kwh=own[0].market_based.supplier_mg_per_kwh,
            highest_mg_per_kwh=max(before.highest_mg_per_kwh, *highest, *filter(None, signed)),
            source=series.source if series else "",
            slots=before.slots + len(own),
            missing_slots=before.missing_slots + signed.count(None),
            residual_mixes=sorted([*before.residual_mixes, *mixes]),
        )
        draft.put(carbon_day_key(market, day), record)
