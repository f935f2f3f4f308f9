"""An in-memory ledger for tests, which signs transactions, executes blocks and exposes state.

It drives `Application` as a host does, without disk, processes or clock. After every block it
checks the invariants: money and escrow add up, energy and carbon balance in every slot, and the
state root equals that of a tree rebuilt from all entries.
"""

from collections.abc import Iterable, Sequence
from functools import cache

import msgspec
from tests.support.balances import balance_violations

from gridpact.core.codec import Wire, sha256
from gridpact.core.model import (
    AccountMode,
    Agreement,
    Bill,
    Certificate,
    Contract,
    CreditNote,
    MemberCarbon,
    MicrogridBid,
    Order,
    Party,
    Phase,
    Quality,
    Role,
    Seal,
    Settlement,
    Side,
    SlotCarbon,
    SlotContracts,
    SlotOrders,
    SlotReadings,
    SlotSeals,
    SlotState,
    SlotTariff,
    TieRule,
    Verdict,
)
from gridpact.core.model.microgrids import SteppedBid, StorageCertificate
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.app.application import (
    Application,
    BlockResult,
    Candidate,
    UndecodableTransaction,
)
from gridpact.ledger.app.conservation import energy_residual_wh
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.app.genesis_files import GENESIS_VERSION
from gridpact.ledger.carbon.balance import carbon_residuals
from gridpact.ledger.kernel import Account, Entry, account_key, system_key
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, EngineState, Proposal
from gridpact.ledger.kernel.envelope import Transaction, sealed_payload, sign_envelope
from gridpact.ledger.kernel.statemap import StateMap
from gridpact.ledger.orderbook.rules import book_market, book_rules
from gridpact.ledger.rules.device_limits import UNIT_LIMITS_SINCE, SetUnitLimits, UnitLimits
from gridpact.ledger.rules.genesis import (
    DEFAULT_LIMITS,
    FallbackRule,
    Genesis,
    GenesisParty,
    Limits,
    Validator,
)
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import (
    bill_key,
    credit_key,
    party_key,
    position_key,
    slot_key,
)
from gridpact.ledger.rules.transactions import (
    AllotMemberCarbon,
    AllotSlotCarbon,
    BatchPayload,
    BidPayload,
    CancelOrder,
    Curtail,
    CurtailedTrade,
    CurtailmentPayload,
    Deposit,
    GrantRole,
    Kind,
    MemberCarbonPayload,
    MoneyPayload,
    MovePhase,
    OrderBatchPayload,
    OrderPayload,
    ParticipantPayload,
    PlaceBid,
    PlaceOrder,
    PlaceOrderBatch,
    ProposeClearing,
    ReadingPayload,
    RegisterMeter,
    RegisterParticipant,
    ReportBatch,
    ReportReading,
    RevealOrder,
    RotateKey,
    SealOrder,
    SetTariff,
    SlotReading,
    SteppedBidPayload,
    Withdraw,
    order_commitment,
)
from gridpact.node import SimulatedKeys, Wallet
from gridpact.node.engine.signature_worker import verify_signature

Signed = tuple[bytes, bytes]
"""(envelope, salt || payload)"""

OPERATOR, PRICES, METERING = "operator", "prices", "metering"
AUDITOR = "auditor"
"""A party whose role permits none of the transaction kinds."""
VALIDATORS = ("val-1", "val-2", "val-3")
MARKET, OTHER_MARKET = "lv1", "lv2"
SLOT = 1_699_999_200
"""Start of the first slot that tests trade, aligned to the slot lengths of both markets."""
LENGTH_S, OTHER_LENGTH_S = 900, 1_800
DELAY_S = 3_600
"""Validators may move a phase this long after the end of its slots."""
NEVER = 2**40
"""Expiry time for transactions that should never expire."""
DAY = "2023-11-14"
TARIFF = SlotTariff(300_000, 80_000, 20_000, "north", DAY)
"""Import 0.30, export 0.08, network fee 0.02 per kWh."""
KWH = 1_000
CONNECTIONS = b"\xc0" * 32
"""Placeholder hash of the connection map, which these tests never read."""
SEAL_SALT = b"\x5e" * 32
"""Salt of the sealed orders that tests reveal."""
UNIT = 10**9
"""One currency unit, in nano."""
WAY = (Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED, Phase.METERED, Phase.SETTLED, Phase.FINAL)
"""The phases after `open`."""
SEALED_WAY = tuple(Phase)[1:]
"""The phases after `open` in a market with sealed orders."""

