"""The allowance registry matches a reference model and conserves allowances.

Method: an in-memory ledger and `allowance_model` receive the same valid and invalid transactions
under random policies. After each, the verdicts, holdings and balances must agree, and the bench
checks the audit invariants after every block. Mutants show that these checks can fail. Finally, the
transactions of one phase must give the same root in any interleaving.
"""

from collections.abc import Callable
from dataclasses import replace
from random import Random

import pytest
from hypothesis import Phase as Step
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule, run_state_machine_as_test
from tests.properties.allowance_model import Model
from tests.support.allowance_harness import AUTHORITY, AllowanceBench, allocation
from tests.support.ledger_harness import Bench, Signed
from tests.support.searches import search, seeds, sized

from gridpact.core.model import Side, Verdict
from gridpact.ledger.allowances import cycle_close, transfers
from gridpact.ledger.allowances.types import (
    AllowancesPayload,
    Basis,
    CycleState,
    Emissions,
    Flows,
    SchemeRules,
    TransferAllowances,
)
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.goods import matching
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.transactions import Kind

MEMBERS = ["ann", "bob", "dan"]
MONEY = 10**9
UNIT_UG = 10**6
policies = st.builds(
    SchemeRules,
    unit_ug=st.just(UNIT_UG),
    emissions=st.just(Emissions.STATED),
    threshold=st.sampled_from([0, 0, 3]),
    fine_micro=st.sampled_from([7, 0]),
    fine_price_permille=st.sampled_from([1_500, 0]),
    owed_permille=st.sampled_from([1_000, 500, 0]),
    banked_permille=st.sampled_from([1_000, 300, 0]),
    banked_max=st.sampled_from([2**40, 4]),
    automatic=st.integers(0, 1),
    shared=st.integers(0, 1),
)
members = st.sampled_from(MEMBERS)
numbers = st.integers(1, 12)


DEEDS = (
    *("go on", "go on", "surrender due", "surrender due", "trade", "trade", "surrender", "cancel"),
    *("give", "bid", "offer", "take back", "match", "barrier", "too early or late"),
)


