"""`gridpact.trace` on pandapower's networks in memory: shares, saved results and later edits."""

import copy
import warnings
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import polars as pl
import pytest

import gridpact
from gridpact.core.errors import InputError

with warnings.catch_warnings():
    warnings.simplefilter("ignore")  # pandapower emits deprecation warnings on import.
    pandapower = pytest.importorskip("pandapower")
    networks = pytest.importorskip("pandapower.networks")

pytestmark = pytest.mark.filterwarnings("ignore")

FACTORS = {"import": 0.4, "generation": 0.1}
STANDARD_NETWORKS = [
    *("case9", "case14", "case30", "case33bw", "case39", "case89pegase", "case118", "case300"),
    *("create_cigre_network_hv", "example_multivoltage"),
]


def solve(net: Any, **options: Any) -> Any:
    pandapower.runpp(net, numba=False, **options)
    return net


def list_powers(result: Any) -> dict[str, float]:
    return dict(result.sources.select("source", "p_mw").rows())


@pytest.fixture(scope="module")
def solved_feeder() -> Any:
    """CIGRE's medium-voltage network, with open ties and with one storage unit discharging."""
    net = networks.create_cigre_network_mv("all")
    net.storage.loc[0, "p_mw"] = -0.3
    return solve(net)


@pytest.fixture
def feeder(solved_feeder: Any) -> Any:
    return copy.deepcopy(solved_feeder)


@pytest.mark.parametrize("name", STANDARD_NETWORKS)
def test_shares_add_up_to_each_loads_power_and_intensity(name: str) -> None:
    net = solve(getattr(networks, name)())
    sources = gridpact.trace(net, FACTORS).sources["source"]
    factors = dict(zip(sources, np.random.default_rng(7).random(len(sources)), strict=True))
    result = gridpact.trace(net, factors)
    carbon = pl.col("p_mw") * pl.col("source").replace_strict(factors)
    sums = result.shares.group_by("load").agg(sum_mw=pl.sum("p_mw"), sum_t_per_h=carbon.sum())
    loads = result.loads.filter(pl.col("p_mw") > 1e-9).join(sums, on="load", how="left")
    loads = loads.join(result.buses, on="bus")
    assert loads["p_mw"].sum() >= net.res_load.p_mw.sum() * (1 - 1e-9)
    np.testing.assert_allclose(loads["sum_mw"], loads["p_mw"], rtol=1e-9)
    np.testing.assert_allclose(loads["sum_t_per_h"] / loads["p_mw"], loads["t_per_mwh"], rtol=1e-9)
    assert result.shares["p_mw"].min() > 0.0


@pytest.mark.parametrize("solver", ["runopp", "rundcopp", "distributed slack"])
def test_the_saved_dispatch_is_traced(solver: str) -> None:
    net = networks.case30()
    if solver == "distributed slack":
        net.gen["slack_weight"] = 1.0
        solve(net, distributed_slack=True)
    else:
        getattr(pandapower, solver)(net, numba=False)
    assert (net.res_gen.p_mw - net.gen.p_mw).abs().max() > 0.1
    powers = list_powers(gridpact.trace(net, FACTORS))
    assert [powers[f"gen-{i}"] for i in net.gen.index] == pytest.approx(list(net.res_gen.p_mw))


@pytest.mark.parametrize("meters", ["gross", "net"])
def test_memory_file_and_own_power_flow_agree(feeder: Any, meters: Any, tmp_path: Path) -> None:
    pandapower.to_json(feeder, str(tmp_path / "net.json"))
    saved = gridpact.trace(feeder, FACTORS, meters=meters)
    assert saved.loads.equals(gridpact.trace(tmp_path / "net.json", FACTORS, meters=meters).loads)
    pandapower.toolbox.clear_result_tables(feeder)
    own = gridpact.trace(feeder, FACTORS, meters=meters)
    assert (len(saved.left_out), len(own.left_out)) == (1, 0)
    assert list_powers(own) == pytest.approx(list_powers(saved), abs=1e-6)
    assert own.loads["load"].equals(saved.loads["load"])
    np.testing.assert_allclose(own.loads["t_per_h"], saved.loads["t_per_h"], atol=1e-6)


