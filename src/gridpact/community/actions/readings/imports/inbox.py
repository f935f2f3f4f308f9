"""The import of the files in a community's inbox, unless they need a person's decision."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date
from itertools import chain
from pathlib import Path
from typing import NamedTuple

from gridpact.community import clock
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.payments.bookings import Report
from gridpact.community.actions.readings.imports.checks import check_import
from gridpact.community.actions.readings.imports.file_kinds import is_series_file
from gridpact.community.actions.readings.imports.holds import (
    Hold,
    examine_files,
    explain_rejection,
    is_eda_message,
)
from gridpact.community.actions.readings.imports.records import keep_findings
from gridpact.community.actions.readings.imports.repeats import find_needed
from gridpact.community.actions.readings.imports.statements import classify_file, examine_statement
from gridpact.community.actions.readings.imports.types import Import
from gridpact.community.actions.readings.imports.unbilled import examine_unbilled
from gridpact.community.actions.types import Session
from gridpact.community.banking.recognition import Resemblance
from gridpact.community.findings import Finding, Level
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.mail.mailbox.statements import list_senders, record_sender
from gridpact.community.office import Office
from gridpact.community.readings.deliveries import (
    archive_cancellation,
    describe_other_communities,
    is_foreign,
    read_own_ids,
)
from gridpact.community.readings.import_log import hash_file, read_imported, unrecord_imported
from gridpact.community.readings.inbox import (
    HELD,
    IMPORTED,
    INBOX,
    MIN_AGE_S,
    SET_ASIDE,
    STATEMENTS,
    UNKNOWN,
    FileState,
    HeldFile,
    Reason,
    is_complete,
    move_file,
    read_file_state,
    scan_inbox,
)
from gridpact.core.errors import InputError
from gridpact.core.files import make_folder
from gridpact.energy.metering.messages.assembly import find_days
from gridpact.energy.metering.messages.content import Cause, Content
from gridpact.energy.metering.messages.files import is_message_file, scan_file
from gridpact.node.client.outages import NodeDownError
from gridpact.node.signer.keyfile import SigningKey
from gridpact.node.storage.errors import store_errors

_BATCH_DETAILS_MAX = 10
_ROUTINE = {"marked_values"}
"""Warnings that daily deliveries cause all the time, and whose days `status` lists."""
_Batch = dict[frozenset[tuple[str, str]], list[Path]]
"""Messages, grouped by the metering points and community ids that they name."""


class InboxReport(NamedTuple):
    """The result of one pass over the inbox."""

    imported: dict[str, Import]
    """Imports by file name. Messages that were imported together have a name like `a.xml (+7)`."""
    repeated: list[str]
    """Names of files that had been imported before."""
    held: list[HeldFile]
    arriving: list[str]
    """Names of files that may still be being written."""
    warnings: list[Finding]
    """Findings on the files that were no reason to hold them."""
    booked: dict[str, Report]
    """The bookings of bank statements by file name."""
    unbilled: list[str]
    """Names of the files whose messages were only recorded or set aside."""


def process_inbox(
    office: Office,
    unlock: Callable[[], SigningKey],
    now_s: float,
    min_age_s: int = MIN_AGE_S,
    unused: Mapping[str, Finding] | None = None,
) -> InboxReport:
    """Import the unremarkable files of the inbox and hold the others. The caller holds the lock.

    Args:
        unlock: returns the office's key; it is called only if there is something to write.
        unused: the reasons why EDA answers were not used, by file name.

    Raises:
        InputError: the key cannot be opened, or the ledger rejected a transaction.
        StoreError: the disk failed.
    """
    folder = office.folder
    make_folder(folder / INBOX)
    inbox_pass = _InboxPass(office, unlock, clock.today(office, now_s))
    report, held_before = inbox_pass.report, inbox_pass.held_before
    messages, statements, tables = {}, {}, {}
    for path, state in scan_inbox(folder).items():
        if not is_complete(state, now_s, min_age_s):
            report.arriving.append(path.name)
        elif is_eda_message(path):
            inbox_pass.hold_eda_message(path, state, (unused or {}).get(path.name))
        elif is_message_file(path):
            messages[path] = state
        elif is_series_file(office, path):  # first, because readings can make its days final
            inbox_pass.import_table(path, state)
        elif resemblance := classify_file(office, path):
            statements[path] = state, resemblance
        else:
            tables[path] = state
    for path, state in tables.items():
        inbox_pass.import_table(path, state)
    inbox_pass.import_messages(messages)
    session = Session(office, clock.today(office, now_s), clock.now(office, now_s), unlock)
    inbox_pass.book_statements(statements, session)
    still_held = [*report.held, *(held for held in held_before if held.name in report.arriving)]
    if still_held != read_list(folder / HELD, HeldFile):
        write_list(folder / HELD, still_held)
    return report


class _InboxPass:
    """One pass over the inbox, which fills `report`."""

    def __init__(self, office: Office, unlock: Callable[[], SigningKey], today: date) -> None:
        self._office, self._unlock, self._today = office, unlock, today
        self._states: dict[Path, FileState] = {}
        self._digests: dict[Path, str] = {}
        self.held_before = read_list(office.folder / HELD, HeldFile)
        self._held_by_name = {held.name: held for held in self.held_before}
        self._stored_count = len(self.held_before)
        self._parsed: dict[Path, Content] = {}
        self.report = InboxReport({}, [], [], [], [], {}, [])

    def hold_eda_message(self, path: Path, state: FileState, finding: Finding | None) -> None:
        """Hold an ebUtilities message that has no readings, and that was not used as an answer."""
        if self._register(path, state, set()):
            self._conclude([path], Hold(Reason.EDA, [str(finding)] if finding else []))

    def import_table(self, path: Path, state: FileState) -> None:
        """Import or hold a file that is not a grid operator's message."""
        if self._register(path, state, read_imported(self._office.folder)):
            outcome = examine_files(self._office, [path], self._today, {})
            was_held = any(held.sha256 == self._digests[path] for held in self.held_before)
            if was_held and isinstance(outcome, Import) and outcome.replaces:
                outcome = Hold(Reason.OVERTAKEN, [], outcome.span)
            self._conclude([path], outcome)
        if self._is_done(path):
            move_file(path, self._office.folder / INBOX / IMPORTED)

    def import_messages(self, states: Mapping[Path, FileState]) -> None:
        """Import messages together, and hold only those of the metering points that are unusual."""
        imported = self._release_needed(states)
        held, own_ids = {item.sha256 for item in self.held_before}, read_own_ids(self._office)
        # Held messages form their own batch, so that new ones neither hide nor share their fault.
        batches: dict[bool, _Batch] = {False: {}, True: {}}
        unbilled, unknown = {}, set()
        for path, state in states.items():
            if not self._register(path, state, imported):
                continue
            content = self._parsed[path] = scan_file(path)
            if content.list_texts(Cause.UNKNOWN):
                unknown.add(path)
            if hold := self._screen(path, content, own_ids):
                self._conclude([path], hold)
            elif key := frozenset((curve.point, curve.community) for curve in content.curves):
                batches[self._digests[path] in held].setdefault(key, []).append(path)
            else:
                unbilled[path] = content
        self._file_unbilled(unbilled, unknown)
        self._import_batch(batches[False])
        # A message that has just been held may be the missing piece of those held before.
        waiting = {item.name: item for item in self.report.held}
        keys = {series: key for key in batches[True] for series in key}
        for key, paths in batches[False].items():
            if shared := key & keys.keys():
                match = key if key in batches[True] else keys[min(shared)]
                batches[True][match] += [path for path in paths if waiting.pop(path.name, None)]
        self.report.held[:] = waiting.values()
        self._import_batch(batches[True])
        imported = read_imported(self._office.folder)
        for path, state in states.items():
            if self._digests[path] in imported and read_file_state(path) == state:
                if path in unknown:
                    move_file(path, self._office.folder / INBOX / UNKNOWN)
                with store_errors(path):
                    path.unlink(missing_ok=True)  # Its import has copied it to the archive.

    def _screen(self, path: Path, content: Content, own_ids: set[str]) -> Hold | None:
        """Archive a file's cancellations, and return the reason to hold it without a plan."""
        is_faulty = bool(content.list_texts(Cause.FAULT))
        ids = {item.community for item in content.curves} | {
            item.community for item in content.cancellations
        }
        # The part of a faulty file that could not be read may be ours.
        foreign = None if is_faulty else self._check_ids(ids, own_ids)
        if content.cancellations and not foreign:
            archive_cancellation(self._office.folder, path)
        if is_faulty:  # Its days are unknown.
            del self._parsed[path]
        return foreign or explain_rejection(path, content)

    def _file_unbilled(self, contents: Mapping[Path, Content], unknown: set[Path]) -> None:
        """Record the totals of files without readings, and move the files out of the inbox."""
        unbilled = examine_unbilled(self._office, contents)
        unbilled.save(self._office.folder)
        self.report.warnings.extend(unbilled.findings)
        for path, content in contents.items():
            if read_file_state(path) == self._states[path]:
                name = UNKNOWN if path in unknown else IMPORTED if content.totals else SET_ASIDE
                move_file(path, self._office.folder / INBOX / name)
                self.report.unbilled.append(path.name)

    def book_statements(
        self, files: Mapping[Path, tuple[FileState, Resemblance]], session: Session
    ) -> None:
        """Book or hold bank statements, each on its own."""
        folder, report, holds = self._office.folder, self.report, {}
        imported = read_imported(folder)
        waiting = [path for path in files if self._register(path, files[path][0], imported)]
        for path in waiting:
            held, digest = self._held_by_name.get(path.name), self._digests[path]
            # An earlier version held statements as meter files, and kept no record of senders.
            was_misread = held and held.sha256 == digest and not held.reason.is_statement
            has_mailbox = self._office.settings.mailbox.server
            if was_misread and has_mailbox and not list_senders(folder, digest):
                record_sender(folder, digest, "")
        while waiting:  # A statement may close the gap before one that was tried earlier.
            count = len(report.booked)
            holds = {
                path: hold
                for path in waiting
                if (hold := self._book(path, files[path][1], session))
            }
            waiting = list(holds) if len(report.booked) > count else []
        for path, hold in holds.items():
            self._conclude([path], hold)
        for path in filter(self._is_done, files):
            move_file(path, folder / INBOX / STATEMENTS)

    def _book(self, path: Path, resemblance: Resemblance, session: Session) -> Hold | None:
        plan = examine_statement(self._office, path, self._digests[path], resemblance, self._today)
        if isinstance(plan, Hold):
            return plan
        if plan is None or read_file_state(path) != self._states[path]:
            self._conclude([path], None)
            return None
        _ = session.key  # A wrong passphrase is no fault of the file.
        try:
            outcome = BookPayments([path]).apply(session, plan.preview)
        except NodeDownError:
            raise  # That is no fault of the file either, so the next pass tries again.
        except InputError as error:
            return Hold(Reason.STATEMENT_QUESTION, str(error).splitlines())
        if plan.preview.has_news:
            self.report.booked[path.name] = outcome.result
        else:
            self.report.repeated.append(path.name)
        return None

    def _release_needed(self, paths: Iterable[Path]) -> set[str]:
        """Let repeated messages count as new if they are needed; return the imported digests."""
        imported, repeated = read_imported(self._office.folder), {}
        for path in paths:
            with suppress(InputError):  # `_register` holds the file.
                if (digest := hash_file(path)) in imported:
                    repeated[digest] = path
        needed = find_needed(self._office, repeated)
        unrecord_imported(self._office.folder, needed)
        return imported - needed

    def _check_ids(self, ids: set[str], own_ids: set[str]) -> Hold | None:
        """Return the reason to hold a file whose messages all belong to other communities."""
        if ids and all(is_foreign(name, own_ids) for name in ids):
            details = list(map(str, describe_other_communities(self._office, ids)))
            return Hold(Reason.FOREIGN, details)
        return None

    def _import_batch(self, batch: _Batch) -> None:
        ids = {community for key in batch for _, community in key if community}
        if len(ids) > 1 and not read_own_ids(self._office):  # A person must choose the first id.
            self._import_groups([list(chain(*batch.values()))])
        elif batch:
            self._import_groups(list(batch.values()), is_batch=True)

    def _import_groups(self, groups: Sequence[Sequence[Path]], *, is_batch: bool = False) -> None:
        """Import groups of messages, and find the unusual ones by halving their list."""
        paths = [path for group in groups for path in group]
        outcome = examine_files(self._office, paths, self._today, self._parsed)
        if isinstance(outcome, Import) or len(groups) == 1 or (is_batch and outcome.concerns_all):
            self._conclude(paths, outcome)
        else:
            self._import_groups(groups[: len(groups) // 2])
            self._import_groups(groups[len(groups) // 2 :])

    def _register(self, path: Path, state: FileState, imported: set[str]) -> bool:
        """Note a file's state and digest, and return whether it has to be examined."""
        self._states[path], self._digests[path] = state, ""
        try:
            self._digests[path] = hash_file(path)
        except InputError as error:
            self._conclude([path], Hold(Reason.UNREADABLE, str(error).splitlines()))
            return False
        if self._digests[path] not in imported:
            return True
        self._conclude([path], None)  # Importing it again could undo a later correction.
        return False

    def _is_done(self, path: Path) -> bool:
        """Tell whether a file is imported, and its sender has not changed it meanwhile."""
        report = self.report
        is_imported = any(path.name in n for n in (report.imported, report.booked, report.repeated))
        return is_imported and read_file_state(path) == self._states[path]

    def _find_days(self, path: Path) -> tuple[date, date] | None:
        """Return the first and the last day of a file's messages, if they have been read."""
        curves = self._parsed.get(path, Content()).curves
        return find_days(curves, self._office.settings.zone) if curves else None

    def _conclude(self, paths: Sequence[Path], outcome: Import | Hold | None) -> None:
        """Import or hold files, or report them as repeated if the outcome is None."""
        office, report = self._office, self.report
        if any(read_file_state(path) != self._states[path] for path in paths):
            report.arriving.extend(path.name for path in paths)
        elif outcome is None:
            report.repeated.extend(path.name for path in paths)
        elif isinstance(outcome, Hold):
            # Every file stores the details, and a batch can have thousands of both.
            details = outcome.details[:_BATCH_DETAILS_MAX] if paths[1:] else outcome.details
            files = [
                HeldFile(
                    p.name,
                    self._digests[p],
                    outcome.reason,
                    details,
                    self._find_days(p) or outcome.days,
                )
                for p in paths
            ]
            report.held.extend(files)
            self.held_before += [
                held for held in files if self._held_by_name.get(held.name) != held
            ]
        else:
            if len(self.held_before) > self._stored_count:
                # Recorded before a newer file is imported, so that a crash cannot hide the delay.
                write_list(office.folder / HELD, self.held_before)
                self._stored_count = len(self.held_before)
            for path in paths:  # The ledger needs the memory now.
                self._parsed.pop(path, None)
            report.warnings.extend(
                finding
                for finding in check_import(office, outcome)
                if (finding.level is Level.WARNING and finding.code not in _ROUTINE)
                or finding.code == "message_not_billed"  # as for a file without readings
                or finding in outcome.intensities.findings
            )
            if outcome.tasks:
                office.write(outcome.tasks, self._unlock())
            keep_findings(office, outcome)
            others = f" (+{len(paths) - 1})" if paths[1:] else ""
            report.imported[paths[0].name + others] = outcome
