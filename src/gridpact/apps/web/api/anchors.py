"""HTTP API of a parent chain, from which communities, members and auditors read the anchors."""

from __future__ import annotations

from typing import Annotated

from litestar import get
from litestar.params import PathParameter

from gridpact.apps.web.folder import MarketFolder
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.apps.web.site import Part
from gridpact.ledger.anchoring.communities import is_parent_chain
from gridpact.node.client.parent import HistoryResponse
from gridpact.node.replica.folders import LEDGER
from gridpact.node.verification.anchor_history import find_history
from gridpact.operations.view import read_ledger

_Chain = Annotated[
    str, PathParameter(pattern=r"^[0-9a-f]{64}\Z", description="Genesis hash of a ledger.")
]


@get("/api/anchors/{chain:str}", include_in_schema=True, sync_to_thread=True)
def anchors(request: WebRequest, chain: _Chain) -> HistoryResponse:
    """Read all anchors of the community that owns a ledger."""
    with read_ledger(get_context(request).folder.path / LEDGER) as view:
        return HistoryResponse(find_history(view.store, bytes.fromhex(chain)))


def build_anchor_parts(folder: MarketFolder) -> list[Part]:
    """Return the route if the folder is a validator's of a parent chain."""
    return [Part([anchors])] if folder.node and is_parent_chain(folder.node.genesis) else []
