"""Invitations, passwords and sessions."""

from __future__ import annotations

from asyncio import get_running_loop
from concurrent.futures import ThreadPoolExecutor
from typing import Annotated, Any
from urllib.parse import quote, unquote, urlsplit

import msgspec
from litestar import Request, Response, get, post
from litestar.datastructures import Cookie
from litestar.params import FromPath, FromQuery, URLEncodedBody
from litestar.response import Redirect

from gridpact.apps.web.accounts import KNOWN_S, PASSWORD_LETTERS, SIGNED_IN_S, Account, Role
from gridpact.apps.web.layout import field, form, page
from gridpact.apps.web.passkeys.button import passkey_button
from gridpact.apps.web.rate_limit import TooManyTriesError
from gridpact.apps.web.request_context import BROWSER, LANGUAGE, SESSION, Visit, visit_of
from gridpact.apps.web.site import Part
from gridpact.apps.web.words import LANGUAGES
from gridpact.core.errors import InputError
from gridpact.core.text.markup import Html, tag

Asked = Request[Any, Any, Any]
YEAR_S = 365 * 86_400
HOME = {Role.MEMBER: "/me", Role.OPERATOR: "/office", Role.AUDITOR: "/record"}
"""Landing page of each role."""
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
async def show_sign_in(request: Asked, back: FromQuery[str] = "") -> Response[Any]:
    """Ask for name and password."""
    return _sign_in_page(visit_of(request), back)


@post("/sign-in")
async def sign_in(request: Asked, data: URLEncodedBody[SignIn]) -> Response[Any]:
    """Check a password and begin a session."""
    visit = visit_of(request)
    site, words = visit.site, visit.words
    browser = request.cookies.get(BROWSER, "")
    if site.accounts.knows_browser(browser, data.name, site.now_s()):
        tried = browser, ""
    else:
        tried = data.name.strip().casefold(), request.client.host if request.client else ""
    try:
        site.tries.begin(*tried, site.now_s())
    except TooManyTriesError as error:
        minutes = -(-error.wait_s // 60)
        return _sign_in_page(visit, data.back, words("sign_in.wait", minutes), status=429)
    account = await get_running_loop().run_in_executor(
        HASHING, site.accounts.with_password, data.name, data.password
    )
    if account is None:
        return _sign_in_page(visit, data.back, words("sign_in.wrong"), status=403)
    site.tries.succeed(*tried)
    return signed_in(request, account, data.back)


@get("/invitation/{token:str}")
async def show_invitation(request: Asked, token: FromPath[str]) -> Response[Any]:
    """Show the form in which an invited user chooses a password."""
    return _invitation_page(visit_of(request), token)


@post("/invitation/{token:str}")
async def accept_invitation(
    request: Asked, token: FromPath[str], data: URLEncodedBody[NewPassword]
) -> Response[Any]:
    """Set a password and begin a session."""
    visit = visit_of(request)
    accounts, now_s = visit.site.accounts, visit.site.now_s()
    if accounts.invited(token, now_s) is None:
        return _invitation_page(visit, token)
    try:
        account = await get_running_loop().run_in_executor(
            HASHING, accounts.accept, token, data.password, now_s
        )
    except InputError:
        rule = visit.words("sign_in.password_rule", PASSWORD_LETTERS)
        return _invitation_page(visit, token, rule)
    return signed_in(request, account, "") if account else _invitation_page(visit, token)


@post("/sign-out")
async def sign_out(request: Asked) -> Redirect:
    """End the session."""
    visit_of(request).site.accounts.end_session(request.cookies.get(SESSION, ""))
    return signed_out(request)


@get("/language/{key:str}")
async def choose_language(
    request: Asked, key: FromPath[str], back: FromQuery[str] = "/"
) -> Redirect:
    """Store the chosen language in a cookie."""
    cookies = [_make_cookie(request, LANGUAGE, key, YEAR_S)] if key in LANGUAGES else []
    return Redirect(own_path(back), cookies=cookies, status_code=303)


def own_path(address: str) -> str:
    """Return the address if it is a path on this server, otherwise `/`.

    >>> own_path("/me?day=2026-11-03"), own_path("//example.org/"), own_path("https://example.org")
    ('/me?day=2026-11-03', '/', '/')
    """
    parts = urlsplit(address)
    is_own = address.startswith("/") and not parts.netloc and "\\" not in unquote(address)
    return quote(address, safe="/?=&%-._~") if is_own and not address.startswith("//") else "/"


def signed_in(request: Asked, account: Account, back: str) -> Redirect:
    """Start a session and redirect to the requested page or the role's landing page."""
    accounts, now_s = visit_of(request).site.accounts, visit_of(request).site.now_s()
    token = accounts.begin_session(account, now_s)
    cookies = [_make_cookie(request, SESSION, token, SIGNED_IN_S)]
    if not accounts.knows_browser(request.cookies.get(BROWSER, ""), account.name, now_s):
        browser_token = accounts.remember_browser(account, now_s)
        cookies.append(_make_cookie(request, BROWSER, browser_token, KNOWN_S))
    home = own_path(back) if back else HOME[account.role]
    return Redirect(home, cookies=cookies, status_code=303)


def signed_out(request: Asked) -> Redirect:
    """Clear the session cookie and redirect to the home page."""
    return Redirect("/", cookies=[_make_cookie(request, SESSION, "", 0)], status_code=303)


def _make_cookie(request: Asked, name: str, value: str, seconds: int) -> Cookie:
    """Return a cookie that scripts cannot read and cross-site forms do not send."""
    secure = request.url.scheme == "https"
    return Cookie(
        name, value=value, max_age=seconds, httponly=True, samesite="lax", secure=secure, path="/"
    )


def _sign_in_page(visit: Visit, back: str, problem: str = "", status: int = 200) -> Response[Any]:
    words = visit.words
    return page(
        visit,
        words("sign_in.title"),
        _render_problem(problem),
        form(
            "/sign-in",
            words("sign_in.button"),
            field(words("sign_in.name"), "name", autocomplete="username", required=True),
            field(
                words("sign_in.password"),
                "password",
                "password",
                autocomplete="current-password",
                required=True,
            ),
            Html(f'<input type="hidden" name="back" value="{quote(back, safe="/?=&-._~")}">'),
        ),
        passkey_button(
            words, words("passkey.sign_in"), f"/sign-in/passkey?back={quote(back, safe='')}"
        ),
        tag("p", words("sign_in.no_account"), class_="note"),
        status=status,
    )


def _invitation_page(visit: Visit, token: str, problem: str = "") -> Response[Any]:
    words = visit.words
    account = visit.site.accounts.invited(token, visit.site.now_s())
    if account is None:
        return page(visit, words("sign_in.gone"), tag("p", words("sign_in.ask_again")), status=404)
    return page(
        visit,
        words("sign_in.welcome"),
        _render_problem(problem),
        tag("p", words("sign_in.choose", account.name)),
        form(
            f"/invitation/{quote(token, safe='')}",
            words("sign_in.save"),
            field(
                words("sign_in.new_password"),
                "password",
                "password",
                autocomplete="new-password",
                minlength=str(PASSWORD_LETTERS),
                required=True,
            ),
        ),
        tag("p", words("sign_in.password_rule", PASSWORD_LETTERS), class_="note"),
        status=422 if problem else 200,
    )


def _render_problem(text: str) -> Html:
    return tag("p", text, class_="problem", role="alert") if text else Html()


SIGNING_IN = Part(
    [show_sign_in, sign_in, show_invitation, accept_invitation, sign_out, choose_language]
)
