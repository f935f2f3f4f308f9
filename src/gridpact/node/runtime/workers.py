"""Processes that share the work of one command, and end with it."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing.context import BaseContext


@contextmanager
def worker_pool(
    workers: int | None = None, context: BaseContext | None = None
) -> Iterator[ProcessPoolExecutor]:
    """Give a pool that begins nothing more once the block fails or is interrupted.

    The executor's own context would first do all that was submitted.

    Args:
        workers: processes; as many as there are cores when None.
        context: how processes start; the usual way of this system when None.
    """
    pool = ProcessPoolExecutor(workers, context)
    try:
        yield pool
    finally:
        pool.shutdown(cancel_futures=True)  # nothing is left to cancel after a block that ended
