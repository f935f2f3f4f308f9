"""Days with routing: unchanged bills, a path for every Wh, and curtailment at full branches."""

import sys
from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.energy.grid.small_grids import cable, chain, network
from tests.unit.simulation.runner.small_day import run, scenario_in, with_feeder

from gridpact.core.errors import InputError
from gridpact.core.model import LineKind, RunResult, Scenario, Settlement
from gridpact.core.model.grid import GridLimits
from gridpact.core.model.routes import RoutingMethod
from gridpact.node import audit_ledger
from gridpact.simulation.runner.paths import Router

CROSSED = ("near", "far", "far", "near")
"""Buses of home-0 to home-3, with one PV home at each end of the thin line."""


def routing_scenario(
    folder: Path, method: RoutingMethod | None, ampere: float = 200, buses: tuple[str, ...] = ()
) -> Scenario:
    """The small scenario on its feeder, with routing."""
    scenario = with_feeder(scenario_in(folder), folder, ampere=ampere)
    assert scenario.network is not None
    members = scenario.members
    if buses:
        members = tuple(
            replace(member, bus=bus) for member, bus in zip(members, buses, strict=True)
        )
    network = replace(scenario.network, routing=method)
    return replace(scenario, members=members, network=network)


def sent_wh(result: RunResult) -> dict[int, int]:
    """Return the routed energy by slot start."""
    return {
        slot.slot.start_s: sum(path.energy_wh for path in slot.paths.paths)
        for slot in result.slots
        if slot.paths is not None
    }


def test_routing_changes_nothing_without_congestion(tmp_path: Path) -> None:
    plain = run(routing_scenario(tmp_path / "plain", None), tmp_path / "plain").result
    assert all(slot.paths is None for slot in plain.slots)
    results = {
        method: run(routing_scenario(tmp_path / method.name, method), tmp_path / method.name).result
        for method in RoutingMethod
    }
    for result in results.values():
        totals = [
            [bill.bill.total_nano for bill in run_result.bills] for run_result in (result, plain)
        ]
        assert totals[0] == totals[1]
        traded = {
            slot.slot.start_s: slot.state.traded_wh for slot in result.slots if slot.state.trades
        }
        assert traded
        assert sent_wh(result) == traded
        # The far homes have the PV, and the trunk line leads away from all homes.
        used_paths = {
            path.branches for slot in result.slots if slot.paths for path in slot.paths.paths
        }
        assert used_paths <= {(), ("thin",)}
        assert ("thin",) in used_paths
    hashes = [
        [slot.paths and slot.paths.queue_hash for slot in run_result.slots]
        for run_result in results.values()
    ]
    assert hashes[0] == hashes[1]


def test_unroutable_energy_is_curtailed_and_settled_exactly(tmp_path: Path) -> None:
    """Opposite trades over the thin line cancel out in the power flow, but not as contracts."""
    unrouted, routed = (
        replace(routing_scenario(tmp_path / name, method, 0.5, CROSSED), settlement=Settlement.FIRM)
        for name, method in (("a", None), ("b", RoutingMethod.GREEDY))
    )
    plain, village = run(unrouted, tmp_path / "a").result, run(routed, tmp_path / "b")
    result = village.result
    assert audit_ledger(village.ledger).ok
    assert result.money_residual_nano == 0
    assert result.energy_residual_wh == 0
    cut_wh = {slot.slot.start_s: slot.state.curtailed_wh for slot in result.slots}
    assert sum(cut_wh.values()) > sum(slot.state.curtailed_wh for slot in plain.slots)
    for slot in result.slots:
        assert slot.grid is not None
        assert {cut.bound_by for cut in slot.grid.cuts} <= {"thin"}
        if slot.paths is None:
            continue
        left_wh = {cut.trade: cut.energy_wh - cut.curtailed_wh for cut in slot.grid.cuts}
        for trade, energy_wh in left_wh.items():
            paths = [path for path in slot.paths.paths if path.trade == trade]
            assert sum(path.energy_wh for path in paths) == energy_wh
        towards: dict[str, int] = {}
        for path in slot.paths.paths:
            if path.branches:
                towards[path.buyer] = towards.get(path.buyer, 0) + path.energy_wh
        # 0.5 A at 400 V: 346 W each way, in slots of an hour
        assert max(towards.values(), default=0) <= 346
    lines = [line for bill in result.bills for line in bill.lines]
    undeliverable = [line for line in lines if line.kind == LineKind.UNDELIVERABLE]
    assert sum(line.energy_wh for line in undeliverable) == 2 * sum(cut_wh.values())
    assert {line.amount_nano for line in undeliverable} == {0}


def test_missing_solver_is_reported_before_trading(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "highspy", None)
    ring = network(2, (cable("l1", "b0", "b1"), cable("l2", "b0", "b1")))
    with pytest.raises(InputError, match="greedy"):
        Router(ring, GridLimits(), RoutingMethod.OPTIMAL)
    Router(chain(3), GridLimits(), RoutingMethod.OPTIMAL)
