"""Invalid transactions are rejected without side effects, and faulty engines are detected.

The long run is `make fuzz`. Mutants of the engine and application, with one bug each, show that the
fuzzer can fail.
"""

import asyncio
from pathlib import Path
from random import Random

import msgspec
import pytest

from gridpact.core.codec import CodecError, decode, encode, sha256
from gridpact.core.model import AccountMode, Phase, Quality, Verdict
from gridpact.lab.fuzzing import transaction_mutants
from gridpact.lab.fuzzing.corruption import corrupt_struct
from gridpact.lab.fuzzing.strategies import Shapes, examples
from gridpact.lab.fuzzing.transactions import fuzz_transactions
from gridpact.lab.workload import Workload, meter_of, send, start_of
from gridpact.ledger.app.application import Application, Candidate
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel import Account, Entry
from gridpact.ledger.rules.transactions import (
    Kind,
    MoneyPayload,
    ReadingPayload,
    ReportReading,
    Withdraw,
)
from gridpact.node import EmbeddedEngine

COUNT = 2_000
DETECTION_COUNT = 4_000
"""Fuzzed transactions within which a bug must be detected; a tenth of them usually suffices."""


def test_two_thousand_mutants_get_expected_verdicts() -> None:
    updates: list[tuple[int, int]] = []
    report = fuzz_transactions(COUNT, 1, lambda *done: updates.append(done))
    assert report.violations == []
    assert report.sent >= COUNT
    assert sum(report.by_verdict.values()) == sum(report.by_mutation.values()) == report.sent
    assert updates[-1] == (COUNT, COUNT)
    # SEATS_FIXED needs a validator's proposal on seats, which only some runs happen to draw.
    rare = {Verdict.MEMPOOL_FULL, Verdict.SEATS_FIXED}
    by_bytes = {verdict.name for verdict in transaction_mutants.ENVELOPE_VERDICTS - rare}
    assert by_bytes < set(report.by_verdict)
    assert len(set(report.by_verdict) - by_bytes) >= 20
    # Only a validator's vote or enactment gets as far as this check.
    assert Verdict.PROPOSAL_CLOSED.name in report.by_verdict
    assert len(report.by_mutation) == len(set(transaction_mutants.FAULTS) | {"strange"})


def test_same_seed_sends_the_same_bytes() -> None:
    """A violation's seed and number reproduce it. An even seed starts with one validator."""
    first, second = (fuzz_transactions(300, 8) for _ in range(2))
    assert (first.by_verdict, first.by_mutation) == (second.by_verdict, second.by_mutation)
    assert first.violations == second.violations == []


def test_drawn_structs_decode_and_corrupted_ones_do_not() -> None:
    shapes, rng = Shapes(), Random(1)
    for rule in list(KINDS.values())[::15]:
        for data in examples(shapes.of(rule.body), 7, 1):
            decode(rule.body, data)
            for _ in range(20):
                with pytest.raises(CodecError):
                    decode(rule.body, corrupt_struct(data, rng)[1])


# Mutants of the engine and the application


def fuzz_violations(count: int = DETECTION_COUNT) -> list[str]:
    return fuzz_transactions(count, 1).violations


def test_skipped_signature_check_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    def accept_all(_: object, checks: list[object]) -> asyncio.Future[bytes]:
        answer = asyncio.get_running_loop().create_future()
        answer.set_result(b"\x01" * len(checks))
        return answer

    monkeypatch.setattr("gridpact.node.engine.verifier.VerifierProcess.ask", accept_all)
    assert any("not BAD_SIGNATURE" in text for text in fuzz_violations())


