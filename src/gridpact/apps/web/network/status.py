"""The ledger's state and its open problems, which the public and the technical page share."""

from typing import Any, Literal, NamedTuple

from litestar.concurrency import sync_to_thread

from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.health import read_health
from gridpact.apps.web.network.audit import AUDITORS
from gridpact.apps.web.network.proposals import find_voter
from gridpact.apps.web.network.records import list_overdue_work, read_last_audit
from gridpact.apps.web.network.validators import ValidatorSet, read_validators
from gridpact.community.governance.summaries import summarize_proposals
from gridpact.community.payments.approval_summaries import list_waiting_approvals
from gridpact.consensus.engines import ENGINES
from gridpact.ledger.scores.elections import FIXED
from gridpact.node.duty_key import has_duties
from gridpact.node.health.metrics import Condition
from gridpact.node.health.office_conditions import check_readings
from gridpact.node.health.stored_state import StoredState
from gridpact.node.rpc.messages import NodeState, PeerStatus
from gridpact.operations.separation import find_exposure
from gridpact.operations.view import StoreView

LedgerState = Literal["well", "degraded", "waiting", "stopped"]


class NodeReport(NamedTuple):
    """The answers of the node beside this server; None where it gave none."""

    peers: PeerStatus | None
    state: NodeState | None
    conditions: list[Condition]


async def ask_node(request: WebRequest) -> NodeReport:
    """Ask the node for facts that it knows without a quorum."""
    folder = get_context(request).folder
    state, conditions = await sync_to_thread(read_health, folder.path)
    # A node that hangs is not waited for a second time.
    if folder.node is None or any(condition.name == "stopped" for condition in conditions):
        return NodeReport(None, state, conditions)
    return NodeReport(await folder.node.engine.read_peers(), state, conditions)


def read_status(request: WebRequest, view: StoreView, node: NodeReport) -> dict[str, Any]:
    """Return the template variables of both pages, without those that the user may not see."""
    context = get_context(request)
    is_auditor = context.role in AUDITORS
    validators = read_validators(view, node.peers, node.state)
    needs_node = validators.is_replicated or has_duties(context.folder.path)
    is_fixed = view.genesis.voting == FIXED
    overdue = list_overdue_work(context)
    return {
        "height": view.store.height(),
        "validators": validators,
        "needs_node": needs_node,
        "ledger_state": _find_state(validators, node) if needs_node else "well",
        # These two decide the verdict, which is the same for everybody. They name nobody.
        "is_disputed": bool(list(check_readings(StoredState(view.store)))),
        "needs_attention": bool(node.conditions or overdue),
        "ignores_scores": is_fixed and ENGINES[validators.engine].named_after_scores,
        "is_auditor": is_auditor,
        **read_last_audit(context),
        "proposals": summarize_proposals(view),
        "voter": find_voter(request, view),
        "conditions": node.conditions if is_auditor else [],
        "exposure": find_exposure(view) if is_auditor else None,
        "requests": list_waiting_approvals(view) if is_auditor else [],
        "overdue": overdue if is_auditor else None,
    }


def _find_state(validators: ValidatorSet, node: NodeReport) -> LedgerState:
    if node.peers is None:
        return "stopped"
    if not node.peers.is_well or any(condition.level == "error" for condition in node.conditions):
        return "waiting"
    if not validators.is_replicated:
        return "well"
    if not validators.has_quorum():
        return "waiting"
    is_complete = all(member.state == "online" for member in validators.members)
    has_double_signer = any(ban.is_double_signer for ban in validators.bans)
    return "well" if is_complete and not has_double_signer else "degraded"
