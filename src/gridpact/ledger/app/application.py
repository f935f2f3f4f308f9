"""The deterministic ledger application, with an ABCI 2.0-style interface for any engine.

It connects the kernel to the handlers. Verdicts and market state never depend on height, position
in a block or engine: the same transactions per phase give the same market root. Only a market with
a timetable also depends on header time, which decides whether a gate has closed or a phase is due.
Proposals are the other exception; see `ledger.governance.handlers`.

A replica starts from genesis or, with `restore`, from a snapshot (`ledger.kernel.snapshots`).
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import starmap
from typing import cast

import msgspec

from gridpact.consensus.engines import ENGINES
from gridpact.core.codec import CodecError, sha256
from gridpact.core.errors import invariant
from gridpact.core.model import AccountMode, Clock, Party, Verdict
from gridpact.ledger.accounts.erasures import is_about_erased
from gridpact.ledger.anchoring.communities import is_parent_chain
from gridpact.ledger.app.decoder import read_envelope, verify_payload_hash
from gridpact.ledger.app.executor import Candidate, Executor, SignatureCheck
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.carbon.tracing_accuracy import CarbonChecks, accuracy_key, compute_accuracy
from gridpact.ledger.governance.support import check_support
from gridpact.ledger.governance.types import PROPOSALS, Propose
from gridpact.ledger.kernel import (
    Account,
    Document,
    Draft,
    Entry,
    Event,
    State,
    system_key,
)
from gridpact.ledger.kernel.archive import ArchivedEntry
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
from gridpact.ledger.policy.carried import get_carried_policy, store_carried_policy
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import CLOCK, RULES, VOTING, RulesInForce, VotingWeights, party_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms_changes import store_terms
from gridpact.ledger.rules.timetable import find_plan, schedule_key
from gridpact.ledger.rules.transactions import MovePhase, RaiseRules
from gridpact.ledger.rules.witness import WITNESS, Witness, list_first_witnesses
from gridpact.ledger.succession.types import IMPORT, PendingImport

__all__ = [
    "Application",
    "BlockResult",
    "Candidate",
    "Info",
    "UndecodableTransaction",
]

_ACCEPTED = Verdict.ACCEPTED
"""Alias that avoids the slow enum attribute lookup on the hot path."""


@dataclass(frozen=True, slots=True)
class Info:
    """The application's last committed block, from which an engine starts its replay."""

    app_version: int
    height: int
    record_hash: bytes


@dataclass(frozen=True, slots=True)
class UndecodableTransaction:
    """Undecodable bytes in a committed block; only a faulty proposer includes them."""

    transaction_id: bytes
    verdict: Verdict


@dataclass(frozen=True, slots=True)
class BlockResult:
    """The result of executing a block, to be stored atomically."""

    record: Record
    receipts: list[Receipt]
    changes: dict[str, Entry | None]
    """State entries after the block; None for deleted ones."""
    documents: list[Document]
    events: list[Event]
    state_map: StateMap
    archived: Sequence[ArchivedEntry] = ()
    """Deleted entries that the store keeps in the archive."""


@dataclass(slots=True)
class OpenBlock:
    """The effects of a block's transactions so far; the fields are those of `BlockResult`."""

    decided_by: EngineState
    """The validator set from before the block, whose transactions may change it."""
    time_s: int
    receipts: list[Receipt] = field(default_factory=list)
    payload_hashes: list[bytes] = field(default_factory=list)
    changes: dict[str, Entry | None] = field(default_factory=dict)
    documents: list[Document] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)
    archived: list[ArchivedEntry] = field(default_factory=list)


