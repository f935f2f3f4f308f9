"""Blocks that cannot be executed are still checked by their public data.

A faulty proposer builds blocks with valid roots and parent hashes, so that only the rule under test
can detect the fault. A member is then erased and the ledger is audited.
"""

from pathlib import Path

import pytest
from tests.support.ledger_harness import OPERATOR, SLOT, Signed, genesis_with, with_one_seat
from tests.support.timetables import TERMS, with_terms
from tests.unit.node.written_ledger import SEED, WrittenBench, written_day

from gridpact.core.model import AccountMode, Phase, Verdict
from gridpact.ledger.app.application import Application, Candidate, UndecodableTransaction
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node import SimulatedKeys, audit_ledger, forget_participant
from gridpact.node.storage.snapshot import restore_ledger, snapshot_ledger


class FaultyBench(WrittenBench):
    """A bench that accepts every signature."""

    def checked(self, transaction: Transaction, sealed: bytes) -> Candidate:
        good = super().checked(transaction, sealed)
        return Candidate(transaction, sealed, good.checked_key, True)


def faulty(folder: Path) -> FaultyBench:
    written_day(folder).store.close()
    bench = FaultyBench.going_on(folder)
    assert isinstance(bench, FaultyBench)
    return bench


def forge_withdrawal(bench: WrittenBench) -> Signed:
    """Return a withdrawal in Bob's name that Bob never signed."""
    transaction = bench.withdraw("bob", 1)
    envelope = bytearray(transaction[0])
    envelope[-1] ^= 1
    return bytes(envelope), transaction[1]


def complaints(folder: Path) -> list[str]:
    """Return the violations after an erasure; the replay before it finds the same fault."""
    assert not audit_ledger(folder).ok
    forget_participant(folder, "ann", SEED)
    report = audit_ledger(folder)
    assert report.base_height == report.height or report.violations
    return report.violations


def test_a_forged_signature_is_found(tmp_path: Path) -> None:
    bench = faulty(tmp_path / "ledger")
    result = bench.decide(forge_withdrawal(bench))
    assert [receipt.verdict for receipt in result.receipts] == [Verdict.ACCEPTED]
    bench.store.close()
    assert any("is not signed" in text for text in complaints(bench.folder))


def test_a_refused_signature_in_a_block_is_found(tmp_path: Path) -> None:
    written_day(tmp_path / "ledger").store.close()
    bench = WrittenBench.going_on(tmp_path / "ledger")
    result = bench.decide(forge_withdrawal(bench))
    assert [receipt.verdict for receipt in result.receipts] == [Verdict.BAD_SIGNATURE]
    bench.store.close()
    assert any("is not signed" in text for text in complaints(bench.folder))


def test_a_nonce_out_of_turn_is_found(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    bench = faulty(tmp_path / "ledger")
    bench.withdraw("bob", 1)
    with monkeypatch.context() as patch:
        patch.setattr(Application, "_check_envelope", lambda *_: Verdict.ACCEPTED)
        bench.decide(bench.withdraw("bob", 1))
    bench.store.close()
    assert any("nonce 5 follows 3" in text for text in complaints(bench.folder))


def test_bytes_that_are_no_transaction_are_found(tmp_path: Path) -> None:
    class Careless(WrittenBench):
        """A bench that stores undecodable transactions."""

        def _execute(self, proposal, candidates):  # type: ignore[no-untyped-def]
            result = super(WrittenBench, self)._execute(proposal, candidates)
            assert all(isinstance(candidate, UndecodableTransaction) for candidate in candidates)
            self.store.save_block(proposal, [], result)
            return result

    written_day(tmp_path / "ledger").store.close()
    bench = Careless.going_on(tmp_path / "ledger")
    bench.decide((b"\x00", b""))
    bench.store.close()
    assert any("MALFORMED_ENVELOPE" in text for text in complaints(bench.folder))


@pytest.mark.parametrize("source", ["genesis", "transaction", "snapshot"])
def test_a_due_phase_from_one_validator_is_a_barrier(tmp_path: Path, source: str) -> None:
    genesis, in_genesis = with_one_seat(genesis_with(SimulatedKeys(SEED))), source == "genesis"
    bench = WrittenBench(tmp_path / "ledger", with_terms(genesis, *[TERMS] if in_genesis else []))
    if not in_genesis:
        bench.accept(bench.write(OPERATOR, Kind.MARKET_TERMS, SetTerms(TERMS, 0)))
    bench.accept(bench.register("ann", AccountMode.POSTPAID), bench.tariff())
    bench.accept(bench.write(OPERATOR, Kind.BARRIER, Barrier(1)))
    if source == "snapshot":
        bench.store.close()
        data, _ = snapshot_ledger(bench.folder)
        restore_ledger(data, tmp_path / "restored", where="snapshot")
        bench = WrittenBench.going_on(tmp_path / "restored")
    opening = bench.phase(Phase.OPEN, sender="val-1")
    bench.accept(bench.close_account("ann"), opening, time_s=SLOT)
    bench.store.close()
    forget_participant(bench.folder, "ann", SEED)
    assert audit_ledger(bench.folder).violations == []
