"""Fees by distance and grid level: those that buyers expect, and those that they pay."""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.quantize import round_half_even
from gridpact.core.units import INT64_MAX
from gridpact.energy.grid import load_network
from gridpact.simulation.scenario.distances import compute_distances_ohm, find_local_pairs

if TYPE_CHECKING:
    from gridpact.core.model import Profiles, Scenario
    from gridpact.core.quantize import IntArray


class FeeTable(NamedTuple):
    """The fees between locations, which are buses or areas. Many members can share one."""

    micro_per_kwh: IntArray
    """The fee for each buyer's location (row) and seller's location (column)."""
    locations: IntArray
    """Index of each member's location."""

    def average(self, sold_wh: IntArray) -> IntArray:
        """Return each member's mean fee to the others, weighted by their sales in each column."""
        fees, locations = self
        if int(fees.max()) * int(sold_wh.sum()) > INT64_MAX:
            sold_wh = sold_wh.astype(object)  # Python's integers do not overflow.
        located_wh = np.zeros((len(fees), sold_wh.shape[1]), sold_wh.dtype)
        np.add.at(located_wh, locations, sold_wh)
        sellers = np.flatnonzero(located_wh.sum(axis=1))
        all_nano = (fees[:, sellers] @ located_wh[sellers])[locations]
        others_nano = all_nano - fees.diagonal()[locations, None] * sold_wh
        means: IntArray = others_nano // np.maximum(sold_wh.sum(axis=0) - sold_wh, 1)
        return means


def build_fee_table(scenario: Scenario) -> FeeTable | None:
    """Return a scenario's fees by location, or None if it has none."""
    charges, policy = scenario.grid_charges, scenario.network
    if charges is None or not charges.depend_on_location:
        return None
    labels = [m.preference.area if policy is None else m.bus for m in scenario.members]
    names, locations = np.unique(labels, return_inverse=True)
    if policy is None:
        is_remote = names[:, None] != names[None, :]
        return FeeTable(charges.regional_micro_per_kwh * is_remote, locations)
    network, buses = load_network(policy.reference, policy.folder), names.tolist()
    fees: IntArray = charges.regional_micro_per_kwh * ~find_local_pairs(network, buses)
    if charges.distance_per_ohm_micro_per_kwh:
        exact = charges.distance_per_ohm_micro_per_kwh * compute_distances_ohm(network, buses)
        fees += round_half_even(exact, name="distance fee", low=0, high=2**52)
    return FeeTable(fees, locations)


def expect_fees_micro_per_kwh(scenario: Scenario, profiles: Profiles) -> IntArray:
    """Return the fee that each member expects, from the others' surplus before the run. Ours."""
    table = build_fee_table(scenario)
    if table is None:
        return np.zeros(len(scenario.members), np.int64)
    past = slice(profiles.history)
    surplus_wh = np.maximum(profiles.pv_wh[:, past] - profiles.load_wh[:, past], 0).sum(axis=1)
    # Without any past surplus, all who could sell count equally.
    has_battery = [bool(member.home and member.home.battery) for member in scenario.members]
    weights_wh = np.maximum(surplus_wh, np.logical_or(profiles.pv_wh.any(axis=1), has_battery))
    return table.average(weights_wh[:, None])[:, 0].astype(np.int64)


def sum_location_fees_nano(table: FeeTable, bought_wh: IntArray) -> list[int]:
    """Charge each buyer the mean of its fees to a slot's sellers, weighted by their sales.

    Shared energy has no single seller, and the pairs of an order book often come from a tie-break.
    Every buyer therefore counts as supplied by all sellers in proportion.

    Args:
        bought_wh: net purchases from members, by member and slot; negative for sales.

    >>> table = FeeTable(np.array([[0, 10, 40], [10, 0, 30], [40, 30, 0]]), np.arange(3))
    >>> sum_location_fees_nano(table, np.array([[300], [-200], [-100]]))
    [-6000, 0, 0]
    """
    if int(table.micro_per_kwh.max()) * int(np.abs(bought_wh).sum()) > INT64_MAX:
        bought_wh = bought_wh.astype(object)
    mean_micro_per_kwh = table.average(np.maximum(-bought_wh, 0))
    amounts_nano: list[int] = (-mean_micro_per_kwh * np.maximum(bought_wh, 0)).sum(axis=1).tolist()
    return amounts_nano
