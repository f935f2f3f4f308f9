"""The loop isolates duties from each other and sends nothing twice."""

import asyncio
import shutil
import threading
from contextlib import nullcontext

import pytest
from tests.support.node_runs import PATIENT, advance, at, count_verdicts, read_phase
from tests.support.trading_community import found
from tests.support.waiting import run_on_idle_clock

from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, Office
from gridpact.core.errors import InvariantError
from gridpact.core.model import Phase, Role, Verdict
from gridpact.ledger.rules.transactions import Barrier, GrantRole, Kind, MovePhase
from gridpact.node.client.submission import open_embedded
from gridpact.node.client.submitter import Author, Position, Submitter, TransactionRequest
from gridpact.node.rpc import RemoteEngine
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations.clocks import RunningClock, SteppedClock
from gridpact.operations.duty import Assignment, Job, Request, Wake
from gridpact.operations.loop import Loop
from gridpact.operations.standby import STANDBY_S, Standby
from gridpact.operations.view import EntriesView, StateView, read_ledger

GRANT = Request(Kind.GRANT_ROLE, GrantRole("m1", int(Role.AUDITOR), 1, 0), what="appoint m1")
WRONG = Request(Kind.PHASE, MovePhase("elsewhere", 0, Phase.OPEN, 0, 1, 0), what="open elsewhere")


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    return found(tmp_path_factory.mktemp("loop")).folder


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def office_author(folder):
    return Author(OFFICE, unlock_with(folder / KEY).sign)


def roster(folder, duty, role=None):
    assignment = Assignment("extra", office_author(folder), Office.open(folder).market, duty, role)
    return lambda _: [assignment]


def with_engine(folder, work):
    async def run():
        engine = await open_embedded(folder / LEDGER)
        try:
            view = StateView(engine.application.genesis, engine.application.state)
            return await work(engine, lambda: nullcontext(view))
        finally:
            await engine.close()

    return asyncio.run(run())


def is_appointed(view):
    return "m1" in view.holders(Role.AUDITOR)


def test_all_views_show_the_same_state(folder):
    advance(folder, at(1))
    prefixes = ("metering/", "metering/m2", f"slot/{MARKET}/", "party/m", "claim/", "cl")

    def describe(view):
        return [[(key, view.value(key)) for key in view.keys(prefix)] for prefix in prefixes]

    async def describe_live(_, read):
        with read() as view:
            return describe(view)

    with read_ledger(folder / LEDGER) as stored:
        expected = describe(stored)
        assert describe(EntriesView(stored.genesis, dict(stored.store.entries()))) == expected
    assert with_engine(folder, describe_live) == expected
    assert [len(entries) for entries in expected] == [3, 1, 24, 6, 0, 1]


def test_a_duty_that_sees_its_deferred_transaction_sends_it_once(folder):
    def appoint(context):
        if not is_appointed(context.view) and not context.view.pending(Kind.GRANT_ROLE):
            yield GRANT._replace(on_verdict=verdicts.append)

    verdicts = []
    assert advance(folder, at(0, 13), roster(folder, appoint)) == []
    assert verdicts == [Verdict.ACCEPTED]


@pytest.mark.parametrize(
    ("step", "reason"),
    [
        (WRONG, "open elsewhere: rejected with UNKNOWN_MARKET"),
        (GRANT, "appoint m1: it was accepted, but had no effect"),
        (Request(Kind.BARRIER, object()), "extra: "),
        (Job("solve", lambda: 1 / 0), "solve: ZeroDivisionError: division by zero"),
    ],
)
def test_failing_work_is_reported_and_retried_without_flooding_the_ledger(folder, step, reason):
    [failure] = advance(folder, at(1, 2), roster(folder, lambda _: [step]))
    assert failure.what.startswith(reason)
    assert failure.responsible == OFFICE
    assert read_phase(folder, at(1, 2)) == Phase.CLEARED
    assert count_verdicts(folder).total() < 80


@pytest.mark.parametrize("as_job", [False, True])
def test_a_hanging_duty_or_solver_blocks_nothing_else(folder, as_job):
    release, calls = threading.Event(), []

    def hang(*_):
        calls.append(1)
        release.wait()
        return []

    duty = (lambda _: [Job("solve", hang)]) if as_job else hang
    timeouts = PATIENT._replace(**{"job_s" if as_job else "duty_s": 0.5})
    try:
        failures = advance(folder, at(1, 2), roster(folder, duty), timeouts=timeouts)
    finally:
        release.set()
    assert any("no result after 0.5 s" in failure.what for failure in failures)
    assert len(calls) == 1
    assert read_phase(folder, at(1, 2)) == Phase.CLEARED


def test_a_stepped_clock_waits_for_a_job(folder):
    times = []

    def duty(context):
        if not is_appointed(context.view) and not context.view.pending():
            times.append(context.now_s)
            yield Job("solve", lambda: [GRANT])

    assert advance(folder, at(1), roster(folder, duty)) == []
    assert len(set(times)) == 1


def test_a_duty_is_skipped_while_its_party_lacks_the_role(folder):
    assert advance(folder, at(0, 13), roster(folder, lambda _: [WRONG], Role.AUDITOR)) == []


def test_a_strict_loop_raises_on_a_rejection(folder):
    extra = roster(folder, lambda _: [WRONG], Role.OPERATOR)
    with pytest.raises(InvariantError, match="UNKNOWN_MARKET"):
        with_engine(folder, lambda *port: Loop(*port, SteppedClock(0), extra, strict=True).run(0))


