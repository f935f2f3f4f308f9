"""Blocks that can no longer be executed, checked by what everybody may see.

Once payloads are gone, a block proves what its public parts prove: that it follows the block
before, that its envelopes, payload hashes and receipts are those of its record, that each was
signed by the key its sender had then, and that nonces have no gaps. Keys, roles and meters follow
from public bodies and from what barriers said of the claims. What the block did to accounts is not
looked at here: the state at the base has the root that the last of these records names.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

import msgspec

from gridpact.core.codec import CodecError, Wire, decode, encode
from gridpact.core.model import Metering, Party, Role, Verdict, uses_nonce
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.decoder import judge_payload
from gridpact.ledger.app.transaction_types import KINDS, LEAVES
from gridpact.ledger.kernel import Draft, Entry, State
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
from gridpact.ledger.rules.deferred import Place, place_of
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.keys import claim_key, party_key
from gridpact.ledger.rules.transactions import (
    Barrier,
    Claim,
    Endorsement,
    MovePhase,
)
from gridpact.ledger.rules.voting import FIXED
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.engine.verifier import VerifierProcess
from gridpact.node.storage.tables import Base, LedgerTables, StoredTransaction

PUBLIC_START = ("party", "metering", "endorsement")
"""Namespaces that public checks follow, besides claims."""
_VERDICTS = frozenset(map(int, Verdict))


def first_state_of(entries: Mapping[str, Entry]) -> dict[str, Entry]:
    """Return what public checks of later blocks start from; of claims without their payloads."""
    kept: dict[str, Entry] = {}
    for key, entry in entries.items():
        if isinstance(entry.value, Claim):
            claim = msgspec.structs.replace(entry.value, payload=b"")
            kept[key] = Entry(claim, b"", -1, encode(claim))
        elif key.partition("/")[0] in PUBLIC_START:
            kept[key] = entry
    return kept


def stored_record(store: LedgerTables, height: int, found: Callable[[str], None]) -> Record | None:
    """Return the record of a block; None, and a word to `found`, where it cannot be read."""
    data = store.record_bytes(height)
    if data is None:
        found(f"block {height}: record is missing")
        return None
    try:
        return read_record(data, store.last_writer)
    except CodecError as error:
        found(f"block {height}: {error}")
        return None


def differences(where: str, stored: Record, computed: Record) -> Iterator[str]:
    """Name each field of a record that is not what it should be."""
    for name in Record.__struct_fields__:
        values = getattr(stored, name), getattr(computed, name)
        if values[0] != values[1]:
            shown = [v.hex() if isinstance(v, bytes) else v for v in values]
            yield f"{where}: {name} is {shown[0]}, the replay gives {shown[1]}"


class PublicHistory:
    """One pass over the blocks from the first one held up to the base."""

    def __init__(
        self,
        store: LedgerTables,
        base: Base,
        application: Application,
        found: Callable[[str], None],
    ) -> None:
        self.store = store
        self.base = base
        self.application = application
        """For its rules and its engine; its state is not used."""
        self.found = found
        self.last_hash = application.genesis_hash
        self.transactions = 0
        self.payloads = 0
        """Payloads that are here."""
        self.pruned = 0
        """Payloads that envelopes name and that are not here."""
        self._state = State([LEAVES["party"], LEAVES["metering"]])
        self._waiting: dict[str, tuple[Place, KindRule, Wire]] = {}
        """Claim -> its place in the order of claims, its kind, its body."""
        self._asked: dict[str, bytes] = {}
        """Validator -> the phase it asks for."""

    async def run(self, verifier: VerifierProcess, entries: Mapping[str, Entry]) -> None:
        """Check all blocks, then that parties and meters are those of the base.

        Args:
            entries: the state at the base.
        """
        self._begin()
        for height in range(self.base.first, self.base.height + 1):
            if not await self._block(height, verifier):
                return
        if self.last_hash != self.base.record:
            self.found(f"block {self.base.height}: its record is not the one of the base")
        computed = {key: entry.value for key, entry in self._state.entries.items()}
        stored = {
            key: entry.value
            for key, entry in entries.items()
            if key.partition("/")[0] in self._state.namespaces
        }
        for key in sorted(stored.keys() | computed.keys()):
            if stored.get(key) != computed.get(key):
                self.found(f"base: {key} is not what the blocks before it give")

    def _party(self, name: str) -> Party | None:
        entry = self._state.entries.get(party_key(name))
        return entry.value if entry is not None and isinstance(entry.value, Party) else None

    def _put(self, key: str, value: Wire) -> None:
        self._state.put(key, Entry(value, b"", 0, encode(value)))

    def _begin(self) -> None:
        """Take the state where the checks start: the genesis file, or what a snapshot left."""
        rows = self.store.first_rows()
        if self.base.first == 1:
            for party in self.store.genesis.parties:
                self._put(party_key(party.party), Party(party.public_key, party.roles, 0, 0))
            return
        self.last_hash = record_hash(self.store.record(self.base.first - 1))
        for key, value in rows.items():
            what = key.partition("/")[0]
            try:
                if what == "party":
                    self._put(key, decode(Party, value))
                elif what == "metering":
                    self._put(key, decode(Metering, value))
                elif what == "endorsement":
                    bodies = decode(Endorsement, value).bodies
                    self._asked = {sender.decode(): body for sender, body in bodies}
                else:
                    claim = decode(Claim, value)
                    self._wait(key, claim.kind, decode(KINDS[claim.kind].body, claim.body))
            except (CodecError, ValueError, KeyError) as error:
                self.found(f"first state row {key!r}: {error}")

    async def _block(self, height: int, verifier: VerifierProcess) -> bool:
        """Check one block; return whether to go on."""
        where = f"block {height}"
        record = stored_record(self.store, height, self.found)
        if record is None:
            return False
        rows = self.store.transactions(height)
        read = self._read(where, rows)
        if read is None:
            return False
        for text in differences(where, record, self._record(height, record, rows, read)):
            self.found(text)
        events = iter(self.store.events(height))
        senders = {transaction.envelope.sender for transaction in read}
        start = {sender: self._party(sender) for sender in senders}
        good = await self._signatures(read, verifier)
        for row, transaction, is_good in zip(rows, read, good, strict=True):
            name = f"{where}, transaction {row.id.hex()[:16]}"
            self._follow(name, row, transaction, is_good, start.get(transaction.envelope.sender))
            if row.verdict == Verdict.ACCEPTED:
                self._apply(name, transaction, events)
        for subject, _ in events:
            self.found(f"{where}: nothing decided {subject!r}")
        self.last_hash = record_hash(record)
        self.transactions += len(rows)
        return True

    def _read(self, where: str, rows: list[StoredTransaction]) -> list[Transaction] | None:
        """Read stored transactions and count the payloads that are here; None if one is damaged."""
        read = []
        for row in rows:
            name = f"{where}, transaction {row.id.hex()[:16]}"
            transaction = self.application.readable(row.envelope)
            if not isinstance(transaction, Transaction):
                self.found(f"{name}: {transaction.name}")
                return None
            if row.id != transaction.id:
                self.found(f"{name}: its id is {transaction.id.hex()}")
            if row.sealed is not None:
                self.payloads += 1
                verdict = judge_payload(transaction, row.sealed, self.application.rules)
                if verdict != Verdict.ACCEPTED or not row.sealed:
                    self.found(f"{name}: payload is not the one the envelope names")
            elif transaction.envelope.payload_hash:
                self.pruned += 1
            read.append(transaction)
        return read

    def _record(
        self, height: int, record: Record, rows: list[StoredTransaction], read: list[Transaction]
    ) -> Record:
        """Work out the record from the public parts; the market root is taken as stated.

        So are voting weights that may have changed: they follow from slots, which are not replayed.
        """
        engine = self.application.engine
        validators = validators_id(engine)
        root = engine_root(msgspec.structs.replace(engine, height=height))
        if self.store.genesis.voting != FIXED:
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

    def _follow(
        self,
        name: str,
        row: StoredTransaction,
        transaction: Transaction,
        is_good: bool,
        start: Party | None,
    ) -> None:
        """Check signature and nonce, and count the nonce.

        Args:
            name: of the transaction, for people.
            is_good: whether the signature is by the key that the sender had before the block.
            start: the sender before the block.
        """
        envelope = transaction.envelope
        party = self._party(envelope.sender)
        if party is None or start is None or not is_good:
            self.found(f"{name}: is not signed by a party of this chain")
            return
        same_key = party.public_key == start.public_key
        if row.verdict not in _VERDICTS:
            self.found(f"{name}: verdict {row.verdict} is none")
        elif not uses_nonce(Verdict(row.verdict)):
            if same_key:
                self.found(f"{name}: {Verdict(row.verdict).name}, and yet in a block")
        elif envelope.nonce != party.nonce + 1:
            self.found(f"{name}: nonce {envelope.nonce} follows {party.nonce}")
        else:
            if not same_key and not verify_signature(
                party.public_key, transaction.digest, envelope.signature
            ):
                self.found(f"{name}: is not signed with the key its sender had by then")
            counted = msgspec.structs.replace(party, nonce=envelope.nonce)
            self._put(party_key(envelope.sender), counted)

    def _apply(
        self, name: str, transaction: Transaction, events: Iterator[tuple[str, int]]
    ) -> None:
        """Follow what an accepted transaction does to keys, roles and meters."""
        envelope, body = transaction.envelope, transaction.body
        if isinstance(body, Barrier | MovePhase):
            if isinstance(body, Barrier) or self._is_barrier(envelope.sender, body):
                self._decide(name, body.number, events)
        elif KINDS[envelope.kind].effect is not None:
            self._wait(claim_key(envelope.sender, envelope.nonce), envelope.kind, body)

    def _wait(self, key: str, kind: int, body: Wire) -> None:
        submitted_ms = getattr(body, "submitted_ms", 0)
        place = place_of(self.application.rules, key, kind, submitted_ms)
        self._waiting[key] = (place, KINDS[kind], body)

    def _is_barrier(self, sender: str, body: MovePhase) -> bool:
        """Tell whether an accepted phase took effect: the operator's, or that of enough parties."""
        party = self._party(sender)
        if party is not None and Role.OPERATOR in Role(party.roles):
            return True
        self._asked[sender] = encode(body)
        same = sum(asked == encode(body) for asked in self._asked.values())
        return same >= self.store.genesis.fallback.quorum

    def _decide(self, name: str, number: int, events: Iterator[tuple[str, int]]) -> None:
        """Apply all claims that wait, in their order, as far as the barrier accepted them."""
        self._asked = {}
        waiting = sorted(self._waiting.items(), key=lambda item: item[1][0])
        self._waiting = {}
        for subject, (_, rule, body) in waiting:
            told, verdict = next(events, ("nothing", -1))
            if told != subject:
                self.found(f"{name}: the barrier decided {told!r} where {subject!r} waited")
                return
            if verdict == Verdict.ACCEPTED and rule.enters is not None:
                draft = Draft(self._state, number)
                rule.enters(draft, subject.split("/")[1], body)
                draft.commit()
