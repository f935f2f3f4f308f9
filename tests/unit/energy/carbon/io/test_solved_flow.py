"""Solved-flow files, conversion of power flows from `grid`, and import intensities."""

import copy
import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from tests.unit.energy.grid.small_grids import power_flow

from gridpact.core.errors import InputError
from gridpact.core.model.carbon import FlowToTrace, LoadKind, SourceKind
from gridpact.core.model.grid import VoltageShares
from gridpact.energy.carbon import MeterPolicy, trace
from gridpact.energy.carbon.io.flow_series import Intensities, parse_factor
from gridpact.energy.carbon.io.intensity_series import read_intensity_series
from gridpact.energy.carbon.io.solved_flow import read_solved_flow
from gridpact.energy.carbon.io.solved_flow_grid import (
    flow_to_trace,
    node_indices,
    solve_nominal,
)
from gridpact.energy.carbon.io.solved_flow_reference import ReadOptions, load_flow_series
from gridpact.energy.grid import load_network, nominal_load

FLOW: dict[str, Any] = {
    "format": "gridpact-solved-flow-1",
    "buses": [{"id": "a"}, {"id": "b", "load_mw": 2.0}, {"id": "c", "load_mw": 0.5}],
    "sources": [
        {"id": "grid", "bus": "a", "kind": "import", "p_mw": 2.1, "t_per_mwh": 0.4},
        {"id": "pv", "bus": "b", "p_mw": 0.52, "technology": "pv-rooftop", "behind_meter": True},
        {"id": "battery", "bus": "c", "kind": "store", "p_mw": 0.0},
    ],
    "branches": [
        {"id": "ab", "from_bus": "a", "to_bus": "b", "p_from_mw": 2.1, "p_to_mw": -2.0},
        {"id": "cb", "from_bus": "c", "to_bus": "b", "p_from_mw": -0.5, "p_to_mw": 0.52},
    ],
}


def write_flow(folder: Path, flow: object) -> Path:
    path = folder / "flow.json"
    path.write_text(flow if isinstance(flow, str) else json.dumps(flow), encoding="utf-8")
    return path


def flow_with(path: str, value: object) -> dict[str, Any]:
    """Return the flow with one value replaced; `sources.1.p_mw` addresses the second source."""
    flow = copy.deepcopy(FLOW)
    *parents, last = path.split(".")
    container: Any = flow
    for step in parents:
        container = container[int(step) if step.isdigit() else step]
    if value is KeyError:
        del container[last]
    else:
        container[int(last) if last.isdigit() else last] = value
    return flow


def test_a_file_as_documented(tmp_path: Path) -> None:
    traceable = read_solved_flow(write_flow(tmp_path, FLOW))
    network = traceable.flow.network
    assert network.source_kind.tolist() == [
        SourceKind.IMPORT,
        SourceKind.GENERATION,
        SourceKind.STORE,
    ]
    assert network.load_ids == ("a", "b", "c", "grid", "battery")
    assert network.load_kind[3:].tolist() == [LoadKind.EXPORT, LoadKind.CHARGING]
    result = trace(traceable.flow, traceable.low_t_per_mwh)
    rho = 0.4 * 2.0 / 2.52
    assert result.bus_t_per_mwh[0] == pytest.approx([0.4, rho, rho], rel=1e-14)


def test_net_of_what_is_behind_the_meter(tmp_path: Path) -> None:
    traceable = read_solved_flow(write_flow(tmp_path, {**FLOW, "meter_policy": "net"}))
    assert traceable.flow.p_source_mw[0].tolist() == [2.1, 0.0, 0.0]
    assert traceable.flow.p_load_mw[0, 1] == pytest.approx(1.48, rel=1e-14)
    result = trace(traceable.flow, traceable.low_t_per_mwh)
    assert result.bus_t_per_mwh[0] == pytest.approx([0.4] * 3, rel=1e-14)


def test_negative_import_is_an_export_and_negative_store_charges(tmp_path: Path) -> None:
    flow = {
        "format": FLOW["format"],
        "buses": [{"id": "a"}],
        "sources": [
            {"id": "grid", "bus": "a", "kind": "import", "p_mw": -1.0},
            {"id": "battery", "bus": "a", "kind": "store", "p_mw": -0.5},
            {"id": "plant", "bus": "a", "p_mw": 1.5, "t_per_mwh": [0.1, 0.2]},
        ],
        "branches": [],
    }
    traceable = read_solved_flow(write_flow(tmp_path, flow))
    assert traceable.flow.p_load_mw[0].tolist() == [0.0, 1.0, 0.5]
    assert traceable.flow.p_source_mw[0].tolist() == [0.0, 0.0, 1.5]
    assert (traceable.low_t_per_mwh[0, 2], traceable.high_t_per_mwh[0, 2]) == (0.1, 0.2)


