"""Background replay of a ledger, one at a time, with the last result stored on disk."""

from __future__ import annotations

from contextlib import suppress
from threading import Thread
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import LEDGER
from gridpact.core.errors import GridpactError
from gridpact.node.verification.audit import audit_ledger

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

FILE = "last-audit.json"


class Finding(msgspec.Struct, frozen=True):
    """Result of a replay."""

    ended_s: int
    blocks: int
    transactions: int
    record: str
    """Hash of the last record, hexadecimal."""
    violations: list[str]
    base: int = 0
    """Blocks up to this one could not be replayed; 0 when all were."""


class Replays:
    """Runs replays and holds the last result. Call `begin` only from the server's event loop."""

    def __init__(self, folder: Path) -> None:
        """Load the last stored result, if any."""
        self._folder = folder
        self._thread: Thread | None = None
        self.progress = (0, 0)
        """Replayed and total number of blocks; the total is 0 until it is known."""
        self.last: Finding | None = None
        with suppress(GridpactError):  # ignore a corrupt file; the next replay rewrites it
            self.last = next(iter(read_list(folder / FILE, Finding)), None)

    @property
    def is_running(self) -> bool:
        """Whether a replay is in progress."""
        return self._thread is not None and self._thread.is_alive()

    def begin(self, now_s: Callable[[], int]) -> None:
        """Begin a replay, unless one is running."""
        if not self.is_running:
            self.progress = (0, 0)
            # A daemon thread is safe, because nothing important is lost if the server stops.
            self._thread = Thread(target=self._run, args=(now_s,), name="replay", daemon=True)
            self._thread.start()

    def wait(self, seconds: float) -> None:
        """Wait up to `seconds` for the replay to finish."""
        if self._thread is not None:
            self._thread.join(seconds)

    def _run(self, now_s: Callable[[], int]) -> None:
        try:
            audit = audit_ledger(self._folder / LEDGER, progress=self._report_progress)
            counts, record = (audit.height, audit.transactions), audit.record_hash
            violations, base = audit.violations, audit.base_height
        except GridpactError as error:  # no ledger, or one of a later version
            counts, record, violations = (0, 0), "", str(error).splitlines()
            base = 0
        self.last = Finding(now_s(), *counts, record, violations, base)
        with suppress(GridpactError):  # a full disk; the page has the result all the same
            write_list(self._folder / FILE, [self.last])

    def _report_progress(self, done: int, total: int) -> None:
        self.progress = (done, total)
