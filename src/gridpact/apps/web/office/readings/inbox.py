"""The inbox on the web: its background watcher, the held files and the community's formats."""

from __future__ import annotations

import asyncio
import time
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING
from urllib.parse import quote

import structlog
from litestar import post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.office.components import bullets, button, reasons
from gridpact.community import clock
from gridpact.community.periods.market_days import list_unbilled_days, plan_day_billing
from gridpact.community.readings.formats import (
    describe_columns,
    forget_format,
    list_format_files,
)
from gridpact.community.readings.inbox import (
    INBOX,
    is_complete,
    list_held,
    process_inbox,
    reject_file,
    scan_inbox,
)
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.text.markup import Html, tag
from gridpact.energy.metering.catalogue import load_profile

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

    from litestar import Litestar
    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.words import Words
    from gridpact.community.readings.inbox import HeldFile

READINGS = "/office/readings"
POLL_S = 20

_log = structlog.get_logger()


class InboxWatcher:
    """Processes the inbox whenever its files, the formats or the community have changed."""

    def __init__(self, community: Community) -> None:
        self._source, self._jobs = community.source, community.jobs
        self._processed: object = None

    @asynccontextmanager
    async def running(self, _: Litestar) -> AsyncIterator[None]:
        """Watch while the server runs. Shutdown waits for an import that has begun."""
        stop = asyncio.Event()
        task = asyncio.create_task(self._watch(stop))
        try:
            yield
        finally:
            stop.set()
            await task

    async def _watch(self, stop: asyncio.Event) -> None:
        while self._jobs.can_write and not stop.is_set():
            try:
                await self.poll(time.time())
                await self.bill_final_days()
            except GridpactError as error:  # such as another command's lock; the next poll retries
                _log.warning("inbox not processed", reason=str(error))
            except Exception:  # noqa: BLE001 - a bug is logged, and must not end the watching
                _log.exception("inbox not processed")
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), POLL_S)

    async def bill_final_days(self) -> None:
        """Bill a market's newly final days, so that members see them without an import."""
        if self._jobs.running is None and list_unbilled_days(
            (await sync_to_thread(self._source.read)).office
        ):
            await sync_to_thread(
                self._jobs.run_now,
                lambda office, key: office.write(plan_day_billing(office), key),
            )

    async def poll(self, now_s: float) -> None:
        """Process the inbox, unless nothing has changed since the last pass."""
        folder = self._source.folder
        files = {
            path: state for path, state in scan_inbox(folder).items() if is_complete(state, now_s)
        }
        if not files or self._jobs.running is not None:
            return
        snapshot = await sync_to_thread(self._source.read)
        formats = {path: path.stat().st_mtime_ns for path in list_format_files(folder).values()}
        today = clock.today(snapshot.office, now_s)
        inputs = files, formats, snapshot.marks, today, list_held(folder)
        if inputs != self._processed:
            await sync_to_thread(
                self._jobs.run_now, lambda office, key: process_inbox(office, lambda: key, now_s)
            )
            self._processed = inputs


def inbox_routes(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes of the buttons beside held files and formats."""
    folder = community.source.folder

    def find_held(digest: str) -> HeldFile:
        for held_file in list_held(folder):
            if held_file.sha256 == digest:
                return held_file
        raise NotFoundException

    @post("/inbox/{digest:str}")
    async def check_held_file(digest: FromPath[str]) -> Redirect:
        """Redirect to the preview of a held file."""
        key = await sync_to_thread(community.uploads.copy, folder / INBOX / find_held(digest).name)
        return Redirect(f"{READINGS}/{key}", status_code=303)

    @post("/inbox/{digest:str}/reject")
    async def reject_held_file(digest: FromPath[str]) -> Redirect:
        """Move a held file out of the inbox."""
        name = find_held(digest).name
        await sync_to_thread(community.jobs.run_now, lambda *_: reject_file(folder, name))
        return Redirect(READINGS, status_code=303)

    @post("/formats/{name:str}/forget")
    async def forget_file_format(name: FromPath[str]) -> Redirect:
        """Delete one of the community's formats."""
        await sync_to_thread(community.jobs.run_now, lambda *_: forget_format(folder, name))
        return Redirect(READINGS, status_code=303)

    return [check_held_file, reject_held_file, forget_file_format]


def render_held_files(words: Words, folder: Path) -> Html:
    """Render the files that wait for a person, with their reasons; empty if there are none."""
    translator = words.translator
    rows = []
    for held_file in list_held(folder):
        address = f"/office/inbox/{held_file.sha256}"
        text = tag(
            "div",
            tag("h3", held_file.name),
            tag("p", translator.render(held_file.reason.describe())),
        )
        buttons = (
            button(words("office.check"), address),
            button(translator.gettext("Do not import"), f"{address}/reject", quiet=True),
        )
        # A file that could not be opened has no digest, and no button could do anything with it.
        rows.append(tag("li", text, tag("div", *buttons) if held_file.sha256 else Html()))
    if not rows:
        return Html()
    title = tag("h2", translator.gettext("Files waiting in the inbox"))
    return tag("section", title, tag("ul", *rows, class_="people"))


def render_formats(words: Words, folder: Path) -> Html:
    """Render the community's formats, each with a button that deletes it."""
    translator = words.translator
    rows = []
    for name, path in list_format_files(folder).items():
        try:
            profile = load_profile(path)
            details = bullets([profile.sender, *describe_columns(profile)], lang="en")
        except InputError as error:
            details = reasons(words, error.problems, class_="problem")
        address = f"/office/formats/{quote(name)}/forget"
        forget = button(translator.gettext("Forget"), address, quiet=True)
        rows.append(tag("li", tag("div", tag("h3", name), details), forget))
    if not rows:
        return Html()
    title = tag("summary", translator.gettext("Confirmed file formats"))
    return tag("details", title, tag("ul", *rows, class_="people"))