class Application(Executor):
    """Proposes, validates and executes the blocks of one chain, and keeps its Merkle state map."""

    def __init__(
        self,
        genesis: Genesis,
        engine: EngineState,
        verify_signature: SignatureCheck,
        state: type[State] = State,
    ) -> None:
        super().__init__(genesis, verify_signature, state)
        self.engine = engine
        self._timing_keys = (PROPOSALS, *map(schedule_key, self.rules.markets))
        self.state_map = StateMap.empty()
        self.last_hash = self.genesis_hash
        self.time_s = 0
        """Header time of the last block."""

    def info(self) -> Info:
        """Height and hash of the block that the state belongs to."""
        return Info(self.genesis.app_version, self.height, self.last_hash)

    def init_chain(self) -> dict[str, Entry | None]:
        """Make the state at height 0 and return its entries: clock, system accounts, parties."""
        draft = self.state.draft(0)
        draft.put(CLOCK, Clock(0, [0] * len(self.genesis.markets)))
        for name in ("bank", "fund", "grid"):
            draft.put(system_key(name), Account(int(AccountMode.POSTPAID), Account.NO_LIMIT, 0, 0))
        for party in self.genesis.parties:
            draft.put(party_key(party.party), Party(party.public_key, party.roles, 0, 0))
        for terms in self.genesis.terms:
            store_terms(draft, terms)
        if policy := get_carried_policy(self.genesis):
            store_carried_policy(draft, policy)
        for name in list_first_witnesses(self.genesis):
            draft.put(WITNESS, Witness(name))
        if self.genesis.succession is not None:
            draft.put(IMPORT, PendingImport(self.genesis.succession.root, 0))
        draft.commit()
        self.state_map = self.state_map.with_changes(_contents(draft.writes))
        return draft.writes

    def restore(
        self, entries: Iterable[tuple[str, Entry]], height: int, last_hash: bytes, time_s: int = 0
    ) -> None:
        """Continue from stored entries instead of from genesis."""

        def load(key: str, entry: Entry) -> tuple[bytes, bytes]:
            self.state.entries.load(key, entry)
            return key.encode(), entry.content()

        self.state.entries.clear()
        self.state_map = StateMap.from_contents(starmap(load, entries))
        self.height = height
        self.last_hash = last_hash
        self.time_s = time_s

    @property
    def is_timed(self) -> bool:
        """Whether block times are market time, as with a timetable, governance or anchors."""
        keys = self.state.entries.keys()
        is_always_timed = self.genesis.rehearsal is not None or is_parent_chain(self.genesis)
        # The limits on an office need a checked time, also if there is no timetable.
        is_always_timed |= any(not terms.has_trading for terms in self.genesis.terms)
        return is_always_timed or not keys.isdisjoint(self._timing_keys)

    @property
    def engine_state(self) -> EngineState:
        """Return the validator set and weights for the next block; all engines read them here."""
        entry = self.state.entries.get(VOTING)
        if entry is None:
            return self.engine
        if not ENGINES[self.engine.engine].weighted:
            names = sorted(get_seats(self.genesis, Draft(self.state, self.phase)).list_active())
            if names == [name for name, _ in self.engine.validators]:
                return self.engine
            return msgspec.structs.replace(self.engine, validators=[(name, 1) for name in names])
        stored = cast(VotingWeights, entry.value)
        return msgspec.structs.replace(self.engine, epoch=stored.epoch, validators=stored.weights)

    @property
    def carbon_accuracy(self) -> tuple[tuple[str, int], ...]:
        """Return the accuracy of each validator's carbon results in permille; empty if unknown."""
        entries = (self.state.entries.get(accuracy_key(market)) for market in self.rules.markets)
        checks = [cast(CarbonChecks, entry.value) for entry in entries if entry is not None]
        return compute_accuracy(checks, [name for name, _ in self.engine_state.validators])

    def check_tx(self, candidate: Candidate, last_nonce: int | None = None) -> Verdict:
        """Validate an envelope against the state, as for admission to a mempool.

        Args:
            candidate: decoded transaction with its signature check.
            last_nonce: the sender's last pending nonce, or None to use the one in the state.

        Rejections: UNKNOWN_SENDER, BAD_SIGNATURE, NONCE_USED, NONCE_AHEAD, EXPIRED,
        PATHS_WRONG, MEMBER_ERASED, UNKNOWN_VERSION, SEATS_FIXED.
        """
        verdict = self._check_envelope(candidate, last_nonce)
        if verdict != _ACCEPTED:
            return verdict
        if self._is_contradicted(candidate):
            return Verdict.PATHS_WRONG
        if candidate.sealed and is_about_erased(self.state, candidate.transaction):
            return Verdict.MEMBER_ERASED  # a block would store the payload, whatever its verdict
        transaction = candidate.transaction
        if type(transaction.body) not in (RaiseRules, Propose):
            return _ACCEPTED
        draft = Draft(self.state, self.phase)
        return check_support(self.rules, draft, transaction, self.engine.engine)

    def _is_contradicted(self, candidate: Candidate) -> bool:
        """Evaluate `KindRule.contradicts`; an undecodable payload is rejected at execution."""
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

    def validate_candidate(self, candidate: Candidate, last_nonce: int | None) -> Verdict:
        """Validate a candidate for the next block: first its payload, then `check_tx`."""
        verdict = verify_payload_hash(candidate.transaction, candidate.sealed, self.rules)
        return verdict if verdict != _ACCEPTED else self.check_tx(candidate, last_nonce)

    def is_early(self, transaction: Transaction, time_s: int) -> bool:
        """Return whether the transaction requests a slot phase that is not due at `time_s`."""
        body = transaction.body
        if type(body) is not MovePhase:
            return False
        if body.not_before_s > time_s:
            return True
        market = self.rules.markets.get(body.market)
        if market is None:
            return False
        last_s = body.first_start_s + (body.slots - 1) * market.slot_length_s
        plan = find_plan(Draft(self.state, self.phase), market, last_s)
        # Earlier transactions of the block can only postpone this time; the handler checks again.
        return plan is not None and time_s < plan.compute_due_s(body.phase, last_s)

    def prepare_proposal(
        self, candidates: Sequence[Candidate], time_s: int
    ) -> tuple[Proposal, list[Candidate]]:
        """Select the next block's transactions from the pending ones, preserving their order.

        A transaction is skipped if its payload is missing, `check_tx` rejects it, it is a phase
        that is not yet due, or the block is full. Its sender's later transactions are then skipped
        too, because of the nonce gap.
        """
        time_s = max(time_s, self.time_s) if self.is_timed else time_s
        chosen: list[Candidate] = []
        nonces: dict[str, int] = {}
        for candidate in candidates:
            if len(chosen) >= self.genesis.limits.block_transactions:
                break
            envelope = candidate.transaction.envelope
            if self.is_early(candidate.transaction, time_s):
                continue
            if self.validate_candidate(candidate, nonces.get(envelope.sender)) != _ACCEPTED:
                continue
            nonces[envelope.sender] = envelope.nonce
            chosen.append(candidate)
        raws = [candidate.transaction.raw for candidate in chosen]
        return Proposal(FORMAT_VERSION, self.height + 1, time_s, self.last_hash, raws), chosen

    def process_proposal(
        self, proposal: Proposal, candidates: Sequence[Candidate | UndecodableTransaction]
    ) -> bool:
        """Return whether an honest replica may vote for the proposal in the current state."""
        if (
            proposal.version != FORMAT_VERSION
            or proposal.height != self.height + 1
            or proposal.parent != self.last_hash
            or (proposal.time_s < self.time_s and self.is_timed)
            or not _match_proposal(candidates, proposal)
            or len(candidates) > self.genesis.limits.block_transactions
        ):
            return False
        nonces: dict[str, int] = {}
        for candidate in candidates:
            if isinstance(candidate, UndecodableTransaction) or self.is_early(
                candidate.transaction, proposal.time_s
            ):
                return False
            envelope = candidate.transaction.envelope
            if self.validate_candidate(candidate, nonces.get(envelope.sender)) != _ACCEPTED:
                return False
            nonces[envelope.sender] = envelope.nonce
        return True

    def finalize_block(
        self, proposal: Proposal, candidates: Sequence[Candidate | UndecodableTransaction]
    ) -> BlockResult:
        """Execute a committed block on the working state; `commit` then advances the chain.

        Invalid transactions in a committed block receive a verdict instead of raising. A missing
        payload does raise, because skipping it would diverge from replicas that have it.

        Raises:
            InvariantError: the height is not the next one, or a candidate lacks its payload.
        """
        invariant(proposal.height == self.height + 1, f"block {proposal.height} is out of order")
        invariant(
            _match_proposal(candidates, proposal), "these are not the proposal's transactions"
        )
        block = self.open_block(proposal.time_s)
        for candidate in candidates:
            self.execute_in(block, candidate)
        return self.seal_block(block, proposal)

    def open_block(self, time_s: int) -> OpenBlock:
        """Begin the next block, with this header time."""
        return OpenBlock(self.engine_state, time_s)

    def execute_in(
        self, block: OpenBlock, candidate: Candidate | UndecodableTransaction
    ) -> Mapping[str, Entry | None]:
        """Execute a transaction as the next one of a block, and return its writes."""
        if isinstance(candidate, UndecodableTransaction):
            block.receipts.append(Receipt(candidate.transaction_id, int(candidate.verdict), b""))
            block.payload_hashes.append(b"")
            return {}
        verdict, draft, postings = self.execute(candidate, block.time_s)
        block.changes.update(draft.writes)
        block.documents += draft.documents
        block.events += draft.events
        block.archived += draft.archived
        block.receipts.append(Receipt(candidate.transaction.id, int(verdict), postings))
        block.payload_hashes.append(candidate.transaction.envelope.payload_hash)
        return draft.writes

    def seal_block(self, block: OpenBlock, proposal: Proposal) -> BlockResult:
        """Compute the roots and the record of an executed block, given its proposal."""
        decided_by, receipts = block.decided_by, block.receipts
        state_map = self.state_map.with_changes(_contents(block.changes))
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
            payloads_root=payloads_root(block.payload_hashes),
            receipts_root=receipts_root(receipts),
            market_root=state_map.root,
            engine_root=engine,
            validators=validators_id(decided_by),
            engine=decided_by.engine,
            state_root=state_root(state_map.root, engine),
        )
        return BlockResult(
            record,
            receipts,
            block.changes,
            block.documents,
            block.events,
            state_map,
            block.archived,
        )

    def commit(self, result: BlockResult) -> None:
        """Make an executed block the current state, once it is durable."""
        self.state_map = result.state_map
        self.state.entries.pack_idle(result.changes)
        self.height = result.record.height
        self.last_hash = record_hash(result.record)
        self.time_s = result.record.time_s

    def query(self, key: str) -> tuple[Entry | None, MapProof]:
        """Return a state entry, or None, with the proof of either against the market root."""
        return self.state.entries.get(key), self.state_map.prove(key.encode())

    def readable(self, raw: bytes) -> Transaction | Verdict:
        """Decode a transaction of this chain, or return the rejection code."""
        return read_envelope(raw, self.rules, self._rules_version(), self.genesis_hash)

    def _rules_version(self) -> int:
        """Return the same as `rules_version` without creating a draft per transaction."""
        raised = self.state.entries.get(RULES)
        if raised is not None and isinstance(raised.value, RulesInForce):
            return raised.value.version
        return self.genesis.app_version


def _match_proposal(
    candidates: Sequence[Candidate | UndecodableTransaction], proposal: Proposal
) -> bool:
    """Return whether the candidates correspond one-to-one to the proposal's transactions."""
    return len(candidates) == len(proposal.transactions) and all(
        candidate.transaction.raw == raw
        if isinstance(candidate, Candidate)
        else candidate.transaction_id == sha256(raw)
        for candidate, raw in zip(candidates, proposal.transactions, strict=True)
    )


def _contents(changes: Mapping[str, Entry | None]) -> dict[bytes, bytes | None]:
    return {
        key.encode(): None if entry is None else entry.content() for key, entry in changes.items()
    }
