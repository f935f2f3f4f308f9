"""Exact resumption of a live market, by repeating its simulation against the stored ledger.

Batteries, plans and the agents' memory are not on the ledger. But the simulation is deterministic:
given the same ledger states, it signs the same transactions again. A restart therefore begins at
the genesis, and answers each transaction by executing the stored blocks up to the one that has it.
The first transaction that is not stored is the point of the interruption.

Devices and members add transactions of their own while the simulation waits for its clock. The
file `WAITS` has the ledger's height after each wait, so that they reappear at the same moment.
"""

import asyncio
from collections import deque
from collections.abc import Callable

from gridpact.core.codec import decode, sha256
from gridpact.core.errors import GridpactError
from gridpact.core.model import OPERATOR, Verdict
from gridpact.ledger.app.application import Application, Candidate
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.node import EmbeddedEngine, LedgerStore
from gridpact.node.engine.identity import EMBEDDED, engine_state
from gridpact.node.engine.local import ResidentState
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.simulation.live.journal import ClockWait, Journal

WAITS = "waits.jsonl"
"""File in the ledger's folder. A ledger without it cannot be replayed."""


class ReplayError(GridpactError):
    """The simulation does not reproduce the stored ledger."""


class ReplayingEngine(EmbeddedEngine):
    """An embedded engine that first takes the simulation through the stored blocks again."""

    def __init__(
        self,
        store: LedgerStore,
        header_time: Callable[[], int],
        resident: ResidentState | None = None,
    ) -> None:
        super().__init__(store, header_time, resident)
        path = store.folder / WAITS
        self._waits = Journal(path) if path.exists() else None
        self._heights: deque[int] = deque()
        """The ledger's height after each wait that is still to be replayed."""
        self.caught_up = asyncio.Event()
        """Set when the state is that of the last stored block, and new transactions are taken."""
        if self._waits is None or not store.height():
            self.caught_up.set()
            return
        self._heights.extend(
            note.height for note in self._waits.read() if isinstance(note, ClockWait)
        )
        application = Application(
            store.genesis, engine_state(store.genesis, EMBEDDED), verify_signature
        )
        application.init_chain()
        self.ledger.application = application

    @property
    def is_replaying(self) -> bool:
        """Whether the simulation has yet to reach the point of its interruption."""
        return not self.caught_up.is_set()

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Replay up to a stored transaction, or admit a new one.

        Raises:
            ReplayError: the transaction is new, but the stored simulation went on without it.
        """
        if self.is_replaying:
            if (stored := self.store.find_transaction(sha256(envelope))) is not None:
                self._replay_to(stored[0])
                return Verdict.ACCEPTED
            self.end_replay()
        return await super().submit(envelope, payload)

    def replay_wait(self) -> bool:
        """Skip the simulation's next wait and return True, if it had ended before the restart.

        Raises:
            ReplayError: as `end_replay`.
        """
        if not self._heights:
            self.end_replay()
            return False
        self._replay_to(self._heights.popleft())
        return True

    def record_wait(self) -> None:
        """Record that a wait of the simulation has ended.

        Raises:
            StoreError: the file could not be written.
        """
        if self._waits is not None:
            self._waits.write(ClockWait(self.application.height))

    def end_replay(self) -> None:
        """Execute the remaining blocks, which only devices and members can have caused.

        Raises:
            ReplayError: the stored simulation went further than this one.
        """
        if not self.is_replaying:
            return
        height, last = self.application.height, self.store.height()
        senders = (
            decode(Envelope, row.envelope).sender
            for later in range(height + 1, last + 1)
            for row in self.store.transactions(later)
        )
        if self._heights or OPERATOR in senders:
            raise ReplayError(f"the simulation differs from the ledger after block {height}")
        self._replay_to(last)
        self.caught_up.set()

    def _replay_to(self, last: int) -> None:
        application = self.application
        for height in range(application.height + 1, last + 1):
            record, rows = self.store.record(height), self.store.transactions(height)
            candidates = [self._read_candidate(row.envelope, row.sealed) for row in rows]
            envelopes = [row.envelope for row in rows]
            proposal = Proposal(
                FORMAT_VERSION, height, record.time_s, application.last_hash, envelopes
            )
            result = application.finalize_block(proposal, candidates)
            if result.record != record:
                raise ReplayError(f"block {height} gives another result than the stored one")
            application.commit(result)

    def _read_candidate(self, envelope: bytes, sealed: bytes | None) -> Candidate:
        transaction = self.application.readable(envelope)
        if isinstance(transaction, Verdict):
            raise ReplayError(f"a stored transaction is unreadable: {transaction.name}")
        party = self.application.party(transaction.envelope.sender)
        # This engine stores only transactions whose signatures it has verified.
        key = party.public_key if party is not None else b""
        return Candidate(transaction, sealed or b"", key, signature_good=True)
