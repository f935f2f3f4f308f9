"""Invitations, passwords and sessions."""

from asyncio import get_running_loop
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Annotated, Any
from urllib.parse import urlencode

import msgspec
from litestar import Response, get, post
from litestar.exceptions import NotAuthorizedException
from litestar.params import FromPath, FromQuery, URLEncodedBody
from litestar.response import Redirect

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials import second_factor_policy as policy
from gridpact.apps.web.credentials.accounts import KNOWN_S, SIGNED_IN_S, Account, Role, fold_name
from gridpact.apps.web.credentials.passwords import PASSWORD_LETTERS, PASSWORD_LETTERS_MAX
from gridpact.apps.web.credentials.rate_limit import RateLimitError
from gridpact.apps.web.credentials.second_factor_policy import SECOND_STEP_S
from gridpact.apps.web.framework.addresses import own_path
from gridpact.apps.web.framework.errors import render_error
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import make_cookie, redirect, render
from gridpact.apps.web.framework.request_context import (
    BROWSER,
    LANGUAGE,
    SESSION,
    RequestContext,
    WebRequest,
    get_context,
)
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.words import LANGUAGES
from gridpact.community.findings import Finding
from gridpact.community.member_types import Person
from gridpact.community.readings.gaps import days_with_readings
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

YEAR_S = 365 * 86_400
FRESH_S = 600
"""How long a sign-in suffices for changes that a stolen session must not make, in seconds."""
SECOND_FACTOR, SECOND_STEP = "/account/second-factor", "/sign-in/code"
HOME = {
    Role.MEMBER: "/me",
    Role.OPERATOR: "/office",
    Role.AUDITOR: "/record",
    Role.CASH_AUDITOR: "/office/reports",
}
"""Landing page of each role."""
PASSWORD_RULE = Message(
    "Choose a password of {shortest} to {longest} characters.",
    shortest=PASSWORD_LETTERS,
    longest=PASSWORD_LETTERS_MAX,
)
HASHING = ThreadPoolExecutor(2, "passwords")
"""Separate thread pool: a password hash takes 64 MB and would block the threads that read files."""


class SignIn(msgspec.Struct, forbid_unknown_fields=True):
    """Fields of the sign-in form."""

    name: Annotated[str, msgspec.Meta(max_length=200)]
    password: Annotated[str, msgspec.Meta(max_length=1000)]
    back: Annotated[str, msgspec.Meta(max_length=500)] = ""


class NewPassword(msgspec.Struct, forbid_unknown_fields=True):
    """Form for choosing a password."""

    password: Annotated[str, msgspec.Meta(max_length=1000)]


@get("/sign-in")
async def show_sign_in(
    request: WebRequest, back: FromQuery[str] = "", lost: FromQuery[bool] = False
) -> Response[Any]:
    """Ask for name and password, or lead a user who has just given them to set up a factor."""
    context = get_context(request)
    text = Message("Your session had ended, so nothing was changed. Sign in, and try again.")
    if account := context.account:
        if policy.must_enrol(context.site.accounts, account) and is_fresh(context):
            return redirect(request, SECOND_FACTOR)
        get_form(request).values["name"] = account.name
        text = Message("Nothing was changed yet. Sign in again, and repeat the last step.")
    return _render_sign_in(request, back, text if lost else None)


@post("/sign-in")
async def sign_in(request: WebRequest, data: URLEncodedBody[SignIn]) -> Response[Any]:
    """Check a password and begin a session."""
    site = get_context(request).site
    browser = request.cookies.get(BROWSER, "")
    if site.accounts.knows_browser(browser, data.name, site.now_s()):
        attempt = browser, ""
    else:
        attempt = fold_name(data.name), request.client.host if request.client else ""
    try:
        site.password_limiter.begin(*attempt, site.now_s())
    except RateLimitError as error:
        return _render_sign_in(request, data.back, describe_wait(error), status=429)
    account = await get_running_loop().run_in_executor(
        HASHING, passwords.authenticate, site.accounts, data.name, data.password
    )
    if account is None:
        problem = Message("The name or the password is wrong.")
        return _render_sign_in(request, data.back, problem, status=403)
    site.password_limiter.succeed(*attempt)
    return _continue_after_password(request, account, data.back)


@get("/invitation/{token:str}")
async def show_invitation(request: WebRequest, token: FromPath[str]) -> Response[Any]:
    """Show the form in which an invited user chooses a password."""
    return _render_invitation(request, token)


@post("/invitation/{token:str}")
async def accept_invitation(
    request: WebRequest, token: FromPath[str], data: URLEncodedBody[NewPassword]
) -> Response[Any]:
    """Set a password and begin a session."""
    context = get_context(request)
    accounts, now_s = context.site.accounts, context.site.now_s()
    if passwords.find_invited(accounts, token, now_s) is None or _is_shared_demo(context):
        return _render_invitation(request, token)
    try:
        account = await get_running_loop().run_in_executor(
            HASHING, passwords.accept, accounts, token, data.password, now_s
        )
    except InputError:
        get_form(request).reject("password", PASSWORD_RULE)
        return _render_invitation(request, token)
    if account is None:
        return _render_invitation(request, token)
    return _continue_after_password(request, account, "")


@post("/sign-out")
async def sign_out(request: WebRequest) -> Redirect:
    """End the session."""
    get_context(request).site.accounts.end_session(request.cookies.get(SESSION, ""))
    return end_session(request)


