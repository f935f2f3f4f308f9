"""Composite scores on a ledger: what the meters do to them, and the delegates that they elect."""

from collections.abc import Mapping

import msgspec
import pytest
from tests.support.bilateral_harness import deal, genesis_of_deals, terms_of
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    OPERATOR,
    SLOT,
    TARIFF,
    UNIT,
    Bench,
    decided_by,
)
from tests.support.request_harness import request, supply

from gridpact.core.model import Phase
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.rules.genesis import PAPER_SCORING, Market
from gridpact.ledger.rules.keys import composite_key, round_energy_key
from gridpact.ledger.rules.transactions import Ballot, CastBallot, CloseAccount, Kind, RaiseRules
from gridpact.ledger.scores.voting import DELEGATED, FIXED
from gridpact.ledger.settlement.composite_score import CompositeParts, RoundEnergy
from gridpact.ledger.succession.carry_over import select_entries
from gridpact.markets.requests.rules import DEFAULT_RULES, request_market
from gridpact.node import SimulatedKeys

SELLERS = ("v1", "v2", "v3", "v4", "v5")
"""The validators, which are members too."""
MEMBERS = (*SELLERS, "ann")
V1_EXCEEDS = {"v1": 1500, "v2": 1000, "v3": 1000, "v4": 1000, "v5": 900, "ann": -5000}
"""Net export in Wh, against contracts of 1 kWh from each seller to Ann."""


def open_bench(rules: int = 6, voting: str = DELEGATED, market: Market | None = None) -> Bench:
    keys = SimulatedKeys(7)
    genesis = decided_by(SELLERS, keys)
    scored = market or msgspec.structs.replace(genesis.markets[0], scores=PAPER_SCORING)
    markets = [scored, *genesis.markets[1:]]
    genesis = msgspec.structs.replace(genesis, markets=markets, voting=voting, app_version=rules)
    bench = Bench(genesis, keys)
    bench.join(*MEMBERS, deposit_nano=100 * UNIT)
    return bench


def meter(bench: Bench, net_wh: Mapping[str, int], start_s: int = SLOT) -> None:
    """Deliver a slot and make it final."""
    bench.walk(Phase.DELIVERED, first_s=start_s)
    for name in MEMBERS:
        wh = net_wh.get(name, 0)
        bench.accept(bench.reading(name, max(0, -wh), max(0, wh), slot_s=start_s))
    bench.walk(Phase.FINAL, first_s=start_s)


def trade(bench: Bench, net_wh: Mapping[str, int], start_s: int = SLOT) -> None:
    """Let each seller in `net_wh` sell 1 kWh to Ann, and meter the slot."""
    sellers = [name for name in SELLERS if name in net_wh]
    bench.accept(*(bench.offer(name, 100_000, 1000, slot_s=start_s) for name in sellers))
    bench.accept(bench.bid("ann", 200_000, 1000 * len(sellers), slot_s=start_s))
    meter(bench, net_wh, start_s)


def open_day(bench: Bench, day: int) -> int:
    start_s = SLOT + day * LENGTH_S
    bench.open(first_s=start_s, prices=msgspec.structs.replace(TARIFF, billing_day=f"day-{day}"))
    return start_s


def scores(bench: Bench) -> dict[str, tuple[float, float]]:
    """Return the points for reputation and amount of each member that has a composite score."""
    keys = {name: composite_key(name, MARKET) for name in MEMBERS}
    parts = {n: bench.value(key, CompositeParts) for n, key in keys.items() if bench.entry(key)}
    return {n: (p.reputation_micro / 10**6, p.amount_micro / 10**6) for n, p in parts.items()}


def left_out(bench: Bench) -> set[str]:
    return set(SELLERS) - dict(bench.application.engine_state.validators).keys()


def test_delivering_too_much_costs_the_seat() -> None:
    bench = open_bench()
    trade(bench, V1_EXCEEDS, open_day(bench, 0))
    assert scores(bench) == {
        "v1": (50, 2.439024),  # 1 - 500/1000; (1000 - 900) / (5000 - 900)
        **dict.fromkeys(("v2", "v3", "v4"), (100, 2.439024)),
        "v5": (90, 0),
        "ann": (100, 100),
    }
    assert left_out(bench) == {"v1"}
    assert not bench.application.state.group(f"round-energy/{MARKET}/day-0")


