"""`/health` of a trading community: the overdue work, for monitoring systems."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get

from gridpact.apps.web.site import Part

if TYPE_CHECKING:
    from gridpact.operations.service import NodeService

_ESSENTIAL = ("operator", "price authority")
"""Roles whose overdue work stops the market."""


@get("/health", sync_to_thread=True)
def report_health(request: Request[Any, Any, Any]) -> Response[dict[str, Any]]:
    """List the overdue work."""
    service: NodeService = request.app.state.node_service
    overdue = service.list_overdue()
    is_well = all(item["responsible"] not in _ESSENTIAL for item in overdue)
    return Response({"ok": is_well, "overdue": overdue}, status_code=200 if is_well else 503)


def health_route(service: NodeService) -> Part:
    """Return the route, which responds with status 503 while an essential role is overdue."""
    return Part([report_health], state={"node_service": service})
