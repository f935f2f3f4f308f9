"""Verification of blocks that can no longer be executed, from their public data alone.

Without payloads, a block still proves that it extends its parent, that its envelopes, payload
hashes and receipts match its record, that each envelope was signed with its sender's key at the
time, and that nonces have no gaps. Keys, roles and meters are derived from public bodies and the
barriers' verdicts on deferred transactions. Effects on accounts are not checked here; the base
state must match the root in the last of these records.
"""

from collections.abc import Callable, Iterator, Mapping

import msgspec

from gridpact.core.codec import CodecError, Wire, decode, encode
from gridpact.core.model import Metering, Party, Role, Verdict, uses_nonce
from gridpact.ledger.accounts.key_suspension import SuspendKey, is_dropped
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.decoder import read_envelope, verify_payload_hash
from gridpact.ledger.app.transaction_types import KINDS, LEAVES
from gridpact.ledger.execution.deferred import Place, place_of
from gridpact.ledger.governance.handlers import enter_changes, is_overruled
from gridpact.ledger.governance.types import Enact
from gridpact.ledger.kernel import Draft, Entry, State, owner_of
from gridpact.ledger.kernel.blocks import (
    FORMAT_VERSION,
    Proposal,
    Receipt,
    Record,
    engine_root,
    payloads_root,
    proposal_hash,
    read_record,
    receipts_root,
    record_hash,
    state_root,
    transactions_root,
    validators_id,
)
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.kernel.snapshots import entry_of
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.keys import RULES, RulesInForce, claim_key, party_key
from gridpact.ledger.rules.seats import SEATS
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import (
    Barrier,
    Claim,
    Endorsement,
    MovePhase,
)
from gridpact.ledger.scores.voting import FIXED
from gridpact.ledger.succession.types import ImportState
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.engine.verifier import VerifierProcess
from gridpact.node.storage.row_streams import EventCursor
from gridpact.node.storage.rows import Base, StoredTransaction
from gridpact.node.storage.tables import LedgerTables

_VERDICTS = frozenset(map(int, Verdict))


def stored_record(store: LedgerTables, height: int, report: Callable[[str], None]) -> Record | None:
    """Return a block's record; if it is unreadable, call `report` and return None."""
    data = store.record_bytes(height)
    if data is None:
        report(f"block {height}: record is missing")
        return None
    try:
        return read_record(data, store.last_writer)
    except CodecError as error:
        report(f"block {height}: {error}")
        return None


def differences(where: str, stored: Record, computed: Record) -> Iterator[str]:
    """Yield a message for each field in which a stored record differs from the computed one."""
    for name in Record.__struct_fields__:
        values = getattr(stored, name), getattr(computed, name)
        if values[0] != values[1]:
            shown = [v.hex() if isinstance(v, bytes) else v for v in values]
            yield f"{where}: {name} is {shown[0]}, the replay gives {shown[1]}"


