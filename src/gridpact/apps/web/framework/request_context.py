"""Request context shared by pages and guards: site, user and language."""

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

from litestar import Request
from litestar.exceptions import (
    NotAuthorizedException,
    NotFoundException,
    PermissionDeniedException,
)

from gridpact.apps.web.credentials import second_factor_policy as policy
from gridpact.apps.web.credentials.accounts import Account, Role, Session
from gridpact.apps.web.framework.cash_audit import is_permitted
from gridpact.apps.web.words import LANGUAGES, Words, language_for
from gridpact.community.views.payments.finances import Finances, read_finances

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import date, datetime

    from litestar.connection import ASGIConnection
    from litestar.handlers import BaseRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.folder import MarketFolder
    from gridpact.apps.web.framework.site import Site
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
    words: Words
    path: str
    address: str
    """Base URL of the server, for links that are shared."""
    session: Session | None = None
    """The current user's session; None if not signed in."""
    role: Role | None = None
    """The role in which the user acts on this page; None for a visitor."""

    @property
    def account(self) -> Account | None:
        """The current user's account; None if not signed in."""
        return None if self.session is None else self.session.account

    @property
    def member(self) -> str:
        """The current user's member id; empty unless the user acts as a member."""
        return self.account.member if self.account and self.role is Role.MEMBER else ""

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
        # A request with a member's token or signature has no role.
        return replace(self.folder.community, is_for_members=self.role in {Role.MEMBER, None})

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
        session = site.accounts.find_session(token, site.now_s()) if token else None
        roles = _list_open_roles(site, session)
        # A page that is open to both roles of a user stays in the one that was used last.
        role = roles[-1 if token in site.household_sessions else 0] if roles else None
        language = connection.cookies.get(LANGUAGE, "")
        if language not in LANGUAGES:
            language = language_for(connection.headers.get("accept-language", ""), site.language)
        words = Words(language, site.country, site.currency)
        address = connection.app.state.address or str(connection.base_url).rstrip("/")
        context = RequestContext(site, words, connection.url.path, address, session, role)
        connection.scope["state"]["context"] = context
    return context


def _list_roles(account: Account) -> list[Role]:
    """Return an account's roles, the member's last."""
    is_both = account.member and account.role is not Role.MEMBER
    return [account.role, Role.MEMBER] if is_both else [account.role]


def _list_open_roles(site: Site, session: Session | None) -> list[Role]:
    """Return the roles of a session, without one for which a second factor is still missing."""
    if session is None:
        return []
    roles = _list_roles(session.account)
    is_open = session.is_verified or not policy.is_second_factor_required(
        site.accounts, session.account
    )
    return roles if is_open else roles[1:]


def only(*roles: Role) -> Callable[[Any, BaseRouteHandler], None]:
    """Return a guard that admits only users with one of these roles, and lets them act in it.

    A cash auditor counts as the office on the routes that `cash_audit` lists.

    The guard raises NotAuthorizedException if the user is not signed in or still has to show a
    second factor, and PermissionDeniedException for any other role.
    """

    def guard(connection: ASGIConnection[Any, Any, Any, Any], _: BaseRouteHandler) -> None:
        context, scope, admitted = get_context(connection), connection.scope, set(roles)
        if context.account is None:
            raise NotAuthorizedException
        is_readable = is_permitted(str(scope.get("method")), scope["path_template"])
        if is_readable and Role.OPERATOR in admitted:
            admitted.add(Role.CASH_AUDITOR)
        own = _list_roles(context.account)
        if admitted.isdisjoint(own):
            raise PermissionDeniedException
        usable = [
            role for role in _list_open_roles(context.site, context.session) if role in admitted
        ]
        if not usable:
            raise NotAuthorizedException
        if len(own) > 1 and admitted != set(Role):
            scope["state"]["context"] = replace(context, role=usable[0])
            # A page that reloads itself in another tab is not the one that the user works in.
            if len(usable) == 1 and "x-refresh" not in connection.headers:
                sessions, token = context.site.household_sessions, connection.cookies[SESSION]
                (sessions.add if usable[0] is Role.MEMBER else sessions.discard)(token)

    return guard


def signed_in(connection: ASGIConnection[Any, Any, Any, Any], _: BaseRouteHandler) -> None:
    """Admit any signed-in user, also one whose role is closed until a second factor is set up."""
    if get_context(connection).account is None:
        raise NotAuthorizedException


def get_finances(request: WebRequest) -> Finances:
    """Return the finances of the served community."""
    context = get_context(request)
    return read_finances(context.community.read(), context.today)
