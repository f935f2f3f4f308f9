"""The files for DATEV and BMD, and the pages that edit their tables of accounts."""

from contextlib import suppress
from datetime import date
from typing import TYPE_CHECKING, Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.books.adviser_form import apply_form, fill_form
from gridpact.apps.web.office.books.year import read_year, render_report
from gridpact.community.actions.backups.copier import secure_export
from gridpact.community.actions.books.account_tables import SaveAccountTable
from gridpact.community.actions.types import compute_digest
from gridpact.community.views.books.accountant.export import export_bookings
from gridpact.community.views.books.accountant.table import CHARTS, read_chart, read_table_text
from gridpact.community.views.books.sales_letter import name_period
from gridpact.core.errors import InputError

if TYPE_CHECKING:
    from gridpact.community.views.books.accountant.export import AccountantFile

TEXT_MAX = 50_000


@get("/reports/accountant/{program:str}", sync_to_thread=True)
def show_export(request: WebRequest, program: FromPath[str]) -> Response[Any]:
    """Show the download of `?period=`, or of the year, and the table or the included `?chart=`."""
    chart = request.query_params.get("chart")
    if program not in CHARTS or chart not in (None, *CHARTS[program]):
        raise NotFoundException
    return _render(request, program, chart=chart)


@get("/reports/accountant/{program:str}/file", sync_to_thread=True)
def download_export(request: WebRequest, program: FromPath[str]) -> Response[Any]:
    """Send the file of `?period=`, or lead to the page that says why there is none."""
    try:
        file = _export(request, program)
    except InputError:
        path = f"/office/reports/accountant/{program}"
        return redirect(request, f"{path}?year={read_year(request)}&period={_read_period(request)}")
    secure_export(get_context(request).folder.path)
    return download(file.content, file.name, "text/csv; charset=windows-1252")


@post("/reports/accountant/{program:str}", sync_to_thread=True)
def save_table(request: WebRequest, program: FromPath[str]) -> Response[Any]:
    """Replace the table of accounts with its text, or change the accountant's numbers in it."""
    if program not in CHARTS:
        raise NotFoundException
    form, path = get_form(request), f"/office/reports/accountant/{program}"
    has_numbers = form.read_flag("numbers")
    try:
        if has_numbers:
            text = apply_form(form, _read_stored(request, program), program)
        else:
            form.read_text("text", required=True, max_length=TEXT_MAX, multiline=True)
            text = form.values.get("text", "").replace("\r\n", "\n")
        if form.is_valid:
            outcome = perform(request, SaveAccountTable(program, text), form.values.get("seen", ""))
            return redirect(request, f"{path}?year={read_year(request)}", outcome.summary)
    except InputError as error:
        form.problems += error.problems
    if has_numbers:
        return _render(request, program, numbers=form)
    return _render(request, program, table=form)


def _read_stored(request: WebRequest, program: str) -> str:
    return read_table_text(get_context(request).folder.path, program)


def _list_periods(request: WebRequest) -> dict[str, str]:
    year, translator = read_year(request), get_context(request).translator
    names = [str(year), *(f"{year}-{month:02}" for month in range(1, 13))]
    return {name: name_period(name, translator) for name in names}


def _read_period(request: WebRequest) -> str:
    period = request.query_params.get("period") or str(read_year(request))
    if period not in _list_periods(request):
        raise NotFoundException
    return period


def _export(request: WebRequest, program: str) -> AccountantFile:
    if program not in CHARTS:
        raise NotFoundException
    finances = get_finances(request)
    return export_bookings(finances.office, finances.records, program, _read_period(request))


def _render(
    request: WebRequest,
    program: str,
    *,
    chart: str | None = None,
    table: Form | None = None,
    numbers: Form | None = None,
) -> Response[Any]:
    """Show the page with a form that was rejected, or with the text of an included chart."""
    stored, translator = _read_stored(request, program), get_context(request).translator
    text, seen = read_chart(program, chart) if chart else stored, compute_digest(stored)
    with suppress(InputError):  # An invalid table can only be edited as text.
        numbers = numbers or fill_form(stored, program)
        numbers.values.setdefault("seen", seen)
        if chart:  # The accountant's numbers hold for any chart.
            text = apply_form(numbers, text, program)
    table = table or Form({"text": text, "seen": seen})
    months = {str(n): translator.format_month(date(2000, n, 1), year=False) for n in range(1, 13)}
    try:
        file, problems = _export(request, program), []
    except InputError as error:
        file, problems = None, list(error.problems)
    return render_report(
        request,
        "accountant",
        status=200 if table.is_valid and (not numbers or numbers.is_valid) else 422,
        program=program,
        charts=CHARTS[program],
        form=table,
        numbers=numbers,
        months=months,
        choice=Form({"period": _read_period(request)}),
        periods=_list_periods(request),
        file=file,
        problems=problems,
    )
