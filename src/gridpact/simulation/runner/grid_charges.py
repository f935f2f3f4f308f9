"""Charges that the grid operator bills outside the ledger, for runs and for studies on arrays.

Arrays have a row per member and a column per traded slot. Amounts are negative, as members pay.
"""

from __future__ import annotations

from calendar import monthrange
from datetime import timedelta
from itertools import groupby
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import LineKind
from gridpact.core.model.grid_terms import MemberCharges
from gridpact.core.quantize import round_half_even
from gridpact.core.registry import MARKETS, Feature
from gridpact.core.units import INT64_MAX, SECONDS_PER_HOUR
from gridpact.energy.grid import load_network
from gridpact.simulation.runner.metering import move_registers
from gridpact.simulation.scenario.distances import compute_distances_ohm, find_local_pairs

if TYPE_CHECKING:
    from gridpact.core.model import BillLine, Profiles, Scenario
    from gridpact.core.model.grid_terms import GridCharges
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
    if charges.depend_on_location:
        fees_nano = sum_location_fees_nano(_build_fee_table(scenario, charges), bought_wh)
    price = charges.capacity_per_kw_month_micro
    capacities_nano = (
        sum_capacity_nano(scenario, profiles, price, split_registers(scenario, profiles, wh)[0])
        for wh in (net_wh, net_without_market_wh)
    )
    names = (member.participant_id for member in scenario.members)
    return dict(zip(names, map(MemberCharges, fees_nano, *capacities_nano), strict=True))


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


def sum_location_fees_nano(fees_micro_per_kwh: IntArray, bought_wh: IntArray) -> list[int]:
    """Charge each buyer the mean of its fees to a slot's sellers, weighted by their sales.

    Shared energy has no single seller, and the pairs of an order book ignore these fees and often
    come from a tie-break. Every buyer therefore counts as supplied by all sellers in proportion.

    Args:
        fees_micro_per_kwh: the fee for each buyer (row) and seller (column).
        bought_wh: net purchases from members; negative for sales.

    >>> fees = np.array([[0, 10, 40], [10, 0, 30], [40, 30, 0]])
    >>> sum_location_fees_nano(fees, np.array([[300], [-200], [-100]]))
    [-6000, 0, 0]
    """
    if int(fees_micro_per_kwh.max()) * int(np.abs(bought_wh).sum()) > INT64_MAX:
        bought_wh = bought_wh.astype(object)  # Python's integers do not overflow.
    sold_wh = np.maximum(-bought_wh, 0)
    sellers = sold_wh.any(axis=1)
    weighted = fees_micro_per_kwh[:, sellers] @ sold_wh[sellers]
    mean_micro_per_kwh = weighted // np.maximum(sold_wh.sum(axis=0), 1)
    amounts_nano: list[int] = (-mean_micro_per_kwh * np.maximum(bought_wh, 0)).sum(axis=1).tolist()
    return amounts_nano


def _build_fee_table(scenario: Scenario, charges: GridCharges) -> IntArray:
    """Return the surcharge per kWh for each pair of members."""
    members, policy = scenario.members, scenario.network
    if policy is None:
        areas = np.array([member.preference.area for member in members])
        regional: IntArray = charges.regional_micro_per_kwh * (areas[:, None] != areas[None, :])
        return regional
    network, buses = load_network(policy.reference, policy.folder), [m.bus for m in members]
    fees: IntArray = charges.regional_micro_per_kwh * ~find_local_pairs(network, buses)
    if charges.distance_per_ohm_micro_per_kwh:
        exact = charges.distance_per_ohm_micro_per_kwh * compute_distances_ohm(network, buses)
        fees += round_half_even(exact, name="distance fee", low=0, high=2**52)
    return fees
