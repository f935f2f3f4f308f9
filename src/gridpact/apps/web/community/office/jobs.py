"""Background jobs that modify a community, one at a time and with progress reporting."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from threading import Event, Lock, Thread
from typing import TYPE_CHECKING, TypeVar

from gridpact.community.office import Office, alone
from gridpact.community.office_key import check_key
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.text.markup import Html
from gridpact.node.signer.keyfile import SigningKey

if TYPE_CHECKING:
    from pathlib import Path

Result = TypeVar("Result")
Work = Callable[[Office, SigningKey, Callable[[int, int], None]], Html]
"""Job function, which returns the HTML of its result.

It receives the community, opened under the write lock, the office key and a progress callback
(done, total).
"""


class BusyError(GridpactError):
    """Another job is still running."""


class NoKeyError(GridpactError):
    """The server was started without the office key. The message is the folder name."""


class PageError(GridpactError):
    """A rejection that is displayed in the reader's language."""

    def __init__(self, key: str, *values: object) -> None:
        """Store the translation key and the values of its placeholders."""
        super().__init__(key, *values)
        self.key, self.values = key, values


@dataclass(slots=True)
class Job:
    """Progress and result of a background job."""

    title: str
    back: str
    """URL of the page to return to afterwards."""
    done: int = 0
    total: int = 0
    """Total number of steps; 0 while unknown."""
    result: Html | None = None
    error: GridpactError | None = None
    ended: Event = field(default_factory=Event)

    def tell(self, done: int, total: int) -> None:
        """Record progress."""
        self.done, self.total = done, total


class Jobs:
    """Job runner, to be used only from the server's event loop."""

    def __init__(self, folder: Path, key: SigningKey | None) -> None:
        """Create the runner for a community folder.

        Args:
            key: the office key; without it, the server is read-only.
        """
        self._folder, self._key = folder, key
        self.latest: Job | None = None
        self._turn = Lock()  # a job waits for background work, such as billing, instead of failing

    @property
    def can_write(self) -> bool:
        """Whether the server has the office key."""
        return self._key is not None

    @property
    def running(self) -> Job | None:
        """The running job, or None."""
        return None if self.latest is None or self.latest.ended.is_set() else self.latest

    def begin(self, title: str, back: str, work: Work) -> None:
        """Start a job, unless the same job is already running.

        Raises:
            NoKeyError: the server is read-only.
            BusyError: a different job is running.
        """
        if self._key is None:
            raise NoKeyError(self._folder.name)
        if self.running is not None:
            if self.running.title == title:
                return
            raise BusyError(self.running.title)
        job = self.latest = Job(title, back)
        # Not a daemon thread, so that shutdown waits until the job has finished writing.
        Thread(target=self._run, args=(job, work), name=title).start()

    def run_now(self, work: Callable[[Office, SigningKey], Result]) -> Result:
        """Do work under the write lock, without a progress page. Any thread may call this.

        Raises:
            NoKeyError: the server is read-only.
            InputError: a command holds the lock.
        """
        if self._key is None:
            raise NoKeyError(self._folder.name)
        with self._turn, alone(self._folder):
            office = Office.open(self._folder)
            check_key(office.folder)
            if self._key.public != office.public_key:
                text = "was replaced since this server was started; start it again"
                raise InputError([Problem("the office's key", text)])
            return work(office, self._key)

    def _run(self, job: Job, work: Work) -> None:
        try:
            job.result = self.run_now(lambda office, key: work(office, key, job.tell))
        except GridpactError as error:
            job.error = error
        finally:  # after any other exception there is no result, and Python writes the trace
            job.ended.set()
