"""The ledger on which committed blocks are executed.

The execution rule depends only on the ledger, so it is the same on every replica: a block is
executed if its parent is the tip and it has all its payloads, and skipped otherwise. Skipped blocks
come from deposed leaders, and from the log replaying executed blocks after a restart.
"""

import shutil
from pathlib import Path
from typing import cast

from gridpact.core.codec import CodecError, decode
from gridpact.core.files import sync_folder
from gridpact.core.model import Verdict
from gridpact.ledger.accounts.erasures import ERASURE_LEAF, ErasureRequest
from gridpact.ledger.app.application import BlockResult, Candidate, UndecodableTransaction
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.governance.types import Propose
from gridpact.ledger.kernel.blocks import header_hash, header_of, proposal_hash, record_hash
from gridpact.ledger.policy.office import DeclareFees, ProposePolicy
from gridpact.ledger.policy.oversight import ProposeOversight
from gridpact.node.engine.candidates import CandidateCache
from gridpact.node.engine.clock import is_plausible
from gridpact.node.engine.identity import require_engine
from gridpact.node.engine.local import LiveLedger
from gridpact.node.replica.blocks import Block, Point, proposal_of
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.commit_proofs import complete_from


class ReplicatedLedger(LiveLedger):
    """The store and application of one validator."""

    def __init__(self, store: LedgerStore, engine: str) -> None:
        """Load the application at the store's height.

        Raises:
            InputError: the ledger was created by another engine.
            StoreError: the stored data is inconsistent; run `ledger audit`.
        """
        super().__init__(store, engine)
        self.checked = CandidateCache(lambda: self.application)
        self.passed_over = 0
        """Number of skipped blocks, not counting those that the log replays after a restart."""
        self._skipped_proofs: dict[int, bytes] = {}
        """Commit proofs by height of the blocks that were skipped since the last executed one."""

    def _load(self) -> None:
        store = self.store
        require_engine(store, self.engine)
        with store_errors(store.folder):
            _remove(_old_path(store.folder))  # left by `begin_with`, or by a crash in it
        super()._load()
        self._opened = self.application.height
        self._is_unproved = store.is_unproved()
        self._validated: tuple[Block, list[Candidate | UndecodableTransaction]] | None = None
        """The last block that `validate` accepted, with its candidates, until one is executed."""

    def begin_with(self, folder: Path) -> None:
        """Replace this ledger with the one in another folder.

        A crash leaves the old ledger, the new one or none, but never a partial one. With none, the
        next start fetches it again.

        Raises:
            StoreError: the disk operation failed.
        """
        target = self.store.folder
        self.store.close()
        with store_errors(target):
            _remove(_old_path(target))
            target.rename(_old_path(target))
            folder.rename(target)
            sync_folder(target.parent)
        self.store = LedgerStore.open(target)
        self._load()

    @property
    def point(self) -> Point:
        """Height and hash of the last block."""
        return Point(self.application.height, self.application.last_hash)

    def find_point(self, block: Block) -> Point:
        """Return the height and hash of a committed block, or of the tip if it is not stored.

        During log replay the ledger is ahead of the log. Looking the block up gives the same result
        as on the replicas that are executing it for the first time.
        """
        if block.height < self.application.height and self.store.record_bytes(block.height):
            record = self.store.record(block.height)
            if record.proposal == proposal_hash(proposal_of(block)):
                return Point(block.height, record_hash(record))
        return self.point

    def requests_erasure(self, height: int) -> bool:
        """Return whether the executed block at this height requests the erasure of a member."""
        state = self.application.state
        requests = (state.entries[key].value for key in state.group(ERASURE_LEAF.name))
        return any(cast(ErasureRequest, request).height == height for request in requests)

    def execute(self, block: Block, proof: bytes = b"") -> BlockResult | None:
        """Execute a committed block and make it durable; return None if it is skipped.

        Raises:
            StoreError: the write failed, and the block is not applied.
        """
        application = self.application
        # Skipping blocks that do not extend the tip makes log replay idempotent.
        if block.height != application.height + 1 or block.parent != application.last_hash:
            if block.height > self._opened:
                self.passed_over += 1
            if proof:
                self._skipped_proofs[block.height] = proof
            return None
        validated, self._validated = self._validated, None
        # The committed block may differ from the validated one, so compare its payloads too.
        if validated is not None and validated[0] == block:
            candidates = validated[1]
        else:
            candidates = self.checked.candidates(block.items)
            if not all(self._has_payload(candidate) for candidate in candidates):
                self.passed_over += 1
                return None
        proposal = proposal_of(block)
        result = application.finalize_block(proposal, candidates)
        # Invariant: the block is saved before its state becomes visible to readers.
        self.store.save_block(proposal, candidates, result, self._complete(block.height, proof))
        application.commit(result)
        self.checked.forget(receipt.transaction for receipt in result.receipts)
        self._is_unproved = bool(proof and candidates)
        return result

    def _complete(self, height: int, proof: bytes) -> bytes:
        """Add to a commit proof the membership changes from the proofs of blocks not executed.

        The replica delivers each change once, possibly with a block that a snapshot has replaced.
        """
        if not proof or not self._skipped_proofs:
            return proof
        proofs, self._skipped_proofs = self._skipped_proofs | {height: proof}, {}
        return complete_from(self.engine, proofs, height) or proof

    def closing_block(self, time_s: int) -> Block | None:
        """Return an empty block whose commit proves the last block, or None if none is needed.

        None is needed if the last block is itself empty, or if the engine produces no proofs.
        """
        if not self._is_unproved:
            return None
        return Block(self.application.height + 1, time_s, self.application.last_hash, [])

    def validate(self, payload: bytes) -> bytes | None:
        """Validate a proposal before the replica votes on it.

        Returns:
            The header hash that commit proofs name; empty if the proposal is invalid; None while
            the ledger lacks its predecessors.
        """
        try:
            block = decode(Block, payload)
        except CodecError:
            return b""
        application = self.application
        if block.height > application.height + 1:
            return None
        if not block.items and not self._is_tip_filled():
            return b""  # otherwise a leader could flood the chain with empty blocks
        candidates = self.checked.candidates(block.items)
        bodies = (item.transaction.body for item in candidates if isinstance(item, Candidate))
        has_proposal = any(
            isinstance(body, Propose | ProposePolicy | ProposeOversight | DeclareFees)
            for body in bodies
        )
        # The clock is compared here and not in `process_proposal`, which an audit replays later.
        if not is_plausible(application, block.time_s, starts_timing=has_proposal):
            return b""
        proposal = proposal_of(block)
        if not application.process_proposal(proposal, candidates):
            return b""
        self._validated = block, candidates
        return header_hash(header_of(proposal))

    def _is_tip_filled(self) -> bool:
        """Return whether the last block has transactions, even if it came from a peer's ledger."""
        height = self.application.height
        return height > 0 and self.store.record(height).transactions > 0

    def _has_payload(self, candidate: Candidate | UndecodableTransaction) -> bool:
        """Return whether a transaction comes with the payload that its envelope commits to."""
        if isinstance(candidate, UndecodableTransaction):
            return True
        rules = self.application.rules
        return (
            verify_payload_hash(candidate.transaction, candidate.sealed, rules) == Verdict.ACCEPTED
        )

    def blocks(self, first: int, count_max: int, bytes_max: int) -> list[Block]:
        """Return committed blocks, stopping at the first one with an erased payload.

        Args:
            first: the height of the first block.
            count_max: the maximum number of blocks.
            bytes_max: the size limit of envelopes and payloads; the first block may exceed it.
        """
        blocks_read: list[Block] = []
        base = self.store.base()
        if base is not None and first < base.first:
            return blocks_read
        size = 0
        for height in range(first, min(first + count_max, self.application.height + 1)):
            record = self.store.record(height)
            rows = self.store.transactions(height)
            items = [(row.envelope, row.sealed or b"") for row in rows]
            size += sum(len(raw) + len(sealed) for raw, sealed in items)
            if blocks_read and size > bytes_max:
                break
            if any(row.sealed is None and self._needs_payload(row.envelope) for row in rows):
                break
            blocks_read.append(Block(height, record.time_s, record.parent, items))
        return blocks_read

    def _needs_payload(self, raw: bytes) -> bool:
        transaction = self.application.readable(raw)
        return not isinstance(transaction, Verdict) and bool(transaction.envelope.payload_hash)

    def close(self) -> None:
        """Close the store and release its folder."""
        self.store.close()


def _old_path(folder: Path) -> Path:
    """Return the path to which a ledger is moved while it is being replaced."""
    return folder.with_name(f"{folder.name}.old")


def _remove(folder: Path) -> None:
    if folder.exists():
        shutil.rmtree(folder)
