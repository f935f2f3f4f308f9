"""Page with each member's gain or loss from the community in recent periods."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.layout import page
from gridpact.apps.web.office.billing.periods import periods_of
from gridpact.apps.web.office.components import format_names, table
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.request_context import get_context
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Sequence

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.request_context import RequestContext
    from gridpact.apps.web.words import Words
    from gridpact.apps.web.words.wording import Wording
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.membership.types import Person

PERIODS_MAX = 6


def gain_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the route of the gains page."""

    @get("/gains")
    async def show_gains(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show each member's gain in recent periods."""
        context, snapshot = get_context(request), await sync_to_thread(community.source.read)
        return await sync_to_thread(_render_page, context, snapshot)

    return [show_gains]


def _render_page(context: RequestContext, snapshot: Snapshot) -> Response[Any]:
    words, writing = context.words, context.words.writing
    periods = [item for item in periods_of(snapshot, today_of(context, snapshot)) if item.bills][
        :PERIODS_MAX
    ]
    title = words("office.gains.title")
    if not periods:
        return page(context, title, tag("p", words("office.gains.none")))
    gains = [gains_cents(item.bills) for item in periods]
    names = [writing.period(item.first_day, item.last_day) for item in periods]
    rows = [
        [
            _format_name(words, item),
            *(_render_cell(writing, period_gains.get(item.id)) for period_gains in gains),
        ]
        for item in snapshot.people.values()
        if any(item.id in period_gains for period_gains in gains)
    ]
    losers = [
        _format_name(words, snapshot.people[member_id])
        for member_id, cents in gains[0].items()
        if cents < 0
    ]
    together = writing.money(sum(gains[0].values()))
    return page(
        context,
        title,
        tag("p", words("office.gains.together", names[0], together)),
        tag("p", words("office.gains.lost", format_names(words, losers)), class_="problem")
        if losers
        else tag("p", words("office.gains.all")),
        table(title, [words("office.gains.member"), *names], rows),
        tag("p", words("office.gains.note"), class_="note"),
    )


def _format_name(words: Words, person: Person) -> str:
    return words("office.gains.former") if person.is_forgotten else person.member.name


def gains_cents(issued: Sequence[ClosedBill]) -> dict[str, int]:
    """Return each member's gain in a period, compared with having no community.

    The gain is the amount by which the same energy would otherwise have cost more or earned less.
    Cancelled invoices are excluded.
    """
    cancelled = {paper.cancels for bill in issued for paper in bill.documents}
    cents_by_member: dict[str, int] = {}
    for bill in issued:
        for paper in bill.documents:
            if paper.cancels or paper.number in cancelled:
                continue
            elsewhere, total = paper.elsewhere_cents, paper.total_cents
            if elsewhere is None and total < 0 and paper.purpose != "penalties":  # a refund
                continue
            gain = (elsewhere or 0) - total
            cents_by_member[bill.member] = cents_by_member.get(bill.member, 0) + (
                gain if paper.kind == "invoice" else -gain
            )
    return cents_by_member


def _render_cell(writing: Wording, cents: int | None) -> Html:
    if cents is None:
        return Html()
    return tag("span", writing.money(cents), class_="loss" if cents < 0 else False)
