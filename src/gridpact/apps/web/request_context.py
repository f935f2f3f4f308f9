"""Who asks for a page, and in which language: what all pages and guards know of a request."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from litestar.exceptions import NotAuthorizedException, PermissionDeniedException

from gridpact.apps.web.accounts import Account, Role
from gridpact.apps.web.words import LANGUAGES, Words, language_for

if TYPE_CHECKING:
    from collections.abc import Callable

    from litestar.connection import ASGIConnection
    from litestar.handlers import BaseRouteHandler

    from gridpact.apps.web.site import Site

SESSION, BROWSER, LANGUAGE = "session", "browser", "language"
"""Names of cookies."""
Connection = "ASGIConnection[Any, Any, Any, Any]"


class Visit(NamedTuple):
    """A request for a page."""

    site: Site
    account: Account | None
    """None of who has not signed in."""
    words: Words
    path: str
    address: str
    """Of the server, without a path, for links that people hand on."""


def visit_of(connection: ASGIConnection[Any, Any, Any, Any]) -> Visit:
    """Find out who asks; the answer is kept for all that handle the request."""
    known: Visit | None = connection.scope["state"].get("visit")
    if known is None:
        site: Site = connection.app.state.site
        token = connection.cookies.get(SESSION, "")
        account = site.accounts.session(token, site.now_s()) if token else None
        language = connection.cookies.get(LANGUAGE, "")
        if language not in LANGUAGES:
            language = language_for(connection.headers.get("accept-language", ""), site.language)
        words = Words(language, site.country, site.currency)
        address = connection.app.state.address or str(connection.base_url).rstrip("/")
        known = Visit(site, account, words, connection.url.path, address)
        connection.scope["state"]["visit"] = known
    return known


def only(*roles: Role) -> Callable[[Any, BaseRouteHandler], None]:
    """Let only people with one of these roles pass.

    The guard raises NotAuthorizedException for who has yet to sign in, else
    PermissionDeniedException.
    """

    def guard(connection: ASGIConnection[Any, Any, Any, Any], _: BaseRouteHandler) -> None:
        account = visit_of(connection).account
        if account is None:
            raise NotAuthorizedException
        if account.role not in roles:
            raise PermissionDeniedException

    return guard
