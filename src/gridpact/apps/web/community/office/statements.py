"""What the bank booked: uploaded, matched to documents, and by hand where no document fits."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.community.office.components import counted
from gridpact.apps.web.community.office.context import today_of
from gridpact.apps.web.community.office.payments import PATH
from gridpact.apps.web.community.office.progress import to_job
from gridpact.apps.web.community.office.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.layout import form, page
from gridpact.apps.web.request_context import visit_of
from gridpact.community.payments.balances import account_items
from gridpact.community.payments.bookings import book
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.community.office.context import Workplace
    from gridpact.apps.web.request_context import Visit
    from gridpact.apps.web.words import Words
    from gridpact.community.banking import OpenItem
    from gridpact.community.banking.matching import Unmatched
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

NONE = "-"
"""Choice for a row that is for no document."""


def statement_pages(workplace: Workplace) -> list[HTTPRouteHandler]:
    """Make the pages that take the bank's statement."""
    source, uploads = workplace.source, workplace.uploads

    async def begin(
        visit: Visit, key: str, paid: Mapping[str, str] | None = None, ignored: Sequence[str] = ()
    ) -> Redirect:
        words, paths = visit.words, uploads.paths(key)
        today = today_of(visit, await source.copy())

        def work(office: Office, own: SigningKey, tell: Callable[[int, int], None]) -> Html:
            found = book(office, paths, own, today, ignored=ignored, paid=paid)
            booked = sum(bool(one.parts) for one in found.payments)
            aside = len(found.payments) - booked
            said = []
            if booked or not aside:
                said.append(tag("p", counted(words, "payments.booked", booked)))
            if aside:
                said.append(tag("p", counted(words, "payments.aside", aside)))
            if found.known and paid is None:  # else the file is read again for a person's choices
                said.append(tag("p", counted(words, "payments.known", found.known)))
            if not found.unmatched:
                uploads.remove(key)
                workplace.unmatched.pop(key, None)
                return joined(*said)
            workplace.unmatched.clear()  # rows of an earlier file may be in this one
            workplace.unmatched[key] = found.unmatched
            question = tag("h2", words("office.payments.which"))
            return joined(*said, question, _choices(words, office, key, found.unmatched))

        workplace.jobs.begin(words("office.payments.booking"), PATH, work)
        return to_job()

    @post("/payments/statements", request_max_body_size=REQUEST_BYTES_MAX)
    async def send_statement(request: Request[Any, Any, Any]) -> Redirect:
        """Match files of the bank to documents."""
        return await begin(visit_of(request), await uploads.receive(request))

    @get("/payments/statements/{key:str}")
    async def show_unmatched(request: Request[Any, Any, Any], key: FromPath[str]) -> Response[Any]:
        """Ask what rows are for that fit no document."""
        visit, copy = visit_of(request), await source.copy()
        if key not in workplace.unmatched:
            raise NotFoundException
        choices = _choices(visit.words, copy.office, key, workplace.unmatched[key])
        return page(visit, visit.words("office.payments.which"), choices)

    @post("/payments/statements/{key:str}")
    async def choose_documents(request: Request[Any, Any, Any], key: FromPath[str]) -> Redirect:
        """Book rows as a person says."""
        sent = {place: str(choice) for place, choice in (await request.form()).items() if choice}
        ignored = [place for place, choice in sent.items() if choice == NONE]
        paid = {place: choice for place, choice in sent.items() if choice != NONE}
        return await begin(visit_of(request), key, paid, ignored)

    return [send_statement, show_unmatched, choose_documents]


def _choices(words: Words, office: Office, key: str, unmatched: Iterable[Unmatched]) -> Html:
    """Ask for each row which document it pays."""
    items = [one for one in account_items(office) if one.open_cents]
    fields = (_choice(words, left, items) for left in unmatched)
    return form(f"{PATH}/statements/{key}", words("office.payments.book"), *fields)


def _choice(words: Words, left: Unmatched, items: Sequence[OpenItem]) -> Html:
    """Show a row with a choice of documents, the nearest first."""
    writing, row = words.writing, left.row
    text = "".join(sign if sign.isprintable() else " " for sign in row.text)
    near = {one.reference: one for one in (*left.candidates, *items)}
    texts = {
        name: f"{one.member.name}, {name}: {writing.money(one.open_cents)}"
        for name, one in near.items()
    }
    return tag(
        "label",
        tag("b", writing.money(row.cents)),
        f" · {writing.day(row.day)}",
        tag("span", text, class_="note"),
        tag(
            "select",
            tag("option", words("office.payments.later"), value=""),
            *(tag("option", text, value=name) for name, text in texts.items()),
            tag("option", words("office.payments.for_none"), value=NONE),
            name_=row.place,
        ),
    )
