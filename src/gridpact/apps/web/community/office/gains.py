"""Page with each member's gain or loss from the community in recent periods."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.community.office.components import named, table
from gridpact.apps.web.community.office.context import today_of
from gridpact.apps.web.community.office.periods import periods_of
from gridpact.apps.web.layout import page
from gridpact.apps.web.request_context import visit_of
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Sequence

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.community.office.context import Workplace
    from gridpact.apps.web.community.source import Copy
    from gridpact.apps.web.request_context import Visit
    from gridpact.apps.web.words import Words
    from gridpact.apps.web.words.wording import Wording
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.membership.types import Person

PERIODS_MAX = 6


def gain_pages(workplace: Workplace) -> list[HTTPRouteHandler]:
    """Create the route of the gains page."""

    @get("/gains")
    async def show_gains(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show each member's gain in recent periods."""
        visit, copy = visit_of(request), await workplace.source.copy()
        return await sync_to_thread(_page, visit, copy)

    return [show_gains]


def _page(visit: Visit, copy: Copy) -> Response[Any]:
    words, writing = visit.words, visit.words.writing
    found = [one for one in periods_of(copy, today_of(visit, copy)) if one.papers][:PERIODS_MAX]
    title = words("office.gains.title")
    if not found:
        return page(visit, title, tag("p", words("office.gains.none")))
    gains = [gains_cents(one.papers) for one in found]
    names = [writing.period(one.first_day, one.last_day) for one in found]
    rows = [
        [_name(words, one), *(_cell(writing, some.get(one.id)) for some in gains)]
        for one in copy.people.values()
        if any(one.id in some for some in gains)
    ]
    losers = [_name(words, copy.people[each]) for each, cents in gains[0].items() if cents < 0]
    together = writing.money(sum(gains[0].values()))
    return page(
        visit,
        title,
        tag("p", words("office.gains.together", names[0], together)),
        tag("p", words("office.gains.lost", named(words, losers)), class_="problem")
        if losers
        else tag("p", words("office.gains.all")),
        table(title, [words("office.gains.member"), *names], rows),
        tag("p", words("office.gains.note"), class_="note"),
    )


def _name(words: Words, person: Person) -> str:
    return words("office.gains.former") if person.is_forgotten else person.member.name


def gains_cents(issued: Sequence[ClosedBill]) -> dict[str, int]:
    """Return each member's gain in a period, compared with having no community.

    The gain is the amount by which the same energy would otherwise have cost more or earned less.
    Cancelled invoices are excluded.
    """
    cancelled = {paper.cancels for one in issued for paper in one.documents}
    found: dict[str, int] = {}
    for one in issued:
        for paper in one.documents:
            if paper.cancels or paper.number in cancelled:
                continue
            elsewhere, total = paper.elsewhere_cents, paper.total_cents
            if elsewhere is None and total < 0:  # refunds an earlier excess
                continue
            gain = (elsewhere or 0) - total
            found[one.member] = found.get(one.member, 0) + (
                gain if paper.kind == "invoice" else -gain
            )
    return found


def _cell(writing: Wording, cents: int | None) -> Html:
    if cents is None:
        return Html()
    return tag("span", writing.money(cents), class_="loss" if cents < 0 else False)
