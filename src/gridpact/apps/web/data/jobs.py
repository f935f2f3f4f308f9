"""Background jobs that modify a community, one at a time and with progress reporting."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from threading import Event, Lock, Thread
from typing import TYPE_CHECKING, TypeVar

from gridpact.community.office import Office, alone
from gridpact.community.office_key import check_key
from gridpact.core.errors import GridpactError, InputError, Problem, Translatable
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import SigningKey

if TYPE_CHECKING:
    from pathlib import Path

Result = TypeVar("Result")
Work = Callable[[Office, SigningKey, Callable[[int, int], None]], "JobResult"]
"""Job function, which returns its result.

It receives the community, opened under the write lock, the office key and a progress callback
(done, total).
"""
ReadingWork = Callable[[Callable[[int, int], None]], "JobResult"]
"""Job function that receives only the progress callback."""


@dataclass(frozen=True, slots=True)
class JobResult:
    """The result of a job that has succeeded."""

    summary: Message
    warnings: Sequence[Problem | Translatable | str] = ()
    """Remarks that the office should read; without any, the summary is shown as a toast."""
    path: str = ""
    """The page to show next, if it is not the one from which the job was started."""
    undo: str = ""
    """Path to which an Undo button posts."""


@dataclass(slots=True)
class Job:
    """Progress and result of a background job."""

    title: Message
    back: str
    """URL of the page to return to afterwards."""
    done: int = 0
    total: int = 0
    """Total number of steps; 0 while unknown."""
    result: JobResult | None = None
    error: GridpactError | None = None
    ended: Event = field(default_factory=Event)

    def report_progress(self, done: int, total: int) -> None:
        """Record progress."""
        self.done, self.total = done, total


class Jobs:
    """Runs the operations that change a community. Any thread may call its methods."""

    def __init__(self, folder: Path, key: SigningKey | None) -> None:
        """Create the runner for a community folder.

        Args:
            key: the office key; without it, the server is read-only.
        """
        self._folder, self._key = folder, key
        self.latest: Job | None = None
        self._starting = Lock()
        # A job waits for background work, such as billing, instead of failing.
        self._write_lock = Lock()

    @property
    def can_write(self) -> bool:
        """Whether the server has the office key."""
        return self._key is not None

    @property
    def running(self) -> Job | None:
        """The running job, or None."""
        return None if self.latest is None or self.latest.ended.is_set() else self.latest

    def unlock(self, key: SigningKey) -> None:
        """Give the office key to a server that was started without it."""
        self._key = key

    def require_key(self) -> SigningKey:
        """Return the office key; raise InputError if the server is read-only."""
        if self._key is None:
            message = Message(
                "The server was started without the passphrase, so it cannot change anything."
            )
            raise InputError([Problem("", message)])
        return self._key

    def begin(self, title: Message, back: str, work: Work) -> None:
        """Start a job, unless the same job is already running.

        Raises:
            InputError: the server is read-only, or a different job is running.
        """
        self.require_key()
        self.begin_reading(
            title,
            back,
            lambda progress: self.run_now(lambda office, key: work(office, key, progress)),
        )

    def begin_reading(self, title: Message, back: str, work: ReadingWork) -> None:
        """Start a job that needs neither the office key nor the write lock; see `begin`."""
        with self._starting:
            if (running := self.running) is not None:
                if running.title == title:
                    return
                message = Message(
                    "Another step is still running: {step}. Try again when it has finished.",
                    step=running.title,
                )
                raise InputError([Problem("", message)])
            job = self.latest = Job(title, back)
        # Not a daemon thread, so that shutdown waits until the job has finished writing.
        Thread(target=self._run, args=(job, work), name=str(title)).start()

    def run_now(self, work: Callable[[Office, SigningKey], Result]) -> Result:
        """Do work under the write lock, without a progress page. Any thread may call this.

        Raises:
            InputError: the server is read-only, or a command holds the lock.
        """
        key = self.require_key()
        with self._write_lock, alone(self._folder):
            office = Office.open(self._folder)
            check_key(office.folder)
            if key.public != office.public_key:
                text = "was replaced since this server was started; restart the server"
                raise InputError([Problem("the office's key", text)])
            return work(office, key)

    def _run(self, job: Job, work: ReadingWork) -> None:
        try:
            job.result = work(job.report_progress)
        except GridpactError as error:
            job.error = error
        finally:  # after any other exception there is no result, and Python writes the trace
            job.ended.set()
