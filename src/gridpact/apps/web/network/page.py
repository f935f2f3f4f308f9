"""The public page of the ledger, which a community on one computer calls "Records"."""

from typing import Any

from litestar import Response, get
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.data.validators import label_validator, rank_validator
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import (
    RequestContext,
    WebRequest,
    get_context,
    only,
)
from gridpact.apps.web.network import audit, records
from gridpact.apps.web.network.contents import summarize_block
from gridpact.apps.web.network.readings import read_reading_days
from gridpact.apps.web.network.scene import NARROW, WIDE, draw_scene
from gridpact.apps.web.network.status import NodeReport, ask_node, read_status
from gridpact.apps.web.network.stories import list_stories
from gridpact.community.views.governance.anchoring import (
    AnchorStatus,
    compare_with_anchors,
    read_contact,
)
from gridpact.community.views.governance.elections import read_election
from gridpact.ledger.anchoring.communities import is_parent_chain
from gridpact.ledger.rules.terms import is_real_market, only_shares


@get("/network")
async def show_ledger(request: WebRequest) -> Response[Any]:
    """Show the validators, the latest blocks in words, the readings and the anchor."""
    return await sync_to_thread(_render_ledger, request, await ask_node(request))


@get(audit.PATH, guards=[only(*audit.AUDITORS)])
async def show_audit(request: WebRequest) -> Response[Any]:
    """Show the audit, which on one computer is a part of the page "Records"."""
    folder = get_context(request).folder
    if await sync_to_thread(lambda: folder.has_validators):
        return await sync_to_thread(audit.render_audit, request)
    await sync_to_thread(folder.audits.wait, audit.WAIT_S)
    is_running = folder.audits.is_running
    response = await sync_to_thread(_render_ledger, request, await ask_node(request))
    if is_running:  # The refresh shows the result also in a browser without script.
        response.headers["refresh"] = "2"
    return response


def _render_ledger(request: WebRequest, node: NodeReport) -> Response[Any]:
    context = get_context(request)
    folder, zone = context.folder, context.now.tzinfo
    audit.start_audit_if_due(context.site)
    shows_everything, anchor = folder.history.shows_everything, _read_anchor(context)
    anchored_height = anchor.latest.height if anchor and anchor.latest else 0
    with folder.read_ledger() as view:
        status, election = read_status(request, view, node), read_election(view)
        blocks = list_stories(view, context, shows_everything=shows_everything)
        # Bills are proved under the last block that has transactions.
        latest_filled = summarize_block(view.store, (view.store.last_filled() or (0,))[0], zone)
        anchored_block = summarize_block(view.store, anchored_height, zone)
        time_s = view.store.record(status["height"]).time_s if status["height"] else 0
        is_parent = is_parent_chain(view.genesis)
        is_sharing = only_shares(view, view.genesis.markets[0].market)
        has_days = folder.community or is_real_market(view, view.genesis.markets[0].market)
        readings = read_reading_days(view, context.today) if has_days and not is_parent else None
    validators = status["validators"]
    labels = [context.translator.render(member.label) for member in validators.members]
    may_see_small_groups = status["is_auditor"] or folder.is_demo
    has_codes = context.account is not None and not folder.has_validators
    return render(
        request,
        "network/ledger.html",
        **status,
        scenes=[draw_scene(validators, labels, canvas) for canvas in (WIDE, NARROW)],
        label_validator=label_validator,
        voter_names=sorted((member.name for member in validators.members), key=rank_validator),
        is_parent=is_parent,
        only_shares=is_sharing,
        blocks=blocks,
        latest_filled=latest_filled,
        block_age_s=max(0, int(context.now.timestamp()) - time_s) if time_s else None,
        election=election,
        shows_figures=may_see_small_groups or not (election and election.has_small_group),
        readings=readings,
        anchor=anchor,
        anchored_block=anchored_block,
        codes=records.list_check_codes(context.community.read()) if has_codes else None,
    )


def _read_anchor(context: RequestContext) -> AnchorStatus | None:
    """Compare the ledger with the parent chain's latest answer; None without a parent chain."""
    folder = context.folder
    address = folder.community.read().office.settings.parent if folder.community else ""
    return (
        compare_with_anchors(folder.path, read_contact(folder.path, address)) if address else None
    )
