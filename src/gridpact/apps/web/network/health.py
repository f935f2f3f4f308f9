"""Client for a validator's `/health` endpoint, which lists voting and unreachable peers."""

from __future__ import annotations

from http.client import HTTPConnection, HTTPException
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.node.replica.settings import NODE

if TYPE_CHECKING:
    from pathlib import Path

WAITS_S = 1.0


class Health(NamedTuple):
    """A validator's view of its peers."""

    voters: list[str]
    away: frozenset[str]
    """Voters that the validator cannot reach."""


class _Metrics(msgspec.Struct):
    """Address of the metrics endpoint, as configured in `node.json`."""

    metrics_host: str = "127.0.0.1"
    metrics_port: int = 0


class _HealthReport(msgspec.Struct):
    """Response of `/health`."""

    reason: str
    voters: list[str]


def ask_health(home: Path) -> Health | None:
    """Query a validator; return None if it has no metrics endpoint or does not respond."""
    try:
        where = msgspec.json.decode((home / NODE).read_bytes(), type=_Metrics)
        if not where.metrics_port:
            return None
        connection = HTTPConnection(where.metrics_host, where.metrics_port, timeout=WAITS_S)
        try:
            connection.request("GET", "/health")
            report = msgspec.json.decode(connection.getresponse().read(), type=_HealthReport)
        finally:
            connection.close()
    except (OSError, HTTPException, msgspec.MsgspecError):
        return None
    # The reason also contains network addresses, which must not be published.
    named = {part.partition(" at ")[0] for part in report.reason.split("; ")}
    return Health(report.voters, frozenset(named & set(report.voters)))