@pytest.mark.parametrize(
    ("path", "value", "words"),
    [
        ("format", "other", r"flow.json: format: 'other' is not allowed"),
        ("converged", False, "flow.json: converged: is false"),
        ("buses.1.load_mw", -2.0, r"buses\[2\]\.load_mw: -2.0 is not allowed"),
        ("buses.1.load_mw", 1.9, r"flow.json: bus b: inflow minus outflow is \+0.1 MW"),
        ("buses.1.load_mw", float("nan"), r"buses\[2\]\.load_mw: nan is not allowed"),
        ("buses.1.id", "a", r"buses\[2\]\.id: 'a' occurs twice"),
        ("buses", [], "buses: has no bus"),
        ("sources.0.bus", "A", r"sources\[1\]\.bus: 'A' is not a bus"),
        ("sources.0.t_per_mwh", -0.1, r"sources\[1\]\.t_per_mwh: -0.1 is not allowed"),
        ("sources.0.t_per_mwh", 400, r"sources\[1\]\.t_per_mwh: 400 is not allowed"),
        ("sources.0.t_per_mwh", [0.5, 0.4], r"sources\[1\]\.t_per_mwh: \[0.5, 0.4\] is not"),
        ("sources.0.t_per_mwh", KeyError, r"sources\[1\]\.t_per_mwh: none of t_per_mwh, tech"),
        ("sources.0.technology", "coal", r"sources\[1\]\.technology: 2 of t_per_mwh, tech"),
        ("sources.0.behind_meter", True, r"sources\[1\]\.behind_meter: applies only"),
        ("sources.1.p_mw", -0.5, r"sources\[2\]\.p_mw: -0.5 is not allowed"),
        ("sources.1.p_mw", KeyError, r"sources\[2\]\.p_mw: is missing"),
        ("sources.1.technology", "solar", r"sources\[2\]\.technology: 'solar' is not"),
        ("sources.1.extra", 1, r"sources\[2\]\.extra: is not a known key"),
        ("branches.0.to_bus", "z", r"branches\[1\]\.to_bus: 'z' is not a bus"),
        ("branches.0.p_from_mw", True, r"branches\[1\]\.p_from_mw: true is not allowed"),
        ("branches.0.p_to_mw", 1e9, r"branches\[1\]\.p_to_mw: 1000000000.0 is not allowed"),
        ("branches.1.id", "ab", r"branches\[2\]\.id: 'ab' occurs twice"),
        ("meter_policy", "nett", "meter_policy: 'nett' is not allowed"),
    ],
)
def test_errors_name_the_key(tmp_path: Path, path: str, value: object, words: str) -> None:
    with pytest.raises(InputError, match=words):
        read_solved_flow(write_flow(tmp_path, flow_with(path, value)))


@pytest.mark.parametrize(
    ("curve", "words"),
    [
        ({"a": 0.001, "b": 0.1}, r"sources\[2\]\.curve\.c: is missing"),
        ({"a": 0.001, "b": 0.1, "c": 0.0, "mu": 1.5}, r"curve\.mu: 1.5 is not allowed"),
        ({"a": 0.001, "b": 0.1, "c": 4.0}, r"sources\[2\]\.curve: gives 28\.\d+ t/MWh"),
    ],
)
def test_invalid_curves_are_rejected(tmp_path: Path, curve: dict[str, float], words: str) -> None:
    flow = flow_with("sources.1.technology", KeyError)
    flow["sources"][1]["curve"] = curve
    with pytest.raises(InputError, match=words):
        read_solved_flow(write_flow(tmp_path, flow))


@pytest.mark.parametrize("text", ["{", "[1]", '{"buses": ' + "[" * 100_000])
def test_no_json_object(tmp_path: Path, text: str) -> None:
    with pytest.raises(InputError, match=r"flow\.json: "):
        read_solved_flow(write_flow(tmp_path, text))
    with pytest.raises(InputError, match="cannot be read"):
        read_solved_flow(tmp_path / "nothing.json")


def grid_folder(folder: Path) -> Path:
    """Write a 400 V network with two buses joined by a switch and one behind an open switch."""
    tables = {
        "buses": "bus,vn_kv\na,0.4\nb,0.4\nb2,0.4\nfar,0.4\n",
        "lines": "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km\n"
        "ab,a,b,0.1,0.2,0.08\nout,b,far,0.1,0.2,0.08\n",
        "switches": "switch,bus,element_kind,element,state\ns,b,bus,b2,closed\nt,b,line,out,open\n",
        "external_grids": "external_grid,bus\ngrid,a\n",
        "loads": "load,bus,p_w\nhome,b,5000\nshop,b2,3000\n",
        "generators": "generator,bus,p_w\npv,b2,4000\n",
        "shunts": "shunt,bus,p_w\niron,b,100\n",
    }
    for name, text in tables.items():
        (folder / f"{name}.csv").write_text(text, encoding="utf-8")
    return folder


