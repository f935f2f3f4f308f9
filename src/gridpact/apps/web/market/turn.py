"""The delegates of [WANG24], and the one whose turn it is to propose a block."""

from typing import NamedTuple

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.health import read_health
from gridpact.community.views.governance.elections import ElectionReport, read_election
from gridpact.node.rpc.messages import PeerStatus


class Turn(NamedTuple):
    """The proposer as the node sees it now, and the election that chose the delegates."""

    proposer: str
    """Empty while the node does not answer."""
    banned: list[str]
    election: ElectionReport | None
    height: int
    """Height of the next block."""


def read_turn(folder: MarketFolder, peers: PeerStatus | None) -> Turn:
    """Combine the ledger's latest election with the node's report; None if it gave none."""
    state = read_health(folder.path)[0] if peers else None
    banned = [name for name, _ in state.bans] if state else []
    proposer = peers.leader if peers else ""
    with folder.read_ledger() as view:
        return Turn(proposer, banned, read_election(view), view.store.height() + 1)
