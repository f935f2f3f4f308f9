"""Inviting all members at once, by e-mail or by printed letters.

A new link leaves earlier ones valid, so nothing that is already in the post is spoiled.
"""

from collections.abc import Callable
from datetime import datetime, time
from functools import partial
from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.credentials.accounts import INVITED_S
from gridpact.apps.web.credentials.invitations import list_sign_in_names
from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import start_job
from gridpact.apps.web.framework.addresses import is_local
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.office.launch.logins import Login, list_logins
from gridpact.apps.web.office.launch.tasks import PATH
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.mail.server import Mailer, address_of
from gridpact.community.views.mail.letters import (
    MemberLetter,
    compose_invitation,
    format_email,
    get_translator,
    write_letters,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY

INVITATIONS = f"{PATH}/invitations"
PRINTED_S = 60 * SECONDS_PER_DAY
"""Lifetime of a printed link, which allows for printing, the post and a holiday."""


class _Invitation:
    """A new link for a member, which can be withdrawn if it never leaves the server."""

    def __init__(self, context: RequestContext, login: Login, lifetime_s: int) -> None:
        person, office, now_s = login.person, context.community.read().office, context.site.now_s()
        self._accounts, self._login = context.site.accounts, login
        # The letter names a day, so the link lasts until the end of it.
        last_day = datetime.fromtimestamp(now_s + lifetime_s, context.now.tzinfo).date()
        until_s = int(datetime.combine(last_day, time(23, 59, 59), context.now.tzinfo).timestamp())
        name, self._token = self._accounts.invite_member(
            person.id, list_sign_in_names(person), now_s, until_s - now_s, keep_earlier=True
        )
        url = f"{context.address}/invitation/{self._token}"
        self.letter: MemberLetter = compose_invitation(
            office, person.member.party, name, url, last_day
        )

    def withdraw(self) -> None:
        """Return the member's login to its former state."""
        self._accounts.end_session(self._token)  # which deletes a token of any kind
        member = self._login.person.id
        # Letters may have been printed, and even used, while a long mailing ran.
        is_in_use = any(
            state.is_activated or state.invited_until_s
            for state in self._accounts.list_states(0)
            if state.account.member == member
        )
        if self._login.state == "uninvited" and not is_in_use:
            self._accounts.remove_member(member)


@get("/launch/invitations", sync_to_thread=True)
def show_invitations(request: WebRequest) -> Response[Any]:
    """Show each member's invitation and sign-in status."""
    context = get_context(request)
    logins = list_logins(context)
    by_mail, on_paper = _split(context, logins)
    return render(
        request,
        "office/launch/invitations.html",
        logins=logins,
        by_mail=by_mail,
        on_paper=on_paper,
        obstacle=_find_obstacle(context),
        has_mail_server=bool(context.community.read().office.settings.mail.server),
        form=get_form(request),
        mail_days=INVITED_S // SECONDS_PER_DAY,
        paper_days=PRINTED_S // SECONDS_PER_DAY,
    )


@post("/launch/invitations/mail", sync_to_thread=True)
def mail_invitations(request: WebRequest) -> Response[Any]:
    """E-mail a link to the members who have no valid one, or to all who have no login."""
    context = get_context(request)
    _require_public(context)
    work = partial(_send_links, context, is_repeat=get_form(request).read_flag("again"))
    return start_job(request, Message("Sending invitations"), INVITATIONS, work)


@post("/launch/invitations/letters", sync_to_thread=True)
def print_invitations(request: WebRequest) -> Response[Any]:
    """Return letters for the members whom no e-mail can reach, or for all who have no login."""
    context = get_context(request)
    _require_public(context)
    by_mail, logins = _split(context, list_logins(context))
    if get_form(request).read_flag("everybody"):
        logins += by_mail
    if not logins:
        raise InputError([Problem("", Message("No member needs a printed invitation."))])
    office, invitations = context.community.read().office, []
    logins.sort(key=lambda login: login.person.member.name.casefold())
    try:  # A loop, because an error must find the links that were made before it.
        for login in logins:
            invitations.append(_Invitation(context, login, PRINTED_S))  # noqa: PERF401
        title = get_translator(office).gettext("Your login to the web app")
        pdf = write_letters(office, title, context.today, [item.letter for item in invitations])
    except InputError:
        for invitation in invitations:
            invitation.withdraw()
        raise
    name = f"{context.translator.gettext('invitations', context='file name')}-{context.today}.pdf"
    return download(pdf, name, "application/pdf")


def _find_obstacle(context: RequestContext) -> Message | None:
    if context.folder.is_demo:
        return Message("The demo invites nobody. Its guests choose a role instead.")
    if is_local(context.address):
        return Message(
            "Links would work only on this computer. Give the server a public address first."
        )
    return None


def _require_public(context: RequestContext) -> None:
    if obstacle := _find_obstacle(context):
        raise InputError([Problem("", obstacle)])


def _split(context: RequestContext, logins: list[Login]) -> tuple[list[Login], list[Login]]:
    """Return the members without a login whom an e-mail can reach, and the others."""
    has_server = bool(context.community.read().office.settings.mail.server)
    by_mail: list[Login] = []
    on_paper: list[Login] = []
    for login in logins:
        # Accepting an invitation replaces the password, so only unused logins get one.
        if login.state != "active" and not login.is_staff:
            has_mail = has_server and address_of(login.person.member.party)
            (by_mail if has_mail else on_paper).append(login)
    return by_mail, on_paper


def _send_links(
    context: RequestContext, progress: Callable[[int, int], None], *, is_repeat: bool
) -> JobResult:
    # The recipients are chosen in the job, so that a second one in the queue finds nobody.
    by_mail, _ = _split(context, list_logins(context))
    logins = [login for login in by_mail if is_repeat or login.state != "invited"]
    office, findings = context.community.read().office, []
    with Mailer(office, context.community.mail_password, context.now) as mailer:
        for done, login in enumerate(logins, 1):
            findings += _send_link(context, mailer, login)
            progress(done, len(logins))
    count = len(logins) - len(findings)
    summary = Message("{count} invitation was sent.", "{count} invitations were sent.", count=count)
    return JobResult(summary, findings=findings)


def _send_link(context: RequestContext, mailer: Mailer, login: Login) -> list[Finding]:
    office, party = context.community.read().office, login.person.member.party
    try:
        invitation = _Invitation(context, login, INVITED_S)
    except InputError as error:
        problem = Problem(party.name, error.problems[0].message_source)
        return list_findings("not_invited", Level.WARNING, [problem])
    subject = get_translator(office).gettext(
        "{community}: your account", community=office.settings.name
    )
    try:
        failure = mailer.send(party, subject, format_email(office, invitation.letter))
    except InputError:
        invitation.withdraw()
        raise
    if failure and failure.status != "unconfirmed":
        invitation.withdraw()
    return [failure.to_finding(party.name)] if failure else []


HANDLERS = [show_invitations, mail_invitations, print_invitations]
