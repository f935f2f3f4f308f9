"""Alternating power flow and routing: the result must satisfy the limits of both."""

from collections.abc import Sequence

import numpy as np
import pytest
from tests.unit.energy.grid.small_grids import cable, network

from gridpact.core.model.grid import BusTrade, CurtailmentRule, DeliverableTrade, GridLimits
from gridpact.core.model.routes import RoutingMethod
from gridpact.energy.grid import GridModel, curtail, violations
from gridpact.simulation.runner import paths
from gridpact.simulation.runner.paths import DeliverableFlows, Router, curtail_and_route

HOUR_S = 3600
STREET = network(
    3, (cable("wide", "b0", "b1", max_i_a=15.0), cable("thin", "b1", "b2", max_i_a=5.0))
)
"""Line ratings of 10.4 kW and 3.5 kW."""
BESIDE_W = np.array([0.0, 9_000.0, 0.0])
TRADES = [
    # The sale from b2 to b0 relieves the wide cable, and offsets b2's purchase on the thin one.
    BusTrade("0", "b2", "b0", 6_000, 0),
    BusTrade("1", "b1", "b2", 6_000, 1),
    BusTrade("2", "b0", "b1", 6_000, 2),
]


def deliver_trades() -> tuple[DeliverableFlows, float]:
    """Return the deliverable flows and the resulting peak loading in percent."""
    model, limits = GridModel(STREET), GridLimits()

    def curtail_trades(left: Sequence[BusTrade]) -> Sequence[DeliverableTrade]:
        rule = CurtailmentRule.PRO_RATA
        return curtail(model, left, BESIDE_W, rule, limits, slot_length_s=HOUR_S).trades

    flows = curtail_and_route(
        TRADES, curtail_trades, Router(STREET, limits, RoutingMethod.GREEDY), HOUR_S
    )
    missing = {shortfall.trade: shortfall.energy_wh for shortfall in flows.undelivered}
    load_w = BESIDE_W.copy()
    for trade in TRADES:
        energy_wh = trade.energy_wh - missing.get(trade.made, 0)
        load_w[int(trade.seller_bus[1])] -= energy_wh
        load_w[int(trade.buyer_bus[1])] += energy_wh
    flow = model.flow(load_w[np.newaxis])
    assert (not violations(flow, limits)) == (flow.loading_percent.max() <= 100)
    return flows, float(flow.loading_percent.max())


def test_power_flow_is_repeated_after_routing_removes_energy() -> None:
    flows, loading_percent = deliver_trades()
    assert loading_percent <= 100
    assert {entry.trade: entry.bound_by for entry in flows.undelivered} == {
        0: "thin",
        1: "thin",
        2: "wide",
    }
    assert flows.queue is not None
    sent = [sum(part.energy_wh for part in entry.paths) for entry in flows.queue.trades]
    undelivered_wh = {entry.trade: entry.energy_wh for entry in flows.undelivered}
    assert sent == [trade.energy_wh - undelivered_wh[trade.made] for trade in TRADES]


def test_mutant_with_a_single_power_flow_round_overloads_a_line(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(paths, "ROUNDS_MAX", 1)
    assert deliver_trades()[1] > 100