def test_rules_5_elect_by_the_former_score_until_they_are_raised() -> None:
    bench = open_bench(rules=5)
    trade(bench, V1_EXCEEDS, open_day(bench, 0))
    assert (scores(bench), left_out(bench)) == ({}, {"v5"})
    bench.accept(bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(6, 0)))
    trade(bench, V1_EXCEEDS, open_day(bench, 1))
    assert left_out(bench) == {"v1"}


def test_ballots_count_equally_while_nobody_has_a_score() -> None:
    bench = open_bench()
    start_s = open_day(bench, 0)
    ballot = Ballot(["v2", "v3", "v4", "v5"])
    bench.accept(*(bench.write(name, Kind.BALLOT, CastBallot(), ballot) for name in MEMBERS))
    meter(bench, {}, start_s)
    assert (scores(bench), left_out(bench)) == ({}, {"v1"})


def test_other_voting_policies_keep_no_composite_scores() -> None:
    bench = open_bench(voting=FIXED)
    trade(bench, V1_EXCEEDS, open_day(bench, 0))
    assert scores(bench) == {}


def test_an_order_that_is_partly_filled_is_no_excess() -> None:
    bench = open_bench()
    bench.open()
    bench.accept(bench.offer("v1", 100_000, 4000), bench.bid("ann", 200_000, 1000))
    meter(bench, {"v1": 4000, "ann": -1300})
    assert scores(bench) == {"v1": (100, 100), "ann": (70, 100)}


def test_a_day_without_contracts_keeps_scores_and_an_idle_member_loses_its_own() -> None:
    bench = open_bench()
    trade(bench, V1_EXCEEDS, open_day(bench, 0))
    before = scores(bench)
    meter(bench, {}, open_day(bench, 1))
    assert (scores(bench), left_out(bench)) == (before, {"v1"})
    trade(bench, {"v1": 1000, "ann": -1000}, open_day(bench, 2))
    assert scores(bench) == {"v1": (100, 100), "ann": (100, 100)}


def test_slots_add_up_and_only_finished_days_move_to_another_market() -> None:
    bench = open_bench()
    bench.open(slots=2)

    def select() -> tuple[list[str], list[str]]:
        entries = bench.application.state.entries
        return select_entries(bench.genesis, entries, LEAVES, keeps_market=False)

    trade(bench, {"v1": 1200, "ann": -1000})
    totals = round_energy_key("v1", MARKET, DAY)
    assert bench.value(totals, RoundEnergy) == RoundEnergy(1000, 0, 200)
    assert totals in select()[1]
    trade(bench, {"v1": 800, "ann": -1000}, SLOT + LENGTH_S)
    assert scores(bench)["v1"] == (80, 0)
    assert composite_key("v1", MARKET) in select()[0]


def test_closing_an_account_deletes_its_score() -> None:
    bench = open_bench()
    trade(bench, V1_EXCEEDS, open_day(bench, 0))
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("ann", 0)))
    open_day(bench, 1)
    assert scores(bench).keys() == set(SELLERS)


@pytest.mark.parametrize(("export_wh", "points"), [(2000, 100), (2500, 75), (1500, 75)])
def test_bilateral_contracts_are_compared_with_the_whole_meter(export_wh: int, points: int) -> None:
    bench = open_bench(market=genesis_of_deals(SimulatedKeys(7)).markets[0])
    bench.open(prices=msgspec.structs.replace(TARIFF, retail_micro_per_kwh=750_000))
    for buyer in ("ann", "v2"):
        bench.accept(deal(bench, "v1", terms_of("v1", buyer, 1000, price=300_000)))
    meter(bench, {"v1": export_wh, "ann": -1000, "v2": -1100})
    reputations = {name: reputation for name, (reputation, _) in scores(bench).items()}
    assert reputations == {"v1": points, "ann": 100, "v2": 90}


@pytest.mark.parametrize(("export_wh", "points"), [(1000, 100), (2000, 100), (2500, 75)])
def test_a_supplier_may_export_up_to_its_offer(export_wh: int, points: int) -> None:
    market = request_market(MARKET, LENGTH_S, DEFAULT_RULES)
    bench = open_bench(market=msgspec.structs.replace(market, scores=PAPER_SCORING))
    bench.open()
    bench.accept(request(bench, "ann", 1000))
    bench.move(Phase.CLOSED)
    bench.accept(supply(bench, "v1", 2000, 150_000))
    meter(bench, {"v1": export_wh, "ann": -1100})
    assert scores(bench) == {"v1": (points, 100), "ann": (90, 100)}
