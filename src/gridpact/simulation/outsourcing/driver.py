"""Driver of a chain with simulated parties: it signs for them and advances market time."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import starmap

from gridpact.core.codec import Wire
from gridpact.core.model import (
    OPERATOR,
    PRICE_AUTHORITY,
    Clock,
    Party,
    Phase,
    Role,
    SlotTariff,
)
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import CLOCK, party_key
from gridpact.ledger.rules.transactions import Kind, SetTariff
from gridpact.node import EnginePort, SimulatedKeys, Wallet
from gridpact.node.client.submitter import TransactionRequest
from gridpact.simulation.runner.genesis import simulated_genesis
from gridpact.simulation.runner.outbox import Outbox
from gridpact.simulation.runner.registration import MemberRegistration, list_registration_bodies

GRID_COMPANY = "grid-company"
MARKET = "tracing"
CURRENCY = "EUR"
SLOT_S = 900
START_S = 1_704_067_200
"""Arbitrary start of market time in a simulated job: midnight UTC on 2024-01-01."""
SLOTS = 4_000
"""Number of slots that get a tariff so that they can be opened; nobody trades in them."""
TARIFF = SlotTariff(1, 0, 0, "none", "2024-01-01")


def genesis_of_trace(keys: SimulatedKeys, chain: str = "tracing", validators: int = 1) -> Genesis:
    """Return the genesis file of a chain for carbon tracing jobs and child chain anchors."""
    market = book_market(MARKET, SLOT_S)
    return simulated_genesis(chain, CURRENCY, market, keys, validators)


class ChainDriver:
    """Signs for all parties of a chain, and moves its market time from barrier to barrier."""

    def __init__(self, outbox: Outbox, start_s: int = START_S, slot_s: int = SLOT_S) -> None:
        """Attach to a chain.

        Args:
            outbox: outbox of the chain.
            start_s: start of the next slot to open.
            slot_s: slot length of the chain's market.
        """
        self.wallet, self.market, self.now_s = outbox.wallet, outbox.market, start_s
        self._outbox, self._slot_s, self._priced = outbox, slot_s, False

    @classmethod
    def on(cls, engine: EnginePort, keys: SimulatedKeys) -> ChainDriver:
        """Attach to a chain made by `genesis_of_trace`; call `resume` if it is not new."""
        return cls(Outbox(engine, Wallet(keys, engine.genesis_hash), MARKET))

    async def read_phase(self) -> int:
        """Return the number of the last barrier."""
        (clock,) = await self.values([CLOCK])
        return clock.phase if isinstance(clock, Clock) else 0

    async def open(self, roles: Mapping[str, Role | None], deposit_nano: int = 0) -> None:
        """Register parties by role; the grid operator deposits the maximum cost of a job."""
        transactions: list[TransactionRequest] = []
        for name, role in roles.items():
            paid_nano = deposit_nano if name == GRID_COMPANY else 0
            joining = MemberRegistration(participant_id=name, role=role, deposit_nano=paid_nano)
            transactions += starmap(
                self._outbox.by_operator, list_registration_bodies(self.wallet.keys, joining)
            )
        if not self._priced:
            tariff = SetTariff(self.market, self.now_s, SLOTS, TARIFF, 0)
            transactions.append(self._outbox.by(PRICE_AUTHORITY, Kind.TARIFF, tariff))
            self._priced = True
        await self._outbox.submit_checked(transactions)
        await self.barrier()

    async def resume(self, parties: Sequence[str]) -> None:
        """Restore market time and the nonces of the operator and `parties` from the ledger."""
        names = [OPERATOR, *parties]
        entries = await self.values([party_key(name) for name in names])
        for name, party in zip(names, entries, strict=True):
            self.wallet.resume(name, party.nonce if isinstance(party, Party) else 0)
        phase = await self.read_phase()
        self._priced = phase > 0
        # A phase opens at most one slot, so this is past every slot opened so far.
        self.now_s = START_S + phase * SLOT_S

    async def send(
        self, transactions: Iterable[tuple[str, Kind, Wire] | tuple[str, Kind, Wire, Wire]]
    ) -> None:
        """Sign and submit (sender, kind, body[, payload]) tuples, which must all be accepted."""
        await self._outbox.submit_checked([self._outbox.by(*fields) for fields in transactions])

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Read state values."""
        return await self._outbox.engine.values(keys)

    async def barrier(self) -> None:
        """Open a slot, which executes all deferred transactions."""
        await self._move(Phase.OPEN)
        self.now_s += self._slot_s

    async def finish(self) -> None:
        """Finalize the most recently opened slot, so that later barriers need no new slot."""
        self.now_s -= self._slot_s
        for phase in Phase:
            if phase > Phase.OPEN and phase != Phase.REVEALED:
                await self._move(phase)
        self.now_s += self._slot_s

    async def pass_by(self, deadline_s: int) -> None:
        """Advance market time past a deadline."""
        self.now_s = max(self.now_s, deadline_s + self._slot_s)
        await self._move(Phase.OPEN)
        await self._move(Phase.CLOSED)
        self.now_s += self._slot_s

    async def _move(self, phase: Phase) -> None:
        await self._outbox.submit_checked([self._outbox.phase(phase, self.now_s, 1)])
