"""Pages for listing and closing billing periods."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import PageError
from gridpact.apps.web.layout import page
from gridpact.apps.web.office.billing.drafts import PATH, drafts_of, hash_drafts
from gridpact.apps.web.office.billing.periods import (
    TO_CLOSE,
    Period,
    State,
    list_open_days,
    periods_of,
)
from gridpact.apps.web.office.components import button, button_link, format_count
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.request_context import get_context
from gridpact.community.periods.close import close
from gridpact.community.periods.issue_log import read_bills
from gridpact.community.periods.market_days import explain_open_days
from gridpact.community.readings.quality import explain_wait_for_final_values
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.words import Words
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def closing_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes for billing periods."""
    source = community.source

    @get("/closing")
    async def show_periods(request: Request[Any, Any, Any]) -> Response[Any]:
        """List billing periods."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words = context.words
        periods = await sync_to_thread(
            lambda: list(periods_of(snapshot, today_of(context, snapshot)))
        )
        rows = (_period_row(words, snapshot, period) for period in in_spans(periods))
        listed = tag("ul", *rows, class_="tasks")
        return page(
            context,
            words("office.closing.title"),
            listed if periods else tag("p", words("office.readings.none")),
        )

    @post("/closing/{name:str}")
    async def close_period(request: Request[Any, Any, Any], name: FromPath[str]) -> Redirect:
        """Issue a period's invoices, or the remaining ones after an interruption."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, today = context.words, today_of(context, snapshot)
        period = words.writing.period(*snapshot.office.settings.days_of(name))
        previewed_digest = (await request.form()).get("seen")

        def work(office: Office, key: SigningKey, tell: Callable[[int, int], None]) -> Html:
            if previewed_digest and previewed_digest != hash_drafts(drafts_of(office, name, today)):
                raise PageError("office.drafts.meanwhile")
            before = sum(len(bill.documents) for bill in read_bills(office, name))
            pages = close(office, name, key, today, tell)
            number = len(pages) - before or len(pages)  # none are new after an interruption
            return tag(
                "p", words("office.closing.closed", format_count(words, "documents", number))
            )

        address = f"{PATH}/{name}"
        community.jobs.begin(words("office.closing.closing", period), address, work)
        return to_job()

    return [show_periods, close_period]


def close_button(words: Words, period: Period) -> Html:
    """Render a link to the preview, or a button that resumes an interrupted close."""
    address = f"{PATH}/{period.name}"
    if period.state is State.INTERRUPTED:
        return button(words("office.closing.go_on"), address)
    return button_link(words("office.closing.preview"), f"{address}/preview")


def in_spans(periods: Iterable[Period]) -> list[Period]:
    """Merge consecutive periods that wait for readings, since they may span years."""
    spans: list[Period] = []
    for period in periods:
        if spans and spans[-1].state is period.state is State.WAITING:
            spans[-1] = spans[-1]._replace(first_day=period.first_day)
        else:
            spans.append(period)
    return spans


def _period_row(words: Words, snapshot: Snapshot, period: Period) -> Html:
    name = words.writing.period(period.first_day, period.last_day)
    text = joined(tag("b", name), " ", words(f"office.closing.{period.state}"))
    if period.state is State.PROVISIONAL:
        reasons = explain_wait_for_final_values(snapshot.office, snapshot.members, period.name)
        text = joined(text, " ", " ".join(map(words.translator.render, reasons)))
    if period.state is State.NOT_FINAL:
        reasons = list(explain_open_days(snapshot.office, list_open_days(snapshot, period.name)))
        text = joined(text, " ", " ".join(map(words.translator.render, reasons)))
    if period.state in TO_CLOSE:
        step = close_button(words, period)
    elif period.state in {State.WAITING, State.PROVISIONAL}:
        step = button_link(words("office.readings.send"), "/office/readings")
    elif period.state is State.ISSUED:
        step = button_link(words("office.closing.open"), f"{PATH}/{period.name}")
    else:
        step = Html()
    return tag("li", tag("p", text), step)
