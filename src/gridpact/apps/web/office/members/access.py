"""Invitation links, shown on a page or sent by e-mail, and the routes that invite one member."""

from contextlib import nullcontext
from typing import Any

from litestar import Response, post
from litestar.params import FromPath

from gridpact.apps.web.credentials.accounts import INVITED_S, Role
from gridpact.apps.web.credentials.invitations import invite
from gridpact.apps.web.credentials.roles import describe_invitation
from gridpact.apps.web.framework.addresses import is_local
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.office.access_log import log_change
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.community.invoicing import Party
from gridpact.community.mail.server import address_of, send_text
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator
from gridpact.core.units import SECONDS_PER_DAY

ACCESS = f"{PATH}/access"
_DAYS = INVITED_S // SECONDS_PER_DAY
_LOCAL = Message(
    "Others cannot open this link, because it works only on this computer. Ask whoever runs the "
    "server to give it a public HTTPS address, and then invite again."
)


def can_mail(context: RequestContext, party: Party | None = None) -> bool:
    """Return whether a link can be sent, to this recipient if one is given, and be opened."""
    has_server = bool(context.community.read().office.settings.mail.server)
    has_address = party is None or bool(address_of(party))
    return has_server and has_address and not is_local(context.address)


@post("/members/{member_id:str}/invitation", sync_to_thread=True)
def invite_member(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Create a member's invitation link and show it once."""
    _, person = find_member(request, member_id)
    back, party = f"{PATH}/{person.id}", person.member.party
    letter = f"{back}/letter" if can_mail(get_context(request), party) else ""
    return show_link(request, party.name, person.id, Role.MEMBER, back, letter)


@post("/members/{member_id:str}/letter", sync_to_thread=True)
def mail_member(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Send a member an invitation link by e-mail."""
    _, person = find_member(request, member_id)
    return mail_link(request, person.member.party, person.id, Role.MEMBER, f"{PATH}/{person.id}")


def _create_link(context: RequestContext, name: str, role: Role) -> tuple[str, str]:
    """Invite a person; return the name for signing in, and the link."""
    site, members = context.site, context.community.read().members
    # A member is named by id here, which another member's number or name could equal.
    people = [person for person in members if person.id == name]
    summary = None if role is Role.MEMBER else describe_invitation(site.accounts, name, role)
    with log_change(context, summary) if summary else nullcontext():
        sign_in_name, path = invite(site.accounts, people, name, role, site.now_s())
    return sign_in_name, f"{context.address}{path}"


def show_link(
    request: WebRequest, title: str, name: str, role: Role, back: str, letter: str = ""
) -> Response[str]:
    """Invite a person, and show the link once."""
    context = get_context(request)
    sign_in_name, link = _create_link(context, name, role)
    return render(
        request,
        "office/members/invitation.html",
        name=title,
        sign_in_name=sign_in_name,
        link=link,
        days=_DAYS,
        warning=_LOCAL if is_local(context.address) else None,
        back=back,
        letter=letter,
    )


def mail_link(request: WebRequest, party: Party, name: str, role: Role, back: str) -> Response[Any]:
    """Invite a person, and send the link by e-mail."""
    context = get_context(request)
    if not can_mail(context, party):
        text = Message("This needs a valid e-mail address, and a mail server in the settings.")
        raise InputError([Problem("", _LOCAL if is_local(context.address) else text)])
    office = context.community.read().office
    settings, (sign_in_name, link) = office.settings, _create_link(context, name, role)
    translator = Translator(settings.language, settings.country)
    paragraphs: tuple[Message | str, ...] = (
        Message("Hello {name},", name=party.name),
        Message(
            "{community} invites you to its web app. First choose a password:",
            community=settings.name,
        ),
        link,
        Message("The link works once, within {days} days.", days=_DAYS),
        Message("Sign-in name: {name}", name=sign_in_name),
        settings.name,
    )
    subject = translator.gettext("{community}: your account", community=settings.name)
    body = "\n\n".join(map(translator.render, paragraphs)) + "\n"
    send_text(office, party, subject, body, context.community.mail_password, context.now)
    return redirect(
        request, back, Message("The link was sent to {address}.", address=address_of(party))
    )


HANDLERS = [invite_member, mail_member]
