"""A member's own account statement and annual statement, as a page and as PDFs."""

import re
from typing import TYPE_CHECKING, NamedTuple

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.member.access import MEMBERS_ONLY, require_person
from gridpact.apps.web.member.payment_state import sum_open_amounts
from gridpact.community.views.books import labels
from gridpact.community.views.books.member_statements import (
    compose_member_statements,
    list_statement_years,
)
from gridpact.community.views.books.pdf import Letter, write_pdf
from gridpact.community.views.books.tables import Cell, Table, format_cell
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.text.translation import Translator

PATH = "/me/statements"


class StatementRow(NamedTuple):
    """A row of a statement's table, folded so that it fits a phone."""

    title: str
    details: list[str]
    amount: str
    is_total: bool


class StatementTable(NamedTuple):
    """A table of a statement."""

    title: Message
    rows: list[StatementRow]


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_statements(request: WebRequest) -> Response[str]:
    """Show the statements of `?year=2026`, by default of the current year."""
    context = get_context(request)
    year = request.query_params.get("year") or str(context.today.year)
    years, letters = _compose(request, year)
    statements, earlier = [], []
    for name, letter in letters.items():
        # Both letters end with the same summary, which one page needs only once.
        parts = [part for part in letter.parts if part not in earlier]
        earlier += parts
        shown = [_fold(p, context.translator) if isinstance(p, Table) else p for p in parts]
        statements.append((letter.title, f"{PATH}/{year}-{name}.pdf", shown))
    return render(
        request,
        "member/statements.html",
        statements=statements,
        year=int(year),
        latest_year=context.community.read().money.sum_latest_year(context.member, int(year)),
        tabs=[(name, f"{PATH}?year={name}", None) for name in years],
        current=f"{PATH}?year={year}",
        sums=sum_open_amounts(context.community.read(), context.member),
        booked_until=context.community.read().booked_until,
    )


@get(f"{PATH}/{{name:str}}", guards=MEMBERS_ONLY, sync_to_thread=True)
def download_own_statement(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send a statement such as `2026-account.pdf` or `2026-feed-in.pdf`."""
    match = re.fullmatch(r"([0-9]{4})-(.+)\.pdf", name)
    if not match or not (letter := _compose(request, match[1])[1].get(match[2])):
        raise NotFoundException
    return download(write_pdf(get_finances(request).office, letter), name, "application/pdf")


def _compose(request: WebRequest, year: str) -> tuple[list[str], dict[str, Letter]]:
    """Return the years for which the signed-in member has statements, and those of one year."""
    context = get_context(request)
    member, records = require_person(context).id, get_finances(request).records
    years = [str(number) for number in list_statement_years(records, member, context.today)]
    if year not in years:
        raise NotFoundException
    money = context.community.read().money
    return years, compose_member_statements(records, money, member, int(year), context.today)


def _fold(table: Table, translator: Translator) -> StatementTable:
    def fold_row(row: Sequence[Cell], *, is_total: bool = False) -> StatementRow:
        texts, numbers = [], {}
        for heading, cell, is_numeric in zip(table.header, row, numeric, strict=True):
            if text := format_cell(cell, translator, translator.currency):
                if is_numeric:
                    numbers[heading] = text
                else:
                    texts.append(text)
        amount = numbers.pop(labels.AMOUNT, None) or numbers.popitem()[1]
        others = [NO_BREAK.join((translator.render(name), text)) for name, text in numbers.items()]
        # The last text column describes the row; those before it have its date and number.
        return StatementRow(texts.pop(), [*texts, *others], amount, is_total)

    numeric = table.numeric_columns
    total = [fold_row(table.total, is_total=True)] if table.total else []
    return StatementTable(table.title, [*map(fold_row, table.rows), *total])
