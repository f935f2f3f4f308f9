"""Checks of a validator's own addresses, and of the connections to and from its peers."""

import asyncio
import errno
import socket
from collections.abc import Iterable, Iterator, Mapping

from gridpact.consensus.engines import ENGINES
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.node.health.gauges import compute_blocks_behind
from gridpact.node.health.metrics import Condition
from gridpact.node.membership.quorum import has_quorum
from gridpact.node.p2p import Member
from gridpact.node.p2p.identity import client_context
from gridpact.node.p2p.probe import TIMEOUT_S, Probe, ProbeOutcome, probe
from gridpact.node.p2p.sockets import describe_failure
from gridpact.operations.doctor.facts import Endpoint, LedgerFacts, ValidatorFacts
from gridpact.operations.doctor.findings import Finding

_PROBLEMS = {
    ProbeOutcome.UNREACHABLE: (
        "cannot be reached: {detail}",
        (
            "Ask its administrator to start it and to open the port. If it has moved, put its new "
            "address into node.json, under addresses. If it is lost for good, replace it; see "
            "`gridpact manual validators`."
        ),
    ),
    ProbeOutcome.NO_VALIDATOR: (
        "accepts connections, but does not answer like a validator: {detail}",
        "Ask its administrator whether it hangs, or whether another program has the port.",
    ),
    ProbeOutcome.WRONG_CERTIFICATE: (
        "shows a certificate that is not its own, so this validator refuses it",
        "Ask its administrator for the address. A validator with new keys must be admitted again.",
    ),
    ProbeOutcome.REFUSED: (
        "refuses the certificate of this validator",
        (
            "Get this validator admitted with `gridpact validator proposal new --admit`, or on a "
            "chain without proposals with `gridpact validator admit`. If it was, the peer must "
            "catch up."
        ),
    ),
    ProbeOutcome.REMOVED: (
        "refuses this validator, because it was removed from the network",
        "To return, apply under a new name with `gridpact community candidate`.",
    ),
}
"""The message and the remedy for each outcome without a usable connection."""


def probe_peers(validator: ValidatorFacts) -> dict[str, Probe]:
    """Probe all peers at once; raise InputError if the validator's TLS key is unusable."""
    context = client_context(validator.own, validator.link_key, validator.peers)
    chain, name = genesis_hash(validator.genesis), validator.own.name

    async def probe_all() -> list[Probe]:
        return await asyncio.gather(
            *(probe(peer, context, chain, name) for peer in validator.peers)
        )

    return dict(zip((peer.name for peer in validator.peers), asyncio.run(probe_all()), strict=True))


def check_listeners(validator: ValidatorFacts, *, is_running: bool) -> Iterator[Finding]:
    """Check that a stopped validator could listen, and that a running one does."""
    for endpoint in validator.listeners:
        address = f"The address for {endpoint.name}, {endpoint.host}:{endpoint.port},"
        error = _try_binding(endpoint)
        if error is not None and error.errno != errno.EADDRINUSE:
            message = f"{address} cannot be used here: {describe_failure(error)}."
            remedy = "Give an address of this machine in node.json."
            yield Finding("own-address", "error", message, remedy)
        elif error is not None and not is_running:
            remedy = f"Stop that program; `ss -ltnp sport = {endpoint.port}` names it."
            yield Finding(
                "own-address", "error", f"{address} is in use by another program.", remedy
            )
        elif error is None and is_running:
            remedy = "Restart the node if its settings have changed, or read its log."
            yield Finding("own-address", "warning", f"{address} has no listener.", remedy)
        else:
            yield Finding("own-address", "ok", f"{address} is {'open' if is_running else 'free'}.")


def _try_binding(endpoint: Endpoint) -> OSError | None:
    try:
        family, *_, address = socket.getaddrinfo(
            endpoint.host, endpoint.port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
        )[0]
        # It never listens, so it takes the port from nobody and accepts no connection.
        with socket.socket(family) as trial:
            trial.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            trial.bind(address)
    except OSError as error:
        return error
    return None


