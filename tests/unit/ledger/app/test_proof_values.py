"""Proofs verify their claim, and any modification is rejected with a specific error.

Proofs are built from a running chain, as a host builds them from its store, and each part is then
modified in turn.
"""

from collections.abc import Callable

import msgspec
import pytest
from tests.support.ledger_harness import DAY, MARKET, SLOT, UNIT, Bench

from gridpact.core.codec import encode, sha256
from gridpact.core.model import LineKind, Phase, Verdict
from gridpact.ledger.app.proof_values import Statement, open_claim
from gridpact.ledger.kernel import Document, account_key
from gridpact.ledger.kernel.blocks import Receipt, Record, record_hash
from gridpact.ledger.kernel.proofs import (
    ProofError,
    ProofFile,
    ProvedDocument,
    StateClaim,
    TransactionClaim,
    check_proof,
    proof_bytes,
    read_proof,
    state_proof,
    transaction_proof,
)
from gridpact.ledger.kernel.trees import inclusion_proof, leaf_hash

BILL = f"bill/ann/{DAY}"


class Proofs:
    """A settled slot with a bill of Ann, and the last block with three transactions."""

    def __init__(self) -> None:
        bench = self.bench = Bench()
        bench.join("ann", "bob", deposit_nano=UNIT)
        bench.open()
        bench.accept(bench.bid("ann", 200_000, 1_000), bench.offer("bob", 100_000, 600))
        bench.walk(Phase.DELIVERED)
        bench.accept(bench.reading("ann", 1_000), bench.reading("bob", 0, 600))
        bench.walk(Phase.SETTLED)
        assert bench.result is not None
        self.lines: list[Document] = [d for d in bench.result.documents if d.owner == "ann"]
        self.sent = [
            bench.withdraw("ann", 5)[0:2],
            bench.bid("bob", 200_000, 1),
            bench.tariff(first_s=SLOT + 9_000),
        ]
        bench.block(*self.sent)
        self.receipts = bench.result.receipts
        self.record: Record = bench.result.record
        self.root = record_hash(self.record)

    def state(self, key: str) -> StateClaim:
        entry, path = self.bench.application.query(key)
        documents = [ProvedDocument(d.salt, d.data) for d in self.lines] if key == BILL else []
        return StateClaim(
            key=key,
            salt=b"" if entry is None else entry.salt,
            value=None if entry is None else encode(entry.value),
            path=encode(path),
            documents=documents,
        )

    def transaction(self, index: int) -> TransactionClaim:
        assert self.bench.result is not None
        receipts = [encode(receipt) for receipt in self.bench.result.receipts]
        raws = [raw for raw, _ in self.sent]
        return TransactionClaim(
            envelope=raws[index],
            receipt=receipts[index],
            index=index,
            envelope_path=inclusion_proof([leaf_hash(raw) for raw in raws], index),
            receipt_path=inclusion_proof([leaf_hash(data) for data in receipts], index),
        )


@pytest.fixture(scope="module")
def proofs() -> Proofs:
    return Proofs()


def open_proof(proofs: Proofs, claim: StateClaim) -> Statement:
    """Parse, verify and decode a proof, starting from its file bytes."""
    data = proof_bytes(state_proof(proofs.record, claim))
    proved = check_proof(read_proof(data), proofs.root)
    assert proved.state == claim
    return open_claim(claim)


def test_a_value_of_every_privacy_is_proved_and_opened(proofs: Proofs) -> None:
    for key in (account_key("ann"), f"slot/{MARKET}/{SLOT}", "party/bob", "claim/ann/2"):
        statement = open_proof(proofs, proofs.state(key))
        assert statement.value == proofs.bench.application.state.entries[key].value
        assert statement.lines == ()


def test_absence_is_proved_too(proofs: Proofs) -> None:
    assert open_proof(proofs, proofs.state("party/nobody")) == Statement("party/nobody", None, ())
    with pytest.raises(ProofError, match="is absent"):
        open_proof(proofs, msgspec.structs.replace(proofs.state("party/bob"), value=None))


def test_a_bill_comes_with_all_its_lines(proofs: Proofs) -> None:
    statement = open_proof(proofs, proofs.state(BILL))
    assert statement.value == proofs.bench.bill("ann")
    assert [line.kind for line in statement.lines] == [
        LineKind.PURCHASE,
        LineKind.NETWORK_FEE,
        LineKind.GRID_IMPORT,
    ]
    assert sum(line.amount_nano for line in statement.lines) == -222_000_000


@pytest.mark.parametrize(
    "tamper",
    [
        lambda lines: lines[:-1],
        lambda lines: lines[1:],
        lambda lines: [*lines, lines[0]],
        lambda lines: [lines[1], lines[0], lines[2]],
        lambda lines: [*lines[:2], ProvedDocument(bytes(32), lines[2].data)],
        lambda lines: [*lines[:2], ProvedDocument(lines[2].salt, lines[0].data)],
    ],
)
def test_lines_of_another_bill_are_rejected(
    proofs: Proofs, tamper: Callable[[list[ProvedDocument]], list[ProvedDocument]]
) -> None:
    claim = proofs.state(BILL)
    with pytest.raises(ProofError, match=rf"lines differ from the 3 in '{BILL}'"):
        open_claim(msgspec.structs.replace(claim, documents=tamper(claim.documents)))


