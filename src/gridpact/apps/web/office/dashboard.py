"""Operator dashboard: pending tasks, each with a description and a button."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.layout import page
from gridpact.apps.web.office.billing import tasks as billing
from gridpact.apps.web.office.components import button_link, format_count
from gridpact.apps.web.office.context import now_of, today_of
from gridpact.apps.web.office.health import health
from gridpact.apps.web.office.payments.balances import list_unmatched_tasks
from gridpact.apps.web.office.progress import PATH as JOB
from gridpact.apps.web.office.readings import tasks as readings
from gridpact.apps.web.office.settings.sender_fields import is_complete
from gridpact.apps.web.request_context import get_context
from gridpact.community.payments.batches import SIGNS, files_for_bank
from gridpact.core.errors import InputError
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Iterator

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.request_context import RequestContext


def start_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the dashboard route."""
    cache: dict[object, list[tuple[str, Html]]] = {}
    """Cache of the latest task list, because reading all invoices is slow in a large community."""

    @get("/")
    async def show_start(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the pending tasks."""
        context, snapshot = get_context(request), await sync_to_thread(community.source.read)
        words = context.words
        job = community.jobs.running
        cache_key = (
            snapshot.marks,
            today_of(context, snapshot),
            words.language,
            job.title if job else "",
        )
        if cache_key not in cache:
            tasks = await sync_to_thread(lambda: list(_list_tasks(community, context, snapshot)))
            cache.clear()
            cache[cache_key] = tasks
        open_tasks = cache[cache_key]
        rows = (tag("li", tag("p", text), step) for text, step in open_tasks)
        return page(
            context,
            words("office.title"),
            tag("ul", *rows, class_="tasks") if open_tasks else tag("p", words("office.nothing")),
            await sync_to_thread(health, context, snapshot),
        )

    return [show_start]


def _list_tasks(
    community: Community, context: RequestContext, snapshot: Snapshot
) -> Iterator[tuple[str, Html]]:
    """Yield the description and the button of each pending task."""
    words = context.words
    if not is_complete(snapshot.office.settings.sender):
        step = button_link(words("office.sender.enter"), "/office/settings#sender")
        yield words("office.todo.sender"), step
    if not snapshot.members:
        step = button_link(words("office.members.change"), "/office/members")
        yield words("office.todo.no_members"), step
        return
    job = community.jobs.running
    if job is not None:
        yield words("office.todo.running", job.title), button_link(words("office.progress"), JOB)
    for section in (billing, readings):
        for task in section.list_tasks(snapshot, context.now):
            title, detail, action = map(words.translator.render, task[:3])
            yield f"{title}. {detail}", button_link(action, task.path)
    yield from _list_payment_tasks(context, snapshot)
    waiting = [holding for item in snapshot.members for holding in item.member.outside]
    if number := sum(holding.state in {"requested", "awaiting consent"} for holding in waiting):
        text = format_count(words, "todo.consent", number)
        yield text, button_link(words("office.members.link"), "/office/members")


def _list_payment_tasks(context: RequestContext, snapshot: Snapshot) -> Iterator[tuple[str, Html]]:
    """Yield tasks for overdue amounts, pending SEPA files and unmatched bank entries."""
    words, today = context.words, today_of(context, snapshot)
    to_payments = button_link(words("office.payments.link"), "/office/payments")
    late = [
        due
        for due in snapshot.dues
        if due.cents > 0
        and due.item.due < today
        and not (due.sent or due.item.mandate or due.waits_for)
    ]
    if late:
        money = words.writing.money(sum(due.cents for due in late))
        members = len({due.item.member.id for due in late})
        key = "one" if members == 1 else "more"
        text = words(f"office.todo.overdue.{key}", *([members] if members > 1 else []), money)
        yield text, to_payments
    with suppress(InputError):  # the page of payments names what the settings lack
        batches = files_for_bank(snapshot.office, now_of(context, snapshot)).batches
        sums = {
            name: sum(max(0, sign * due.cents) for due in batches) for name, sign in SIGNS.items()
        }
        if batches:
            sentences = [
                words(f"office.todo.bank.{name}", words.writing.money(cents))
                for name, cents in sums.items()
                if cents
            ]
            yield " ".join(sentences), to_payments
    yield from list_unmatched_tasks(snapshot, words)
