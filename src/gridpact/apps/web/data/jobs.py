"""The server's writes to a community: one at a time, at once or in a queue of background jobs."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from secrets import token_urlsafe
from threading import Event, Lock, Thread

from gridpact.community.actions.backups.office_key import check_key
from gridpact.community.actions.backups.running_key import SERVER, RunningKey
from gridpact.community.findings import Finding
from gridpact.community.folder_lock import lock_folder
from gridpact.community.office import Office
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.errors import GridpactError, InputError, Problem, Translatable
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import SigningKey

Work = Callable[[Callable[[int, int], None]], "JobResult"]
"""The function of a job, which receives a progress callback (done, total)."""
ENDED_MAX = 200
"""The number of ended jobs whose results stay available."""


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
    findings: Sequence[Finding] = ()
    """The findings of an action that no preview has shown; they count as warnings."""


@dataclass(slots=True)
class Job:
    """Progress and result of a background job."""

    title: Message
    back: str
    """URL of the page to return to afterwards."""
    owner: str
    """The session that started the job."""
    key: str = field(default_factory=lambda: token_urlsafe(12))
    done: int = 0
    total: int = 0
    """Total number of steps; 0 while unknown."""
    result: JobResult | None = None
    error: GridpactError | None = None
    ended: Event = field(default_factory=Event)

    @property
    def has_failed(self) -> bool:
        """Whether the job has ended without a result."""
        return self.ended.is_set() and self.result is None

    def report_progress(self, done: int, total: int) -> None:
        """Record progress."""
        self.done, self.total = done, total


class Jobs:
    """Runs the operations that change a community. Any thread may call its methods."""

    def __init__(self, source: CommunitySource, key: SigningKey | None) -> None:
        """Create the runner for a community folder.

        Args:
            key: the office key; without it, the server is read-only.
        """
        self._source, self._key = source, RunningKey(source.folder, key)
        self._jobs: list[Job] = []
        """The ended, running and waiting jobs in that order. It is replaced, and never changed."""
        self._adding, self._writing = Lock(), Lock()

    @property
    def can_write(self) -> bool:
        """Whether the server has the office key."""
        return self._key.is_unlocked

    @property
    def running(self) -> Job | None:
        """The running job, or None."""
        return next((job for job in self._jobs if not job.ended.is_set()), None)

    def find(self, key: str, owner: str) -> Job | None:
        """Return the job with a key, or without one the latest job of a session."""
        jobs = reversed(self._jobs)
        return next((job for job in jobs if (job.key == key if key else job.owner == owner)), None)

    def unlock(self, key: SigningKey) -> None:
        """Give the office key to a server that was started without it."""
        self._key.adopt(key)

    def follow_key(self) -> None:
        """Take over each key that a command puts in place of the office's."""
        self._key.follow(SERVER)

    def require_key(self) -> SigningKey:
        """Return the office key; raise InputError if the server is read-only."""
        key = self._key.refresh() if self.can_write else None
        if key is None:
            message = Message(
                "The server was started without the passphrase, so it cannot change anything."
            )
            raise InputError([Problem("", message)])
        return key

    def enqueue(self, job: Job, work: Work) -> None:
        """Run a job after all earlier ones."""
        with self._adding:
            previous = self._jobs[-1] if self._jobs else None
            ended = sum(item.ended.is_set() for item in self._jobs)
            self._jobs = [*self._jobs[max(0, ended - ENDED_MAX) :], job]
        # Not a daemon thread, so that shutdown waits until the job has finished writing.
        Thread(target=_run, args=(job, work, previous), name=str(job.title)).start()

    @contextmanager
    def open_locked(self) -> Iterator[Office]:
        """Open the community under the write lock, waiting for other writers.

        Raises:
            InputError: the server is read-only, or a command holds the lock for too long.
        """
        self.require_key()
        with self._writing, lock_folder(self._source.folder):
            office = self._source.open_office()
            check_key(office.folder)
            if self.require_key().public != office.public_key:
                text = Message(
                    "The office's key was replaced since this server was started. Restart it."
                )
                raise InputError([Problem("", text)])
            yield office


def _run(job: Job, work: Work, previous: Job | None) -> None:
    try:
        if previous is not None:
            previous.ended.wait()
        job.result = work(job.report_progress)
    except GridpactError as error:
        job.error = error
    finally:  # after any other exception there is no result, and Python writes the trace
        job.ended.set()
