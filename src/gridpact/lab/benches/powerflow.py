"""Power-flow benchmark on the built-in grid: batched, per snapshot, and in pandapower.

The ratio is comparable between machines; absolute times are not.
"""

import dataclasses
import importlib
import importlib.util
import os
from datetime import date
from time import perf_counter
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import invariant
from gridpact.core.model.grid import GridLimits, SwitchKind
from gridpact.energy.grid import (
    TOLERANCE_PU,
    GridModel,
    lagging_q_var,
    load_at_buses,
    load_network,
    violations,
)
from gridpact.lab.benches.timer import best_of
from gridpact.simulation.scenario import builtin_scenario, load_profiles

if TYPE_CHECKING:
    from gridpact.core.model import Scenario
    from gridpact.core.model.grid import FloatArray, IntArray, Network, PowerFlow

POWER_FACTOR = 0.93
"""Power factor of loads; SimBench households draw 0.395 var per W."""
YEAR_DAYS = 365
NAIVE_SNAPSHOTS = 960
"""Number of snapshots solved individually; their time is extrapolated to all snapshots."""
PANDAPOWER_SNAPSHOTS = 10
SAME_PU = 1e-9
"""Tolerance between voltages from a batched power flow and from single ones, in pu."""
AGREED_PU = 1e-6
"""Tolerance between our voltages and pandapower's, in pu."""
HOURS_PER_SLOT = 0.25


def bench_powerflow(
    days: int = YEAR_DAYS, pandapower_snapshots: int = PANDAPOWER_SNAPSHOTS
) -> dict[str, dict[str, float | int]]:
    """Time the built-in day and a year, each against one call per snapshot.

    Args:
        days: length of the year; use fewer for a quick run.
        pandapower_snapshots: snapshots to time in pandapower, if it is installed; 0 for none.

    Returns:
        For each case, `snapshots`, `ours_s`, `flows_per_s`, `baseline_s`, `ratio` and the
        multi-threaded `threads_s`. If pandapower is installed, also `pandapower_s` for as many
        snapshots and the largest voltage difference. `built-in day` has the grid's extreme values.
    """
    day = builtin_scenario()
    members = tuple(
        dataclasses.replace(member, agent=dataclasses.replace(member.agent, season_days=1))
        for member in day.members
    )
    year = dataclasses.replace(day, first_day=date(2016, 1, 2), days=days, members=members)
    invariant(day.network is not None, "the built-in day has no network")
    network = load_network(day.network.reference, day.network.folder)  # type: ignore[union-attr]
    model = GridModel(network)
    day_load, year_load = load_of(day, network), load_of(year, network)
    flow = model.flow(*day_load)
    results = {"built-in day": _extremes(flow)}
    for p_w, q_var in (day_load, year_load):
        figures = _time_batch(model, p_w, q_var)
        if pandapower_snapshots and importlib.util.find_spec("pandapower") is not None:
            rows = np.linspace(0, len(flow.converged) - 1, pandapower_snapshots).astype(int)
            theirs = _pandapower(network, flow, *day_load, rows)
            figures |= {**theirs, "pandapower_s": theirs["pandapower_s"] * len(p_w) / len(rows)}
        results[f"{len(p_w):,} snapshots"] = figures
    return results


def load_of(scenario: Scenario, network: Network) -> tuple[FloatArray, FloatArray]:
    """Net load of each bus in W and var, each of shape (slots, buses), as metered.

    Members draw reactive power for their gross load at `POWER_FACTOR`; plants feed in none.
    """
    profiles = load_profiles(scenario)
    slots = slice(profiles.history, None)
    load_w = profiles.load_wh[:, slots] / HOURS_PER_SLOT
    net_w = load_w - profiles.pv_wh[:, slots] / HOURS_PER_SLOT
    buses = [member.bus for member in scenario.members]
    return (
        load_at_buses(network, buses, net_w),
        load_at_buses(network, buses, lagging_q_var(load_w, POWER_FACTOR)),
    )


def _extremes(flow: PowerFlow) -> dict[str, float | int]:
    """Return extremes of a day: voltages, loadings, losses."""
    highest = int(flow.loading_percent.max(axis=0).argmax())
    import_mw = flow.p_external_mw.sum(axis=1)
    return {
        "snapshots": len(flow.converged),
        "vm_min_pu": float(np.nanmin(flow.vm_pu)),
        "vm_max_pu": float(np.nanmax(flow.vm_pu)),
        f"loading_max_percent {flow.branch_ids[highest]}": float(flow.loading_percent.max()),
        "load_net_kwh": float(flow.p_load_w.sum()) * HOURS_PER_SLOT / 1000,
        "losses_kwh": float(flow.losses_w.sum()) * HOURS_PER_SLOT / 1000,
        "import_max_kw": float(import_mw.max()) * 1000,
        "export_max_kw": float(-import_mw.min()) * 1000,
        "violations": len(violations(flow, GridLimits())),
    }


