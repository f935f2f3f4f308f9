"""Microgrids in the common paired run without a market.

That run plans a battery by the tariff alone. Beside a turbine or a green demand, a microgrid's own
solver can do better without any trade, which is no gain of the market: 7 % on the day `aeps22`.
Such a microgrid is therefore compared with the cheaper of the two.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import GridpactError
from gridpact.core.model import Forecasting, HomePattern
from gridpact.core.model.assets import Planning
from gridpact.core.units import PICO_PER_NANO, UWH_PER_WH
from gridpact.markets.microgrid.settings import NO_STORAGE, in_slot, site_of
from gridpact.markets.microgrid.settlement import NO_AGREEMENT, charged_wh
from gridpact.markets.microgrid.simulated.costs import compute_net_wh, compute_unbilled_nano
from gridpact.markets.microgrid.simulated.days import Day
from gridpact.simulation.runner.baseline import (
    simulate_baseline,
    tabulate_tariffs,
    value_final_energy,
)
from gridpact.simulation.runner.grid_charges import split_registers
from gridpact.simulation.runner.population import Population

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Member, Turbine
    from gridpact.core.quantize import IntArray
    from gridpact.markets.microgrid.simulated.days import Data
    from gridpact.simulation.runner.market_agents import PairedEnergy


class _Dispatch(NamedTuple):
    """Energy without trade, by microgrid and slot."""

    net_wh: IntArray
    """Positive for export; it includes the turbine."""
    turbine_wh: IntArray
    left_wh: IntArray
    """Drawable energy in each storage at the end, with shape (microgrids,)."""


def simulate_paired_run(
    data: Data, unbilled_nano: IntArray, content_uwh: Sequence[int]
) -> tuple[PairedEnergy, IntArray]:
    """Return the run without a market, and its costs by microgrid and slot.

    Args:
        unbilled_nano: the costs of fuel and unmet green demand with the market, in that shape.
        content_uwh: each storage's content at the end of the run with the market.
    """
    members = data.scenario.members
    # With worse forecasts than those of the bids, the market would get the credit.
    scenario = replace(
        data.scenario,
        members=tuple(replace(member, home=_build_home(member)) for member in members),
        forecasting=data.scenario.forecasting if data.forecasts else Forecasting.CERTAIN,
        grid_charges=None,
        import_limits=(),
    )
    population = Population(scenario, data.profiles, data.prices, has_market=False)
    paired = simulate_baseline(scenario, data.profiles, data.prices, population, reruns_all=True)
    net_wh = paired.net_without_market_wh
    turbine_wh = _run_turbines(data, net_wh)
    alone = _Dispatch(net_wh + turbine_wh, turbine_wh, _list_left_in_homes_wh(data, paired))
    if rows := [row for row, member in enumerate(members) if _needs_solver(member)]:
        solved = _solve_alone(data)
        saved_nano = (_price(data, alone)[0] - _price(data, solved)[0]).sum(axis=1)
        tariffs = tabulate_tariffs(data.scenario, data.profiles, data.prices)
        more_wh = (solved.left_wh - alone.left_wh).tolist()
        for (row, _), value_nano in value_final_energy(scenario, data.profiles, tariffs, more_wh):
            saved_nano[row] += value_nano
        # The storage of a window file is no home's battery, so only the solver runs it.
        rows = [row for row in rows if saved_nano[row] > 0 or site_of(members[row]).storage]
        alone.net_wh[rows] = solved.net_wh[rows]
        alone.turbine_wh[rows] = solved.turbine_wh[rows]
        alone.left_wh[rows] = solved.left_wh[rows]
    costs_nano, unbilled_alone_nano = _price(data, alone)
    start_wh = _floor_to_wh([storage.content_start_uwh for storage in data.storages])
    paired = paired._replace(
        net_without_market_wh=alone.net_wh,
        homes_without_market=(),  # The run with the market has no table of homes to compare with.
        saved_nano=unbilled_alone_nano - unbilled_nano,
        more_stored_wh=(_floor_to_wh(content_uwh) - alone.left_wh).tolist(),
        added_wh=(_floor_to_wh(content_uwh) - start_wh).tolist(),
    )
    return paired, costs_nano


def _floor_to_wh(content_uwh: Sequence[int]) -> IntArray:
    """Convert storage contents, which like `HomeResult.stored_left_wh` count at the output."""
    return np.array([uwh // UWH_PER_WH for uwh in content_uwh])


def _list_left_in_homes_wh(data: Data, paired: PairedEnergy) -> IntArray:
    """Return the energy left in each home's battery; a storage that no home ran is unchanged."""
    left_wh = _floor_to_wh([storage.content_start_uwh for storage in data.storages])
    rows = {member.participant_id: row for row, member in enumerate(data.scenario.members)}
    for home in paired.homes_without_market:
        left_wh[rows[home.participant_id]] = home.stored_left_wh
    return left_wh


