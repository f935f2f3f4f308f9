"""Power flow and routing in turn: neither may undo what the other has found."""

from __future__ import annotations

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
"""10.4 kW, then 3.5 kW."""
BESIDE_W = np.array([0.0, 9_000.0, 0.0])
TRADES = [
    # What b2 sells to b0 relieves the wide cable; on the thin one it cancels out with what b2 buys.
    BusTrade("0", "b2", "b0", 6_000, 0),
    BusTrade("1", "b1", "b2", 6_000, 1),
    BusTrade("2", "b0", "b1", 6_000, 2),
]


def passed() -> tuple[DeliverableFlows, float]:
    """What gets through, and the highest loading with it in percent."""
    model, limits = GridModel(STREET), GridLimits()

    def curtailed(left: Sequence[BusTrade]) -> Sequence[DeliverableTrade]:
        rule = CurtailmentRule.PRO_RATA
        return curtail(model, left, BESIDE_W, rule, limits, slot_length_s=HOUR_S).trades

    found = curtail_and_route(
        TRADES, curtailed, Router(STREET, limits, RoutingMethod.GREEDY), HOUR_S
    )
    missing = {each.trade: each.energy_wh for each in found.undelivered}
    load_w = BESIDE_W.copy()
    for trade in TRADES:
        energy_wh = trade.energy_wh - missing.get(trade.made, 0)
        load_w[int(trade.seller_bus[1])] -= energy_wh
        load_w[int(trade.buyer_bus[1])] += energy_wh
    flow = model.flow(load_w[np.newaxis])
    assert (not violations(flow, limits)) == (flow.loading_percent.max() <= 100)
    return found, float(flow.loading_percent.max())


def test_what_routing_takes_is_seen_by_the_power_flow() -> None:
    found, loading_percent = passed()
    assert loading_percent <= 100
    assert {each.trade: each.bound_by for each in found.undelivered} == {
        0: "thin",
        1: "thin",
        2: "wide",
    }
    assert found.queue is not None
    sent = [sum(part.energy_wh for part in each.paths) for each in found.queue.trades]
    left = {each.trade: each.energy_wh for each in found.undelivered}
    assert sent == [trade.energy_wh - left[trade.made] for trade in TRADES]


def test_broken_twin_that_asks_the_power_flow_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(paths, "ROUNDS_MAX", 1)
    assert passed()[1] > 100
