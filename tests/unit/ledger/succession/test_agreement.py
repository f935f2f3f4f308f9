"""The two-phase commit with which a consortium freezes its chain."""

from datetime import date, timedelta

import pytest
from msgspec.structs import replace
from tests.support.governance import (
    admission,
    adopt,
    adopt_policy,
    changes,
    enact,
    read,
    seats,
    vote,
)
from tests.support.ledger_harness import OPERATOR, VALIDATORS, Bench
from tests.support.move_cases import CHANGES, world
from tests.support.timetables import TERMS

from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.governance.types import NO_CHANGES, ProposalStatus, find_proposal
from gridpact.ledger.policy.moves import (
    AGREED_CHAIN,
    PAUSE,
    BeginMove,
    CancelMove,
    ConfirmMove,
    Pause,
    ProposeMove,
)
from gridpact.ledger.policy.office import FOUNDER, POLICY, list_office_validators
from gridpact.ledger.rules.genesis import Succession
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.succession.carry_over import commit_to, compute_root, select_entries
from gridpact.ledger.succession.types import (
    HANDOVER,
    NOTHING,
    CarriedEntries,
    CarriedEntry,
    Handover,
    ImportState,
)

FIRST, SECOND, LAST = VALIDATORS


def begin(bench, *postponed, sender=OPERATOR):
    return bench.write(sender, Kind.BEGIN_MOVE, BeginMove(1, list(postponed)))


def list_carried(bench):
    entries = bench.application.state.entries
    return select_entries(bench.genesis, entries, LEAVES, keeps_market=False, seats=seats(bench))[0]


def pause(bench):
    """Begin the move, and return the right confirmation."""
    bench.accept(begin(bench))
    root = compute_root([(key, bench.entry(key).content()) for key in list_carried(bench)], NOTHING)
    return ConfirmMove(bench.application.height, root, NOTHING, "")


def confirm(bench, name, body):
    return bench.write(name, Kind.CONFIRM_MOVE, body)


def test_only_the_confirmations_of_all_validators_freeze_the_chain():
    bench = world()
    bench.refuse(enact(bench, FIRST, 1, NO_CHANGES), Verdict.PROPOSAL_WRONG)
    body = pause(bench)
    deposit = bench.candidate(*bench.deposit("ann", 1))
    bench.accept(*(confirm(bench, name, body) for name in (FIRST, SECOND, SECOND)))
    assert bench.application.check_tx(deposit) == Verdict.CHAIN_PAUSED
    bench.accept(confirm(bench, LAST, body))
    assert bench.application.check_tx(deposit) == Verdict.CHAIN_FROZEN
    assert bench.value(HANDOVER, Handover).root == body.root
    assert find_proposal(read(bench), 1).outcome == ProposalStatus.ENACTED
    assert not any(entry.salt for entry in bench.application.state.entries.values())


def test_a_cancelled_attempt_leaves_no_confirmation_for_the_next():
    bench = world()
    old = pause(bench)
    bench.accept(confirm(bench, FIRST, old), confirm(bench, SECOND, old))
    bench.accept(bench.write(SECOND, Kind.CANCEL_MOVE, CancelMove(old.height, "")))
    new = pause(bench)
    bench.refuse(confirm(bench, FIRST, old), Verdict.PROPOSAL_CLOSED)
    bench.accept(confirm(bench, LAST, new))
    assert bench.entry(HANDOVER) is None


def test_an_approval_can_be_taken_back_until_the_freeze():
    bench = world()
    body = pause(bench)
    bench.accept(
        confirm(bench, FIRST, body), confirm(bench, SECOND, body), vote(bench, FIRST, 1, 0)
    )
    bench.refuse(confirm(bench, LAST, body), Verdict.APPROVALS_MISSING)
    bench.accept(bench.write(LAST, Kind.CANCEL_MOVE, CancelMove(body.height, "")))
    bench.refuse(begin(bench), Verdict.APPROVALS_MISSING)


def test_the_roots_must_agree_with_each_other_and_with_the_state():
    bench = world()
    right = pause(bench)
    wrong = replace(right, archived=b"\1" * 32)
    bench.accept(confirm(bench, FIRST, wrong), confirm(bench, SECOND, wrong))
    bench.refuse(confirm(bench, LAST, right), Verdict.IMPORT_WRONG)
    bench.refuse(confirm(bench, LAST, wrong), Verdict.IMPORT_WRONG)


@pytest.mark.parametrize("hidden", [{"own_supplier": 1}, {"time_zone": "Asia/Tokyo"}])
def test_a_move_keeps_the_terms_that_voters_do_not_see(hidden):
    bench = world()
    body = ProposeMove(replace(CHANGES, terms=[replace(TERMS, **hidden)]), 0, 60, "")
    bench.refuse(bench.write(FIRST, Kind.PROPOSE_MOVE, body), Verdict.TERMS_WRONG)


def test_each_cometbft_node_needs_its_own_id():
    bench = world(replace(CHANGES, engine="cometbft"))
    body = pause(bench)
    bench.refuse(confirm(bench, FIRST, body), Verdict.SEAT_WRONG)
    bench.accept(confirm(bench, FIRST, replace(body, node_id="a" * 40)))
    bench.refuse(confirm(bench, SECOND, replace(body, node_id="a" * 40)), Verdict.SEAT_WRONG)


def test_a_deferred_transaction_or_a_newcomer_prevents_the_pause():
    bench = world()
    bench.accept(bench.register("bob"))
    bench.refuse(begin(bench), Verdict.NOT_MOVABLE)
    bench = world()
    adopt(bench, changes(admit=[admission(bench, "val-9")]))
    bench.refuse(begin(bench), Verdict.NOT_MOVABLE)


@pytest.mark.parametrize(
    ("days", "drift_s", "is_allowed"),
    [(1, 0, True), (1, 3600, True), (1, 30_000, False), (-1, 0, False), (3, 0, False)],
)
def test_the_office_can_postpone_the_first_day_only_to_tomorrow(days, drift_s, is_allowed):
    bench = world(time_s=TERMS.start_s)
    day = str(date.fromisoformat(TERMS.first_day) + timedelta(days))
    sent = begin(bench, (day, TERMS.start_s + 86_400 * days + drift_s))
    verdict = Verdict.ACCEPTED if is_allowed else Verdict.TERMS_WRONG
    assert bench.told(sent, time_s=TERMS.start_s) == [verdict]
    assert not is_allowed or bench.value(PAUSE, Pause).changes.terms[0].first_day == day


@pytest.mark.parametrize("chain", [AGREED_CHAIN, "community"])
def test_only_an_agreed_successor_imports_the_partners_decisions(chain):
    old = world()
    adopt_policy(old, limit_nano=5)
    adopt(old, changes(remove=[FIRST]))
    pause(old)
    assert {POLICY, FOUNDER, f"party/{FIRST}"} <= set(list_carried(old))
    entries = [CarriedEntry(key, b"", old.entry(key).encoded, []) for key in (FOUNDER, POLICY)]
    link = Succession(NOTHING, compute_root([*map(commit_to, entries)], NOTHING), 1)
    remaining = {name: getattr(old.genesis, name)[1:] for name in ("validators", "seats")}
    new = Bench(replace(old.genesis, chain=chain, succession=link, **remaining))
    body = ImportState("", [], NOTHING)
    sent = new.write(OPERATOR, Kind.IMPORT_STATE, body, CarriedEntries(entries, []))
    if chain == AGREED_CHAIN:
        new.accept(sent)
        assert list_office_validators(new.genesis, read(new)) == [FIRST]
    else:
        new.refuse(sent, Verdict.IMPORT_WRONG)
