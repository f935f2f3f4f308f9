"""The history of changes, for the office and for auditors."""

from litestar import Response, get

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, only
from gridpact.apps.web.network.audit import AUDITORS, PATH
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.database.requests import LoggedRequest
from gridpact.community.views.history import describe_outcome, list_requests
from gridpact.core.text.translation import Message

_CHANNELS = {
    "web": Message("Web app"),
    "command": Message("Command"),
    "python": Message("Python program"),
    "inbox": Message("Automatic"),
}


@get(f"{PATH}/history", guards=[only(*AUDITORS)], sync_to_thread=True)
def show_history(request: WebRequest) -> Response[str]:
    """List changes and their authors. Only the ledger's auditors see members by id alone."""
    context = get_context(request)
    snapshot, is_office = context.community.read(), context.role is not Role.AUDITOR
    names = {person.id: person.member.name for person in snapshot.members if is_office}

    def describe(row: LoggedRequest) -> str:
        people = (row.author, row.member, names.get(row.author, ""), names.get(row.member, ""))
        texts = map(context.translator.render, (row.title, describe_outcome(row)))
        return " ".join((str(row.time.date()), *people, *texts))

    return render(
        request,
        "office/history.html",
        page=select_page(request, list_requests(snapshot.office), describe),
        names=names,
        is_office=is_office,
        channels=_CHANNELS,
        describe_outcome=describe_outcome,
    )
