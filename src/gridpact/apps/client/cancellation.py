"""Protection of a task's cancellation against network libraries that lose it."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, cast


@contextmanager
def preserve_cancellation() -> Iterator[None]:
    """Raise CancelledError if the task was cancelled in the block, and the block did not raise it.

    An error while a connection closes replaces the cancellation, and a library may drop one that
    arrives together with its result. A task that retries forever would then never stop.
    """
    task = cast("asyncio.Task[Any]", asyncio.current_task())
    earlier = task.cancelling()  # Cleanup code may still use the network.
    try:
        yield
    except Exception as error:
        if task.cancelling() > earlier:
            raise asyncio.CancelledError from error
        raise
    if task.cancelling() > earlier:
        raise asyncio.CancelledError