def test_a_power_flow_becomes_a_flow_to_trace(tmp_path: Path) -> None:
    """Switched buses merge, shunts count as losses, and de-energised buses have no intensity."""
    network = load_network(f"csv:{grid_folder(tmp_path)}", Path())
    flow = power_flow(network, *nominal_load(network))
    traceable = solve_nominal(network)
    assert traceable.network.bus_ids == ("a", "b", "far")
    assert node_indices(flow).tolist() == [0, 1, 1, 2]
    assert traceable.network.source_ids == ("grid", "pv")
    assert traceable.network.load_ids == ("a", "b", "b2", "far", "export:grid", "shunt:iron")
    result = trace(traceable, np.array([0.4, 0.0]))
    grid_mw = traceable.p_source_mw[0, 0]
    arrives = -traceable.p_to_mw[0, 0]
    rho = 0.4 * arrives / (arrives + 0.004)
    assert result.bus_t_per_mwh[0, 1] == pytest.approx(rho, rel=1e-9)
    assert np.isnan(result.bus_t_per_mwh[0, 2])
    assert result.load_t_per_h[0, 1:3] == pytest.approx([0.005 * rho, 0.003 * rho], rel=1e-9)
    assert 0.00009 < traceable.p_load_mw[0, -1] < 0.00011
    assert result.residual_t_per_h[0] == pytest.approx(0.0, abs=1e-9 * grid_mw)


def test_net_power_flow_serves_its_own_load_first(tmp_path: Path) -> None:
    network = load_network(f"csv:{grid_folder(tmp_path)}", Path())
    flow = power_flow(network, *nominal_load(network))
    net = solve_nominal(network, MeterPolicy.NET)
    assert net.p_load_mw[0, 2] == 0.0
    assert net.p_source_mw[0, 1] == pytest.approx(0.001, rel=1e-12)
    alone = flow_to_trace(network, flow)
    assert alone.p_source_mw[0].tolist() == pytest.approx(net.p_source_mw[0].tolist(), rel=1e-12)


def test_voltage_dependent_generator_uses_the_solved_voltage(tmp_path: Path) -> None:
    network = load_network(f"csv:{grid_folder(tmp_path)}", Path())
    resistive = VoltageShares(impedance=1.0)
    loads = tuple(replace(load, p_shares=resistive) for load in network.loads)
    network = replace(network, loads=loads)
    flow = power_flow(network, *nominal_load(network))
    traceable = solve_nominal(network)
    square = flow.vm_pu[0, 2] ** 2
    assert square < 0.9999
    assert traceable.p_source_mw[0, 1] == pytest.approx(0.004 * square, rel=1e-12)
    assert traceable.p_load_mw[0, 1:3] == pytest.approx([0.005 * square, 0.003 * square], rel=1e-9)


def test_export_is_a_load(tmp_path: Path) -> None:
    network = load_network(f"csv:{grid_folder(tmp_path)}", Path())
    p_w = np.array([[0.0, 1000.0, -9000.0, 0.0]])
    traceable = flow_to_trace(network, power_flow(network, p_w))
    assert traceable.p_source_mw[0, 0] == 0.0
    export = traceable.network.load_ids.index("export:grid")
    assert 0.0075 < traceable.p_load_mw[0, export] < 0.008
    result = trace(traceable, np.array([0.9, 0.03]))
    assert result.bus_t_per_mwh[0, :2] == pytest.approx([0.03, 0.03], rel=1e-12)


@pytest.mark.parametrize("short_circuit_mva", [10_000.0, 1.0])
def test_carbon_is_conserved_for_any_source_impedance(
    tmp_path: Path, short_circuit_mva: float
) -> None:
    """In power-grid-model a source has an impedance, by default that of 10,000 MVA.

    It lowers the voltage and so raises the network's losses. Its own loss is upstream of the bus,
    where the import is measured, so carbon is conserved with or without it.
    """
    ideal = load_network(f"csv:{grid_folder(tmp_path)}", Path())
    (grid,) = ideal.external_grids
    own = replace(grid, short_circuit_mva=short_circuit_mva)
    results = {}
    for name, network in (("ideal", ideal), ("own", replace(ideal, external_grids=(own,)))):
        flow = power_flow(network, *nominal_load(network))
        solved = solve_nominal(network)
        traced = trace(solved, np.array([0.4, 0.0]))
        arrives, loss = traced.flow.p_source_mw.sum(), (traced.flow.p_from_mw + traced.flow.p_to_mw)
        assert arrives == pytest.approx(traced.flow.p_load_mw.sum() + loss.sum(), rel=1e-12)
        assert abs(traced.residual_t_per_h[0]) < 1e-12 * traced.source_t_per_h.sum()
        assert traced.bus_t_per_mwh[0, 0] == pytest.approx(0.4, rel=1e-14)
        results[name] = flow.vm_pu[0, 0], loss.sum()
    # The voltage drop is R P, with an R/X ratio of 0.1 and P = 4 kW.
    r_pu = 0.1 / np.hypot(0.1, 1.0) / short_circuit_mva
    voltage_drop = results["ideal"][0] - results["own"][0]
    assert voltage_drop == pytest.approx(r_pu * 0.004, rel=0.1)
    if short_circuit_mva == 1.0:
        assert results["own"][1] > results["ideal"][1] * (1 + voltage_drop)


