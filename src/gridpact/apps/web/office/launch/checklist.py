"""The checklist for going live, whose states are computed from the folder and the server."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any, NamedTuple

from litestar import Response, get, post

from gridpact.apps.web.credentials import second_factor_policy as policy
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.proxy import Fault
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.office.launch.logins import list_logins
from gridpact.apps.web.office.launch.tasks import PATH, has_invoices, is_live
from gridpact.apps.web.office.settings.backups.copy_state import is_on_time
from gridpact.apps.web.office.settings.tasks import BACKUPS, DAILY_AGE_MAX
from gridpact.apps.web.public.address_test import check_public_address
from gridpact.community.actions.backups.schedule import (
    read_failure,
    read_last_backup,
    read_schedule,
)
from gridpact.community.actions.settings.launch import SwitchLaunchReminder, record_address_test
from gridpact.community.backups.targets.local_state import read_target_status
from gridpact.community.views.backups.office_copy import describe_state
from gridpact.community.views.launch import (
    AddressTest,
    has_legal_notice,
    has_privacy_page,
    is_dismissed,
    read_address_test,
    read_legal_details,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message

_NO_ADDRESS = Message(
    "Only this computer can open the web app. Point a name at the server, put a proxy such as "
    "Caddy in front of it, and start it with --url https://NAME --proxy 127.0.0.1."
)
_NOT_IN_DEMO = Message("The demo does not test its address.")
_log = get_logger(__name__)


class Step(NamedTuple):
    """A step of the checklist."""

    key: str
    title: Message
    is_done: bool
    detail: Message
    """The step's result if it is done, and otherwise its instructions."""
    button: Message | None
    path: str
    """The page on which the step is done; empty if the button starts the test of the address."""
    is_tracked: bool = True
    """False if doing the step stores nothing, so that it is never shown as open."""


@get("/launch", sync_to_thread=True)
def show_checklist(request: WebRequest) -> Response[Any]:
    """Show the steps with their states."""
    return _render(request)


@post("/launch/test", sync_to_thread=True)
def run_address_test(request: WebRequest) -> Response[Any]:
    """Test the address that the server was started with. The form has no say in it."""
    context, address = get_context(request), _get_public_address(request)
    if not address:
        raise InputError([Problem("", _NOT_IN_DEMO if context.folder.is_demo else _NO_ADDRESS)])
    faults, certificate_until = check_public_address(request.app)
    passed = None if faults else AddressTest(address, _read_clock(context), certificate_until)
    record_address_test(context.folder.path, passed)
    for fault in faults:
        _log.warning("the public address fails its test", cause=fault.code, reason=str(fault.text))
    return (
        _render(request, faults)
        if faults
        else redirect(request, PATH, Message("The address works."))
    )


@post("/launch/reminder", sync_to_thread=True)
def switch_reminder(request: WebRequest) -> Response[Any]:
    """Hide or show the entry of the to-do list."""
    action = SwitchLaunchReminder(is_on=not get_form(request).read_flag("off"))
    return redirect(request, PATH, perform(request, action).summary)


def _get_public_address(request: WebRequest) -> str:
    # `context.address` would fall back on the Host header, which the client chooses.
    return "" if get_context(request).folder.is_demo else str(request.app.state.address)


def _read_clock(context: RequestContext) -> datetime:
    """Return the wall clock, which dates backups and certificates even in a rehearsal."""
    return datetime.fromtimestamp(context.site.now_s(), UTC).astimezone(context.now.tzinfo)


def _render(request: WebRequest, faults: Sequence[Fault] = ()) -> Response[Any]:
    context = get_context(request)
    steps = [
        _check_invoices(context),
        _check_mail(context),
        _check_backups(context),
        *_check_legal_pages(context),
        _check_address(context, _get_public_address(request)),
        _check_office_logins(context),
        _check_members(context),
    ]
    return render(
        request,
        "office/launch/checklist.html",
        checklist=steps,
        faults=faults,
        is_live=is_live(context.community.read()),
        is_dismissed=is_dismissed(context.folder.path),
    )


def _check_invoices(context: RequestContext) -> Step:
    is_done = has_invoices(context.community.read())
    detail = (
        Message("Members will find their invoices in the web app.")
        if is_done
        else Message("Bill a first period, so that members have something to see.")
    )
    title, button = Message("First invoices"), Message("Open billing")
    return Step("invoices", title, is_done, detail, button, "/office/closing")


