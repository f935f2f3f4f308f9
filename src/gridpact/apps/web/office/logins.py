"""Pages on which the office gives and removes roles, and requires a second factor."""

from datetime import date, datetime
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.credentials import second_factor_policy as policy
from gridpact.apps.web.credentials.accounts import Account, Role
from gridpact.apps.web.credentials.roles import EXPLANATIONS, LABELS
from gridpact.apps.web.credentials.second_factors import set_required
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.office.access_log import log_change
from gridpact.apps.web.office.members.access import ACCESS, can_mail, mail_link, show_link
from gridpact.apps.web.office.members.lookup import PATH
from gridpact.apps.web.sign_in.auth import FRESH_S, require_fresh_sign_in
from gridpact.community.invoicing import Party
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

_ROLE_OPTIONS = [(role, label, EXPLANATIONS[role]) for role, label in LABELS.items()]
_FIELDS = {"NAME": "name", "role": "role", "member": "member"}
_GONE = Message("This account no longer exists.")
_OWN = Message("You cannot remove your own account. Ask another office user to do it.")


@get("/members/access", sync_to_thread=True)
def show_access(request: WebRequest) -> Response[Any]:
    """List the accounts of the office and of auditors."""
    _authorize(request)
    return _render_access(request, Form({"role": Role.OPERATOR}))


@post("/members/access", sync_to_thread=True)
def invite_staff(request: WebRequest) -> Response[Any]:
    """Invite an office user or an auditor, or let one choose a new password."""
    _authorize(request)
    form = get_form(request)
    name, role = form.read_text("name", required=True), form.read_choice("role", LABELS)
    if form.is_valid:
        with form.catch_problems(_FIELDS):
            if form.read_flag("by_mail"):
                party = Party(id="", name=name, email=name)
                return mail_link(request, party, name, Role(role), ACCESS)
            return show_link(request, name, name, Role(role), ACCESS)
    return _render_access(request, form)


@post("/members/access/promote", sync_to_thread=True)
def promote_member(request: WebRequest) -> Response[Any]:
    """Give a role to a member's login, which keeps its password."""
    context, form = _authorize(request), get_form(request)
    logins = {account.name: account for account in _list_member_logins(context)}
    name, role = form.read_choice("login", logins), form.read_choice("new_role", LABELS)
    if not form.is_valid:
        return _render_access(request, form)
    return _change(request, logins[name], Role(role), logins[name].member, ACCESS)


@get("/members/access/{account_id:int}", sync_to_thread=True)
def show_login(request: WebRequest, account_id: FromPath[int]) -> Response[Any]:
    """Show the role and the member of an office user's or auditor's login."""
    account = _find_account(_authorize(request), account_id)
    if account is None or account.role is Role.MEMBER:
        raise NotFoundException
    return _render_login(request, account, Form({"role": account.role, "member": account.member}))


@post("/members/access/{account_id:int}", sync_to_thread=True)
def change_login(request: WebRequest, account_id: FromPath[int]) -> Response[Any]:
    """Change the role or the member of a login."""
    context, form = _authorize(request), get_form(request)
    account = _find_account(context, account_id, form.values.get("name", ""))
    if account is None or account.role is Role.MEMBER:
        return redirect(request, ACCESS, _GONE)
    role = form.read_choice("role", [account.role] if account == context.account else LABELS)
    member = form.read_choice("member", ["", *_name_members(context)])
    if form.is_valid:
        with form.catch_problems(_FIELDS):
            return _change(request, account, Role(role), member, ACCESS)
    return _render_login(request, account, form)


@post("/members/access/{account_id:int}/remove", sync_to_thread=True)
def remove_access(request: WebRequest, account_id: FromPath[int]) -> Response[Any]:
    """Remove a login. One with two roles loses only the role whose page sent the form."""
    context, form = get_context(request), get_form(request)
    account = _find_account(context, account_id, form.values.get("name", ""))
    if account is None:
        return redirect(request, ACCESS, _GONE)
    if account.role is not Role.MEMBER:
        _authorize(request)
    if account.member and not form.read_flag("staff_role"):
        return _change(request, account, account.role, "", f"{PATH}/{account.member}")
    if account == context.account:
        raise InputError([Problem("", _OWN)])
    return _change(request, account, Role.MEMBER, account.member, ACCESS)


