"""Charges that the grid operator bills outside the ledger, for runs and for studies on arrays.

Arrays have a row per member and a column per traded slot. Amounts are negative, as members pay.
"""

from calendar import monthrange
from datetime import timedelta
from itertools import groupby
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import LineKind
from gridpact.core.model.grid_terms import MemberCharges
from gridpact.core.registry import MARKETS, Feature
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.simulation.runner.location_fees import build_fee_table, sum_location_fees_nano
from gridpact.simulation.runner.metering import move_registers

if TYPE_CHECKING:
    from gridpact.core.model import BillLine, Profiles, Scenario
    from gridpact.core.quantize import IntArray


def compute_charges(
    scenario: Scenario,
    profiles: Profiles,
    bought_wh: IntArray,
    net_wh: IntArray,
    net_without_market_wh: IntArray,
) -> dict[str, MemberCharges]:
    """Return each member's charges by id; empty if the scenario has none.

    Args:
        bought_wh: energy bought from members minus energy sold to them.
        net_wh: metered energy, positive for export.
        net_without_market_wh: the same in the paired run.
    """
    charges = scenario.grid_charges
    # Microgrids measure their gains by plans of their own, and have no paired run.
    if charges is None or Feature.HOME_PLANS in MARKETS[scenario.mechanism].lacks:
        return {}
    fees_nano = [0] * len(scenario.members)
    if (table := build_fee_table(scenario)) is not None:
        fees_nano = sum_location_fees_nano(table, bought_wh)
    price = charges.capacity_per_kw_month_micro
    capacities_nano = (
        sum_capacity_nano(scenario, profiles, price, split_registers(scenario, profiles, wh)[0])
        for wh in (net_wh, net_without_market_wh)
    )
    names = (member.participant_id for member in scenario.members)
    return dict(
        zip(names, map(MemberCharges, fees_nano, *capacities_nano, strict=True), strict=True)
    )


def split_registers(
    scenario: Scenario, profiles: Profiles, net_wh: IntArray
) -> tuple[IntArray, IntArray]:
    """Return the import and export that the members' meters count for a run's net energy."""
    import_wh, export_wh = np.maximum(0, -net_wh), np.maximum(0, net_wh)
    if rows := [row for row, member in enumerate(scenario.members) if member.registers]:
        traded = slice(profiles.history, None)
        recorded = profiles.load_wh[rows, traded], profiles.pv_wh[rows, traded]
        import_wh[rows], export_wh[rows] = move_registers(*recorded, net_wh[rows])
    return import_wh, export_wh


def count_bought_wh(line: BillLine) -> int:
    """Return the energy that a line of a bill or credit note adds to a member's net purchases."""
    sign = (line.kind == LineKind.PURCHASE) - (line.kind == LineKind.SALE)
    return sign * (line.energy_wh if line.correction >= 0 else -line.energy_wh)


def sum_capacity_nano(
    scenario: Scenario, profiles: Profiles, price_micro_per_kw: int, import_wh: IntArray
) -> list[int]:
    """Charge each month's highest mean power of a slot, for the member's days in that month."""
    lengths_s = np.array([slot.length_s for slot in profiles.slots])
    days = [scenario.first_day + timedelta(days=number) for number in range(len(profiles.days))]
    amounts_nano = [0] * len(scenario.members)
    for month, group in groupby(range(len(days)), lambda n: (days[n].year, days[n].month)):
        numbers = list(group)
        slots = slice(profiles.days[numbers[0]][0], profiles.days[numbers[-1]][1])
        peaks_w = (import_wh[:, slots] * SECONDS_PER_HOUR // lengths_s[slots]).max(axis=1).tolist()
        for row, member in enumerate(scenario.members):
            first, last = member.from_day or days[0], member.to_day or days[-1]
            member_days = sum(first <= days[number] <= last for number in numbers)
            # Micro-currency per kW times W is nano-currency.
            whole_month_nano = price_micro_per_kw * peaks_w[row]
            amounts_nano[row] -= whole_month_nano * member_days // monthrange(*month)[1]
    return amounts_nano