verify_once = cache(verify_signature)
"""Cached signature verification, because tests check the same signature many times."""


def genesis_with(
    keys: SimulatedKeys,
    *,
    tie: TieRule = TieRule.PRO_RATA,
    orders_per_slot: int = 3,
    sealed_deposit_nano: int = 0,
    other_deposit_nano: int = 0,
    limits: Limits = DEFAULT_LIMITS,
    fallback: FallbackRule | None = None,
    parties: Iterable[tuple[str, Role]] = (),
) -> Genesis:
    """One operator, one price authority, one metering operator, three validators, an auditor."""
    everybody = [
        (OPERATOR, Role.OPERATOR),
        (PRICES, Role.PRICE_AUTHORITY),
        (METERING, Role.METERING_OPERATOR),
        (AUDITOR, Role.AUDITOR),
        *((validator, Role.VALIDATOR) for validator in VALIDATORS),
        *parties,
    ]
    return Genesis(
        version=GENESIS_VERSION,
        app_version=RULES_VERSION,
        chain="bench",
        currency="EUR",
        network="",
        previous=b"",
        markets=[
            book_market(
                name,
                length_s,
                tie=tie,
                orders_per_slot=orders_per_slot,
                sealed_deposit_nano=deposit_nano,
                settlement=Settlement.FIRM,
            )
            for name, length_s, deposit_nano in (
                (MARKET, LENGTH_S, sealed_deposit_nano),
                (OTHER_MARKET, OTHER_LENGTH_S, other_deposit_nano),
            )
        ],
        parties=[GenesisParty(party, keys.pair(party)[0], int(role)) for party, role in everybody],
        validators=[Validator(party, 1) for party in VALIDATORS],
        limits=limits,
        fallback=fallback or FallbackRule(quorum=2, delay_s=DELAY_S),
    )


def decided_by(names: Iterable[str], keys: SimulatedKeys) -> Genesis:
    """Return the default genesis with these validators."""
    added = [(name, Role.VALIDATOR) for name in names]
    validators = [Validator(name, 1) for name, _ in added]
    return msgspec.structs.replace(genesis_with(keys, parties=added), validators=validators)


def with_one_seat(genesis: Genesis) -> Genesis:
    """Return the genesis with only its first validator, so that the operator needs no proposals."""
    return msgspec.structs.replace(genesis, validators=genesis.validators[:1])


def settled_by(settlement: Settlement, genesis: Genesis) -> Genesis:
    """Return the genesis with another settlement rule in every market."""
    markets = [
        msgspec.structs.replace(
            market, rules=msgspec.structs.replace(book_rules(market), settlement=settlement)
        )
        for market in genesis.markets
    ]
    return msgspec.structs.replace(genesis, markets=markets)


def engine_of(genesis: Genesis, name: str = "embedded") -> EngineState:
    """Return the initial state that a consensus engine of this name would report."""
    return EngineState(name, 0, 0, sorted((v.party, v.weight) for v in genesis.validators))


