"""The page of the ledger's entries that the office's records lack."""

from typing import Any

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery

from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import build_form, get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.actions.backups.unrecorded import RecoverDocuments, ReverseEntries
from gridpact.community.views.backups import unrecorded as view
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

UNRECORDED = "/office/unrecorded"


@get("/unrecorded", sync_to_thread=True)
def show_entries(request: WebRequest) -> Response[str]:
    """List the entries, with the ways to recover or reverse them."""
    office = get_context(request).community.read().office
    entries, incomplete = view.list_unrecorded(office), view.list_incomplete(office)
    return render(
        request,
        "office/billing/unrecorded.html",
        form=get_form(request),
        page=select_page(request, entries, lambda entry: f"{entry.id} {entry.name}"),
        has_entries=bool(entries),
        has_documents=bool(incomplete) or any(entry.bill for entry in entries),
        remedies=list({str(text := view.REMEDIES[e.kind]): text for e in entries}.values()),
        incomplete=view.describe_unknown_rows(incomplete) if incomplete else None,
    )


@post("/unrecorded/recover", request_max_body_size=REQUEST_BYTES_MAX)
async def recover_documents(request: WebRequest) -> Response[Any]:
    """Recover the documents that have their entry's hash, or accept one entry."""
    fields, uploads = await request.form(), get_context(request).community.uploads
    form = request.scope["state"]["form"] = build_form(fields.multi_items())
    files = {}
    issue_date = form.read_date("date")
    if not form.is_valid:
        raise InputError([Problem("", Message("Enter a date such as 2027-01-31."))])
    if any(getattr(file, "filename", "") for file in fields.getall("files", [])):
        upload = await uploads.receive(request)
        files = {path.name: await sync_to_thread(path.read_bytes) for path in uploads.paths(upload)}
        uploads.remove(upload)
    accepted = [form.values["accept"]] if "accept" in form.values else []
    seen = (form.values.get("preview") or "none") if accepted else ""
    action = RecoverDocuments(files, accepted, issue_date)
    return await sync_to_thread(start, request, action, UNRECORDED, seen)


@get("/unrecorded/confirm/{decision:str}", sync_to_thread=True)
def confirm_decision(
    request: WebRequest, decision: FromPath[str], entry: FromQuery[str] = ""
) -> Response[str]:
    """Ask before an entry is accepted without its hash, or reversed."""
    if decision not in ("accept", "reverse"):
        raise NotFoundException
    context = get_context(request)
    action = ReverseEntries([entry]) if decision == "reverse" else RecoverDocuments({}, [entry])
    return render(
        request,
        "office/billing/unrecorded_decision.html",
        form=get_form(request),
        plan=action.plan(context.community.read().office, context.today),
        is_reversal=decision == "reverse",
        entry=entry,
    )


@post("/unrecorded/reverse", sync_to_thread=True)
def reverse_entries(request: WebRequest) -> Response[Any]:
    """Reverse an entry, or all of them."""
    values = get_form(request).values
    action = ReverseEntries([values.get("entry", "")])
    return start(request, action, UNRECORDED, values.get("preview") or "none")
