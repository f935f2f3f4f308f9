"""Penalties after random corrections and late memberships, against the rules in the manual."""

from collections import Counter
from random import Random
from typing import NamedTuple

from msgspec.structs import replace
from tests.support.bargain_harness import bid_of, certify_real
from tests.support.bilateral_harness import deal, set_limits, terms_of
from tests.support.ledger_harness import DAY, MARKET, SLOT
from tests.support.real_market import FEE, FEED_IN, NEXT_PERIOD, RETAIL, RealBench
from tests.support.searches import seeds
from tests.unit.ledger.days.test_penalties import (
    BILATERAL,
    CENT,
    MICROGRID,
    bill_penalties,
    get_record,
)

from gridpact.core.model import Phase
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.scores import scoring
from gridpact.ledger.settlement.score_parts import SCORE_MAX_MICRO
from gridpact.markets.bilateral.rules import DEFAULT_RULES, PENALTIES, JointDefault, Split
from gridpact.markets.microgrid.billing import agreements_of

SELLERS, BUYERS = ("mill", "sun"), ("ada", "ben", "eve")
MEMBERS = sorted(SELLERS + BUYERS)
SELLER, BUYER = 0, 1


class Contract(NamedTuple):
    slot: int
    parties: tuple[str, str]
    energy_wh: int
    losses: tuple[int, int]
    """Damages per kWh that the seller and the buyer would owe."""