def _check_mail(context: RequestContext) -> Step:
    settings = context.community.read().office.settings
    mail, is_done = settings.mail, False
    sender = mail.sender or settings.sender.email
    if not (mail.server and sender):
        detail = Message(
            "Enter a mail server and a sender, for invoices, invitations and forgotten passwords."
        )
    elif mail.user and not context.community.mail_password:
        detail = Message("The server does not have the password of {user}.", user=mail.user)
    else:
        is_done = True
        detail = Message(
            "E-mails are sent from {sender} through {server}. A test message shows whether they "
            "arrive.",
            sender=sender,
            server=mail.server,
        )
    title, button = Message("Mail server"), Message("Set up e-mail")
    return Step("mail", title, is_done, detail, button, "/office/settings/mail")


def _check_backups(context: RequestContext) -> Step:
    folder, now = context.folder.path, _read_clock(context)
    schedule, last, is_done = read_schedule(folder), read_last_backup(folder), False
    is_daily, copy = schedule is not None and schedule.is_daily, read_target_status(folder)
    if copy is not None and (is_on_time(folder, copy) or not is_daily):
        is_done, detail = is_on_time(folder, copy), describe_state(folder, copy)
    elif not is_daily:
        detail = Message("Choose another disk or a WebDAV server for the copy.")
    elif read_failure(folder):
        detail = Message("The last backup has failed. Its page gives the reason.")
    elif last is None or now - last.made > DAILY_AGE_MAX:
        detail = Message("The daily backup is on, but there is no recent one. Make one now.")
    else:
        is_done = True
        day = last.made.astimezone(now.tzinfo).date()
        detail = Message("The last one is from {day}.", day=day)
    title, button = Message("Copy or daily backup"), Message("Set up the copy")
    return Step("backups", title, is_done, detail, button, BACKUPS)


def _check_legal_pages(context: RequestContext) -> list[Step]:
    settings = context.community.read().office.settings
    details, path = read_legal_details(context.folder.path), f"{PATH}/legal"
    linked, button = Message("Every page links to it."), Message("Enter details")
    has_notice = has_legal_notice(details, settings)
    notice = Message("It needs the community's address, its representatives and an e-mail address.")
    has_validators = context.folder.has_validators
    has_privacy = has_privacy_page(details, settings, has_validators=has_validators)
    privacy = (
        Message("It needs an e-mail address, the hosting provider and the validators' operators.")
        if has_validators
        else Message("It needs an e-mail address and the hosting provider.")
    )
    titles = Message("Legal notice"), Message("Privacy page")
    return [
        Step("legal", titles[0], has_notice, linked if has_notice else notice, button, path),
        Step("privacy", titles[1], has_privacy, linked if has_privacy else privacy, button, path),
    ]


def _check_address(context: RequestContext, address: str) -> Step:
    title, button = Message("Public HTTPS address"), Message("Test the address")
    if not address:
        detail = _NOT_IN_DEMO if context.folder.is_demo else _NO_ADDRESS
        return Step("address", title, is_done=False, detail=detail, button=None, path="")
    test = read_address_test(context.folder.path)
    if test is None or test.address != address:
        is_done = False
        detail = Message(
            "The server requests {address}, and checks the certificate and the proxy.",
            address=address,
        )
    else:
        is_done = True
        detail = Message(
            "{address} passed the test on {day}, with a certificate that was valid until {until}.",
            address=address,
            day=test.time.date(),
            until=test.certificate_until,
        )
    return Step("address", title, is_done, detail, button, "")


def _check_office_logins(context: RequestContext) -> Step:
    accounts = context.site.accounts
    active = [
        state.account
        for state in accounts.list_states(context.site.now_s())
        if state.is_activated and state.account.role is Role.OPERATOR
    ]
    is_done = True
    if len(active) > 1:
        detail = Message("{number} people can sign in as the office.", number=len(active))
    elif active and policy.needs_second_step(accounts, active[0]):
        detail = Message("The office's only login needs a second factor besides its password.")
    else:
        is_done = False
        detail = Message(
            "One password opens everything, and nobody could step in. Invite a second office "
            "user, or add a second factor under Account."
        )
    title, button = Message("Second office login or second factor"), Message("Manage logins")
    return Step("office", title, is_done, detail, button, "/office/members/access")


def _check_members(context: RequestContext) -> Step:
    states = [login.state for login in list_logins(context)]
    detail = Message(
        "Signed in: {active} of {total}. Invited: {invited}. Still to invite: {rest}.",
        active=states.count("active"),
        total=len(states),
        invited=states.count("invited") + states.count("expired"),
        rest=states.count("uninvited"),
    )
    # Some members never want a login, so the step cannot wait for all of them.
    is_done = "active" in states and "uninvited" not in states
    title, button = Message("Members invited and signed in"), Message("Invite members")
    return Step("members", title, is_done, detail, button, f"{PATH}/invitations")


HANDLERS = [show_checklist, run_address_test, switch_reminder]
