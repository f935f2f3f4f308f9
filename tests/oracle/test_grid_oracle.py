"""Voltages, flows, loadings and losses compared with pandapower, on its networks and ours.

Method: pandapower writes each network with `to_json`, gridpact reads it without pandapower, and
both solve it. pandapower's tolerance is 1e-10 MVA, because its default of 1e-8 leaves an error of
1.2e-7 pu in the longest feeder. It comes with the `oracle` dependency group; in a full installation
its absence counts as a failure (`tests/conftest.py`).
"""

import sys
import warnings
from copy import deepcopy
from functools import cache, partial
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np
import pytest
from tests.support.searches import cases, search, sized
from tests.unit.energy.grid.small_grids import power_flow

from gridpact.core.errors import InputError
from gridpact.core.model import Scenario
from gridpact.core.model.grid import Network
from gridpact.energy.grid import GridModel, load_network, nominal_load
from gridpact.lab.benches.powerflow import load_of, pandapower_net
from gridpact.simulation.scenario import builtin_scenario

with warnings.catch_warnings():
    warnings.simplefilter("ignore")  # pandapower emits deprecation warnings on import.
    pandapower = pytest.importorskip("pandapower")
    networks = pytest.importorskip("pandapower.networks")

pytestmark = pytest.mark.filterwarnings("ignore")

VOLTAGE_PU = 1e-9
"""Voltage tolerance; the project promises 1e-6, and the largest observed error is 6.3e-11."""
NAMES = (
    "create_kerber_landnetz_freileitung_1",
    "create_cigre_network_lv",
    "create_cigre_network_mv",
    "simple_four_bus_system",
    "ieee_european_lv_asymmetric",
    "case33bw",
)
"""pandapower networks without PV buses, that is, without voltage-controlling generators."""
MORE_NAMES = (
    "four_loads_with_branches_out",
    "panda_four_load_branch",
    "create_dickert_lv_network",
    "create_synthetic_voltage_control_lv_network",
    "create_kerber_landnetz_kabel_1",
    "create_kerber_landnetz_freileitung_2",
    "create_kerber_landnetz_kabel_2",
    "create_kerber_dorfnetz",
    "create_kerber_vorstadtnetz_kabel_1",
    "create_kerber_vorstadtnetz_kabel_2",
    "mv_oberrhein",
    "lv_schutterwald",
)


@cache
def _build_once(build: Any) -> Any:
    # mv_oberrhein ends with a power flow, for which pandapower would compile its solver.
    with pytest.MonkeyPatch.context() as patch:
        module = sys.modules[networks.mv_oberrhein.__module__]
        patch.setattr(module, "runpp", partial(pandapower.runpp, numba=False))
        return build()


def build_network(build: Any) -> Any:
    """Return a network of pandapower, which is much quicker to copy than to build."""
    return deepcopy(_build_once(build))


def solve(net: Any) -> None:
    # On networks this small, compiling takes far longer than it saves.
    pandapower.runpp(
        net, calculate_voltage_angles=True, tolerance_mva=1e-10, max_iteration=30, numba=False
    )


def built_in_network(scenario: Scenario) -> Network:
    assert scenario.network is not None
    return load_network(scenario.network.reference, scenario.network.folder)


def build_built_in_grid() -> Any:
    return pandapower_net(built_in_network(builtin_scenario()))


def assert_same(flow: Any, net: Any, row: int = 0) -> None:
    """Compare one snapshot with pandapower's results."""
    theirs = net.res_bus.vm_pu.to_numpy()
    np.testing.assert_array_equal(np.isnan(flow.vm_pu[row]), np.isnan(theirs))
    assert np.nanmax(np.abs(flow.vm_pu[row] - theirs)) < VOLTAGE_PU
    angles = net.res_bus.va_degree.to_numpy()
    assert np.nanmax(np.abs(flow.va_degree[row] - angles)) < 1e-5
    for ours, tables, tolerance in (
        (flow.p_from_mw, (net.res_line.p_from_mw, net.res_trafo.p_hv_mw), 1e-6),
        (flow.p_to_mw, (net.res_line.p_to_mw, net.res_trafo.p_lv_mw), 1e-6),
        (flow.q_from_mvar, (net.res_line.q_from_mvar, net.res_trafo.q_hv_mvar), 1e-6),
        (
            flow.loading_percent,
            (net.res_line.loading_percent, net.res_trafo.loading_percent),
            1e-3,
        ),
    ):
        known = np.nan_to_num(np.concatenate([table.to_numpy() for table in tables]))
        np.testing.assert_allclose(np.nan_to_num(ours[row]), known, atol=tolerance)
    losses_w = 1e6 * (net.res_line.pl_mw.sum() + net.res_trafo.pl_mw.sum())
    assert flow.losses_w[row] == pytest.approx(losses_w, abs=0.5, rel=1e-5)