class Day:
    """A market's day with random contracts, and a simple model of its penalties."""

    def __init__(self, rng, bench, contracts, credit_micro):
        self.rng, self.bench, self.contracts = rng, bench, contracts
        self.credit_micro = credit_micro
        self.is_bilateral = bench.market.mechanism == "bilateral"
        self.first = {name: self.draw(name) for name in MEMBERS}
        self.estimated = set(rng.sample(MEMBERS, rng.choice([0, 1, 1, 2])))

    def draw(self, name):
        rng, sign = self.rng, 1 if name in SELLERS else -1
        return [
            sign * rng.randrange(rng.choice([1, 3_000, 8_000])) for _ in range(self.bench.slots)
        ]

    def find_missing(self, readings, estimated, absent):
        """Return the missing energy of each contract's sides, if all of this was known in time."""
        valid = [c for c in self.contracts if absent.isdisjoint(c.parties)]
        covered, missing = {}, Counter()
        for name in (*SELLERS, *BUYERS):
            side = SELLER if name in SELLERS else BUYER
            for slot, reading in enumerate(readings[name]):
                own = [c for c in valid if (c.slot, c.parties[side]) == (slot, name)]
                owes_all = self.is_bilateral or side == SELLER
                due = [c.energy_wh if owes_all else covered[c, SELLER] for c in own]
                total = 0 if name in estimated else min(abs(reading), sum(due))
                parts = split_by_largest_remainder(total, due)
                if self.is_bilateral and self.bench.market.rules.split is Split.FIRST:
                    parts = [max(0, min(wh, total - sum(due[:n]))) for n, wh in enumerate(due)]
                for contract, due_wh, part_wh in zip(own, due, parts, strict=True):
                    covered[contract, side] = part_wh
                    if self.estimated.isdisjoint(contract.parties):
                        missing[contract, side] = due_wh - part_wh
        return +missing

    def compute_debts(self, readings, estimated, absent):
        """Return each member's balance of damages, and its fines."""
        first = self.find_missing(self.first, self.estimated, set())
        latest = self.find_missing(readings, estimated, absent)
        left = first & latest
        rules = self.bench.market.rules
        is_netted = self.is_bilateral and rules.penalties.joint_default is JointDefault.FREE
        damages, fines, loss, missing = Counter(), Counter(), Counter(), Counter()
        for (contract, side), wh in left.items():
            debtor, amount = contract.parties[side], wh * contract.losses[side]
            loss[debtor] += amount
            missing[debtor] += wh
            if is_netted:
                amount = max(0, wh - latest[contract, 1 - side]) * contract.losses[side]
            elif self.is_bilateral and first[contract, 1 - side]:
                fines[debtor] += amount
                continue
            damages.update({debtor: -amount, contract.parties[1 - side]: amount})
        counted = [c for c in self.contracts if (absent | self.estimated).isdisjoint(c.parties)]
        scaled = Counter()
        for name, wh in missing.items():
            total = sum(c.energy_wh for c in counted if name in c.parties)
            if self.is_bilateral and 4 * wh > total:
                lost = self.credit_micro - self.credit_micro * (total - wh) // total
                scaled[name] = max(loss[name] * lost // SCORE_MAX_MICRO, -(-loss[name] // 10))
        return damages, fines, scaled

    def compute_penalties(self, readings, estimated, absent, shares):
        """Return each member's balance in cents, given the shares of fines that it first got."""
        _, first_joint, first_fines = self.compute_debts(self.first, self.estimated, set())
        totals, joint, fines = self.compute_debts(readings, estimated, absent)
        fines = joint + (fines & first_fines)
        totals.subtract(fines)
        weights = [0 if name in absent else shares[name] for name in MEMBERS]
        if any(weights):
            pool = shares.total() * fines.total() // (first_joint + first_fines).total()
            totals.update(
                dict(zip(MEMBERS, split_by_largest_remainder(pool, weights), strict=True))
            )
        return {name: amount / CENT for name, amount in totals.items() if amount}


def sign_contracts(rng):
    penalties = replace(PENALTIES, joint_default=rng.choice(list(JointDefault)))
    rules = replace(DEFAULT_RULES, split=rng.choice(list(Split)), penalties=penalties)
    market = replace(BILATERAL, rules=replace(rules, handling_fee_nano=rng.choice([0, CENT])))
    bench = RealBench(*MEMBERS, market=market, slots=2, own_supplier=rng.randrange(2))
    contracts = []
    bench.accept(*(set_limits(bench, name) for name in SELLERS))
    bench.pass_barrier()
    for number in range(rng.randint(3, 7)):
        parties, price = (rng.choice(SELLERS), rng.choice(BUYERS)), rng.randrange(90_000, 270_000)
        energies = [rng.randrange(1, 3_000) for _ in range(bench.slots)]
        terms = terms_of(*parties, *energies, price=price, number=number)
        bench.accept(deal(bench, parties[SELLER], terms, submitted_ms=number))
        losses = RETAIL - FEE - price, price - FEED_IN
        contracts += (Contract(slot, parties, wh, losses) for slot, wh in enumerate(energies))
    return bench, contracts


def bargain(rng):
    bench, contracts, bids = RealBench(*MEMBERS, market=MICROGRID), [], {}
    for name in MEMBERS:
        wh = rng.randrange(1_000, 4_000)
        bids[name] = bid_of([0], [0], [2 * wh]) if name in SELLERS else bid_of([wh], [wh], [0])
        bench.accept(bench.microgrid(name, bids[name]))
    bench.advance(Phase.CLOSED)
    bench.accept(bench.clearing(certify_real(bids)))
    bench.advance(Phase.CLEARED)
    for buyer, agreed in agreements_of(bench.view, MARKET, SLOT).items():
        for flow in agreed.purchases:
            price = max(0, -agreed.transfer_nano // sum(f.energy_wh for f in agreed.purchases))
            losses = max(0, flow.compensation_micro_per_kwh - price), max(0, price - FEED_IN)
            contracts.append(Contract(0, (flow.counterparty, buyer), flow.energy_wh, losses))
    return bench, contracts


@seeds(24, 600)
def test_penalties_follow_the_latest_readings_and_memberships(seed, monkeypatch):
    rng = Random(seed)
    credit_micro = rng.choice([0, rng.randrange(SCORE_MAX_MICRO), SCORE_MAX_MICRO])
    parts = replace(scoring.NEW_MEMBER, credit_micro=credit_micro)
    monkeypatch.setattr(scoring, "NEW_MEMBER", parts)
    day = Day(rng, *(sign_contracts if seed % 3 else bargain)(rng), credit_micro)
    bench, readings, estimated, absent = day.bench, dict(day.first), set(day.estimated), set()
    bench.deliver(readings, estimated=estimated)
    records = {name: get_record(bench, name) for name in MEMBERS}
    shares = Counter({name: own.charged.share_nano for name, own in records.items() if own})

    def list_balances():
        return [*map(bench.account, MEMBERS), bench.system("fund")]

    def check():
        # Billing also checks that all accounts sum to zero, and that each equals its bills.
        cents = bill_penalties(bench, NEXT_PERIOD)
        assert cents == day.compute_penalties(readings, estimated, absent, shares)
        assert all(bench.account(name) == (0, 0) for name in absent)

    balances = list_balances()
    if rng.randrange(2):
        check()
    for _ in range(6):
        for name in rng.sample(MEMBERS, rng.randint(1, 2)):
            if name in absent:
                absent.remove(name)
                bench.enrol(name)
            elif rng.randrange(3):
                readings[name] = day.draw(name)
                estimated.discard(name)
                bench.import_file({name: readings[name]})
            else:
                absent.add(name)
                bench.enrol(name, **rng.choice([{"until": DAY}, {"since": "2098-01-01"}]))
        check()
    for name in sorted(absent):
        bench.enrol(name)
    for name, values in day.first.items():
        provisional = range(bench.slots) if name in day.estimated else ()
        bench.import_file({name: values}, provisional=provisional)
    readings, estimated, absent = day.first, day.estimated, set()
    check()
    assert list_balances() == balances
