"""The list of all offers and contracts, and its downloads."""

from functools import partial
from typing import Any
from urllib.parse import urlencode

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.contracts.listing import (
    ContractRow,
    list_contract_rows,
    list_seller_warnings,
)
from gridpact.community.contracts.pdf import render_contract
from gridpact.community.contracts.records import find_holding
from gridpact.community.contracts.supplier_duties import describe_organiser_duties
from gridpact.community.members.terms import point_id
from gridpact.community.office import Office
from gridpact.community.views.books.tables import write_csv, write_workbook
from gridpact.community.views.contracts.grid_export import tabulate_shares
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message

PATH = "/office/contracts"
STATES = {
    "offered": (Message("Open offer"), "wait"),
    "upcoming": (Message("Starts later"), "sun"),
    "running": (Message("Running", context="contract"), "ok"),
    "ended": (Message("Ended", context="contract"), ""),
    "expired": (Message("Expired offer"), ""),
}
"""The label and tone of each state."""
_XLSX = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"


def read_rows(request: WebRequest) -> tuple[Snapshot, list[ContractRow]]:
    """Return the offers and contracts; these pages exist only in an organiser's market."""
    context = get_context(request)
    if not context.folder.has_contracts:
        raise NotFoundException
    snapshot = context.community.read()
    return snapshot, list_contract_rows(snapshot.office, snapshot.people.values(), context.today)


def find_row(request: WebRequest, contract_id: str) -> tuple[Snapshot, ContractRow]:
    """Return one offer or contract, or answer with status 404."""
    snapshot, rows = read_rows(request)
    for row in rows:
        if row.contract.id == contract_id:
            return snapshot, row
    raise NotFoundException


@get("/contracts", sync_to_thread=True)
def show_contracts(request: WebRequest) -> Response[Any]:
    """Show a page of the offers and contracts, optionally of one member or in one state."""
    (snapshot, rows), given = read_rows(request), request.query_params
    has_any, member = bool(rows), snapshot.people.get(given.get("member", ""))
    if member is not None:
        rows = [row for row in rows if member.id in (row.contract.seller, row.contract.buyer)]
    state = given["state"] if given.get("state") in STATES else ""
    describe = partial(_describe, snapshot.office)
    matches = select_page(request, rows, describe).matches

    def link(key: str) -> str:
        query = {"q": given.get("q"), "member": member and member.id, "state": key}
        return f"{PATH}?{urlencode({name: text for name, text in query.items() if text})}"

    tabs = [(Message("All"), link(""), len(matches))]
    for key, (label, _) in STATES.items():
        if (count := sum(row.state == key for row in matches)) or key == state:
            tabs.append((label, link(key), count))
    return render(
        request,
        "office/contracts/list.html",
        has_any=has_any,
        member=member,
        state=state,
        states=STATES,
        tabs=tabs,
        current=link(state),
        page=select_page(request, [row for row in rows if state in ("", row.state)], describe),
        warnings=list(list_seller_warnings(snapshot.office, rows)),
        duties=describe_organiser_duties(snapshot.office.settings),
    )


def _describe(office: Office, row: ContractRow) -> str:
    record = row.contract
    plant = find_holding(office, row.seller, record.terms.plant)
    point = row.buyer and find_holding(office, row.buyer, record.point)
    numbers = (point_id(holding.point) for holding in (plant, point) if holding)
    return " ".join((record.id, *numbers, *row.names.values()))


@get("/contracts/shares.xlsx", sync_to_thread=True)
def download_workbook(request: WebRequest) -> Response[bytes]:
    """Send the table for the grid operator as a workbook."""
    snapshot, _ = read_rows(request)
    table = tabulate_shares(snapshot.office, list(snapshot.people.values()))
    return download(write_workbook([table], get_context(request).translator), "shares.xlsx", _XLSX)


@get("/contracts/shares.csv", sync_to_thread=True)
def download_csv(request: WebRequest) -> Response[bytes]:
    """Send the table for the grid operator as CSV."""
    snapshot, _ = read_rows(request)
    table = tabulate_shares(snapshot.office, list(snapshot.people.values()))
    return download(write_csv(table, get_context(request).translator), "shares.csv", "text/csv")


@get("/contracts/{contract_id:str}/pdf", sync_to_thread=True)
def download_contract(request: WebRequest, contract_id: FromPath[str]) -> Response[bytes]:
    """Send a contract, or the draft of an open offer."""
    snapshot, row = find_row(request, contract_id)
    content = render_contract(snapshot.office, row.contract, list(snapshot.people.values()))
    return download(content, f"{contract_id}.pdf", "application/pdf", inline=True)
