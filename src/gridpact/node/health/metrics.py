"""A node's HTTP endpoints for monitoring: /metrics for Prometheus, and /health.

A separate thread serves them at a configurable address. It changes nothing in the node.
"""

import json
import socket
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from select import select
from socketserver import ThreadingMixIn
from typing import TYPE_CHECKING, Any, Literal, NamedTuple
from urllib.parse import parse_qs
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer, make_server

from gridpact.core.errors import StoreError
from gridpact.core.text.translation import Message
from gridpact.node.p2p import Counts as LinkCounts
from gridpact.node.rpc import NodeStatus
from gridpact.node.rpc.messages import NodeState

if TYPE_CHECKING:
    from prometheus_client.core import Metric

REQUEST_WAITS_S = 5.0
"""Timeout for reading a client's request."""

ERASURE = "confirm an erasure"
"""Overdue work that is counted separately, because it may wait for a validator that is down."""
GAUGES = {
    "has_quorum": "Whether it is connected to enough voting validators to commit a block.",
    "condition": "Is 1 for each current condition that needs a person.",
    "peer_connected": "Whether it has a connection to this peer.",
    "peer_silent": "Whether this connected peer reports that it cannot vote.",
    "blocks_behind": "Blocks by which the median of its peers is ahead.",
    "clock_offset_seconds": "Its clock minus the median of its peers' clocks.",
    "disk_free_bytes": "Free space on the disk of its ledger.",
    "overdue_work": "Overdue work, by who is responsible.",
    "unconfirmed_erasures": "Erasures without a confirmation, by the validator that owes it.",
    "proposals_awaiting_vote": "Open proposals on which it has not voted.",
    "rules_supported": "The newest rules version that its software can execute.",
    "rules_proposed": "The newest rules version in an open proposal, or 0.",
}
"""Help texts of the gauges, by name without the prefix."""

Labels = tuple[tuple[str, str], ...]
Counts = Mapping[tuple[str, Labels], float]
"""Monotonic counters, by name and labels."""
Address = tuple[str, int]
OverdueWork = Callable[[], Sequence[Mapping[str, object]]]
"""Returns the market's overdue work as JSON objects."""
ERRORS = ("stopped", "no-quorum", "silent", "retired-key", "behind", "stalled", "not-ready")
"""The conditions in which a validator cannot get a transaction committed."""


class Condition(NamedTuple):
    """A problem with its remedy. Neither names a member, an amount or a path."""

    name: str
    """A name that is stable for scripts and alert rules."""
    message: Message
    remedy: Message
    detail: str = ""
    """Text of an error, which may name files and is therefore only for `validator doctor`."""
    validators: tuple[str, ...] = ()
    """The validators that cannot vote, for the condition `non-voting`."""

    def to_summary(self) -> dict[str, object]:
        """Return the JSON object without the texts."""
        names = {"validators": list(self.validators)} if self.validators else {}
        return {"name": self.name, "level": self.level, **names}

    @property
    def level(self) -> Literal["warning", "error"]:
        """The severity."""
        return "error" if self.name in ERRORS else "warning"


ListConditions = Callable[[NodeState], Sequence[Condition]]


@dataclass(frozen=True, slots=True)
class Health:
    """Whether a node can serve."""

    is_well: bool
    reason: str
    """Description of any problems, including unreachable peers; empty if there are none."""
    voters: Sequence[str] = ()
    """The validators that vote on the next block, as far as this node knows."""
    has_quorum: bool = True


def verdict_counts(transactions: Counter[str]) -> dict[tuple[str, Labels], float]:
    """Return the counters of committed transactions, by verdict."""
    return {
        ("transactions", (("verdict", verdict),)): count
        for verdict, count in list(transactions.items())
    }


def link_counts(links: LinkCounts) -> dict[tuple[str, Labels], float]:
    """Return the counters of the peer connections."""
    counts: dict[tuple[str, Labels], float] = {}
    for direction, frames, size in (
        ("in", links.frames_in, links.bytes_in),
        ("out", links.frames_out, links.bytes_out),
    ):
        counts["link_frames", (("way", direction),)] = frames
        counts["link_bytes", (("way", direction),)] = size
    for cause, count in (("away", links.away), ("behind", links.behind)):
        counts["link_frames_dropped", (("reason", cause),)] = count
    for (peer, reason), count in list(links.refusals.items()):
        counts["link_refusals", (("peer", peer), ("reason", reason.value))] = count
    return counts


