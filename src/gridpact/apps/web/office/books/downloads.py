"""The files of a year's books, one by one and as a ZIP archive."""

import io
from pathlib import PurePosixPath
from typing import TYPE_CHECKING
from zipfile import ZIP_DEFLATED, ZipFile

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.rendering import download
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.member.sales import send_statement
from gridpact.apps.web.office.books.year import YEARS
from gridpact.community.actions.backups.copier import secure_export
from gridpact.community.views.books.export import list_files, name_file
from gridpact.community.views.books.letters import compose_account_statement
from gridpact.community.views.books.pdf import write_pdf
from gridpact.community.views.books.statements import compute_account_statements

if TYPE_CHECKING:
    from collections.abc import Callable

_MEDIA_TYPES = {
    ".pdf": "application/pdf",
    ".zip": "application/zip",
    ".csv": "text/csv",
    ".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
}


@get("/reports/{year:int}/{name:str}", sync_to_thread=True)
def download_books(
    request: WebRequest, year: FromPath[int], name: FromPath[str]
) -> Response[bytes]:
    """Send one file of the books, or all of them as `books.zip`."""
    files = _list_files(request, year)
    if name in files:
        return _send(request, files[name](), f"{year}-{name}")
    if name != "books.zip":
        raise NotFoundException
    content = io.BytesIO()
    with ZipFile(content, "w", ZIP_DEFLATED) as archive:
        for path, render in files.items():
            archive.writestr(path, render())
    return _send(request, content.getvalue(), f"books-{year}.zip")


@get("/reports/{year:int}/accounts/{name:str}", sync_to_thread=True)
def download_account(
    request: WebRequest, year: FromPath[int], name: FromPath[str]
) -> Response[bytes]:
    """Send the account statement `MEMBER.pdf`, also of a member without any movement."""
    finances, member = get_finances(request), name.removesuffix(".pdf")
    if year not in YEARS or member not in finances.records.parties:
        raise NotFoundException
    statement = compute_account_statements(finances.records, year)[member]
    money = get_context(request).community.read().money
    letter = compose_account_statement(finances.records, money, statement, finances.today)
    pdf = write_pdf(finances.office, letter)
    return _send(request, pdf, name_file(year, member, statement.name))


@get("/reports/{year:int}/producers/{name:str}", sync_to_thread=True)
def download_feed_in(
    request: WebRequest, year: FromPath[int], name: FromPath[str]
) -> Response[bytes]:
    """Send the producer's statement `MEMBER.pdf`."""
    member = name.removesuffix(".pdf")
    party = get_finances(request).records.parties.get(member)
    file = name_file(year, member, party.name) if party else ""
    if (render := _list_files(request, year).get(f"producers/{file}")) is None:
        raise NotFoundException
    return _send(request, render(), file)


@get("/reports/sales/{seller:str}/{name:str}", sync_to_thread=True)
def download_sales(
    request: WebRequest, seller: FromPath[str], name: FromPath[str]
) -> Response[bytes]:
    """Send a seller's statement, such as `2026-11.pdf` or `2026.csv`."""
    if (party := get_finances(request).records.parties.get(seller)) is None:
        raise NotFoundException
    context = get_context(request)
    response = send_statement(context, seller, party, name)
    secure_export(context.folder.path)
    return response


def _send(request: WebRequest, data: bytes, name: str) -> Response[bytes]:
    """Send a finished file once the copy has the records from which it was made."""
    secure_export(get_context(request).folder.path)
    return download(data, name, _MEDIA_TYPES[PurePosixPath(name).suffix])


def _list_files(request: WebRequest, year: int) -> dict[str, Callable[[], bytes]]:
    if year not in YEARS:
        raise NotFoundException
    finances = get_finances(request)
    return list_files(finances.office, finances.records, year, finances.today)
