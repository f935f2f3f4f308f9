"""A process pool whose lifetime is bound to one command."""

from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing.context import BaseContext


@contextmanager
def worker_pool(
    workers: int | None = None, context: BaseContext | None = None
) -> Iterator[ProcessPoolExecutor]:
    """Yield a process pool that cancels its queued work if the block fails or is interrupted.

    The executor's own context manager would finish all submitted work first.

    Args:
        workers: the number of processes; None uses one per core.
        context: the multiprocessing context; None uses the platform's default.
    """
    pool = ProcessPoolExecutor(workers, context)
    try:
        yield pool
    finally:
        pool.shutdown(cancel_futures=True)  # after a normal exit there is nothing to cancel
