"""On-ledger scores: their updates, the markets that keep them, and derived voting weights."""

import msgspec
import pytest
from tests.support.bilateral_harness import DealBench, deal, genesis_of_deals, terms_of
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    SLOT,
    TARIFF,
    UNIT,
    VALIDATORS,
    Bench,
    genesis_with,
    settled_by,
)

from gridpact.core.errors import InputError
from gridpact.core.model import Phase, Role, Settlement
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_to_json
from gridpact.ledger.rules.genesis import PAPER_SCORING
from gridpact.ledger.rules.keys import VOTING, Rounds, VotingWeights, rounds_key, score_key
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.node import SimulatedKeys


def days_of(share: int, kept_percent: int, days: int) -> list[int]:
    """Return the daily credit, in points, of a seller with 1 / share of the contracted energy."""
    pairs = [(f"s{i}", f"b{i}") for i in range(share)]
    bench = DealBench(*(name for pair in pairs for name in pair))
    daily_points = []
    for day in range(days):
        start_s = SLOT + day * LENGTH_S
        if day:
            prices = msgspec.structs.replace(bench.slot().tariff, billing_day=f"day-{day}")
            bench.open(first_s=start_s, prices=prices)
        for seller, buyer in pairs:
            bench.accept(deal(bench, seller, terms_of(seller, buyer, 1_000), first_s=start_s))
        seen = {name: 1_000 if name[0] == "s" else -1_000 for name in bench.members}
        bench.settle(seen | {"s0": 10 * kept_percent}, first_s=start_s)
        score = bench.score("s0")
        daily_points.append(0 if score is None else score.credit_micro // 10**6)
    assert bench.value(rounds_key(MARKET), Rounds) == Rounds(days)
    return daily_points


def test_credit_rises_with_market_share_and_falls_with_shortfall() -> None:
    """Source: [XIONG23], (14)-(17)."""
    assert days_of(2, 100, 3) == [50, 75, 87]
    assert days_of(2, 0, 2) == [0, 0]


def scored_book(settlement: Settlement, *members: str) -> Bench:
    """Open a slot of an order book whose members have scores."""
    keys = SimulatedKeys(7)
    genesis = settled_by(settlement, genesis_with(keys))
    scored = msgspec.structs.replace(genesis.markets[0], scores=PAPER_SCORING)
    genesis = msgspec.structs.replace(genesis, markets=[scored, *genesis.markets[1:]])
    bench = Bench(genesis, keys)
    bench.join(*members, deposit_nano=10 * UNIT)
    bench.open()
    return bench


@pytest.mark.parametrize("settlement", Settlement)
def test_order_book_scores_follow_metered_delivery(settlement: Settlement) -> None:
    bench = scored_book(settlement, "ann", "bob")
    bench.accept(bench.offer("ann", 100_000, 1_000), bench.bid("bob", 200_000, 1_000))
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.reading("ann", 0, 600), bench.reading("bob", 1_000, 0))
    bench.walk(Phase.FINAL)
    bob = bench.value(score_key("bob", MARKET), ScoreParts)
    assert (bob.credit_micro, bob.volume_micro) == (100_000_000, 100_000_000)
    ann = bench.value(score_key("ann", MARKET), ScoreParts)
    assert (ann.credit_micro, ann.transmissions) == (0, 1)
    assert bench.entry(f"dealt/ann/{MARKET}/{DAY}") is None


@pytest.mark.parametrize("settlement", Settlement)
def test_wash_trading_does_not_change_scores(settlement: Settlement) -> None:
    """Ann and Cem trade 9 kWh back and forth, Dan with himself; Ann delivers nothing to Bob."""
    bench = scored_book(settlement, "ann", "bob", "cem", "dan")
    bench.accept(bench.offer("ann", 100_000, 9_000), bench.bid("cem", 100_000, 9_000))
    bench.walk(Phase.CLEARED)
    bench.move(Phase.OPEN)
    bench.accept(bench.offer("cem", 100_000, 9_000), bench.bid("ann", 100_000, 9_000))
    bench.walk(Phase.CLEARED)
    bench.move(Phase.OPEN)
    bench.accept(bench.offer("ann", 100_000, 1_000), bench.bid("bob", 100_000, 1_000))
    bench.walk(Phase.CLEARED)
    bench.move(Phase.OPEN)
    bench.accept(bench.offer("dan", 100_000, 9_000), bench.bid("dan", 100_000, 9_000))
    bench.walk(Phase.DELIVERED)
    bench.accept(*(bench.reading(name) for name in ("ann", "cem", "dan")))
    bench.accept(bench.reading("bob", 1_000, 0))
    bench.walk(Phase.FINAL)
    scores = {name: bench.value(score_key(name, MARKET), ScoreParts) for name in ("ann", "bob")}
    assert [parts.credit_micro for parts in scores.values()] == [0, 100_000_000]
    assert [bench.entry(score_key(name, MARKET)) for name in ("cem", "dan")] == [None, None]


def test_market_without_score_rules_keeps_no_scores() -> None:
    bench = Bench()
    bench.join("ann", "bob", deposit_nano=10 * UNIT)
    bench.open()
    bench.accept(bench.offer("ann", 100_000, 1_000), bench.bid("bob", 200_000, 1_000))
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.reading("ann", 0, 600), bench.reading("bob", 1_000, 0))
    bench.walk(Phase.FINAL)
    kept = {key.partition("/")[0] for key in bench.application.state.entries}
    assert kept.isdisjoint({"score", "dealt", "rounds"})


def test_voting_weights_follow_validator_scores() -> None:
    keys = SimulatedKeys(7)
    genesis = msgspec.structs.replace(genesis_of_deals(keys), voting="scores")
    bench = Bench(genesis, keys)
    bench.join(*VALIDATORS, deposit_nano=100 * UNIT)
    first, second, third = VALIDATORS
    bench.open(prices=msgspec.structs.replace(TARIFF, retail_micro_per_kwh=750_000))
    assert Role(bench.party(first).roles) == Role.MEMBER | Role.VALIDATOR
    bench.accept(deal(bench, first, terms_of(first, second, 1_000, price=300_000)))
    bench.walk(Phase.DELIVERED)
    bench.accept(
        bench.reading(first, 0, 1_000), bench.reading(second, 500, 0), bench.reading(third)
    )
    bench.walk(Phase.FINAL)
    weights = dict(bench.value(VOTING, VotingWeights).weights)
    assert weights[first] > weights[second] > weights[third] == 20


def test_voting_by_score_needs_a_scored_market() -> None:
    genesis = msgspec.structs.replace(genesis_with(SimulatedKeys(7)), voting="scores")
    with pytest.raises(InputError, match="no market keeps scores; add the register scores"):
        genesis_from_json(genesis_to_json(genesis), "genesis.json")
