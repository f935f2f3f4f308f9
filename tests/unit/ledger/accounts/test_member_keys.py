"""The operator replaces a key in its custody at once, and a member's own key only with approval."""

import pytest
from msgspec.structs import replace
from tests.support.governance import adopt, adopt_policy, changes
from tests.support.ledger_harness import MARKET, OPERATOR, SLOT, TARIFF, Bench, genesis_with
from tests.support.lifecycle_cases import apply, pass_barrier
from tests.support.timetables import TERMS, TIMETABLE, TimedBench

from gridpact.core.model import AccountMode, Phase, Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.accounts.member_keys import KEY_DELAY_S, RequestKey
from gridpact.ledger.days.types import SetMemberKey
from gridpact.ledger.governance.types import KeyChange
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.policy.office import Deputy
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys


def set_key(bench, key_of="new", own=0):
    body = SetMemberKey(MARKET, "ann", bench.keys.pair(key_of)[0], own, 0)
    return bench.write(OPERATOR, Kind.MEMBER_KEY, body)


def request(bench, sender, key_of="new"):
    body = RequestKey(MARKET, "ann", bench.keys.pair(key_of)[0], 0)
    assert apply(bench, bench.write(sender, Kind.REQUEST_KEY, body)) == Verdict.ACCEPTED


def is_replaced(bench, key_of="new", own=0):
    verdict = apply(bench, set_key(bench, key_of, own))
    replaced = bench.party("ann").public_key == bench.keys.pair(key_of)[0]
    assert verdict == (Verdict.ACCEPTED if replaced else Verdict.KEY_FOREIGN)
    return replaced


def join(bench, *, in_custody=False):
    bench.join("ann", mode=AccountMode.POSTPAID)
    if in_custody:
        bench.accept(set_key(bench, "ann"))
    pass_barrier(bench)
    return bench


def test_key_in_custody_is_replaced_until_the_member_takes_it_over():
    bench = join(Bench(), in_custody=True)
    assert is_replaced(bench, "second")
    assert is_replaced(bench, "own", own=1)
    assert not is_replaced(bench)


def test_key_that_the_member_rotated_is_its_own():
    bench = join(Bench(), in_custody=True)
    apply(bench, bench.rotate("ann", "own"))
    assert not is_replaced(bench)


def test_custody_cannot_be_declared_later():
    bench = join(Bench())
    assert apply(bench, set_key(bench, "ann")) == Verdict.KEY_FOREIGN


@pytest.mark.parametrize("approver", ["val-2", "ann"])
def test_own_key_is_replaced_after_a_second_approval_of_the_same_key(approver):
    bench = join(Bench(genesis_with(SimulatedKeys(7))))
    request(bench, OPERATOR)
    request(bench, approver, "another")
    assert not is_replaced(bench)
    request(bench, approver)
    assert is_replaced(bench, own=1)
    assert bench.entry(f"key-requests/ann/{MARKET}") is None


def test_first_validator_cannot_approve_because_the_office_runs_it():
    bench = join(Bench())
    request(bench, "val-1")
    assert not is_replaced(bench)


def test_two_validators_must_approve_once_the_node_of_the_office_has_left():
    bench = join(Bench(genesis_with(SimulatedKeys(7)), engine="pbft"))
    adopt(bench, changes(remove=["val-1"]))
    request(bench, "val-2")
    assert not is_replaced(bench)
    request(bench, "val-3")
    assert is_replaced(bench)


def test_validator_that_the_operator_appointed_cannot_approve():
    bench = join(Bench())
    apply(bench, bench.grant("auditor", Role.VALIDATOR))
    request(bench, "auditor")
    assert not is_replaced(bench)


def close_gates(bench, first, days):
    """Let a market with one slot per day run for some days."""
    for number in range(first, first + days):
        bench.price_day(f"2023-11-{14 + number}", slots=1)
        bench.run_until(SLOT + number * SECONDS_PER_DAY)


@pytest.mark.parametrize("objects", [False, True])
def test_own_key_is_replaced_after_the_delay_unless_the_member_rotates_it(objects):
    terms = replace(TERMS, timetable=replace(TIMETABLE, clearing_s=0))
    bench = join(TimedBench(book_market(MARKET, SECONDS_PER_DAY), terms))
    close_gates(bench, 0, 1)
    request(bench, OPERATOR)
    close_gates(bench, 1, 6)
    assert not is_replaced(bench)
    if objects:
        apply(bench, bench.rotate("ann", "own"))
    close_gates(bench, 7, 1)
    assert is_replaced(bench) != objects


def test_closing_gates_early_does_not_shorten_the_delay():
    bench = join(Bench())
    for start_s in (SLOT, SLOT + KEY_DELAY_S):
        bench.open(first_s=start_s, prices=TARIFF)
    bench.move(Phase.CLOSED)
    request(bench, OPERATOR)
    bench.move(Phase.CLOSED, first_s=SLOT + KEY_DELAY_S)
    assert not is_replaced(bench)


def test_rules_5_replace_keys_in_sharing_markets_only():
    bench = join(Bench(rules=5))
    bench.refuse(set_key(bench), Verdict.UNKNOWN_MARKET)


def test_deputy_cannot_approve_once_it_runs_the_office():
    bench = join(Bench(genesis_with(SimulatedKeys(7)), engine="pbft"))
    key = bench.keys.pair("deputy")[0]
    adopt_policy(bench, deputy=Deputy("val-2", key))
    adopt(bench, changes(keys=[KeyChange(OPERATOR, key)]))
    bench.use_key(OPERATOR, "deputy")
    request(bench, "val-2")
    assert not is_replaced(bench)
    request(bench, "val-3")
    assert is_replaced(bench)
