"""Ask a validator at `/health` who decides and who is away."""

from __future__ import annotations

from http.client import HTTPConnection, HTTPException
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.node.replica.settings import NODE

if TYPE_CHECKING:
    from pathlib import Path

WAITS_S = 1.0


class Health(NamedTuple):
    """What a validator knows of the others."""

    voters: list[str]
    away: frozenset[str]
    """Of the voters, those that it does not reach."""


class _Metrics(msgspec.Struct):
    """Where `node.json` says that figures are served."""

    metrics_host: str = "127.0.0.1"
    metrics_port: int = 0


class _Said(msgspec.Struct):
    """What `/health` answers."""

    reason: str
    voters: list[str]


def ask_health(home: Path) -> Health | None:
    """Ask a validator; None when it serves no figures, or does not answer."""
    try:
        where = msgspec.json.decode((home / NODE).read_bytes(), type=_Metrics)
        if not where.metrics_port:
            return None
        connection = HTTPConnection(where.metrics_host, where.metrics_port, timeout=WAITS_S)
        try:
            connection.request("GET", "/health")
            said = msgspec.json.decode(connection.getresponse().read(), type=_Said)
        finally:
            connection.close()
    except (OSError, HTTPException, msgspec.MsgspecError):
        return None
    # The reason has addresses too, which are nobody else's business.
    named = {part.partition(" at ")[0] for part in said.reason.split("; ")}
    return Health(said.voters, frozenset(named & set(said.voters)))
