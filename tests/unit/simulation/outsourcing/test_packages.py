"""Substation packages partition the network, and only their recipient can read them."""

from pathlib import Path
from random import Random

import msgspec
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.unit.energy.carbon.flows import random_flow

from gridpact.core.errors import InputError
from gridpact.energy.carbon import trace
from gridpact.energy.carbon.io.solved_flow_grid import solve_nominal
from gridpact.energy.grid import load_network
from gridpact.node import SimulatedKeys
from gridpact.simulation.outsourcing.packages import (
    GridPart,
    decrypt_part,
    encrypt_part,
    join_parts,
    part_of_flow,
    split,
)

KEYS = SimulatedKeys(1)


def built_in() -> GridPart:
    """Return a village network with its loads, plants and source intensities."""
    network = load_network("simbench:1-LV-rural2--0-sw", Path())
    sources = solve_nominal(network).network.source_ids
    return GridPart(network, {name: 0.1 * index for index, name in enumerate(sources)})


@given(st.integers(0, 200), st.integers(1, 9))
def test_all_packages_together_are_the_flow(seed: int, count: int) -> None:
    """Merging changes the order, so elements are compared by ID and by tracing results."""
    flow = random_flow(seed, 12, 8, acyclic=True)
    network = flow.network
    factors = [Random(seed).random() for _ in network.source_ids]
    parts = split(part_of_flow(flow, factors), count)
    assert sorted(bus for part in parts for bus in part.buses) == sorted(network.bus_ids)
    sizes = [len(part.buses) for part in parts]
    assert max(sizes) - min(sizes) <= 1
    again, intensity = join_parts(parts).solve()
    for ids, powers in (
        ("source_ids", "p_source_mw"),
        ("load_ids", "p_load_mw"),
        ("branch_ids", "p_from_mw"),
        ("branch_ids", "p_to_mw"),
    ):
        before = dict(zip(getattr(network, ids), getattr(flow, powers)[0], strict=True))
        after = dict(zip(getattr(again.network, ids), getattr(again, powers)[0], strict=True))
        assert before == after
    expected, actual = trace(flow, np.array([factors])), trace(again, np.array([intensity]))
    loads = dict(zip(network.load_ids, expected.load_t_per_h[0], strict=True))
    for name, carbon in zip(again.network.load_ids, actual.load_t_per_h[0], strict=True):
        assert carbon == pytest.approx(loads[name], rel=1e-9, abs=1e-12)


def test_grid_operator_solves_the_power_flow_of_encrypted_packages() -> None:
    """Packages hold P and Q, resistance and reactance; none of them can be solved alone."""
    whole = built_in()
    parts = split(whole, 3)
    boxes = [encrypt_part(part, KEYS.pair("dso")[0]) for part in parts]
    opened = [decrypt_part(box, *KEYS.pair("dso")) for box in boxes]
    assert opened == parts
    for part in opened:
        assert isinstance(part, GridPart)
        assert any(load.p_w and load.q_var for load in part.network.loads)
        assert any(line.r_ohm_per_km and line.x_ohm_per_km for line in part.network.lines)
    (flow, rates), (expected, factors) = join_parts(opened).solve(), whole.solve()
    assert flow.p_source_mw.sum() == pytest.approx(expected.p_source_mw.sum(), rel=1e-9)
    emitted = trace(flow, np.array([rates])).load_t_per_h.sum()
    assert emitted == pytest.approx(trace(expected, np.array([factors])).load_t_per_h.sum())


def test_a_package_has_its_own_part_and_no_more() -> None:
    whole = built_in()
    parts = split(whole, 3)
    for part in parts:
        assert isinstance(part, GridPart)
        buses = set(part.buses)
        network = part.network
        assert buses.issuperset(load.bus for load in network.loads)
        assert buses.issuperset(line.from_bus for line in network.lines)
        assert set(part.t_per_mwh) <= {
            *(load.load_id for load in network.loads),
            *(grid.external_grid_id for grid in network.external_grids),
        }
    assert sorted(bus for part in parts for bus in part.buses) == sorted(whole.buses)


@pytest.mark.parametrize("count", [0, 13])
def test_as_many_parts_as_buses_at_most(count: int) -> None:
    flow = random_flow(3, 12, 8, acyclic=True)
    with pytest.raises(InputError, match="allowed: 1 to 12"):
        split(part_of_flow(flow, [0.5] * len(flow.network.source_ids)), count)


def test_a_box_opens_for_its_owner_only() -> None:
    flow = random_flow(3, 6, 4, acyclic=True)
    package = part_of_flow(flow, [0.5] * len(flow.network.source_ids))
    box = encrypt_part(package, KEYS.pair("dso")[0])
    assert decrypt_part(box, *KEYS.pair("dso")) == package
    assert msgspec.msgpack.encode(package) not in box
    with pytest.raises(Exception, match="decrypt"):
        decrypt_part(box, *KEYS.pair("eve"))
    with pytest.raises(Exception, match="decrypt"):
        decrypt_part(box[:-1] + bytes([box[-1] ^ 1]), *KEYS.pair("dso"))
