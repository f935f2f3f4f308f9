"""A parent chain's first page, and the API from which communities and members read anchors."""

from typing import Annotated

from litestar import Response, get
from litestar.params import PathParameter

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.node.client.parent import HistoryResponse
from gridpact.node.verification.anchor_history import find_history, summarize_ledgers

_Chain = Annotated[
    str, PathParameter(pattern=r"^[0-9a-f]{64}\Z", description="Genesis hash of a ledger.")
]


@get("/api/anchors/{chain:str}", include_in_schema=True, sync_to_thread=True)
def anchors(request: WebRequest, chain: _Chain) -> HistoryResponse:
    """Read all anchors of the community that owns a ledger."""
    with get_context(request).folder.read_ledger() as view:
        return HistoryResponse(find_history(view.store, bytes.fromhex(chain)))


@get("/", sync_to_thread=True)
def list_communities(request: WebRequest) -> Response[str]:
    """Show the communities with their latest anchors, in place of a market."""
    with get_context(request).folder.read_ledger() as view:
        ledgers = list(summarize_ledgers(view.store))
    return render(request, "parent_chain.html", ledgers=ledgers)


PARENT_CHAIN = Part([list_communities, anchors])
