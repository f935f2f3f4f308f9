"""Transaction forwarding and block proposals.

A follower forwards its admitted transactions to the leader, which builds blocks from its mempool.
"""

import asyncio
from collections.abc import Callable, Iterable, Iterator

from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import Overdue, Propose, Reconfigure, TransferLeadership
from gridpact.core.codec import encode
from gridpact.core.log import get_logger
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Candidate
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.node.engine.clock import read_header_time_s
from gridpact.node.p2p.status import StatusExchange
from gridpact.node.replica.blocks import ForwardedTransactions, Item, encode_message
from gridpact.node.replica.keys import follows_seats, list_newcomer_keys, list_rotated_keys
from gridpact.node.replica.mempool import Pool
from gridpact.node.replica.peer_clocks import PeerClocks
from gridpact.node.replica.reads import APPLICATION_CHANNEL
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.replica.thread import NetworkThread
from gridpact.node.runtime.frames import in_parts, item_bytes

OFFER_BYTES = 256 * 2**10
"""Maximum size of the envelopes and payloads in one forwarding message."""
BURST_MIN = 200
"""Transactions admitted without a pause, after which the leader expects more to follow."""
LINGER_S = 0.01
"""How long the leader waits for more transactions after a burst."""
LINGER_POOL_MAX = 1000
"""Size of the mempool from which the leader no longer waits.

Votes, disk syncs and the upper levels of the state map cost the same for a block of any size. Much
larger blocks would leave the other validators idle while the leader admits transactions.
"""
STALLED_TICKS = 6
"""Ticks without a block after which a pending reconfiguration or closing block is overdue."""
Weights = tuple[tuple[str, int], ...]
"""Voting weights by name."""

_log = get_logger(__name__)


