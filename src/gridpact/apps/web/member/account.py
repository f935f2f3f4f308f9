"""Every user's account page: stored data and their export, password, passkeys and sessions."""

import json
from asyncio import get_running_loop
from datetime import datetime
from threading import Lock
from typing import Any

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import PermissionDeniedException
from stdnum import iban

from gridpact.apps.web.credentials import passwords, read_tokens
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.passkeys import list_passkeys
from gridpact.apps.web.credentials.passwords import PASSWORD_LETTERS, check_password
from gridpact.apps.web.credentials.rate_limit import RateLimitError
from gridpact.apps.web.credentials.second_factors import has_authenticator
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, only
from gridpact.apps.web.member.access import MEMBERS_ONLY, NoMemberError, find_person
from gridpact.apps.web.sign_in.auth import (
    HASHING,
    PASSWORD_RULE,
    describe_wait,
    end_session,
    is_guest,
    require_account,
    start_session,
)
from gridpact.community.invoicing.pdf import format_address
from gridpact.community.office import LEDGER
from gridpact.community.views.members.export import export_member
from gridpact.community.views.trading.batteries import has_scheduled_battery
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.ledger.rules.keys import metering_key
from gridpact.node.privacy.export import export_participant

PATH = "/account"
SIGNED_IN = [only(*Role)]
POINT_STATES = {
    "requested": Message("Requested", context="metering point"),
    "awaiting consent": Message("Awaiting consent", context="metering point"),
    "active": Message("Active", context="metering point"),
    "refused": Message("Refused", context="metering point"),
    "left": Message("Left", context="metering point"),
}
_EXPORTING = Lock()
"""An export reads the whole ledger into memory, so only one is built at a time."""


@get(PATH, guards=SIGNED_IN, sync_to_thread=True)
def show_account(request: WebRequest) -> Response[str]:
    """Show the user's data and ways to sign in."""
    return _render_account(request, Form())


@post(f"{PATH}/password", guards=SIGNED_IN)
async def change_password(request: WebRequest) -> Response[Any]:
    """Replace the password, and end the user's other sessions."""
    context, form, account = get_context(request), get_form(request), require_account(request)
    site, run = context.site, get_running_loop().run_in_executor
    if is_guest(context):
        raise PermissionDeniedException
    current, new = form.values.get("current", ""), form.values.get("password", "")
    # An open session must not be a way to guess the password. The count is separate from that of
    # sign-ins, which anyone can raise.
    attempt = f"\0account {account.id}", ""
    try:
        check_password(new)
        site.password_limiter.begin(*attempt, site.now_s())
    except InputError:
        form.reject("password", PASSWORD_RULE)
    except RateLimitError as error:
        form.reject("current", describe_wait(error))
    if form.is_valid and not await run(
        HASHING, passwords.authenticate, site.accounts, account.name, current
    ):
        form.reject("current", Message("This is not your current password."))
    if not form.is_valid:
        return await sync_to_thread(_render_account, request, form)
    site.password_limiter.succeed(*attempt)
    await run(HASHING, passwords.change_password, site.accounts, account, new)
    confirmation = Message("Your password is changed. You are signed out everywhere else.")
    # The new session proves no more than the one that it replaces.
    _, began_s, is_verified = context.session or (account, None, False)
    return start_session(
        request, account, PATH, confirmation, is_verified=is_verified, began_s=began_s
    )


@post(f"{PATH}/sign-out", guards=SIGNED_IN, sync_to_thread=True)
def sign_out_everywhere(request: WebRequest) -> Response[Any]:
    """End all sessions of the current user."""
    get_context(request).site.accounts.end_sessions(require_account(request))
    return end_session(request)


@post(f"{PATH}/token", guards=MEMBERS_ONLY, status_code=200, sync_to_thread=True)
def create_token(request: WebRequest) -> Response[str]:
    """Create the member's read-only token and show it. Only its hash is stored."""
    context = get_context(request)
    find_person(context)
    may_report = bool(get_form(request).values.get("may_report"))
    token = read_tokens.create_token(
        context.site.accounts, require_account(request), context.site.now_s(), may_report=may_report
    )
    return render(request, "member/token.html", token=token, may_report=may_report)


@post(f"{PATH}/token/revoke", guards=MEMBERS_ONLY, sync_to_thread=True)
def revoke_token(request: WebRequest) -> Response[Any]:
    """Revoke the member's read-only token."""
    read_tokens.revoke_token(get_context(request).site.accounts, require_account(request))
    return redirect(request, f"{PATH}#devices", Message("The token is revoked."))


@get("/me/export", guards=MEMBERS_ONLY, media_type="application/json", sync_to_thread=True)
def send_export(request: WebRequest) -> Response[bytes]:
    """Send everything that the folder holds about the member."""
    context = get_context(request)
    person = find_person(context)
    with _EXPORTING:
        if person is not None:
            data = export_member(context.community.read().office, person)
        else:
            with context.folder.read_ledger() as view:
                if view.value(metering_key(context.member)) is None:
                    raise NoMemberError
            data = export_participant(context.folder.path / LEDGER, context.member)
        text = json.dumps(data, indent=1, ensure_ascii=False)
    return download(text.encode(), f"{context.member}-{context.today}.json", "application/json")


def _render_account(request: WebRequest, form: Form) -> Response[str]:
    context, account = get_context(request), require_account(request)
    member = contact = None
    if context.role is Role.MEMBER and context.folder.community is not None:
        snapshot = context.community.read()
        person, contact = snapshot.people.get(context.member), snapshot.office.settings.sender.email
        member = None if person is None or person.is_forgotten else person.member
    has_battery = False
    if context.role is Role.MEMBER and context.folder.simulation is None:
        with context.folder.read_ledger() as view:
            has_battery = has_scheduled_battery(context.folder.path, view, context.member)
    created_s = read_tokens.read_token_created_s(context.site.accounts, account)
    return render(
        request,
        "member/account.html",
        status=200 if form.is_valid else 422,
        form=form,
        account=account,
        is_guest=is_guest(context),
        has_data=context.role is Role.MEMBER and (member is not None or contact is None),
        member=member,
        address=format_address(member.party)[1:] if member else [],
        iban=iban.format(member.party.iban) if member else "",
        point_states=POINT_STATES,
        unlimited=(FIRST_DATE, LAST_DATE),
        contact=contact,
        token_created=created_s and datetime.fromtimestamp(created_s, context.now.tzinfo).date(),
        has_battery=has_battery,
        passkey_count=len(list_passkeys(context.site.accounts.file, account.id)),
        has_authenticator=has_authenticator(context.site.accounts, account),
        min_length=PASSWORD_LETTERS,
    )
