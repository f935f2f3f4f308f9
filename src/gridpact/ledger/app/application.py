"""One deterministic application for any engine, in the shape of ABCI 2.0.

It joins the ledger kernel with the handlers. No verdict and no state depends on height, header
time, position in a block or engine: the same transactions per phase give the same market root.

A replica starts from genesis or, with `restore`, from a snapshot (`ledger.kernel.snapshots`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Protocol, cast

import msgspec

from gridpact.consensus.engines import ENGINES
from gridpact.core.codec import CodecError, sha256
from gridpact.core.errors import InvariantError, StoreError, invariant
from gridpact.core.model import AccountMode, Clock, Party, Role, Verdict, uses_nonce
from gridpact.ledger.app.decoder import judge_payload, read_envelope
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.app.transaction_types import KINDS, LEAVES, rules_of
from gridpact.ledger.kernel import (
    Account,
    AmountOverflowError,
    Document,
    Draft,
    Entry,
    Event,
    State,
    system_key,
)
from gridpact.ledger.kernel.blocks import (
    FORMAT_VERSION,
    EngineState,
    Proposal,
    Receipt,
    Record,
    engine_root,
    payloads_root,
    proposal_hash,
    receipts_root,
    record_hash,
    state_root,
    transactions_root,
    validators_id,
)
from gridpact.ledger.kernel.envelope import Transaction, open_payload
from gridpact.ledger.kernel.statemap import MapProof, StateMap
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import (
    KNOWN_RULES,
    RULES_VERSION,
    Call,
    latest_closed_s,
    rules_version,
)
from gridpact.ledger.rules.keys import CLOCK, RULES, VOTING, RulesInForce, VotingWeights, party_key
from gridpact.ledger.rules.transactions import Kind, MovePhase, RaiseRules

_ACCEPTED = Verdict.ACCEPTED
"""Python looks members of an enumeration up anew each time, and each transaction asks often."""


@dataclass(frozen=True, slots=True)
class Info:
    """Where the application is; an engine asks before it replays."""

    app_version: int
    height: int
    record_hash: bytes


class Candidate(msgspec.Struct, frozen=True, gc=False):
    """A transaction on its way into a block."""

    transaction: Transaction
    sealed: bytes
    """salt || payload, or empty."""
    checked_key: bytes
    """Public key that the signature was checked against; empty when it was not."""
    signature_good: bool
    """What that check said."""


@dataclass(frozen=True, slots=True)
class Unreadable:
    """Bytes in a decided block that are no transaction; only a faulty proposer includes them."""

    transaction_id: bytes
    verdict: Verdict


@dataclass(frozen=True, slots=True)
class BlockResult:
    """What executing a block came to, ready to be stored in one go."""

    record: Record
    receipts: list[Receipt]
    changes: dict[str, Entry | None]
    """State entries after the block; None for deleted ones."""
    documents: list[Document]
    events: list[Event]
    state_map: StateMap


class SignatureCheck(Protocol):
    """Verifies one signature now; used only when a key changed after a transaction was checked."""

    def __call__(self, public_key: bytes, digest: bytes, signature: bytes) -> bool:
        """Whether the signature is good."""


class Application:
    """State, state map and rules of one chain."""

    def __init__(
        self,
        genesis: Genesis,
        engine: EngineState,
        verify_signature: SignatureCheck,
        state: type[State] = State,
    ) -> None:
        self.genesis = genesis
        self.genesis_hash = genesis_hash(genesis)
        self.rules = rules_of(genesis)
        self.engine = engine
        self.verify_signature = verify_signature
        self.state = state(LEAVES.values())
        self.state_map = StateMap.empty()
        self.height = 0
        self.last_hash = self.genesis_hash

    def info(self) -> Info:
        """Height and record hash that the state belongs to."""
        return Info(self.genesis.app_version, self.height, self.last_hash)

    def init_chain(self) -> dict[str, Entry | None]:
        """Make the state at height 0 and return its entries: clock, system accounts, parties."""
        draft = self.state.draft(0)
        draft.put(CLOCK, Clock(0, [0] * len(self.genesis.markets)))
        for name in ("bank", "fund", "grid"):
            draft.put(system_key(name), Account(int(AccountMode.POSTPAID), Account.NO_LIMIT, 0, 0))
        for party in self.genesis.parties:
            draft.put(party_key(party.party), Party(party.public_key, party.roles, 0, 0))
        draft.commit()
        self.state_map = self.state_map.updated(_contents(draft.writes))
        return draft.writes

    def restore(self, entries: Iterable[tuple[str, Entry]], height: int, last_hash: bytes) -> None:
        """Continue from stored entries instead of from genesis."""
        contents: dict[bytes, bytes | None] = {}
        for key, entry in entries:
            self.state.put(key, entry)
            contents[key.encode()] = entry.content()
        self.state_map = StateMap.empty().updated(contents)
        self.height = height
        self.last_hash = last_hash

    @property
    def phase(self) -> int:
        """Number of the last phase."""
        return cast(Clock, self.state.entries[CLOCK].value).phase

    @property
    def engine_state(self) -> EngineState:
        """Who decides the next block, with which weights: every engine asks here."""
        held = self.state.entries.get(VOTING)
        if held is None or not ENGINES[self.engine.engine].weighted:
            return self.engine
        stored = cast(VotingWeights, held.value)
        return msgspec.structs.replace(self.engine, epoch=stored.epoch, validators=stored.weights)

    def party(self, party: str) -> Party | None:
        """Return a registered party, or None."""
        entry = self.state.entries.get(party_key(party))
        return entry.value if entry is not None and isinstance(entry.value, Party) else None

    def check_tx(self, candidate: Candidate, last_nonce: int | None = None) -> Verdict:
        """Judge an envelope against the state, as for a mempool.

        Args:
            candidate: decoded, with the check of its signature.
            last_nonce: the sender's last nonce among those already waiting; the state's if None.

        Refusals: UNKNOWN_SENDER, BAD_SIGNATURE, NONCE_USED, NONCE_AHEAD, EXPIRED, UNKNOWN_VERSION,
        PATHS_WRONG.
        """
        verdict = self._check_envelope(candidate, last_nonce)
        if verdict != _ACCEPTED:
            return verdict
        if self._is_contradicted(candidate):
            return Verdict.PATHS_WRONG
        if self._asks_for_newer_rules(candidate.transaction):
            return Verdict.UNKNOWN_VERSION  # not voted for: this release could not go on with them
        return _ACCEPTED

    def _check_envelope(self, candidate: Candidate, last_nonce: int | None = None) -> Verdict:
        """Judge sender, signature, nonce and expiry, as every release does."""
        envelope = candidate.transaction.envelope
        party = self.party(envelope.sender)
        if party is None:
            return Verdict.UNKNOWN_SENDER
        if not self._signature_good(candidate, party.public_key):
            return Verdict.BAD_SIGNATURE
        last = party.nonce if last_nonce is None else last_nonce
        if envelope.nonce <= last:
            return Verdict.NONCE_USED
        if envelope.nonce > last + 1:
            return Verdict.NONCE_AHEAD
        clock = cast(Clock, self.state.entries[CLOCK].value)
        closed_s = latest_closed_s(self.rules, clock, candidate.transaction.body)
        return Verdict.EXPIRED if envelope.expiry_s < closed_s else _ACCEPTED

    def _asks_for_newer_rules(self, transaction: Transaction) -> bool:
        """Whether an operator raises the rules to a version that this release does not know.

        From others it is an ordinary transaction without the role; were it not voted for, any
        member could hold up blocks while validators are being updated.
        """
        body = transaction.body
        if not isinstance(body, RaiseRules) or body.version <= RULES_VERSION:
            return False
        party = self.party(transaction.envelope.sender)
        return party is not None and bool(KINDS[Kind.RAISE_RULES].roles & party.roles)

    def _is_contradicted(self, candidate: Candidate) -> bool:
        """See `KindRule.contradicts`; what cannot be read is refused when it is executed."""
        transaction = candidate.transaction
        rule = KINDS[transaction.envelope.kind]
        if rule.contradicts is None or rule.payload is None:
            return False
        try:
            payload = open_payload(rule.payload, candidate.sealed)
        except CodecError:
            return False
        return rule.contradicts(
            Draft(self.state, self.phase), self.rules, transaction.body, payload
        )

    def _judge(self, candidate: Candidate, last_nonce: int | None) -> Verdict:
        """Whether a candidate may be in the next block: its payload, then as `check_tx`."""
        verdict = judge_payload(candidate.transaction, candidate.sealed, self.rules)
        return verdict if verdict != _ACCEPTED else self.check_tx(candidate, last_nonce)

    def prepare_proposal(
        self, candidates: Sequence[Candidate], time_s: int
    ) -> tuple[Proposal, list[Candidate]]:
        """Choose the transactions of the next block from those that wait, in the order given.

        Left out: what lacks its payload, what `check_tx` refuses, phases whose time has not come,
        and what is over the block's cap. Of a sender's transactions those after a left-out one are
        left out too.
        """
        chosen: list[Candidate] = []
        nonces: dict[str, int] = {}
        for candidate in candidates:
            if len(chosen) >= self.genesis.limits.block_transactions:
                break
            envelope = candidate.transaction.envelope
            if is_early(candidate.transaction, time_s):
                continue
            if self._judge(candidate, nonces.get(envelope.sender)) != _ACCEPTED:
                continue
            nonces[envelope.sender] = envelope.nonce
            chosen.append(candidate)
        raws = [candidate.transaction.raw for candidate in chosen]
        return Proposal(FORMAT_VERSION, self.height + 1, time_s, self.last_hash, raws), chosen

    def process_proposal(
        self, proposal: Proposal, candidates: Sequence[Candidate | Unreadable]
    ) -> bool:
        """Whether an honest replica may vote for the proposal; depends on it and the state only."""
        if (
            proposal.version != FORMAT_VERSION
            or proposal.height != self.height + 1
            or proposal.parent != self.last_hash
            or not _are_of(candidates, proposal)
            or len(candidates) > self.genesis.limits.block_transactions
        ):
            return False
        nonces: dict[str, int] = {}
        for candidate in candidates:
            if isinstance(candidate, Unreadable) or is_early(
                candidate.transaction, proposal.time_s
            ):
                return False
            envelope = candidate.transaction.envelope
            if self._judge(candidate, nonces.get(envelope.sender)) != Verdict.ACCEPTED:
                return False
            nonces[envelope.sender] = envelope.nonce
        return True

    def finalize_block(
        self, proposal: Proposal, candidates: Sequence[Candidate | Unreadable]
    ) -> BlockResult:
        """Execute a decided block. The working state moves on; `commit` makes it official.

        A decided block is executed whatever is in it: what should not be there gets a verdict.
        A payload that is not here is another matter, since every replica must execute the same.

        Raises:
            InvariantError: not the next height, or a candidate without the payload it names.
        """
        invariant(proposal.height == self.height + 1, f"height {proposal.height} out of turn")
        invariant(_are_of(candidates, proposal), "these are not the proposal's transactions")
        decided_by = self.engine_state  # before the block changes who decides the next one
        receipts: list[Receipt] = []
        changes: dict[str, Entry | None] = {}
        documents: list[Document] = []
        events: list[Event] = []
        payload_hashes: list[bytes] = []
        for candidate in candidates:
            if isinstance(candidate, Unreadable):
                receipts.append(Receipt(candidate.transaction_id, int(candidate.verdict), b""))
                payload_hashes.append(b"")
                continue
            verdict, draft, postings = self.execute(candidate)
            changes.update(draft.writes)
            documents.extend(draft.documents)
            events.extend(draft.events)
            receipts.append(Receipt(candidate.transaction.id, int(verdict), postings))
            payload_hashes.append(candidate.transaction.envelope.payload_hash)
        state_map = self.state_map.updated(_contents(changes))
        engine = engine_root(msgspec.structs.replace(decided_by, height=proposal.height))
        record = Record(
            version=FORMAT_VERSION,
            genesis=self.genesis_hash,
            height=proposal.height,
            time_s=proposal.time_s,
            parent=proposal.parent,
            proposal=proposal_hash(proposal),
            transactions=len(receipts),
            transactions_root=transactions_root(proposal.transactions),
            payloads_root=payloads_root(payload_hashes),
            receipts_root=receipts_root(receipts),
            market_root=state_map.root,
            engine_root=engine,
            validators=validators_id(decided_by),
            engine=decided_by.engine,
            state_root=state_root(state_map.root, engine),
        )
        return BlockResult(record, receipts, changes, documents, events, state_map)

    def commit(self, result: BlockResult) -> None:
        """Make an executed block the current state, once it is durable."""
        self.state_map = result.state_map
        self.height = result.record.height
        self.last_hash = record_hash(result.record)

    def query(self, key: str) -> tuple[Entry | None, MapProof]:
        """Return a state entry, or None, with the proof of either against the market root."""
        return self.state.entries.get(key), self.state_map.prove(key.encode())

    def readable(self, raw: bytes) -> Transaction | Verdict:
        """Read a transaction of this chain from its bytes, or say why it is none."""
        return read_envelope(raw, self.rules, self._rules_version(), self.genesis_hash)

    def _rules_version(self) -> int:
        """As `rules_version` has it, without the cost of a draft for each transaction."""
        raised = self.state.entries.get(RULES)
        if raised is not None and isinstance(raised.value, RulesInForce):
            return raised.value.version
        return self.genesis.app_version

    def _signature_good(self, candidate: Candidate, public_key: bytes) -> bool:
        """Return the earlier check, or check again if the sender's key has changed."""
        if candidate.checked_key == public_key:
            return candidate.signature_good
        transaction = candidate.transaction
        return self.verify_signature(public_key, transaction.digest, transaction.envelope.signature)

    def execute(self, candidate: Candidate) -> tuple[Verdict, Draft, bytes]:
        """Run one transaction: its verdict, what it wrote (already in the state), its postings."""
        transaction = candidate.transaction
        envelope = transaction.envelope
        phase = self.phase
        draft = self.state.draft(phase)
        verdict = self._check_envelope(candidate)
        if not uses_nonce(verdict):
            return verdict, draft, b""
        if verdict == _ACCEPTED:
            roles = _use_nonce(draft, envelope.sender, envelope.nonce)
            verdict = self._handle(candidate, draft, _role(roles))
        if verdict != _ACCEPTED:
            draft = self.state.draft(phase)
            _use_nonce(draft, envelope.sender, envelope.nonce)
        elif isinstance(transaction.body, RaiseRules):
            # Only when accepted: a forged or refused one must not stop a replica.
            self._require_known(transaction.body.version)
        if RULES in draft.writes:
            # A newer gridpact may have let the claim wait that this barrier decides.
            self._require_known(rules_version(self.rules, draft))
        postings = draft.postings_hash(transaction.id)
        draft.commit()
        return verdict, draft, postings

    def _require_known(self, rules: int) -> None:
        """Stop before a block under rules that this gridpact does not know.

        Raises:
            StoreError: with the gridpact to install.
        """
        if rules > RULES_VERSION:
            problem = version_problem("rules version", rules, KNOWN_RULES)
            raise StoreError(
                f"block {self.height + 1} raises the rules: {problem}, it goes on from here"
            )

    def _handle(self, candidate: Candidate, draft: Draft, roles: Role) -> Verdict:
        transaction = candidate.transaction
        envelope = transaction.envelope
        if judge_payload(transaction, candidate.sealed, self.rules) != _ACCEPTED:
            raise InvariantError(f"executed {transaction.id.hex()} without its payload")
        rule = KINDS[envelope.kind]
        payload = None
        if rule.payload is not None:
            try:
                payload = open_payload(rule.payload, candidate.sealed)
            except CodecError:
                return Verdict.MALFORMED_PAYLOAD
        if rule.roles and not int(rule.roles) & int(roles):
            return Verdict.ROLE_MISSING
        call = Call(
            self.rules,
            draft,
            envelope,
            envelope.sender,
            transaction.id,
            roles,
            transaction.body,
            payload,
            candidate.sealed,
            self.genesis_hash,
            self.verify_signature,
        )
        try:
            verdict = rule.handler(call, call.body, call.payload)
            if rule.effect is not None and verdict == Verdict.ACCEPTED:
                call.wait()
            return verdict
        except AmountOverflowError:
            return Verdict.OVERFLOW


