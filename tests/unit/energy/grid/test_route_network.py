"""Routing graphs: integer capacities, merged busbars, and only energised branches."""

import math
from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.energy.grid.small_grids import cable, chain, network, power_flow

from gridpact.core.errors import InputError
from gridpact.core.model.grid import Switch, SwitchKind
from gridpact.energy.grid import load_network
from gridpact.energy.grid.outages import with_outages
from gridpact.energy.grid.route_network import NUMBER_MAX, route_network


def test_line_capacity_and_loss_follow_rating_and_resistance() -> None:
    (branch,) = route_network(chain(2)).branches
    assert (branch.branch_id, branch.from_busbar, branch.to_busbar) == ("l1", 0, 1)
    assert branch.capacity_w == round(math.sqrt(3) * 400 * 270)
    assert branch.loss_ppm_per_mw == pytest.approx(0.02067 / 0.16 * 1e6, abs=1)
    (half,) = route_network(chain(2), 50.0).branches
    assert half.capacity_w == pytest.approx(branch.capacity_w / 2, abs=1)
    (unknown,) = route_network(chain(2, max_i_a=math.inf)).branches
    assert unknown.capacity_w == NUMBER_MAX


def test_parallel_cables_carry_more_and_lose_less() -> None:
    (single,), (double,) = (route_network(chain(2, parallel=count)).branches for count in (1, 2))
    assert double.capacity_w == pytest.approx(2 * single.capacity_w, abs=1)
    assert double.loss_ppm_per_mw == pytest.approx(single.loss_ppm_per_mw / 2, abs=1)


def test_loss_coefficient_approximates_the_ac_power_flow() -> None:
    village = load_network("simbench:1-LV-rural2--0-sw", Path())
    bus = village.transformers[0].to_bus
    load_w = [[50_000.0 if element.bus_id == bus else 0.0 for element in village.buses]]
    idle_w = [[0.0] * len(village.buses)]
    flow, idle = (power_flow(village, row) for row in (load_w, idle_w))  # type: ignore[arg-type]
    branches = {element.branch_id: element for element in route_network(village).branches}
    unit = branches[village.transformers[0].transformer_id]
    lost_w = float(flow.losses_w[0] - idle.losses_w[0])
    assert 50_000**2 * unit.loss_ppm_per_mw / 1e12 == pytest.approx(lost_w, rel=0.1)


def test_switches_join_busbars_and_open_ends_carry_nothing() -> None:
    lines = (cable("l1", "b0", "b1"), cable("l2", "b1", "b2"), cable("l3", "b2", "b3"))
    switches = (
        Switch("s1", "b0", SwitchKind.BUS, "b1", closed=True),
        Switch("s2", "b2", SwitchKind.LINE, "l3", closed=False),
    )
    graph = route_network(network(4, lines, switches))
    assert graph.busbars == {"b0": 0, "b1": 0, "b2": 2}
    assert [branch.branch_id for branch in graph.branches] == ["l2"]


def test_outage_removes_the_branch_and_its_downstream_buses() -> None:
    graph = route_network(with_outages(chain(4), ["l2"]))
    assert sorted(graph.busbars) == ["b0", "b1"]
    assert [branch.branch_id for branch in graph.branches] == ["l1"]
    with pytest.raises(InputError, match=r"branch l9: does not exist"):
        with_outages(chain(4), ["l2", "l9"])


def test_branches_are_sorted_by_id() -> None:
    net = chain(4)
    reordered = replace(net, lines=net.lines[::-1])
    assert route_network(reordered) == route_network(net)
