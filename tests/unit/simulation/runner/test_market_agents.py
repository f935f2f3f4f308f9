"""A new market needs only a class for its members and a registry entry."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from tests.unit.simulation.runner.small_day import run, scenario_in, with_feeder

from gridpact.core.model import Phase, Profiles, Scenario, Settlement, SlotPrices, TradeCut
from gridpact.core.registry import MARKETS
from gridpact.ledger.rules.genesis import Market
from gridpact.markets.order_book.simulated.households import OrderBookAgents
from gridpact.simulation.reports.markdown import write_markdown
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.runner.market_agents import (
    NOTHING_COMPARED,
    AgentResults,
    AgreedTrades,
    MemberMeter,
    PhysicalFlows,
)
from gridpact.simulation.runner.outbox import Outbox


class Strangers:
    """Members that never trade with each other, so all their energy is exchanged with the grid."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        self.slots, self.outbox = profiles.slots, outbox
        self.meters = [
            MemberMeter(row, member.meter_id) for row, member in enumerate(scenario.members)
        ]
        traded = slice(profiles.history, None)
        self.load_wh, self.pv_wh = profiles.load_wh[:, traded], profiles.pv_wh[:, traded]
        self.metered_wh = self.pv_wh - self.load_wh
        self.substitute_wh = np.zeros_like(self.metered_wh)

    @staticmethod
    def market(scenario: Scenario) -> Market:
        return OrderBookAgents.market(replace(scenario, mechanism="auction"))

    @staticmethod
    def prepare() -> None:
        pass

    def begin_day(self, first: int, end: int) -> None:
        pass

    async def trade(self, index: int) -> AgreedTrades:
        await self.outbox.move(self.slots[index : index + 1], Phase.CLOSED, Phase.CLEARED)
        return AgreedTrades((), ())

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        load: list[int] = self.load_wh[:, index].tolist()
        nothing = [0] * len(load)
        net: list[int] = self.metered_wh[:, index].tolist()
        return PhysicalFlows(
            net, load, int(self.pv_wh[:, index].sum()), nothing, nothing, nothing, 0
        )

    def outcome(self) -> AgentResults:
        return AgentResults("nothing", NOTHING_COMPARED, remarks=("nobody said a word",))


def test_a_new_market_needs_a_class_and_a_registration(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    import_path = f"{__name__}:Strangers"
    registered = MARKETS["auction"]._replace(
        playing=import_path, report="gridpact.simulation.reports.market:MarketReport"
    )
    monkeypatch.setitem(MARKETS, "strangers", registered)
    alone = {"mechanism": "strangers", "sealed_deposit_micro": 0, "settlement": Settlement.FIRM}
    scenario = scenario_in(tmp_path, **alone)
    result = run(with_feeder(scenario, tmp_path, ampere=200), tmp_path).result
    assert result.own == "nothing"
    assert (result.energy_residual_wh, result.money_residual_nano) == (0, 0)
    assert result.grid is not None
    assert all(bill.bill.total_nano == bill.baseline_nano for bill in result.bills)
    write_report(result, tmp_path / "report.html")
    write_markdown(result, tmp_path / "report.md")
    assert "nobody said a word" in (tmp_path / "report.md").read_text(encoding="utf-8")
    summary = run_json(result, None)
    assert (summary["market"], summary["trades"]) == ("strangers", 0)


def test_broken_plugin_market_does_not_affect_other_markets(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    faulty = MARKETS["auction"]._replace(match="nowhere:nothing")
    monkeypatch.setitem(MARKETS, "faulty", faulty)
    result = run(scenario_in(tmp_path), tmp_path).result
    assert run_json(result, None)["trades"] > 0
