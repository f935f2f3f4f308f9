"""Workers that a command forks after its imports, which each new interpreter would repeat."""

import gc
import multiprocessing
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ProcessPoolExecutor, as_completed
from contextlib import contextmanager
from contextvars import ContextVar
from multiprocessing.process import BaseProcess
from typing import cast

_pool: ContextVar[ProcessPoolExecutor | None] = ContextVar("pool", default=None)


def can_fork() -> bool:
    """Return whether workers may be forked; ask before the command imports its code.

    A fork of a process that has used Polars hangs (see `forks`), and macOS supports no fork.
    """
    return sys.platform == "linux" and "polars" not in sys.modules


@contextmanager
def fork_workers(count: int) -> Iterator[None]:
    """Fork workers for `map_on_forks`, unless `count` is below 2, and kill them after the block.

    Since `can_fork` returned True, the command must have done nothing but import modules.
    """
    if count < 2:
        yield
        return
    gc.freeze()  # A collection in a worker would copy the memory pages of all imported code.
    others = set(multiprocessing.active_children())
    pool = ProcessPoolExecutor(count, multiprocessing.get_context("fork"), _prepare_worker)
    token = _pool.set(pool)
    try:
        pool.submit(int).result()  # The first task forks all workers.
        yield
    finally:
        _pool.reset(token)
        # After an interrupt, `shutdown` alone would wait for the tasks that have begun.
        for worker in set(multiprocessing.active_children()) - others:
            worker.kill()
        pool.shutdown()


def has_forks() -> bool:
    """Return whether `fork_workers` has started workers."""
    return _pool.get() is not None


def map_on_forks[Item, Value](
    function: Callable[[Item], Value], items: Iterable[Item]
) -> Iterator[Value]:
    """Call a function with each item on the forked workers, and yield the results as they arrive.

    Raises:
        BrokenProcessPool: a worker was killed.
    """
    pool = cast("ProcessPoolExecutor", _pool.get())
    for future in as_completed([pool.submit(function, item) for item in items]):
        yield future.result()


def _prepare_worker() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # The command handles Ctrl-C.
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    threading.Thread(target=_exit_with_parent, daemon=True).start()


def _exit_with_parent() -> None:
    """End this worker if the command is killed; it would otherwise wait for tasks forever."""
    cast("BaseProcess", multiprocessing.parent_process()).join()
    os._exit(1)
