"""The community's public page."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.data.grid_co2 import grid_co2
from gridpact.apps.web.day_chart import day_chart
from gridpact.apps.web.layout import page
from gridpact.apps.web.request_context import get_context
from gridpact.apps.web.site import Part
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from gridpact.apps.web.data.snapshot import CommunitySource, Snapshot
    from gridpact.apps.web.words import Words


def visitor_pages(source: CommunitySource) -> Part:
    """Create the page for visitors."""

    @get("/")
    async def show_community(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the energy that the community has shared recently."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        body = await sync_to_thread(_render_sums, context.words, snapshot)
        return page(context, context.words("visitor.title"), body)

    return Part([show_community])


def _render_sums(words: Words, snapshot: Snapshot) -> Html:
    days, writing = snapshot.public_days, words.writing
    if not days:
        return tag("p", words("visitor.few"))
    # Totals add up the public intervals only; otherwise their difference would be the hidden ones.
    shared_wh = sum(sum(day.from_community) for day in days.values())
    percent = 100 * shared_wh // sum(sum(day.taken) for day in days.values())
    period, energy = writing.period(min(days), max(days)), writing.energy(round(shared_wh, -3))
    return tag(
        "section",
        tag("p", words("visitor.shared", period, len(snapshot.members), energy, percent)),
        grid_co2(words, snapshot.office.settings, shared_wh),
        tag("h2", writing.day(max(days))),
        day_chart(words, days[max(days)]),
        tag("p", words("visitor.hidden"), class_="note"),
    )
