"""The engine port on a validator: takes in, offers to the leader, executes, answers.

Runs on the application's event loop. Decisions come from the network thread in order; a receipt is
given when the block is durable in this validator's ledger. What was taken in is offered again, to
whoever leads, until it is in a block or refused: no node answers for another one.
"""

from __future__ import annotations

import asyncio
import itertools
from collections import Counter, deque
from collections.abc import Callable
from typing import cast

import structlog

from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import (
    Decide,
    Judge,
    Met,
    Overdue,
    ReadReady,
    Restore,
)
from gridpact.core.codec import CodecError, decode
from gridpact.core.errors import StoreError, invariant
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import BlockResult, Candidate, is_early
from gridpact.ledger.rules.keys import party_key
from gridpact.node.engine.embedded import wall_time
from gridpact.node.engine.intake import Waiting
from gridpact.node.engine.local import LocalEngine
from gridpact.node.replica.blocks import (
    Block,
    Offered,
    Point,
    ReadAnswered,
    ReadAsked,
    read_said,
)
from gridpact.node.replica.host import Told
from gridpact.node.replica.proposal_checks import Questions
from gridpact.node.replica.proposals import Proposals, Weights
from gridpact.node.replica.reads import AGAIN, Read, Reads
from gridpact.node.replica.replicated_ledger import Replicated
from gridpact.node.replica.retained_blocks import KeptBlocks
from gridpact.node.replica.rounds import LedRounds
from gridpact.node.replica.sync import LedgerSync
from gridpact.node.replica.thread import NetworkThread

YIELD_EVERY = 256
"""Transactions that come in without a pause before the others have their turn."""
LOOK_S = 0.5
"""How often what waits without a block is looked at and offered again."""
PATIENT_LOOKS = 10
"""After so many looks, what was there at the last such time is offered again in any case."""
LEADERLESS_LOOKS = 20
"""After so many looks without a leader, the log says so."""
_PARTY = party_key("")

_log = structlog.get_logger(__name__)


