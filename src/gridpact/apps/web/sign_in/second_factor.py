"""The pages on which users set up a second factor, and show it when they sign in."""

import base64
import hmac
import secrets
from textwrap import wrap
from typing import Any
from urllib.parse import urlencode

import segno
from litestar import Response, get, post
from litestar.exceptions import PermissionDeniedException
from litestar.params import FromQuery

from gridpact.apps.web.credentials import second_factor_policy as policy
from gridpact.apps.web.credentials import second_factors as store
from gridpact.apps.web.credentials.accounts import Account
from gridpact.apps.web.credentials.passkeys import list_passkeys
from gridpact.apps.web.credentials.rate_limit import RateLimitError
from gridpact.apps.web.framework.errors import render_error
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import SESSION, WebRequest, get_context, signed_in
from gridpact.apps.web.sign_in.auth import (
    FRESH_S,
    HOME,
    SECOND_FACTOR,
    SECOND_STEP,
    describe_wait,
    is_guest,
    require_account,
    require_fresh_sign_in,
    start_session,
)
from gridpact.core.text.translation import Message

ENROLMENT_S = 3 * FRESH_S
"""How long after a sign-in the page's forms work, which leaves time to install an app."""
_ENROLMENT_KEY = secrets.token_bytes(32)
_GUARDS = [signed_in]


@get(SECOND_FACTOR, guards=_GUARDS, sync_to_thread=True)
def show_factors(request: WebRequest) -> Response[Any]:
    """Show the user's passkeys, authenticator app and backup codes."""
    return _render_factors(request, _authorize(request), Form())


@post(f"{SECOND_FACTOR}/app", guards=_GUARDS, sync_to_thread=True)
def add_app(request: WebRequest) -> Response[Any]:
    """Turn on or replace the authenticator app, and show new backup codes."""
    site, form, account = get_context(request).site, get_form(request), _authorize(request)
    code, secret = form.read_text("code", required=True), _derive_secret(request)
    if store.is_app_code(site.accounts, account, code, site.now_s()):
        # The form was sent twice, and the browser shows only this response.
        return _render_new_backup_codes(request, account)
    if not store.add_authenticator(site.accounts, account, secret, code, site.now_s()):
        text = Message("This code does not fit. Scan the QR code again, and enter the new code.")
        form.reject("code", text)
        return _render_factors(request, account, form)
    site.accounts.verify_session(request.cookies[SESSION])
    del request.scope["state"]["context"]  # The session may have gained a role.
    return _render_new_backup_codes(request, account)


@post(f"{SECOND_FACTOR}/app/remove", guards=_GUARDS, sync_to_thread=True)
def remove_app(request: WebRequest) -> Response[Any]:
    """Turn off the authenticator app."""
    accounts, account = get_context(request).site.accounts, _authorize(request)
    if policy.is_second_factor_required(accounts, account) and not list_passkeys(
        accounts.file, account.id
    ):
        return reject_removal(request)
    store.remove_authenticator(accounts, account)
    return redirect(request, SECOND_FACTOR, Message("The authenticator app is removed."))


@post(f"{SECOND_FACTOR}/backup-codes", guards=_GUARDS, sync_to_thread=True)
def replace_backup_codes(request: WebRequest) -> Response[Any]:
    """Show new backup codes, which end the earlier ones."""
    account = _authorize(request)
    if not policy.needs_second_step(get_context(request).site.accounts, account):
        return redirect(request, SECOND_FACTOR)
    return _render_new_backup_codes(request, account)


@get(SECOND_STEP)
async def show_second_step(request: WebRequest, back: FromQuery[str] = "") -> Response[Any]:
    """Ask for the second factor of a user who has given the password."""
    account = _find_waiting_account(request)
    return _render_second_step(request, account, back) if account else _start_again(request, back)


