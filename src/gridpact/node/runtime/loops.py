"""Event loops that start and end within one call."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from functools import partial, wraps


def _is_loop_running() -> bool:
    # The work runs outside this handler, or its errors would be chained to the RuntimeError.
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def starts_a_loop[**Arguments, Answer](
    work: Callable[Arguments, Answer],
) -> Callable[Arguments, Answer]:
    """Let a function call `asyncio.run` even if a loop is already running, as in a notebook.

    The whole call then runs in another thread, because SQLite connections are bound to one thread.
    """

    @wraps(work)
    def outside(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Answer:
        if not _is_loop_running():
            return work(*args, **kwargs)
        with ThreadPoolExecutor(max_workers=1) as pool:
            # The context holds the market rule that a notebook passed as a function.
            return pool.submit(copy_context().run, partial(work, *args, **kwargs)).result()

    return outside
