"""Confirmation of a document's block by a partner's ledger, or by its public files."""

from datetime import UTC, date, datetime
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.views.proofs.issued import DocumentClaim, Status, ask_partner
from gridpact.core.errors import GridpactError
from gridpact.core.files import PROOF_BYTES_MAX
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.node.membership.layout import GENESIS, LEDGER
from gridpact.node.replica.folders import read_genesis, trusted_by
from gridpact.node.verification.block_lookup import Finding, build_claim
from gridpact.node.verification.commit_proofs import check_state_commit

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.ledger.kernel.blocks import Record
    from gridpact.ledger.kernel.proofs import StateClaim
    from gridpact.ledger.rules.genesis import Genesis

Evidence = Literal["ledger", "commit-proof"]
_REASONS = {
    Finding.BEHIND: "this validator's ledger does not have it, perhaps because it is behind",
    Finding.BEFORE: "its block may be older than the ledger of this validator",
    Finding.OTHER_LEDGER: "it comes from another ledger than that of these validators",
    Finding.OTHER_BLOCK: "its block is not in this validator's ledger",
    Finding.ENDED_LEDGER: "it comes from a ledger that the community had already left",
    Finding.EARLY_BLOCK: "its block is from before its bill was complete",
}


class UnconfirmedError(GridpactError):
    """The given files neither confirm a document nor contradict it."""


class DocumentStatusError(GridpactError):
    """A partner's ledger does not have a document as a valid one."""

    def __init__(self, status: Status) -> None:
        super().__init__(status)
        self.status = status


class Confirmation(NamedTuple):
    """The evidence that confirmed a block, and the genesis of the trusted folder."""

    evidence: Evidence
    genesis: Genesis
    needs_recipient: bool = False
    """Whether the folder's ledger shows that the document must prove its recipient."""
    confirmed: tuple[str, ...] = ()
    """The document's values that the folder's ledger and stated accounts confirm."""


def confirm_block(
    home: Path,
    record: Record,
    bill: StateClaim | None,
    last_day: date,
    commit: bytes,
    document: DocumentClaim | None = None,
) -> Confirmation:
    """Confirm a block by the ledger in a validator's folder, or else by its commit proof.

    Args:
        home: a validator's folder, or its public files as `trusted_by` takes them.
        bill: the proof of the bill under that block.
        last_day: the last day of the document's period.
        commit: the commit proof in the document; empty if it has none.
        document: the document's values, which only a ledger can confirm.

    Raises:
        ProofError: the folder contradicts the document.
        UnconfirmedError: the folder cannot tell.
        DocumentStatusError: the block is genuine, or its member is erased, but the document fails.
    """
    has_ledger = (home / LEDGER).is_dir()
    folder = home / LEDGER if has_ledger else home
    genesis = read_genesis(folder if folder.is_file() else folder / GENESIS, PROOF_BYTES_MAX)
    is_same_chain = record.genesis == genesis_hash(genesis)
    if has_ledger:
        # A commit proof fills the gap below a snapshot, whose state still has the issued totals.
        is_signed = bool(commit) and is_same_chain
        claim = build_claim(record, last_day, bill)
        answer = ask_partner(home, claim, document, is_signed=is_signed)
        finding = answer.finding
        if finding.is_contradiction:
            raise ProofError(_REASONS[finding])
        if finding is Finding.BEFORE and is_signed:
            _check_commit(home, genesis, record, last_day, commit)
        elif finding is not Finding.CONFIRMED and answer.status is not Status.ERASED:
            raise UnconfirmedError(_REASONS[finding])
        if document and answer.status is not Status.ISSUED:
            raise DocumentStatusError(answer.status)
        evidence: Evidence = "ledger" if finding is Finding.CONFIRMED else "commit-proof"
        return Confirmation(evidence, genesis, answer.needs_recipient, answer.confirmed)
    if not is_same_chain:
        if genesis.succession:  # Only the ledger shows whether the community had moved by then.
            raise UnconfirmedError("it comes from another ledger, perhaps from before a move")
        raise ProofError(f"{_REASONS[Finding.OTHER_LEDGER]}; after a move, get their new files")
    if not commit:
        raise UnconfirmedError("it carries no commit proof, and the folder holds no ledger")
    _check_commit(home, genesis, record, last_day, commit)
    return Confirmation("commit-proof", genesis)


def _check_commit(
    home: Path, genesis: Genesis, record: Record, last_day: date, commit: bytes
) -> None:
    if len(genesis.validators) < 2:
        raise UnconfirmedError("the ledger has a single founder, who can sign any block alone")
    check_state_commit(commit, record, trusted_by(home))
    if record.time_s and last_day > datetime.fromtimestamp(record.time_s, UTC).date():
        raise ProofError(_REASONS[Finding.EARLY_BLOCK])
