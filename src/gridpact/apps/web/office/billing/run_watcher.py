"""Background work of the monthly run: it continues, prepares and announces periods.

It also tells the office of new requests, so that no member waits for the mail server.
"""

import asyncio
from contextlib import asynccontextmanager, suppress
from datetime import date, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING

from litestar.concurrency import sync_to_thread

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.office.billing import run_state
from gridpact.apps.web.office.members.lookup import PATH as MEMBERS
from gridpact.apps.web.office.run_link import locate_run
from gridpact.community.actions.execution import perform
from gridpact.community.actions.monthly_run import notices
from gridpact.community.actions.monthly_run.approval import (
    ApproveRun,
    ContinueRun,
    may_close_automatically,
)
from gridpact.community.actions.monthly_run.request_notices import describe_requests
from gridpact.community.actions.monthly_run.steps import read_step_findings
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.billing.run_log import Run, read_runs
from gridpact.community.invoicing import Party
from gridpact.community.mail.server import Mailer, address_of
from gridpact.community.payments.approval_summaries import read_requests
from gridpact.community.views.billing.monthly_run import is_backup, list_open_periods
from gridpact.community.views.billing.periods import State
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.log import get_logger

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterator
    from pathlib import Path

    from litestar import Litestar

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.framework.site import Site
    from gridpact.community.office import Office

POLL_S = 20
RECHECK_S = 900
"""The time after which unchanged records are checked again, because a market ends days by itself
and a mail server may have deferred a notice."""
LOGIN_PAUSE = timedelta(hours=1)
"""The pause after a rejected mail account, because providers lock one after many attempts."""

_log = get_logger(__name__)


@asynccontextmanager
async def watch_runs(app: Litestar) -> AsyncIterator[None]:
    """Watch while the server runs. Shutdown waits for steps that have begun."""
    site, stop = app.state.site, asyncio.Event()
    watcher = RunWatcher(site, app.state.address or app.state.local_address)

    async def watch() -> None:
        while True:
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), POLL_S)
                return
            try:
                await sync_to_thread(watcher.poll)
            except GridpactError as error:  # such as another command's lock
                _log.warning("monthly run not continued", reason=str(error))
            except Exception:  # noqa: BLE001 - a bug is logged, and must not end the watching
                _log.exception("monthly run not continued")

    task = asyncio.create_task(watch())
    try:
        yield
    finally:
        stop.set()
        await task


def _is_due(folder: Path, run: Run, now: datetime) -> bool:
    """Return whether a run's pause is over, or the copy for which its e-mails waited has come."""
    # Held documents stop the step before it begins, whereas a mail server's delay leaves findings.
    return run.is_due(now) or (
        run.pending == ("send",)
        and not read_step_findings(folder, run, "send")
        and not run_state.has_held_documents(folder, run.period, run.numbers)
    )