class Registry(RuleBasedStateMachine):
    """A random history of one allowance scheme."""

    @initialize(rules=policies)
    def begin(self, rules: SchemeRules) -> None:
        self.bench = AllowanceBench(*MEMBERS, rules=rules)
        self.model = Model(MEMBERS, rules, MONEY)
        self.open({"ann": 20, "bob": 30, "dan": 5}, 0)

    # A single rule, because Hypothesis disables a random subset of rules in each run.

    @rule(
        deed=st.sampled_from(DEEDS),
        member=members,
        other=members,
        number=numbers,
        price=st.integers(0, 9),
    )
    def act(self, deed: str, member: str, other: str, number: int, price: int) -> None:
        """Perform one action, valid or not, on both the ledger and the model."""
        bench, model = self.bench, self.model
        match deed:
            case "surrender":
                cycle = model.number + (price == 0)
                expected = model.surrender(member, cycle, number)
                self.submit_immediate(bench.surrender(member, number, cycle), expected)
            case "surrender due":
                row = model.rows.get(member, {"due": 0, "surrendered": 0})
                quantity = min(model.free(member), row["due"] - row["surrendered"])
                if quantity > 0:
                    expected = model.surrender(member, model.number, quantity)
                    self.submit_immediate(bench.surrender(member, quantity, model.number), expected)
            case "cancel":
                self.submit_immediate(
                    bench.cancellation(member, number), model.cancel(member, number)
                )
            case "give":
                self.submit_immediate(
                    bench.gift(member, other, number), model.give(member, other, number)
                )
            case "bid" | "offer":
                self.order(member, Side.BID if deed == "bid" else Side.OFFER, price, number)
            case "trade":
                self.order(other, Side.OFFER, price, max(1, min(number, model.free(other))))
                self.order(member, Side.BID, price + 2, number)
                self.match()
            case "take back":
                nonces = [order[4] for order in model.book if order[0] == member]
                nonce = nonces[0] if nonces else number
                expected = model.take_back(member, nonce)
                self.submit_immediate(bench.withdrawal_of(member, nonce), expected)
            case "match":
                self.match()
            case "barrier":
                bench.barrier()
                model.barrier()
                self.compare()
            case "go on":
                self.go_on({name: number * factor for factor, name in enumerate(MEMBERS)})
            case _:
                (self.open, self.verify)[price % 2]({member: number}, 1)
                self.close()

    def order(self, member: str, side: Side, price: int, quantity: int) -> None:
        """Submit a bid or an offer, and compare its verdict with the model's."""
        nonce = self.bench.party(member).nonce + 1
        expected = self.model.order(member, side, price, quantity, nonce)
        self.submit_immediate(self.bench.good(member, side, price, quantity), expected)

    def match(self) -> None:
        """Request a matching at the next barrier."""
        self.bench.accept(self.bench.matching())
        self.model.matchings += 1

    def submit_immediate(self, transaction: Signed, expected: Verdict) -> None:
        """Submit a member's transaction, and compare the verdict and the resulting state."""
        assert self.bench.told(transaction) == [expected]
        self.compare()

    def submit_deferred(self, transaction: Signed, expect: Callable[[], Verdict]) -> None:
        """Submit a deferred transaction, run a barrier, and compare verdict and state."""
        (verdict,) = self.bench.told(transaction)
        self.bench.barrier()
        self.model.barrier()
        expected = expect()
        if verdict == Verdict.ACCEPTED:
            envelope = self.bench.candidate(*transaction).transaction.envelope
            verdict = self.bench.events[f"claim/{envelope.sender}/{envelope.nonce}"]
        assert verdict == expected
        self.compare()

    def go_on(self, of_members: dict[str, int]) -> None:
        """Take the next regular step of the cycle: open, verify or close."""
        if self.model.state == CycleState.CLOSED:
            self.open(of_members, 0)
        elif self.model.state == CycleState.OPEN:
            self.verify(of_members, 777_000)
        else:
            self.close()

    def open(self, parts: dict[str, int], off: int) -> None:
        """Open the next cycle with a budget that exceeds the allocations by `off`."""
        cycle = self.model.number + 1
        allowed = self.model.state == CycleState.CLOSED
        for member, quantity in parts.items():
            told = self.bench.told(self.bench.part(member, quantity, cycle))
            assert told == [Verdict.ACCEPTED if allowed else Verdict.CYCLE_STATE_WRONG]
            if allowed:
                self.model.parts[member] = quantity
        budget = sum(self.model.parts.values()) + off
        day = f"2024-01-{cycle:02}"
        how = allocation(Basis.STATED, budget)
        self.submit_deferred(
            self.bench.opening(how, cycle, day, day), lambda: self.model.open(budget)
        )

    def verify(self, emitted: dict[str, int], each_ug: int) -> None:
        """Report emissions, possibly for only some members, and verify the cycle."""
        if self.model.state == CycleState.OPEN:
            for member, number in emitted.items():
                emitted_ug = number * each_ug
                self.bench.accept(self.bench.emitted(member, emitted_ug, self.model.number))
                self.model.emitted[member] = emitted_ug
        self.submit_deferred(self.bench.verification(self.model.number), self.model.verify)

    def close(self) -> None:
        """Try to close the cycle."""
        self.submit_deferred(self.bench.closing(self.model.number), self.model.close)

    def compare(self) -> None:
        """Assert that all holdings match the model and that allowances are conserved."""
        bench, model = self.bench, self.model
        for member in MEMBERS:
            row = model.rows.get(member)
            assert bench.has_holding(member) == (row is not None)
            held = bench.holding(member)
            actual = {name: getattr(held.flows, name) for name in Flows.__struct_fields__}
            actual |= {
                "locked": held.locked,
                "paid": held.paid_nano,
                "due": held.duty.due,
                "owed": held.duty.owed,
            }
            assert actual == {name: row[name] if row else 0 for name in actual}
            available = bench.value(account_key(member), Account).available_nano
            assert available == model.money[member]
        assert bench.system("fund") == model.fund
        rows = model.rows.values()
        inflow = sum(row["allocated"] + row["carried"] for row in rows)
        accounted = sum(row["held"] + row["surrendered"] + row["cancelled"] for row in rows)
        assert inflow == accounted
        if model.state == CycleState.CLOSED and model.number:
            cycle = bench.cycle(model.number)
            assert cycle.flows.banked == model.banked
            assert cycle.fines_nano == sum(model.fines.values())


LIVES = settings(max_examples=15, stateful_step_count=40)


@search
def test_the_registry_matches_the_model() -> None:
    lives = settings(LIVES, max_examples=sized(6, LIVES.max_examples))
    run_state_machine_as_test(Registry, settings=lives)


