"""Request context shared by pages and guards: site, user and language."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any

from litestar import Request
from litestar.exceptions import (
    NotAuthorizedException,
    NotFoundException,
    PermissionDeniedException,
)

from gridpact.apps.web.accounts import Account, Role
from gridpact.apps.web.words import LANGUAGES, Words, language_for
from gridpact.community.views.finances import Finances, read_finances

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import date, datetime

    from litestar.connection import ASGIConnection
    from litestar.handlers import BaseRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.folder import MarketFolder
    from gridpact.apps.web.site import Site
    from gridpact.core.text.translation import Translator

SESSION, BROWSER, LANGUAGE, TOAST = "session", "browser", "language", "toast"
"""Names of cookies."""
SUBMISSION = "submission"
"""Key of a request's state under which a form with a request id is registered."""
WebRequest = Request[Any, Any, Any]


@dataclass(frozen=True)
class RequestContext:
    """Context of one request."""

    site: Site
    account: Account | None
    """The current user's account; None if not signed in."""
    words: Words
    path: str
    address: str
    """Base URL of the server, for links that are shared."""

    @property
    def role(self) -> Role | None:
        """The current user's role; None for a visitor."""
        return None if self.account is None else self.account.role

    @property
    def member(self) -> str:
        """The current user's member id; empty if the user is not a member."""
        return "" if self.account is None else self.account.member

    @property
    def translator(self) -> Translator:
        """Translates messages and formats values for the current user."""
        return self.words.translator

    @property
    def folder(self) -> MarketFolder:
        """The served folder."""
        return self.site.folder

    @property
    def community(self) -> Community:
        """The office's records; without an office, the page does not exist."""
        if self.folder.community is None:
            raise NotFoundException
        return self.folder.community

    @cached_property
    def erased_members(self) -> frozenset[str]:
        """The ids of erased members, whom retained documents still name but who have no pages."""
        people = self.community.read().people.values()
        return frozenset(person.id for person in people if person.is_forgotten)

    @cached_property
    def now(self) -> datetime:
        """The market time in the members' time zone, which is a rehearsal's own clock."""
        return self.folder.read_time(self.site.now_s())

    @property
    def today(self) -> date:
        """The market's date."""
        return self.now.date()


def get_context(connection: ASGIConnection[Any, Any, Any, Any]) -> RequestContext:
    """Return the request context, which is computed once per request."""
    context: RequestContext | None = connection.scope["state"].get("context")
    if context is None:
        site: Site = connection.app.state.site
        token = connection.cookies.get(SESSION, "")
        account = site.accounts.session(token, site.now_s()) if token else None
        language = connection.cookies.get(LANGUAGE, "")
        if language not in LANGUAGES:
            language = language_for(connection.headers.get("accept-language", ""), site.language)
        words = Words(language, site.country, site.currency)
        address = connection.app.state.address or str(connection.base_url).rstrip("/")
        context = RequestContext(site, account, words, connection.url.path, address)
        connection.scope["state"]["context"] = context
    return context


def only(*roles: Role) -> Callable[[Any, BaseRouteHandler], None]:
    """Return a guard that admits only users with one of these roles.

    The guard raises NotAuthorizedException if the user is not signed in, and
    PermissionDeniedException for any other role.
    """

    def guard(connection: ASGIConnection[Any, Any, Any, Any], _: BaseRouteHandler) -> None:
        role = get_context(connection).role
        if role is None:
            raise NotAuthorizedException
        if role not in roles:
            raise PermissionDeniedException

    return guard


def get_finances(request: WebRequest) -> Finances:
    """Return the finances of the served community."""
    context = get_context(request)
    return read_finances(context.community.read(), context.today)
