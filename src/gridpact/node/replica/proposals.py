"""Which transactions a validator wants in the next blocks, and the blocks that it proposes.

A validator that follows sends to the leader what it was given; the leader makes blocks of its pool.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator

import structlog

from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import Propose, Reconfigure
from gridpact.core.codec import encode
from gridpact.ledger.app.application import Candidate
from gridpact.node.engine.embedded import wall_time
from gridpact.node.replica.blocks import Item, Offered, said_bytes
from gridpact.node.replica.mempool import Pool
from gridpact.node.replica.reads import SAID
from gridpact.node.replica.replicated_ledger import Replicated
from gridpact.node.replica.thread import NetworkThread
from gridpact.node.runtime.frames import in_parts, item_bytes

OFFER_BYTES = 256 * 2**10
"""Envelopes and payloads in one message about transactions."""
Weights = tuple[tuple[str, int], ...]
"""Voting weights by name."""

_log = structlog.get_logger(__name__)


class Proposals:
    """Offers transactions to the leader, and proposes blocks while this validator leads."""

    def __init__(
        self,
        name: str,
        ledger: Replicated,
        network: NetworkThread,
        weights: Callable[[], Weights],
        tokens: Iterator[int],
        is_behind: Callable[[], bool],
        *,
        leaders_lie: bool,
    ) -> None:
        """Begin without a leader.

        Args:
            tokens: numbers for requests to the replica.
            is_behind: whether decided blocks wait to be executed; nothing is proposed meanwhile.
            weights: see `ReplicaEngine`, also for the others.
        """
        self.leadership = Leadership(0, "", ready=False)
        self.leaders_lie = leaders_lie
        self.pool = Pool()
        self._name, self._ledger, self._network = name, ledger, network
        self._weights, self._tokens, self._is_behind = weights, tokens, is_behind
        self._proposed = 0
        """Token of the block that is being decided; 0 for none."""
        self._unsent: list[Item] = []
        """For the leader, with the next message."""
        self._is_called = False
        """`_send_and_propose` is going to run."""

    @property
    def _leads(self) -> bool:
        return self.leadership.leader == self._name

    def follow(self, leadership: Leadership) -> bool:
        """Take note of who leads and who votes; return whether another leader or term began."""
        before, self.leadership = self.leadership, leadership
        if leadership.weights != before.weights:
            voters = dict(leadership.weights)
            _log.info("others vote", weights=voters, this_one=self._name in voters)
        if leadership.ready and (not before.ready or leadership.weights != before.weights):
            self._proposed = 0  # whatever was to be decided is
        if (leadership.term, leadership.leader) == (before.term, before.leader):
            return False
        self._proposed = 0
        if not self.leaders_lie:
            self.pool.clear()
        return True

    def offer(self, candidate: Candidate) -> None:
        """Put a transaction into the leader's pool, together with all that come at this moment."""
        if self._leads:
            self.pool.add(candidate)
        else:
            self._unsent.append((candidate.transaction.raw, candidate.sealed))
        if not self._is_called:
            self._is_called = True
            asyncio.get_running_loop().call_soon(self._send_and_propose)

    def offer_all(self, candidates: Iterable[Candidate]) -> None:
        """Offer these instead of what has not been sent yet."""
        self._unsent.clear()
        for candidate in candidates:
            self.offer(candidate)

    def take(self, items: Iterable[Item]) -> None:
        """Take what another validator offers, as long as there is room."""
        if not self._leads and not self.leaders_lie:
            return  # who offered it will hear who leads
        for raw, sealed in items:
            candidate = self._ledger.checked.candidate(raw, sealed)
            if isinstance(candidate, Candidate) and not self.pool.add(candidate):
                break
        self.propose()

    def decided(self) -> None:
        """Allow the next proposal: a block was decided, whoever proposed it."""
        self._proposed = 0

    def refused(self, token: int) -> bool:
        """Allow the next proposal if the replica refused this one; return whether it did."""
        if token != self._proposed:
            return False
        self._proposed = 0
        return True

    def propose(self, *, idle: bool = False) -> None:
        """Let the next block be decided, if this validator may and there is anything for one.

        Args:
            idle: whether nothing has come for a while, so that the last block may be proved.
        """
        if not self.leadership.ready or self._proposed or self._is_behind():
            return
        wanted = self._weights()
        if wanted and wanted != self.leadership.weights:
            self._proposed = next(self._tokens)
            self._network.feed(Reconfigure(self._proposed, wanted))
            return
        block = self.pool.next_block(self._ledger.application, wall_time())
        if block is None and idle:
            block = self._ledger.closing_block(wall_time())
        if block is None:
            return  # it is looked at again soon
        self._proposed = next(self._tokens)
        self._network.feed(Propose(self._proposed, encode(block)))

    def _send_and_propose(self) -> None:
        self._is_called = False
        unsent, self._unsent = self._unsent, []
        if not self._leads and self.leadership.leader:
            self.send(self.leadership.leader, unsent)
        self.propose()

    def send(self, peer: str, items: list[Item]) -> None:
        """Send transactions to another validator, in messages of a size that links take."""
        for part in in_parts(items, item_bytes, OFFER_BYTES):
            self._network.send(peer, SAID, said_bytes(Offered(part)))
