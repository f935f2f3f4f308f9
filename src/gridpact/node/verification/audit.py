"""Audit by replay: re-executes every block from the genesis, trusting only the stored bytes.

Signatures, nonces, payload hashes, parent hashes, roots and receipts are recomputed and compared
with the stored ones, and money, escrow and energy are balanced at each barrier. If payloads were
erased, replay starts at a later state, the base, and `history` checks the blocks before it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import closing
from pathlib import Path

from gridpact.core.codec import Wire, sha256
from gridpact.core.errors import InvariantError, StoreError
from gridpact.core.model import SlotCarbon, SlotState, Verdict
from gridpact.ledger.app.application import (
    Application,
    BlockResult,
    Candidate,
    UndecodableTransaction,
)
from gridpact.ledger.app.conservation import balance_violations, energy_residual_wh
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.certificates.balance import (
    beyond_capacity,
    certificate_residuals,
    days_of,
    zone_residuals,
)
from gridpact.ledger.days.balance import find_billing_violations
from gridpact.ledger.kernel import Document, Entry, State, owner_of
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal, Record, record_hash
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.carbon_balance import carbon_residuals
from gridpact.ledger.rules.keys import CLOCK
from gridpact.ledger.rules.statements import check_lines, line_count
from gridpact.ledger.succession.types import HANDOVER, IMPORT
from gridpact.node.engine.identity import engine_state, stored_engine
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.engine.verifier import INLINE_CHECKS, VerifierProcess
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.node.storage.archive_check import open_archive
from gridpact.node.storage.base_state import check_base
from gridpact.node.storage.predecessors import locate_predecessor
from gridpact.node.storage.rows import Base, StoredTransaction
from gridpact.node.storage.snapshot import VerifiedSnapshot
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.audit_report import AuditReport as AuditReport  # noqa: PLC0414
from gridpact.node.verification.audit_report import PredecessorAudit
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
        since: a snapshot taken after an earlier audit; only later blocks are executed.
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
            asyncio.run(_Replay(store, report).run(since, progress))
            is_found = _find_expected(store, report, expected_root.lower())
        is_found |= _audit_predecessors(store, report, expected_root.lower(), progress)
        if expected_root and not is_found:
            last = report.record_hash or "missing"
            text = f"no block has the expected hash {expected_root.lower()}; the last one is {last}"
            report.violations.append(text)
    except (StoreError, InvariantError) as error:
        report.violations.append(f"replay stopped: {error}")
    finally:
        store.close()
    return report


def _audit_predecessors(
    store: LedgerStore,
    report: AuditReport,
    expected: str,
    progress: Callable[[int, int], None] | None,
) -> bool:
    """Replay the frozen ledgers and check their links; return whether one has `expected`."""
    genesis, is_linked = store.genesis, True
    while is_linked and (folder := locate_predecessor(store.folder, genesis)):
        if not folder.is_dir():  # only the office has it
            report.predecessors.append(PredecessorAudit(str(folder), None))
            break
        own = AuditReport()
        with closing(LedgerStore.open(folder, writable=False)) as frozen, frozen.one_moment():
            asyncio.run(_Replay(frozen, own).run(None, progress))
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


class _Replay:
    """One pass over the chain."""

    def __init__(self, store: LedgerStore, report: AuditReport) -> None:
        self.store = store
        self.report = report
        engine = engine_state(store.genesis, stored_engine(store))
        self.application = Application(store.genesis, engine, verify_signature)
        self.documents: dict[str, list[Document]] = {}
        """Lines written by the replay, by series."""
        self.base_bills: dict[str, Wire] = {}
        """Values of the base state that commit to lines, by series."""
        self.replayed_keys: set[str] = set()
        """Keys that the replay moved to an archive."""
        self.closed_accounts: set[str] = set()
        """Members whose accounts the replay closed; their lines remain until they are erased."""
        self.counts = dict.fromkeys(COUNTED, 0)
        """Expected number of rows, by table."""

    def report_violation(self, text: str) -> None:
        self.report.violations.append(text)

    async def run(
        self, since: VerifiedSnapshot | None, progress: Callable[[int, int], None] | None
    ) -> None:
        """Replay all blocks, then compare the final state, the documents and the row counts."""
        for text in self.store.damage():
            self.report_violation(text)
        if self.report.violations:
            return
        height, base = self.store.height(), self.store.base()
        known = self.store.writers()
        self.report.written_by = [writer for writer in known if writer.first_height <= height]
        verifier = VerifierProcess(INLINE_CHECKS)
        try:
            if since is not None:
                if not self._resume_from(since, base):
                    return
            elif base is None:
                self.application.init_chain()
            elif not await self._begin_at(base, verifier):
                return
            for number in range(self.application.height + 1, height + 1):
                if not await self._replay_block(number, verifier):
                    return
                if progress is not None:
                    progress(number, height)
        finally:
            await verifier.close()
        if IMPORT in self.application.state.entries:
            self.report_violation("the import of the predecessor's state is not finished")
        self._compare_state()
        self._check_archive()
        self._compare_documents()
        if since is not None:
            return  # rows of earlier blocks were counted by the earlier audit
        expected = {"transactions": self.report.transactions, **self.counts}
        if base is not None and HANDOVER in self.application.state.entries:
            del expected["private_documents"]  # the archives that counted them were handed over
        for table, count in expected.items():
            if (stored := self.store.count(table)) != count:
                self.report_violation(f"table {table} has {stored} rows, the replay gives {count}")

    def _resume_from(self, since: VerifiedSnapshot, base: Base | None) -> bool:
        """Restore an audited snapshot; return whether the ledger continues from it."""
        height, record = since.record.height, record_hash(since.record)
        stored = stored_record(self.store, height, lambda _text: None)
        if stored is None or record_hash(stored) != record:
            self.report_violation(f"block {height} is not the one that the snapshot was taken of")
        elif base is not None and base.height > height:
            text = f"payloads up to block {base.height} were removed since the snapshot"
            self.report_violation(f"{text}; audit without the snapshot, then take a new one")
        else:
            self.application.restore(since.entries.items(), height, record, stored.time_s)
            self.report.since_height = height
            self.report.first_height = height + 1
            self._record_progress(since.record)
            for key, entry in since.entries.items():
                if line_count(entry.value):
                    self.base_bills[key] = entry.value
            return True
        return False

    async def _begin_at(self, base: Base, verifier: VerifierProcess) -> bool:
        """Verify the blocks up to the base and load its state; return whether to continue."""
        entries = check_base(self.store, base, self.report_violation)
        if self.report.violations:
            return False
        history = PublicHistory(self.store, base, self.application, self.report_violation)
        await history.run(verifier, entries)
        record = self.store.record(base.height)
        self.application.restore(entries.items(), base.height, base.record, record.time_s)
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
        for key, entry in entries.items():
            if lines := line_count(entry.value):
                self.base_bills[key] = entry.value
                self.counts["private_documents"] += lines
        return not report.violations

    def _record_progress(self, record: Record) -> None:
        self.report.height = record.height
        self.report.record_hash = record_hash(record).hex()
        self.report.state_root = record.state_root.hex()
        self.report.market_state_root = record.market_root.hex()

    async def _replay_block(self, height: int, verifier: VerifierProcess) -> bool:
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
            # One block may take a slot through all its phases, so its end state is not enough.
            if CLOCK in unchecked:
                self._check_balances(where, unchecked, all_accounts=True)
                unchecked.clear()
        result = self.application.seal_block(block, proposal)
        self._compare_block(where, record, rows, result)
        # Every barrier advances the clock. What follows the block's last one must balance too.
        has_barrier = CLOCK in result.changes or IMPORT in result.changes
        self._check_balances(where, unchecked, all_accounts=has_barrier and bool(unchecked))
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
        events = [(event.subject, event.verdict) for event in result.events]
        if self.store.events(self.application.height + 1) != events:
            self.report_violation(f"{where}: the stored events differ from the replay")
        self.counts["events"] += len(events)
        self.replayed_keys.update(row.key for row in result.archived)
        self.closed_accounts.update(owner_of(k) for k in result.changes if k.startswith("closure/"))
        self.counts["private_documents"] += len(result.documents)
        for document in result.documents:
            self.documents.setdefault(document.series, []).append(document)

    def _check_balances(
        self, where: str, changes: Mapping[str, Entry | None], *, all_accounts: bool
    ) -> None:
        """Check that the changes balance and, with `all_accounts`, that all money does."""
        slots = {
            key: entry.value
            for key, entry in changes.items()
            if entry is not None and isinstance(entry.value, SlotState)
        }
        state = self.application.state
        if IMPORT in state.entries:  # a part of the carried state is still missing
            return
        for text in balance_violations(state) if all_accounts else ():
            self.report_violation(f"{where}: {text}")
        for key, slot in slots.items():
            _, market, start_s = key.split("/")
            residual = energy_residual_wh(self.application.rules, state, market, int(start_s), slot)
            if residual:
                self.report_violation(f"{where}: {key} is unbalanced by {residual} Wh")
        if any(
            entry is not None and isinstance(entry.value, SlotCarbon) for entry in changes.values()
        ):
            for text in carbon_residuals(state):
                self.report_violation(f"{where}: {text}")
        for mechanism in MECHANISMS.values():
            for text in mechanism.audit(state, changes):
                self.report_violation(f"{where}: {text}")
        for text in find_billing_violations(state, changes):
            self.report_violation(f"{where}: {text}")
        days = days_of(changes)
        certified = certificate_residuals(state, days)
        for text in certified + beyond_capacity(self.application.rules, state, days):
            self.report_violation(f"{where}: {text}")

    def _compare_state(self) -> None:
        stored = self.store.state_rows()
        computed = self.application.state.entries
        for key in stored.keys() - computed.keys():
            self.report_violation(f"state row {key!r} does not exist in the replay")
        for key, entry in computed.items():
            if key not in stored:
                self.report_violation(f"state row {key!r} is missing")
            elif stored[key] != _row(self.application, key, entry):
                self.report_violation(f"state row {key!r} differs from the replay")
            if len(self.report.violations) >= VIOLATIONS_MAX:
                return

    def _check_archive(self) -> None:
        """Verify the archived entries, and the balances that span all days."""
        state, rows = self.application.state, self.store.read_archive()
        archived = open_archive(state.entries, rows, self.report_violation)
        for row in rows:
            if row.key in self.replayed_keys:
                continue
            # It was archived before the replay began, so its lines are not yet accounted for.
            if (entry := archived.get(row.key)) is not None and line_count(entry.value):
                self.base_bills[row.key] = entry.value
                self.counts["private_documents"] += line_count(entry.value)
            elif row.erased and owner_of(row.key) in self.closed_accounts:
                self.counts["private_documents"] += len(self.store.documents(row.key))
        whole = State(state.namespaces.values())
        for key, entry in (archived | state.entries).items():
            whole.put(key, entry)
        for text in zone_residuals(whole):
            self.report_violation(text)

    def _compare_documents(self) -> None:
        """Compare replayed lines directly, and older lines with their bills' Merkle trees."""
        for series in sorted(self.base_bills.keys() | self.documents.keys()):
            stored = self.store.documents(series)
            bill, older = self.base_bills.get(series), 0
            if bill is not None:
                older = line_count(bill)
                for text in check_lines(series, bill, stored[:older]):
                    self.report_violation(text)
            if stored[older:] != self.documents.get(series, []):
                self.report_violation(f"documents of {series!r} differ from the replay")


def _row(application: Application, key: str, entry: Entry) -> tuple[str, bytes, bytes]:
    public = application.state.namespace(key).privacy.value == "public"
    return ("state" if public else "private_state", entry.salt, entry.encoded)
