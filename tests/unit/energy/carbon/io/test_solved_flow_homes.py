"""Households behind meters become separate nodes, and the rest of the flow is unchanged.

The feeder has three 400 V buses: the grid connection, then `near` and `far` with households.
"""

from pathlib import Path

import numpy as np
import pytest
from tests.unit.energy.grid.small_grids import power_flow

from gridpact.core.errors import InputError
from gridpact.core.model.carbon import LoadKind, SourceKind
from gridpact.core.model.grid import Network, PowerFlow
from gridpact.energy.carbon import trace
from gridpact.energy.carbon.io.solved_flow_grid import flow_to_trace
from gridpact.energy.carbon.io.solved_flow_homes import HomeFlow, HomeNetwork, HomePower
from gridpact.energy.grid import load_network

HOMES = ("ann", "bob", "cyd")
BUSES = ("near", "far", "far")
TABLES = {
    "buses": "bus,vn_kv\nmain,0.4\nnear,0.4\nfar,0.4\n",
    "lines": "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km\n"
    "trunk,main,near,0.1,0.2,0.08\nend,near,far,0.1,0.2,0.08\n",
    "external_grids": "external_grid,bus\ngrid,main\n",
    "shunts": "shunt,bus,p_w\niron,near,100\n",
}


@pytest.fixture
def network(tmp_path: Path) -> Network:
    for name, text in TABLES.items():
        (tmp_path / f"{name}.csv").write_text(text, encoding="utf-8")
    return load_network(f"csv:{tmp_path}", Path())


def power(load: list[float], generated: list[float] | None = None) -> HomePower:
    """Build household powers from values in kW, without storage."""
    given = [np.array(kw) / 1000.0 for kw in (load, generated or [0.0] * 3)]
    return HomePower(*given, np.zeros(3), np.zeros(3))


def solve_flow(network: Network, homes: HomePower) -> PowerFlow:
    """Solve the power flow for the households' metered power."""
    p_w = np.zeros((1, 3))
    for bus, mw in zip(BUSES, homes.import_mw, strict=True):
        p_w[0, ("main", "near", "far").index(bus)] += mw * 1e6
    return power_flow(network, p_w)


def attach_homes(network: Network, homes: HomePower) -> HomeFlow:
    flow = solve_flow(network, homes)
    return HomeNetwork(network, flow, HOMES, BUSES).attach(flow, homes)


def intensities(home_flow: HomeFlow, grid: float, sun: float, store: float = 0.0) -> np.ndarray:
    rho = np.zeros(len(home_flow.flow.network.source_ids))
    rho[home_flow.grids], rho[home_flow.generation], rho[home_flow.discharging] = grid, sun, store
    return rho


SUNNY = power([3.0, 2.0, 1.0], [0.0, 5.0, 0.4])
"""Ann has no PV, Bob generates more than he consumes, and Cyd less."""


def test_column_layout(network: Network) -> None:
    home_flow = attach_homes(network, SUNNY)
    nodes = home_flow.flow.network
    assert nodes.bus_ids == ("main", "near", "far", "home:ann", "home:bob", "home:cyd")
    assert nodes.branch_ids == ("trunk", "end", "meter:ann", "meter:bob", "meter:cyd")
    assert [nodes.bus_ids[i] for i in nodes.from_bus[2:]] == list(BUSES)
    assert [nodes.bus_ids[i] for i in nodes.to_bus[2:]] == [f"home:{home}" for home in HOMES]
    for part, ids, kind in (
        (home_flow.grids, ["grid"], SourceKind.IMPORT),
        (home_flow.generation, [f"generation:{home}" for home in HOMES], SourceKind.GENERATION),
        (home_flow.discharging, [f"storage:{home}" for home in HOMES], SourceKind.STORE),
    ):
        assert list(nodes.source_ids[part]) == ids
        assert set(nodes.source_kind[part]) == {kind}
    for part, ids, kind in (
        (home_flow.load, [f"load:{home}" for home in HOMES], LoadKind.CONSUMPTION),
        (home_flow.charging, [f"storage:{home}" for home in HOMES], LoadKind.CHARGING),
        (home_flow.export, ["export:grid"], LoadKind.EXPORT),
        (home_flow.shunt, ["shunt:iron"], LoadKind.SHUNT),
    ):
        assert list(nodes.load_ids[part]) == ids
        assert set(nodes.load_kind[part]) == {kind}
    at_home = [nodes.bus_ids[i] for i in nodes.load_bus[home_flow.charging]]
    assert at_home == ["home:ann", "home:bob", "home:cyd"]


