"""Audits of a ledger in the background, one at a time, with the last result stored on disk."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from threading import Event, Lock, Thread

import msgspec

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import LEDGER
from gridpact.core.errors import GridpactError
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.node.verification.audit_process import audit_in_child

FILE = "last-audit.json"
INTERVAL_S, RETRY_S = SECONDS_PER_DAY, SECONDS_PER_HOUR
"""Time after which an automatic audit follows a finished audit, and an unfinished one."""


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
    since: int = 0
    """Height up to which earlier audits replayed the blocks; 0 for a full audit."""


class AuditRunner:
    """Runs audits and holds the last result."""

    def __init__(self, folder: Path) -> None:
        """Load the last stored result, if any."""
        self._folder = folder
        self._thread: Thread | None = None
        self._starting = Lock()
        self._is_automatic, self._is_cancelled = False, Event()
        self._attempted_s: int | None = None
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
        """Start a full audit, in place of a running automatic one."""
        with self._starting:
            if self._is_automatic:
                self.cancel()
            if not self.is_running:
                self._is_automatic = False
                self._start_thread(now_s)

    def start_if_due(self, now_s: Callable[[], int], is_busy: Callable[[], bool]) -> None:
        """Start an automatic audit if the last one is a day old. Any visitor may cause this call.

        Args:
            is_busy: whether the office is writing. The audit then starts later.
        """
        with self._starting:
            # A time in the future comes from a wrong clock, and must not end the audits.
            is_recent = self.last is not None and abs(now_s() - self.last.ended_s) < INTERVAL_S
            was_tried = self._attempted_s is not None and abs(now_s() - self._attempted_s) < RETRY_S
            if not (self.is_running or is_recent or was_tried or is_busy()):
                self._is_automatic, self._attempted_s = True, now_s()
                self._start_thread(now_s)

    def cancel(self) -> None:
        """End a running audit without a result, and wait until it has ended."""
        if self._thread is not None:
            self._is_cancelled.set()
            self._thread.join()

    def _start_thread(self, now_s: Callable[[], int]) -> None:
        self.progress = (0, 0)
        self._is_cancelled.clear()
        # A daemon thread is safe, because nothing important is lost if the server stops.
        self._thread = Thread(target=self._run, args=(now_s,), name="audit", daemon=True)
        self._thread.start()

    def wait(self, seconds: float) -> None:
        """Wait up to `seconds` for the audit to finish."""
        if self._thread is not None:
            self._thread.join(seconds)

    def _run(self, now_s: Callable[[], int]) -> None:
        has_failed = self.last is not None and bool(self.last.violations)
        audit = audit_in_child(
            self._folder / LEDGER,
            now_s() // SECONDS_PER_DAY,
            self._report_progress,
            self._is_cancelled.is_set,
            is_full=has_failed or not self._is_automatic,
        )
        if audit is None:
            return
        self.last = AuditResult(
            now_s(),
            audit.height,
            audit.transactions,
            audit.record_hash,
            audit.violations,
            audit.base_height,
            audit.since_height,
        )
        with suppress(GridpactError):  # On a full disk, the page still has the result.
            write_list(self._folder / FILE, [self.last])

    def _report_progress(self, done: int, total: int) -> None:
        self.progress = (done, total)
