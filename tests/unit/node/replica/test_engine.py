"""The engine port of a Raft validator: admission, leadership and rejection."""

import asyncio
from types import SimpleNamespace

import msgspec
import pytest
from structlog.testing import capture_logs
from tests.support import governance
from tests.support.clock import freeze_clock
from tests.support.ledger_harness import SLOT, Bench, Signed
from tests.unit.node.replica.engine_rig import ME, OTHER, THIRD, Rig, Run, turn
from tests.unit.node.replica.ledgers import block_of, execute_block, new_ledger

from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import (
    Judge,
    Judged,
    Overdue,
    ReadReady,
    ReadRequest,
    Reconfigure,
    Refused,
    Restore,
)
from gridpact.core.codec import Wire, encode, sha256
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import OPERATOR, Phase, Verdict
from gridpact.ledger.kernel.blocks import Receipt, header_hash, header_of
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Deposit, Kind, MoneyPayload
from gridpact.node.engine.port import Refusal
from gridpact.node.replica import engine as engine_module
from gridpact.node.replica import proposals, ticks
from gridpact.node.replica.blocks import (
    Block,
    ForwardedTransactions,
    Point,
    ReadIndexRequest,
    ReadIndexResponse,
    proposal_of,
)
from gridpact.node.replica.proposal_checks import ProposalChecks
from gridpact.node.replica.proposals import STALLED_TICKS

# Admission and commit