def check_peers(
    validator: ValidatorFacts,
    ledger: LedgerFacts | None,
    probes: Mapping[str, Probe],
    conditions: Iterable[Condition],
    *,
    is_running: bool,
) -> Iterator[Finding]:
    """Report each peer, and whether the usable ones form a quorum with this validator."""
    own = validator.own.name
    is_silent = any(c.name in {"silent", "retired-key"} or own in c.validators for c in conditions)
    usable = set() if is_silent else {own}
    for peer in validator.peers:
        finding = _rate_peer(validator, peer, probes[peer.name], is_running=is_running)
        if finding.level != "error":
            usable.add(peer.name)
        yield finding
    yield from map(_check_cometbft_peer, validator.cometbft_peers)
    if ledger is None:
        return
    if ENGINES[validator.engine].weighted:  # the other engines choose their voters themselves
        count = f"{len(usable & ledger.weights.keys())} of {len(ledger.weights)} voters"
        message = f"{count} can work together{'' if is_running else ' once this one runs'}"
        if has_quorum(validator.engine, ledger.weights, usable):
            yield Finding("quorum", "ok", f"{message}, which is a quorum.")
        else:
            remedy = "Repair the problems above; until then this validator commits nothing."
            yield Finding("quorum", "error", f"{message}, which is not a quorum.", remedy)


def check_height(height: int, probes: Mapping[str, Probe]) -> Iterator[Finding]:
    """Compare a running validator's height, read after the probes, with that of its peers."""
    statuses = [result.received for result in probes.values() if result.received is not None]
    # Validators commit the same block a moment apart.
    if (behind := compute_blocks_behind(height, statuses)) > 1:
        message = f"The ledger is at block {height}, which is {behind} behind the peers."
        remedy = "Check again in a minute. If the gap has not shrunk, read the node's log."
        yield Finding("height", "warning", message, remedy)


def _rate_peer(
    validator: ValidatorFacts, peer: Member, result: Probe, *, is_running: bool
) -> Finding:
    subject, hello = f"{peer.name} at {peer.host}:{peer.port}", result.hello
    if result.outcome in _PROBLEMS or hello is None:
        problem, remedy = _PROBLEMS[result.outcome]
    elif hello.chain != (chain := genesis_hash(validator.genesis)):
        problem = f"runs the chain {hello.chain.hex()[:16]}, not {chain.hex()[:16]}"
        remedy = "Both must be started from the same genesis.json."
        if (result.received and result.received.status.ending) or validator.genesis.succession:
            remedy = (
                "After a move by proposal, the node that is behind follows by itself once it runs. "
                "Otherwise both must be started from the same genesis.json."
            )
    elif hello.version != validator.link_version:
        problem = f"speaks protocol version {hello.version}, not {validator.link_version}"
        remedy = "Install the same gridpact on both, and check that both use the same engine."
    elif is_running and result.received and (reason := result.received.status.dial_error):
        reason = "".join(filter(str.isprintable, reason[:200]))  # the peer wrote it
        message = f"{subject} answers, but cannot connect to this validator at {reason}."
        remedy = (
            "Open this port in the firewall, or give the peer's administrator the right address."
        )
        return Finding("inbound", "error", message, remedy)
    elif result.received and result.received.status.is_silent:
        problem = "answers, but cannot vote"
        remedy = "Ask its administrator to run `gridpact validator doctor`, which gives the reason."
    else:
        return Finding("peer", "ok", f"{subject} accepts this validator.")
    return Finding("peer", "error", f"{subject} {problem.format(detail=result.detail)}.", remedy)


def _check_cometbft_peer(peer: Endpoint) -> Finding:
    subject = f"The CometBFT of {peer.name} at {peer.host}:{peer.port}"
    try:
        socket.create_connection((peer.host, peer.port), TIMEOUT_S).close()
    except (OSError, UnicodeError) as error:
        message = f"{subject} cannot be reached: {describe_failure(error)}."
        return Finding("cometbft-peer", "error", message, _PROBLEMS[ProbeOutcome.UNREACHABLE][1])
    return Finding("cometbft-peer", "ok", f"{subject} accepts connections.")
