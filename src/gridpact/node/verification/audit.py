"""Audit by replay: re-executes every block from the genesis, trusting only the stored bytes.

Signatures, nonces, payload hashes, parent hashes, roots and receipts are recomputed and compared
with the stored ones, and money, escrow and energy are balanced at each barrier. If payloads were
erased, replay starts at a later state, the base, and `history` checks the blocks before it.
"""

import asyncio
from collections.abc import Callable, Iterable
from contextlib import closing
from itertools import islice
from pathlib import Path

from gridpact.core.codec import sha256
from gridpact.core.errors import InvariantError, StoreError
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import (
    Application,
    BlockResult,
    Candidate,
    UndecodableTransaction,
)
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.app.running_balances import RunningBalances
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal, Record, record_hash
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.keys import CLOCK
from gridpact.ledger.succession.types import HANDOVER, IMPORT
from gridpact.node.engine.identity import engine_state, stored_engine
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.engine.verifier import INLINE_CHECKS, VerifierProcess
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.node.storage.base_state import load_base
from gridpact.node.storage.predecessors import locate_predecessor
from gridpact.node.storage.row_streams import EventCursor
from gridpact.node.storage.rows import Base, StoredTransaction
from gridpact.node.storage.snapshot import VerifiedSnapshot
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.audit_report import AuditReport as AuditReport  # noqa: PLC0414
from gridpact.node.verification.audit_report import PredecessorAudit
from gridpact.node.verification.audit_rows import LineAudit, check_zones, compare_state
from gridpact.node.verification.history import PublicHistory, differences, stored_record
from gridpact.node.verification.succession import check_link

VIOLATIONS_MAX = 100
"""Number of violations at which an audit stops."""
OF_A_BASE = ("base_state", "private_base_state", "first_state", "annual_totals")
COUNTED = ("blocks", "events", "private_payloads", "private_documents", *OF_A_BASE)
"""Tables besides `transactions` whose rows are counted."""


@starts_a_loop
def audit_ledger(
    folder: Path,
    *,
    expected_root: str = "",
    since: VerifiedSnapshot | None = None,
    progress: Callable[[int, int], None] | None = None,
) -> AuditReport:
    """Replay a ledger and compare the results with the stored data, without modifying it.

    The frozen ledgers that it continues are audited too, if they lie beside it.

    Args:
        expected_root: a block hash in hexadecimal, or a prefix of one, from an independent source.
            Without it, an audit cannot detect that the last blocks were removed.
        since: a snapshot that an earlier audit covered; only later blocks are executed.
        progress: called with (completed blocks, total blocks).

    Raises:
        InputError: the folder holds no ledger.
    """
    report = AuditReport()
    try:
        store = LedgerStore.open(folder, writable=False)
    except StoreError as error:
        report.violations.append(str(error))
        return report
    try:
        with store.one_moment():
            audit_store(store, report, progress, since)
            is_found = _find_expected(store, report, expected_root.lower())
        is_found |= audit_predecessors(store, report, expected_root.lower(), progress)
        if expected_root and not is_found:
            last = report.record_hash or "missing"
            text = f"no block has the expected hash {expected_root.lower()}; the last one is {last}"
            if any(item.height is None for item in report.predecessors):
                text += ". A hash from before the move can be checked only in the office's folder"
            report.violations.append(text)
    except (StoreError, InvariantError) as error:
        report.violations.append(f"replay stopped: {error}")
    finally:
        store.close()
    return report


def audit_store(
    store: LedgerStore,
    report: AuditReport,
    progress: Callable[[int, int], None] | None,
    since: VerifiedSnapshot | None = None,
) -> None:
    """Audit one ledger, which the caller holds at one moment."""
    report.violations += store.damage()
    if report.violations:
        return
    replay = Replay(store, report)
    if since is not None and not replay.resume(since.record, since.entries.items()):
        return
    if not asyncio.run(replay.run(progress)):
        return
    state = replay.application.state
    if report.ok:
        report.violations += check_zones(store, state)
    if since is not None:
        return  # rows of earlier blocks were counted by the earlier audit
    expected = {"transactions": report.transactions, **replay.counts}
    expected["private_documents"] += replay.lines.older_lines
    if store.base() is not None and HANDOVER in state.entries:
        del expected["private_documents"]  # the archives that counted them were handed over
    for table, count in expected.items():
        if (stored := store.count(table)) != count:
            report.violations.append(f"table {table} has {stored} rows, the replay gives {count}")


