"""The ABCI application: serves the sixteen requests from the ledger and the payload store.

A block is executed in `finalize_block` and becomes durable in `commit`, in one database
transaction. After a crash in between, `info` reports the durable height and CometBFT replays the
missing block. An empty block is not stored in the ledger and keeps the previous app hash, so an
idle chain produces no further blocks.

Validator updates take effect two heights after the block that returns them. The height in between
is kept empty, so that the next ledger block is committed under the new weights, as on every engine.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, cast

import msgspec

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.log import get_logger
from gridpact.core.model import Verdict
from gridpact.core.version import __version__
from gridpact.ledger.accounts.erasures import is_about_erased
from gridpact.ledger.app.application import BlockResult, Candidate, UndecodableTransaction
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.governance.handlers import GOVERNANCE_KINDS
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal, Receipt, record_hash
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.seat_keys import list_retired_keys
from gridpact.node.cometbft import messages as abci
from gridpact.node.cometbft.config import GENESIS_TIME_S, check_init_chain
from gridpact.node.cometbft.ledger import CometbftLedger
from gridpact.node.cometbft.peer_filter import FILTER, PeerFilter
from gridpact.node.cometbft.queries import answer_query
from gridpact.node.cometbft.snapshots import PROOF_BLOCKS, make_tick
from gridpact.node.cometbft.weights import weight_changes
from gridpact.node.engine import clock
from gridpact.node.engine.candidates import CandidateCache
from gridpact.node.protobuf.codec import Message
from gridpact.node.storage.store import LedgerStore

PROPOSAL_WAITS_S = 2.0
"""Time allowed for fetching a proposal's payloads; it is then rejected and proposed again."""
DECIDED_WAITS_S = 5.0
"""Interval at which a decided block's missing payloads are requested again, with a warning."""
FRESH_S = 5.0
"""Longest gap between two proposals at which the second's timestamp is used to check the clock."""

_log = get_logger(__name__)


@dataclass(frozen=True, slots=True)
class _Pending:
    """A block that has been executed but not committed."""

    height: int
    hash: bytes
    proposal: Proposal
    candidates: list[Candidate | UndecodableTransaction]
    result: BlockResult | None
    """None for a block without transactions."""
    updates: tuple[abci.ValidatorUpdate, ...]
    """Validator updates that the block causes."""


async def fetch_without_peers(ids: Collection[bytes], timeout_s: float) -> None:
    """Wait out the timeout, because a validator without peers cannot fetch payloads."""
    await asyncio.sleep(timeout_s)