@get("/language/{key:str}")
async def choose_language(
    request: WebRequest, key: FromPath[str], back: FromQuery[str] = "/"
) -> Redirect:
    """Store the chosen language in a cookie."""
    cookies = [make_cookie(request, LANGUAGE, key, YEAR_S)] if key in LANGUAGES else []
    return Redirect(own_path(back), cookies=cookies, status_code=303)


def describe_wait(error: RateLimitError) -> Message:
    """Say when the next attempt is allowed."""
    return Message(
        "Too many attempts. Try again in {count} minute.",
        "Too many attempts. Try again in {count} minutes.",
        count=-(-error.wait_s // 60),
    )


def require_account(request: WebRequest) -> Account:
    """Return the current account, which the route's guard has already required."""
    if (account := get_context(request).account) is None:
        raise NotAuthorizedException
    return account


def is_fresh(context: RequestContext, within_s: int = FRESH_S) -> bool:
    """Return whether the user has recently signed in, with all that the account needs today."""
    session, site = context.session, context.site
    if session is None:
        return False
    is_complete = session.is_verified or not policy.needs_second_step(
        site.accounts, session.account
    )
    return is_complete and site.now_s() - session.began_s <= within_s


def require_fresh_sign_in(request: WebRequest, within_s: int = FRESH_S) -> None:
    """Send the user to sign in again, and back to the page, unless that was done minutes ago.

    Raises:
        NotAuthorizedException: the sign-in is too old. The application answers with the redirect.
    """
    context = get_context(request)
    # A guest of the demo has no password with which to sign in again.
    if not (is_fresh(context, within_s) or is_guest(context)):
        raise NotAuthorizedException


def guard_bank_accounts(
    request: WebRequest, findings: Iterable[Finding], people: Iterable[Person] = ()
) -> None:
    """Require a recent sign-in if a plan changes a bank account, or adds one with its `people`."""
    context = get_context(request)
    snapshot = context.community.read()
    stored = {(person.id, person.member.party.iban) for person in snapshot.people.values()}
    planned = {(person.id, person.member.party.iban) for person in people}
    # A new member can take over a producer's meter, but nobody has earned money during the setup.
    is_in_setup = context.site.setup.next_path and not days_with_readings(snapshot.office)
    is_added = any(iban for _, iban in planned - stored) and not is_in_setup
    if is_added or any(finding.code == "bank_account_changed" for finding in findings):
        require_fresh_sign_in(request)


def is_guest(context: RequestContext) -> bool:
    """Return whether the user is one of the visitors who share an account in a demo."""
    account, accounts = context.account, context.site.accounts
    return (
        context.folder.is_demo
        and account is not None
        and not passwords.has_password(accounts, account)
    )


def start_session(
    request: WebRequest,
    account: Account,
    back: str,
    confirmation: Message | None = None,
    *,
    is_verified: bool = False,
    began_s: int | None = None,
) -> Redirect:
    """Start a session and redirect to the requested page or the role's landing page.

    Args:
        is_verified: whether the user has shown a passkey or a second factor.
        began_s: the time of the sign-in, if the session continues an earlier one.
    """
    accounts, now_s = get_context(request).site.accounts, get_context(request).site.now_s()
    token = accounts.begin_session(account, began_s or now_s, is_verified=is_verified)
    cookies = [make_cookie(request, SESSION, token, SIGNED_IN_S)]
    if not accounts.knows_browser(request.cookies.get(BROWSER, ""), account.name, now_s):
        browser_token = accounts.remember_browser(account, now_s)
        cookies.append(make_cookie(request, BROWSER, browser_token, KNOWN_S))
    response = redirect(request, own_path(back) if back else HOME[account.role], confirmation)
    response.cookies += cookies
    return response


def end_session(request: WebRequest) -> Redirect:
    """Clear the session cookie and redirect to the home page."""
    return Redirect("/", cookies=[make_cookie(request, SESSION, "", 0)], status_code=303)


def _continue_after_password(request: WebRequest, account: Account, back: str) -> Redirect:
    """Start a session, or first ask for the second factor."""
    site = get_context(request).site
    if not policy.needs_second_step(site.accounts, account):
        return start_session(request, account, back)
    token = policy.begin_second_step(site.accounts, account, site.now_s())
    return Redirect(
        f"{SECOND_STEP}?{urlencode({'back': back})}" if back else SECOND_STEP,
        cookies=[make_cookie(request, SESSION, token, SECOND_STEP_S)],
        status_code=303,
    )


def _is_shared_demo(context: RequestContext) -> bool:
    """Return whether guests act as the office, and so could invite themselves to any account."""
    return context.folder.is_demo and context.folder.community is not None


def _render_sign_in(
    request: WebRequest, back: str, problem: Message | None = None, status: int = 200
) -> Response[Any]:
    form = get_form(request)
    return render(
        request, "access/sign_in.html", status=status, form=form, back=back, problem=problem
    )


def _render_invitation(request: WebRequest, token: str) -> Response[Any]:
    site, form = get_context(request).site, get_form(request)
    if _is_shared_demo(get_context(request)):
        return render_error(request, Message("Guests of the demo cannot set passwords."), 403)
    account = passwords.find_invited(site.accounts, token, site.now_s())
    if account is None:
        return render(request, "access/expired.html", status=404)
    return render(
        request,
        "access/invitation.html",
        status=200 if form.is_valid else 422,
        form=form,
        account=account,
        min_length=PASSWORD_LETTERS,
    )


SIGNING_IN = Part(
    [show_sign_in, sign_in, show_invitation, accept_invitation, sign_out, choose_language]
)
