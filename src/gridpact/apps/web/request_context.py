"""Request context shared by pages and guards: site, user and language."""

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
    """Context of one request."""

    site: Site
    account: Account | None
    """The current user's account; None if not signed in."""
    words: Words
    path: str
    address: str
    """Base URL of the server, for links that are shared."""


def visit_of(connection: ASGIConnection[Any, Any, Any, Any]) -> Visit:
    """Return the request context, which is computed once per request."""
    visit: Visit | None = connection.scope["state"].get("visit")
    if visit is None:
        site: Site = connection.app.state.site
        token = connection.cookies.get(SESSION, "")
        account = site.accounts.session(token, site.now_s()) if token else None
        language = connection.cookies.get(LANGUAGE, "")
        if language not in LANGUAGES:
            language = language_for(connection.headers.get("accept-language", ""), site.language)
        words = Words(language, site.country, site.currency)
        address = connection.app.state.address or str(connection.base_url).rstrip("/")
        visit = Visit(site, account, words, connection.url.path, address)
        connection.scope["state"]["visit"] = visit
    return visit


def only(*roles: Role) -> Callable[[Any, BaseRouteHandler], None]:
    """Return a guard that admits only users with one of these roles.

    The guard raises NotAuthorizedException if the user is not signed in, and
    PermissionDeniedException for any other role.
    """

    def guard(connection: ASGIConnection[Any, Any, Any, Any], _: BaseRouteHandler) -> None:
        account = visit_of(connection).account
        if account is None:
            raise NotAuthorizedException
        if account.role not in roles:
            raise PermissionDeniedException

    return guard