class RunWatcher:
    """Does the part of the monthly run that needs no person.

    Args:
        address: the server's base URL, for the links in e-mails.
    """

    def __init__(self, site: Site, address: str) -> None:
        self._site, self._address = site, address
        self._checked: object = None
        self._checked_day: date | None = None
        self._checked_requests: object = None
        self._approved: set[str] = set()
        """The approved requests on which this watcher has acted."""
        self._refused: tuple[object, datetime] | None = None
        """The mail account that was last rejected, and the time of that."""

    @property
    def _community(self) -> Community:
        assert self._site.folder.community is not None  # noqa: S101 - only an office has runs
        return self._site.folder.community

    def poll(self) -> None:
        """Continue approved payments and runs, look for periods to close, and send the notices."""
        folder, jobs = self._site.folder, self._community.jobs
        if not jobs.can_write or jobs.running or is_backup(folder.path):
            return
        now = self._read_time()
        try:
            self._continue_runs(now)
        finally:  # A run that keeps failing must not hide the members' requests.
            self._report_requests(now)

    def _report_requests(self, now: datetime) -> None:
        office = self._community.read().office
        if self._site.folder.is_demo or not office.settings.mail.server:
            return
        due = list(describe_requests(office, now))
        inputs = [notice.keys[0] for notice in due], self._site.now_s() // RECHECK_S
        if inputs != self._checked_requests:  # A deferred e-mail is not tried at every poll.
            self._checked_requests = inputs
            self._send(due, now)

    def _continue_runs(self, now: datetime) -> None:
        folder = self._site.folder
        self._use_approvals()
        for run in read_runs(folder.path).values():
            if _is_due(folder.path, run, now):
                self._continue(run.period)
        snapshot = self._community.read()
        settings = snapshot.office.settings
        if folder.is_demo or not (settings.mail.server or settings.close_automatically):
            return
        version = run_state.read_version(folder, snapshot), read_runs(folder.path)
        inputs = version, now.date(), self._site.now_s() // RECHECK_S
        if inputs != self._checked:
            self._checked = inputs  # After an error too, since drafting may take seconds.
            due = list(self._check_periods(now.date()))
            if settings.mail.server:
                self._send([*due, *self._check_runs(now)], now)

    def _read_time(self) -> datetime:
        return self._site.folder.read_time(self._site.now_s())

    def _open_session(self, office: Office) -> Session:
        community, now = self._community, self._read_time()
        key, password = community.jobs.require_key, lambda: community.mail_password
        return Session(office, now.date(), now, key, read_mail_password=password)

    def _use_approvals(self) -> None:
        """Book the payments that another validator has approved, and wake runs that waited."""
        folder = self._site.folder
        requests = read_requests(folder.path) if folder.has_validators else []
        approved = [request for request in requests if not request.missing]
        if not (new := [request for request in approved if request.id not in self._approved]):
            return
        with self._community.jobs.open_locked() as office:
            session, origin = self._open_session(office), partial(Request, "inbox", "server")
            # One attempt each, so that a step that keeps failing holds up no other work.
            self._approved = {request.id for request in approved}
            if any(request.is_payment for request in new):
                perform(BookPayments(), session, origin())
            for run in read_runs(office.folder).values():
                if "issue" in run.pending and len(approved) == len(requests):
                    perform(ContinueRun(run.period), session, origin())

    def _continue(self, period: str) -> None:
        with self._community.jobs.open_locked() as office:
            session = self._open_session(office)
            # A command may have been on it.
            if _is_due(office.folder, read_runs(office.folder)[period], session.now):
                perform(ContinueRun(period), session, Request("inbox", "server"))

    def _check_periods(self, today: date) -> Iterator[notices.Notice]:
        """Close the next period if that needs no person, and yield the notices about open ones."""
        snapshot = self._community.read()
        office, states = snapshot.office, list_open_periods(snapshot, today)
        yield from notices.describe_held(snapshot, states, today)
        ready = [name for name, state in states.items() if state is State.READY]
        if not ready or ready[0] in read_runs(office.folder):
            return
        try:
            plan = run_state.load_proposal(self._site.folder, snapshot, ready[0], today)
        except InputError:
            plan = None
        if plan and may_close_automatically(office, states, ready[0], plan, today):
            run_state.forget_proposal()
            with self._community.jobs.open_locked() as locked:
                action, session = ApproveRun(ready[0], True), self._open_session(locked)
                perform(action, session, Request("inbox", "server"), plan.digest)
        else:
            yield notices.describe_ready(office, ready, plan)

    def _check_runs(self, now: datetime) -> Iterator[notices.Notice]:
        snapshot = self._community.read()
        runs = list(read_runs(snapshot.office.folder).values())
        for run in runs:
            yield from notices.describe_run(snapshot, run, now)
        # Once a day, so that a treasurer who has just booked a statement is not told what is next.
        if runs and self._checked_day != now.date():
            yield from notices.describe_due_files(snapshot, runs[-1], now.date())
        self._checked_day = now.date()

    def _send(self, due: list[notices.Notice], now: datetime) -> None:
        office, password = self._community.read().office, self._community.mail_password
        reported, account = notices.read_reported(office), (office.settings.mail, password)
        due = [notice for notice in due if notice.keys[0] not in reported]
        refused = self._refused
        if not due or (refused and refused[0] == account and now < refused[1] + LOGIN_PAUSE):
            return
        addresses = self._list_recipients(office)
        try:
            with Mailer(office, password, now) as mailer:
                for notice in due:
                    path = locate_run(notice.period) if notice.period else f"{MEMBERS}/applications"
                    link = self._address + path
                    for failure in notices.send_notice(office, mailer, notice, addresses, link):
                        _log.warning("treasurer not notified", reason=str(failure))
        except InputError:
            self._refused = account, now
            raise

    def _list_recipients(self, office: Office) -> list[str]:
        """Return the addresses of the office's accounts, or else the community's own."""
        accounts = self._site.accounts.list_all()
        names = [account.name for account in accounts if account.role is Role.OPERATOR]
        addresses = [address_of(Party(id="", name="", email=name)) for name in names]
        settings = office.settings
        return [*filter(None, addresses)] or [settings.mail.sender or settings.sender.email]
