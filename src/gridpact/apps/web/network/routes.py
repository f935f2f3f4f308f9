"""The network page, and the routes of its section."""

from __future__ import annotations

from datetime import datetime, tzinfo
from typing import Any, NamedTuple

from litestar import Response, get
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.health import read_conditions
from gridpact.apps.web.network import approvals, audit, lookup, proposals, records
from gridpact.apps.web.network.contents import list_blocks, summarize_block
from gridpact.apps.web.network.validators import read_validators
from gridpact.apps.web.rendering import render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.apps.web.site import Part
from gridpact.community.views.approvals import list_waiting_approvals
from gridpact.community.views.elections import read_election
from gridpact.community.views.proposals import summarize_proposals
from gridpact.consensus.engines import ENGINES
from gridpact.ledger.rules.elections import FIXED
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.duty_key import has_duties
from gridpact.node.rpc.messages import PeerStatus
from gridpact.operations.erasures import list_outstanding, read_requests
from gridpact.operations.governance import list_market_runners
from gridpact.operations.separation import find_exposure
from gridpact.operations.view import StoreView

DETAILS = "/network/details"
"""The technical page, also for a community on one computer."""
LATEST_BLOCKS = 8
LATEST_ERASURES = 3


@get(["/network", DETAILS])
async def show_network(request: WebRequest) -> Response[Any]:
    """Show the validators, the latest blocks, the last audit and overdue work."""
    node = get_context(request).folder.node
    peers = None if node is None else await node.engine.read_peers()
    return await sync_to_thread(_render_network, request, peers)


def _render_network(request: WebRequest, peers: PeerStatus | None) -> Response[Any]:
    context = get_context(request)
    folder, zone = context.folder, context.now.tzinfo
    is_auditor = context.role in audit.AUDITORS
    if not folder.has_validators and context.path != DETAILS:
        is_stopped = has_duties(folder.path) and not (peers and peers.is_well)
        return records.render_records(request, is_auditor=is_auditor, is_stopped=is_stopped)
    conditions = read_conditions(folder.path)
    non_voters = [name for condition in conditions for name in condition.validators]
    with folder.read_ledger() as view:
        height, validators = view.store.height(), read_validators(view, peers, non_voters)
        blocks = list_blocks(view.store, height, LATEST_BLOCKS, zone)
        # Bills are proved under the last block that has transactions.
        latest_filled = summarize_block(view.store, (view.store.last_filled() or (0,))[0], zone)
        summaries, voter = summarize_proposals(view), proposals.find_voter(request, view)
        runners, exposure = list_market_runners(view), find_exposure(view)
        requests = list_waiting_approvals(view) if is_auditor else []
        joining, erasures = get_seats(view.genesis, view).joining, _list_erasures(view, zone)
        election, is_fixed = read_election(view), view.genesis.voting == FIXED
    engine = ENGINES[validators.engine]
    is_replicated = engine.network
    return render(
        request,
        "network/index.html",
        height=height,
        blocks=blocks,
        latest_filled=latest_filled,
        validators=validators,
        election=election,
        shows_figures=is_auditor or not (election and election.has_small_group),
        ignores_scores=is_fixed and engine.named_after_scores,
        peers=peers,
        conditions=conditions if is_auditor else [],
        has_error=any(condition.level == "error" for condition in conditions),
        is_replicated=is_replicated,
        needs_node=is_replicated or has_duties(folder.path),
        is_auditor=is_auditor,
        audited_at=records.get_audit_time(context),
        overdue=records.list_overdue_work(context) if is_auditor else None,
        proposals=summaries,
        voter=voter,
        requests=requests,
        joining=joining,
        runners=runners,
        exposure=exposure if is_auditor else None,
        erasures=erasures if is_auditor else [],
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
        show_network,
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
        audit.show_audit,
        audit.show_audit_details,
        audit.start_audit,
        audit.download_ledger,
    ]
)
