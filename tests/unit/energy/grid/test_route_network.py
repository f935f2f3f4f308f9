"""Networks as routing sees them: whole watts, busbars, and only branches that carry something."""

from __future__ import annotations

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


def test_a_line_carries_its_rated_current_and_loses_in_its_resistance() -> None:
    (branch,) = route_network(chain(2)).branches
    assert (branch.branch_id, branch.from_busbar, branch.to_busbar) == ("l1", 0, 1)
    assert branch.capacity_w == round(math.sqrt(3) * 400 * 270)
    assert branch.loss_ppm_per_mw == pytest.approx(0.02067 / 0.16 * 1e6, abs=1)
    (half,) = route_network(chain(2), 50.0).branches
    assert half.capacity_w == pytest.approx(branch.capacity_w / 2, abs=1)
    (unknown,) = route_network(chain(2, max_i_a=math.inf)).branches
    assert unknown.capacity_w == NUMBER_MAX


def test_parallel_cables_carry_more_and_lose_less() -> None:
    (one,), (two,) = (route_network(chain(2, parallel=count)).branches for count in (1, 2))
    assert two.capacity_w == pytest.approx(2 * one.capacity_w, abs=1)
    assert two.loss_ppm_per_mw == pytest.approx(one.loss_ppm_per_mw / 2, abs=1)


def test_losses_are_those_of_the_power_flow_but_for_the_voltage() -> None:
    village = load_network("simbench:1-LV-rural2--0-sw", Path())
    bus = village.transformers[0].to_bus
    load_w = [[50_000.0 if each.bus_id == bus else 0.0 for each in village.buses]]
    idle_w = [[0.0] * len(village.buses)]
    flow, idle = (power_flow(village, row) for row in (load_w, idle_w))  # type: ignore[arg-type]
    branches = {each.branch_id: each for each in route_network(village).branches}
    unit = branches[village.transformers[0].transformer_id]
    lost_w = float(flow.losses_w[0] - idle.losses_w[0])
    assert 50_000**2 * unit.loss_ppm_per_mw / 1e12 == pytest.approx(lost_w, rel=0.1)


def test_switches_join_busbars_and_open_ends_carry_nothing() -> None:
    lines = (cable("l1", "b0", "b1"), cable("l2", "b1", "b2"), cable("l3", "b2", "b3"))
    switches = (
        Switch("s1", "b0", SwitchKind.BUS, "b1", closed=True),
        Switch("s2", "b2", SwitchKind.LINE, "l3", closed=False),
    )
    found = route_network(network(4, lines, switches))
    assert found.busbars == {"b0": 0, "b1": 0, "b2": 2}
    assert [branch.branch_id for branch in found.branches] == ["l2"]


def test_an_outage_takes_a_branch_and_what_hangs_on_it() -> None:
    found = route_network(with_outages(chain(4), ["l2"]))
    assert sorted(found.busbars) == ["b0", "b1"]
    assert [branch.branch_id for branch in found.branches] == ["l1"]
    with pytest.raises(InputError, match=r"branch l9: does not exist"):
        with_outages(chain(4), ["l2", "l9"])


def test_branches_stand_in_the_order_of_their_ids() -> None:
    net = chain(4)
    turned = replace(net, lines=net.lines[::-1])
    assert route_network(turned) == route_network(net)
