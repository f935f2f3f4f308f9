"""Makes CometBFT dial its peers again after a long network outage.

CometBFT retries a lost peer every five seconds at first, then at intervals that grow to hours, and
gives up after about a day. It also resolves host names only when it starts, and never dials one
that failed then. The payload links never give up, so they show when an outage is over.
"""

import asyncio
import contextlib
import time
from collections.abc import Callable, Collection

from gridpact.core.log import get_logger
from gridpact.node.cometbft.rpc import RpcClient, RpcError

LONG_OUTAGE_S = 90.0
"""Length of an outage that CometBFT's first twenty retries cover."""
GRACE_S = 20.0
"""Time to wait before a restart, in case the peer was itself restarted and reconnects first."""

_log = get_logger(__name__)


class Reconnection:
    """Restarts CometBFT if it lacks a peer whose payload link is back."""

    def __init__(
        self,
        rpc: RpcClient,
        list_linked: Callable[[], Collection[str]],
        restart: Callable[[], None],
    ) -> None:
        """Watch the peers whose node IDs `list_linked` returns: those with a payload link."""
        self._rpc, self._list_linked, self._restart = rpc, list_linked, restart
        self._started_s = time.monotonic()
        self._linked: set[str] = set()
        self._lost_s: dict[str, float] = {}
        """Monotonic time at which each peer's link last ended."""
        self._checks: dict[str, asyncio.Task[None]] = {}
        """The latest check of each peer."""

    def update(self) -> None:
        """Take note of links that have opened or closed."""
        linked, now_s = set(self._list_linked()), time.monotonic()
        self._lost_s |= dict.fromkeys(self._linked - linked, now_s)
        for node in linked - self._linked:
            retries_left_s = self._lost_s.get(node, self._started_s) + LONG_OUTAGE_S - now_s
            if node in self._checks:
                self._checks[node].cancel()
            self._checks[node] = asyncio.create_task(self._check(node, max(0, retries_left_s)))
        self._linked = linked

    def close(self) -> None:
        """Cancel the pending checks."""
        for check in self._checks.values():
            check.cancel()

    async def _check(self, node: str, retries_left_s: float) -> None:
        await asyncio.sleep(retries_left_s + GRACE_S)
        with contextlib.suppress(RpcError):  # a CometBFT that is starting dials all its peers
            peers = (await self._rpc.call("net_info"))["peers"]
            if node in self._linked and all(peer["node_info"]["id"] != node for peer in peers):
                _log.warning("restarting CometBFT to reach a peer", node=node)
                self.close()
                self._restart()
