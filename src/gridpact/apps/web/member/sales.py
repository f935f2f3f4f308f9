"""A seller's page: the invoices in its name, their payments, and its statements."""

import re
from functools import partial
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.errors import explain_rejection, render_error
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, require_person
from gridpact.community.actions.payments.bank import MarkDirectInvoice
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.payments.direct import read_direct_items
from gridpact.community.views.backups.office_copy import require_copied
from gridpact.community.views.books import sales_letter
from gridpact.community.views.books.pdf import write_pdf
from gridpact.community.views.books.sales import (
    PERIOD,
    SalesStatement,
    compute_sales_statements,
    group_by_seller,
)
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.invoicing import Party

PATH = "/me/sales"


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_sales(request: WebRequest) -> Response[str]:
    """Show the sales of `?period=2026-11` or `?period=2026`, by default of the latest year."""
    context = get_context(request)
    seller, snapshot = require_person(context).id, context.community.read()
    months = sorted({item.period for item in group_by_seller(snapshot.office).get(seller, ())})
    years = sorted({month[:4] for month in months}) or [str(context.today.year)]
    statement = _read_statement(context, request.query_params.get("period") or years[-1], seller)
    periods = [*years, *(month for month in months[::-1] if month[:4] == statement.period[:4])]
    name_period = partial(sales_letter.name_period, translator=context.translator)
    direct = read_direct_items(snapshot.office).values()
    return render(
        request,
        "member/sales.html",
        statement=statement,
        sales=sorted(statement.sales, key=lambda sale: sale.period, reverse=True),
        tabs=[(name_period(period), f"{PATH}?period={period}", None) for period in periods],
        marked={item.document.number: item.marked for item in direct if item.marked},
        has_sales=bool(months),
        balance=sales_letter.describe_balance(statement, context.site.currency),
        notes=statement.list_notes(context.site.currency),
        name_period=name_period,
        booked_until=snapshot.booked_until,
    )


@get(f"{PATH}/statements/{{name:str}}", guards=MEMBERS_ONLY, sync_to_thread=True)
def download_statement(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send the member's own statement, such as `2026-11.pdf` or `2026.csv`."""
    context = get_context(request)
    person = require_person(context)
    return send_statement(context, person.id, person.member.party, name)


@get(f"{PATH}/invoices/{{name:str}}", guards=MEMBERS_ONLY, sync_to_thread=True)
def download_invoice(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send the PDF of a document in the member's name."""
    context = get_context(request)
    seller, office = require_person(context).id, context.community.read().office
    for period, _, document in group_by_seller(office).get(seller, ()):
        path = office.folder / DOCUMENTS / period / f"{document.number}.pdf"
        if path.name == name and path.is_file():
            require_copied(office.folder, [path])
            return download(path.read_bytes(), name, "application/pdf", inline=True)
    raise NotFoundException  # also for others' invoices, so that numbers cannot be probed


@post(f"{PATH}/{{number:str}}/paid", guards=MEMBERS_ONLY, sync_to_thread=True)
def mark_invoice(request: WebRequest, number: FromPath[str]) -> Response[Any]:
    """Mark a direct invoice as paid."""
    return _change_mark(request, number, is_paid=True)


@post(f"{PATH}/{{number:str}}/unpaid", guards=MEMBERS_ONLY, sync_to_thread=True)
def unmark_invoice(request: WebRequest, number: FromPath[str]) -> Response[Any]:
    """Take back the mark of a direct invoice."""
    return _change_mark(request, number, is_paid=False)


def send_statement(
    context: RequestContext, seller: str, party: Party, name: str
) -> Response[bytes]:
    """Send a seller's statement as the file `PERIOD.pdf` or `PERIOD.csv`."""
    period, _, suffix = name.partition(".")
    if suffix not in {"pdf", "csv"}:
        raise NotFoundException
    office, statement = context.community.read().office, _read_statement(context, period, seller)
    file = f"sales-{seller}-{name}"
    if suffix == "csv":
        content = sales_letter.write_sales_csv(office, statement, context.translator)
        return download(content, file, "text/csv")
    letter = sales_letter.compose_sales_statement(office.settings, statement, party, context.today)
    return download(write_pdf(office, letter), file, "application/pdf")


def _read_statement(context: RequestContext, period: str, seller: str) -> SalesStatement:
    if not PERIOD.fullmatch(period):
        raise NotFoundException
    return compute_sales_statements(context.community.read().office, period, seller)[0]


def _change_mark(request: WebRequest, number: str, *, is_paid: bool) -> Response[Any]:
    context, form = get_context(request), get_form(request)
    seller = require_person(context).id
    seen = form.read_text("cents")
    cents = int(seen) if re.fullmatch(r"-?[0-9]{1,15}", seen) else 0
    try:
        message = perform(request, MarkDirectInvoice(seller, number, cents, is_paid)).summary
    except InputError as error:
        if all(problem.where == number for problem in error.problems):
            return explain_rejection(request, error)
        # Other reasons, such as the office's lock, name files on the server.
        return render_error(request, Message("This cannot be saved now. Try again later."), 409)
    return redirect(request, f"{PATH}?period={quote(form.read_text('period'))}", message)