class Bench:
    """An in-memory ledger with the keys of all parties."""

    sellers: tuple[str, ...] | None = None
    """Members that `join` gives unit limits in a bilateral market; None for all."""

    def __init__(
        self,
        genesis: Genesis | None = None,
        keys: SimulatedKeys | None = None,
        rules: int | None = None,
        engine: str = "embedded",
    ) -> None:
        self.keys = keys or SimulatedKeys(7)
        self.genesis = genesis or with_one_seat(genesis_with(self.keys))
        if rules is not None:
            self.genesis = msgspec.structs.replace(self.genesis, app_version=rules)
        self.application = Application(self.genesis, engine_of(self.genesis, engine), verify_once)
        self.application.init_chain()
        self.wallet = Wallet(self.keys, self.application.genesis_hash)
        self.result: BlockResult | None = None
        """Result of the last block."""
        self.told_by_id: dict[bytes, Verdict] = {}
        """Verdict of every executed transaction, by transaction id."""
        self.events: dict[str, Verdict] = {}
        """Verdict of every barrier event, such as a deferred transaction, by subject."""

    # Transaction builders

    def write(
        self,
        sender: str,
        kind: Kind,
        body: Wire,
        payload: Wire | None = None,
        *,
        expiry_s: int = NEVER,
        salt: bytes = b"",
    ) -> Signed:
        """Sign a transaction with the sender's next nonce."""
        return self.wallet.write(sender, kind, body, payload, expiry_s=expiry_s, salt=salt)

    def sign(
        self,
        sender: str,
        kind: int,
        body: Wire,
        payload: Wire | None = None,
        *,
        nonce: int,
        key_of: str = "",
        chain: bytes = b"",
        expiry_s: int = NEVER,
    ) -> Signed:
        """Sign a transaction with an arbitrary nonce, key, chain or kind."""
        sealed = b"" if payload is None else sealed_payload(b"\x05" * 32, payload)
        raw = sign_envelope(
            genesis_hash=chain or self.application.genesis_hash,
            signing_key=self.keys.pair(key_of or sender)[1],
            sender=sender,
            nonce=nonce,
            kind=kind,
            expiry_s=expiry_s,
            body=body,
            sealed=sealed,
        )
        return raw, sealed

    def register(
        self,
        participant: str,
        mode: AccountMode = AccountMode.PREPAID,
        limit_nano: int = 0,
        *,
        sender: str = OPERATOR,
        key_of: str = "",
        submitted_ms: int = 0,
    ) -> Signed:
        public_key = self.keys.pair(key_of or participant)[0]
        return self.write(
            sender,
            Kind.REGISTER_PARTICIPANT,
            RegisterParticipant(participant, public_key, submitted_ms),
            ParticipantPayload(self.keys.secret(participant), mode, limit_nano),
        )

    def meter(
        self,
        owner: str,
        meter: str = "",
        *,
        reporter: str = "",
        sender: str = OPERATOR,
        submitted_ms: int = 0,
    ) -> Signed:
        meter = meter or f"{owner}.meter"
        public_key = self.keys.pair(meter)[0]
        body = RegisterMeter(meter, public_key, owner, reporter or meter, submitted_ms)
        return self.write(sender, Kind.REGISTER_METER, body)

    def grant(
        self,
        party: str,
        role: Role,
        *,
        granted: int = 1,
        sender: str = OPERATOR,
        submitted_ms: int = 0,
    ) -> Signed:
        return self.write(sender, Kind.GRANT_ROLE, GrantRole(party, role, granted, submitted_ms))

    def rotate(self, sender: str, key_of: str, *, submitted_ms: int = 0) -> Signed:
        """Sign a rotation to the key of the simulated party `key_of`."""
        public_key = self.keys.pair(key_of)[0]
        return self.write(sender, Kind.ROTATE_KEY, RotateKey(public_key, submitted_ms))

    def deposit(
        self,
        participant: str,
        amount_nano: int,
        *,
        sender: str = OPERATOR,
        submitted_ms: int = 0,
        reference: str = "",
    ) -> Signed:
        payload = MoneyPayload(amount_nano, reference)
        return self.write(sender, Kind.DEPOSIT, Deposit(participant, submitted_ms), payload)

    def withdraw(self, sender: str, amount_nano: int, *, submitted_ms: int = 0) -> Signed:
        payload = MoneyPayload(amount_nano, "out")
        return self.write(sender, Kind.WITHDRAW, Withdraw(submitted_ms), payload)

    def tariff(
        self,
        prices: SlotTariff = TARIFF,
        *,
        first_s: int = SLOT,
        slots: int = 1,
        market: str = MARKET,
        sender: str = PRICES,
        submitted_ms: int = 0,
    ) -> Signed:
        body = SetTariff(market, first_s, slots, prices, submitted_ms)
        return self.write(sender, Kind.TARIFF, body)

    def bid(self, sender: str, price: int, energy_wh: int, **more: int) -> Signed:
        return self.order(sender, Side.BID, price, energy_wh, **more)

    def offer(self, sender: str, price: int, energy_wh: int, **more: int) -> Signed:
        return self.order(sender, Side.OFFER, price, energy_wh, **more)

    def order(
        self,
        sender: str,
        side: Side,
        price: int,
        energy_wh: int,
        *,
        limit: int | None = None,
        slot_s: int = SLOT,
        submitted_ms: int = 0,
        expiry_s: int = NEVER,
    ) -> Signed:
        limit = price if limit is None else limit
        payload = OrderPayload(side, price, energy_wh, limit, submitted_ms)
        body = PlaceOrder(MARKET, slot_s)
        return self.write(sender, Kind.ORDER, body, payload, expiry_s=expiry_s)

    def order_batch(self, sender: str, starts_s: list[int], orders: list[OrderPayload]) -> Signed:
        body = PlaceOrderBatch(MARKET, starts_s)
        return self.write(sender, Kind.ORDER_BATCH, body, OrderBatchPayload(orders))

    def cancel(self, sender: str, order_nonce: int, *, slot_s: int = SLOT) -> Signed:
        return self.write(sender, Kind.CANCEL, CancelOrder(MARKET, slot_s, order_nonce))

    def seal(
        self, sender: str, order: OrderPayload, *, slot_s: int = SLOT, sealed_by: str = ""
    ) -> Signed:
        """Sign a sealed order; `sealed_by` binds the commitment to another party."""
        sealed = sealed_payload(SEAL_SALT, order)
        commitment = order_commitment(sealed_by or sender, MARKET, slot_s, sha256(sealed))
        return self.write(sender, Kind.SEALED_ORDER, SealOrder(MARKET, slot_s, commitment))

    def reveal(self, sender: str, nonce: int, order: OrderPayload, *, slot_s: int = SLOT) -> Signed:
        return self.write(
            sender, Kind.REVEAL, RevealOrder(MARKET, slot_s, nonce), order, salt=SEAL_SALT
        )

    def microgrid(
        self, sender: str, bid: MicrogridBid, *, slot_s: int = SLOT, market: str = MARKET
    ) -> Signed:
        """Sign a microgrid bid, with or without steps."""
        body = PlaceBid(market, slot_s)
        if isinstance(bid, SteppedBid):
            return self.write(sender, Kind.STEPPED_BID, body, SteppedBidPayload(bid))
        return self.write(sender, Kind.BID, body, BidPayload(bid))

    def clearing(
        self,
        certificate: Certificate,
        *left_out: str,
        sender: str = OPERATOR,
        slot_s: int = SLOT,
        market: str = MARKET,
        salt: bytes = b"",
    ) -> Signed:
        body = ProposeClearing(market, slot_s, list(left_out))
        is_storage = isinstance(certificate, StorageCertificate)
        kind = Kind.STORAGE_CLEARING if is_storage else Kind.CLEARING
        return self.write(sender, kind, body, certificate, salt=salt)

    def curtailment(
        self,
        *cuts: tuple[int, int, str],
        sender: str = OPERATOR,
        slot_s: int = SLOT,
        submitted_ms: int = 0,
    ) -> Signed:
        """Sign a curtailment, given (trade, Wh, branch or bus) for each curtailed trade."""
        payload = CurtailmentPayload([CurtailedTrade(*cut) for cut in cuts])
        return self.write(sender, Kind.CURTAILMENT, Curtail(MARKET, slot_s, submitted_ms), payload)

    def member_carbon(
        self,
        participant: str,
        *parts: MemberCarbon,
        sender: str = OPERATOR,
        first_s: int = SLOT,
        submitted_ms: int = 0,
        market: str = MARKET,
    ) -> Signed:
        """Sign a member's carbon parts for consecutive slots."""
        body = AllotMemberCarbon(market, first_s, participant, submitted_ms)
        return self.write(sender, Kind.MEMBER_CARBON, body, MemberCarbonPayload(list(parts)))

    def slot_carbon(
        self,
        *slots: SlotCarbon,
        sender: str = OPERATOR,
        first_s: int = SLOT,
        submitted_ms: int = 0,
        market: str = MARKET,
    ) -> Signed:
        """Sign the carbon totals of consecutive slots, which put the members' parts into effect."""
        body = AllotSlotCarbon(market, first_s, list(slots), CONNECTIONS, submitted_ms)
        return self.write(sender, Kind.SLOT_CARBON, body)

    def batch(
        self,
        owner: str,
        net_wh: Sequence[int],
        *,
        sender: str = METERING,
        version: int = 1,
        quality: Quality = Quality.MEASURED,
        first_s: int = SLOT,
    ) -> Signed:
        """Sign net readings of consecutive slots; + is export."""
        readings = [SlotReading(quality, max(0, -net), max(0, net)) for net in net_wh]
        body = ReportBatch(MARKET, first_s, owner, f"{owner}.meter")
        return self.write(sender, Kind.READING_BATCH, body, BatchPayload(version, readings))

    def phase(
        self,
        phase: Phase,
        *,
        first_s: int = SLOT,
        slots: int = 1,
        number: int | None = None,
        sender: str = OPERATOR,
        not_before_s: int = 0,
        market: str = MARKET,
    ) -> Signed:
        number = self.application.phase + 1 if number is None else number
        body = MovePhase(market, number, phase, first_s, slots, not_before_s)
        return self.write(sender, Kind.PHASE, body)

    def reading(
        self,
        owner: str,
        import_wh: int = 0,
        export_wh: int = 0,
        *,
        meter: str = "",
        sender: str = "",
        version: int = 1,
        quality: Quality = Quality.MEASURED,
        slot_s: int = SLOT,
    ) -> Signed:
        meter = meter or f"{owner}.meter"
        body = ReportReading(MARKET, slot_s, owner, meter)
        payload = ReadingPayload(version, quality, import_wh, export_wh)
        return self.write(sender or meter, Kind.READING, body, payload)

    def use_key(self, party: str, key_of: str) -> None:
        """From now on the party signs with the key of the simulated party `key_of`."""
        self.keys._pairs[party] = self.keys.pair(key_of)

    # Block execution

    def candidates(
        self, transactions: Iterable[Signed]
    ) -> list[Candidate | UndecodableTransaction]:
        """Decode and check received transactions, as a host does."""
        return [self.candidate(raw, sealed) for raw, sealed in transactions]

    def candidate(self, raw: bytes, sealed: bytes) -> Candidate | UndecodableTransaction:
        transaction = self.application.readable(raw)
        if isinstance(transaction, Verdict):
            return UndecodableTransaction(sha256(raw), transaction)
        verdict = verify_payload_hash(transaction, sealed, self.application.rules)
        if verdict != Verdict.ACCEPTED:
            return UndecodableTransaction(transaction.id, verdict)
        return self.checked(transaction, sealed)

    def checked(self, transaction: Transaction, sealed: bytes) -> Candidate:
        envelope = transaction.envelope
        party = self.application.party(envelope.sender)
        if party is None:
            return Candidate(transaction, sealed, b"", False)
        good = verify_once(party.public_key, transaction.digest, envelope.signature)
        return Candidate(transaction, sealed, party.public_key, good)

    def block(self, *transactions: Signed, time_s: int = 0) -> BlockResult:
        """Propose, validate and execute one block, as honest replicas do."""
        offered = self.candidates(transactions)
        readable = [c for c in offered if isinstance(c, Candidate)]
        proposal, chosen = self.application.prepare_proposal(readable, time_s)
        assert chosen == offered, "a transaction was rejected at admission"
        assert self.application.process_proposal(proposal, offered)
        return self._execute(proposal, offered)

    def decide(self, *transactions: Signed, time_s: int = 0) -> BlockResult:
        """Execute a block without admission checks, as if a faulty proposer had built it."""
        return self._execute(self.proposal(transactions, time_s), self.candidates(transactions))

    def proposal(self, transactions: Sequence[Signed], time_s: int = 0) -> Proposal:
        application = self.application
        raws = [raw for raw, _ in transactions]
        return Proposal(FORMAT_VERSION, application.height + 1, time_s, application.last_hash, raws)

    def _execute(
        self, proposal: Proposal, candidates: list[Candidate | UndecodableTransaction]
    ) -> BlockResult:
        result = self.application.finalize_block(proposal, candidates)
        self.application.commit(result)
        self.result = result
        for receipt in result.receipts:
            self.told_by_id[receipt.transaction] = Verdict(receipt.verdict)
        for event in result.events:
            self.events[event.subject] = Verdict(event.verdict)
        self.check()
        return result

    def told(self, *transactions: Signed, time_s: int = 0) -> list[Verdict]:
        """Execute one block and return its verdicts in order."""
        result = self.block(*transactions, time_s=time_s)
        return [Verdict(receipt.verdict) for receipt in result.receipts]

    def accept(self, *transactions: Signed, time_s: int = 0) -> None:
        """Execute one block and assert that every transaction is accepted."""
        verdicts = self.told(*transactions, time_s=time_s)
        assert verdicts == [Verdict.ACCEPTED] * len(transactions), verdicts

    def refuse(self, transaction: Signed, verdict: Verdict, *, time_s: int = 0) -> None:
        """Assert that a transaction gets this verdict and changes nothing but the sender's nonce.

        An expired transaction fails admission, so it is executed through `decide`.
        """
        before = dict(self.application.state.entries)
        groups = self.groups()
        execute = self.decide if verdict == Verdict.EXPIRED else self.block
        actual = Verdict(execute(transaction, time_s=time_s).receipts[0].verdict)
        assert actual == verdict, f"{actual.name}, not {verdict.name}"
        assert self.result is not None
        assert (self.result.documents, self.result.events) == ([], [])
        assert [receipt.postings_hash for receipt in self.result.receipts] == [b""]
        candidate = self.candidate(*transaction)
        assert isinstance(candidate, Candidate)
        key = party_key(candidate.transaction.envelope.sender)
        sender = before[key].value
        assert isinstance(sender, Party)
        used = msgspec.structs.replace(sender, nonce=sender.nonce + 1)
        after = {key: (entry.value, entry.salt) for key, entry in before.items()}
        after[key] = (used, b"")
        entries = self.application.state.entries
        assert {key: (entry.value, entry.salt) for key, entry in entries.items()} == after
        assert self.groups() == groups

    def groups(self) -> dict[str, set[str]]:
        """Return all non-empty key groups of the state."""
        entries = self.application.state.entries
        packed = [f"{name}/{suffix}" for name, packs in entries._packs.items() for suffix in packs]
        return {name: set(entries.list_group(name)) for name in (*entries._groups, *packed)}

    def check(self) -> None:
        """Assert the invariants that must hold after every block."""
        state, rules = self.application.state, self.application.rules
        violations = balance_violations(state) + carbon_residuals(state)
        for key, entry in state.entries.items():
            if isinstance(entry.value, SlotState):
                _, market, start_s = key.split("/")
                if residual := energy_residual_wh(rules, state, market, int(start_s), entry.value):
                    violations.append(f"energy: {key} is {residual} Wh from balancing")
        assert not violations, "\n".join(violations)
        contents = {key.encode(): entry.content() for key, entry in state.entries.items()}
        assert StateMap.empty().with_changes(contents).root == self.market_root

    @property
    def market_root(self) -> bytes:
        return self.application.state_map.root

    # Market day steps

    def join(
        self,
        *participants: str,
        deposit_nano: int = 0,
        mode: AccountMode = AccountMode.PREPAID,
        limit_nano: int = 0,
    ) -> None:
        """Register members with a meter and a deposit; all take effect at the next barrier."""
        for participant in participants:
            self.accept(self.register(participant, mode, limit_nano), self.meter(participant))
            if deposit_nano:
                self.accept(self.deposit(participant, deposit_nano))
        # Otherwise they could sell nothing, which only the tests of unit limits want.
        is_limited = self.genesis.app_version >= UNIT_LIMITS_SINCE
        if is_limited and self.genesis.markets[0].mechanism == "bilateral":
            unlimited = UnitLimits(0, QUANTITY_MAX, 0, 0, 1000)
            for name in participants if self.sellers is None else self.sellers:
                self.accept(
                    self.write(OPERATOR, Kind.UNIT_LIMITS, SetUnitLimits(name, 0), unlimited)
                )

    def move(self, phase: Phase, *, first_s: int = SLOT, slots: int = 1) -> None:
        """Move slots to a phase, as the operator."""
        self.accept(self.phase(phase, first_s=first_s, slots=slots))

    def open(self, *, first_s: int = SLOT, slots: int = 1, prices: SlotTariff = TARIFF) -> None:
        """Set the tariff and open slots."""
        self.accept(self.tariff(prices, first_s=first_s, slots=slots))
        self.move(Phase.OPEN, first_s=first_s, slots=slots)

    def walk(self, last: Phase, *, first_s: int = SLOT, slots: int = 1) -> None:
        """Move slots through every phase up to and including `last`, without readings."""
        start = self.slot(first_s).phase
        sealed = book_rules(self.genesis.markets[0]).sealed_deposit_nano
        for phase in SEALED_WAY if sealed else WAY:
            if start < phase <= last:
                self.move(phase, first_s=first_s, slots=slots)

    # State queries

    def entry(self, key: str) -> Entry | None:
        return self.application.state.entries.get(key)

    def value[Value: Wire](self, key: str, kind: type[Value]) -> Value:
        entry = self.application.state.entries[key]
        assert isinstance(entry.value, kind)
        return entry.value

    def party(self, party: str) -> Party:
        return self.value(party_key(party), Party)

    def account(self, participant: str) -> tuple[int, int]:
        """Return (available, escrow) in nano."""
        account = self.value(account_key(participant), Account)
        return account.available_nano, account.escrow_nano

    def system(self, name: str) -> int:
        """Balance of a system account, nano."""
        account = self.value(system_key(name), Account)
        assert account.escrow_nano == 0
        return account.available_nano

    def slot(self, start_s: int = SLOT, market: str = MARKET) -> SlotState:
        return self.value(slot_key(market, start_s), SlotState)

    def orders(self, participant: str, start_s: int = SLOT) -> list[Order]:
        key = position_key("orders", participant, MARKET, start_s)
        return self.value(key, SlotOrders).orders if self.entry(key) is not None else []

    def contracts(self, participant: str, start_s: int = SLOT) -> list[Contract]:
        key = position_key("contracts", participant, MARKET, start_s)
        return self.value(key, SlotContracts).contracts if self.entry(key) is not None else []

    def agreement(self, participant: str, start_s: int = SLOT) -> Agreement | None:
        key = position_key("agreements", participant, MARKET, start_s)
        return self.value(key, Agreement) if self.entry(key) is not None else None

    def readings(self, participant: str, start_s: int = SLOT) -> SlotReadings:
        return self.value(position_key("readings", participant, MARKET, start_s), SlotReadings)

    def seals(self, participant: str, start_s: int = SLOT) -> list[Seal]:
        key = position_key("seals", participant, MARKET, start_s)
        return self.value(key, SlotSeals).seals if self.entry(key) is not None else []

    def credit(self, participant: str, day: str = DAY) -> CreditNote:
        return self.value(credit_key(participant, day), CreditNote)

    def bill(self, participant: str, day: str = DAY) -> Bill:
        return self.value(bill_key(participant, day), Bill)
