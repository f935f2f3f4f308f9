"""Pages on a real port of this machine, for tests with a real browser."""

import asyncio
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager, nullcontext
from threading import Event, Thread
from typing import Any

import uvicorn
from litestar import Litestar
from tests.support.site_client import borrow_app
from tests.support.waiting import HANG_S

from gridpact.apps.web.framework.site import Site
from gridpact.apps.web.setup.app import SetupApp

HOSTS = ["127.0.0.1", "localhost"]


class Served(uvicorn.Server):
    """A site while it is served, by another thread's event loop."""

    address: str

    def __init__(self, app: Litestar | SetupApp) -> None:
        super().__init__(uvicorn.Config(app, port=0, log_level="error"))
        self.begun = Event()

    async def startup(self, sockets: Any = None) -> None:
        """Tell the test when and where browsers can connect."""
        await super().startup(sockets)
        self._loop = asyncio.get_running_loop()
        self.address = f"http://127.0.0.1:{self.servers[0].sockets[0].getsockname()[1]}"
        self.begun.set()

    def call(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Let the server's loop do something, and wait for it."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(HANG_S)


@contextmanager
def serving(site: Site | SetupApp) -> Iterator[Served]:
    """Serve a site until the test is over."""
    with borrow_app(site, HOSTS) if isinstance(site, Site) else nullcontext(site) as app:
        server = Served(app)
        thread = Thread(target=server.run)
        thread.start()
        assert server.begun.wait(HANG_S)
        try:
            yield server
        finally:  # also when the test fails, or its process would never end
            server.should_exit = True
            thread.join()
