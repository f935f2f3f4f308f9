"""Pages that export the member table, and import it after a preview."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import urlencode

from litestar import Response, get, post
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.framework.actions import report, start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members.lookup import PATH
from gridpact.apps.web.office.members.preview import build_preview
from gridpact.apps.web.office.next_question import lead_to_question
from gridpact.apps.web.sign_in.auth import guard_bank_accounts
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.types import ActionOutcome
from gridpact.community.member_types import Person
from gridpact.community.views.members.table import tabulate_members, write_csv, write_workbook
from gridpact.community.views.members.table_columns import list_columns, list_fields
from gridpact.core.errors import InputError

_XLSX = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"


@get("/members/table", sync_to_thread=True)
def show_upload(request: WebRequest) -> Response[Any]:
    """Offer the upload, the export and the template."""
    return render(request, "office/members/table.html", form=Form(), columns=())


@post("/members", request_max_body_size=REQUEST_BYTES_MAX)
async def receive_table(request: WebRequest) -> Redirect:
    """Store an uploaded member table and redirect to its preview."""
    key = await get_context(request).community.uploads.receive(request)
    return Redirect(f"{PATH}/table/{key}", status_code=303)


@get("/members/table/{key:str}", sync_to_thread=True)
def preview_table(request: WebRequest, key: FromPath[str]) -> Response[Any]:
    """Show every change that a member table would make."""
    community = get_context(request).community
    snapshot, (path, *_) = community.read(), community.uploads.paths(key)
    chosen, columns = _read_choices(request), []
    with suppress(InputError):  # The plan reports the same problem.
        columns = list_columns(snapshot.office, path, chosen)
    values: dict[str, Any] = {
        "key": key,
        "columns": columns,
        "options": list_fields(snapshot.office),
        "choices": Form({f"field-{i}": column.field for i, column in enumerate(columns)}),
    }
    try:
        plan = ImportMembers(path, chosen).plan(snapshot.office, get_context(request).today)
    except InputError as error:
        form = Form(problems=list(error.problems))
        return render(request, "office/members/table.html", status=422, form=form, **values)
    template, preview = (
        "office/members/table_preview.html",
        build_preview(snapshot.office, plan.preview),
    )
    return render(
        request,
        template,
        preview=preview,
        file=path.name,
        plan=plan,
        address=_locate(request, key),
        **values,
    )


@post("/members/table/{key:str}", sync_to_thread=True)
def apply_table(request: WebRequest, key: FromPath[str]) -> Redirect:
    """Read a member table into the office's records and the ledger."""
    community, version = get_context(request).community, get_form(request).values.get("version", "")
    path, *_ = community.uploads.paths(key)

    def present(outcome: ActionOutcome[None]) -> JobResult:
        community.uploads.remove(key)
        return report(outcome, PATH)

    action = ImportMembers(path, _read_choices(request))
    try:
        plan = action.plan(community.read().office, get_context(request).today)
    except InputError:  # The preview shows the problem. A job might succeed, and so skip the guard.
        return redirect(request, _locate(request, key))
    guard_bank_accounts(request, plan.findings, plan.preview.people)
    return start(
        request, action, _locate(request, key), version, lead_to_question(request, present)
    )


def _read_choices(request: WebRequest) -> Mapping[str, str]:
    """Return the field of each column, from the numbered pairs in the address."""
    query = request.query_params
    return {
        name: query.get(key.replace("name-", "field-"), "")
        for key, name in query.items()
        if key.startswith("name-")
    }


def _locate(request: WebRequest, key: str) -> str:
    """Return the address of an upload's preview, with the choices."""
    query = urlencode(list(request.query_params.items()))
    return f"{PATH}/table/{key}?{query}".removesuffix("?")


@get("/members/export.csv", sync_to_thread=True)
def export_csv(request: WebRequest) -> Response[bytes]:
    """Send the member table as CSV."""
    context = get_context(request)
    snapshot, translator = context.community.read(), context.translator
    data = write_csv(tabulate_members(snapshot.office, snapshot.members, translator), translator)
    return download(data, f"{translator.gettext('Members')} {context.today}.csv", "text/csv")


@get("/members/export.xlsx", sync_to_thread=True)
def export_workbook(request: WebRequest) -> Response[bytes]:
    """Send the member table as a workbook."""
    context = get_context(request)
    name = f"{context.translator.gettext('Members')} {context.today}"
    return _send_workbook(request, context.community.read().members, name)


@get("/members/template.xlsx", sync_to_thread=True)
def export_template(request: WebRequest) -> Response[bytes]:
    """Send an empty member table with explanations."""
    return _send_workbook(request, [], get_context(request).translator.gettext("Member table"))


def _send_workbook(request: WebRequest, people: Sequence[Person], name: str) -> Response[bytes]:
    context = get_context(request)
    office = context.community.read().office
    rows = tabulate_members(office, people, context.translator)
    return download(
        write_workbook(rows, office.settings, context.translator), f"{name}.xlsx", _XLSX
    )


HANDLERS = [
    *(show_upload, receive_table, preview_table, apply_table),
    *(export_csv, export_workbook, export_template),
]
