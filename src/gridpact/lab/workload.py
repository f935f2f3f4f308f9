"""A small seeded population and its transactions, for tests and studies.

All transactions are valid if they are executed in the order generated, and each phase change is
sent after the receipts of everything before it. The workload signs with simulated keys; callers do
the sending.
"""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Sequence
from datetime import UTC, datetime
from random import Random

import msgspec

from gridpact.consensus.engines import ENGINES
from gridpact.core.codec import Wire, sha256
from gridpact.core.errors import invariant
from gridpact.core.model import (
    METER_SUFFIX,
    METERING_OPERATOR,
    OPEN_PHASES,
    OPERATOR,
    PRICE_AUTHORITY,
    AccountMode,
    Clock,
    Party,
    Phase,
    Quality,
    Role,
    Side,
    SlotOrders,
    SlotReadings,
    SlotState,
    SlotTariff,
    Verdict,
)
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import DEFAULT_LIMITS, FallbackRule, Limits, Validator
from gridpact.ledger.rules.keys import CLOCK, party_key, position_key, slot_key
from gridpact.ledger.rules.transactions import (
    Ballot,
    CancelOrder,
    CastBallot,
    Kind,
    MoneyPayload,
    MovePhase,
    OrderPayload,
    PlaceOrder,
    ReadingPayload,
    ReportReading,
    SetTariff,
    Withdraw,
)
from gridpact.ledger.scores.voting import ELECTED, ELECTED_MIN, FIXED
from gridpact.node import EnginePort, SimulatedKeys, Wallet
from gridpact.node.client.submitter import NEVER_S
from gridpact.simulation.runner.genesis import simulated_genesis
from gridpact.simulation.runner.registration import MemberRegistration, registration

MARKET, SEALED_MARKET = "m", "sealed"
"""The open-order market where members trade, and a sealed-order market for studies."""
SEALED_DEPOSIT_NANO = 10**9
VALIDATORS = ("validator-a", "validator-b")
"""Validators that may jointly advance a phase when the operator is silent."""
FIRST_START_S = 1_735_689_600
"""Start of slot 0: 2025-01-01 00:00 UTC."""
SLOT_LENGTH_S = 900
TARIFF = SlotTariff(300_000, 80_000, 20_000, "north", "2025-01-01")
"""Retail, feed-in and network fee in micro-currency per kWh; the billing day is each slot's own."""
DEPOSIT_NANO = 10**15
"""Each member's deposit: one million currency units, more than its orders can ever reserve."""
ENERGY_MAX_WH = 5_000

Signed = tuple[bytes, bytes]
"""(envelope, sealed payload), as submitted to an engine."""


async def send(engine: EnginePort, batch: Sequence[Signed]) -> list[Verdict]:
    """Submit transactions together, wait for their receipts, and return a verdict for each."""
    ids = [sha256(envelope) for envelope, _ in batch]
    verdicts = await asyncio.gather(*(engine.submit(*signed) for signed in batch))
    admitted = [
        id_ for id_, verdict in zip(ids, verdicts, strict=True) if verdict == Verdict.ACCEPTED
    ]
    outcomes = iter(await engine.receipts(admitted))
    return [
        Verdict(next(outcomes).verdict) if verdict == Verdict.ACCEPTED else verdict
        for verdict in verdicts
    ]


def meter_of(member: str) -> str:
    """Return the id of a member's meter."""
    return member + METER_SUFFIX


def reporter_of(number: int, member: str) -> str:
    """Return a member's reporter: the metering operator for odd numbers, otherwise its meter."""
    return METERING_OPERATOR if number % 2 else meter_of(member)


def start_of(slot: int) -> int:
    """Return the start of a slot by its number, in seconds UTC."""
    return FIRST_START_S + slot * SLOT_LENGTH_S


