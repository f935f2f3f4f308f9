"""The engine port of a validator: admits transactions, forwards them and executes blocks.

It runs on the application's event loop. Commits arrive in order from the network thread, and a
receipt is returned only once its block is durable in this validator's ledger. An admitted
transaction is forwarded again to the current leader until it is committed or rejected; no node
takes over that responsibility from another.
"""

import asyncio
import itertools
from collections import Counter, deque
from collections.abc import Callable

from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import (
    Decide,
    Judge,
    Overdue,
    ReadReady,
    Restore,
)
from gridpact.core.codec import CodecError, decode
from gridpact.core.errors import StoreError
from gridpact.core.log import get_logger
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import BlockResult, Candidate
from gridpact.ledger.rules.keys import party_key
from gridpact.node.engine.intake import PendingTransaction
from gridpact.node.engine.local import LocalEngine
from gridpact.node.replica.blocks import (
    Block,
    ForwardedTransactions,
    Point,
    ReadIndexRequest,
    ReadIndexResponse,
    decode_message,
)
from gridpact.node.replica.host import ReplicaOutput
from gridpact.node.replica.proposal_checks import ProposalChecks
from gridpact.node.replica.proposals import Proposals, Weights
from gridpact.node.replica.reads import AGAIN, Read, Reads
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.replica.retained_blocks import RetainedBlocks
from gridpact.node.replica.rounds import LedRounds
from gridpact.node.replica.sync import LedgerSync
from gridpact.node.replica.thread import NetworkThread
from gridpact.node.replica.ticks import Ticks

YIELD_EVERY = 256
"""Number of consecutive submissions after which other tasks may run."""
RESEND_TICKS = 10
"""Every so many ticks, transactions pending since the previous such tick are forwarded again."""
_PARTY = party_key("")

_log = get_logger(__name__)


