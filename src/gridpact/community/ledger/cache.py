"""The state of a community's ledger, which a program keeps between reads and writes."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import chain
from threading import Lock
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.ledger.disk import MEMBER_DAYS, MEMBER_SLOTS, ArchiveIndex, DiskEntries
from gridpact.community.ledger.state import Block, LedgerState
from gridpact.ledger.app.day_kinds import DAY_KINDS
from gridpact.ledger.archive.types import SLOT_NAMESPACES, TRADING_DAY_NAMESPACES
from gridpact.ledger.kernel.archive import ARCHIVE
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.kernel.proofs import ProofFile
from gridpact.ledger.rules.transactions import Claim, Kind
from gridpact.markets.sharing.days.handlers import DAY_KINDS as SETTLEMENT_KINDS
from gridpact.node.client.submission import has_node, runs_by_itself, send
from gridpact.node.engine.identity import EMBEDDED, stored_engine
from gridpact.node.engine.local import LiveLedger, ResidentState
from gridpact.node.storage.state_ranges import decode_rows, stream_live_except
from gridpact.node.storage.store import DATABASE
from gridpact.node.verification.prover import prove_states

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.core.model import Verdict
    from gridpact.ledger.kernel import Entry
    from gridpact.node.client.submitter import TransactionRequest
    from gridpact.node.storage.store import LedgerStore

_OFFICE_KINDS = frozenset((*DAY_KINDS, *SETTLEMENT_KINDS, Kind.MARKET_TERMS, Kind.CLOSE_ACCOUNT))
_OFFICE_NAMESPACES = frozenset(("energy", "marks", "member-day"))
"""Only `_OFFICE_KINDS` change these namespaces, which hold most of a community's state."""
_ENCODED = MEMBER_DAYS.union(SLOT_NAMESPACES, TRADING_DAY_NAMESPACES) - {"bill", "credit"}
"""Large namespaces, whose entries are decoded on each use. Every balance needs the bills."""
_CLOCK_STEP_NS = 2 * 10**9
"""The resolution of modification times on the coarsest file systems."""
_read_envelope = msgspec.msgpack.Decoder(Envelope).decode


def read_block(store: LedgerStore) -> Block:
    """Return the height and the record of a ledger's last block."""
    height = store.height()
    return height, store.record_bytes(height)


def read_stamp(ledger: Path) -> object | None:
    """Return a value that changes with a ledger's files, without opening them; None if unknown."""
    stamp = []
    for name in (DATABASE, f"{DATABASE}-wal"):
        try:
            status = (ledger / name).stat()
        except OSError:
            continue
        if status.st_size:  # Readers create and delete an empty log.
            # Two writes in quick succession may get the same time, so a recent one proves nothing.
            if time.time_ns() - status.st_mtime_ns < _CLOCK_STEP_NS:
                return None
            stamp.append((status.st_ino, status.st_size, status.st_mtime_ns))
    return stamp or None


def has_only_trading_since(store: LedgerStore, block: Block) -> bool:
    """Return whether no transaction after a block concerns days, members, invoices or terms."""
    height, record = block
    if record is None or store.record_bytes(height) != record:
        return False  # The ledger was replaced.
    if (base := store.base()) is not None and base.first > height + 1:
        return False  # A validator has skipped blocks by means of a snapshot.
    envelopes = store.accepted_envelopes(height)
    return _OFFICE_KINDS.isdisjoint(_read_envelope(data).kind for _, data in envelopes)


def has_office_claims(state: LedgerState) -> bool:
    """Return whether an office transaction is deferred, and may take effect in any new block."""
    return any(claim.kind in _OFFICE_KINDS for claim in state.select("claim", Claim).values())


class LedgerCache:
    """Reads and writes one ledger, and decodes only changed entries. Any thread may use it."""

    def __init__(self, *, with_archive: bool = True) -> None:
        """Create an empty cache.

        Args:
            with_archive: False skips the archived entries, whose number grows with the years.
        """
        self._with_archive = with_archive
        self._state = LedgerState({})
        self._archive = ArchiveIndex()
        self._archive_version: object = None
        self._resident = ResidentState()
        self._is_writing = False
        self._lock = Lock()
        self._using_resident = Lock()
        """Held for long; it is taken before `_lock`."""

    def read(self, store: LedgerStore) -> LedgerState:
        """Return the latest state, or the previous one while `write` is running.

        Raises:
            StoreError: the ledger cannot be read or is damaged.
        """
        with self._lock, store.one_moment():
            block, old = read_block(store), self._state
            if block != old.block and not self._is_writing:
                archive = self._read_archive(store)
                entries = archive.day_entries | self._read_live(store)
                disk = DiskEntries.survey(store, archive)
                self._state = LedgerState(entries, old, block, disk)
            return self._state

    def write(
        self,
        ledger: Path,
        transactions: Sequence[TransactionRequest],
        nonces: Mapping[str, int] | None = None,
    ) -> list[Verdict]:
        """Submit transactions as `send` does. The caller holds the lock of the community."""
        if runs_by_itself(ledger):  # This may wait for a quorum, which must not hold up readers.
            return send(ledger, transactions, nonces=nonces)
        with self._use_resident() as resident:
            with self._lock:
                self._is_writing = True
            try:
                return send(ledger, transactions, resident=resident)
            finally:
                self._is_writing = False

    def prepare_writing(self, store: LedgerStore) -> None:
        """Check an idle ledger and load its engine's state, which the first write would wait for.

        The caller holds a read transaction on the store.
        """
        with self._use_resident() as resident:
            if not has_node(store.folder) and stored_engine(store) == EMBEDDED:
                resident.application = LiveLedger(store, EMBEDDED, resident).application

    def prove(self, store: LedgerStore, keys: Sequence[str]) -> list[ProofFile]:
        """Prove entries as `prove_states` does. The caller holds a read transaction."""
        self.prepare_writing(store)
        with self._use_resident() as resident:
            return prove_states(store, keys, resident)

    @contextmanager
    def _use_resident(self) -> Iterator[ResidentState]:
        with self._using_resident:
            self._resident.known = self._state.loaded
            try:
                yield self._resident
            finally:
                self._resident.known = {}  # An old state would keep an erased member in memory.

    def _read_live(self, store: LedgerStore) -> dict[str, Entry]:
        old, application = self._state, self._resident.application
        if application is not None and (application.height, application.last_hash) != store.tip():
            self._resident.application = None
        has_only_trades = not has_office_claims(old) and has_only_trading_since(store, old.block)
        unchanged = _OFFICE_NAMESPACES if has_only_trades else ()
        entries = dict(chain.from_iterable(map(old.list_loaded, unchanged)))
        rows = stream_live_except(store, MEMBER_SLOTS.union(unchanged))
        entries.update(decode_rows(store, rows, old.loaded, _ENCODED))
        return entries

    def _read_archive(self, store: LedgerStore) -> ArchiveIndex:
        # Archiving changes the root of a period, and an erasure closes an account.
        roots: Mapping[str, bytes] = dict(store.public_rows(f"{ARCHIVE}/", f"{ARCHIVE}0"))
        version = store.genesis, roots, store.keys_with_prefix("closure/")
        if self._with_archive and version != self._archive_version:
            self._archive = ArchiveIndex.read(store, self._archive.day_entries)
            self._archive_version = version
        return self._archive
