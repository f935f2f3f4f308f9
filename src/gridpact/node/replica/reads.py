"""Reads that see everything decided before they were asked for: the leader is asked how far it is.

Who leads answers once its replica has heard from a quorum that it still does.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from gridpact.consensus.state_machine import Overdue, ReadRequest
from gridpact.node.replica.blocks import ReadAnswered, ReadAsked, said_bytes
from gridpact.node.replica.thread import NetworkThread

SAID = 2
"""Channel of what validators say beside the protocol."""
WAIT_S = 1.0
"""How long a leader may take to answer a read before somebody is asked again."""
READS_MAX = 10_000
"""Reads of others that wait at a time."""
RETRY_S = 0.05
"""Wait before a read that the replica could not serve is tried again."""
AGAIN = -1
"""In place of a height: there is no answer yet."""


@dataclass(slots=True, eq=False)
class Read:
    """A read of this validator, from its first question to an answer."""

    height: int = AGAIN
    """At which everything decided before the read is executed, once a leader has said so."""
    tokens: list[int] = field(default_factory=list)
    """Of its questions: the answer to any of them will do."""
    woken: asyncio.Future[None] | None = None
    """Done when there is an answer, or another one is to be asked."""

    def wake(self) -> None:
        """Let the reader go on."""
        if self.woken is not None and not self.woken.done():
            self.woken.set_result(None)


class Reads:
    """All reads that wait at one validator, its own and those of others.

    Args:
        tokens: numbers for requests to the replica.
        height: of the ledger here.
    """

    def __init__(
        self, name: str, network: NetworkThread, tokens: Iterator[int], height: Callable[[], int]
    ) -> None:
        self._name, self._network, self._tokens, self._height = name, network, tokens, height
        self._waiting: dict[int, Read | tuple[str, int]] = {}
        """One of ours, or (peer, its token)."""

    def __len__(self) -> int:
        return len(self._waiting)

    async def ask(self, leader: str, read: Read) -> None:
        """Ask a leader; return when `read` has its height, or when it is time to ask again."""
        token = next(self._tokens)
        self._waiting[token] = read
        read.tokens.append(token)
        read.woken = asyncio.get_running_loop().create_future()
        if leader == self._name:
            self._network.feed(ReadRequest(token))
        else:
            self._network.send(leader, SAID, said_bytes(ReadAsked(token)))
        try:
            await asyncio.wait_for(read.woken, WAIT_S)
        except TimeoutError:
            self._network.feed(Overdue())  # a protocol without heartbeats hears of it only here

    def end(self, read: Read) -> None:
        """Forget the questions of a read."""
        for token in read.tokens:
            self._waiting.pop(token, None)

    def ask_again(self) -> None:
        """Go on with another leader, or none.

        Answers of the one before still count. Where each leads for one block it may be the read
        itself that has ended its turn, and the answer comes after the news.
        """
        for token, waiting in tuple(self._waiting.items()):
            if isinstance(waiting, Read):
                waiting.wake()
            else:
                del self._waiting[token]

    def asked(self, peer: str, token: int) -> None:
        """Another validator takes this one for the leader."""
        if len(self._waiting) < READS_MAX:
            own = next(self._tokens)
            self._waiting[own] = (peer, token)
            self._network.feed(ReadRequest(own))

    def ready(self, token: int) -> None:
        """Answer a read: the ledger has everything that was decided when the replica was asked."""
        waiting = self._waiting.pop(token, None)
        height = self._height()
        if isinstance(waiting, Read):
            _answer(waiting, height)
        elif waiting is not None:
            self._network.send(waiting[0], SAID, said_bytes(ReadAnswered(waiting[1], height)))

    def answered(self, token: int, height: int) -> None:
        """Finish one of our reads with a leader's answer."""
        waiting = self._waiting.get(token)
        if isinstance(waiting, Read):
            _answer(waiting, height)

    def refused(self, token: int) -> None:
        """Try a read again soon: the replica does not lead, or has decided nothing in its term."""
        waiting = self._waiting.pop(token, None)
        if isinstance(waiting, Read):
            asyncio.get_running_loop().call_later(RETRY_S, waiting.wake)


def _answer(read: Read, height: int) -> None:
    if read.height == AGAIN:
        read.height = height
        read.wake()