def _build_home(member: Member) -> HomePattern | None:
    """Return a home that runs a member's battery at least cost, without what a bid ignores."""
    if member.home is None or member.home.battery is None:
        return None
    battery = replace(member.home.battery, self_discharge_ppm_per_hour=0, wear_micro_per_kwh=0)
    return HomePattern(
        planning=Planning.LOCAL_MARKET, battery=battery, peak_premium_micro_per_kwh=0
    )


def _needs_solver(member: Member) -> bool:
    site = site_of(member)
    has_own_costs = site.turbine.energy_max_wh or site.shortage_micro_per_kwh
    return bool(site.storage or (member.home and has_own_costs))


def _run_turbines(data: Data, net_wh: IntArray) -> IntArray:
    """Return each turbine's output, which covers import as far as it is cheaper than the grid."""
    turbine_wh = np.zeros_like(net_wh)
    for row, index in np.argwhere(net_wh < 0).tolist():
        lengths_s = data.profiles.slots[index].length_s, data.scenario.slot_length_s
        turbine, _ = in_slot(site_of(data.scenario.members[row]).turbine, NO_STORAGE, *lengths_s)
        retail = data.get_prices(row, index).retail_micro_per_kwh
        output_wh = _compute_economic_output_wh(turbine, retail)
        turbine_wh[row, index] = min(output_wh, -net_wh[row, index])
    return turbine_wh


def _compute_economic_output_wh(turbine: Turbine, retail_micro_per_kwh: int) -> int:
    """Return the energy up to which a turbine's marginal cost is below the retail price."""
    margin_pico = PICO_PER_NANO * (retail_micro_per_kwh - turbine.linear_micro_per_kwh)
    if margin_pico <= 0:
        return 0
    if not turbine.quadratic_pico_per_wh2:
        return turbine.energy_max_wh
    return min(turbine.energy_max_wh, margin_pico // (2 * turbine.quadratic_pico_per_wh2))


def _solve_alone(data: Data) -> _Dispatch:
    """Run the market's rolling plans without trade."""
    from gridpact.markets.microgrid.solver.proposal import plan_alone

    net_wh, turbine_wh = np.zeros((2, len(data.scenario.members), len(data.prices)), np.int64)
    content_uwh = [storage.content_start_uwh for storage in data.storages]
    for number in range(len(data.profiles.days)):
        day = Day(data, number, content_uwh)
        for index in range(day.first, day.end):
            bids = day.price_bids(index, day.bids(index))
            try:
                plans = plan_alone(data.terms(index, day.end), bids)
            except GridpactError:  # As in a slot without a clearing.
                plans = [NO_AGREEMENT] * len(day.truth)
            plans = day.operate_batteries(index, plans)
            for row, gross in enumerate(day.read_meters(index)):
                plan = plans[row] if day.is_member[row] else NO_AGREEMENT
                day.sites.follow(row, plan, charged_wh(plan, gross.generated_wh))
                net_wh[row, index] = compute_net_wh(plan, gross)
                turbine_wh[row, index] = plan.turbine_wh
        content_uwh = day.sites.content_uwh
    return _Dispatch(net_wh, turbine_wh, _floor_to_wh(content_uwh))


def _price(data: Data, alone: _Dispatch) -> tuple[IntArray, IntArray]:
    """Return all costs, and the part that is on no bill, by microgrid and slot."""
    retail, feed_in = tabulate_tariffs(data.scenario, data.profiles, data.prices)
    unbilled_nano = np.zeros_like(alone.net_wh)
    for row, truth in enumerate(data.truth(0, len(data.prices))):
        green_wh = np.maximum(0, alone.net_wh[row] - alone.turbine_wh[row] + truth.load_wh).tolist()
        for index, turbine_wh in enumerate(alone.turbine_wh[row].tolist()):
            unbilled_nano[row, index] = compute_unbilled_nano(
                truth, index, green_wh[index], turbine_wh
            )
    import_wh, export_wh = split_registers(data.scenario, data.profiles, alone.net_wh)
    billed_nano = import_wh * retail - export_wh * feed_in
    return billed_nano + unbilled_nano, unbilled_nano
