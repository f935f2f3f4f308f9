"""Background work that fetches and imports the inbox's files, and bills a market's final days."""

import asyncio
import time
from contextlib import asynccontextmanager, suppress
from datetime import date
from typing import TYPE_CHECKING

from litestar.concurrency import sync_to_thread

from gridpact.community import clock
from gridpact.community.actions.execution import perform
from gridpact.community.actions.mail.mailbox import FetchMail
from gridpact.community.actions.readings.meter_files import ProcessInbox
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.demo_guard import is_demo
from gridpact.community.ledger.witness_rules import find_keyless_witness
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.mail.mailbox.state import read_state
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET
from gridpact.community.readings.formats import list_format_files
from gridpact.community.readings.inbox import is_complete, list_held, scan_inbox
from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.ledger.oversight.pending import list_pending_days

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from litestar import Litestar

    from gridpact.apps.web.data.community import Community
    from gridpact.community.office import Office

POLL_S = 20
FETCH_S = 300
LOGIN_RETRY_S = 3600
"""The pause after a rejected password, because providers lock an account after many attempts."""

_log = get_logger(__name__)


def _has_ledger_work(office: Office) -> bool:
    """Return whether a day can be billed, or the witness lacks its key."""
    days = set(get_mode(office).list_unbilled_days())
    if office.witness:  # A correction is billed later than it is imported.
        days |= unsettled_days(office).intersection(office.open_days())
        pending = list_pending_days(office.view, MARKET, map(str, days)) if days else []
        days -= {date.fromisoformat(item.day) for item in pending}
    return bool(days or find_keyless_witness(office.view))


class InboxWatcher:
    """Processes the inbox whenever its files, the formats or the community have changed."""

    def __init__(self, community: Community) -> None:
        self._source, self._jobs = community.source, community.jobs
        self._processed: object = None
        self._fetched_s = 0.0

    @asynccontextmanager
    async def running(self, app: Litestar) -> AsyncIterator[None]:
        """Watch while the server runs. Shutdown waits for an import that has begun."""
        stop = asyncio.Event()
        task = asyncio.create_task(self._watch(stop, app.state.site.is_preparing))
        try:
            yield
        finally:
            stop.set()
            await task

    async def _watch(self, stop: asyncio.Event, is_preparing: Callable[[], bool]) -> None:
        while not stop.is_set():
            try:
                # The office may unlock the server at any time. A demo's history holds the lock.
                if self._jobs.can_write and not is_preparing():
                    await self.poll(time.time())
                    await self.bill_final_days()
                    await sync_to_thread(self.fetch_mail, time.time())
            except GridpactError as error:  # such as another command's lock; the next poll retries
                _log.warning("inbox not processed", reason=str(error))
            except Exception:  # noqa: BLE001 - a bug is logged, and must not end the watching
                _log.exception("inbox not processed")
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), POLL_S)

    def fetch_mail(self, now_s: float) -> None:
        """Fetch from the mailbox if that is due. Other writers need not wait for its server."""
        office = self._source.read().office
        if not office.settings.mailbox.server or is_demo(office.folder):
            return
        failure = read_state(office.folder, office.settings.mailbox).failure
        pause_s = LOGIN_RETRY_S if failure and failure.code == "mailbox_login_failed" else FETCH_S
        if not 0 <= now_s - self._fetched_s < pause_s:
            self._fetched_s, now = now_s, clock.now(office, now_s)
            session = Session(office, now.date(), now, self._jobs.require_key)
            perform(FetchMail(), session, Request("inbox", "server"))

    async def bill_final_days(self) -> None:
        """Bill newly final or confirmed days, so that members see them without an import."""
        office = (await sync_to_thread(self._source.read)).office
        is_due = await sync_to_thread(_has_ledger_work, office)
        if is_due and self._jobs.running is None:
            await sync_to_thread(self._bill_days)

    def _bill_days(self) -> None:
        with self._jobs.open_locked() as office:
            # A validator's node may run without the office's key.
            office.share_witness_key(self._jobs.require_key())
            office.write(get_mode(office).plan_day_billing(), self._jobs.require_key())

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
        inputs = files, formats, snapshot.office_marks, today, list_held(folder)
        if inputs != self._processed:
            await sync_to_thread(self._process, now_s)
            self._processed = inputs

    def _process(self, now_s: float) -> None:
        with self._jobs.open_locked() as office:
            now = clock.now(office, now_s)
            session = Session(office, now.date(), now, self._jobs.require_key)
            perform(ProcessInbox(now_s), session, Request("inbox", "server"))
