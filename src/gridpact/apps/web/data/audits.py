"""Audits of a ledger in the background, one at a time, with the last result stored on disk."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from threading import Lock, Thread

import msgspec

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import LEDGER
from gridpact.core.errors import GridpactError
from gridpact.node.verification.audit import audit_ledger

FILE = "last-audit.json"


class AuditResult(msgspec.Struct, frozen=True):
    """Result of replaying a ledger."""

    ended_s: int
    blocks: int
    transactions: int
    record: str
    """Hash of the last block, hexadecimal."""
    violations: list[str]
    base: int = 0
    """Height up to which blocks could not be replayed; 0 if the audit began at the genesis."""


class AuditRunner:
    """Runs audits and holds the last result."""

    def __init__(self, folder: Path) -> None:
        """Load the last stored result, if any."""
        self._folder = folder
        self._thread: Thread | None = None
        self._starting = Lock()
        self.progress = (0, 0)
        """Replayed and total number of blocks; the total is 0 until it is known."""
        self.last: AuditResult | None = None
        with suppress(GridpactError):  # The next audit rewrites a corrupt file.
            self.last = next(iter(read_list(folder / FILE, AuditResult)), None)

    @property
    def is_running(self) -> bool:
        """Whether an audit is in progress."""
        return self._thread is not None and self._thread.is_alive()

    def start(self, now_s: Callable[[], int]) -> None:
        """Start an audit, unless one is running."""
        with self._starting:
            if not self.is_running:
                self.progress = (0, 0)
                # A daemon thread is safe, because nothing important is lost if the server stops.
                self._thread = Thread(target=self._run, args=(now_s,), name="audit", daemon=True)
                self._thread.start()

    def wait(self, seconds: float) -> None:
        """Wait up to `seconds` for the audit to finish."""
        if self._thread is not None:
            self._thread.join(seconds)

    def _run(self, now_s: Callable[[], int]) -> None:
        try:
            audit = audit_ledger(self._folder / LEDGER, progress=self._report_progress)
            counts, record = (audit.height, audit.transactions), audit.record_hash
            violations, base = audit.violations, audit.base_height
        except GridpactError as error:  # The ledger is missing, or of a later version.
            counts, record, violations, base = (0, 0), "", str(error).splitlines(), 0
        self.last = AuditResult(now_s(), *counts, record, violations, base)
        with suppress(GridpactError):  # On a full disk, the page still has the result.
            write_list(self._folder / FILE, [self.last])

    def _report_progress(self, done: int, total: int) -> None:
        self.progress = (done, total)