class ReplicaEngine(LocalEngine):
    """The engine port over one validator."""

    ledger: Replicated

    def __init__(
        self,
        name: str,
        ledger: Replicated,
        network: NetworkThread,
        weights: Callable[[], Weights],
        others: list[str] | None = None,
        *,
        leaders_lie: bool = False,
    ) -> None:
        """Begin without a leader.

        Args:
            ledger: what decided blocks are executed on.
            network: the replica and the links.
            weights: those under which the next block is to be decided; empty where the protocol
                finds out by itself.
            others: all other validators; those that are met later are added to it.
            leaders_lie: whether the protocol can replace a leader that leaves transactions out;
                then all validators hear of those that wait for long.
        """
        super().__init__(ledger)
        self.catch_up: LedgerSync | None = None
        """Gets from other validators what the log does not have any more."""
        self.failed: Callable[[Exception], None] = lambda _error: None
        """Told what made the engine stop."""
        self._network = network
        self._others = [] if others is None else others
        self._todo: deque[Told] = deque()
        self._catching_up: asyncio.Task[None] | None = None
        self._tokens = itertools.count(1)
        self._proposals = Proposals(
            name,
            ledger,
            network,
            weights,
            self._tokens,
            lambda: self._ended or bool(self._todo) or self.is_catching_up,
            leaders_lie=leaders_lie,
        )
        self.led_rounds = LedRounds([one.market for one in ledger.application.genesis.markets])
        self._kept = KeptBlocks()
        self._questions = Questions(ledger, network, weights)
        self._reads = Reads(name, network, self._tokens, lambda: ledger.application.height)
        self._changed = asyncio.Event()
        """Set at each change of leader or height, for those who wait for one."""
        self._unjudged: set[bytes] = set()
        """Transactions taken in that may be refused here yet, and so are not offered."""
        self._highest: dict[str, int] = {}
        """The last nonce of each sender that was taken in here."""
        self._phase = ledger.application.phase
        self._ended = False
        """Something failed, or it was closed."""
        self.transactions: Counter[str] = Counter()
        """In blocks, by verdict."""
        self._seen = -1
        """Height at the last look."""
        self._leaderless = 0
        """Looks since somebody led."""
        self._looking = asyncio.create_task(self._look())

    async def close(self) -> None:
        """Stop taking transactions; what was acknowledged is in the ledger."""
        tasks = [task for task in (self._looking, self._catching_up) if task is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self.fail(StoreError(f"{self.ledger.store.folder}: the engine was stopped"))

    def fail(self, error: Exception) -> None:
        """Fail all pending requests, keep the first error, and execute nothing more.

        The state in memory may be ahead of the disk.
        """
        self._ended = True
        self._todo.clear()
        super().fail(error)
        self._reads.ask_again()
        self._changed.set()

    @property
    def is_catching_up(self) -> bool:
        """Whether blocks are missing that the protocol does not bring any more."""
        return self._catching_up is not None

    @property
    def leadership(self) -> Leadership:
        """Who leads and who votes."""
        return self._proposals.leadership

    # The port

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """See `EnginePort.submit`.

        What is refused has been offered to nobody. Before it refuses what later blocks may allow,
        this validator asks how far the others are: it may have just come back without its ledger.
        A nonce with a gap before it, once offered, waits until the gap is filled, or it expires.
        """
        taken = self._intake.admit(envelope, payload, wall_time())
        if taken == Verdict.UNKNOWN_SENDER:
            await self._until_readable()
            taken = self._intake.admit(envelope, payload, wall_time())
        if isinstance(taken, Verdict):
            return taken
        candidate = self.ledger.checked.candidate(envelope, payload)
        if isinstance(candidate, Candidate):
            verdict = self.application.check_tx(candidate)
            if verdict in (Verdict.BAD_SIGNATURE, Verdict.NONCE_AHEAD):
                self._unjudged.add(taken.id)
                try:
                    verdict = await self._behind(candidate, verdict)
                finally:
                    self._unjudged.discard(taken.id)
            if verdict != Verdict.ACCEPTED:
                self.ledger.checked.forget([taken.id])
                self._intake.refuse(taken.id, verdict)
                return verdict
            before = self._highest.get(taken.envelope.sender, 0)
            self._highest[taken.envelope.sender] = max(before, taken.envelope.nonce)
            self._proposals.offer(candidate)
        if len(self._intake) % YIELD_EVERY == 0:
            await asyncio.sleep(0)  # who submits without a pause still lets the node work
        return Verdict.ACCEPTED

    async def _behind(self, candidate: Candidate, verdict: Verdict) -> Verdict:
        """Judge again with everything that is decided; a nonce ahead of that may wait."""
        if self._may_wait(candidate, verdict):
            return Verdict.ACCEPTED
        await self._until_readable()
        verdict = self.application.check_tx(candidate)
        return Verdict.ACCEPTED if self._may_wait(candidate, verdict) else verdict

    def _may_wait(self, candidate: Candidate, verdict: Verdict) -> bool:
        """Tell whether it is early, and what comes before it has been taken in here."""
        envelope = candidate.transaction.envelope
        follows = self._highest.get(envelope.sender, 0) >= envelope.nonce - 1
        return verdict == Verdict.NONCE_AHEAD and follows

    # What the network says

    def told(self, told: Told) -> None:
        """Take what the replica says, in order; it waits while blocks are missing."""
        if self._ended:
            return
        self._todo.append(told)
        if self._catching_up is None:
            self._go_on()

    def said(self, peer: str, data: bytes) -> None:
        """Take what another validator says beside the protocol."""
        if self._ended:
            return
        try:
            message = read_said(data)
        except CodecError as error:
            _log.warning("message dropped", peer=peer, reason=str(error))
            return
        if isinstance(message, Offered):
            self._proposals.take(message.items)
        elif isinstance(message, ReadAsked):
            self._reads.asked(peer, message.token)
        elif isinstance(message, ReadAnswered):
            self._reads.answered(message.token, message.height)
        elif self.catch_up is not None:
            self.catch_up.heard(peer, message)

    def _go_on(self) -> None:
        try:
            while self._todo and self._catching_up is None:
                self._take(self._todo.popleft())
        except Exception as error:  # noqa: BLE001 - told to everybody who waits
            self.fail(error)
            self.failed(error)

    def _take(self, told: Told) -> None:
        if isinstance(told, Leadership):
            self._on_leadership(told)
        elif isinstance(told, Decide):
            self._on_decide(told)
        elif isinstance(told, Restore):
            point = decode(Point, told.data)
            if point.height > self.application.height and self.catch_up is not None:
                self._catching_up = asyncio.create_task(self._catch_up(self.catch_up, point))
        elif isinstance(told, Judge):
            self._questions.ask(told)
        elif isinstance(told, Met):
            self._others.append(told.peer)
        elif isinstance(told, ReadReady):
            self._reads.ready(told.token)
        elif not self._proposals.refused(told.token):
            self._reads.refused(told.token)

    async def _catch_up(self, source: LedgerSync, point: Point) -> None:
        try:
            await source.to(point)
        except Exception as error:  # noqa: BLE001 - told to everybody who waits
            self.fail(error)
            self.failed(error)
            return
        self._catching_up = None
        for waiting in self._intake:
            party = self.application.party(waiting.sender)
            if party is not None and waiting.transaction.envelope.nonce <= party.nonce:
                self._intake.lose(waiting.transaction.id)  # a snapshot has no receipts
        self._changed.set()  # a snapshot comes without blocks that would do so
        self._questions.ask_again()
        if not self._ended:
            self._go_on()

    # Blocks

    def _on_decide(self, decided: Decide) -> None:
        self._proposals.decided()
        result = self.ledger.execute(decode(Block, decided.payload), decided.proof)
        compact = self._kept.add(decided.height, self.ledger.point, len(decided.payload))
        if compact is not None:
            self._network.feed(compact)
        if result is not None:
            self.led_rounds.note(result.changes, decided.acknowledged)
            self.after_block(result)
        self._proposals.propose()

    def after_block(self, result: BlockResult) -> None:
        """Answer what is in a block, and look again at what is not."""
        for receipt in result.receipts:
            self._proposals.pool.drop(receipt.transaction)
            self.transactions[Verdict(receipt.verdict).name] += 1
        self._proposals.pool.after_block()
        self._intake.settle_all(result.receipts)
        self._questions.ask_again()
        application = self.application
        if application.phase != self._phase:
            self._phase = application.phase
            self._recheck(lambda _sender: True)
        else:
            changed = {key.removeprefix(_PARTY) for key in result.changes if key.startswith(_PARTY)}
            self._recheck(changed.__contains__)
        self._changed.set()

    def _recheck(self, of_interest: Callable[[str], bool]) -> None:
        """Refuse what no block will take any more, as when its nonce is used or its time over."""
        check = self.application.check_tx
        for waiting in self._judged():
            if not of_interest(waiting.sender):
                continue
            verdict = check(self._candidate(waiting))
            if verdict not in (Verdict.ACCEPTED, Verdict.NONCE_AHEAD):
                self._proposals.pool.drop(waiting.transaction.id)
                self.ledger.checked.forget([waiting.transaction.id])
                self._intake.refuse(waiting.transaction.id, verdict)

    def _judged(self) -> list[Waiting]:
        """Return all that waits for a block."""
        return [one for one in self._intake if one.transaction.id not in self._unjudged]

    def _candidate(self, waiting: Waiting) -> Candidate:
        found = self.ledger.checked.candidate(waiting.transaction.raw, waiting.payload)
        invariant(isinstance(found, Candidate), "what was taken in was readable")
        return cast(Candidate, found)

    # What waits

    def _on_leadership(self, leadership: Leadership) -> None:
        if self._proposals.follow(leadership):
            self._reads.ask_again()
            self._offer_all()
        self._changed.set()
        self._proposals.propose()

    def _offer_all(self) -> None:
        self._proposals.offer_all(map(self._candidate, self._judged()))

    async def _look(self) -> None:
        """Offer again, from time to time, what has waited without a block.

        Where blocks go on, only what has waited for long: it may be lost, or there is much.
        """
        before: set[bytes] = set()
        for look in itertools.count(1):
            await asyncio.sleep(LOOK_S)
            self._look_for_leader()
            height = self.application.height
            if (len(self._intake) or len(self._proposals.pool)) and height == self._seen:
                self._recheck(lambda _sender: True)
                self._offer_all()
                if self._is_overdue():
                    self._network.feed(Overdue())
                    self._tell_all()
            elif look % PATIENT_LOOKS == 0:
                waiting = self._judged()
                for one in waiting:
                    if one.transaction.id in before:
                        self._proposals.offer(self._candidate(one))
                before = {one.transaction.id for one in waiting}
            idle = height == self._seen
            self._seen = height
            self._proposals.pool.after_block()
            self._proposals.propose(idle=idle)

    def _is_overdue(self) -> bool:
        """Tell whether anything waits but phases whose time has not come, and what follows them.

        For those no leader is at fault, and none is to be replaced.
        """
        time_s = wall_time()
        proposals = self._proposals
        if proposals.leaders_lie and proposals.pool.next_block(self.application, time_s):
            return True
        waiting = self._judged()
        early = {one.sender for one in waiting if is_early(one.transaction, time_s)}
        return any(one.sender not in early for one in waiting)

    def _tell_all(self) -> None:
        """Send all validators what waits here, so that they miss it when a leader leaves it out."""
        if not self._proposals.leaders_lie:
            return
        waiting = [(one.transaction.raw, one.payload) for one in self._judged()]
        for name in self._others:
            if name != self.leadership.leader:
                self._proposals.send(name, waiting)

    def _look_for_leader(self) -> None:
        """Log once that there is no leader, when that lasts longer than elections do."""
        self._leaderless = 0 if self.leadership.leader else self._leaderless + 1
        if self._leaderless == LEADERLESS_LOOKS:
            _log.warning("no leader is known", height=self.application.height)

    # Reading

    async def _until_readable(self) -> None:
        """Wait until this ledger has everything that was decided when the call began."""
        read = Read()
        try:
            while read.height == AGAIN:
                self._intake.check()
                if self.leadership.leader:
                    await self._reads.ask(self.leadership.leader, read)
                else:
                    await self._change()
        finally:
            self._reads.end(read)
        while self.application.height < read.height:
            self._intake.check()
            await self._change()

    async def _change(self) -> None:
        self._changed.clear()
        await self._changed.wait()
