"""`/health` of a trading community: overdue work and conditions, for monitoring systems."""

from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get

from gridpact.apps.web.framework.site import Part
from gridpact.node.health.conditions import Monitor
from gridpact.node.health.metrics import Condition
from gridpact.node.health.pending_decisions import read_pending_kinds
from gridpact.node.membership.settings import NODE
from gridpact.node.rpc.messages import NodeState
from gridpact.node.rpc.node_state import request_node_state

if TYPE_CHECKING:
    from gridpact.operations.service import NodeService

_ESSENTIAL = ("operator", "price authority")
"""Roles whose overdue work stops the market."""

_get_monitor = lru_cache(maxsize=8)(Monitor)


def read_health(folder: Path) -> tuple[NodeState | None, list[Condition]]:
    """Return the state and the conditions of the validator beside this server, if there is one."""
    if not (folder / NODE).is_file():
        return None, []
    node = request_node_state(folder)
    return node, _get_monitor(folder).list_conditions(node)


@get("/health", sync_to_thread=True)
def report_health(request: Request[Any, Any, Any]) -> Response[dict[str, Any]]:
    """List the overdue work and, without their texts, a validator's conditions.

    With `?strict`, a decision that waits for this validator is a failure too.
    """
    service: NodeService = request.app.state.node_service
    overdue, conditions = service.list_overdue(), read_health(service.folder)[1]
    is_well = all(item["responsible"] not in _ESSENTIAL for item in overdue)
    is_well &= all(item.level != "error" for item in conditions)
    facts: dict[str, Any] = {"ok": is_well, "overdue": overdue}
    if (service.folder / NODE).is_file():
        facts["conditions"] = [item.to_summary() for item in conditions]
    if "strict" in request.query_params:
        facts["pending"] = read_pending_kinds(service.folder)
        facts["ok"] = is_well and not facts["pending"]
    return Response(facts, status_code=200 if facts["ok"] else 503)


def health_route(service: NodeService) -> Part:
    """Return the route, whose status is 503 on an error or while an essential role is overdue."""
    return Part([report_health], state={"node_service": service})
