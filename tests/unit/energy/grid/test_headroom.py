"""The bound that spares power flows, compared with the power flows themselves."""

from dataclasses import replace

import numpy as np
import pytest
from tests.unit.energy.grid.small_grids import CASES, cable, chain, network

from gridpact.core.model.grid import GridLimits, Network
from gridpact.energy.grid import GridModel, load_at_buses, load_network, violations
from gridpact.energy.grid.headroom import Headroom

REFERENCES = [
    "simbench:1-LV-rural2--0-sw",
    "csv:csv_feeders",
    "pandapower:pandapower_3/net.json",
    "pgm:power_grid_model/input.json",
]
RING = network(3, (cable("a", "b0", "b1"), cable("b", "b1", "b2"), cable("c", "b2", "b0")))
WIDE = GridLimits(vm_min_pu=0.5, vm_max_pu=1.5, loading_max_percent=1e6)


def find_largest_factor(headroom: Headroom, load_va: np.ndarray) -> float:
    """Return the largest multiple of a load that is accepted."""
    low, high = 1e-3, 1e10
    for _ in range(30):
        middle = (low * high) ** 0.5
        low, high = (middle, high) if headroom.is_sufficient(middle * load_va) else (low, middle)
    return low


@pytest.mark.parametrize("limits", [GridLimits(), replace(WIDE, vm_min_pu=0.93), WIDE])
@pytest.mark.parametrize("grid", [*REFERENCES, RING, chain(6)], ids=range(6))
def test_largest_accepted_load_violates_no_limit(grid: str | Network, limits: GridLimits) -> None:
    net = load_network(grid, CASES) if isinstance(grid, str) else grid
    model, rng = GridModel(net), np.random.default_rng(1)
    buses = [bus.bus_id for bus, on in zip(net.buses, model.topology.supplied, strict=True) if on]
    buses += buses[-2:]
    headroom = Headroom(model, buses, limits)
    # Loads of one angle add up, which is the worst case. High powers concentrate them on one bus.
    sizes = rng.random((24, len(buses))) ** rng.choice([1, 30], (24, 1))
    load_va = np.array([size * find_largest_factor(headroom, size) for size in sizes])
    if violations(model.flow(np.zeros((1, len(net.buses)))), limits):
        assert not headroom.is_sufficient(np.zeros(len(buses)))
        return
    assert np.median(load_va.sum(axis=1)) > 1000
    load = (load_va * np.exp(2j * np.pi * np.arange(24) / 24)[:, np.newaxis]).T
    flow = model.flow(load_at_buses(net, buses, load.real), load_at_buses(net, buses, load.imag))
    assert violations(flow, limits) == ()


def test_bound_is_near_the_rating_of_a_cable() -> None:
    headroom = Headroom(GridModel(chain(2)), ["b1"], GridLimits())
    rating_va = 3**0.5 * 400 * 270
    assert 0.85 < find_largest_factor(headroom, np.ones(1)) / rating_va < 1


@pytest.mark.parametrize(
    ("net", "limits"),
    [(chain(2, in_service=False), GridLimits()), (chain(2), GridLimits(vm_min_pu=1.01))],
)
def test_nothing_is_accepted_without_supply_or_headroom(net: Network, limits: GridLimits) -> None:
    assert not Headroom(GridModel(net), ["b1"], limits).is_sufficient(np.zeros(1))