class Metrics:
    """The monitoring server of one node."""

    def __init__(
        self,
        status: Callable[[int], NodeStatus],
        counts: Callable[[], Counts],
        health: Callable[[], Health],
    ) -> None:
        """Prepare the server, which listens only after `start`."""
        self._status, self._counts, self._health = status, counts, health
        self.overdue: OverdueWork = list
        self.conditions: Callable[[], Sequence[Condition]] = list
        self.pending: Callable[[], list[str]] = list
        """Returns the kinds of the decisions that wait for this validator."""
        self.gauges: Callable[[], Counts] = dict
        """Returns values for `GAUGES`."""
        self._stop: socket.socket | None = None
        """Closing this socket ends the server's thread."""
        self._thread: threading.Thread | None = None

    def start(self, host: str, port: int) -> None:
        """Start serving in a background thread.

        Raises:
            StoreError: the address is not available.
        """
        from prometheus_client import CollectorRegistry, make_wsgi_app

        registry = CollectorRegistry()
        registry.register(_Collector(self._status, self._counts, self._read_gauges))
        metrics_app = make_wsgi_app(registry)

        def answer(environ: dict[str, Any], start: Callable[..., Any]) -> Iterable[bytes]:
            if environ.get("PATH_INFO") == "/health":
                query = parse_qs(environ.get("QUERY_STRING", ""), keep_blank_values=True)
                return self._answer_health(start, is_strict="strict" in query)
            if environ.get("PATH_INFO") == "/metrics":
                body: Iterable[bytes] = metrics_app(environ, start)
                return body
            start("404 Not Found", [("Content-Type", "text/plain")])
            return [b"/metrics or /health\n"]

        try:
            server = make_server(host, port, answer, _Server, _Quiet)
        except OSError as error:
            raise StoreError(
                f"{host}:{port}: cannot serve metrics: {error.strerror}; name an address that is "
                "free in GRIDPACT_METRICS, or in metrics_host and metrics_port of node.json"
            ) from error
        self._stop, stopped = socket.socketpair()
        self._thread = threading.Thread(
            target=_serve, args=(server, stopped), name="metrics", daemon=True
        )
        self._thread.start()

    def close(self) -> None:
        """Stop serving."""
        if self._stop is not None and self._thread is not None:
            self._stop.close()
            self._thread.join()
            self._stop = None

    def _read_gauges(self) -> Counts:
        overdue: Counter[tuple[str, Labels]] = Counter()
        for item in self.overdue():
            name = "unconfirmed_erasures" if item["what"] == ERASURE else "overdue_work"
            overdue[name, (("responsible", str(item["responsible"])),)] += 1
        gauges: dict[tuple[str, Labels], float] = {
            ("condition", (("name", condition.name),)): 1 for condition in self.conditions()
        }
        gauges["has_quorum", ()] = self._health().has_quorum
        return {**gauges, **self.gauges(), **overdue}

    def _answer_health(self, start: Callable[..., Any], *, is_strict: bool) -> Iterable[bytes]:
        health, status = self._health(), self._status(0)
        conditions = self.conditions()
        errors = [str(item.message) for item in conditions if item.level == "error"]
        pending = self.pending() if is_strict else []
        is_well = health.is_well and not errors and not pending
        reasons = [*errors, health.reason] if health.is_well else [health.reason]
        start(
            "200 OK" if is_well else "503 Service Unavailable",
            [("Content-Type", "application/json")],
        )
        facts = {
            "ok": is_well,
            "reason": " ".join(reasons).strip(),
            "name": status.name,
            "engine": status.engine,
            "height": status.height,
            "leader": status.leader,
            "term": status.term,
            "voters": list(health.voters),
            "overdue": self.overdue(),
            "conditions": [
                item.to_summary() | {"message": str(item.message), "remedy": str(item.remedy)}
                for item in conditions
            ],
        }
        if is_strict:
            facts["pending"] = pending
        return [json.dumps(facts).encode() + b"\n"]


def _serve(server: WSGIServer, stopped: socket.socket) -> None:
    """Serve until the other end of `stopped` closes; `serve_forever` would wake twice a second."""
    with server, stopped:
        server.timeout = 0
        while stopped not in select([server.socket, stopped], [], [])[0]:
            server.handle_request()


class _Collector:
    """Converts a node's status and counters into Prometheus metric families."""

    def __init__(
        self,
        status: Callable[[int], NodeStatus],
        counts: Callable[[], Counts],
        gauges: Callable[[], Counts],
    ) -> None:
        self._status, self._counts, self._gauges = status, counts, gauges

    def collect(self) -> Iterable[Metric]:
        """Return all families; the registry calls it at each request."""
        from prometheus_client.core import (
            CounterMetricFamily,
            GaugeMetricFamily,
            InfoMetricFamily,
        )

        status = self._status(0)
        yield InfoMetricFamily(
            "gridpact_node",
            "Identity of this validator.",
            {"name": status.name, "engine": status.engine, "chain": status.genesis.hex()},
        )
        for name, words, value in (
            ("height", "Blocks in the ledger.", status.height),
            ("term", "Rises with each change of the leader; 0 where there is none.", status.term),
            ("leads", "Whether this validator leads.", status.leader == status.name),
            ("has_leader", "Whether it knows a leader.", bool(status.leader)),
            ("waiting", "Admitted transactions that have no receipt yet.", status.waiting),
        ):
            yield GaugeMetricFamily(f"gridpact_{name}", words, float(value))
        families: dict[str, CounterMetricFamily | GaugeMetricFamily] = {}
        for (name, labels), level in sorted(self._gauges().items()):
            if name not in families:
                keys = [label for label, _ in labels]
                families[name] = GaugeMetricFamily(f"gridpact_{name}", GAUGES[name], labels=keys)
            families[name].add_metric([text for _, text in labels], float(level))
        for (name, labels), count in sorted(self._counts().items()):
            if name not in families:
                words = name.replace("_", " ").capitalize() + "."
                keys = [label for label, _ in labels]
                families[name] = CounterMetricFamily(f"gridpact_{name}", words, labels=keys)
            families[name].add_metric([text for _, text in labels], count)
        yield from families.values()


class _Server(ThreadingMixIn, WSGIServer):
    daemon_threads = True


class _Quiet(WSGIRequestHandler):
    timeout = REQUEST_WAITS_S

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 - name from the base class
        """Suppress the access log, since monitoring systems poll constantly."""
