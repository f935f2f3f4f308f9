"""Pages that invite members, office users and auditors, and remove their accounts."""

from __future__ import annotations

from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.accounts import INVITED_S, Role
from gridpact.apps.web.addresses import is_local
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.invitations import invite
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import RequestContext, WebRequest, get_context
from gridpact.community.invoicing import Party
from gridpact.community.mail_server import address_of, send_text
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
    return _show_link(request, party.name, person.id, Role.MEMBER, back, letter)


@post("/members/{member_id:str}/letter", sync_to_thread=True)
def mail_member(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Send a member an invitation link by e-mail."""
    _, person = find_member(request, member_id)
    return _mail_link(request, person.member.party, person.id, Role.MEMBER, f"{PATH}/{person.id}")


@get("/members/access", sync_to_thread=True)
def show_access(request: WebRequest) -> Response[Any]:
    """List the accounts of the office and of auditors."""
    return _render_access(request, Form({"role": Role.OPERATOR}))


@post("/members/access", sync_to_thread=True)
def invite_staff(request: WebRequest) -> Response[Any]:
    """Invite an office user or an auditor, or let one choose a new password."""
    return _invite_staff(request, get_form(request))


@post("/auditors", sync_to_thread=True)
def invite_auditor(request: WebRequest) -> Response[Any]:
    """Invite an auditor, at the address of earlier releases."""
    return _invite_staff(request, Form(get_form(request).values | {"role": Role.AUDITOR}))


def _invite_staff(request: WebRequest, form: Form) -> Response[Any]:
    name = form.read_text("name", required=True)
    role = form.read_choice("role", (Role.OPERATOR, Role.AUDITOR))
    if form.is_valid:
        try:
            if form.read_flag("by_mail"):
                party = Party(id="", name=name, email=name)
                return _mail_link(request, party, name, Role(role), ACCESS)
            return _show_link(request, name, name, Role(role), ACCESS)
        except InputError as error:
            form.add_problems(error, {"NAME": "name"})
    return _render_access(request, form)


@post("/members/access/{account_id:int}/remove", sync_to_thread=True)
def remove_account(request: WebRequest, account_id: FromPath[int]) -> Response[Any]:
    """Delete an account and end its sessions."""
    context = get_context(request)
    accounts = context.site.accounts
    account = next((item for item in accounts.list_all() if item.id == account_id), None)
    # SQLite reuses ids, so a page that was left open could name another person's account.
    if account is None or account.name != get_form(request).values.get("name"):
        return redirect(request, ACCESS, Message("This account no longer exists."))
    if account == context.account:
        text = Message("You cannot remove your own account. Ask another office user to do it.")
        raise InputError([Problem("", text)])
    accounts.remove(account)
    back = f"{PATH}/{account.member}" if account.member else ACCESS
    return redirect(request, back, Message("{name} can no longer sign in.", name=account.name))


def _render_access(request: WebRequest, form: Form) -> Response[str]:
    context = get_context(request)
    accounts = context.site.accounts
    return render(
        request,
        "office/members/access.html",
        status=200 if form.is_valid else 422,
        form=form,
        accounts=[account for account in accounts.list_all() if account.role is not Role.MEMBER],
        activated=accounts.list_activated(),
        can_mail=can_mail(context),
    )


def _create_link(context: RequestContext, name: str, role: Role) -> tuple[str, str]:
    """Invite a person; return the name for signing in, and the link."""
    site, members = context.site, context.community.read().members
    # A member is named by id here, which another member's number or name could equal.
    people = [person for person in members if person.id == name]
    sign_in_name, path = invite(site.accounts, people, name, role, site.now_s())
    return sign_in_name, f"{context.address}{path}"


def _show_link(
    request: WebRequest, title: str, name: str, role: Role, back: str, letter: str = ""
) -> Response[str]:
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


def _mail_link(
    request: WebRequest, party: Party, name: str, role: Role, back: str
) -> Response[Any]:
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


HANDLERS = [invite_member, mail_member, show_access, invite_staff, invite_auditor, remove_account]
