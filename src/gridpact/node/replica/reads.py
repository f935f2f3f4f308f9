"""Linearizable reads: a read waits for the leader's committed height, as in etcd's ReadIndex.

The leader responds only after a quorum has confirmed that it is still the leader.
"""

import asyncio
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from gridpact.consensus.state_machine import Overdue, ReadRequest
from gridpact.node.replica.blocks import ReadIndexRequest, ReadIndexResponse, encode_message
from gridpact.node.replica.thread import NetworkThread

APPLICATION_CHANNEL = 2
"""Channel of the messages that validators exchange outside the consensus protocol."""
WAIT_S = 1.0
"""Timeout for the leader's response, after which the request is repeated."""
READS_MAX = 10_000
"""Maximum number of pending read requests, beyond which those of peers are dropped."""
RETRY_S = 0.05
"""Delay before a read that the replica rejected is retried."""
AGAIN = -1
"""Placeholder for the height of a read that has no response yet."""


@dataclass(slots=True, eq=False)
class Read:
    """A local read, from its first request until a response arrives."""

    height: int = AGAIN
    """Height that includes every block committed before the read, as reported by a leader."""
    tokens: list[int] = field(default_factory=list)
    """Ids of the requests sent for this read; a response to any of them is valid."""
    woken: asyncio.Future[None] | None = None
    """Resolved when a response arrives or the request must be repeated."""

    def wake(self) -> None:
        """Resume the waiting reader."""
        if self.woken is not None and not self.woken.done():
            self.woken.set_result(None)


class Reads:
    """The pending reads of one validator, both local and from peers.

    Args:
        tokens: source of request ids for the replica.
        height: returns the height of the local ledger.
    """

    def __init__(
        self, name: str, network: NetworkThread, tokens: Iterator[int], height: Callable[[], int]
    ) -> None:
        self._name, self._network, self._tokens, self._height = name, network, tokens, height
        self._waiting: dict[int, Read | tuple[str, int]] = {}
        """Pending reads by request id: a local read, or (peer, the peer's request id)."""

    def __len__(self) -> int:
        return len(self._waiting)

    def find_oldest(self) -> int | None:
        """Return the first request id of the oldest local read, or None."""
        local = (token for token, read in self._waiting.items() if isinstance(read, Read))
        return next(local, None)

    async def ask(self, leader: str, read: Read) -> None:
        """Request the read height from a leader; return on a response or when a retry is due."""
        token = next(self._tokens)
        self._waiting[token] = read
        read.tokens.append(token)
        read.woken = asyncio.get_running_loop().create_future()
        if leader == self._name:
            self._network.feed(ReadRequest(token))
        else:
            self._network.send(leader, APPLICATION_CHANNEL, encode_message(ReadIndexRequest(token)))
        try:
            await asyncio.wait_for(read.woken, WAIT_S)
        except TimeoutError:
            # Without heartbeats, this is the protocol's only sign of a failed leader.
            self._network.feed(Overdue())

    def end(self, read: Read) -> None:
        """Discard the outstanding requests of a read."""
        for token in read.tokens:
            self._waiting.pop(token, None)

    def ask_again(self) -> None:
        """Wake local reads and drop those of peers, after the leader has changed.

        Responses from the previous leader remain valid. If leadership rotates with every block, the
        read itself may end the leader's turn, so that its response arrives after the change.
        """
        for token, waiting in tuple(self._waiting.items()):
            if isinstance(waiting, Read):
                waiting.wake()
            else:
                del self._waiting[token]

    def on_request(self, peer: str, token: int) -> None:
        """Handle a read request from a peer that considers this validator the leader."""
        if len(self._waiting) < READS_MAX:
            own = next(self._tokens)
            self._waiting[own] = (peer, token)
            self._network.feed(ReadRequest(own))

    def ready(self, token: int) -> None:
        """Respond to a read, once the ledger holds all blocks committed before its request."""
        waiting = self._waiting.pop(token, None)
        height = self._height()
        if isinstance(waiting, Read):
            _answer(waiting, height)
        elif waiting is not None:
            self._network.send(
                waiting[0],
                APPLICATION_CHANNEL,
                encode_message(ReadIndexResponse(waiting[1], height)),
            )

    def on_response(self, token: int, height: int) -> None:
        """Complete a local read with the leader's response."""
        waiting = self._waiting.get(token)
        if isinstance(waiting, Read):
            _answer(waiting, height)

    def on_rejection(self, token: int) -> None:
        """Schedule a retry: the replica is not the leader or has not committed in its term."""
        waiting = self._waiting.pop(token, None)
        if isinstance(waiting, Read):
            asyncio.get_running_loop().call_later(RETRY_S, waiting.wake)


def _answer(read: Read, height: int) -> None:
    if read.height == AGAIN:
        read.height = height
        read.wake()
