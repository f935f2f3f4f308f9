"""Commit proofs: the delegates' signatures prove a record, and nothing else does."""

import sqlite3
from collections.abc import Callable
from hashlib import sha256
from pathlib import Path

import msgspec
import pytest
from nacl.signing import SigningKey
from tests.support.ledger_harness import Bench
from tests.unit.apps.cli.small_run import call
from tests.unit.node.replica.ledgers import block_of

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import build_signed_bytes
from gridpact.consensus.pbft.certificates import read_proof
from gridpact.consensus.pbft.messages import Certificate, Commit, Proof
from gridpact.core.codec import decode, encode
from gridpact.core.errors import InputError
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import Header, header_hash, header_of, record_hash
from gridpact.ledger.kernel.proofs import ProofError, check_proof
from gridpact.node import LedgerStore, audit_ledger
from gridpact.node.replica.blocks import Block, proposal_of
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.signer import Ed25519Verifier
from gridpact.node.verification.commit_proofs import (
    DecisionFile,
    TrustAnchor,
    check_decision,
    decision_bytes,
    prove_decision,
)
from gridpact.node.verification.prover import prove_state

DELEGATES = ("a", "b", "c")
KEYS = {name: SigningKey(name.encode() * 32) for name in (*DELEGATES, "x")}


def commit_proof(chain: bytes, block: Block, view: int, signers: str) -> bytes:
    """Return these delegates' commit proof for a block, as collected by `b`."""
    digest, subject = sha256(encode(block)).digest(), header_hash(header_of(proposal_of(block)))
    body = msgspec.msgpack.encode(Commit(view, block.height, digest, subject))
    signatures = [
        (name, KEYS[name].sign(build_signed_bytes(chain, name, "b", body)).signature)
        for name in signers
    ]
    certificate = Certificate(view, block.height, digest, subject, "b", signatures)
    return msgspec.msgpack.encode(Proof(certificate, []))


@pytest.fixture
def bench() -> Bench:
    return Bench()


@pytest.fixture
def chain(bench: Bench) -> bytes:
    return genesis_hash(bench.genesis)


@pytest.fixture
def folder(tmp_path: Path, bench: Bench, chain: bytes) -> Path:
    """A ledger of three blocks, each committed by two of three delegates."""
    ledger = ReplicatedLedger(LedgerStore.create(tmp_path / "ledger", bench.genesis), "sdbft")
    for turn, name in enumerate(("ann", "bob", "eve")):
        block = block_of(ledger, bench.register(name))
        assert ledger.execute(block, commit_proof(chain, block, turn, "ab")) is not None
    ledger.close()
    return tmp_path / "ledger"


@pytest.fixture
def trusted(chain: bytes) -> TrustAnchor:
    keys = {name: bytes(KEYS[name].verify_key) for name in DELEGATES}
    members = configuration_of(0, dict.fromkeys(DELEGATES, 1))
    return TrustAnchor(chain, "sdbft", members, Ed25519Verifier(keys))


def proof_of(folder: Path, height: int) -> DecisionFile:
    store = LedgerStore.open(folder, writable=False)
    try:
        return prove_decision(store, height)
    finally:
        store.close()


def test_commit_proves_the_previous_record(folder: Path, trusted: TrustAnchor) -> None:
    store = LedgerStore.open(folder, writable=False)
    for height in (1, 2):
        data = decision_bytes(prove_decision(store, height))
        assert check_decision(data, trusted) == store.record(height)
    store.close()


def test_proofs_and_audits_use_the_last_block_with_transactions(
    folder: Path, trusted: TrustAnchor, chain: bytes
) -> None:
    ledger = ReplicatedLedger(LedgerStore.open(folder), "sdbft")
    closing = ledger.closing_block(0)
    assert closing is not None
    ledger.execute(closing, commit_proof(chain, closing, 3, "ab"))
    assert ledger.closing_block(0) is None
    ledger.close()

    store = LedgerStore.open(folder, writable=False)
    decided = record_hash(check_decision(decision_bytes(prove_decision(store, 3)), trusted))
    assert store.last_filled() == (3, decided)
    assert check_proof(prove_state(store, "clock"), decided).record.height == 3
    tip = store.tip()
    store.close()
    assert tip is not None
    assert tip[0] == 4
    for known in (decided, tip[1]):
        assert audit_ledger(folder, expected_root=known.hex()).ok
    assert not audit_ledger(folder, expected_root=closing.parent.hex()[::-1]).ok