def voting_on(engine: str, validators: int, otherwise: str = FIXED) -> str:
    """Return the voting policy `elected` if the engine can elect validators, else `otherwise`."""
    known = ENGINES.get(engine)
    elects = known is not None and known.elects and validators > ELECTED_MIN
    return ELECTED if elects else otherwise


class Workload:
    """Members with meters and deposits, and a generator of their transactions.

    The same seed and the same calls produce the same bytes. Slots are numbered from 0.
    """

    def __init__(
        self,
        seed: int,
        members: int,
        *,
        orders_per_slot: int = 20,
        limits: Limits = DEFAULT_LIMITS,
        validators: Sequence[str] = VALIDATORS,
        voting: str = FIXED,
        chain: str = "",
    ) -> None:
        self.members = [f"member-{number:04}" for number in range(members)]
        self.keys = SimulatedKeys(seed)
        markets = [
            book_market(
                market,
                SLOT_LENGTH_S,
                orders_per_slot=orders_per_slot,
                sealed_deposit_nano=deposit_nano,
            )
            for market, deposit_nano in ((MARKET, 0), (SEALED_MARKET, SEALED_DEPOSIT_NANO))
        ]
        deciding = dict.fromkeys(validators, Role.VALIDATOR)
        self.genesis = msgspec.structs.replace(
            simulated_genesis(
                chain or f"workload-{seed}", "EUR", markets[0], self.keys, 0, more=deciding
            ),
            markets=markets,
            validators=[Validator(party, 1) for party in validators],
            limits=limits,
            fallback=FallbackRule(quorum=2, delay_s=3600),
            voting=voting,
        )
        self.wallet = Wallet(self.keys, genesis_hash(self.genesis))
        self.phase = 0
        """Number of the last phase transaction written."""
        self._random = Random(seed)
        self._cap = orders_per_slot
        self._placed: dict[tuple[int, str], list[int]] = {}
        """Nonces of open orders by (open slot, member)."""
        self._seats: deque[tuple[int, str]] = deque()
        """Round-robin queue of the (open slot, member) pairs that are below the order limit."""

    def sign(
        self,
        sender: str,
        kind: Kind,
        body: Wire,
        payload: Wire | None = None,
        *,
        expiry_s: int = NEVER_S,
        salt: bytes = b"",
    ) -> Signed:
        """Sign the sender's next transaction."""
        return self.wallet.write(sender, kind, body, payload, expiry_s=expiry_s, salt=salt)

    def registrations(self) -> list[Signed]:
        """Register members with meters and initial deposits, effective at the first barrier.

        Account modes are assigned in rotation. The metering operator reports for every second
        member.
        """
        sent = []
        modes = list(AccountMode)
        for number, member in enumerate(self.members):
            meter, mode = meter_of(member), modes[number % len(modes)]
            joining = MemberRegistration(
                participant_id=member,
                mode=mode,
                limit_nano=DEPOSIT_NANO if mode == AccountMode.CREDIT_LIMIT else 0,
                deposit_nano=DEPOSIT_NANO,
                meters=(meter,),
                reporter=reporter_of(number, member),
            )
            sent += registration(self.wallet, joining, submitted_ms=number)
        return sent

    def tariffs(self, first: int, slots: int) -> list[Signed]:
        """Set the tariffs of a range of slots, with one deferred transaction per day."""
        by_day: dict[str, list[int]] = {}
        for slot in range(first, first + slots):
            day = datetime.fromtimestamp(start_of(slot), UTC).date().isoformat()
            by_day.setdefault(day, []).append(slot)
        return [
            self.sign(
                PRICE_AUTHORITY,
                Kind.TARIFF,
                SetTariff(
                    MARKET,
                    start_of(run[0]),
                    len(run),
                    msgspec.structs.replace(TARIFF, billing_day=day),
                    0,
                ),
            )
            for day, run in by_day.items()
        ]

    def move(self, phase: Phase, first: int, slots: int = 1, *, market: str = MARKET) -> Signed:
        """Move the slots `first`, `first + 1`, ... to their next phase."""
        self.phase += 1
        touched = range(first, first + slots) if market == MARKET else range(0)
        if phase == Phase.OPEN:
            for slot in touched:
                self._open(slot)
        elif phase == Phase.CLOSED:
            self._placed = {k: v for k, v in self._placed.items() if k[0] not in touched}
            self._seats = deque(seat for seat in self._seats if seat[0] not in touched)
        body = MovePhase(market, self.phase, phase, start_of(first), slots, 0)
        return self.sign(OPERATOR, Kind.PHASE, body)

    def opening(self, slots: int) -> list[list[Signed]]:
        """Return two transaction batches: registrations and tariffs, then the slots' opening."""
        return [self.registrations() + self.tariffs(0, slots), [self.move(Phase.OPEN, 0, slots)]]

    async def open_market(self, engine: EnginePort, slots: int = 8) -> None:
        """Send the `opening` batches to a new ledger, which then accepts orders.

        Raises:
            InvariantError: a transaction was rejected.
        """
        for batch in self.opening(slots):
            verdicts = set(await send(engine, batch))
            invariant(
                verdicts == {Verdict.ACCEPTED}, f"opening the market got the verdicts {verdicts}"
            )

    def room(self) -> int:
        """Return how many more orders fit within the limit per member and slot."""
        return sum(self._cap - len(self._placed[seat]) for seat in self._seats)

    def orders(self, count: int) -> list[Signed]:
        """Place orders of all members in turn, over all open slots, within the cap.

        Raises:
            InvariantError: more than members x open slots x cap.
        """
        sent = []
        for _ in range(count):
            invariant(bool(self._seats), f"no room for {count} orders; open more slots")
            seat = self._seats.popleft()
            sent.append(self._order(*seat))
            if len(self._placed[seat]) < self._cap:
                self._seats.append(seat)
        return sent

    def cancels(self, count: int) -> list[Signed]:
        """Cancel up to `count` randomly chosen open orders."""
        sent = []
        for _ in range(count):
            seats = [seat for seat, nonces in self._placed.items() if nonces]
            if not seats:
                break
            slot, member = seat = self._random.choice(seats)
            nonces = self._placed[seat]
            if len(nonces) == self._cap:
                self._seats.append(seat)
            nonce = nonces.pop(self._random.randrange(len(nonces)))
            body = CancelOrder(MARKET, start_of(slot), nonce)
            sent.append(self.sign(member, Kind.CANCEL, body, expiry_s=start_of(slot)))
        return sent

    def withdrawals(self, count: int) -> list[Signed]:
        """Withdraw small amounts for random members; they are paid at the next barrier."""
        return [
            self.sign(
                self._random.choice(self.members),
                Kind.WITHDRAW,
                Withdraw(self._random.randrange(10**6)),
                MoneyPayload(self._random.randrange(1, 10**6), "payout"),
            )
            for _ in range(count)
        ]

    def ballot(self, member: str, validators: Sequence[str]) -> Signed:
        """Cast a member's vote on the validators."""
        return self.sign(member, Kind.BALLOT, CastBallot(), Ballot(list(validators)))

    def readings(self, first: int, slots: int = 1, *, version: int = 1) -> list[Signed]:
        """Report one reading of every meter for each slot of a delivered range."""
        sent = []
        for slot in range(first, first + slots):
            for number, member in enumerate(self.members):
                meter = meter_of(member)
                body = ReportReading(MARKET, start_of(slot), member, meter)
                import_wh, export_wh = self._random.randrange(ENERGY_MAX_WH), 0
                if self._random.random() < 0.5:
                    import_wh, export_wh = export_wh, import_wh
                payload = ReadingPayload(version, Quality.MEASURED, import_wh, export_wh)
                reporter = reporter_of(number, member)
                sent.append(self.sign(reporter, Kind.READING, body, payload))
        return sent

    async def resume(self, engine: EnginePort, slots: int) -> None:
        """Load nonces, the phase number and open orders from a ledger.

        Args:
            slots: how many slots, from 0 on, may be open.
        """
        fixed = [party.party for party in self.genesis.parties]
        names = [*fixed, *self.members, *map(meter_of, self.members)]
        clock, *parties = await engine.values([CLOCK, *map(party_key, names)])
        self.phase = clock.phase if isinstance(clock, Clock) else 0
        for name, party in zip(names, parties, strict=True):
            self.wallet.resume(name, party.nonce if isinstance(party, Party) else 0)
        self._placed.clear()
        self._seats.clear()
        for slot in range(slots):
            if await _phase_of(engine, slot) != Phase.OPEN:
                continue
            self._open(slot)
            keys = [
                position_key("orders", member, MARKET, start_of(slot)) for member in self.members
            ]
            for member, stored in zip(self.members, await engine.values(keys), strict=True):
                if isinstance(stored, SlotOrders):
                    self._placed[slot, member] = [order.nonce for order in stored.orders]
        self._seats = deque(seat for seat in self._seats if len(self._placed[seat]) < self._cap)

    async def batches(
        self, engine: EnginePort, *, slots: int = 2, size: int = 8
    ) -> AsyncIterator[list[Signed]]:
        """Yield batches forever, trading one window after another from open to final.

        The generator continues from the ledger's current state, so it can restart after a crash.
        The caller must have all receipts of a batch before it requests the next.

        Args:
            slots: number of slots per window, which change phase together.
            size: approximate number of orders per batch, and of order batches per window.
        """
        first = 0
        while await _phase_of(engine, first) == Phase.FINAL:
            first += slots
        await self.resume(engine, first + slots)
        if await engine.values([party_key(meter_of(self.members[-1]))]) == [None]:
            yield self.registrations()
        while True:
            phase = await _phase_of(engine, first)
            if phase is None:
                yield self.tariffs(first, slots)
            elif phase == Phase.OPEN:
                for _ in range(size):
                    yield self.orders(min(size, self.room())) + self.cancels(1)
                    yield self.withdrawals(1)
            elif phase in {Phase.DELIVERED, Phase.SETTLED}:
                version = 1
                key = position_key("readings", self.members[0], MARKET, start_of(first))
                (stored,) = await engine.values([key])
                if isinstance(stored, SlotReadings):
                    version += max(reading.version for reading in stored.readings)
                yield self.readings(first, slots, version=version)
            elif phase == Phase.FINAL:
                first += slots
                continue
            yield [self.move(_AFTER[phase], first, slots)]

    def _open(self, slot: int) -> None:
        for member in self.members:
            self._placed[slot, member] = []
            self._seats.append((slot, member))

    def _order(self, slot: int, member: str) -> Signed:
        """Place a random order whose private limit lies between its price and the grid's price."""
        rng = self._random
        low = TARIFF.feed_in_micro_per_kwh
        high = TARIFF.retail_micro_per_kwh - TARIFF.network_fee_micro_per_kwh
        price, side = rng.randint(low, high), rng.choice(list(Side))
        limit = rng.randint(price, high) if side == Side.BID else rng.randint(low, price)
        payload = OrderPayload(
            side, price, rng.randint(1, ENERGY_MAX_WH), limit, rng.randrange(10**6)
        )
        body = PlaceOrder(MARKET, start_of(slot))
        signed = self.sign(member, Kind.ORDER, body, payload, expiry_s=start_of(slot))
        self._placed[slot, member].append(self.wallet.next_nonce(member) - 1)
        return signed


_AFTER: dict[Phase | None, Phase] = dict(zip((None, *OPEN_PHASES), OPEN_PHASES, strict=False))
"""The successor of each phase; None precedes the first phase."""


async def _phase_of(engine: EnginePort, slot: int) -> Phase | None:
    """Return the phase of a slot; None before it is open."""
    (state,) = await engine.values([slot_key(MARKET, start_of(slot))])
    return state.phase if isinstance(state, SlotState) else None
