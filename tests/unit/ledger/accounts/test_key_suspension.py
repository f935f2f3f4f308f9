"""The operator stops a member's key at once, but cannot use that to take the key over."""

from msgspec.structs import replace
from tests.support.bilateral_harness import DealBench, deal
from tests.support.ledger_harness import MARKET, OPERATOR, Bench, genesis_with
from tests.support.lifecycle_cases import apply, pass_barrier
from tests.support.timetables import TERMS, TIMETABLE, TimedBench
from tests.unit.ledger.accounts.test_member_keys import close_gates, is_replaced, join, request
from tests.unit.markets.bilateral.test_contracts import CONTRACT
from tests.unit.node.written_ledger import WrittenBench

from gridpact.core.model import Phase, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.accounts.key_suspension import SuspendKey
from gridpact.ledger.accounts.member_keys import RequestKey
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.transactions import Kind, RegisterMeter
from gridpact.node import SimulatedKeys, audit_ledger
from gridpact.node.privacy.erasure import remove_closed


def suspend(bench, flag=1, member="ann", sender=OPERATOR):
    return bench.write(sender, Kind.SUSPEND_KEY, SuspendKey(member, flag))


def test_suspended_key_signs_nothing_until_the_operator_lifts_that():
    bench = join(Bench())
    bench.open()
    assert bench.told(suspend(bench), bench.bid("ann", 200_000, 1)) == [0, Verdict.KEY_SUSPENDED]
    bench.refuse(bench.rotate("ann", "thief"), Verdict.KEY_SUSPENDED)
    objection = RequestKey(MARKET, "ann", bench.keys.pair("thief")[0], 0)
    bench.refuse(bench.write("ann", Kind.REQUEST_KEY, objection), Verdict.KEY_SUSPENDED)
    bench.refuse(suspend(bench, 0, sender="ann"), Verdict.ROLE_MISSING)
    bench.accept(suspend(bench, 0), bench.bid("ann", 200_000, 1))
    assert bench.entry("suspension/ann") is None


def test_pending_rotation_is_dropped_for_good():
    bench = join(Bench())
    bench.join("bob")
    pass_barrier(bench)
    bench.accept(bench.rotate("ann", "thief"), bench.rotate("bob", "new"))
    bench.accept(suspend(bench), suspend(bench, 0))
    pass_barrier(bench)
    assert bench.party("ann").public_key == bench.keys.pair("ann")[0]
    assert bench.party("bob").public_key == bench.keys.pair("new")[0]


def test_orders_are_cancelled_while_their_gate_is_open():
    bench = join(Bench())
    bench.open(slots=2)
    closed_s, open_s = sorted(
        int(key.split("/")[2]) for key in bench.application.state.entries if key.startswith("slot/")
    )
    bench.accept(bench.bid("ann", 200_000, 1_000, slot_s=closed_s))
    bench.move(Phase.CLOSED)
    account = bench.account("ann")
    bench.accept(*(bench.bid("ann", 200_000, wh, slot_s=open_s) for wh in (500, 700)))
    bench.accept(suspend(bench))
    assert (len(bench.orders("ann", closed_s)), bench.orders("ann", open_s)) == (1, [])
    assert bench.account("ann") == account


def test_only_a_plain_member_can_be_suspended():
    bench = join(Bench())
    bench.accept(bench.register("val-2"))
    pass_barrier(bench)
    bench.refuse(suspend(bench, member="val-2"), Verdict.KEY_FOREIGN)
    bench.refuse(suspend(bench, member="val-3"), Verdict.UNKNOWN_PARTY)


def test_own_key_still_needs_an_approval_and_the_new_key_is_not_suspended():
    bench = join(Bench(genesis_with(SimulatedKeys(7))))
    bench.accept(suspend(bench))
    request(bench, OPERATOR)
    assert not is_replaced(bench)
    request(bench, "val-2")
    assert is_replaced(bench, own=1)
    bench.use_key("ann", "new")
    assert apply(bench, bench.rotate("ann", "third")) == Verdict.ACCEPTED


def test_delay_does_not_run_while_the_member_cannot_object(monkeypatch):
    monkeypatch.setattr("tests.support.timetables.with_one_seat", lambda genesis: genesis)
    terms = replace(TERMS, timetable=replace(TIMETABLE, clearing_s=0))
    bench = join(TimedBench(book_market(MARKET, SECONDS_PER_DAY), terms))
    close_gates(bench, 0, 1)
    request(bench, OPERATOR)
    bench.accept(suspend(bench))
    close_gates(bench, 1, 7)
    assert not is_replaced(bench)
    bench.accept(suspend(bench, 0))
    close_gates(bench, 8, 6)
    assert not is_replaced(bench)
    close_gates(bench, 14, 1)
    assert is_replaced(bench)


def test_suspended_key_cannot_countersign_a_contract():
    bench = DealBench(version=7)
    bench.accept(suspend(bench, member="bea"))
    assert bench.told(deal(bench, "sol", CONTRACT)) != [Verdict.ACCEPTED]
    bench.accept(suspend(bench, 0, "bea"), deal(bench, "sol", CONTRACT))


def test_new_meter_key_wins_over_a_pending_rotation_of_its_thief():
    bench = join(Bench())
    key = bench.keys.pair("new")[0]
    replacement = RegisterMeter("ann.meter", key, "ann", "ann.meter", 0)
    bench.accept(bench.write(OPERATOR, Kind.REPLACE_METER, replacement))
    bench.accept(bench.rotate("ann.meter", "thief", submitted_ms=9))
    pass_barrier(bench)
    assert bench.party("ann.meter").public_key == key


def test_audit_follows_a_dropped_rotation_after_an_erasure(tmp_path):
    bench = WrittenBench(tmp_path / "ledger")
    bench.join("ann", "bob")
    pass_barrier(bench)
    bench.accept(bench.rotate("ann", "thief"), suspend(bench))
    assert apply(bench, bench.close_account("ann")) == Verdict.ACCEPTED
    assert bench.entry("suspension/ann") is None
    bench.store.close()
    remove_closed(tmp_path / "ledger", "ann")
    assert audit_ledger(tmp_path / "ledger").violations == []
