"""Account page: sign-in name, passkeys and signing out of all sessions."""

from __future__ import annotations

from typing import Any

from litestar import Request, Response, get, post
from litestar.response import Redirect

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.auth import signed_out
from gridpact.apps.web.layout import ACCOUNT, form, page
from gridpact.apps.web.passkeys.button import passkey_button
from gridpact.apps.web.passkeys.store import passkeys_of
from gridpact.apps.web.request_context import RequestContext, get_context, only
from gridpact.apps.web.site import Part
from gridpact.core.text.markup import Html, tag

GUARDS = [only(*Role)]


@get(ACCOUNT, guards=GUARDS)
async def show_account(request: Request[Any, Any, Any]) -> Response[Any]:
    """Show the user's sign-in name, passkeys and a button to sign out everywhere."""
    context = get_context(request)
    words, name = context.words, context.account.name if context.account else ""
    return page(
        context,
        words("account.title"),
        tag("p", words("account.name", name)),
        passkey_button(
            words,
            words("passkey.add"),
            f"{ACCOUNT}/passkey",
            tag("h2", words("passkey.title")),
            tag("p", words("passkey.what")),
        ),
        _render_passkeys(context),
        tag("h2", words("account.lost")),
        tag("p", words("account.ends")),
        form(f"{ACCOUNT}/sign-out", words("account.everywhere")),
    )


def _render_passkeys(context: RequestContext) -> Html:
    """Render the number of passkeys and a button that removes them."""
    accounts, account = context.site.accounts, context.account
    passkeys = passkeys_of(accounts.file, account.id) if account else []
    if not passkeys:
        return Html()
    removal = form(f"{ACCOUNT}/passkey/remove", context.words("passkey.remove"), class_="plain")
    return tag("p", context.words("passkey.known", len(passkeys)), " ", removal)


@post(f"{ACCOUNT}/sign-out", guards=GUARDS)
async def sign_out_everywhere(request: Request[Any, Any, Any]) -> Redirect:
    """End all sessions of the current user."""
    context = get_context(request)
    if context.account is not None:
        context.site.accounts.end_sessions(context.account)
    return signed_out(request)


ACCOUNT_PAGE = Part([show_account, sign_out_everywhere])