def _time_batch(model: GridModel, p_w: FloatArray, q_var: FloatArray) -> dict[str, float | int]:
    """Time one batch against one power-grid-model call per snapshot, on a prebuilt model."""
    count = len(p_w)
    sample = min(count, NAIVE_SNAPSHOTS)
    started = perf_counter()
    single = [
        model.solver.calculate_power_flow(
            update_data={
                "sym_load": {"p_specified": p_w[[row]], "q_specified": q_var[[row]]},
            },
            error_tolerance=TOLERANCE_PU,
        )["node"]["u_pu"][0, : p_w.shape[1]]
        for row in range(sample)
    ]
    baseline_s = (perf_counter() - started) * count / sample
    ours_s, voltages = best_of(lambda: model.flow(p_w, q_var).vm_pu)
    cores = os.cpu_count() or 1
    threads_s, same = best_of(lambda: model.flow(p_w, q_var, threads=cores).vm_pu)
    invariant(bool(np.array_equal(voltages, same)), "voltages depend on the number of threads")
    apart = float(np.abs(np.array(single) - voltages[:sample]).max())
    invariant(apart <= SAME_PU, f"a batch and single calls differ by {apart} pu")
    return {
        "snapshots": count,
        "ours_s": ours_s,
        "flows_per_s": count / ours_s,
        "threads": cores,
        "threads_s": threads_s,
        "threads_flows_per_s": count / threads_s,
        "baseline_s": baseline_s,
        "baseline_snapshots_timed": sample,
        "ratio": baseline_s / ours_s,
    }


def _pandapower(
    network: Network, flow: PowerFlow, p_w: FloatArray, q_var: FloatArray, rows: IntArray
) -> dict[str, float | int]:
    """Solve some snapshots in pandapower with its own settings, and compare voltages."""
    pandapower: Any = importlib.import_module("pandapower")
    net = pandapower_net(network)
    apart = seconds = 0.0
    for number, row in enumerate((rows[0], *rows)):
        net.load["p_mw"], net.load["q_mvar"] = p_w[row] / 1e6, q_var[row] / 1e6
        started = perf_counter()
        pandapower.runpp(net)
        if number:  # the first call compiles
            seconds += perf_counter() - started
        apart = max(apart, float(np.nanmax(np.abs(net.res_bus.vm_pu - flow.vm_pu[row]))))
    invariant(apart <= AGREED_PU, f"voltages differ from pandapower's by {apart} pu")
    return {
        "pandapower_s": seconds,
        "pandapower_snapshots_timed": len(rows),
        "pandapower_apart_pu": apart,
    }


def pandapower_net(network: Network) -> Any:
    """Build the network in pandapower, with one zero load at each bus, in bus order.

    This covers what the built-in grid needs: no shunts, and the T model for transformers.
    """
    pandapower: Any = importlib.import_module("pandapower")
    net = pandapower.create_empty_network(f_hz=network.frequency_hz)
    bus_index = {
        bus.bus_id: pandapower.create_bus(net, bus.nominal_kv, in_service=bus.in_service)
        for bus in network.buses
    }
    for bus in network.buses:
        pandapower.create_load(net, bus_index[bus.bus_id], 0.0)
    branches = {
        line.line_id: pandapower.create_line_from_parameters(
            net,
            bus_index[line.from_bus],
            bus_index[line.to_bus],
            line.length_km,
            line.r_ohm_per_km,
            line.x_ohm_per_km,
            line.c_nf_per_km,
            line.max_i_a / 1000,
            g_us_per_km=line.g_us_per_km,
            parallel=line.parallel,
            in_service=line.in_service,
        )
        for line in network.lines
    }
    for unit in network.transformers:
        branches[unit.transformer_id] = pandapower.create_transformer_from_parameters(
            net,
            bus_index[unit.from_bus],
            bus_index[unit.to_bus],
            unit.sn_mva,
            unit.from_kv,
            unit.to_kv,
            unit.vkr_percent,
            unit.vk_percent,
            unit.pfe_kw,
            unit.i0_percent,
            shift_degree=unit.shift_degree,
            tap_side="hv" if unit.tap_end == 1 else "lv",
            tap_neutral=unit.tap_neutral,
            tap_pos=unit.tap_position,
            tap_step_percent=unit.tap_step_percent,
            tap_changer_type="Ratio",
            parallel=unit.parallel,
            in_service=unit.in_service,
        )
    for grid in network.external_grids:
        pandapower.create_ext_grid(net, bus_index[grid.bus], grid.vm_pu, grid.va_degree)
    kinds = {SwitchKind.BUS: "b", SwitchKind.LINE: "l", SwitchKind.TRANSFORMER: "t"}
    for switch in network.switches:
        elements = bus_index if switch.kind == SwitchKind.BUS else branches
        pandapower.create_switch(
            net,
            bus_index[switch.bus],
            elements[switch.element],
            kinds[switch.kind],
            closed=switch.closed,
        )
    return net
