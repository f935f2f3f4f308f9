"""The ledger's technical page, and the routes of its section."""

from datetime import datetime, tzinfo
from typing import Any, NamedTuple

from litestar import Response, get
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.network import approvals, audit, lookup, page, proposals
from gridpact.apps.web.network.contents import list_blocks
from gridpact.apps.web.network.status import NodeReport, ask_node, read_status
from gridpact.ledger.rules.seats import get_seats
from gridpact.operations.erasures import list_outstanding, read_requests
from gridpact.operations.governance import list_market_runners
from gridpact.operations.view import StoreView

LATEST_BLOCKS = 8
LATEST_ERASURES = 3


@get("/network/details")
async def show_details(request: WebRequest) -> Response[Any]:
    """Show the validators' roles, the latest blocks' hashes, the last audit and erasures."""
    return await sync_to_thread(_render_details, request, await ask_node(request))


def _render_details(request: WebRequest, node: NodeReport) -> Response[Any]:
    context = get_context(request)
    zone = context.now.tzinfo
    with context.folder.read_ledger() as view:
        status = read_status(request, view, node)
        blocks = list_blocks(view.store, status["height"], LATEST_BLOCKS, zone)
        runners, joining = list_market_runners(view), get_seats(view.genesis, view).joining
        erasures = _list_erasures(view, zone) if status["is_auditor"] else []
    return render(
        request,
        "network/details.html",
        **status,
        blocks=blocks,
        joining=joining,
        runners=runners,
        erasures=erasures,
    )


class _Erasure(NamedTuple):
    member: str
    requested: datetime
    confirmed: list[str]
    outstanding: list[str]
    former: list[str]
    """Removed validators that have not confirmed, and that receive no request."""


def _list_erasures(view: StoreView, zone: tzinfo | None) -> list[_Erasure]:
    """Return the recent and the unfinished erasures, the latest first."""
    former = [seat.name for seat in get_seats(view.genesis, view).former]
    rows = [
        _Erasure(
            member,
            datetime.fromtimestamp(item.requested_s, zone),
            item.confirmed,
            list_outstanding(view, item),
            [name for name in former if name not in item.confirmed],
        )
        for member, item in sorted(read_requests(view).items(), key=lambda pair: -pair[1].height)
    ]
    return [row for index, row in enumerate(rows) if index < LATEST_ERASURES or row.outstanding]


NETWORK = Part(
    [
        page.show_ledger,
        show_details,
        lookup.show_blocks,
        lookup.show_block,
        lookup.show_transaction,
        lookup.search,
        proposals.show_proposals,
        proposals.show_form,
        proposals.propose,
        proposals.vote,
        approvals.show_approvals,
        approvals.answer,
        page.show_audit,
        audit.show_audit_details,
        audit.start_audit,
        audit.download_ledger,
    ],
    audit.schedule_audits,
)