@cases("name", NAMES, MORE_NAMES)
def test_networks_of_pandapower(name: str, tmp_path: Path) -> None:
    created = getattr(networks, name)()
    net = created[0] if isinstance(created, tuple) else created
    pandapower.to_json(net, str(tmp_path / "net.json"))
    network = load_network("pandapower:net.json", tmp_path)
    flow = power_flow(network, *nominal_load(network))
    assert flow.converged.all()
    solve(net)
    assert_same(flow, net)


def test_voltage_dependent_loads(tmp_path: Path) -> None:
    """ZIP loads have different shares for active and for reactive power."""
    net = build_network(networks.mv_oberrhein)
    shares = {"const_z_p": 30.0, "const_i_p": 50.0, "const_z_q": 100.0, "const_i_q": 0.0}
    for name, percent in shares.items():
        net.load.loc[::2, f"{name}_percent"] = percent
    pandapower.to_json(net, str(tmp_path / "net.json"))
    network = load_network("pandapower:net.json", tmp_path)
    flow = power_flow(network, *nominal_load(network))
    solve(net)
    assert_same(flow, net)
    assert flow.p_external_mw.sum() == pytest.approx(net.res_ext_grid.p_mw.sum(), abs=1e-6)


def substation(**tap: Any) -> Any:
    """Build a loaded transformer with the given tap changer settings."""
    net = build_network(pandapower.create_empty_network)
    high, low = pandapower.create_bus(net, 20), pandapower.create_bus(net, 0.4)
    pandapower.create_ext_grid(net, high)
    pandapower.create_transformer_from_parameters(
        net, high, low, 0.25, 20.0, 0.4, 1.2, 6.0, 0.5, 0.5, shift_degree=150, **tap
    )
    pandapower.create_line_from_parameters(
        net, low, pandapower.create_bus(net, 0.4), 0.1, 0.2, 0.08, 0.0, 0.27
    )
    pandapower.create_load(net, 2, 0.1, 0.03)
    return net


def solved_by_both(net: Any, folder: Path, written: Any = None) -> Any:
    """Solve `net` in pandapower, and return our flow for `written`, which defaults to `net`."""
    pandapower.to_json(net if written is None else written, str(folder / "net.json"))
    network = load_network("pandapower:net.json", folder)
    solve(net)
    return power_flow(network, *nominal_load(network))


@pytest.mark.parametrize("release", [2, 3])
@cases(("side", "position"), [("hv", -1), ("lv", 2)], [("hv", 2), ("lv", -1)])
@pytest.mark.parametrize(
    ("kind", "percent", "degree"),
    [("Ratio", 2.5, 0.0), ("Ratio", 2.5, 60.0), ("Ideal", 2.5, np.nan), ("Ideal", np.nan, 1.5)],
)
def test_taps_that_shift_the_phase(
    tmp_path: Path,
    release: int,
    side: str,
    position: int,
    kind: str,
    percent: float,
    degree: float,
) -> None:
    """Cases include cross regulators, and ideal phase shifters with steps in percent or degrees."""
    net = substation(
        tap_side=side,
        tap_neutral=0,
        tap_pos=position,
        tap_step_percent=percent,
        tap_step_degree=degree,
        tap_changer_type=kind,
    )
    written = deepcopy(net)
    if release == 2:
        del written.trafo["tap_changer_type"]
        written.trafo["tap_phase_shifter"] = kind == "Ideal"
    assert_same(solved_by_both(net, tmp_path, written), net)


