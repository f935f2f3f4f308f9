"""Max-min fair limits are safe, equal where connections compete, and no tighter than needed."""

from random import Random

import numpy as np
import pytest
from tests.support.weak_feeder import FEEDER
from tests.unit.energy.grid.small_grids import cable, chain, network

from gridpact.core.model.grid import GridLimits, LimitKind
from gridpact.energy.grid import GridModel, lagging_q_var, load_at_buses, load_network, violations
from gridpact.energy.grid.envelopes import EnvelopeSolver


def solve(grid, buses, wanted_w, power_factor=None, guaranteed_w=500):
    solver = EnvelopeSolver(GridModel(grid), buses, GridLimits(), power_factor)
    return list(solver.solve(wanted_w, guaranteed_w))


def list_violations(grid, buses, power_w, power_factor):
    load_w = load_at_buses(grid, buses, np.array([power_w]).T * (1 if power_factor else -1))
    flow = GridModel(grid).flow(load_w, lagging_q_var(load_w, power_factor or 1))
    return violations(flow, GridLimits())


def test_a_grid_that_carries_the_forecast_gets_no_limit():
    assert solve(chain(3), ["b1", "b2"], [10_000, 10_000]) == []


def test_a_small_plant_leaves_its_share_to_the_large_ones():
    grid, buses = chain(2, max_i_a=20.0), ["b1"] * 3  # 20 A carry 13.9 kW
    (equal,), (uneven,) = (solve(grid, buses, [first, 9000, 30_000]) for first in (9000, 1000))
    assert (equal.kind, equal.element, equal.connections) == (LimitKind.LOADING, "l1", (0, 1, 2))
    assert equal.limit_w == pytest.approx(13_860 / 3, rel=0.015)
    assert uneven.limit_w == pytest.approx(12_860 / 2, rel=0.015)


@pytest.mark.parametrize("power_factor", [None, 0.93])
def test_a_full_cable_does_not_hold_back_the_other_feeders(power_factor):
    lines = [cable("main", "b0", "b1")]
    lines += [
        cable(f"l{n}", "b1", f"b{n}", max_i_a=amps) for n, amps in ((2, 10), (3, 40), (4, 99))
    ]
    weak, strong = solve(network(5, tuple(lines)), ["b2", "b3", "b4"], [40_000] * 3, power_factor)
    assert [(weak.element, weak.connections), (strong.element, strong.connections)] == [
        ("l2", (0,)),
        ("l3", (1,)),
    ]
    assert strong.limit_w == pytest.approx(4 * weak.limit_w, rel=0.02)


@pytest.mark.parametrize("wanted_w", [9000, 10**9])
def test_no_limit_is_below_the_guaranteed_power(wanted_w):
    (envelope,) = solve(chain(2, max_i_a=1.0), ["b1", "b1"], [wanted_w] * 2, 0.93, 2000)
    assert 2000 <= envelope.limit_w < 2030


def test_a_grid_that_collapses_at_the_guaranteed_power_limits_everybody_to_it():
    (envelope,) = solve(chain(2, km=500), ["b1", "b1"], [9000, 0], 0.93, 2000)
    assert envelope == (2000, LimitKind.COLLAPSE, "", (0, 1))


@pytest.mark.parametrize("power_factor", [None, 0.93])
@pytest.mark.parametrize("reference", [f"csv:{FEEDER}", "simbench:1-LV-rural2--0-sw"])
def test_random_forecasts_get_limits_that_are_safe_and_tight(reference, power_factor):
    grid, rng = load_network(reference, FEEDER), Random(1)
    homes = [bus.bus_id for bus in grid.buses if bus.nominal_kv < 1]
    for _ in range(3):
        buses = rng.choices(homes, k=12)
        wanted_w = np.array([rng.choice((0, 2000, 30_000, 200_000)) for _ in buses])
        envelopes = solve(grid, buses, wanted_w, power_factor)
        limits_w = np.full(len(buses), np.inf)
        for envelope in envelopes:
            limits_w[list(envelope.connections)] = envelope.limit_w
        assert envelopes
        assert not list_violations(grid, buses, np.minimum(wanted_w, limits_w), power_factor)
        for envelope in envelopes:
            raised_w = limits_w.copy()
            raised_w[list(envelope.connections)] *= 1.1
            assert list_violations(grid, buses, np.minimum(wanted_w, raised_w), power_factor)
