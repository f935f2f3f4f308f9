"""Keeps a validator's payload links and its CometBFT peers in step with the ledger's seats."""

import re
from collections.abc import Callable
from pathlib import Path

from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.cometbft.config import COMETBFT, join_address
from gridpact.node.cometbft.folders import NodeSettings
from gridpact.node.membership.roster import Peers, Roster
from gridpact.node.membership.settings import PORT_MAX, ReplicaMember, ReplicaSettings
from gridpact.node.p2p import Mesh

_NODE_ADDRESS = re.compile(r"[0-9a-f]{40}@([\w.-]+|\[[0-9a-fA-F:.]+\]):[1-9][0-9]{0,4}", re.ASCII)

_log = get_logger(__name__)


def open_roster(home: Path, settings: NodeSettings, genesis: Genesis) -> Roster:
    """Return the peers stored in a folder; raise InputError if its files are damaged."""
    members = [
        ReplicaMember(member.name, member.host, member.port, member.certificate, "")
        for member in (settings.member(), *settings.peers)
    ]
    shared = ReplicaSettings(
        COMETBFT, settings.name, members, 0, trace=False, addresses=settings.addresses
    )
    return Roster(home, shared, genesis)


def list_nodes(settings: NodeSettings, roster: Roster) -> dict[str, str]:
    """Return `ID@HOST:PORT` of the other validators' CometBFT nodes, by name."""
    details = {peer.name: (peer.node_id, peer.node_port - peer.port) for peer in settings.peers}
    for seat in roster.list_live():
        if seat.node_id:
            details[seat.name] = (seat.node_id, seat.node_port - seat.port)
    nodes = {}
    for member in roster.peers.live:
        # If `addresses` moves a validator to another port, its node's port moves with it.
        node_id, offset = details.get(member.name, ("", 0))
        address = f"{node_id}@{join_address(member.host, member.port + offset)}"
        # One malformed address in a seat would keep every CometBFT from starting.
        if _NODE_ADDRESS.fullmatch(address) and member.port + offset <= PORT_MAX:
            nodes[member.name] = address
    return nodes


class SeatFollower:
    """Connects to validators that were admitted, and disconnects those that were removed."""

    def __init__(
        self, settings: NodeSettings, roster: Roster, adapter: Adapter, mesh: Mesh
    ) -> None:
        self._settings, self._roster, self._adapter, self._mesh = settings, roster, adapter, mesh
        self._dialled: set[str] = set()
        """Names of the peers that CometBFT was started with."""
        self._dismissed_by: set[str] = set()

    def start(self, failed: Callable[[Exception], None]) -> None:
        """Start managing the running peer mesh; `failed` is called if this validator is removed."""

        def on_dismissal(peer: str) -> None:
            self._dismissed_by.add(peer)
            try:
                self._roster.check_dismissals(self._dismissed_by)
            except GridpactError as error:
                failed(error)

        self._mesh.dismissed = on_dismissal
        self._roster.changed = self._update_mesh
        self._update_mesh(self._roster.peers)
        self._roster.log_start()
        self.follow()

    def follow(self) -> None:
        """Adopt the ledger's seats after a block."""
        adapter = self._adapter
        application = adapter.application
        # A removed validator stays for the one block that CometBFT decides with the old weights.
        voters = () if adapter.is_in_transition else dict(application.engine_state.validators)
        self._roster.follow(application, voters)
        removed = {seat.name for seat in adapter.seats.former}
        ids = {
            name: address.partition("@")[0]
            for name, address in list_nodes(self._settings, self._roster).items()
        }
        adapter.peer_filter.seated = {ids[name] for name in ids.keys() - removed}
        adapter.peer_filter.leaving = {ids[name] for name in ids.keys() & removed}

    @property
    def needs_restart(self) -> bool:
        """Whether CometBFT may be connected to a removed validator, or must dial a new one."""
        peer_filter = self._adapter.peer_filter
        if peer_filter.admitted - peer_filter.seated - peer_filter.leaving:
            return True
        # Of two validators the later one dials, so an admission restarts none of the others.
        nodes = list_nodes(self._settings, self._roster)
        for seat in self._roster.list_live():
            if seat.name == self._settings.name:
                break
            if seat.name in nodes and seat.name not in self._dialled:
                return True
        return False

    def list_linked(self) -> list[str]:
        """Return the node IDs of the peers to which a payload link is open."""
        nodes, reached = list_nodes(self._settings, self._roster), self._mesh.counts.reached
        return [nodes[name].partition("@")[0] for name in nodes.keys() & reached]

    def prepare_start(self) -> dict[str, str]:
        """Return the peer-to-peer settings for a CometBFT that is about to start."""
        nodes, own = list_nodes(self._settings, self._roster), self._settings.listening
        self._dialled = set(nodes)
        self._adapter.peer_filter.admitted.clear()
        return {
            "p2p.laddr": f"tcp://{join_address(own.host, own.node_port)}",
            "p2p.persistent_peers": ",".join(nodes.values()),
        }

    def _update_mesh(self, peers: Peers) -> None:
        for name in set(self._mesh.peers) - {member.name for member in peers.live}:
            self._mesh.drop(name)
        added = [member for member in peers.live if member.name not in self._mesh.peers]
        for change, members in ((self._mesh.meet, added), (self._mesh.dismiss, peers.former)):
            for member in members:
                try:
                    change(member)
                except GridpactError as error:  # a seat's bad certificate must not stop the chain
                    _log.warning("peer is ignored", peer=member.name, reason=str(error))
