"""The date of pages that have no template yet."""

from __future__ import annotations

from datetime import date, datetime
from typing import TYPE_CHECKING

from gridpact.community import clock

if TYPE_CHECKING:
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.request_context import RequestContext


def now_of(context: RequestContext, snapshot: Snapshot) -> datetime:
    """Return the current time in the community's time zone."""
    return clock.now(snapshot.office, context.site.now_s())


def today_of(context: RequestContext, snapshot: Snapshot) -> date:
    """Return the community's current date."""
    return clock.today(snapshot.office, context.site.now_s())
