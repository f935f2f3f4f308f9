"""The outbox through which a simulated population submits its transactions."""

import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import cache, partial
from itertools import groupby
from pathlib import Path
from typing import cast

from gridpact.core.codec import Wire
from gridpact.core.errors import GridpactError, invariant
from gridpact.core.model import OPERATOR, Phase, Slot, Verdict, uses_nonce
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node import EnginePort, Wallet
from gridpact.node.client.submitter import (
    NEVER_S,
    Author,
    Position,
    SubmissionOutcome,
    Submitter,
    TransactionRequest,
)
from gridpact.node.rpc.direct_reads import DirectReadEngine
from gridpact.simulation.runner.rejected_orders import LATE, RejectedOrders
from gridpact.simulation.runner.simulated_voters import SimulatedVoters
from gridpact.simulation.runner.trade_log import TradeLog

Signed = TransactionRequest | tuple[bytes, bytes]
"""A transaction from `Outbox.by`, or the envelope and sealed payload that a wallet wrote."""
OnOutcome = Callable[[SubmissionOutcome], None]

# Nonces order only one sender's transactions. A validator forwards up to 256 in one message, which
# is lost or repeated as a whole, so a phase change at its end cannot overtake the others.
HELD_MAX = 250


class SolverJobError(GridpactError):
    """The operator's solver failed, or the ledger rejected its result."""


def require_accepted(verdict: Verdict) -> None:
    """Raise InvariantError if the ledger has rejected a transaction of the simulation."""
    message = f"the ledger rejected a transaction of the simulation: {verdict.name}"
    invariant(verdict == Verdict.ACCEPTED, message)


