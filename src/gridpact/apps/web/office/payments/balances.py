"""Pages of open items and of the SEPA files for the bank."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.layout import page
from gridpact.apps.web.office.components import (
    bullets,
    button,
    button_link,
    format_count,
    reasons,
    way_back,
)
from gridpact.apps.web.office.context import now_of, today_of
from gridpact.apps.web.office.payments.statement_form import statement_form
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.request_context import get_context
from gridpact.community.payments.balances import FOLDER
from gridpact.community.payments.batches import SIGNS, prepare, take_back
from gridpact.community.payments.bookings import WRITE_OFF_MAX_CENTS, write_off
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from datetime import date

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.words import Words
    from gridpact.community.office import Office
    from gridpact.community.payments.balances import Due
    from gridpact.node.signer.keyfile import SigningKey

PATH = "/office/payments"
ENTRIES = f"{PATH}/statements/entries"


def payment_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes for open items and for writing SEPA files."""
    source = community.source

    @get("/payments")
    async def show_payments(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show SEPA files, open items and the upload form for bank statements."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, today = context.words, today_of(context, snapshot)
        dues = await sync_to_thread(lambda: snapshot.dues)
        unmatched = await sync_to_thread(lambda: list(list_unmatched_tasks(snapshot, words)))
        files = sorted({due.file for due in dues if due.file})
        return page(
            context,
            words("office.payments.title"),
            tag("h2", words("office.payments.for_bank")),
            button(words("office.payments.write"), f"{PATH}/files"),
            bullets((_file_row(words, name, dues) for name in files), class_="files"),
            tag("h2", words("office.payments.from_bank")),
            statement_form(words, f"{PATH}/statements"),
            *(tag("p", text, " ", step) for text, step in unmatched),
            tag("p", tag("a", words.translator.gettext("Bank entries"), href=ENTRIES)),
            tag("h2", words("office.payments.open")),
            tag("ul", *(_due_row(words, due, today) for due in dues), class_="documents")
            if dues
            else tag("p", words("office.payments.even")),
        )

    @post("/payments/files")
    async def write_files(request: Request[Any, Any, Any]) -> Redirect:
        """Write the SEPA files for the open items."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, now = context.words, now_of(context, snapshot)

        def work(office: Office, _: SigningKey, tell: Callable[[int, int], None]) -> Html:
            written, left_out = prepare(office, now)
            links = (_bank_link(words, path.name) for path in written)
            message_key = "office.payments.written" if written else "office.payments.no_files"
            return joined(
                tag("p", words(message_key)),
                bullets(links),
                reasons(words, left_out, class_="problem"),
            )

        community.jobs.begin(words("office.payments.writing"), PATH, work)
        return to_job()

    return [show_payments, write_files]


def bank_file_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes that download or withdraw a SEPA file and write off a remainder."""
    source = community.source

    @get("/payments/files/{name:str}")
    async def send_file(request: Request[Any, Any, Any], name: FromPath[str]) -> Response[bytes]:
        """Send a file for the bank."""
        folder = source.folder / FOLDER
        path = next((file for file in folder.glob("*.xml") if file.name == name), None)
        if path is None:
            raise NotFoundException
        headers = {"content-disposition": f'attachment; filename="{name}"'}
        data = await sync_to_thread(path.read_bytes)
        return Response(data, media_type="application/xml", headers=headers)

    @get("/payments/files/{name:str}/lost")
    async def ask_to_take_back(
        request: Request[Any, Any, Any], name: FromPath[str]
    ) -> Response[Any]:
        """Ask for confirmation that the bank has not received a file."""
        context = get_context(request)
        words = context.words
        return page(
            context,
            words("office.payments.lost_title"),
            tag("p", words("office.payments.lost_question", name)),
            button(words("office.payments.lost_yes"), f"{PATH}/files/{name}/lost"),
            way_back(words("office.payments.lost_no"), PATH),
        )

    @post("/payments/files/{name:str}/lost")
    async def take_file_back(request: Request[Any, Any, Any], name: FromPath[str]) -> Redirect:
        """Withdraw a SEPA file, so that its payments go into the next one."""
        words = get_context(request).words

        def work(office: Office, _: SigningKey, tell: Callable[[int, int], None]) -> Html:
            outdated = take_back(office, name)[1]
            links = (
                tag("a", number, href=f"/office/documents/{number}/cancel")
                for number, _ in outdated
            )
            listed = bullets(links)
            return joined(
                tag("p", words("office.payments.taken_back", name)),
                tag("p", words("office.payments.outdated"), listed) if listed else Html(),
            )

        community.jobs.begin(words("office.payments.lost_title"), PATH, work)
        return to_job()

    @post("/payments/items/{reference:str}/write-off")
    async def write_off_item(request: Request[Any, Any, Any], reference: FromPath[str]) -> Redirect:
        """Write off the remainder of an invoice."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, today = context.words, today_of(context, snapshot)

        def work(office: Office, key: SigningKey, tell: Callable[[int, int], None]) -> Html:
            cents = sum(entry.row.cents for entry in write_off(office, [reference], key, today))
            return tag("p", words("office.payments.let_go", words.writing.money(abs(cents))))

        community.jobs.begin(words("office.payments.write_off"), PATH, work)
        return to_job()

    return [send_file, ask_to_take_back, take_file_back, write_off_item]


def list_unmatched_tasks(snapshot: Snapshot, words: Words) -> Iterator[tuple[str, Html]]:
    """Yield the number of unmatched bank entries and a link to them, if there are any."""
    if snapshot.unmatched_count:
        text = format_count(words, "todo.unmatched", snapshot.unmatched_count)
        yield text, button_link(words("office.payments.book"), ENTRIES)


def _bank_link(words: Words, name: str) -> Html:
    """Return the link to a SEPA file, with its kind."""
    kind = next(kind for kind in SIGNS if kind in name)
    link = tag("a", name, href=f"{PATH}/files/{name}", download=True)
    return joined(link, " · ", words(f"office.payments.{kind}"))


def _file_row(words: Words, name: str, dues: Sequence[Due]) -> Html:
    """Render the link to a SEPA file, its total and a link to withdraw it."""
    cents = sum(abs(due.cents) for due in dues if due.file == name)
    lost = tag("a", words("office.payments.lost"), href=f"{PATH}/files/{name}/lost")
    return joined(_bank_link(words, name), f" {words.writing.money(cents)} · ", lost)


def _due_row(words: Words, due: Due, today: date) -> Html:
    """Return the list row of an open amount, with its date and buttons."""
    writing, item = words.writing, due.item
    key = "owes" if due.cents > 0 else "gets"
    if due.waits_for:
        when = words("office.payments.replaced_first")
    elif due.needs_confirmation:
        when = words.translator.gettext("overpaid")
    elif due.sent:
        when = words("office.payments.at_bank", writing.day(due.sent))
    else:
        late = "late" if item.due < today else "due"
        when = words(f"office.payments.{late}", writing.day(item.due))
    small = not (due.sent or due.waits_for) and abs(due.cents) <= WRITE_OFF_MAX_CENTS
    address = f"{PATH}/items/{item.reference}/write-off"
    write_off_button = button(words("office.payments.write_off"), address, quiet=True)
    confirm = words.translator.gettext("Confirm the refund")
    refund = button(confirm, f"{PATH}/items/{item.reference}/refund", quiet=True)
    return tag(
        "li",
        tag("span", item.member.name),
        tag("b", words(f"office.payments.{key}", writing.money(abs(due.cents)))),
        tag("span", f"{item.documents[-1]}, {when}"),
        refund if due.needs_confirmation and not due.waits_for else Html(),
        write_off_button if small else Html(),
    )
