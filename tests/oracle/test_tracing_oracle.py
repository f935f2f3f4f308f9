"""Tracing of pandapower's AC power flows conserves carbon and agrees with a dense solve.

The carbon residual comes from the bus mismatches, so the power flow is solved to 1e-11 MVA.
"""

import json
import warnings
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from tests.support.searches import cases
from tests.unit.energy.carbon.flows import solve_dense

from gridpact.core.model.carbon import SolvedFlow
from gridpact.energy.carbon import Tracer, allocate, dense_shares, trace
from gridpact.energy.carbon.io.solved_flow import read_solved_flow

with warnings.catch_warnings():
    warnings.simplefilter("ignore")  # pandapower emits deprecation warnings on import.
    pandapower = pytest.importorskip("pandapower")
    networks = pytest.importorskip("pandapower.networks")

pytestmark = pytest.mark.filterwarnings("ignore")

LOSSES_MW = {
    "case9": 4.954702,
    "case14": 13.393272,
    "case30": 2.443803,
    "case118": 133.169694,
}
"""Total losses of the published test cases."""


def solved_file(net: Any, path: Path) -> Path:
    """Write pandapower's results as a solved-flow file, with a different intensity per source."""
    rng = np.random.default_rng(7)
    load = dict.fromkeys(net.bus.index.tolist(), 0.0)
    for table, results in ((net.load, net.res_load), (net.shunt, net.res_shunt)):
        for bus, p in zip(table.bus, results.p_mw, strict=True):
            load[bus] += float(p)
    sources = []
    for kind in ("ext_grid", "gen", "sgen"):
        for index, bus in net[kind].bus.items():
            p = float(net[f"res_{kind}"].p_mw[index])
            source = {"id": f"{kind}-{index}", "bus": str(bus), "p_mw": p}
            source["t_per_mwh"] = float(rng.uniform(0.0, 1.0))
            sources.append(source | ({"kind": "import"} if kind == "ext_grid" else {}))
    for bus in [bus for bus, p in load.items() if p < 0.0]:  # Negative loads are generators.
        p = -load[bus]
        sources.append({"id": f"load-{bus}", "bus": str(bus), "p_mw": p, "t_per_mwh": 0.2})
        load[bus] = 0.0
    branches = []
    for kind, ends in (("line", ("from", "to")), ("trafo", ("hv", "lv"))):
        for index, row in net[kind].iterrows():
            first, second = (float(net[f"res_{kind}"][f"p_{end}_mw"][index]) for end in ends)
            branch = {"id": f"{kind}-{index}", "p_from_mw": first, "p_to_mw": second}
            branch["from_bus"], branch["to_bus"] = (str(row[f"{end}_bus"]) for end in ends)
            branches.append(branch)
    file = {
        "format": "gridpact-solved-flow-1",
        "converged": bool(net.converged),
        "buses": [{"id": str(bus), "load_mw": p} for bus, p in load.items()],
        "sources": sources,
        "branches": branches,
    }
    path.write_text(json.dumps(file), encoding="utf-8")
    return path


def solve(net: Any) -> None:
    pandapower.runpp(net, tolerance_mva=1e-11, max_iteration=30, numba=False)


def assert_traced(flow: SolvedFlow, t_per_mwh: np.ndarray, losses_mw: float | None) -> None:
    result = trace(flow, t_per_mwh)
    losses = (flow.p_from_mw + flow.p_to_mw).sum()
    if losses_mw is not None:
        assert losses == pytest.approx(losses_mw, abs=0.6e-6)
    total = result.source_t_per_h.sum()
    assert abs(result.residual_t_per_h[0]) < 1e-11 * total
    network = flow.network
    through, x = solve_dense(flow)
    buses = len(network.bus_ids)
    rho = np.divide(x @ t_per_mwh[0], through, where=through > 1e-9, out=np.full(len(x), np.nan))
    np.testing.assert_allclose(result.bus_t_per_mwh[0], rho[:buses], rtol=1e-9)
    np.testing.assert_allclose(result.branch_t_per_mwh[0], rho[buses:], rtol=1e-9)
    shares = dense_shares(Tracer(network).shares(flow), len(network.source_ids), buses)
    np.testing.assert_allclose(shares, x[:buses], rtol=1e-9, atol=1e-9)
    assert allocate(result, 1.0).residual_ug == 0


@cases("name", ["case9", "case118"], ["case14", "case30"])
def test_published_cases(name: str, tmp_path: Path) -> None:
    net = getattr(networks, name)()
    solve(net)
    traceable = read_solved_flow(solved_file(net, tmp_path / "flow.json"))
    assert_traced(traceable.flow, traceable.low_t_per_mwh, LOSSES_MW[name])


@cases("pv_mw", [(1.5, 1.0), (4.0, 3.0)], [(0.0, 0.0)])
def test_radial_feeder_with_pv(pv_mw: tuple[float, float], tmp_path: Path) -> None:
    """With 1.5 and 1.0 MW of PV some flows reverse; with 4 and 3 MW the feeder exports."""
    net = networks.case33bw()
    for bus, p_mw in zip((17, 32), pv_mw, strict=True):
        pandapower.create_sgen(net, bus, p_mw)
    # The tie lines are open, and pandapower keeps their results at 0.
    solve(net)
    traceable = read_solved_flow(solved_file(net, tmp_path / "flow.json"))
    known = 0.145746 if pv_mw == (1.5, 1.0) else None
    assert_traced(traceable.flow, traceable.low_t_per_mwh, known)
    exported = traceable.flow.p_load_mw[0, -1]
    assert (exported > 0.1) == (pv_mw == (4.0, 3.0))