def test_powers_match_the_households_and_the_power_flow(network: Network) -> None:
    home_flow = attach_homes(network, SUNNY)
    base = flow_to_trace(network, solve_flow(network, SUNNY))
    flow = home_flow.flow
    assert flow.p_load_mw[0, home_flow.load].tolist() == [0.003, 0.002, 0.001]
    assert flow.p_source_mw[0, home_flow.generation].tolist() == [0.0, 0.005, 0.0004]
    assert flow.p_from_mw[0, :2].tolist() == base.p_from_mw[0].tolist()
    assert flow.p_to_mw[0, :2].tolist() == base.p_to_mw[0].tolist()
    assert flow.p_source_mw[0, home_flow.grids] == base.p_source_mw[0, :1]
    assert flow.p_load_mw[0, home_flow.shunt] == base.p_load_mw[0, -1:]
    assert flow.p_from_mw[0, 2:] == pytest.approx([0.003, -0.003, 0.0006])
    assert (flow.p_to_mw[0, 2:] == -flow.p_from_mw[0, 2:]).all(), "meters lose nothing"


def test_carbon_is_conserved(network: Network) -> None:
    """Adding household nodes conserves carbon between sources, loads and losses."""
    home_flow = attach_homes(network, SUNNY)
    result = trace(home_flow.flow, intensities(home_flow, 0.4, 0.04))
    gone = result.load_t_per_h.sum() + result.loss_t_per_h.sum()
    assert gone == pytest.approx(result.source_t_per_h.sum(), rel=1e-9)
    assert result.residual_t_per_h[0] == pytest.approx(0.0, abs=1e-15)


def test_exporting_household_consumes_only_its_own_pv(network: Network) -> None:
    """Bob imports nothing, so his load has exactly the intensity of his PV."""
    home_flow = attach_homes(network, SUNNY)
    result = trace(home_flow.flow, intensities(home_flow, 0.4, 0.04))
    ann, bob, cyd = (
        result.load_t_per_h[0, home_flow.load] / home_flow.flow.p_load_mw[0, home_flow.load]
    )
    assert bob == pytest.approx(0.04, rel=1e-12)
    far = result.bus_t_per_mwh[0, 2]
    assert far == pytest.approx(0.04, rel=1e-12), "all that comes to the far bus is Bob's"
    assert cyd == pytest.approx(0.04, rel=1e-12)
    assert 0.04 < ann < 0.4


def test_importing_household_mixes_pv_and_imports(network: Network) -> None:
    homes = power([3.0, 2.0, 1.0], [0.0, 0.5, 0.0])
    home_flow = attach_homes(network, homes)
    result = trace(home_flow.flow, intensities(home_flow, 0.4, 0.0))
    ann, bob, cyd = (
        result.load_t_per_h[0, home_flow.load] / home_flow.flow.p_load_mw[0, home_flow.load]
    )
    assert ann == pytest.approx(0.4, rel=1e-12)
    assert bob == pytest.approx(0.4 * 1.5 / 2.0, rel=1e-9)
    assert cyd == pytest.approx(0.4, rel=1e-12)


def test_a_market_that_exports(network: Network) -> None:
    home_flow = attach_homes(network, power([0.0, 1.0, 0.0], [0.0, 9.0, 2.0]))
    flow = home_flow.flow
    assert flow.p_source_mw[0, home_flow.grids] == 0.0
    assert 0.009 < flow.p_load_mw[0, home_flow.export][0] < 0.010
    result = trace(flow, intensities(home_flow, 9.9, 0.05))
    exported = result.load_t_per_h[0, home_flow.export] / flow.p_load_mw[0, home_flow.export]
    assert exported == pytest.approx(0.05, rel=1e-12), "exports carry no imported carbon"


def test_storage_charges_at_the_mix_and_discharges_at_its_own_intensity(network: Network) -> None:
    """Ann charges in addition to her load, and Cyd discharges to cover hers."""
    homes = HomePower(
        np.array([0.003, 0.002, 0.001]),
        np.array([0.001, 0.0, 0.0]),
        np.array([0.002, 0.0, 0.0]),
        np.array([0.0, 0.0, 0.001]),
    )
    assert homes.import_mw == pytest.approx([0.004, 0.002, 0.0])
    home_flow = attach_homes(network, homes)
    result = trace(home_flow.flow, intensities(home_flow, 0.4, 0.0, store=0.7))
    mix = 0.4 * 4.0 / 5.0
    assert result.load_t_per_h[0, home_flow.load][0] == pytest.approx(0.003 * mix, rel=1e-9)
    assert result.load_t_per_h[0, home_flow.charging][0] == pytest.approx(0.002 * mix, rel=1e-9)
    assert result.load_t_per_h[0, home_flow.load][2] == pytest.approx(0.001 * 0.7, rel=1e-9)


def test_unconverged_flow_is_rejected(network: Network) -> None:
    homes = power([9_000_000.0, 0.0, 0.0])
    with pytest.raises(InputError, match="did not converge"):
        attach_homes(network, homes)