class Outbox(Submitter):
    """A submitter that holds the keys of all simulated parties and counts result codes."""

    def __init__(self, engine: EnginePort, wallet: Wallet, market: str) -> None:
        super().__init__(engine)
        self.engine, self.wallet, self.market = engine, wallet, market
        self.verdicts: Counter[str] = Counter()
        """Number of submitted transactions by verdict name."""
        self.rejected = RejectedOrders()
        self.clearing_s = 0.0
        """Total time from gate closure to the receipt of `cleared`, in seconds."""
        self.trade_log: TradeLog | None = None
        """Receives all orders and trades, if the caller of the run wants them."""
        self.author = cache(self._author)
        self.on_change: Callable[[], None] = lambda: None
        """Called after each submission, and after each foreign write."""
        self.trusts_wallet = False
        """Whether nobody else signs for the parties, so that their nonces need not be read."""
        self.joins_phases = False
        """Whether `hold` delays transactions, so that reads miss them until they are sent."""
        self._held: list[tuple[TransactionRequest, OnOutcome]] = []
        self.voters: SimulatedVoters | None = None
        """Members that commit each submission before the engine executes it."""
        self.solver_homes: dict[str, Path] = {}
        """The validators' folders by name, if they run the solver instead of the operator."""
        self.advance: Callable[[Slot, Phase], Awaitable[None]]
        """Waits until the operator's duty has moved a slot to a phase; set by `DayTrader`."""
        self.solve: Callable[[Slot], Awaitable[object]]
        """Closes a slot's gate and returns the solver's result; set by `DayTrader`."""

    def _author(self, party: str) -> Author:
        return Author(party, partial(self.wallet.sign, party), partial(self.wallet.salt, party))

    def by(
        self,
        sender: str,
        kind: Kind,
        body: Wire,
        payload: Wire | None = None,
        *,
        expiry_s: int = NEVER_S,
    ) -> TransactionRequest:
        """Return a transaction of the sender; it gets its nonce and signature when it is sent."""
        return TransactionRequest(self.author(sender), kind, body, payload, expiry_s)

    def by_operator(
        self, kind: Kind, body: Wire, payload: Wire | None = None
    ) -> TransactionRequest:
        """Return a transaction of the operator."""
        return self.by(OPERATOR, kind, body, payload)

    def phase(self, phase: Phase, first_start_s: int, slots: int) -> TransactionRequest:
        """Return a phase change for a range of slots; it is numbered when it is sent."""
        body = MovePhase(self.market, 0, phase, first_start_s, slots, 0)
        return self.by_operator(Kind.PHASE, body)

    async def move(self, slots: Sequence[Slot], *phases: Phase) -> None:
        """Move slots through the given phases outside the timetable, as when reopening a gate."""
        started = time.perf_counter()
        await self.submit_checked(
            [self.phase(phase, slots[0].start_s, len(slots)) for phase in phases]
        )
        if Phase.CLEARED in phases:
            self.clearing_s += time.perf_counter() - started

    async def hold(
        self, transactions: Iterable[TransactionRequest], on_outcome: OnOutcome | None = None
    ) -> None:
        """Hold transactions back for the next submission or `advance`, if phases are joined."""
        on_outcome = on_outcome or (lambda outcome: require_accepted(outcome.verdict))
        held = [(transaction, on_outcome) for transaction in transactions]
        is_limited = self.voters is None  # Simulated voters forward nothing.
        if is_limited and len(self._held) + len(held) > HELD_MAX:
            await self.flush()
        self._held += held
        if not self.joins_phases or (is_limited and len(held) > HELD_MAX):
            await self.flush()

    async def flush(self) -> None:
        """Submit the transactions that are held back."""
        if self._held:
            await self.submit([])

    async def submit_before(
        self, transactions: Iterable[TransactionRequest], slot: Slot, phase: Phase
    ) -> list[SubmissionOutcome]:
        """Submit transactions, wait until a slot is in a phase, and return their outcomes."""
        outcomes: list[SubmissionOutcome] = []
        await self.hold(transactions, outcomes.append)
        await self.advance(slot, phase)
        return outcomes

    async def submit(
        self, written: Sequence[TransactionRequest], position: Position | None = None
    ) -> list[SubmissionOutcome]:
        """Submit transactions after the held ones, and return the result code and nonce of each."""
        held, self._held = self._held, []
        written = [*(transaction for transaction, _ in held), *written]
        needs_number = any(item.kind in {Kind.PHASE, Kind.BARRIER} for item in written)
        if self.trusts_wallet:
            known = position or (await self.read_position(()) if needs_number else Position(0, {}))
            parties = {item.author.party for item in written}
            nonces = {name: self.wallet.next_nonce(name) - 1 for name in parties}
            position = Position(known.phase, {**nonces, **known.nonces})
        outcomes = await super().submit(written, position)
        for transaction, (verdict, nonce) in zip(written, outcomes, strict=True):
            if uses_nonce(verdict):  # Callers may also sign with the wallet itself.
                self.wallet.resume(transaction.author.party, nonce)
            # Simulated voters report their late orders as a whole.
            if verdict != Verdict.ACCEPTED and not (self.voters and verdict in LATE):
                self.rejected.count(transaction.author.party, transaction.kind, verdict)
        self._record([outcome.verdict for outcome in outcomes])
        for (_, on_outcome), outcome in zip(held, outcomes, strict=False):
            is_late = self.joins_phases and not self.voters and outcome.verdict in LATE
            invariant(not is_late, "a phase change has overtaken an order of the simulation")
            on_outcome(outcome)
        return outcomes[len(held) :]

    async def transmit(
        self,
        signed: Iterable[tuple[bytes, bytes]],
        fill_gaps: Callable[[Sequence[Verdict]], Iterable[tuple[bytes, bytes]]] = lambda _: (),
    ) -> list[Verdict]:
        """Submit envelopes, through the simulated voters if there are any."""
        if self.voters is not None and (signed := list(signed)):
            return await self.voters.commit(signed, super().transmit)
        return await super().transmit(signed, fill_gaps)

    def note_foreign_write(self) -> None:
        """Make later reads include what a validator has submitted itself, past this outbox."""
        if isinstance(self.engine, DirectReadEngine):
            self.engine.note_foreign_write()
        self.on_change()

    def _record(self, verdicts: list[Verdict]) -> list[Verdict]:
        self.verdicts.update(verdict.name for verdict in verdicts)
        self.on_change()
        return verdicts

    async def send(self, transactions: Iterable[Signed]) -> list[Verdict]:
        """Submit transactions, and wait until each is durable or rejected."""
        verdicts: list[Verdict] = []
        for unsigned, batch in groupby(
            transactions, key=lambda item: isinstance(item, TransactionRequest)
        ):
            if unsigned:
                outcomes = await self.submit(cast("list[TransactionRequest]", list(batch)))
                verdicts += [outcome.verdict for outcome in outcomes]
            else:
                await self.flush()
                signed = cast("Iterable[tuple[bytes, bytes]]", batch)
                verdicts += self._record(await self.transmit(signed))
        return verdicts

    async def submit_checked(self, transactions: Iterable[Signed]) -> None:
        """Submit transactions and raise InvariantError if any is rejected."""
        for verdict in await self.send(transactions):
            require_accepted(verdict)
