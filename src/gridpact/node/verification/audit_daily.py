"""The daily audit, which continues from the last good one and rechecks a slice of older rows.

It can only confirm a ledger. At any doubt a full audit decides, so a damaged or outdated
checkpoint raises no false alarm, and violations are described in one place.
"""

import asyncio
from collections.abc import Callable, Container, Sequence
from contextlib import closing, suppress
from hashlib import file_digest, sha256
from pathlib import Path
from zlib import crc32

import msgspec

from gridpact.core.errors import GridpactError, InvariantError, StoreError
from gridpact.ledger.kernel import owner_of
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.node.storage.row_streams import EventCursor, stream_state
from gridpact.node.storage.store import CACHE, DATABASE, GENESIS, LedgerStore
from gridpact.node.verification.audit import COUNTED, Replay, audit_predecessors, audit_store
from gridpact.node.verification.audit_checkpoint import (
    CHECKPOINT,
    Checkpoint,
    read_checkpoint,
    write_draft,
)
from gridpact.node.verification.audit_report import AuditReport
from gridpact.node.verification.audit_rows import check_zones

SLICES = 28
"""Days after which a row is due again. Two of 30 are spare, because audits start a little later
each day."""
RUN_BLOCKS = 16
"""Number of consecutive blocks in one slice, which lie next to each other on the disk."""
Progress = Callable[[int, int], None] | None


def audit_daily(
    ledger: Path, draft: Path | None, day: int, *, is_full: bool = False, progress: Progress = None
) -> AuditReport:
    """Audit a ledger from its checkpoint, and write the next one into `draft` if it passes.

    Args:
        day: today, counted from 1970.
        is_full: whether to ignore the checkpoint.
    """
    report = AuditReport()
    try:
        with closing(LedgerStore.open(ledger, writable=False)) as store, store.one_moment():
            checkpoint = None
            # Column types are checked only once in a cycle, so damage can raise any error here.
            with suppress(Exception):
                checkpoint = None if is_full else _continue(store, report, day, progress)
            if checkpoint is None:
                report = AuditReport()
                checkpoint = _audit_all(store, report, day, progress)
            if checkpoint is not None and draft is not None:
                try:
                    write_draft(draft, checkpoint, store)
                except OSError:  # On a full disk the former checkpoint stays, and is still valid.
                    with suppress(OSError), draft.open("r+b") as file:
                        file.truncate()
    except (StoreError, InvariantError) as error:
        report.violations.append(f"replay stopped: {error}")
    except GridpactError as error:  # The ledger is missing, or of a later version.
        report.violations += str(error).splitlines()
    return report


def _audit_all(
    store: LedgerStore, report: AuditReport, day: int, progress: Progress
) -> Checkpoint | None:
    """Run a full audit, and return its checkpoint if it passes."""
    audit_store(store, report, progress)
    # The frozen ledgers are hashed before their audit, so no change can slip in between.
    fixed_hash = _hash_fixed_data(store) if report.ok else b""
    audit_predecessors(store, report, "", progress)
    if not report.ok or not report.height:
        return None
    counts = {table: store.count(table) for table in ("transactions", *COUNTED)}
    hashes = _hash_blocks(store, [b""] * SLICES, range(1, report.height + 1))
    return Checkpoint(day, store.record(report.height), store.base(), counts, hashes, fixed_hash)


def _continue(
    store: LedgerStore, report: AuditReport, day: int, progress: Progress
) -> Checkpoint | None:
    """Audit from the checkpoint, and return the next one; None if a full audit is needed."""
    with (store.folder / CACHE / CHECKPOINT).open("rb") as file:
        last, entries = read_checkpoint(file, store.folder)
        # Missed days are made up for. After the clock was set back, all slices are due.
        days = day - last.day if 0 <= day - last.day < SLICES else SLICES
        due = {(day - ago) % SLICES for ago in range(days)}
        replay = Replay(store, report, lambda key: crc32(key.encode()) % SLICES in due)
        is_same_chain = last.record.genesis == replay.application.genesis_hash
        if not (
            is_same_chain and last.base == store.base() and replay.resume(last.record, entries)
        ):
            return None
    if replay.application.state_map.root != last.record.market_root:
        return None
    hashes = _hash_blocks(store, [b""] * SLICES, range(1, last.record.height + 1), due)
    if any(hashes[index] != last.block_hashes[index] for index in due):
        return None
    # A closure deletes the bills against which the member's older lines would be rechecked.
    if not asyncio.run(replay.run(progress)) or not report.ok or replay.lines.closed_accounts:
        return None
    added = {"transactions": report.transactions, **replay.counts}
    counts = {table: last.counts[table] + count for table, count in added.items()}
    if 0 in due and (  # The first slice has the checks that cannot be divided.
        store.damage()
        or any(store.count(table) != count for table, count in counts.items())
        or _hash_fixed_data(store) != last.fixed_hash
        or check_zones(store, replay.application.state)
    ):
        return None
    report.transactions = counts["transactions"]
    report.base_height = 0 if last.base is None else last.base.height
    hashes = _hash_blocks(
        store, last.block_hashes, range(last.record.height + 1, report.height + 1)
    )
    return Checkpoint(day, store.record(report.height), last.base, counts, hashes, last.fixed_hash)


def _hash_blocks(
    store: LedgerStore,
    before: Sequence[bytes],
    heights: range,
    slices: Container[int] = range(SLICES),
) -> list[bytes]:
    """Extend the hash chains of some slices by the rows of their blocks."""
    hashes = list(before)
    events = EventCursor(store, heights.start)
    for height in heights:
        if (index := height // RUN_BLOCKS % SLICES) in slices:
            rows = store.record_bytes(height), store.transactions(height), events.read(height)
            hashes[index] = sha256(hashes[index] + msgspec.msgpack.encode(rows)).digest()
    return hashes


def _hash_fixed_data(store: LedgerStore) -> bytes:
    """Hash the base, the lines of accounts that were closed after it, and the frozen ledgers."""
    base = store.base()
    digest = sha256(b"" if base is None else store.kept_hash(base.height))
    closures = set(store.keys_with_prefix("closure/"))
    for row in stream_state(store, "base_state"):
        digest.update(msgspec.msgpack.encode(row))
        closures.discard(row[0])
    for key in sorted(closures):
        for series in store.series_of(owner_of(key)):
            digest.update(msgspec.msgpack.encode(store.documents(series)))
    for folder in list_predecessors(store.folder, store.genesis):
        for name in (GENESIS, DATABASE, f"{DATABASE}-wal"):
            # A reader may leave an empty log behind, which equals none.
            with suppress(OSError), (folder / name).open("rb") as file:
                file_digest(file, lambda: digest)
    return digest.digest()