@post(SECOND_STEP)
async def check_second_step(request: WebRequest) -> Response[Any]:
    """Check a code of the app or a backup code, and start the session."""
    site, form = get_context(request).site, get_form(request)
    code, back = form.values.get("code", ""), form.values.get("back", "")[:500]
    if (account := _find_waiting_account(request)) is None:
        return _start_again(request, back)
    # The count belongs to the account, so that signing in again gives no further attempts.
    attempt = str(account.id), ""
    try:
        site.code_limiter.begin(*attempt, site.now_s())
    except RateLimitError as error:
        form.reject("code", describe_wait(error))
        return _render_second_step(request, account, back, 429)
    if store.use_app_code(site.accounts, account, code, site.now_s()):
        confirmation = None
    elif store.use_backup_code(site.accounts, account, code):
        confirmation = Message(
            "You have {count} backup code left.",
            "You have {count} backup codes left.",
            count=store.count_backup_codes(site.accounts, account),
        )
    else:
        form.reject("code", Message("This code is wrong, or was used already. Enter a new one."))
        return _render_second_step(request, account, back, 422)
    site.code_limiter.succeed(*attempt)
    site.accounts.end_session(request.cookies[SESSION])
    return start_session(request, account, back, confirmation, is_verified=True)


def reject_removal(request: WebRequest) -> Response[str]:
    """Explain why the last factor of an account that needs one stays."""
    text = Message("Your role requires a second factor. Add another before you remove this one.")
    return render_error(request, text, 422)


def _authorize(request: WebRequest) -> Account:
    """Return the account of a user who may change its factors."""
    if is_guest(get_context(request)):
        raise PermissionDeniedException
    require_fresh_sign_in(request, FRESH_S if request.method == "GET" else ENROLMENT_S)
    return require_account(request)


def _derive_secret(request: WebRequest) -> bytes:
    """Return the secret that this session offers to an app.

    It stays the same when a phone reloads the page after a switch to the app and back. It depends
    on the secret in use, so that the page never shows that one.
    """
    in_use = store.read_secret(get_context(request).site.accounts, require_account(request))
    seed = request.cookies[SESSION].encode() + in_use
    return hmac.digest(_ENROLMENT_KEY, seed, "sha256")[: store.SECRET_BYTES]


def _find_waiting_account(request: WebRequest) -> Account | None:
    site = get_context(request).site
    return policy.find_second_step(site.accounts, request.cookies.get(SESSION, ""), site.now_s())


def _start_again(request: WebRequest, back: str) -> Response[Any]:
    return redirect(request, f"/sign-in?{urlencode({'back': back})}" if back else "/sign-in")


def _render_second_step(
    request: WebRequest, account: Account, back: str, status: int = 200
) -> Response[str]:
    accounts = get_context(request).site.accounts
    return render(
        request,
        "access/second_step.html",
        status=status,
        form=get_form(request),
        back=back,
        has_app=store.has_authenticator(accounts, account),
        has_passkey=bool(list_passkeys(accounts.file, account.id)),
    )


def _render_factors(request: WebRequest, account: Account, form: Form) -> Response[str]:
    site, secret = get_context(request).site, _derive_secret(request)
    accounts = site.accounts
    # A colon separates the two names in the address, and long names exceed a QR code.
    issuer, name = (text.replace(":", " ")[:60] for text in (site.name, account.name))
    address = store.build_totp(secret).get_provisioning_uri(name, issuer).replace("+", "%20")
    return render(
        request,
        "access/second_factor.html",
        status=200 if form.is_valid else 422,
        form=form,
        must_enrol=policy.must_enrol(accounts, account),
        has_app=store.has_authenticator(accounts, account),
        passkey_count=len(list_passkeys(accounts.file, account.id)),
        has_second_step=policy.needs_second_step(accounts, account),
        backup_count=store.count_backup_codes(accounts, account),
        app_address=address,
        picture=segno.make_qr(address).svg_data_uri(border=0, omitsize=True),
        secret=" ".join(wrap(base64.b32encode(secret).decode(), 4)),
    )


def _render_new_backup_codes(request: WebRequest, account: Account) -> Response[str]:
    context = get_context(request)
    codes = store.create_backup_codes(context.site.accounts, account)
    home = HOME[context.role or account.role]
    return render(request, "access/backup_codes.html", codes=codes, home=home)


HANDLERS = [
    *(show_factors, add_app, remove_app, replace_backup_codes),
    *(show_second_step, check_second_step),
]