def test_leader_proposes_admitted_transactions_and_returns_receipts(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        ann, bob = rig.bench.register("ann"), rig.bench.register("bob")
        await rig.submit(ann)
        assert rig.proposed() == [[ann]]
        await rig.submit(bob)
        assert rig.proposed() == [[ann]], "one block at a time"
        waiting = rig.waits(ann, bob)
        rig.decide(rig.proposals()[0][1])
        assert rig.proposed() == [[ann], [bob]]
        rig.decide(rig.proposals()[1][1])
        outcomes = await asyncio.gather(*waiting)
        assert [receipt.verdict for receipt in outcomes] == [Verdict.ACCEPTED] * 2
        assert all(isinstance(receipt, Receipt) for receipt in outcomes)
        assert rig.ledger.point.height == 2
        assert rig.sent == []
        assert rig.engine.waiting == 0

    run(work)


def test_receipt_waits_until_the_block_is_committed(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        (waiting,) = rig.waits(ann)
        await turn()
        assert not waiting.done()
        assert rig.ledger.store.find_transaction(sha256(ann[0])) is None
        rig.decide(rig.proposals()[0][1])
        assert isinstance(await waiting, Receipt)
        assert rig.ledger.store.find_transaction(sha256(ann[0])) is not None

    run(work)


def test_local_read_sees_executed_blocks_without_asking_the_leader(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        keys = [party_key("prices")]
        assert (await rig.engine.read_local_values(keys))[0].nonce == 0
        rig.decide(block_of(rig.ledger, rig.bench.tariff()))
        assert (await rig.engine.read_local_values(keys))[0].nonce == 1
        assert not rig.sent

    run(work)


def test_local_read_never_sees_a_block_that_was_not_saved(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise StoreError("the disk is full")

    async def work(rig: Rig) -> None:
        rig.follow()
        monkeypatch.setattr(type(rig.ledger.store), "save_block", fail)
        rig.decide(block_of(rig.ledger, rig.bench.tariff()))
        with pytest.raises(StoreError):
            await rig.engine.read_local_values([party_key("prices")])

    run(work)


def test_follower_forwards_to_the_leader_once(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        ann, bob = rig.bench.register("ann"), rig.bench.register("bob")
        await rig.submit(ann, bob)
        assert rig.offers() == [(OTHER, [ann, bob])]
        rig.follow()
        await turn()
        assert len(rig.sent) == 1
        assert rig.fed == []

    run(work)


def test_pending_transactions_are_forwarded_to_the_next_leader(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        ann, bob = rig.bench.register("ann"), rig.bench.register("bob")
        await rig.submit(ann, bob)
        rig.follow(THIRD, term=2)
        await turn()
        assert rig.offers()[1:] == [(THIRD, [ann, bob])]
        rig.follow(THIRD, term=3)
        await turn()
        assert rig.offers()[2:] == [(THIRD, [ann, bob])], "its pool is empty in a new term"
        rig.lead(term=4)
        await turn()
        assert rig.proposed() == [[ann, bob]]
        assert len(rig.offers()) == 3

    run(work)


def test_transaction_without_a_leader_waits_for_one(run: Run) -> None:
    async def work(rig: Rig) -> None:
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        assert (rig.fed, rig.sent) == ([], [])
        rig.follow()
        await turn()
        assert rig.offers() == [(OTHER, [ann])]

    run(work)


def test_forwarded_transactions_are_split_within_the_frame_limit(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        signed = [rig.bench.register(f"p{number}") for number in range(7)]
        size = sum(len(raw) + len(sealed) for raw, sealed in signed[:3])
        monkeypatch.setattr(proposals, "OFFER_BYTES", size)
        await rig.submit(*signed)
        assert rig.offers() == [(OTHER, signed[:3]), (OTHER, signed[3:6]), (OTHER, signed[6:])]

    run(work)


def test_leader_accepts_forwarded_transactions_without_tracking_receipts(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        ann, tariff = rig.bench.register("ann"), rig.bench.tariff()
        rig.say(OTHER, ForwardedTransactions([(b"no envelope", b""), ann, tariff]))
        assert rig.proposed() == [[ann, tariff]]
        assert rig.engine.waiting == 0
        rig.decide(rig.proposals()[0][1])
        assert rig.ledger.point.height == 1

    run(work)


def test_follower_ignores_forwarded_transactions(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        rig.say(OTHER, ForwardedTransactions([rig.bench.register("ann")]))
        rig.lead(term=2)
        await turn()
        assert rig.fed == []

    run(work)


def test_a_leader_that_is_not_ready_proposes_nothing(run: Run) -> None:
    """Entries from earlier leaders must be committed first, because they determine the tip."""

    async def work(rig: Rig) -> None:
        rig.lead(ready=False)
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        assert rig.fed == []
        rig.decide(block_of(rig.ledger, rig.bench.tariff()))
        rig.lead()
        (proposal,) = rig.proposals()
        assert proposal[1].parent == rig.ledger.point.record
        assert proposal[1].items == [ann]

    run(work)


def test_rejected_proposal_is_repeated(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        token, block = rig.proposals()[0]
        rig.engine.on_output(Refused(token, ""))
        rig.lead(term=2)
        await turn()
        assert [again for _, again in rig.proposals()[1:]] == [block]
        rig.engine.on_output(Refused(token, ""))  # a stale rejection
        rig.lead(term=2)
        assert len(rig.proposals()) == 2

    run(work)


def test_block_of_another_leader_settles_our_transactions(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        (waiting,) = rig.waits(ann)
        rig.decide(block_of(rig.ledger, rig.bench.tariff(), ann))
        assert isinstance(await waiting, Receipt)
        rig.lead(term=2)
        await turn()
        assert rig.fed == []

    run(work)


def test_stale_block_leaves_our_transactions_pending(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        ann, tariff = rig.bench.register("ann"), rig.bench.tariff()
        await rig.submit(ann)
        ours = rig.proposals()[0][1]
        (waiting,) = rig.waits(ann)
        rig.decide(block_of(rig.ledger, tariff))  # from the previous leader, committed first
        rig.decide(ours)
        await turn()
        assert rig.ledger.passed_over == 1
        assert not waiting.done()
        again = rig.proposals()[-1][1]
        assert (again.height, again.parent) == (2, rig.ledger.point.record)
        assert again.items == [ann]
        rig.decide(again)
        assert isinstance(await waiting, Receipt)

    run(work)


def test_weight_change_is_committed_before_the_next_block(run: Run) -> None:
    async def work(rig: Rig) -> None:
        wanted = ((ME, 2), (OTHER, 1))
        rig.weights[1] = wanted
        rig.lead()
        ann, tariff = rig.bench.register("ann"), rig.bench.tariff()
        await rig.submit(ann, tariff)
        rig.fed.clear()
        rig.decide(block_of(rig.ledger, ann))
        (asked,) = rig.fed
        assert isinstance(asked, Reconfigure)
        assert asked.weights == wanted
        await turn()
        assert rig.proposals() == [], "one thing at a time"
        rig.engine.on_output(Leadership(1, ME, ready=False, weights=wanted))
        assert rig.proposals() == []
        rig.engine.on_output(Leadership(1, ME, ready=True, weights=wanted))
        assert rig.proposed() == [[tariff]]

    run(work)


def test_lost_transaction_is_forwarded_again(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ticks, "TICK_S", 0.01)

    async def work(rig: Rig) -> None:
        rig.follow()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        await rig.until(lambda: len(rig.offers()) > 2)
        assert all(offer == (OTHER, [ann]) for offer in rig.offers())

    run(work)


def test_phase_that_is_not_due_does_not_count_against_the_leader(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ticks, "TICK_S", 0)
    freeze_clock(1_000)

    async def work(rig: Rig) -> None:
        rig.follow()
        early = rig.bench.phase(Phase.OPEN, not_before_s=2_000)
        await rig.submit(early, rig.bench.register("ann"))  # both are the operator's
        await rig.until(lambda: len(rig.offers()) > 4)
        assert Overdue() not in rig.fed
        await rig.submit(rig.bench.tariff())
        await rig.until(lambda: Overdue() in rig.fed)

    run(work)


def test_pending_transactions_are_broadcast_under_byzantine_faults(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Validators other than the admitting one must be able to detect a censoring leader."""
    monkeypatch.setattr(ticks, "TICK_S", 0)

    async def work(rig: Rig) -> None:
        rig.distrust()
        rig.follow()
        ann, bob = rig.bench.register("ann"), rig.bench.register("bob")
        await rig.submit(ann)
        await rig.until(lambda: (THIRD, [ann]) in rig.offers())
        assert (OTHER, [ann]) in rig.offers()
        rig.decide(block_of(rig.ledger, ann))
        rig.fed.clear()
        rig.say(THIRD, ForwardedTransactions([bob]))
        await rig.until(lambda: Overdue() in rig.fed)
        rig.weights.clear()
        rig.lead(2)
        assert [bob] in rig.proposed(), "the next leader has it already"

    run(work)


def test_a_missing_leader_is_logged_once_each_time(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ticks, "TICK_S", 0)
    monkeypatch.setattr(ticks, "LEADERLESS_TICKS", 3)

    async def work(rig: Rig) -> None:
        with capture_logs() as logged:
            for term, leader in enumerate(["", OTHER, ""]):
                rig.follow(leader, term)
                for _ in range(20):
                    await turn()
                assert len(logged) == (1 if term < 2 else 2)
        assert {entry["event"] for entry in logged} == {"no leader is known"}

    run(work)


def test_lost_transaction_is_forwarded_again_on_a_busy_chain(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A chain that is never idle must not starve a transaction."""
    monkeypatch.setattr(ticks, "TICK_S", 0.01)

    async def work(rig: Rig) -> None:
        rig.follow()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        while len(rig.offers()) < 2:
            rig.decide(block_of(rig.ledger))
            await asyncio.sleep(ticks.TICK_S / 2)
        assert rig.offers()[1] == (OTHER, [ann])

    run(work)


def test_busy_chain_is_not_flooded_with_pending_transactions(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With a block before each tick, only long-pending transactions are forwarded again."""
    monkeypatch.setattr(ticks, "TICK_S", 0)
    monkeypatch.setattr(engine_module, "RESEND_TICKS", 10)

    async def work(rig: Rig) -> None:
        rig.follow()
        assert await rig.engine.submit(*rig.bench.register("ann")) == Verdict.ACCEPTED
        for _ in range(15):
            rig.decide(block_of(rig.ledger))
            await asyncio.sleep(0)
        assert len(rig.offers()) == 1

    run(work)


def test_forwarded_transactions_are_dropped_on_losing_leadership(run: Run) -> None:
    """Peers forward their own to the next leader; only locally admitted ones are retained."""

    async def work(rig: Rig) -> None:
        rig.lead(ready=False)
        ann, tariff = rig.bench.register("ann"), rig.bench.tariff()
        rig.say(OTHER, ForwardedTransactions([tariff]))
        await rig.submit(ann)
        rig.follow(term=2)
        rig.lead(term=3)
        await turn()
        assert rig.proposed() == [[ann]]

    run(work)


def test_deferred_transaction_is_proposed_after_its_predecessor_commits(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        first, second = rig.bench.register("ann"), rig.bench.register("bob")
        offered = asyncio.create_task(rig.submit(second))
        await rig.until(lambda: bool(rig.fed))
        (asked,) = rig.fed
        assert isinstance(asked, ReadRequest), "it does not know whether it lags"
        rig.decide(block_of(rig.ledger, first))  # from the previous leader
        rig.engine.on_output(ReadReady(asked.token, 1))
        await offered
        assert rig.proposed() == [[second]]

    run(work)


# Rejections


def refusal(signed: Signed, verdict: Verdict) -> Refusal:
    return Refusal(sha256(signed[0]), verdict)


def test_invalid_transaction_is_rejected_and_not_forwarded(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        bench, engine = rig.bench, rig.engine

        async def validate(signed: Signed) -> Verdict:
            """Validate at the committed height, which this ledger has already reached."""
            told = asyncio.create_task(engine.submit(*signed))
            await rig.until(lambda: bool(rig.fed))
            asked = rig.fed.pop()
            assert isinstance(asked, ReadRequest)
            engine.on_output(ReadReady(asked.token, 0))
            return await told

        envelope, payload = bench.register("ann")
        forged = bench.sign("prices", Kind.TARIFF, bench_body(bench), nonce=1, key_of="ann")
        assert await engine.submit(envelope[:-1], payload) == Verdict.MALFORMED_ENVELOPE
        assert await engine.submit(envelope, payload + b"x") == Verdict.PAYLOAD_MISMATCH
        assert await validate(bench.bid("ann", 200_000, 10)) == Verdict.UNKNOWN_SENDER
        assert await validate(forged) == Verdict.BAD_SIGNATURE
        await turn()
        assert (rig.fed, rig.sent, engine.waiting) == ([], [], 0)
        assert rig.ledger.checked._known == {}
        assert await engine.receipts([sha256(forged[0])]) == [
            refusal(forged, Verdict.BAD_SIGNATURE)
        ]
        with pytest.raises(InputError, match="no such transaction"):
            await engine.receipts([bytes(32)])

    run(work)


def test_validator_without_a_ledger_catches_up_before_rejecting_a_sender(run: Run) -> None:
    """A validator that restarted without its ledger knows no members yet."""

    async def work(rig: Rig) -> None:
        rig.follow()
        bench = rig.bench
        opening = bench.register("ann"), bench.tariff(), bench.phase(Phase.OPEN, number=1)
        order = bench.bid("ann", 200_000, 10)
        told = asyncio.create_task(rig.engine.submit(*order))
        await rig.until(lambda: bool(rig.sent))
        ((leader, asked),) = rig.sent
        assert (leader, type(asked)) == (OTHER, ReadIndexRequest)
        rig.say(OTHER, ReadIndexResponse(asked.token, 1))  # type: ignore[attr-defined]
        await turn()
        assert not told.done()
        rig.decide(block_of(rig.ledger, *opening))
        assert await told == Verdict.ACCEPTED
        await turn()
        assert rig.offers() == [(OTHER, [order])]

    run(work)


def bench_body(bench: Bench) -> Wire:
    tariff = bench.application.readable(bench.tariff()[0])
    assert not isinstance(tariff, Verdict)
    return tariff.body


def test_duplicate_submission_is_rejected(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        assert await rig.engine.submit(*ann) == Verdict.NONCE_USED
        rig.decide(rig.proposals()[0][1])
        assert await rig.engine.submit(*ann) == Verdict.NONCE_USED
        assert isinstance((await rig.engine.receipts([sha256(ann[0])]))[0], Receipt)

    run(work)


def test_second_transaction_with_the_same_nonce_is_rejected(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        body = bench_body(rig.bench)
        original, other = (
            rig.bench.sign("prices", Kind.TARIFF, body, nonce=1, expiry_s=SLOT + late)
            for late in (0, 900)
        )
        await rig.submit(original)
        await rig.submit(other)
        waiting = rig.waits(original, other)
        rig.decide(rig.proposals()[0][1])
        first, second = await asyncio.gather(*waiting)
        assert isinstance(first, Receipt)
        assert second == refusal(other, Verdict.NONCE_USED)
        assert (rig.engine.waiting, len(rig.engine._proposals.pool)) == (0, 0)
        assert rig.ledger.checked._known == {}

    run(work)


def test_nonce_gap_is_rejected_before_forwarding(run: Run) -> None:
    """Once forwarded, it might be committed regardless of this validator's verdict."""

    async def work(rig: Rig) -> None:
        rig.lead()
        _, second, third = (rig.bench.register(name) for name in ("lost", "ann", "bob"))
        told = [asyncio.create_task(rig.engine.submit(*signed)) for signed in (second, third)]
        await rig.until(lambda: len(rig.fed) == 2)
        for asked in tuple(rig.fed):
            assert isinstance(asked, ReadRequest)
            rig.engine.on_output(ReadReady(asked.token, 0))
        assert await asyncio.gather(*told) == [Verdict.NONCE_AHEAD] * 2
        await turn()
        assert (rig.proposed(), rig.offers(), rig.engine.waiting) == ([], [], 0)
        assert len(rig.engine._proposals.pool) == 0

    run(work)


def test_transaction_under_validation_is_not_forwarded_to_a_new_leader(run: Run) -> None:
    """On SDBFT the leader changes after every block, including the read's own block."""

    async def work(rig: Rig) -> None:
        rig.follow()
        _, second = (rig.bench.register(name) for name in ("lost", "ann"))
        told = asyncio.create_task(rig.engine.submit(*second))
        await rig.until(lambda: len(rig.sent) == 1)
        rig.follow(THIRD, term=2)
        await rig.until(lambda: len(rig.sent) == 2)
        await turn()
        assert rig.offers() == []
        ((_, asked), _) = rig.sent
        assert isinstance(asked, ReadIndexRequest)
        rig.say(OTHER, ReadIndexResponse(asked.token, 0))
        assert await told == Verdict.NONCE_AHEAD
        assert rig.engine.waiting == 0

    run(work)


def test_forwarded_transaction_waits_indefinitely_for_its_nonce(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ticks, "TICK_S", 0.01)

    async def work(rig: Rig) -> None:
        rig.follow()
        first, second = rig.bench.register("ann"), rig.bench.register("bob")
        await rig.submit(first, second)
        (waiting,) = rig.waits(second)
        other = rig.bench.sign(
            OPERATOR, Kind.DEPOSIT, Deposit("ann", 7), MoneyPayload(1, "x"), nonce=1
        )
        rig.decide(block_of(rig.ledger, other))  # the first nonce went to another validator
        await rig.until(lambda: len(rig.offers()) > 2)
        assert not waiting.done()
        rig.decide(block_of(rig.ledger, second))
        assert isinstance(await waiting, Receipt)

    run(work)


def test_successor_of_a_pending_transaction_is_not_rejected(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ticks, "TICK_S", 0.01)

    async def work(rig: Rig) -> None:
        rig.follow()
        signed = [rig.bench.register(name) for name in ("ann", "bob", "cyd")]
        await rig.submit(*signed)
        await rig.until(lambda: len(rig.offers()) > 3)
        assert rig.engine.waiting == 3

    run(work)


def test_transaction_expired_by_a_phase_change_is_rejected(run: Run) -> None:
    async def work(rig: Rig) -> None:
        bench = rig.bench
        rig.follow()
        opening = [bench.tariff(slots=2), bench.register("ann"), bench.meter("ann")]
        rig.decide(block_of(rig.ledger, *opening))
        rig.decide(block_of(rig.ledger, bench.phase(Phase.OPEN, slots=2, number=1)))
        bid = bench.bid("ann", 200_000, 10, expiry_s=SLOT)
        await rig.submit(bid)
        (waiting,) = rig.waits(bid)
        number = 2
        for phase in (Phase.CLOSED,):
            signed = bench.phase(phase, slots=2, number=number)
            rig.decide(block_of(rig.ledger, signed))
        assert await waiting == refusal(bid, Verdict.EXPIRED)
        assert rig.engine.waiting == 0

    run(work)


# Proposal validation


def subject_of(block: Block) -> bytes:
    return header_hash(header_of(proposal_of(block)))


def test_proposal_is_validated_once_its_parent_is_executed(run: Run) -> None:
    """An early verdict would make the replica treat a correct leader as faulty."""

    async def work(rig: Rig) -> None:
        rig.follow()
        ann, bob = rig.bench.register("ann"), rig.bench.register("bob")
        other = new_ledger(rig.ledger.store.folder.with_name("other"), rig.bench)
        first = execute_block(other, [ann])
        second = block_of(other, bob)
        other.close()
        rig.engine.on_output(Judge(7, encode(second)))
        assert rig.fed == []
        rig.engine.on_output(Judge(8, encode(first)))
        assert rig.fed == [Judged(8, subject_of(first))]
        rig.decide(first)
        assert rig.fed[1:] == [Judged(7, subject_of(second))]

    run(work)


def test_invalid_proposal_is_rejected(run: Run) -> None:
    async def work(rig: Rig) -> None:
        ann = rig.bench.register("ann")
        good = block_of(rig.ledger, ann)
        bad = [
            b"no block",
            encode(msgspec.structs.replace(good, parent=bytes(32))),
            encode(msgspec.structs.replace(good, height=0)),
            encode(msgspec.structs.replace(good, items=[(ann[0], b"")])),
            encode(msgspec.structs.replace(good, items=[ann, ann])),
            encode(msgspec.structs.replace(good, items=[(b"rubbish", b"")])),
        ]
        for token, payload in enumerate(bad):
            rig.engine.on_output(Judge(token, payload))
        assert rig.fed == [Judged(token, b"") for token in range(len(bad))]
        assert rig.ledger.point.height == 0
        rig.engine.on_output(Judge(9, encode(good)))
        assert rig.fed[-1] == Judged(9, subject_of(good))

    run(work)


def test_one_empty_block_proves_the_last_record(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    """It is proposed only when idle, and a leader cannot flood the chain with empty blocks."""
    monkeypatch.setattr(ticks, "TICK_S", 0.01)

    async def work(rig: Rig) -> None:
        rig.lead()
        await rig.submit(rig.bench.register("ann"))
        (_, first) = rig.proposals()[0]
        rig.decide(first, b"signatures")
        await rig.until(lambda: len(rig.proposals()) == 2)
        (_, closing) = rig.proposals()[1]
        assert (closing.height, closing.items) == (2, [])
        assert closing.parent == rig.ledger.point.record

        rig.engine.on_output(Judge(1, encode(closing)))
        assert rig.fed[-1] == Judged(1, subject_of(closing))
        rig.decide(closing, b"signatures")
        assert rig.ledger.closing_block(0) is None
        again = Block(3, closing.time_s, rig.ledger.point.record, [])
        rig.engine.on_output(Judge(2, encode(again)))
        assert rig.fed[-1] == Judged(2, b"")

    run(work)


def test_proposal_validation_waits_during_catch_up(run: Run) -> None:
    async def work(rig: Rig) -> None:
        block = block_of(rig.ledger, rig.bench.register("ann"))
        rig.engine.on_output(Restore(5, encode(Point(5, bytes(32)))))
        rig.engine.on_output(Judge(1, encode(block)))
        await turn()
        assert rig.fed == []
        rig.caught_up.set()
        await rig.until(lambda: rig.fed == [Judged(1, subject_of(block))])

    run(work)


@pytest.mark.parametrize(
    ("keys", "subject"),
    [
        ((("coop", governance.seat_of("coop").consensus_key),), b"\x00"),
        ((("coop", bytes(32)),), b""),
        ((), b""),
    ],
)
def test_a_change_must_certify_the_ledgers_key_of_a_newcomer(keys, subject) -> None:
    bench = Bench(engine="pbft")
    governance.adopt(bench, governance.changes(admit=[governance.admission(bench, "coop")]))
    bench.accept(governance.take_seat(bench, "coop"))
    weights, fed = tuple(bench.application.engine_state.validators), []
    ProposalChecks(bench, SimpleNamespace(feed=fed.append), lambda: weights).ask(
        Judge(1, b"", weights, keys)
    )
    assert fed == [Judged(1, subject)]


def test_a_leader_that_stalls_a_reconfiguration_is_reported(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.distrust()
        rig.engine.on_output(Leadership(1, OTHER, ready=False, weights=((ME, 1), (OTHER, 1))))
        for _ in range(STALLED_TICKS):
            assert Overdue() not in rig.fed
            rig.engine._proposals.propose(idle=True)
        assert Overdue() in rig.fed

    run(work)