def test_malformed_line_is_rejected(proofs: Proofs) -> None:
    claim = proofs.state(BILL)
    odd = ProvedDocument(claim.documents[0].salt, b"\x90")
    with pytest.raises(ProofError, match="not a BillLine"):
        open_claim(msgspec.structs.replace(claim, documents=[odd]))


def test_lines_belong_to_bills_only(proofs: Proofs) -> None:
    claim = proofs.state("party/bob")
    with pytest.raises(ProofError, match="is not a bill"):
        open_claim(msgspec.structs.replace(claim, documents=proofs.state(BILL).documents))


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ({"key": "party/ann"}, "does not show"),
        ({"salt": bytes(32)}, "does not show"),
        ({"value": b"\x90"}, "does not show"),
        ({"path": b"\x90"}, "path is malformed"),
    ],
)
def test_no_part_of_a_state_proof_can_be_changed(
    proofs: Proofs, fields: dict[str, object], said: str
) -> None:
    claim = msgspec.structs.replace(proofs.state(account_key("bob")), **fields)
    with pytest.raises(ProofError, match=said):
        check_proof(state_proof(proofs.record, claim), proofs.root)


@pytest.mark.parametrize(
    ("key", "said"), [("nothing/x", "has a key prefix"), ("account/ann", "not a Account")]
)
def test_value_of_the_wrong_type_is_rejected(proofs: Proofs, key: str, said: str) -> None:
    claim = msgspec.structs.replace(proofs.state("party/bob"), key=key)
    with pytest.raises(ProofError, match=said):
        open_claim(claim)


@pytest.mark.parametrize("index", range(3))
def test_a_transaction_is_proved_with_its_verdict(proofs: Proofs, index: int) -> None:
    claim = proofs.transaction(index)
    proved = check_proof(transaction_proof(proofs.record, claim), proofs.root)
    assert proved.transaction == claim
    assert proved.receipt is not None
    assert proved.receipt.transaction == sha256(claim.envelope)
    expected = [Verdict.ACCEPTED, Verdict.GATE_CLOSED, Verdict.ACCEPTED]
    assert proved.receipt.verdict == expected[index]


def test_no_part_of_a_transaction_proof_can_be_changed(proofs: Proofs) -> None:
    honest, other = proofs.transaction(0), proofs.transaction(1)
    for fields, said in (
        ({"index": 1}, "is not at index 1"),
        ({"index": 3}, "is not at index 3"),
        ({"index": -1}, "is not at index -1"),
        ({"envelope": other.envelope}, "envelope is not at index 0"),
        ({"envelope_path": []}, "envelope is not at index 0"),
        ({"envelope_path": other.envelope_path}, "envelope is not at index 0"),
        ({"receipt": encode(Receipt(bytes(32), 0, b""))}, "receipt is not at index 0"),
        ({"receipt_path": other.receipt_path}, "receipt is not at index 0"),
    ):
        claim = msgspec.structs.replace(honest, **fields)
        with pytest.raises(ProofError, match=said):
            check_proof(transaction_proof(proofs.record, claim), proofs.root)


def test_proof_is_bound_to_one_record(proofs: Proofs) -> None:
    proof = state_proof(proofs.record, proofs.state("party/bob"))
    with pytest.raises(ProofError, match="not for the given root"):
        check_proof(proof, bytes(32))
    forged = msgspec.structs.replace(proofs.record, market_root=bytes(32))
    with pytest.raises(ProofError, match="does not match its market and engine roots"):
        check_proof(msgspec.structs.replace(proof, record=encode(forged)), record_hash(forged))
    with pytest.raises(ProofError, match="record cannot be read"):
        check_proof(msgspec.structs.replace(proof, record=b"\x90"), proofs.root)


def test_claim_type_must_match_the_proof_content(proofs: Proofs) -> None:
    state, transaction = proofs.state("party/bob"), proofs.transaction(0)
    record = encode(proofs.record)
    for claim, first, second in (
        ("state", None, transaction),
        ("state", state, transaction),
        ("transaction", state, None),
        ("transaction", None, None),
    ):
        mixed = ProofFile("gridpact-proof", 1, record, claim, first, second)
        with pytest.raises(ProofError, match="does not match its declared type"):
            check_proof(mixed, proofs.root)


@pytest.mark.parametrize("data", [b"", b"{}", b"[1]", b"\xff", b'{"format": "other"}'])
def test_malformed_proof_file_is_rejected(data: bytes) -> None:
    with pytest.raises(ProofError, match="not a gridpact proof"):
        read_proof(data)
