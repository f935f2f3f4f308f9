"""Work that changes a community: in a thread, one job at a time, with its progress."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from threading import Event, Thread
from typing import TYPE_CHECKING

from gridpact.community.office import Office, alone
from gridpact.community.office_key import check_key
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.text.markup import Html
from gridpact.node.signer.keyfile import SigningKey

if TYPE_CHECKING:
    from pathlib import Path

Work = Callable[[Office, SigningKey, Callable[[int, int], None]], Html]
"""Gets the community as it is once nobody else writes, the office's key, and whom to tell of
progress (done, all); returns what the page says in the end."""


class BusyError(GridpactError):
    """Another job has not ended."""


class NoKeyError(GridpactError):
    """The server was started without the office's key; has the name of the folder."""


class PageError(GridpactError):
    """A refusal that pages write in the reader's language."""

    def __init__(self, key: str, *values: object) -> None:
        """Take the key of the text, and what belongs in its places."""
        super().__init__(key, *values)
        self.key, self.values = key, values


@dataclass(slots=True)
class Job:
    """What a page shows of work in a thread."""

    title: str
    back: str
    """Address of the page to which people go on."""
    done: int = 0
    total: int = 0
    """Nothing while it is unknown."""
    result: Html | None = None
    error: GridpactError | None = None
    ended: Event = field(default_factory=Event)

    def tell(self, done: int, total: int) -> None:
        """Note progress."""
        self.done, self.total = done, total


class Jobs:
    """Begins jobs; used from the server's event loop only."""

    def __init__(self, folder: Path, key: SigningKey | None) -> None:
        """Serve a community.

        Args:
            key: of the office; without it nothing is changed.
        """
        self._folder, self._key = folder, key
        self.latest: Job | None = None

    @property
    def can_write(self) -> bool:
        """Tell whether the server has the office's key."""
        return self._key is not None

    @property
    def running(self) -> Job | None:
        """Return the job that has not ended."""
        return None if self.latest is None or self.latest.ended.is_set() else self.latest

    def begin(self, title: str, back: str, work: Work) -> None:
        """Begin a job, unless the same one is running.

        Raises:
            NoKeyError: nothing can be changed.
            BusyError: another one is running.
        """
        if self._key is None:
            raise NoKeyError(self._folder.name)
        if self.running is not None:
            if self.running.title == title:
                return
            raise BusyError(self.running.title)
        job = self.latest = Job(title, back)
        # No daemon: who stops the server waits until what was begun is written.
        Thread(target=self._run, args=(job, self._key, work), name=title).start()

    def _run(self, job: Job, key: SigningKey, work: Work) -> None:
        try:
            with alone(self._folder):
                office = Office.open(self._folder)
                check_key(office)
                if key.public != office.public_key:
                    text = "was replaced since this server was started; start it again"
                    raise InputError([Problem("the office's key", text)])
                job.result = work(office, key, job.tell)
        except GridpactError as error:
            job.error = error
        finally:  # after any other exception there is no result, and Python writes the trace
            job.ended.set()