class Proposals:
    """Forwards transactions to the leader, and proposes blocks while this validator leads."""

    def __init__(
        self,
        name: str,
        ledger: ReplicatedLedger,
        network: NetworkThread,
        weights: Callable[[], Weights],
        tokens: Iterator[int],
        is_behind: Callable[[], bool],
        *,
        is_bft: bool,
    ) -> None:
        """Start without a known leader.

        Args:
            tokens: source of request ids for the replica.
            is_behind: whether committed blocks await execution; nothing is proposed until then.
            weights: see `ReplicaEngine`, which also describes the other arguments.
        """
        self.leadership = Leadership(0, "", ready=False)
        self.is_bft = is_bft
        self.pool = Pool()
        self.clocks = PeerClocks(name, StatusExchange(lambda: ledger.application.height))
        self._name, self._ledger, self._network = name, ledger, network
        self._weights, self._tokens, self._is_behind = weights, tokens, is_behind
        self._proposed = 0
        """Token of the proposal in flight, or 0. At most one is in flight at a time."""
        self._unsent: list[Item] = []
        """Transactions to forward to the leader in the next message."""
        self.burst = 0
        """Number of offers since `_send_and_propose` last ran; the first one schedules it."""
        self._linger: asyncio.TimerHandle | None = None
        """The end of the wait for more transactions, if the leader is waiting."""
        self._idle_ticks = 0
        """Number of ticks since the last commit or change of leader."""

    @property
    def _leads(self) -> bool:
        return self.leadership.leader == self._name

    @property
    def has_work(self) -> bool:
        """Whether a block or a reconfiguration is still to be proposed, by any validator."""
        return bool(self.pool) or self._has_own_work

    @property
    def is_awaiting_votes(self) -> bool:
        """Whether a BFT leader has a proposal in flight, with no idle tick since the last block."""
        is_fresh = self.is_bft and not self._idle_ticks and not self._is_behind()
        return bool(self._proposed) and is_fresh

    @property
    def _has_own_work(self) -> bool:
        """Whether a reconfiguration or a closing block is due, for which no client waits."""
        return self._needs_change or self._ledger.closing_block(0) is not None

    @property
    def _needs_change(self) -> bool:
        """Whether the ledger has other voting weights or keys than the replica."""
        weights, current = self._weights(), (self.leadership.seats, self.leadership.rotated)
        return bool(weights) and (weights, list_rotated_keys(self._ledger.application)) != current

    def follow(self, leadership: Leadership) -> bool:
        """Record the leader and voters; return whether the leader or the term changed."""
        before, self.leadership = self.leadership, leadership
        if leadership.weights != before.weights:
            voters = dict(leadership.weights)
            _log.info("voting weights changed", weights=voters, is_voter=self._name in voters)
            if self._name in voters and self._name not in dict(before.weights):
                _log.info("validator has a vote")
        has_changed = (leadership.seats, leadership.rotated) != (before.seats, before.rotated)
        if leadership.ready and (not before.ready or has_changed):
            self._proposed = 0  # any proposal in flight has been resolved
        if (leadership.term, leadership.leader) == (before.term, before.leader):
            return False
        self._proposed = self._idle_ticks = 0
        if not self.is_bft:
            self.pool.clear()
        return True

    def offer(self, candidate: Candidate) -> None:
        """Queue a transaction for the leader's mempool, batched per event loop iteration."""
        if self._leads:
            self.pool.add(candidate)
        else:
            self._unsent.append((candidate.transaction.raw, candidate.sealed))
        self.burst += 1
        if self.burst == 1:
            asyncio.get_running_loop().call_soon(self._send_and_propose)

    def offer_all(self, candidates: Iterable[Candidate]) -> None:
        """Replace the queue of unsent transactions with these candidates."""
        self._unsent.clear()
        for candidate in candidates:
            self.offer(candidate)

    def take(self, items: Iterable[Item]) -> None:
        """Add transactions forwarded by a peer until the mempool is full."""
        if not self._leads and not self.is_bft:
            return  # the sender forwards them again once it learns the leader
        before = len(self.pool)
        checked, application = self._ledger.checked, self._ledger.application
        for transaction, sealed in [(checked.readable(raw), sealed) for raw, sealed in items]:
            if not isinstance(transaction, Transaction):
                continue
            party = application.party(transaction.envelope.sender)
            # A copy that arrives after its block must not cost a second signature check.
            if party is not None and transaction.envelope.nonce <= party.nonce:
                continue
            # The id covers only the envelope, so a wrong payload would keep the right one out.
            if verify_payload_hash(transaction, sealed, application.rules) != Verdict.ACCEPTED:
                continue
            if not self.pool.add(checked.verify(transaction, sealed)):
                break
        # Only new transactions count, or a peer could prolong the wait by repeating itself.
        self._linger_after(len(self.pool) - before)
        self.propose()

    def on_commit(self) -> None:
        """Allow the next proposal, because a block from any proposer was committed."""
        self._proposed = self._idle_ticks = 0

    def on_rejection(self, token: int) -> bool:
        """Allow a new proposal if `token` names the one in flight; return whether it does."""
        if token != self._proposed:
            return False
        self._proposed = 0
        return True

    def propose(self, *, idle: bool = False) -> None:
        """Propose a reconfiguration or a block, if this validator may and there is one.

        Args:
            idle: whether the chain is idle, so that an empty block may prove the last one.
        """
        if idle and not self._is_behind():
            self._report_stall()
        if not self.leadership.ready or self._proposed or self._is_behind():
            return
        if self._needs_change:
            wanted, rotated = self._weights(), list_rotated_keys(self._ledger.application)
            self._proposed = next(self._tokens)
            keys = list_newcomer_keys(self._ledger.application, wanted)
            self._network.feed(Reconfigure(self._proposed, wanted, keys, rotated))
            return
        if self._linger is not None and len(self.pool) < LINGER_POOL_MAX:
            return  # retried by `_end_linger`
        if not self._may_set_time():
            return  # retried at the next tick
        time_s = read_header_time_s(self._ledger.application)
        block = self.pool.next_block(self._ledger.application, time_s)
        if block is None and idle:
            block = self._ledger.closing_block(time_s)
        if block is None:
            return  # retried at the next tick
        self._proposed = next(self._tokens)
        self._network.feed(Propose(self._proposed, encode(block)))

    def _report_stall(self) -> None:
        """Report a leader that stalls an idle chain, for example to avoid its own removal."""
        self._idle_ticks += 1
        is_watched = self.is_bft or follows_seats(self._ledger.application)
        if is_watched and self._idle_ticks >= STALLED_TICKS and self._has_own_work:
            self._network.feed(Overdue())

    def _may_set_time(self) -> bool:
        """Return whether this leader's clock may date a block; if not, hand over the leadership."""
        if self.is_bft or not self._ledger.application.is_timed:
            return True  # Byzantine replicas compare the header time with their own clocks
        trusted = self.clocks.list_trusted(self.leadership.weights)
        if trusted and self._name not in trusted:
            # The choice rotates, because a peer with a good clock may have stopped since.
            target = trusted[next(self._tokens) % len(trusted)]
            self._network.feed(TransferLeadership(target))
        return self._name in trusted

    def _send_and_propose(self) -> None:
        self._linger_after(self.burst)
        self.burst = 0
        unsent, self._unsent = self._unsent, []
        if not self._leads and self.leadership.leader:
            self.send(self.leadership.leader, unsent)
        self.propose()

    def _linger_after(self, arrivals: int) -> None:
        """Delay the next proposal briefly if `arrivals` new transactions suggest more will come."""
        if self._leads and arrivals >= BURST_MIN:
            if self._linger is not None:
                self._linger.cancel()
            self._linger = asyncio.get_running_loop().call_later(LINGER_S, self._end_linger)

    def _end_linger(self) -> None:
        self._linger = None
        self.propose()

    def send(self, peer: str, items: list[Item]) -> None:
        """Send transactions to a peer, split into messages within the frame limit."""
        for part in in_parts(items, item_bytes, OFFER_BYTES):
            self._network.send(
                peer, APPLICATION_CHANNEL, encode_message(ForwardedTransactions(part))
            )
