"""Deferred transactions apply at the next barrier in an order independent of their arrival."""

from itertools import permutations

from tests.support.carbon_harness import ANN, BOB, SLOTS, fresh, settle, statement
from tests.support.ledger_harness import (
    AUDITOR,
    LENGTH_S,
    METERING,
    OPERATOR,
    PRICES,
    SLOT,
    UNIT,
    Bench,
    Signed,
)

from gridpact.core.codec import sha256
from gridpact.core.model import Phase, Role, Verdict
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel import Event
from gridpact.ledger.rules.keys import claim_key
from gridpact.ledger.rules.transactions import Claim, CloseAccount, Kind


def test_every_deferred_type_has_a_distinct_rank() -> None:
    assert set(KINDS) == set(Kind)
    waiting = {kind: rule.rank for kind, rule in KINDS.items() if rule.effect is not None}
    assert len(set(waiting.values())) == len(waiting)
    released = [26, 39, 40, 20, 1, 2, 3, 4, 11, 10, 5]
    in_order = sorted(waiting, key=waiting.__getitem__)
    assert [kind for kind in in_order if kind in released] == released


def test_claims_apply_by_kind_then_time_then_id() -> None:
    """Types are ranked by dependency; for example, a meter needs its owner."""
    told = set()
    for arrival in permutations(range(4)):
        bench = Bench()
        bench.join("ann", deposit_nano=UNIT)
        bench.open()
        by_sender: list[list[Signed]] = [
            [
                bench.deposit("ann", 1, submitted_ms=1),
                bench.grant(AUDITOR, Role.ISSUER, submitted_ms=8),
                bench.meter("ann", "ann.a", submitted_ms=7),
                bench.register("bob", submitted_ms=6),
                bench.meter("ann", "ann.b", submitted_ms=2),
            ],
            [bench.withdraw("ann", 5, submitted_ms=9), bench.withdraw("ann", 6, submitted_ms=4)],
            [bench.tariff(first_s=SLOT + LENGTH_S, submitted_ms=99)],
            [bench.rotate(METERING, "other", submitted_ms=3)],
        ]
        bench.accept(*(sent for i in arrival for sent in by_sender[i]))
        bench.move(Phase.CLOSED)
        assert bench.result is not None
        assert bench.result.events == [
            Event("claim/prices/2", 0),
            Event("claim/operator/8", 0),  # participant, then meters, 2 ms before 7 ms
            Event("claim/operator/9", 0),
            Event("claim/operator/7", 0),
            Event("claim/operator/6", 0),  # role
            Event("claim/metering/1", 0),  # key
            Event("claim/ann/2", 0),  # withdrawals, 4 ms before 9 ms
            Event("claim/ann/1", 0),
            Event("claim/operator/5", 0),  # deposit
        ]
        told.add(bench.market_root)
    assert len(told) == 1


def test_carbon_parts_precede_totals_and_both_precede_closures() -> None:
    """Rank beats signed time. The slots are not final yet, so Bob's closure is rejected."""
    bench = fresh()
    settle(bench)
    sent = [
        bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("bob", 0)),
        bench.slot_carbon(*SLOTS, submitted_ms=1),
        bench.member_carbon("bob", *BOB, submitted_ms=2),
        bench.member_carbon("ann", *ANN, submitted_ms=3),
    ]
    bench.accept(*sent)
    bench.move(Phase.FINAL, slots=2)
    assert bench.result is not None
    first = bench.party(OPERATOR).nonce - 4
    assert bench.result.events == [
        Event(f"claim/{OPERATOR}/{first + 2}", Verdict.ACCEPTED),
        Event(f"claim/{OPERATOR}/{first + 3}", Verdict.ACCEPTED),
        Event(f"claim/{OPERATOR}/{first + 1}", Verdict.ACCEPTED),
        Event(f"claim/{OPERATOR}/{first}", Verdict.ACCOUNT_IN_USE),
    ]
    assert statement(bench, "bob").lines == 2


def test_barrier_leaves_no_deferred_transaction_pending() -> None:
    bench = Bench()
    bench.accept(bench.deposit("nobody", 1), bench.meter("nobody", "x"), bench.tariff())
    assert len(bench.groups()["claim"]) == 3
    bench.move(Phase.OPEN)
    assert "claim" not in bench.groups()
    assert sorted(bench.events.values()) == [0, Verdict.UNKNOWN_PARTY, Verdict.UNKNOWN_PARTY]


def test_a_claim_without_a_payload_is_salted_with_its_own_id() -> None:
    """Its content is public, but the sealed namespace still requires a salt."""
    bench = Bench()
    transaction = bench.tariff()
    bench.accept(transaction)
    entry = bench.entry(claim_key(PRICES, 1))
    assert entry is not None
    assert entry.salt == sha256(sha256(transaction[0]))
    assert isinstance(entry.value, Claim)
    assert entry.value.payload == b""


def test_deposit_is_available_only_from_the_next_phase() -> None:
    """A withdrawal is escrowed on submission, so a deposit at the same barrier cannot fund it."""
    bench = Bench()
    bench.join("ann", deposit_nano=10)
    bench.open()
    bench.accept(bench.withdraw("ann", 10), bench.deposit("ann", 4))
    bench.refuse(bench.withdraw("ann", 1), Verdict.INSUFFICIENT_FUNDS)
    bench.move(Phase.CLOSED)
    assert bench.account("ann") == (4, 0)
    assert bench.system("bank") == -4
    assert bench.party(OPERATOR).nonce == 6
