"""Verification of an issued document against the office's own ledger and files."""

from contextlib import closing

from gridpact.community.billing.issue_log import DOCUMENTS, issued_documents
from gridpact.community.billing.recipients import (
    list_bill_sources,
)
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.types import Document
from gridpact.community.office import Office
from gridpact.community.views.proofs.comparison import Comparison, compare_with_proof
from gridpact.community.views.proofs.issued import Status
from gridpact.core.codec import CodecError, sha256
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.kernel.blocks import Record, read_record, record_hash
from gridpact.ledger.kernel.check_code import code_of
from gridpact.ledger.kernel.proofs import ProofError, check_proof, read_proof
from gridpact.node.storage.predecessors import list_predecessors, name_predecessor
from gridpact.node.storage.store import LedgerStore


def verify_document(store: LedgerStore, bill: ClosedBill, document: Document) -> Comparison:
    """Check a document as `gridpact verify` does, with the block hash from a ledger.

    Raises:
        ProofError: the proof, the check code or an amount does not match the ledger.
    """
    proofs = [read_proof(data) for data in (bill.proof, *list_bill_sources(bill))]
    try:
        record = read_record(proofs[0].record)
    except CodecError as error:
        raise ProofError(f"the block record cannot be read: {error}") from error
    height, root = record.height, _find_block_hash(store, record)
    if code_of(root) != document.check_code:
        raise ProofError(f"the check code of {document.number} does not match block {height}")
    claims = [check_proof(proof, root).state for proof in proofs]
    statements = [open_claim(claim) for claim in claims if claim is not None]
    if len(statements) < len(claims) or not statements[0].key.startswith(f"bill/{bill.member}/"):
        raise ProofError(f"the proof of {document.number} does not match the member's bill")
    own, *sources = statements
    return compare_with_proof(write_xml(document), own, store.genesis.currency, sources)


def judge_file(office: Office, number: str, digest: str) -> Status:
    """Return the status of a PDF, given its SHA-256 in hexadecimal.

    Without the right digest, the answer does not even show whether the number exists.
    """
    rows = issued_documents(office)
    periods = (row.period for row in rows if row.document.number == number)
    paths = (office.folder / DOCUMENTS / period / f"{number}.pdf" for period in periods)
    if not any(path.is_file() and sha256(path.read_bytes()).hex() == digest for path in paths):
        return Status.UNKNOWN
    is_cancelled = any(row.document.cancels == number for row in rows)
    return Status.CANCELLED if is_cancelled else Status.ISSUED


def _find_block_hash(store: LedgerStore, record: Record) -> bytes:
    """Return the ledger's own hash of a proof's block, which may be from before a move."""
    for folder in list_predecessors(store.folder, store.genesis):
        if folder.name == name_predecessor(record.genesis):
            with closing(LedgerStore.open(folder, writable=False)) as frozen:
                return _find_block_hash(frozen, record)
    if store.record_bytes(record.height) is None:
        raise ProofError(f"the ledger has no block {record.height}")
    return record_hash(store.record(record.height))
