"""What one server has for all its pages: accounts, clock, language, links to its parts."""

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
    """A way from every page to a part."""

    path: str
    text: str
    """Key of its words."""
    roles: frozenset[Role]
    """Who sees it; empty: everybody."""


class Part(NamedTuple):
    """Pages of one feature, as `make_app` registers them."""

    handlers: Sequence[ControllerRouterHandler]
    links: Sequence[Link] = ()
    running: Callable[[Litestar], AbstractAsyncContextManager[None]] | None = None
    """What works beside the pages while the server runs."""


@dataclass(frozen=True, slots=True)
class Site:
    """What one server has for all its pages."""

    name: str
    """Of the community or the market."""
    language: str
    """Of pages for browsers that ask for none that there is."""
    country: str
    accounts: Accounts
    now_s: Callable[[], int]
    parts: Sequence[Part]
    tries: Tries = field(default_factory=Tries)
    challenges: Challenges = field(default_factory=Challenges)
    currency: str = "EUR"

    def links(self, role: Role | None) -> list[Link]:
        """Return the links that somebody sees."""
        links = (link for part in self.parts for link in part.links)
        return [link for link in links if not link.roles or role in link.roles]