class PublicHistory:
    """One pass over the blocks from the first stored one up to the base."""

    def __init__(
        self,
        store: LedgerTables,
        base: Base,
        application: Application,
        report: Callable[[str], None],
    ) -> None:
        self.store = store
        self.base = base
        self.application = application
        """Supplies the rules and the engine state; its ledger state is not used."""
        self.report_violation = report
        self.last_hash = application.genesis_hash
        self.transactions = 0
        self.payloads = 0
        """Number of stored payloads."""
        self.pruned = 0
        """Number of payloads that an envelope commits to but that are not stored."""
        self._events = EventCursor(store, base.first)
        self._state = State([LEAVES["party"], LEAVES["metering"]])
        self._deferred: dict[str, tuple[Place, KindRule, Wire]] = {}
        """(execution order, rule, body) of each deferred transaction, by key."""
        self._endorsed: dict[str, bytes] = {}
        """The phase change that each validator has endorsed."""
        self._timed = {terms.market for terms in store.genesis.terms if terms.timetable}
        """Markets with a timetable, in which a phase needs no quorum."""
        self._has_changed_seats = False
        self._version = store.genesis.app_version
        """Version of the rules at the base, which knows the transactions of all earlier ones."""

    async def run(self, verifier: VerifierProcess, entries: Mapping[str, Entry]) -> None:
        """Check the blocks, then compare the resulting parties and meters with the base state.

        Args:
            entries: the parties, meters and rules at the base.
        """
        if RULES in entries:
            self._version = decode(RulesInForce, entries[RULES].encoded).version
        self._begin()
        for height in range(self.base.first, self.base.height + 1):
            if not await self._block(height, verifier):
                return
        if self.last_hash != self.base.record:
            self.report_violation(
                f"block {self.base.height}: its block hash differs from that of the base"
            )
        computed = {key: entry.value for key, entry in self._state.entries.items()}
        stored = {
            key: entry.value
            for key, entry in entries.items()
            if key.partition("/")[0] in self._state.namespaces
        }
        for key in sorted(stored.keys() | computed.keys()):
            if stored.get(key) != computed.get(key):
                self.report_violation(f"base: {key} does not follow from the earlier blocks")

    def _party(self, name: str) -> Party | None:
        entry = self._state.entries.get(party_key(name))
        return entry.value if entry is not None and isinstance(entry.value, Party) else None

    def _put(self, key: str, value: Wire) -> None:
        self._state.put(key, Entry(value, b"", 0, encode(value)))

    def _begin(self) -> None:
        """Load the initial state from the genesis, or from the rows that a snapshot left."""
        rows = self.store.first_rows()
        if self.base.first == 1:
            for party in self.store.genesis.parties:
                self._put(party_key(party.party), Party(party.public_key, party.roles, 0, 0))
            return
        self.last_hash = record_hash(self.store.record(self.base.first - 1))
        for key, value in rows.items():
            namespace = key.partition("/")[0]
            try:
                if namespace == "party":
                    self._put(key, decode(Party, value))
                elif namespace == "metering":
                    self._put(key, decode(Metering, value))
                elif namespace == "endorsement":
                    bodies = decode(Endorsement, value).bodies
                    self._endorsed = {sender.decode(): body for sender, body in bodies}
                elif namespace == "schedule":
                    self._timed.add(key.partition("/")[2])
                elif namespace == SEATS:
                    self._has_changed_seats = True
                else:
                    claim = decode(Claim, value)
                    self._defer(key, claim.kind, decode(KINDS[claim.kind].body, claim.body))
            except (CodecError, ValueError, KeyError) as error:
                self.report_violation(f"first state row {key!r}: {error}")

    async def _block(self, height: int, verifier: VerifierProcess) -> bool:
        """Check one block; return whether to continue."""
        where = f"block {height}"
        record = stored_record(self.store, height, self.report_violation)
        if record is None:
            return False
        rows = self.store.transactions(height)
        read = self._read(where, rows)
        if read is None:
            return False
        for text in differences(where, record, self._record(height, record, rows, read)):
            self.report_violation(text)
        events = iter(self._events.read(height))
        senders = {transaction.envelope.sender for transaction in read}
        start = {sender: self._party(sender) for sender in senders}
        good = await self._signatures(read, verifier)
        for row, transaction, is_good in zip(rows, read, good, strict=True):
            name = f"{where}, transaction {row.id.hex()[:16]}"
            self._check_sender(
                name, row, transaction, is_good, start.get(transaction.envelope.sender)
            )
            if row.verdict == Verdict.ACCEPTED:
                self._apply(name, transaction, events)
        for subject, _ in events:
            self.report_violation(f"{where}: no barrier accounts for the event of {subject!r}")
        self.last_hash = record_hash(record)
        self.transactions += len(rows)
        return True

    def _read(self, where: str, rows: list[StoredTransaction]) -> list[Transaction] | None:
        """Decode a block's transactions and count their payloads; None if one is corrupt."""
        read = []
        for row in rows:
            name = f"{where}, transaction {row.id.hex()[:16]}"
            transaction = read_envelope(
                row.envelope, self.application.rules, self._version, self.application.genesis_hash
            )
            if not isinstance(transaction, Transaction):
                self.report_violation(f"{name}: {transaction.name}")
                return None
            if row.id != transaction.id:
                self.report_violation(
                    f"{name}: is stored under a wrong id; its id is {transaction.id.hex()}"
                )
            if row.sealed is not None:
                self.payloads += 1
                verdict = verify_payload_hash(transaction, row.sealed, self.application.rules)
                if verdict != Verdict.ACCEPTED or not row.sealed:
                    self.report_violation(
                        f"{name}: payload does not match the hash in the envelope"
                    )
            elif transaction.envelope.payload_hash:
                self.pruned += 1
            read.append(transaction)
        return read

    def _record(
        self, height: int, record: Record, rows: list[StoredTransaction], read: list[Transaction]
    ) -> Record:
        """Recompute a record from public data, taking the market root as stated.

        Variable voting weights are also taken as stated, since they depend on slots that are not
        replayed.
        """
        engine = self.application.engine
        validators = validators_id(engine)
        root = engine_root(msgspec.structs.replace(engine, height=height))
        if self.store.genesis.voting != FIXED or self._has_changed_seats:
            validators, root = record.validators, record.engine_root
        envelopes = [row.envelope for row in rows]
        proposal = Proposal(FORMAT_VERSION, height, record.time_s, self.last_hash, envelopes)
        receipts = [Receipt(row.id, row.verdict, row.postings_hash) for row in rows]
        return Record(
            version=FORMAT_VERSION,
            genesis=self.application.genesis_hash,
            height=height,
            time_s=record.time_s,
            parent=self.last_hash,
            proposal=proposal_hash(proposal),
            transactions=len(rows),
            transactions_root=transactions_root(envelopes),
            payloads_root=payloads_root([t.envelope.payload_hash for t in read]),
            receipts_root=receipts_root(receipts),
            market_root=record.market_root,
            engine_root=root,
            validators=validators,
            engine=engine.engine,
            state_root=state_root(record.market_root, root),
        )

    async def _signatures(self, read: list[Transaction], verifier: VerifierProcess) -> list[bool]:
        """Check each signature with the key that its sender has before the block."""
        checks = []
        for transaction in read:
            party = self._party(transaction.envelope.sender)
            key = party.public_key if party is not None else bytes(32)
            checks.append((key, transaction.digest, transaction.envelope.signature))
        return await verifier.verify(checks)

    def _check_sender(
        self,
        name: str,
        row: StoredTransaction,
        transaction: Transaction,
        is_good: bool,
        start: Party | None,
    ) -> None:
        """Check a transaction's signature and nonce, and advance the sender's nonce.

        Args:
            name: identifies the transaction in messages.
            is_good: whether it is signed with the sender's key from before the block.
            start: the sender's state before the block.
        """
        envelope = transaction.envelope
        party = self._party(envelope.sender)
        if party is None or start is None or not is_good:
            self.report_violation(f"{name}: is not signed by a party of this chain")
            return
        same_key = party.public_key == start.public_key
        if row.verdict not in _VERDICTS:
            self.report_violation(f"{name}: {row.verdict} is not a result code")
        elif not uses_nonce(Verdict(row.verdict)):
            if same_key:
                self.report_violation(
                    f"{name}: {Verdict(row.verdict).name}, although such a transaction cannot be "
                    "in a block"
                )
        elif envelope.nonce != party.nonce + 1:
            self.report_violation(f"{name}: nonce {envelope.nonce} follows {party.nonce}")
        else:
            if not same_key and not verify_signature(
                party.public_key, transaction.digest, envelope.signature
            ):
                self.report_violation(f"{name}: is not signed with its sender's key at that time")
            counted = msgspec.structs.replace(party, nonce=envelope.nonce)
            self._put(party_key(envelope.sender), counted)

    def _apply(
        self, name: str, transaction: Transaction, events: Iterator[tuple[str, int]]
    ) -> None:
        """Apply an accepted transaction's effects on keys, roles and meters."""
        envelope, body = transaction.envelope, transaction.body
        if isinstance(body, Barrier | MovePhase):
            if isinstance(body, Barrier) or self._is_barrier(envelope.sender, body):
                self._decide(name, body.number, events)
        elif isinstance(body, ImportState):
            for carried in body.parties:
                self._state.put(carried.key, entry_of(LEAVES, carried.key, b"", carried.value))
        elif KINDS[envelope.kind].effect is not None:
            self._defer(claim_key(envelope.sender, envelope.nonce), envelope.kind, body)
        elif isinstance(body, SuspendKey):
            for key, (_, rule, _) in list(self._deferred.items()):
                if is_dropped(body, key, rule.body):
                    del self._deferred[key]
        elif isinstance(body, Enact):
            draft = Draft(self._state, 0)
            enter_changes(draft, envelope.sender, body)
            draft.commit()
            for key, (_, rule, _) in list(self._deferred.items()):
                if is_overruled(body.changes, key, rule.body):
                    del self._deferred[key]
            self._timed.update(terms.market for terms in body.changes.terms if terms.timetable)
            self._has_changed_seats |= body.changes.changes_seats

    def _defer(self, key: str, kind: int, body: Wire) -> None:
        priority = KINDS[kind].priority(owner_of(key), body)
        place = place_of(self.application.rules, key, kind, priority)
        self._deferred[key] = (place, KINDS[kind], body)

    def _is_barrier(self, sender: str, body: MovePhase) -> bool:
        """Return whether a phase change took effect: by timetable, operator or enough endorsers."""
        party = self._party(sender)
        if body.market in self._timed or (party is not None and Role.OPERATOR in Role(party.roles)):
            return True
        self._endorsed[sender] = encode(body)
        same = sum(endorsed == encode(body) for endorsed in self._endorsed.values())
        return same >= self.store.genesis.fallback.quorum

    def _decide(self, name: str, number: int, events: Iterator[tuple[str, int]]) -> None:
        """Apply, in execution order, the deferred transactions that the barrier accepted."""
        self._endorsed = {}
        waiting = sorted(self._deferred.items(), key=lambda item: item[1][0])
        self._deferred = {}
        for subject, (_, rule, body) in waiting:
            event_subject, verdict = next(events, ("nothing", -1))
            if event_subject != subject:
                self.report_violation(
                    f"{name}: the barrier executed {event_subject!r}, but {subject!r} was pending"
                )
                return
            if verdict == Verdict.ACCEPTED and isinstance(body, SetTerms) and body.terms.timetable:
                self._timed.add(body.terms.market)
            if verdict == Verdict.ACCEPTED and rule.enters is not None:
                draft = Draft(self._state, number)
                rule.enters(draft, subject.split("/")[1], body)
                draft.commit()