MUTANTS = {
    "spends what is on its way": (transfers, "_free", lambda held: held.flows.held),
    "gives and keeps": (transfers, "_move", lambda *_: None),
    "leaves orders in the book": (cycle_close, "empty_book", lambda *_: None),
    "forgets what was banked": (cycle_close, "_carry_over", lambda *_: None),
    "sells an order twice": (matching, "write_orders", lambda *_: None),
    "fines nobody": (cycle_close, "_post_fines", lambda *_: None),
}
"""Mutants, each as (module, function name, faulty replacement)."""


@pytest.mark.parametrize("twin", MUTANTS)
def test_mutants_are_caught(twin: str, monkeypatch: pytest.MonkeyPatch) -> None:
    module, name, wrong = MUTANTS[twin]
    monkeypatch.setattr(module, name, wrong)
    lives = settings(LIVES, phases=[Step.generate], report_multiple_bugs=False)
    with pytest.raises(Exception):  # noqa: B017, PT011 - of the test or of the ledger
        run_state_machine_as_test(Registry, settings=lives)


# Replay


@seeds(1, 2)
def test_a_long_history_replays_to_the_same_root(seed: int) -> None:
    """Run 250 actions under a random policy, then replay them with other block boundaries."""
    chance = Random(seed)
    life = Registry()
    permille = chance.choice([0, 500, 1_000])
    life.begin(SchemeRules(UNIT_UG, Emissions.STATED, 0, 7, 1_500, permille, permille, 2**40, 0, 1))
    for _ in range(250):
        member, other = chance.choices(MEMBERS, k=2)
        deed, number, price = chance.choice(DEEDS), chance.randint(1, 12), chance.randint(0, 9)
        life.act(deed=deed, member=member, other=other, number=number, price=price)
    assert life.model.number >= 5, "several cycles have passed"
    again = Bench(life.bench.genesis, life.bench.keys)
    sent = life.bench.sent
    while sent:
        cut = chance.randint(1, 40)
        again.decide(*sent[:cut])
        sent = sent[cut:]
    assert again.market_root == life.bench.market_root


# Order inside a phase


def phase_of(bench: AllowanceBench) -> dict[str, list[Signed]]:
    """Return each sender's transactions for one phase; some of them are invalid."""
    return {
        "ann": [
            bench.gift("ann", "bob", 3),
            bench.surrender("ann", 9),
            bench.surrender("ann", 4),
            bench.good("ann", Side.BID, 8, 6),
        ],
        "bob": [
            bench.good("bob", Side.OFFER, 5, 4),
            bench.gift("bob", "dan", 9),
            bench.cancellation("bob", 2),
        ],
        "dan": [bench.good("dan", Side.OFFER, 5, 3), bench.surrender("dan", 2)],
        "operator": [bench.matching()],
        AUTHORITY: [bench.closing(), bench.part("dan", 1, 2)],
    }


def run_phase(chance: Random) -> tuple[bytes, dict[str, Verdict]]:
    """Run the phase in a random interleaving, and return the market root and events."""
    bench = AllowanceBench(*MEMBERS)
    bench.accept(bench.opening(allocation(Basis.EQUAL, 30)))
    bench.barrier()
    bench.accept(*(bench.emitted(name, 5 * 10_000_000) for name in MEMBERS), bench.verification())
    bench.barrier()
    queues = phase_of(bench)
    tickets = [sender for sender, queue in queues.items() for _ in queue]
    chance.shuffle(tickets)
    for sender in tickets:
        bench.told(queues[sender].pop(0))
    bench.barrier()
    return bench.market_root, bench.events


def test_transactions_of_different_senders_commute() -> None:
    outcomes = [run_phase(Random(seed)) for seed in range(12)]
    assert all(outcome == outcomes[0] for outcome in outcomes)


def test_a_mutant_with_immediate_transfers_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """In this mutant, arrival order decides whether Bob can spend Ann's transfer."""

    def hasty(call: Call, body: TransferAllowances, payload: AllowancesPayload) -> Verdict:
        verdict = transfers.lock(call.rules, call.draft, call.sender, body.scheme, payload.quantity)
        if verdict != Verdict.ACCEPTED:
            return verdict
        transfers._move(call.draft, call.sender, body.participant, body.scheme, payload.quantity)
        return Verdict.ACCEPTED

    rule = KINDS[Kind.ALLOWANCE_TRANSFER]
    monkeypatch.setitem(KINDS, Kind.ALLOWANCE_TRANSFER, replace(rule, handler=hasty, effect=None))
    outcomes = [run_phase(Random(seed))[0] for seed in range(12)]
    assert len(set(outcomes)) > 1
