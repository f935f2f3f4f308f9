"""Background execution of slow computations, such as solver runs."""

import asyncio
import contextlib
import threading
import time
from collections.abc import Callable

from gridpact.operations.duty import Job, Request


class RunningJob:
    """A job in a thread of its own, with its result once it has one."""

    def __init__(self, job: Job, now_s: int, on_done: Callable[[], None]) -> None:
        """Start the job; `on_done` is called in the running event loop."""
        self.started_s = now_s
        """Market time at which it started."""
        self.requests: list[Request] | None = None
        self.error: Exception | None = None
        self.is_collected = False
        """Whether the loop has seen its result."""
        self._started = time.monotonic()
        event_loop = asyncio.get_running_loop()

        def compute() -> None:
            try:
                self.requests = list(job.compute())
            except Exception as error:  # noqa: BLE001 - the loop reports it
                self.error = error
            with contextlib.suppress(RuntimeError):  # the event loop has ended
                event_loop.call_soon_threadsafe(on_done)

        # A daemon, because a solver that never returns must not keep the process alive.
        threading.Thread(target=compute, name="job", daemon=True).start()

    @property
    def elapsed_s(self) -> float:
        """Real time since the job started."""
        return time.monotonic() - self._started
