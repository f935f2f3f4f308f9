"""Admission to CometBFT's peer-to-peer port, by the node IDs of the ledger's seats.

CometBFT asks once for each new connection, after the peer has proved its ID. It cannot be told to
disconnect a peer, so only a restart gets rid of one that has lost its seat.
"""

from gridpact.core.log import get_logger
from gridpact.node.cometbft.messages import ResponseQuery

FILTER = "/p2p/filter/"
"""Prefix of the ABCI queries with which CometBFT asks about an address or a node ID."""
NO_SEAT = 5
"""Error code of a query about a node that may not connect."""
LOGGED_MAX = 32
"""Number of refused nodes that are logged, each once, so that strangers cannot flood the log."""

_log = get_logger(__name__)


class PeerFilter:
    """Decides which nodes may connect, and remembers which ones did."""

    def __init__(self) -> None:
        self.seated: set[str] = set()
        """Node IDs of the validators with a seat."""
        self.leaving: set[str] = set()
        """Node IDs of removed validators whose vote CometBFT may still need for one block."""
        self.admitted: set[str] = set()
        """Node IDs that have been let in since CometBFT started."""
        self._logged: set[str] = set()

    @property
    def has_outsider(self) -> bool:
        """Whether a node without a seat may be connected."""
        return not self.admitted <= self.seated

    def answer(self, path: str) -> ResponseQuery:
        """Answer a query about a connecting peer."""
        kind, _, value = path.removeprefix(FILTER).partition("/")
        if kind == "addr":  # a validator may connect from any address
            return ResponseQuery()
        if value not in self.seated | self.leaving:
            if value not in self._logged and len(self._logged) < LOGGED_MAX:
                self._logged.add(value)
                _log.warning("CometBFT peer refused", node=value, reason="it has no seat")
            return ResponseQuery(code=NO_SEAT, log=f"node {value} has no seat on this ledger")
        self.admitted.add(value)
        return ResponseQuery()
