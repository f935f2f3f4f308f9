"""A member that fulfils its contracts gets exactly the agreed amounts; money is conserved.

Method: random rounds run on a ledger, with readings that often deviate from the contracts. The bill
of every member that fulfilled a slot is compared with the contract prices, and fines with the
shares paid out. Another transaction order must give the same root.
"""

from dataclasses import dataclass, field
from random import Random

import msgspec
import pytest
from tests.support.bilateral_harness import PAPER, DealBench, deal, terms_of
from tests.support.ledger_harness import LENGTH_S, SLOT
from tests.support.searches import search, sized

from gridpact.core.model import LineKind, Phase
from gridpact.markets.bilateral.rules import (
    DEFAULT_RULES,
    PAPER_PENALTIES,
    BilateralRules,
    Split,
)
from gridpact.markets.bilateral.terms import ContractTerms

MEMBERS = ("ann", "bob", "cem", "dan", "eve")
SLOTS = 3
FINES = (LineKind.FINE, LineKind.FINE_SHARE)
RULES = [
    DEFAULT_RULES,
    msgspec.structs.replace(DEFAULT_RULES, split=Split.PRO_RATA, handling_fee_nano=3),
    msgspec.structs.replace(DEFAULT_RULES, penalties=PAPER_PENALTIES),
]


@dataclass
class Round:
    """The randomly drawn contracts and readings of one billing day."""

    contracts: list[tuple[str, ContractTerms]] = field(default_factory=list)
    """(sender, terms)"""
    metered_wh: list[dict[str, int]] = field(default_factory=list)
    """Net energy of each member in each slot; + is export."""


def draw(chance: Random) -> Round:
    drawn = Round(metered_wh=[dict.fromkeys(MEMBERS, 0) for _ in range(SLOTS)])
    for number in range(chance.randrange(1, 8)):
        seller, buyer = chance.sample(MEMBERS, 2)
        energy_wh = [chance.randrange(1, 3_000) for _ in range(SLOTS)]
        price = chance.randrange(400_001, 710_000)
        terms = terms_of(seller, buyer, *energy_wh, price=price, number=number)
        drawn.contracts.append((chance.choice((seller, buyer)), terms))
        for seen, wh in zip(drawn.metered_wh, energy_wh, strict=True):
            seen[seller] += wh
            seen[buyer] -= wh
    for seen in drawn.metered_wh:
        for name in MEMBERS:
            if chance.random() < 0.4:
                seen[name] = seen[name] * chance.randrange(0, 130) // 100
    return drawn


def play(drawn: Round, rules: BilateralRules, chance: Random) -> DealBench:
    """Run the round with its transactions in a random order."""
    bench = DealBench(*MEMBERS, rules=rules, slots=SLOTS)
    number_of = {id(terms): place for place, (_, terms) in enumerate(drawn.contracts)}
    sent = [
        deal(bench, sender, terms, submitted_ms=number_of[id(terms)])
        for sender, terms in drawn.contracts
    ]
    by_sender: dict[str, list[tuple[bytes, bytes]]] = {name: [] for name in MEMBERS}
    for (sender, _), transaction in zip(drawn.contracts, sent, strict=True):
        by_sender[sender].append(transaction)
    while any(by_sender.values()):  # nonces of one sender stay in order
        bench.accept(by_sender[chance.choice([n for n in MEMBERS if by_sender[n]])].pop(0))
    bench.walk(Phase.DELIVERED, slots=SLOTS)
    for number, seen in enumerate(drawn.metered_wh):
        start_s = SLOT + number * LENGTH_S
        for name in chance.sample(MEMBERS, len(MEMBERS)):
            wh = seen[name]
            bench.accept(bench.reading(name, max(0, -wh), max(0, wh), slot_s=start_s))
    bench.walk(Phase.FINAL, slots=SLOTS)
    return bench


def as_signed_nano(drawn: Round, name: str, number: int) -> int | None:
    """Return a member's expected amount for a slot, or None if it defaulted."""
    mine = [terms for _, terms in drawn.contracts if name in (terms.seller, terms.buyer)]
    sold_wh = sum(terms.energy_wh[number] for terms in mine if terms.seller == name)
    bought_wh = sum(terms.energy_wh[number] for terms in mine if terms.buyer == name)
    seen_wh = drawn.metered_wh[number][name]
    export_wh, import_wh = max(0, seen_wh), max(0, -seen_wh)
    if export_wh < sold_wh or import_wh < bought_wh:
        return None
    total = (export_wh - sold_wh) * PAPER.feed_in_micro_per_kwh
    total -= (import_wh - bought_wh) * PAPER.retail_micro_per_kwh
    for terms in mine:
        price = terms.price_micro_per_kwh
        paid = -price - PAPER.network_fee_micro_per_kwh if terms.buyer == name else price
        total += paid * terms.energy_wh[number]
    return total


@pytest.mark.parametrize("seed", range(8))
def test_fulfilled_contracts_pay_as_agreed_and_fines_are_distributed(seed: int) -> None:
    chance, rules = Random(seed), RULES[seed % len(RULES)]
    drawn = draw(chance)
    bench = play(drawn, rules, chance)
    kept = 0
    for name in MEMBERS:
        assert bench.account(name)[1] == 0, "something is held after the round"
        for number in range(SLOTS):
            whole = as_signed_nano(drawn, name, number)
            if whole is None:
                continue
            kept += 1
            got = sum(
                line.amount_nano
                for line in bench.lines[name]
                if line.slot_start_s == SLOT + number * LENGTH_S
                and line.kind not in (*FINES, LineKind.HANDLING_FEE)
            )
            assert got == whole, f"{name} in slot {number}"
    assert kept
    fines = {name: bench.sum_nano(name, LineKind.FINE) for name in MEMBERS}
    shares = {name: bench.sum_nano(name, LineKind.FINE_SHARE) for name in MEMBERS}
    assert sum(fines.values()) + sum(shares.values()) + bench.system("fund") == 0
    assert all(fines[name] <= 0 <= shares[name] for name in MEMBERS)
    for name in MEMBERS:
        if any(as_signed_nano(drawn, name, number) is None for number in range(SLOTS)):
            assert shares[name] == 0, "who defaulted gets no share"
        else:
            assert fines[name] == 0, "who kept everything pays no fine"


@pytest.mark.parametrize("seed", range(3))
def test_another_order_ends_with_the_same_root(seed: int) -> None:
    drawn = draw(Random(seed))
    roots = {play(drawn, DEFAULT_RULES, Random(order)).market_root for order in range(2)}
    assert len(roots) == 1


@search
def test_no_money_appears_or_vanishes_over_many_rounds() -> None:
    """After each block the bench checks the sum of all accounts, and escrow against debts."""
    chance = Random(200)
    bench = DealBench(*MEMBERS, deposit_nano=10**15)
    for day in range(sized(30, 200)):
        start_s = SLOT + day * LENGTH_S
        if day:
            bench.open(
                first_s=start_s, prices=msgspec.structs.replace(PAPER, billing_day=f"day-{day}")
            )
        for number in range(3):
            seller, buyer = chance.sample(MEMBERS, 2)
            terms = terms_of(seller, buyer, chance.randrange(1, 9_000), number=number)
            bench.accept(deal(bench, seller, terms, first_s=start_s))
        seen = {name: chance.randrange(-9_000, 9_000) for name in MEMBERS}
        bench.settle(seen, first_s=start_s)
    assert all(bench.account(name)[1] == 0 for name in MEMBERS)
    assert any(bench.sum_nano(name, LineKind.FINE_SHARE) for name in MEMBERS)