def test_unprovable_block_is_rejected(folder: Path, tmp_path: Path, bench: Bench) -> None:
    for height in (-1, 0, 3, 9):
        with pytest.raises(InputError, match=r"not in 1\.\.2"):
            proof_of(folder, height)
    ledger = ReplicatedLedger(LedgerStore.create(tmp_path / "raft", bench.genesis), "raft")
    for name in ("joe", "kim"):
        ledger.execute(block_of(ledger, bench.register(name)))
    with pytest.raises(InputError, match=r"validators of raft trust .* no proof of block 1"):
        prove_decision(ledger.store, 1)
    ledger.close()


def _other_record(file: DecisionFile, later: DecisionFile) -> DecisionFile:
    return msgspec.structs.replace(file, record=later.record)


def _other_header(file: DecisionFile, _later: DecisionFile) -> DecisionFile:
    header = msgspec.structs.replace(decode(Header, file.header), time_s=9)
    return msgspec.structs.replace(file, header=encode(header))


def _other_proof(file: DecisionFile, later: DecisionFile) -> DecisionFile:
    return msgspec.structs.replace(file, proof=later.proof)


def _no_proof(file: DecisionFile, _later: DecisionFile) -> DecisionFile:
    return msgspec.structs.replace(file, proof=b"")


def _signed_by(signers: list[int]) -> Callable[[DecisionFile, DecisionFile], DecisionFile]:
    """Return the signatures at these indices, under the names a, b and c."""

    def forge(file: DecisionFile, _later: DecisionFile) -> DecisionFile:
        held = read_proof(file.proof).certificate
        chosen = [held.signatures[place][1] for place in signers]
        signatures = list(zip(DELEGATES, chosen, strict=False))
        changed = msgspec.structs.replace(held, signatures=signatures)
        return msgspec.structs.replace(file, proof=msgspec.msgpack.encode(Proof(changed, [])))

    return forge


@pytest.mark.parametrize(
    ("forged", "words"),
    [
        (_other_record, "does not have the proved block"),
        (_other_header, "do not form a quorum"),
        (_other_proof, "do not form a quorum"),
        (_no_proof, "do not form a quorum"),
        (_signed_by([0]), "do not form a quorum"),
        (_signed_by([0, 0]), "do not form a quorum"),
        (_signed_by([1, 0]), "do not form a quorum"),
    ],
)
def test_a_forged_proof_is_refused(
    folder: Path,
    trusted: TrustAnchor,
    forged: Callable[[DecisionFile, DecisionFile], DecisionFile],
    words: str,
) -> None:
    file = forged(proof_of(folder, 1), proof_of(folder, 2))
    with pytest.raises(ProofError, match=words):
        check_decision(decision_bytes(file), trusted)


def test_another_chain_engine_or_file_proves_nothing(folder: Path, trusted: TrustAnchor) -> None:
    file = proof_of(folder, 1)
    data = decision_bytes(file)
    assert record_hash(check_decision(data, trusted))
    for changed, words in (
        (
            TrustAnchor(bytes(32), "sdbft", trusted.members, trusted.keys),
            "belongs to another chain",
        ),
        (
            TrustAnchor(trusted.chain, "raft", trusted.members, trusted.keys),
            "quorum of raft",
        ),
        (TrustAnchor(trusted.chain, "cometbft", trusted.members, trusted.keys), "light client"),
    ):
        with pytest.raises(ProofError, match=words):
            check_decision(data, changed)
    for rubbish in (b"", b"{}", data[:-9], b"\xff"):
        with pytest.raises(ProofError, match="not a commit proof"):
            check_decision(rubbish, trusted)


def test_an_unreadable_pdf_with_validators_is_a_usage_error_and_no_invalid_proof(
    tmp_path, monkeypatch
) -> None:
    monkeypatch.setattr("gridpact.node.replica.trusted_by", lambda _: None)
    invoice = tmp_path / "2026-0001.pdf"
    invoice.write_bytes(b"%PDF-1.7")
    assert call("verify", invoice, "--validators", tmp_path).code == 2


def test_the_table_is_audited_where_there_is_one(folder: Path) -> None:
    assert audit_ledger(folder).ok
    with sqlite3.connect(folder / "ledger.sqlite") as database:
        database.execute("INSERT INTO decision_proofs VALUES (9, x'00')")
    database.close()
    assert audit_ledger(folder).violations == [
        "table decision_proofs: 1 rows are not valid commit proofs"
    ]