def test_power_flows_that_cannot_be_traced(tmp_path: Path) -> None:
    network = load_network(f"csv:{grid_folder(tmp_path)}", Path())
    p_w = np.zeros((2, 4))
    p_w[1, 1] = 1e9
    flow = power_flow(network, p_w)
    with pytest.raises(InputError, match="snapshot 1: the power flow did not converge"):
        flow_to_trace(network, flow)
    good = power_flow(network, np.array([[0.0, 0.0, -500.0, 0.0]]))
    with pytest.raises(InputError, match="snapshot 0: bus b2: feeds in 500 W, more than the 100 W"):
        flow_to_trace(network, good, np.array([[0.0, 0.0, 100.0, 0.0]]))
    with pytest.raises(InputError, match=r"generated_w: allowed: shape \(1, 4\)"):
        flow_to_trace(network, good, np.zeros((1, 3)))


def load_flow_to_trace(
    reference: str, factors: dict[str, tuple[float, float]], policy: MeterPolicy
) -> FlowToTrace:
    """Load the single snapshot that a reference names."""
    (traceable,) = load_flow_series(reference, ReadOptions(policy), Intensities(factors)).parts
    return traceable


def test_factors_by_source_and_by_kind(tmp_path: Path) -> None:
    folder = str(grid_folder(tmp_path))
    low, high = (0.3, 0.3), (0.02, 0.05)
    traceable = load_flow_to_trace(
        folder, {"import": low, "generation": (1.0, 1.0), "generation:b2": high}, MeterPolicy.GROSS
    )
    assert traceable.low_t_per_mwh.tolist() == [[0.3, 0.02]]
    assert traceable.high_t_per_mwh.tolist() == [[0.3, 0.05]]
    with pytest.raises(InputError, match=r"source pv: has no intensity; give it"):
        load_flow_to_trace(folder, {"import": low}, MeterPolicy.GROSS)
    with pytest.raises(InputError, match=r"--factor gird: names no source here; did you mean"):
        load_flow_to_trace(folder, {"gird": low, "import": low}, MeterPolicy.GROSS)
    file = str(write_flow(tmp_path, FLOW))
    assert load_flow_to_trace(file, {"pv": low}, MeterPolicy.GROSS).low_t_per_mwh[0, 1] == 0.3
    with pytest.raises(InputError, match="nowhere: cannot be read"):
        load_flow_to_trace(str(tmp_path / "nowhere"), {}, MeterPolicy.GROSS)


@pytest.mark.parametrize(
    "text", ["import", "=0.4", "a=b=sun", "a=-1", "a=4", "a=0.5..0.4", "a=nan", "a=0..1..2"]
)
def test_invalid_factors_are_rejected(text: str) -> None:
    with pytest.raises(InputError, match=r"--factor "):
        parse_factor(text)


def test_factors_by_technology() -> None:
    assert parse_factor("g=coal") == ("g", (0.76, 0.76))
    assert parse_factor("a=b=0.1") == ("a=b", (0.1, 0.1))


IMPORTS = "start,mg_per_kwh\n2024-03-31T00:00:00+01:00,400000\n2024-03-31T01:00:00+01:00,350000\n"


def test_imports_by_time(tmp_path: Path) -> None:
    """The third hour is written in summer time, but the slots are still one hour apart."""
    path = tmp_path / "imports.csv"
    path.write_text(IMPORTS + "2024-03-31T03:00:00+02:00,300000\n", encoding="utf-8")
    series = read_intensity_series(path)
    assert (series.end_s - series.start_s).tolist() == [3600] * 3
    first = int(series.start_s[0])
    times = [first, first + 3599, first + 3600, first + 3 * 3600 - 1]
    assert series.t_per_mwh(times).tolist() == [0.4, 0.4, 0.35, 0.3]
    for outside in (first - 1, first + 3 * 3600):
        with pytest.raises(InputError, match=r"imports\.csv: has no value at 2024-03-3"):
            series.require_means([outside], 1)
