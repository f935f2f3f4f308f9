"""Configuration shared by all pages of a server: accounts, clock, language and navigation."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.passkeys.challenges import Challenges
from gridpact.apps.web.rate_limit import Tries

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from contextlib import AbstractAsyncContextManager

    from litestar import Litestar
    from litestar.types import ControllerRouterHandler

    from gridpact.apps.web.accounts import Accounts, Role


class Link(NamedTuple):
    """A navigation link shown on every page."""

    path: str
    text: str
    """Translation key of the label."""
    roles: frozenset[Role]
    """Roles that see the link; if empty, everybody does."""


class Part(NamedTuple):
    """Pages of one feature, as `make_app` registers them."""

    handlers: Sequence[ControllerRouterHandler]
    links: Sequence[Link] = ()
    running: Callable[[Litestar], AbstractAsyncContextManager[None]] | None = None
    """Lifespan context for background work while the server runs."""


@dataclass(frozen=True, slots=True)
class Site:
    """Configuration and state shared by all pages of a server."""

    name: str
    """Name of the community or the market."""
    language: str
    """Default language, used if the browser requests no supported one."""
    country: str
    accounts: Accounts
    now_s: Callable[[], int]
    parts: Sequence[Part]
    tries: Tries = field(default_factory=Tries)
    challenges: Challenges = field(default_factory=Challenges)
    currency: str = "EUR"
    is_rehearsal: bool = False

    def links(self, role: Role | None) -> list[Link]:
        """Return the navigation links that are visible to a role."""
        links = (link for part in self.parts for link in part.links)
        return [link for link in links if not link.roles or role in link.roles]