def test_a_units_factor_precedes_that_of_its_bus_and_its_kind(feeder: Any) -> None:
    """Bus 5 has sgen 2 and 9, and storage 0."""
    for factors, expected in (
        ({}, [0.1, 0.1, 0.1, 0.1]),
        ({"sgen-9": 0.7, "generation:bus-5": 0.2}, [0.1, 0.2, 0.7, 0.2]),
    ):
        sources = gridpact.trace(feeder, FACTORS | factors).sources
        rates = dict(sources.select("source", pl.col("t_per_h") / pl.col("p_mw")).rows())
        units = "sgen-0", "sgen-2", "sgen-9", "storage-0"
        assert [rates[unit] for unit in units] == pytest.approx(expected)
    stored_mw = gridpact.trace(feeder, FACTORS).snapshots["stored_mw"].item()
    assert stored_mw == pytest.approx(feeder.res_storage.p_mw.sum())


@pytest.mark.parametrize(
    ("table", "index", "column", "value"),
    [
        ("load", 3, "scaling", 1.01),
        ("sgen", 0, "p_mw", 0.0),
        ("storage", 0, "p_mw", 0.3),
        ("line", 2, "in_service", False),
        ("bus", 6, "in_service", False),
        ("switch", 1, "closed", True),
        ("switch", 6, "closed", False),
        ("line", 2, "length_km", 0.62),
        ("line", 0, "c_nf_per_km", 100.0),
        ("trafo", 0, "vk_percent", 12.1),
        ("load", 3, "q_mvar", 0.2),
        ("sgen", 0, "q_mvar", 0.01),
        ("ext_grid", 0, "vm_pu", 1.02),
    ],
)
def test_a_network_changed_after_its_results_is_rejected_until_solved_again(
    feeder: Any, table: str, index: int, column: str, value: object
) -> None:
    feeder[table].loc[index, column] = value
    with pytest.raises(InputError) as caught:
        gridpact.trace(feeder, FACTORS)
    assert caught.value.problems[-1].code == "results_outdated"
    consumed_mw = gridpact.trace(solve(feeder), FACTORS).snapshots["consumed_mw"].item()
    assert consumed_mw == pytest.approx(feeder.res_load.p_mw.sum())


SOLVERS = {
    "ac": solve,
    "dc": pandapower.rundcpp,
    "dc after ac": lambda net: pandapower.rundcpp(solve(net)),
    "opf": partial(pandapower.runopp, numba=False),
    "slack": partial(solve, distributed_slack=True),
    "options": partial(
        solve, trafo_model="pi", calculate_voltage_angles=False, enforce_q_lims=True
    ),
}


@pytest.mark.parametrize(
    ("name", "solver", "table", "column", "value"),
    [
        ("case14", "ac", "trafo", "tap_pos", 0),
        ("case14", "ac", "gen", "vm_pu", 1.03),
        ("case14", "ac", "shunt", "step", 0),
        ("case14", "dc", "trafo", "tap_pos", 0),
        ("case14", "dc after ac", "line", "x_ohm_per_km", 9.0),
        ("case14", "opf", "gen", "max_p_mw", 10.0),
        ("case14", "slack", "gen", "p_mw", 41.0),
        ("case14", "slack", "gen", "slack_weight", 2.0),
        ("example_multivoltage", "options", "trafo", "vn_lv_kv", 111.0),
        ("example_multivoltage", "ac", "impedance", "xft_pu", 0.3),
        ("example_multivoltage", "ac", "trafo3w", "in_service", False),
    ],
)
def test_results_of_each_solver_are_traced_only_until_an_element_changes(
    name: str, solver: str, table: str, column: str, value: object
) -> None:
    net = getattr(networks, name)()
    net.gen["slack_weight"] = 1.0
    SOLVERS[solver](net)
    gridpact.trace(net, FACTORS)
    net[table].loc[0, column] = value
    with pytest.raises(InputError) as caught:
        gridpact.trace(net, FACTORS)
    assert caught.value.problems[-1].code == "results_outdated"


def test_unbalanced_results_of_voltage_dependent_loads_are_solved_again(feeder: Any) -> None:
    feeder.load["const_z_p_percent"] = 50.0
    result = gridpact.trace(solve(feeder), FACTORS)
    pandapower.toolbox.clear_result_tables(feeder)
    assert result.loads.equals(gridpact.trace(feeder, FACTORS).loads)
    assert len(result.left_out) == 1


def test_outsourcing_takes_a_network_in_memory(feeder: Any) -> None:
    with pytest.warns(UserWarning, match="left out"):
        job = gridpact.outsource(feeder, FACTORS, providers=["honest"], mode="residual")
    traced_t_per_h = gridpact.trace(feeder, FACTORS).loads["t_per_h"].sum()
    assert job["loads"]["t_per_h"].sum() == pytest.approx(traced_t_per_h)
