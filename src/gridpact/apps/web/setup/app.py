"""The wizard's own application, which hands the server over to the community once that exists."""

import asyncio
from collections.abc import Callable, Sequence
from typing import Any

from litestar import Litestar
from litestar.concurrency import sync_to_thread
from litestar.datastructures import State
from litestar.exceptions import HTTPException

from gridpact.apps.web.app import BODY_BYTES_MAX, add_headers, prepare_request
from gridpact.apps.web.assets import send_asset
from gridpact.apps.web.framework.errors import explain_bug
from gridpact.apps.web.framework.site import Site
from gridpact.apps.web.setup import pages, restore_pages
from gridpact.apps.web.setup.restorer import Restorer
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.apps.web.sign_in.auth import choose_language
from gridpact.node.signer.keyfile import SigningKey


class SetupApp:
    """An ASGI application that is the wizard at first, and the real site afterwards."""

    def __init__(
        self,
        wizard: Wizard,
        hosts: Sequence[str],
        open_site: Callable[[SigningKey | None], Litestar],
    ) -> None:
        """Create the wizard's application.

        Args:
            hosts: allowed values of the Host header.
            open_site: creates the application of the new folder from the office's key, or a
                locked one from None.
        """
        self._open_site, self._stop = open_site, asyncio.Event()
        self._site_task: asyncio.Task[None] | None = None
        self._restorer = Restorer(wizard, self._hand_over)
        state = {"wizard": wizard, "hosts": frozenset(hosts), "hand_over": self._hand_over}
        self._current = self._wizard_app = Litestar(
            [send_asset, choose_language, *pages.HANDLERS, restore_pages.ROUTER],
            before_request=prepare_request,
            before_send=[add_headers],
            exception_handlers={HTTPException: pages.explain_error, Exception: explain_bug},
            openapi_config=None,
            request_max_body_size=BODY_BYTES_MAX,
            on_shutdown=[self._restorer.close, self._stop_site],
            state=State(state | {"turn": asyncio.Lock(), "restorer": self._restorer}),
            logging_config=None,
        )

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        """Serve a request, or the server's lifespan."""
        path = scope.get("path", "")
        # Nobody is signed in after a restore, so the link still leads to the page with its result.
        if self._restorer.is_confirmed and (path == "/setup" or path.startswith(pages.RESTORE)):
            await self._wizard_app(scope, receive, send)
        else:
            await self._current(scope, receive, send)

    async def _hand_over(self, key: SigningKey | None, next_path: str = "") -> Site:
        """Start the real site, and route all further requests to it.

        Args:
            next_path: the page with which the wizard's last steps begin, in a new community.
        """
        app = await sync_to_thread(self._open_site, key)
        site: Site = app.state.site
        site.setup.next_path = next_path
        started = asyncio.Event()

        # A lifespan must begin and end in the same task, and this request's task ends too soon.
        async def run_site() -> None:
            try:
                async with app.lifespan():
                    self._current = app
                    started.set()
                    await self._stop.wait()
            finally:
                started.set()

        self._site_task = asyncio.create_task(run_site())
        await started.wait()
        if self._current is not app:
            await self._site_task  # raises the error that kept it from starting
        return site

    async def _stop_site(self) -> None:
        self._stop.set()
        if self._site_task is not None:
            await self._site_task