def test_unequal_leakage_error_is_within_the_reported_bound(tmp_path: Path) -> None:
    net = substation()
    net.trafo["leakage_resistance_ratio_hv"] = 0.5
    net.trafo["leakage_reactance_ratio_hv"] = 0.2
    flow = solved_by_both(net, tmp_path)
    (note,) = load_network("pandapower:net.json", tmp_path).unsupported
    assert note == (
        "trafo 0: leakage_reactance_ratio_hv = 0.2 is taken as 0.5, which moves the voltage behind "
        "it by up to 9e-05 pu"
    )
    assert 5e-5 < np.abs(flow.vm_pu[0] - net.res_bus.vm_pu.to_numpy()).max() < 9e-5


@search
def test_every_switch_of_a_real_grid_opened_in_turn(tmp_path: Path) -> None:
    """Toggle switches of mv_oberrhein one at a time, comparing energisation and all voltages."""
    net = build_network(networks.mv_oberrhein)
    for switch in net.switch.index[:: sized(69, 23)]:
        net.switch.loc[switch, "closed"] = not net.switch.loc[switch, "closed"]
        pandapower.to_json(net, str(tmp_path / "net.json"))
        network = load_network("pandapower:net.json", tmp_path)
        solve(net)
        assert_same(power_flow(network, *nominal_load(network)), net)
        net.switch.loc[switch, "closed"] = not net.switch.loc[switch, "closed"]


def test_the_built_in_grid_through_its_day() -> None:
    """Compare every twelfth slot of the built-in day, rebuilt in pandapower from our tables."""
    scenario = builtin_scenario()
    network = built_in_network(scenario)
    p_w, q_var = load_of(scenario, network)
    flow = GridModel(network).flow(p_w, q_var)
    net = build_network(build_built_in_grid)
    for row in range(0, len(p_w), 12):
        net.load["p_mw"], net.load["q_mvar"] = p_w[row] / 1e6, q_var[row] / 1e6
        solve(net)
        assert_same(flow, net, row)


def test_the_built_in_grid_at_its_nominal_load() -> None:
    """All loads run at nominal active and reactive power, far above any real slot."""
    network = load_network("simbench:1-LV-rural2--0-sw", Path())
    p_w, q_var, _ = nominal_load(network)
    flow = power_flow(network, p_w, q_var)
    net = build_network(build_built_in_grid)
    net.load["p_mw"], net.load["q_mvar"] = p_w[0] / 1e6, q_var[0] / 1e6
    solve(net)
    assert_same(flow, net)


def test_grids_of_the_simbench_package(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the 381 MB simbench package by its two functions that gridpact calls.

    They return a pandapower network whose transformers, like simbench's, have no tap changer type.
    """
    net = build_network(networks.mv_oberrhein)
    net.trafo["tap_changer_type"] = None
    package = ModuleType("simbench")
    package.collect_all_simbench_codes = lambda: ["1-MV-somewhere--0-sw"]
    package.get_simbench_net = {"1-MV-somewhere--0-sw": net}.__getitem__
    monkeypatch.setitem(sys.modules, "simbench", package)
    network = load_network("simbench:1-MV-somewhere--0-sw", Path())
    net.trafo["tap_changer_type"] = "Ratio"
    solve(net)
    assert_same(power_flow(network, *nominal_load(network)), net)
    with pytest.raises(InputError, match="did you mean '1-MV-somewhere--0-sw'"):
        load_network("simbench:1-MV-somewhere--9-sw", Path())


def test_both_fail_beyond_the_same_load() -> None:
    """At 86 % of forty times the evening load both converge; at 110 % neither does."""
    scenario = builtin_scenario()
    network = built_in_network(scenario)
    p_w, q_var = (values[[30]] * 40 for values in load_of(scenario, network))
    model, net = GridModel(network), build_network(build_built_in_grid)
    for share, converges in ((0.86, True), (1.1, False)):
        net.load["p_mw"], net.load["q_mvar"] = share * p_w[0] / 1e6, share * q_var[0] / 1e6
        assert model.flow(share * p_w, share * q_var).converged[0] == converges
        if converges:
            solve(net)
        else:
            with pytest.raises(pandapower.LoadflowNotConverged):
                solve(net)