def audit_predecessors(
    store: LedgerStore,
    report: AuditReport,
    expected: str,
    progress: Callable[[int, int], None] | None,
) -> bool:
    """Replay the frozen ledgers and check their links; return whether one has `expected`."""
    genesis, is_linked = store.genesis, True
    while is_linked and (folder := locate_predecessor(store.folder, genesis)):
        if not folder.is_dir():  # a validator that joined later lacks it
            report.predecessors.append(PredecessorAudit(str(folder), None))
            break
        own = AuditReport()
        with closing(LedgerStore.open(folder, writable=False)) as frozen, frozen.one_moment():
            audit_store(frozen, own, progress)
            _find_expected(frozen, own, expected)
            broken = list(check_link(genesis, frozen))
            genesis, is_linked = frozen.genesis, not broken
        report.violations += [f"{folder}: {text}" for text in (*broken, *own.violations)]
        report.predecessors.append(PredecessorAudit(str(folder), own.height, own.expected_height))
    return any(audit.expected_height for audit in report.predecessors)


def _find_expected(store: LedgerStore, report: AuditReport, expected: str) -> bool:
    """Find the expected block by following parent hashes back from the last block.

    A match therefore counts only if all later blocks build on it.
    """
    wanted = report.record_hash
    for height in range(report.height, 0, -1) if expected else ():
        record = stored_record(store, height, lambda _text: None)
        if record is None or record_hash(record).hex() != wanted:
            break
        if wanted.startswith(expected):
            report.expected_height = height
            return True
        wanted = record.parent.hex()
    return False


