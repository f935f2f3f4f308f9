"""The first page: what the community did together, for everybody."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get

from gridpact.apps.web.community.grid_co2 import grid_co2
from gridpact.apps.web.day_chart import DayCurve, day_chart
from gridpact.apps.web.layout import page
from gridpact.apps.web.request_context import visit_of
from gridpact.apps.web.site import Part
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import date

    from gridpact.apps.web.community.source import Source
    from gridpact.apps.web.words import Words
    from gridpact.community.settings import Settings
    from gridpact.markets.sharing.days.types import CommunityDay

MEMBERS_MIN = 4
"""Below that, sums would tell members what single others do."""


def visitor_pages(source: Source) -> Part:
    """Make the page for visitors."""

    @get("/")
    async def show_community(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show what the community shared."""
        visit, copy = visit_of(request), await source.copy()
        members = sum(not one.is_forgotten for one in copy.people.values())
        if members < MEMBERS_MIN:
            body = tag("p", visit.words("visitor.few"))
        else:
            body = _together(visit.words, copy.office.settings, copy.days, members)
        return page(visit, visit.words("visitor.title"), body)

    return Part([show_community])


def _together(
    words: Words, settings: Settings, days: Mapping[date, CommunityDay], members: int
) -> Html:
    if not days:
        return tag("p", words("visitor.nothing", members))
    shared_wh = sum(sum(day.shared_wh) for day in days.values())
    taken_wh = sum(sum(day.taken_wh) for day in days.values())
    writing, last = words.writing, max(days)
    day = days[last]
    part = 100 * shared_wh // max(1, taken_wh)
    return tag(
        "section",
        tag("p", words("visitor.shared", members, writing.energy(round(shared_wh, -3)), part)),
        grid_co2(words, settings, shared_wh),
        tag("h2", writing.day(last)),
        day_chart(words, DayCurve(day.taken_wh, day.shared_wh, day.given_wh, day.shared_wh)),
    )
