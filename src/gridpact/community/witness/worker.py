"""One pass of the witness's slow work: its files, its deletions and its comparisons."""

import time
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.office import SETTINGS
from gridpact.community.readings.formats import list_format_files
from gridpact.community.readings.inbox import INBOX, is_complete, read_file_state, scan_inbox
from gridpact.community.witness.files import build_matcher, get_time_zone, is_witness, read_inbox
from gridpact.community.witness.mailbox import MAILBOX, fetch_files, list_mailbox_problems
from gridpact.community.witness.points import PointMatcher
from gridpact.community.witness.retention import delete_ended_days, erase_members
from gridpact.community.witness.statements import list_statements
from gridpact.community.witness.store import DATABASE, open_store
from gridpact.core.files import make_folder
from gridpact.ledger.oversight.confirmations import may_confirm
from gridpact.node.membership.layout import LEDGER, WITNESS
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

    from gridpact.community.readings.inbox import FileState
    from gridpact.community.witness.store import WitnessStore
    from gridpact.ledger.oversight.types import MemberStatement


class Changes(NamedTuple):
    """The work that the ledger has caused since the last pass."""

    days: Collection[str] | None
    """The days whose readings have changed; None if any day may have."""
    erasures: Collection[str]
    """The members whom the witness has yet to erase."""


class PassResult(NamedTuple):
    """The statements to sign by day, and the work that needs a person."""

    statements: dict[str, list[MemberStatement]]
    problems: list[str]
    """Each begins with a task, and has its details after a colon."""


class WitnessWorker:
    """Remembers what it has compared, so that a pass reads only the days that have changed."""

    def __init__(self, folder: Path, min_age_s: int) -> None:
        self._folder, self._min_age_s = folder, min_age_s
        self._matcher = PointMatcher(None, ())
        self._compared: dict[str, int] = {}
        """The revision of each day whose results the ledger has, or is about to get."""
        self._tried: object = None
        """The formats and metering points with which the held files were last read."""
        self._read: dict[Path, FileState] = {}
        """The inbox's files that the last pass has stored or held."""
        self._fetch_s = 0.0
        self._fetched_with: FileState | None = None
        """The state of the mailbox's settings at the last fetch."""

    def stamp_files(self) -> object:
        """Return a value that changes whenever the folder's files call for a pass."""
        ready, is_arriving = self._scan_inbox()
        states = [read_file_state(self._folder / name) for name in (DATABASE, MAILBOX)]
        return ready, is_arriving, states, self._stamp_formats(), self._is_fetch_due()

    def run(self, changes: Changes) -> PassResult:
        """Read the new files, delete what is due, and compare the days that have changed."""
        folder = self._folder
        with open_store(folder) as store:
            with store.transaction(), read_ledger(folder / LEDGER) as view:
                is_named, time_zone = is_witness(folder, view), get_time_zone(view)
                may_sign = is_named and may_confirm(view.genesis, view)
                matcher = build_matcher(folder, store, view)
            if (matcher.secret, matcher.points) != (self._matcher.secret, self._matcher.points):
                self._matcher, self._compared = matcher, {}
            for day in list(self._compared) if changes.days is None else changes.days:
                self._compared.pop(day, None)
            problems = self._read_files(store, time_zone) if is_named else []
            with read_ledger(folder / LEDGER) as view:
                delete_ended_days(store, view)
            if changes.erasures and (problem := self._erase(store, changes.erasures)):
                problems.append(problem)
            return PassResult(self._compare(store) if may_sign else {}, problems)

    def _read_files(self, store: WitnessStore, time_zone: str) -> list[str]:
        folder, matcher = self._folder, self._matcher
        make_folder(folder / INBOX)
        if self._is_fetch_due():
            self._fetched_with = read_file_state(folder / MAILBOX)
            self._fetch_s = time.monotonic() + fetch_files(folder)
        problems = [f"fetch the witness's e-mail: {text}" for text in list_mailbox_problems(folder)]
        # The detection of a format depends on which of its columns are members' metering points.
        if not (matcher.points and time_zone):
            if store.read_revisions() or scan_inbox(folder):
                problems.append("compare the readings: the office's key or members are missing")
            return problems
        attempt, ready = (matcher, self._stamp_formats()), self._scan_inbox()[0]
        read_inbox(folder, store, ready, time_zone, matcher, retries_held=attempt != self._tried)
        self._tried, self._read = attempt, ready
        if held := store.list_held():
            more = f" and {len(held) - 1} more" if held[1:] else ""
            reason = held[0].problem.splitlines()[0].removeprefix(f"{held[0].name}: ").rstrip(".:")
            problems.append(f"read the witness's files: {held[0].name}{more}: {reason}")
        return problems

    def _erase(self, store: WitnessStore, members: Collection[str]) -> str:
        """Erase members, or return the reason why that has to wait."""
        ready, is_arriving = self._scan_inbox()
        if ready:  # Nobody knows whose values an unread file has.
            return f"erase a member: first import or delete the files in {self._folder / INBOX}"
        if not is_arriving:
            erase_members(self._folder, store, self._matcher, members)
        return ""

    def _compare(self, store: WitnessStore) -> dict[str, list[MemberStatement]]:
        revisions = store.read_revisions() if self._matcher.points else {}
        self._compared = dict(self._compared.items() & revisions.items())
        if not (days := sorted(revisions.keys() - self._compared.keys())):
            return {}
        series = store.read_series()
        candidates = {number: self._matcher.match(labels) for number, labels in series.items()}
        statements = {}
        for day in days:
            stored = store.read_values(day)
            with read_ledger(self._folder / LEDGER) as view:  # A long read would delay erasures.
                statements[day] = list_statements(view, day, stored, candidates)
        is_unread = not scan_inbox(self._folder).items() <= self._read.items()
        is_incomplete = is_unread or store.read_revisions() != revisions
        for day, own in statements.items():
            # The rest of a delivery may resolve a difference, so only confirmations are safe.
            if is_incomplete and any(item.differences for item in own):
                statements[day] = [item for item in own if not item.differences]
            else:
                self._compared[day] = revisions[day]
        return statements

    def _scan_inbox(self) -> tuple[dict[Path, FileState], bool]:
        """Return the inbox's complete files, and whether others may still be being written."""
        # After a takeover, the inbox is the office's.
        files = {} if (self._folder / SETTINGS).is_file() else scan_inbox(self._folder)
        now_s = time.time()
        ready = {path: s for path, s in files.items() if is_complete(s, now_s, self._min_age_s)}
        return ready, len(ready) < len(files)

    def _stamp_formats(self) -> list[FileState | None]:
        return list(map(read_file_state, list_format_files(self._folder / WITNESS).values()))

    def _is_fetch_due(self) -> bool:
        state = read_file_state(self._folder / MAILBOX)
        is_due = state != self._fetched_with or time.monotonic() >= self._fetch_s
        return state is not None and is_due