class Replay:
    """One pass over the chain."""

    def __init__(
        self,
        store: LedgerStore,
        report: AuditReport,
        is_due: Callable[[str], bool] = lambda _: True,
    ) -> None:
        """Prepare the pass; `is_due` selects the older bills and archives to check, by key."""
        self.store = store
        self.report = report
        engine = engine_state(store.genesis, stored_engine(store))
        self.application = Application(store.genesis, engine, verify_signature)
        self.lines = LineAudit(store, self.report_violation, is_due)
        self.counts = dict.fromkeys(COUNTED, 0)
        """Expected number of rows by table, without `lines.older_lines`."""

    def report_violation(self, text: str) -> None:
        """Add a violation to the report."""
        self.report.violations.append(text)

    async def run(self, progress: Callable[[int, int], None] | None) -> bool:
        """Replay the blocks and compare state, archive and lines; return whether it got so far."""
        height, base = self.store.height(), self.store.base()
        known = self.store.writers()
        self.report.written_by = [writer for writer in known if writer.first_height <= height]
        state = self.application.state
        verifier = VerifierProcess(INLINE_CHECKS)
        try:
            if not self.report.since_height:
                if base is None:
                    self.application.init_chain()
                elif not await self._begin_at(base, verifier):
                    return False
            self.lines.begin(state)
            balances = RunningBalances(self.application.rules, state)
            events = EventCursor(self.store, self.application.height + 1)
            for number in range(self.application.height + 1, height + 1):
                if not await self._replay_block(number, verifier, balances, events):
                    return False
                if progress is not None:
                    progress(number, height)
        finally:
            await verifier.close()
        if IMPORT in state.entries:
            self.report_violation("the import of the predecessor's state is not finished")
        else:
            self.report.violations += balances.compare_with_full_pass()
        room = max(1, VIOLATIONS_MAX - len(self.report.violations))
        self.report.violations += islice(compare_state(self.store, state), room)
        self.lines.finish(state)
        return True

    def resume(self, audited: Record, entries: Iterable[tuple[str, Entry]]) -> bool:
        """Load the state after an audited block; return whether the ledger continues from it."""
        height, record = audited.height, record_hash(audited)
        base = self.store.base()
        stored = stored_record(self.store, height, lambda _text: None)
        if stored is None or record_hash(stored) != record:
            self.report_violation(f"block {height} is not the one that the snapshot was taken of")
        elif base is not None and base.height > height:
            self.report_violation(
                f"the ledger has no payloads up to block {base.height}, as after an erasure, so "
                "the audit cannot continue; audit without the snapshot, then take a new one"
            )
        else:
            self.application.restore(entries, height, record, stored.time_s)
            self.report.since_height = height
            self.report.first_height = height + 1
            self._record_progress(audited)
            return True
        return False

    async def _begin_at(self, base: Base, verifier: VerifierProcess) -> bool:
        """Verify the blocks up to the base and load its state; return whether to continue."""
        entries = load_base(self.store, base, self.application, self.report_violation)
        if self.report.violations:
            return False
        history = PublicHistory(self.store, base, self.application, self.report_violation)
        await history.run(verifier, entries)
        record = self.store.record(base.height)
        report = self.report
        report.base_height, report.first_height = base.height, base.first
        report.pruned_payloads = history.pruned
        report.transactions = history.transactions
        self._record_progress(record)
        for table in OF_A_BASE:
            self.counts[table] = self.store.count(table)
        self.counts["blocks"] = base.height - base.first + 1 + (base.first > 1)
        self.counts["events"] = self.store.events_until(base.height)
        self.counts["private_payloads"] = history.payloads
        self.counts["private_documents"] = self.store.closed_documents()
        return not report.violations

    def _record_progress(self, record: Record) -> None:
        self.report.height = record.height
        self.report.record_hash = record_hash(record).hex()
        self.report.state_root = record.state_root.hex()
        self.report.market_state_root = record.market_root.hex()

    async def _replay_block(
        self, height: int, verifier: VerifierProcess, balances: RunningBalances, events: EventCursor
    ) -> bool:
        """Replay one block; return whether to continue."""
        where = f"block {height}"
        record = stored_record(self.store, height, self.report_violation)
        if record is None:
            return False
        rows = self.store.transactions(height)
        candidates = await self._candidates(where, rows, verifier)
        proposal = Proposal(
            FORMAT_VERSION,
            height,
            record.time_s,
            self.application.last_hash,
            [row.envelope for row in rows],
        )
        if not self.application.process_proposal(proposal, candidates):
            self.report_violation(
                f"{where}: contains a transaction that no honest replica would have voted for"
            )
        block = self.application.open_block(record.time_s)
        unchecked: dict[str, Entry | None] = {}
        for candidate in candidates:
            unchecked.update(self.application.execute_in(block, candidate))
            if block.documents:  # An old block may settle a month, whose lines would fill memory.
                self.counts["private_documents"] += len(block.documents)
                self.lines.add_lines(block.documents)
                block.documents.clear()
            # One block may take a slot through all its phases, so its end state is not enough.
            if CLOCK in unchecked:
                problems = balances.check(unchecked, all_accounts=True)
                self.report.violations += [f"{where}: {text}" for text in problems]
                unchecked.clear()
        result = self.application.seal_block(block, proposal)
        self._compare_block(where, record, rows, result)
        if events.read(height) != [(event.subject, event.verdict) for event in result.events]:
            self.report_violation(f"{where}: the stored events differ from the replay")
        self.counts["events"] += len(result.events)
        self.lines.note_block(result)
        if unchecked:
            # Every barrier advances the clock. What follows the block's last one must balance too.
            has_barrier = CLOCK in result.changes or IMPORT in result.changes
            problems = balances.check(unchecked, all_accounts=has_barrier)
            self.report.violations += [f"{where}: {text}" for text in problems]
        self.application.commit(result)
        self.report.transactions += len(rows)
        self.counts["blocks"] += 1
        self._record_progress(result.record)
        return len(self.report.violations) < VIOLATIONS_MAX

    async def _candidates(
        self, where: str, rows: list[StoredTransaction], verifier: VerifierProcess
    ) -> list[Candidate | UndecodableTransaction]:
        """Read stored transactions, and check their signatures under the senders' keys."""
        read: list[tuple[StoredTransaction, Transaction | Verdict]] = []
        checks: list[tuple[bytes, bytes, bytes]] = []
        for row in rows:
            transaction = self.application.readable(row.envelope)
            read.append((row, transaction))
            if isinstance(transaction, Transaction):
                party = self.application.party(transaction.envelope.sender)
                key = party.public_key if party is not None else bytes(32)
                checks.append((key, transaction.digest, transaction.envelope.signature))
        answers = iter(zip(checks, await verifier.verify(checks), strict=True))
        candidates: list[Candidate | UndecodableTransaction] = []
        for row, transaction in read:
            name = f"{where}, transaction {row.id.hex()[:16]}"
            if not isinstance(transaction, Transaction):
                self.report_violation(f"{name}: {transaction.name}")
                candidates.append(UndecodableTransaction(sha256(row.envelope), transaction))
                continue
            sealed = row.sealed if row.sealed is not None else b""
            self.counts["private_payloads"] += bool(transaction.envelope.payload_hash)
            if verify_payload_hash(transaction, sealed, self.application.rules) != Verdict.ACCEPTED:
                self.report_violation(
                    f"{name}: payload is missing or does not match the hash in the envelope"
                )
            (key, _, _), good = next(answers)
            candidates.append(Candidate(transaction, sealed, key, good))
        return candidates

    def _compare_block(
        self, where: str, record: Record, rows: list[StoredTransaction], result: BlockResult
    ) -> None:
        for text in differences(where, record, result.record):
            self.report_violation(text)
        for row, receipt in zip(rows, result.receipts, strict=True):
            name = f"{where}, transaction {receipt.transaction.hex()[:16]}"
            if row.id != receipt.transaction:
                self.report_violation(f"{name}: stored under the id {row.id.hex()}")
            if row.verdict != receipt.verdict or row.postings_hash != receipt.postings_hash:
                self.report_violation(f"{name}: the stored receipt differs from the replay")