@post("/members/access/second-factor", sync_to_thread=True)
def set_requirement(request: WebRequest) -> Response[Any]:
    """Require a second factor of the office and auditors, or stop doing so."""
    context, is_required = _authorize(request), get_form(request).read_flag("required")
    if is_required and not _can_require(context):
        text = Message("First sign in with a passkey or an authenticator app yourself.")
        raise InputError([Problem("", text)])
    summary = (
        Message("The office and auditors now need a second factor.")
        if is_required
        else Message("The office and auditors no longer need a second factor.")
    )
    if is_required != policy.is_second_factor_required(context.site.accounts):
        with log_change(context, summary):
            set_required(context.site.accounts, is_required=is_required)
    return redirect(request, ACCESS, summary)


def _authorize(request: WebRequest) -> RequestContext:
    """Keep a stolen session from making itself a login. A form gets time to be filled in."""
    require_fresh_sign_in(request, FRESH_S if request.method == "GET" else 2 * FRESH_S)
    return get_context(request)


def _can_require(context: RequestContext) -> bool:
    """Return whether the user has just proved a factor, and so cannot be locked out."""
    session, accounts = context.session, context.site.accounts
    return bool(
        session and session.is_verified and policy.has_second_factor(accounts, session.account)
    )


def _change(
    request: WebRequest, account: Account, role: Role, member: str, back: str
) -> Response[Any]:
    context, name = get_context(request), account.name
    accounts = context.site.accounts
    if role is Role.MEMBER and not member:
        summary = Message("{name} can no longer sign in.", name=name)
    elif role is Role.MEMBER:
        summary = Message("{name} now signs in only as a member.", name=name)
    elif member:
        # The member is not named, because the ledger's auditors read the history too.
        summary = Message(
            "{name} now has the role {role}, and is also a member.", name=name, role=LABELS[role]
        )
    else:
        summary = Message("{name} now has only the role {role}.", name=name, role=LABELS[role])
    if role is account.role is Role.MEMBER:  # The history keeps no member's sign-in name.
        accounts.change_access(account, role, member)
    elif (role, member) != (account.role, account.member):
        with log_change(context, summary):
            accounts.change_access(account, role, member)
    return redirect(request, back, summary)


def _find_account(context: RequestContext, number: int, name: str | None = None) -> Account | None:
    # SQLite reuses ids, so a page that was left open could name another person's account.
    accounts = context.site.accounts.list_all()
    return next(
        (item for item in accounts if item.id == number and name in {None, item.name}), None
    )


def _name_members(context: RequestContext) -> dict[str, str]:
    """Return the members' names by id, in alphabetical order."""
    people = sorted(context.community.read().members, key=lambda item: item.member.name.casefold())
    return {person.id: person.member.name for person in people if not person.is_forgotten}


def _list_member_logins(context: RequestContext) -> list[Account]:
    """Return the logins of the members who have set a password and have no other role."""
    states = context.site.accounts.list_states(context.site.now_s())
    return [
        item.account for item in states if item.is_activated and item.account.role is Role.MEMBER
    ]


def _render_access(request: WebRequest, form: Form) -> Response[str]:
    context = get_context(request)
    accounts, names = context.site.accounts, _name_members(context)
    states = accounts.list_states(context.site.now_s())

    def find_day(time_s: int) -> date:
        return datetime.fromtimestamp(time_s, context.now.tzinfo).date()

    return render(
        request,
        "office/members/access.html",
        status=200 if form.is_valid else 422,
        form=form,
        states=[state for state in states if state.account.role is not Role.MEMBER],
        is_required=policy.is_second_factor_required(accounts),
        has_second_factor=lambda account: policy.has_second_factor(accounts, account),
        find_day=find_day,
        labels=LABELS,
        roles=_ROLE_OPTIONS,
        names=names,
        member_logins=[
            (account.name, f"{names[account.member]} ({account.name})")
            for account in _list_member_logins(context)
            if account.member in names
        ],
        can_mail=can_mail(context),
        can_require=_can_require(context),
    )


def _render_login(request: WebRequest, account: Account, form: Form) -> Response[str]:
    return render(
        request,
        "office/members/login.html",
        status=200 if form.is_valid else 422,
        form=form,
        account=account,
        roles=_ROLE_OPTIONS,
        members=list(_name_members(get_context(request)).items()),
    )


HANDLERS = [
    *(show_access, invite_staff, promote_member),
    *(show_login, change_login, remove_access, set_requirement),
]
