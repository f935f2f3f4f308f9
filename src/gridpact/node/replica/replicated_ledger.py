"""A ledger that decided blocks are executed on.

The rule is the same on every replica and depends on the ledger alone: a block that names the tip as
its parent and lacks nothing is executed, any other one is passed over. A leader that was replaced
may leave such a block behind, and after a restart the log repeats what the ledger has already.
"""

from __future__ import annotations

import shutil
from pathlib import Path

from gridpact.core.codec import CodecError, decode
from gridpact.core.files import sync_folder
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import BlockResult, Candidate, Unreadable
from gridpact.ledger.app.decoder import judge_payload
from gridpact.ledger.kernel.blocks import header_hash, header_of
from gridpact.node.engine.candidates import Checked
from gridpact.node.engine.identity import require_engine
from gridpact.node.engine.local import LiveLedger
from gridpact.node.replica.blocks import Block, Point, proposal_of
from gridpact.node.storage.store import LedgerStore
from gridpact.node.storage.tables import translated


class Replicated(LiveLedger):
    """Store and application of one validator."""

    def __init__(self, store: LedgerStore, engine: str) -> None:
        """Bring the application to the store's height.

        Raises:
            InputError: the ledger was made by another engine.
            StoreError: what is stored does not add up; run `audit`.
        """
        super().__init__(store, engine)
        self.checked = Checked(lambda: self.application)
        self.passed_over = 0
        """Decided blocks that were not executed; without those that the ledger held when it was
        opened: the log gives them again."""

    def _load(self) -> None:
        store = self.store
        require_engine(store, self.engine)
        with translated(store.folder):
            _remove(_aside(store.folder))  # after a crash, nobody else would
        super()._load()
        self._opened = self.application.height
        self._is_unproved = store.is_unproved()

    def begin_with(self, folder: Path) -> None:
        """Replace this ledger by the one in another folder.

        A crash leaves this ledger, none or the new one, never a part of one: with none, the next
        start gets it again.

        Raises:
            StoreError: the disk refused.
        """
        place = self.store.folder
        self.store.close()
        with translated(place):
            _remove(_aside(place))
            place.rename(_aside(place))
            folder.rename(place)
            sync_folder(place.parent)
        self.store = LedgerStore.open(place)
        self._load()

    @property
    def point(self) -> Point:
        """Height and record of the last block."""
        return Point(self.application.height, self.application.last_hash)

    def execute(self, block: Block, proof: bytes = b"") -> BlockResult | None:
        """Execute a decided block and make it durable; None when it is to be passed over.

        Raises:
            StoreError: the disk refused; the block is not executed.
        """
        application = self.application
        if block.height != application.height + 1 or block.parent != application.last_hash:
            self.passed_over += block.height > self._opened
            return None
        candidates = [self.checked.candidate(raw, sealed) for raw, sealed in block.items]
        if not all(self._is_whole(candidate) for candidate in candidates):
            self.passed_over += 1
            return None
        proposal = proposal_of(block)
        result = application.finalize_block(proposal, candidates)
        self.store.save_block(proposal, candidates, result, proof)
        application.commit(result)
        self.checked.forget(receipt.transaction for receipt in result.receipts)
        self._is_unproved = bool(proof and candidates)
        return result

    def closing_block(self, time_s: int) -> Block | None:
        """Return a block without transactions, whose decision proves the last record.

        None where the last block proves nothing but the one before it, or its engine nothing.
        """
        if not self._is_unproved:
            return None
        return Block(self.application.height + 1, time_s, self.application.last_hash, [])

    def judge(self, payload: bytes) -> bytes | None:
        """Judge a proposal before it is voted for.

        Returns:
            What it is called in proofs; empty when no honest replica votes for it; None while this
            ledger lacks blocks before it.
        """
        try:
            block = decode(Block, payload)
        except CodecError:
            return b""
        application = self.application
        if block.height > application.height + 1:
            return None
        if not block.items and not self._is_unproved:
            return b""  # a leader could fill the chain with them
        candidates = [self.checked.candidate(raw, sealed) for raw, sealed in block.items]
        proposal = proposal_of(block)
        if not all(self._is_whole(candidate) for candidate in candidates):
            return b""
        if not application.process_proposal(proposal, candidates):
            return b""
        return header_hash(header_of(proposal))

    def _is_whole(self, candidate: Candidate | Unreadable) -> bool:
        """Tell whether a transaction comes with the payload that it names."""
        if isinstance(candidate, Unreadable):
            return True
        rules = self.application.rules
        return judge_payload(candidate.transaction, candidate.sealed, rules) == Verdict.ACCEPTED

    def blocks(self, first: int, most: int, bytes_max: int) -> list[Block]:
        """Return blocks as they were decided; none where payloads were removed.

        Args:
            first: height of the first one.
            most: how many at most.
            bytes_max: of envelopes and payloads, unless the first alone has more.
        """
        found: list[Block] = []
        base = self.store.base()
        if base is not None and first < base.first:
            return found
        size = 0
        for height in range(first, min(first + most, self.application.height + 1)):
            record = self.store.record(height)
            rows = self.store.transactions(height)
            items = [(row.envelope, row.sealed or b"") for row in rows]
            size += sum(len(raw) + len(sealed) for raw, sealed in items)
            if found and size > bytes_max:
                break
            if any(row.sealed is None and self._needs_payload(row.envelope) for row in rows):
                break
            found.append(Block(height, record.time_s, record.parent, items))
        return found

    def _needs_payload(self, raw: bytes) -> bool:
        transaction = self.application.readable(raw)
        return not isinstance(transaction, Verdict) and bool(transaction.envelope.payload_hash)

    def close(self) -> None:
        """Give the folder free."""
        self.store.close()


def _aside(place: Path) -> Path:
    """Return where a ledger goes while another one replaces it."""
    return place.with_name(f"{place.name}.old")


def _remove(folder: Path) -> None:
    if folder.exists():
        shutil.rmtree(folder)
