"""Configuration shared by all pages of a server: folder, accounts, clock and language."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.credentials.challenges import Challenges
from gridpact.apps.web.credentials.rate_limit import RateLimiter
from gridpact.apps.web.framework.drafts import DraftStore
from gridpact.apps.web.framework.toasts import ToastStore

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from contextlib import AbstractAsyncContextManager

    from litestar import Litestar
    from litestar.types import ControllerRouterHandler

    from gridpact.apps.web.credentials.accounts import Accounts
    from gridpact.apps.web.data.folder import MarketFolder
    from gridpact.lab.demo_village.faults import Faults


class Part(NamedTuple):
    """Routes of one section, as `make_app` registers them."""

    handlers: Sequence[ControllerRouterHandler]
    running: Callable[[Litestar], AbstractAsyncContextManager[None]] | None = None
    """Lifespan context for background work while the server runs."""
    state: Mapping[str, object] | None = None
    """Objects that the handlers find in `app.state`. Handlers themselves hold none of a site."""


@dataclass(slots=True)
class SetupProgress:
    """The steps of the setup wizard that remain after it has created the folder."""

    next_path: str = ""
    """The page at which the office continues; empty if it has finished."""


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
    """The wall clock, in Unix seconds."""
    parts: Sequence[Part]
    folder: MarketFolder
    count_tasks: Callable[[int], Mapping[str, int]]
    """Returns the number of the office's open tasks by section path, given the wall clock."""
    password_limiter: RateLimiter = field(default_factory=RateLimiter)
    reset_limiter: RateLimiter = field(default_factory=RateLimiter)
    """Rate limit for password resets, separate so that they do not use up sign-in attempts."""
    application_limiter: RateLimiter = field(default_factory=RateLimiter)
    code_limiter: RateLimiter = field(default_factory=RateLimiter)
    """Rate limit for codes, separate so that a flood of invented names cannot evict its counts."""
    household_sessions: set[str] = field(default_factory=set)
    """Sessions of office users and auditors who last used their pages as a member."""
    challenges: Challenges = field(default_factory=Challenges)
    toasts: ToastStore = field(default_factory=ToastStore)
    drafts: DraftStore = field(default_factory=DraftStore)
    setup: SetupProgress = field(default_factory=SetupProgress)
    currency: str = "EUR"
    is_rehearsal: bool = False
    is_preparing: Callable[[], bool] = bool
    """Returns whether a demo is still entering its past months."""
    faults: Faults | None = None
    """The faults that a demo's guests can inject into its validators."""