def test_an_idle_loop_calls_its_duties_only_when_notified(folder):
    calls = []

    def duty(context):
        calls.append(context.now_s)
        yield Wake(10**6)

    async def work(engine, read):
        loop = Loop(engine, read, RunningClock(lambda: 0), extra)
        task = asyncio.create_task(loop.run())
        for expected in (1, 2):
            for _ in range(1000):
                await asyncio.sleep(0)
            assert len(calls) == expected
            loop.notify()
        task.cancel()

    extra = roster(folder, duty)
    with_engine(folder, work)


@pytest.mark.parametrize(("fails", "rounds"), [(False, 2), (True, 11)])
def test_idle_rounds_are_rare_but_a_clock_that_was_set_is_noticed(folder, fails, rounds):
    calls, times_s = [], [0]

    def duty(context):
        calls.append(context.now_s)
        yield Wake(10**6)
        if fails:
            raise ValueError("broken")

    async def pass_minutes(count):
        for _ in range(count):
            asyncio.get_running_loop().advance(61)
            for _ in range(20):
                await asyncio.sleep(0)

    async def work(read):
        clock = RunningClock(lambda: times_s[-1])
        loop = Loop(None, read, clock, extra, timeouts=PATIENT._replace(idle_s=600))
        task = asyncio.create_task(loop.run())
        await pass_minutes(11)
        assert len(calls) == rounds
        times_s.append(10**6)
        await pass_minutes(1)
        assert calls[rounds:] == [10**6]
        task.cancel()

    extra = roster(folder, duty)
    run_on_idle_clock(work(lambda: read_ledger(folder / LEDGER)))


def test_the_submitter_repeats_a_barrier_but_nothing_planned_on_an_old_state(folder):
    author = office_author(folder)
    grant, barrier = (
        TransactionRequest(author, *item) for item in (GRANT[:3], (Kind.BARRIER, Barrier(0), None))
    )

    async def work(engine, read):
        with read() as view:
            submitter, phase, nonce = Submitter(engine), view.phase, view.party(OFFICE).nonce
            await submitter.submit([grant, barrier])
            again = await submitter.submit([grant], Position(phase, {OFFICE: nonce}))
            assert again == [(Verdict.NONCE_USED, nonce + 1)]
            late = await submitter.submit([barrier], Position(phase, {OFFICE: nonce + 2}))
            assert late == [(Verdict.ACCEPTED, nonce + 4)]
            assert view.phase == phase + 2

    with_engine(folder, work)


def build_phase(what, first_s=0, slots=1):
    return Request(Kind.PHASE, MovePhase(MARKET, 0, Phase.CLOSED, first_s, slots, 0), what=what)


def test_a_standby_leaves_a_backlog_to_an_operator_that_makes_progress():
    standby = Standby("a", is_operator=False)
    for slot in range(10):
        assert standby.compute_wait_s([build_phase("close", slot * 900)], slot * STANDBY_S) > 0
    assert standby.compute_wait_s([build_phase("close", 9 * 900, slots=5)], 100) == 0


def test_a_standby_takes_over_only_work_that_stays_undone():
    standby, late = Standby("a", is_operator=True), 2 * STANDBY_S
    assert standby.compute_wait_s([build_phase("open")], 0) == 0
    standby.stand_by()
    assert standby.compute_wait_s([build_phase("open")], 0) >= STANDBY_S
    assert standby.compute_wait_s([build_phase("close")], late) >= STANDBY_S
    assert standby.compute_wait_s([build_phase("close"), build_phase("clear")], 2 * late) == 0
    assert standby.compute_wait_s([build_phase("settle")], 2 * late) == 0


def test_a_standby_does_not_take_over_because_its_own_round_was_slow():
    standby, work = Standby("a", is_operator=False), [build_phase("settle")]
    assert standby.compute_wait_s(work, 0) > 0
    assert standby.compute_wait_s(work, 100, age_s=99) > 0
    assert standby.compute_wait_s(work, 200, age_s=99) == 0


@pytest.mark.parametrize(("block_s", "expected"), [(0.01, ["block", "round"]), (60, ["round"])])
def test_a_round_waits_for_the_validators_block_unless_it_hangs(folder, block_s, expected):
    events = []

    class BusyValidator(RemoteEngine):
        async def status(self):
            await asyncio.sleep(block_s)
            events.append("block")

    def duty(_):
        events.append("round")
        return ()

    loop = Loop(
        BusyValidator([]),
        lambda: read_ledger(folder / LEDGER),
        SteppedClock(0),
        roster(folder, duty),
        standby=Standby("a", is_operator=True),
        timeouts=PATIENT._replace(receipt_s=0.1),
    )
    run_on_idle_clock(loop.run(0))
    assert events == expected


def test_a_validator_without_the_operator_role_always_waits():
    standby = Standby("a", is_operator=False)
    assert standby.compute_wait_s([build_phase("open")], 0) > 2 * STANDBY_S
    assert standby.compute_wait_s([build_phase("open")], 100) == 0
    assert standby.compute_wait_s([build_phase("close")], 100) > 0


def test_a_request_signed_with_a_replaced_key_is_repeated_at_once_with_the_new_one(folder):
    def appoint(context):
        if not is_appointed(context.view) and not context.view.pending(Kind.GRANT_ROLE):
            yield GRANT._replace(on_verdict=verdicts.append)

    verdicts, [new] = [], roster(folder, appoint)(None)
    old = Assignment(new.name, Author(OFFICE, lambda _: bytes(64)), new.market, appoint)
    assert advance(folder, 0, lambda _: [new if verdicts else old]) == []
    assert verdicts == [Verdict.BAD_SIGNATURE, Verdict.ACCEPTED]