class ReplicaEngine(LocalEngine):
    """The engine port of one validator."""

    ledger: ReplicatedLedger

    def __init__(
        self,
        name: str,
        ledger: ReplicatedLedger,
        network: NetworkThread,
        weights: Callable[[], Weights],
        others: list[str] | None = None,
        *,
        is_bft: bool = False,
    ) -> None:
        """Start without a known leader.

        Args:
            ledger: the ledger on which committed blocks are executed.
            network: the thread that runs the replica and the peer connections.
            weights: returns the voting weights for the next block; empty if the protocol chooses
                its voters itself.
            others: all other validators; the list changes as they join and leave.
            is_bft: whether the protocol can replace a leader that censors transactions. If so,
                long-pending transactions are broadcast to all validators.
        """
        super().__init__(ledger)
        self.catch_up: LedgerSync | None = None
        """Fetches blocks that were compacted out of the log from other validators."""
        self.failed: Callable[[Exception], None] = lambda _error: None
        """Called with the error that stopped the engine."""
        self.advanced: Callable[[], None] = lambda: None
        """Called after each block, snapshot and change of the voters."""
        self._network = network
        self._others = [] if others is None else others
        self._outputs: deque[ReplicaOutput] = deque()
        self._catching_up: asyncio.Task[None] | None = None
        self._tokens = itertools.count(1)
        self._proposals = Proposals(
            name,
            ledger,
            network,
            weights,
            self._tokens,
            lambda: self._ended or bool(self._outputs) or self.is_catching_up,
            is_bft=is_bft,
        )
        self.led_rounds = LedRounds([entry.market for entry in ledger.application.genesis.markets])
        self.retained = RetainedBlocks()
        self._proposal_checks = ProposalChecks(ledger, network, weights)
        self._reads = Reads(name, network, self._tokens, lambda: ledger.application.height)
        self._changed = asyncio.Event()
        """Set at each change of leader or height."""
        self._validating: set[bytes] = set()
        """Admitted transactions that are still being validated and must not be forwarded yet."""
        self._highest: dict[str, int] = {}
        """Highest nonce admitted here, by sender."""
        self._phase = ledger.application.phase
        self._ended = False
        """Whether the engine has failed or was closed."""
        self.transactions: Counter[str] = Counter()
        """Number of committed transactions, by verdict."""
        self._ticks = Ticks(self, self._proposals, network.wake)
        self.statuses = self._proposals.clocks.statuses
        self._ticker = asyncio.create_task(self._run_ticks())

    async def close(self) -> None:
        """Stop accepting transactions; every acknowledged one is in the ledger."""
        tasks = [task for task in (self._ticker, self._catching_up) if task is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self.fail(StoreError(f"{self.ledger.store.folder}: the engine was stopped"))

    def fail(self, error: Exception) -> None:
        """Fail all pending requests, keep the first error, and execute nothing more.

        The state in memory may be ahead of the disk.
        """
        self._ended = True
        self._outputs.clear()
        super().fail(error)
        self._reads.ask_again()
        self._changed.set()

    @property
    def is_catching_up(self) -> bool:
        """Whether the ledger lacks blocks that the consensus log no longer delivers."""
        return self._catching_up is not None

    @property
    def leadership(self) -> Leadership:
        """The current leader and voters."""
        return self._proposals.leadership

    def describe_clock_problem(self) -> str:
        """Return a warning if the clock disagrees with the voters' or the ledger, otherwise ""."""
        if not self.application.is_timed:
            return ""
        problem = self._proposals.clocks.describe_problem(self.leadership.weights)
        return problem or super().describe_clock_problem()

    def find_oldest_request(self) -> bytes | int | None:
        """Include reads, because a client reads its nonce before it submits anything."""
        return super().find_oldest_request() or self._reads.find_oldest()

    # Engine port

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Admit a transaction and forward it to the leader, or return its rejection.

        A rejected transaction has not been forwarded. Before a rejection that later blocks could
        overturn, the validator catches up with the committed height, because it may have just
        restarted without its ledger. Once forwarded, a transaction behind a nonce gap waits until
        the gap is filled or it expires.
        """
        admission = self._intake.admit(envelope, payload, self.read_time_s())
        if admission == Verdict.UNKNOWN_SENDER:
            await self._until_readable()
            admission = self._intake.admit(envelope, payload, self.read_time_s())
        if isinstance(admission, Verdict):
            return admission
        candidate = self.ledger.checked.verify(admission, payload)
        verdict = self.application.check_tx(candidate)
        if self._may_wait(candidate, verdict):
            verdict = Verdict.ACCEPTED
        elif verdict in (Verdict.BAD_SIGNATURE, Verdict.NONCE_AHEAD):
            verdict = await self._revalidate(candidate)
        if verdict != Verdict.ACCEPTED:
            self.ledger.checked.forget([admission.id])
            self._intake.refuse(admission.id, verdict)
            return verdict
        sender, nonce = admission.envelope.sender, admission.envelope.nonce
        self._highest[sender] = max(self._highest.get(sender, 0), nonce)
        self._proposals.offer(candidate)
        self._ticks.notify()
        if self._proposals.burst >= YIELD_EVERY:
            await asyncio.sleep(0)  # a continuous submitter must not starve the node
        return Verdict.ACCEPTED

    async def _revalidate(self, candidate: Candidate) -> Verdict:
        """Catch up and validate a transaction again, allowing for pending earlier nonces."""
        self._validating.add(candidate.transaction.id)
        try:
            await self._until_readable()
        finally:
            self._validating.discard(candidate.transaction.id)
        verdict = self.application.check_tx(candidate)
        return Verdict.ACCEPTED if self._may_wait(candidate, verdict) else verdict

    def _may_wait(self, candidate: Candidate, verdict: Verdict) -> bool:
        """Return whether a transaction's nonce is ahead but the previous one was admitted here."""
        envelope = candidate.transaction.envelope
        follows = self._highest.get(envelope.sender, 0) >= envelope.nonce - 1
        return verdict == Verdict.NONCE_AHEAD and follows

    # Input from the network thread

    def on_output(self, output: ReplicaOutput) -> None:
        """Queue an output of the replica; outputs are handled in order, after any catch-up."""
        if self._ended:
            return
        self._outputs.append(output)
        self._ticks.notify()
        if self._catching_up is None:
            self._drain_outputs()
        elif self.catch_up is not None and isinstance(output, Decide | Restore):
            self.catch_up.observe(output)

    def on_message(self, peer: str, data: bytes) -> None:
        """Handle a peer's message that is not part of the consensus protocol."""
        if self._ended:
            return
        try:
            message = decode_message(data)
        except CodecError as error:
            _log.warning("message dropped", peer=peer, reason=str(error))
            return
        if isinstance(message, ForwardedTransactions):
            self._proposals.take(message.items)
            self._ticks.notify()
        elif isinstance(message, ReadIndexRequest):
            self._reads.on_request(peer, message.token)
        elif isinstance(message, ReadIndexResponse):
            self._reads.on_response(message.token, message.height)
        elif self.catch_up is not None:
            self.catch_up.on_message(peer, message)

    def _drain_outputs(self) -> None:
        try:
            while self._outputs and self._catching_up is None:
                self._handle_output(self._outputs.popleft())
        except Exception as error:  # noqa: BLE001 - passed to all waiting callers
            self.fail(error)
            self.failed(error)

    def _handle_output(self, output: ReplicaOutput) -> None:
        if isinstance(output, Leadership):
            self._on_leadership(output)
        elif isinstance(output, Decide):
            self._on_decide(output)
        elif isinstance(output, Restore):
            point = decode(Point, output.data)
            self.retained.restart(point)
            if point.height > self.application.height and self.catch_up is not None:
                self._catching_up = asyncio.create_task(self._catch_up(self.catch_up, point))
        elif isinstance(output, Judge):
            self._proposal_checks.ask(output)
        elif isinstance(output, ReadReady):
            self._reads.ready(output.token)
        elif not self._proposals.on_rejection(output.token):
            self._reads.on_rejection(output.token)

    async def _catch_up(self, source: LedgerSync, point: Point) -> None:
        try:
            await source.to(point)
            self.advanced()
        except Exception as error:  # noqa: BLE001 - passed to all waiting callers
            self.fail(error)
            self.failed(error)
            return
        self._catching_up = None
        self._ticks.notify()
        for waiting in self._intake:
            party = self.application.party(waiting.sender)
            if party is not None and waiting.transaction.envelope.nonce <= party.nonce:
                self._intake.lose(waiting.transaction.id)  # a snapshot carries no receipts
        self._changed.set()  # a snapshot raises the height without `after_block`
        self._intake.block_settled.set()
        self._proposal_checks.ask_again()
        if not self._ended:
            self._drain_outputs()

    # Blocks

    def _on_decide(self, decided: Decide) -> None:
        self._proposals.on_commit()
        # Invariant: the block is durable in the ledger before the log may be compacted up to it and
        # before any receipt is returned.
        block = decode(Block, decided.payload)
        result = self.ledger.execute(block, decided.proof)
        point, erases = self.ledger.find_point(block), self.ledger.requests_erasure(block.height)
        compact = self.retained.add(decided.height, point, len(decided.payload), erases=erases)
        if compact is not None:
            self._network.feed(compact)
        if result is not None:
            self.led_rounds.note(result.changes, decided.acknowledged)
            self.after_block(result)
        self._proposals.propose()

    def after_block(self, result: BlockResult) -> None:
        """Return the receipts of a block and recheck the transactions that remain pending."""
        for verdict, count in Counter(receipt.verdict for receipt in result.receipts).items():
            self.transactions[Verdict(verdict).name] += count
        if pool := self._proposals.pool:
            for receipt in result.receipts:
                pool.drop(receipt.transaction)
        self._proposals.pool.after_block()
        self._intake.settle_all(result.receipts)
        self._proposal_checks.ask_again()
        application = self.application
        if application.phase != self._phase:
            self._phase = application.phase
            self._recheck(lambda _sender: True)
        elif self._intake:
            changed = {key.removeprefix(_PARTY) for key in result.changes if key.startswith(_PARTY)}
            self._recheck(changed.__contains__)
        self._changed.set()
        self.advanced()

    def _recheck(self, of_interest: Callable[[str], bool]) -> None:
        """Reject pending transactions that became invalid, such as by a used nonce or expiry."""
        check = self.application.check_tx
        for waiting in self._validated_pending():
            if not of_interest(waiting.sender):
                continue
            verdict = check(self._candidate(waiting))
            if verdict not in (Verdict.ACCEPTED, Verdict.NONCE_AHEAD):
                self._proposals.pool.drop(waiting.transaction.id)
                self.ledger.checked.forget([waiting.transaction.id])
                self._intake.refuse(waiting.transaction.id, verdict)

    def _validated_pending(self) -> list[PendingTransaction]:
        """Return the pending transactions that have passed validation."""
        return [
            pending for pending in self._intake if pending.transaction.id not in self._validating
        ]

    def _candidate(self, waiting: PendingTransaction) -> Candidate:
        return self.ledger.checked.verify(waiting.transaction, waiting.payload)

    # Pending transactions

    def _on_leadership(self, leadership: Leadership) -> None:
        if self._proposals.follow(leadership):
            self._reads.ask_again()
            self._offer_all()
        self._changed.set()
        self.advanced()
        self._proposals.propose()

    def _offer_all(self) -> None:
        self._proposals.offer_all(map(self._candidate, self._validated_pending()))

    async def _run_ticks(self) -> None:
        """Periodically forward pending transactions again.

        While blocks are being committed, only long-pending ones are forwarded, because a
        transaction may be lost or merely queued behind many others.
        """
        before: set[bytes] = set()
        for tick in itertools.count(1):
            idle = await self._ticks.wait()
            # A large block can take longer than a tick, and a broadcast would delay it further.
            is_stalled = idle and not self._proposals.is_awaiting_votes
            if is_stalled and (len(self._intake) or len(self._proposals.pool)):
                self._recheck(lambda _sender: True)
                self._offer_all()
                if self._is_overdue():
                    self._network.feed(Overdue())
                    self._broadcast_pending()
            elif tick % RESEND_TICKS == 0:
                waiting = self._validated_pending()
                for pending in waiting:
                    if pending.transaction.id in before:
                        self._proposals.offer(self._candidate(pending))
                before = {pending.transaction.id for pending in waiting}
            self._proposals.pool.after_block()
            self._proposals.propose(idle=idle)

    def _is_overdue(self) -> bool:
        """Return whether a pending transaction should have been committed by now.

        Phase changes that are not yet due, and later transactions of their senders, do not count:
        the leader is not at fault for them and must not be replaced.
        """
        time_s = self.read_time_s()
        proposals = self._proposals
        if proposals.is_bft and proposals.pool.next_block(self.application, time_s):
            return True
        waiting = self._validated_pending()
        is_early = self.application.is_early
        early = {pending.sender for pending in waiting if is_early(pending.transaction, time_s)}
        return any(pending.sender not in early for pending in waiting)

    def _broadcast_pending(self) -> None:
        """Broadcast pending transactions, so that all validators detect a censoring leader."""
        if not self._proposals.is_bft:
            return
        waiting = [
            (pending.transaction.raw, pending.payload) for pending in self._validated_pending()
        ]
        for name in self._others:
            if name != self.leadership.leader:
                self._proposals.send(name, waiting)

    # Linearizable reads

    async def _until_readable(self) -> None:
        """Wait until the ledger holds every block that was committed before this call."""
        read = Read()
        self._network.wake()
        try:
            while read.height == AGAIN:
                self._intake.check()
                if self.leadership.leader:
                    await self._reads.ask(self.leadership.leader, read)
                else:
                    await self._wait_for_change()
        finally:
            self._reads.end(read)
        while self.application.height < read.height:
            self._intake.check()
            await self._wait_for_change()

    async def _until_between_blocks(self) -> None:
        # A block is executed and saved without yielding to the event loop, also in a catch-up, so
        # only a failure can leave one unfinished.
        self._intake.check()

    async def _wait_for_change(self) -> None:
        self._changed.clear()
        await self._changed.wait()
