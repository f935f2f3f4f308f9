"""Detection that this process is a second copy of a validator.

The peers dial the original's address, so a copy gets none of their messages, and cannot hear from
their guards that it is one. It only sees the original take over its connections again and again.
"""

from collections import Counter
from collections.abc import Callable

from gridpact.core.log import get_logger
from gridpact.node.p2p.counts import Counts

REPLACEMENTS_MIN = 2
"""An original that has just started may lose one connection before the peer has dialled it."""
_REMEDY = (
    "stop this process, and start its folder only after the original has stopped for good; two "
    "copies may sign conflicting blocks. See `gridpact manual runbook`"
)

_log = get_logger(__name__)


class Replacements:
    """Counts the lost connections to peers that do not dial this process."""

    def __init__(self, name: str, counts: Counts) -> None:
        self._name, self._counts = name, counts
        self._by_peer: Counter[str] = Counter()
        self.count_faults: Callable[[int], int] = lambda peers: peers // 3
        """Returns how many of so many peers may be Byzantine; an engine may tolerate more."""

    def note_replacement(self, peer: str, peer_count: int) -> None:
        """Note a peer's report that another process has connected under this one's name."""
        self._by_peer[peer] += 1
        peers = sorted(name for name, count in self._by_peer.items() if count >= REPLACEMENTS_MIN)
        # A report is no proof, so it takes more peers than may be faulty.
        if len(peers) > self.count_faults(peer_count) and not self._counts.is_second_copy:
            self._counts.is_second_copy = True
            _log.error(
                "this process is a second copy of a running validator",
                validator=self._name,
                reported_by=", ".join(peers),
                remedy=_REMEDY,
            )

    def note_inbound(self, peer: str) -> None:
        """Note that a peer has dialled this process, which therefore has the known address."""
        del self._by_peer[peer]
        self._counts.is_second_copy = False
