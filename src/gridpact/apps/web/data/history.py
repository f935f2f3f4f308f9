"""The background thread that keeps the history of energy current while the server runs."""

import asyncio
from contextlib import asynccontextmanager, suppress
from threading import Event, Thread
from typing import TYPE_CHECKING

from litestar.exceptions import ServiceUnavailableException

from gridpact.core.errors import GridpactError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from litestar import Litestar

    from gridpact.apps.web.data.community import Community
    from gridpact.community.views.energy_history.service import History

IDLE_S, BUSY_S = 5.0, 0.02
"""Pauses of the thread; the short one lets waiting pages take the lock."""


@asynccontextmanager
async def keep_current(
    history: History, community: Community | None, _: Litestar
) -> AsyncIterator[None]:
    """Precompute the history in the background, and then prepare the first write to the ledger."""
    stop = Event()
    thread = Thread(target=_update, args=(history, community, stop), name="history", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        await asyncio.to_thread(thread.join)
        history.close()


def _update(history: History, community: Community | None, stop: Event) -> None:
    is_busy = is_prepared = False
    while not stop.wait(BUSY_S if is_busy else IDLE_S):
        is_busy = False
        # Pages report a folder that cannot be read, or a market that has not started.
        with suppress(GridpactError, ServiceUnavailableException):
            is_busy = history.update()
            if community and community.jobs.can_write and not (is_busy or is_prepared):
                is_prepared = True
                community.source.prepare_writing()