@cache
def _role(roles: int) -> Role:
    """Return what a party holds; each transaction asks, and Python makes flags anew each time."""
    return Role(roles)


def _are_of(candidates: Sequence[Candidate | Unreadable], proposal: Proposal) -> bool:
    """Whether the candidates are the proposal's bytes, one for one."""
    return len(candidates) == len(proposal.transactions) and all(
        candidate.transaction.raw == raw
        if isinstance(candidate, Candidate)
        else candidate.transaction_id == sha256(raw)
        for candidate, raw in zip(candidates, proposal.transactions, strict=True)
    )


def is_early(transaction: Transaction, time_s: int) -> bool:
    """Whether the transaction is a phase that may not be in a block with this header time."""
    body = transaction.body
    return isinstance(body, MovePhase) and body.not_before_s > time_s


def _use_nonce(draft: Draft, sender: str, nonce: int) -> int:
    """Note the sender's last nonce; return its roles."""
    key = party_key(sender)
    party = draft.require(key, Party)
    draft.replace(key, Party(party.public_key, party.roles, nonce, party.since_phase))
    return party.roles


def _contents(changes: Mapping[str, Entry | None]) -> dict[bytes, bytes | None]:
    return {
        key.encode(): None if entry is None else entry.content() for key, entry in changes.items()
    }