class Adapter(CometbftLedger):
    """Serves CometBFT's ABCI requests."""

    def __init__(
        self,
        store: LedgerStore,
        keys: Mapping[str, bytes],
        *,
        snapshots_every: int = 0,
        blocks_kept: int = 0,
    ) -> None:
        """Open the application on a ledger; see `CometbftLedger` for the other arguments.

        Args:
            keys: the founders' CometBFT public keys, by party. Seats supply those of newcomers.
        """
        self.fetch = fetch_without_peers
        """Requests payloads from peers by transaction id, until `take` has all or time is up."""
        self.settled: Callable[[Sequence[Receipt]], None] = lambda _: None
        """Called with the receipts of a block once it is durable."""
        self.refused: Callable[[bytes, Verdict], None] = lambda _id, _verdict: None
        """Called for each transaction that the mempool rejects or evicts."""
        self.advanced: Callable[[], None] = lambda: None
        """Called after each block of CometBFT, even an empty one."""
        self.misbehaved: Callable[[str, bytes, int], None] = lambda _name, _key, _height: None
        """Called with the name, key and CometBFT height of a double vote, also during a replay."""
        self.peer_filter = PeerFilter()
        self.clock_offset_s = 0.0
        """The local clock minus the validators' median time, when that was last fresh."""
        self._last_proposal = (-1, 0.0)
        """Height of the latest proposal, and the monotonic time at which it arrived."""
        self._keys = keys
        self._checked = CandidateCache(lambda: self.application)
        self._nonces: dict[str, int] = {}
        """Highest nonce of each sender in CometBFT's mempool."""
        self._wanted: set[bytes] = set()
        """Transactions whose payloads are being fetched for a block."""
        self._pending: _Pending | None = None
        self.at_rest = asyncio.Event()
        """Set while no block is between execution and commit."""
        self._answers: dict[int, Callable[[Any], Any]] = {
            abci.ECHO: lambda request: request,
            abci.FLUSH: lambda request: request,
            abci.INFO: self._info,
            abci.INIT_CHAIN: self._init_chain,
            abci.QUERY: self._query,
            abci.CHECK_TX: self._check_tx,
            abci.COMMIT: self._commit,
            abci.LIST_SNAPSHOTS: self._list_snapshots,
            abci.OFFER_SNAPSHOT: lambda request: self.snapshots.offer(request, self.store),
            abci.LOAD_SNAPSHOT_CHUNK: self._load_snapshot_chunk,
            abci.APPLY_SNAPSHOT_CHUNK: lambda request: self.snapshots.apply(request, self.store),
            abci.PREPARE_PROPOSAL: self._prepare_proposal,
            abci.PROCESS_PROPOSAL: self._process_proposal,
            abci.EXTEND_VOTE: lambda _: abci.Empty(),
            # Vote extensions are not used, so any extension is invalid.
            abci.VERIFY_VOTE_EXTENSION: lambda request: abci.ResponseResult(
                abci.REJECT_PROPOSAL if request.vote_extension else abci.ACCEPT
            ),
            abci.FINALIZE_BLOCK: self._finalize_block,
        }
        super().__init__(store, snapshots_every, blocks_kept)

    def _load(self) -> None:
        super()._load()
        self._pending = None
        self.at_rest.set()

    async def answer(self, number: int, request: Message) -> Message:
        """Serve an ABCI request; any error stops the validator."""
        response = self._answers[number](request)
        return cast(Message, await response if asyncio.iscoroutine(response) else response)

    # Payloads

    def take(self, envelope: bytes, sealed: bytes) -> bool:
        """Store an untrusted payload; return False if it is invalid, stale or does not fit."""
        transaction = self._checked.readable(envelope)
        if isinstance(transaction, Verdict) or not sealed:
            return False
        if verify_payload_hash(transaction, sealed, self.application.rules) != Verdict.ACCEPTED:
            return False
        party = self.application.party(transaction.envelope.sender)
        if party is not None and transaction.envelope.nonce <= party.nonce:
            return False
        if transaction.id not in self._wanted and (
            not self.payloads.has_room(len(sealed))
            or is_about_erased(self.application.state, transaction)
        ):
            return False
        self.payloads.take(transaction.id, envelope, sealed)
        return True

    def _is_being_committed(self, transaction_id: bytes) -> bool:
        """Return whether the transaction is in the executed but uncommitted block."""
        return self._pending is not None and any(
            sha256(raw) == transaction_id for raw in self._pending.proposal.transactions
        )

    # Handshake

    def _info(self, _: Message) -> abci.ResponseInfo:
        hash_ = self.application.last_hash if self.height else b""
        return abci.ResponseInfo(
            "gridpact", __version__, self.application.genesis.app_version, self.height, hash_
        )

    def _init_chain(self, request: abci.RequestInitChain) -> abci.ResponseInitChain:
        check_init_chain(request, self.store.genesis)
        return abci.ResponseInitChain((), self.application.genesis_hash)

    # Mempool

    def begin_mempool(self) -> None:
        """Reset the mempool nonces, because CometBFT restarts with an empty mempool."""
        self._nonces.clear()

    def is_early(self, transaction: Transaction, time_s: int) -> bool:
        """Return whether a phase change is valid except that it is not due at this header time.

        A forged one does not count as early, since it would block its alleged sender's
        transactions.
        """
        if not self.application.is_early(transaction, time_s):
            return False
        candidate = self._candidate(transaction.raw)
        party = self.application.party(transaction.envelope.sender)
        if isinstance(candidate, UndecodableTransaction) or party is None:
            return False
        before = max(party.nonce, transaction.envelope.nonce - 1)
        return self.application.check_tx(candidate, before) == Verdict.ACCEPTED

    def _check_tx(self, request: abci.RequestCheckTx) -> abci.ResponseCheckTx:
        if request.tx in {make_tick(self.height + ahead) for ahead in range(1, PROOF_BLOCKS + 1)}:
            return abci.ResponseCheckTx()
        candidate = self._candidate(request.tx)
        if isinstance(candidate, UndecodableTransaction):
            self.refused(candidate.transaction_id, candidate.verdict)
            return abci.ResponseCheckTx(int(candidate.verdict), candidate.verdict.name)
        envelope = candidate.transaction.envelope
        verdict = self.application.check_tx(candidate, self._nonces.get(envelope.sender))
        if verdict == Verdict.ACCEPTED:
            self._nonces[envelope.sender] = envelope.nonce
            return abci.ResponseCheckTx()
        party = self.application.party(envelope.sender)
        waits = verdict == Verdict.NONCE_USED and party and party.nonce < envelope.nonce
        if not waits and not self._is_being_committed(candidate.transaction.id):
            self._forget([candidate.transaction.id])
            self.refused(candidate.transaction.id, verdict)
        return abci.ResponseCheckTx(int(verdict), verdict.name)

    def _candidate(self, raw: bytes) -> Candidate | UndecodableTransaction:
        """Return a transaction with its signature check, and its payload if available."""
        _, sealed = self.payloads.get(sha256(raw)) or (b"", b"")
        return self._checked.candidate(raw, sealed)

    def _forget(self, ids: Collection[bytes]) -> None:
        self._checked.forget(ids)
        self.payloads.drop(ids)

    # Consensus

    def _prepare_proposal(
        self, request: abci.RequestPrepareProposal
    ) -> abci.ResponsePrepareProposal:
        """Select valid transactions; those without their payload stay in the mempool."""
        candidates = [self._candidate(raw) for raw in request.txs]
        readable = [candidate for candidate in candidates if isinstance(candidate, Candidate)]
        # A CometBFT block is dated by the votes for its predecessor. After a pause that time is
        # old and would let a late order or an expired proposal pass, so an empty block comes first.
        is_stale = clock.read_wall_s() - request.time.seconds > clock.CLOCK_TOLERANCE_S
        needs_time = (
            self.application.is_timed
            or request.time.seconds == GENESIS_TIME_S
            or any(item.transaction.envelope.kind in GOVERNANCE_KINDS for item in readable)
        )
        if self.is_in_transition or (is_stale and needs_time):
            return abci.ResponsePrepareProposal(())
        time_s = clock.read_header_time_s(self.application, max(0, request.time.seconds))
        _, chosen = self.application.prepare_proposal(readable, time_s)
        return abci.ResponsePrepareProposal(tuple(c.transaction.raw for c in chosen))

    async def _process_proposal(self, request: abci.RequestBlock) -> abci.ResponseResult:
        """Accept a valid proposal once all its payloads are available and durable."""
        accepted = abci.ResponseResult(abci.ACCEPT)
        rejected = abci.ResponseResult(abci.REJECT_PROPOSAL)
        if request.height != self.height + 1 or request.time.seconds < 0:
            return rejected
        self._compare_clock(request)
        if not request.txs:
            return accepted
        if self.is_in_transition:
            _log.warning(
                "proposal rejected",
                height=request.height,
                reason="the voting weights are changing, so the block must be empty",
            )
            return rejected
        await self._fetch(self._missing(request.txs), PROPOSAL_WAITS_S)
        if missing := self._missing(request.txs):
            _log.warning("proposal rejected", height=request.height, payloads_missing=len(missing))
            return rejected
        candidates = [self._candidate(raw) for raw in request.txs]
        if not self.application.process_proposal(self._proposal(request), candidates):
            _log.warning(
                "proposal rejected",
                height=request.height,
                reason="the block violates the ledger's rules",
            )
            return rejected
        # Invariant: payloads are durable before this validator votes for their block, so every
        # committed block can be executed from the disks of its voters.
        self.payloads.keep(map(sha256, request.txs), self.application.height + 1, request.height)
        return accepted

    def _compare_clock(self, request: abci.RequestBlock) -> None:
        """Measure the local clock's offset for warnings; voting on it could halt the chain."""
        height, arrived_s = self._last_proposal
        self._last_proposal = (request.height, time.monotonic())
        # The votes that date this block were cast after the previous proposal arrived.
        if request.height == height + 1 and time.monotonic() - arrived_s < FRESH_S:
            self.clock_offset_s = clock.read_wall_s() - request.time.seconds

    async def _finalize_block(self, request: abci.RequestBlock) -> abci.ResponseFinalizeBlock:
        """Execute a decided block, waiting indefinitely for missing payloads."""
        if self._pending is not None and self._pending.hash != request.hash:
            _log.warning(
                "discarding an executed block that was not committed", height=self._pending.height
            )
            self._load()
        if self._pending is None:
            invariant(
                request.height == self.height + 1,
                f"CometBFT finalizes block {request.height}, but the ledger's last block has the "
                f"CometBFT height {self.height}",
            )
            await self._fetch(self._missing(request.txs), DECIDED_WAITS_S)  # usual in catching up
            while missing := self._missing(request.txs):
                _log.warning("decided block waits", height=request.height, payloads=len(missing))
                await self._fetch(missing, DECIDED_WAITS_S)
            self._report_duplicate_votes(request.misbehavior)
            self._pending = self._execute(request)
        pending = self._pending
        if pending.result is None:
            return abci.ResponseFinalizeBlock((), (), self.application.last_hash)
        results = [abci.ExecTxResult(r.verdict, r.postings_hash) for r in pending.result.receipts]
        hash_ = record_hash(pending.result.record)
        return abci.ResponseFinalizeBlock(tuple(results), pending.updates, hash_)

    def _report_duplicate_votes(self, offences: Sequence[abci.Misbehavior]) -> None:
        for offence in offences:
            if offence.type == abci.DUPLICATE_VOTE:
                self.misbehaved(*self._find_signer(offence.validator.address), offence.height)

    def _find_signer(self, address: bytes) -> tuple[str, bytes]:
        """Return the validator and the key with this address, or else the address and b""."""
        seats = self.seats
        keys = [(seat.name, seat.consensus_key) for seat in (*seats.active, *seats.former)]
        retired = list_retired_keys(self.application.state.draft(self.application.phase))
        keys += [*self._keys.items(), *((item.name, item.key) for item in retired)]
        matches = ((name, key) for name, key in keys if sha256(key)[:20] == address)
        return next(matches, (address.hex(), b""))

    def _execute(self, request: abci.RequestBlock) -> _Pending:
        proposal = self._proposal(request)
        candidates = [self._with_stored_payload(self._candidate(raw)) for raw in request.txs]
        result = None
        before = self._weights()
        if candidates:
            self.at_rest.clear()
            result = self.application.finalize_block(proposal, candidates)
        updates = tuple(weight_changes(before, self._weights()))
        return _Pending(request.height, request.hash, proposal, candidates, result, updates)

    def _with_stored_payload(
        self, candidate: Candidate | UndecodableTransaction
    ) -> Candidate | UndecodableTransaction:
        """Take the payload from the ledger if a faulty majority has replayed a transaction."""
        if isinstance(candidate, UndecodableTransaction) or candidate.sealed:
            return candidate
        stored = self.find_payloads([candidate.transaction.id])
        return msgspec.structs.replace(candidate, sealed=stored[0][1]) if stored else candidate

    def _commit(self, _: Message) -> abci.ResponseCommit:
        """Make the executed block durable: first CometBFT's height, then the block itself."""
        pending = self._pending
        if pending is None:
            raise InputError([Problem("commit", "no block has been executed")])
        application = self.application
        # The height mapping is written first. After a crash in between, the extra row is unused,
        # whereas a block without its mapping could not be reported in `info`.
        if pending.result is None:
            self.payloads.keep((), application.height, pending.height)
        else:
            self.payloads.keep((), application.height + 1, pending.height)
            self.store.save_block(pending.proposal, pending.candidates, pending.result)
            application.commit(pending.result)
        self.height = pending.height
        self._changed_at = pending.height if pending.updates else 0
        self._pending = None
        self._nonces.clear()  # CometBFT rechecks its mempool before it checks new transactions
        self.at_rest.set()
        if pending.result is not None:
            self._forget([receipt.transaction for receipt in pending.result.receipts])
            self.settled(pending.result.receipts)
            if self.snapshots.is_due(application.height):
                self.take_snapshot()
        self.advanced()
        return abci.ResponseCommit(self.compute_retain_height())

    def _proposal(self, request: abci.RequestBlock) -> Proposal:
        application = self.application
        time_s = clock.read_header_time_s(application, max(0, request.time.seconds))
        transactions = list(request.txs)
        return Proposal(
            FORMAT_VERSION, application.height + 1, time_s, application.last_hash, transactions
        )

    async def _fetch(self, ids: list[bytes], timeout_s: float) -> None:
        """Fetch the payloads that a block needs; they are accepted even if the store is full."""
        if ids:
            self._wanted = set(ids)
            await self.fetch(ids, timeout_s)
            self._wanted = set()

    def _missing(self, raws: Sequence[bytes]) -> list[bytes]:
        """Return the ids of the transactions whose payload is needed but not available.

        A transaction with a used nonce is rejected without its payload.
        """
        missing = []
        for raw in raws:
            candidate = self._candidate(raw)
            if not isinstance(candidate, Candidate) or candidate.sealed:
                continue
            envelope = candidate.transaction.envelope
            party = self.application.party(envelope.sender)
            if envelope.payload_hash and (party is None or envelope.nonce > party.nonce):
                missing.append(candidate.transaction.id)
        return missing

    def _weights(self) -> dict[bytes, int]:
        """Return the voting weights for the next block of the ledger, by key."""
        seated = {seat.name: seat.consensus_key for seat in self.seats.active if seat.consensus_key}
        keys = dict(self._keys) | seated  # a seat's key can change
        return {keys[name]: weight for name, weight in self.application.engine_state.validators}

    # Reads

    def _list_snapshots(self, _: Message) -> abci.ResponseListSnapshots:
        if self.peer_filter.has_outsider:
            return abci.ResponseListSnapshots()
        return self.snapshots.on_offer()

    def _load_snapshot_chunk(
        self, request: abci.RequestLoadSnapshotChunk
    ) -> abci.ResponseLoadSnapshotChunk:
        # CometBFT does not say which peer asks, so all of them must be entitled to personal data.
        if self.peer_filter.has_outsider:
            return abci.ResponseLoadSnapshotChunk()
        return self.snapshots.chunk(request)

    async def _query(self, request: abci.RequestQuery) -> abci.ResponseQuery:
        """Serve a query between blocks, so that value and proof are of the same height."""
        if request.path.startswith(FILTER):
            return self.peer_filter.answer(request.path)
        await self.at_rest.wait()
        return answer_query(self.application, self.store, self.height, request)