def test_accepting_non_minimal_encodings_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without the re-encoding check, one transaction has several valid encodings."""

    def decode_leniently(wire_type: type, data: bytes) -> object:
        try:
            return msgspec.msgpack.decode(data, type=wire_type)
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
            raise CodecError(str(error)) from error

    # Both modules are patched, because otherwise a barrier would stop the engine.
    for module in ("ledger.app.decoder", "ledger.execution.deferred"):
        monkeypatch.setattr(f"gridpact.{module}.decode", decode_leniently)
    violations = fuzz_violations()
    assert any("longer form" in text and "not MALFORMED" in text for text in violations)


def test_state_change_by_a_rejection_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    handle = Application._handle

    def sloppy(self: Application, candidate: Candidate, *arguments) -> Verdict:
        verdict = handle(self, candidate, *arguments)
        if verdict == Verdict.UNKNOWN_ORDER:
            fund = Account(int(AccountMode.POSTPAID), -1, 1, 0)
            self.state.put("system/fund", Entry(fund, b"", 0, encode(fund)))
        return verdict

    monkeypatch.setattr(Application, "_handle", sloppy)
    assert any("changed the state keys system/fund" in text for text in fuzz_violations())


def test_unconsumed_nonce_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "gridpact.ledger.app.executor.uses_nonce", lambda verdict: verdict == Verdict.ACCEPTED
    )
    assert fuzz_violations()


def test_unexpected_exception_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """An unexpected exception is reported both at submission and in a block."""
    readable = Application.readable

    def stumbling(self: Application, raw: bytes) -> object:
        if raw.endswith(bytes(64)):
            raise IndexError("zeros")
        return readable(self, raw)

    monkeypatch.setattr(Application, "readable", stumbling)
    violations = fuzz_violations()
    assert any("submit raised IndexError" in text for text in violations)
    assert any("executing it in a block raised IndexError" in text for text in violations)


def test_engine_crash_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """A dead engine is detected immediately, without waiting for a timeout."""
    handle = Application._handle

    def dying(self: Application, candidate: Candidate, *arguments) -> Verdict:
        verdict = handle(self, candidate, *arguments)
        if verdict == Verdict.LIMIT_WRONG:
            raise KeyError("limit")
        return verdict

    monkeypatch.setattr(Application, "_handle", dying)
    assert any("KeyError('limit')" in text for text in fuzz_violations())


# Isolation between parties


def test_pending_transaction_is_admitted_once(tmp_path: Path) -> None:
    async def run() -> None:
        load = Workload(1, 1)
        engine = await EmbeddedEngine.create(tmp_path / "ledger", load.genesis)
        try:
            signed = load.registrations()[0]
            assert await engine.submit(*signed) == Verdict.ACCEPTED
            assert await engine.submit(*signed) == Verdict.NONCE_USED
            (outcome,) = await engine.receipts([sha256(signed[0])])
            assert outcome.verdict == Verdict.ACCEPTED
            assert await engine.submit(*signed) == Verdict.NONCE_USED
        finally:
            await engine.close()

    asyncio.run(run())


def test_flood_in_one_name_leaves_room_for_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Anyone can send junk in a member's name, but it fills only that member's mempool share."""
    monkeypatch.setattr("gridpact.node.engine.intake.WAITING_PER_SENDER_MAX", 50)

    async def run() -> None:
        load = Workload(1, 3)
        engine = await EmbeddedEngine.create(tmp_path / "ledger", load.genesis)
        try:
            await load.open_market(engine, 2)
            victim, *others = load.orders(3)
            rng = Random(1)
            junk = [(victim[0][:-64] + rng.randbytes(64), victim[1]) for _ in range(60)]
            verdicts = [await engine.submit(*signed) for signed in junk]
            assert verdicts == [Verdict.ACCEPTED] * 50 + [Verdict.MEMPOOL_FULL] * 10
            assert await engine.submit(*victim) == Verdict.MEMPOOL_FULL
            assert await send(engine, others) == [Verdict.ACCEPTED] * 2
            admitted = [sha256(envelope) for envelope, _ in junk[:50]]
            refused = {outcome.verdict for outcome in await engine.receipts(admitted)}
            assert refused == {Verdict.BAD_SIGNATURE}
            assert await send(engine, [victim]) == [Verdict.ACCEPTED]
        finally:
            await engine.close()

    asyncio.run(run())


@pytest.mark.parametrize("mode", list(AccountMode))
def test_no_member_can_stop_the_settlement_of_all(mode: AccountMode, tmp_path: Path) -> None:
    """No withdrawal by a member prevents the settlement of a slot for which it owes money."""

    async def run() -> None:
        load = Workload(1, 3)
        greedy = load.members[list(AccountMode).index(mode)]
        engine = await EmbeddedEngine.create(tmp_path / "ledger", load.genesis)
        try:
            await load.open_market(engine, 1)
            for slot in (1, 2, 3):
                largest = MoneyPayload(2**62, "all of it")
                (account,) = await engine.values([f"account/{greedy}"])
                assert isinstance(account, Account)
                rest = MoneyPayload(max(1, min(2**62, account.available_nano + 2**63)), "the rest")
                await send(
                    engine,
                    [
                        load.sign(greedy, Kind.WITHDRAW, Withdraw(0), payload)
                        for payload in (largest, rest)
                    ],
                )
                await send(engine, [*load.tariffs(slot, 1), load.move(Phase.OPEN, slot)])
            moves = [load.move(p, 0) for p in (Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED)]
            assert set(await send(engine, moves)) == {Verdict.ACCEPTED}
            readings = [
                load.sign(
                    meter_of(member),
                    Kind.READING,
                    ReportReading("m", start_of(0), member, meter_of(member)),
                    ReadingPayload(1, Quality.MEASURED, 4_000, 0),
                )
                for member in load.members
            ]
            moves = [load.move(p, 0) for p in (Phase.METERED, Phase.SETTLED, Phase.FINAL)]
            assert set(await send(engine, [*readings, *moves])) == {Verdict.ACCEPTED}
        finally:
            await engine.close()

    asyncio.run(run())
