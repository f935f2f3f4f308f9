"""The engines on which the village's past is traded, with backdated blocks.

Five validator processes would each execute that past, which takes minutes on a small computer.
Their replicas therefore agree on it in this process, with their own keys and logs, and share one
execution. The validators then start from those logs, as they would after a restart.
"""

import shutil
from collections import deque
from contextlib import asynccontextmanager, closing
from typing import TYPE_CHECKING, Any

from gridpact.community.trading.validators import OPERATOR
from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.engines import protocol_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.state_machine import (
    CancelTimer,
    Decide,
    Judge,
    Judged,
    Persist,
    Persisted,
    Propose,
    Received,
    Send,
    SetTimer,
    TimerFired,
)
from gridpact.core.codec import encode
from gridpact.core.errors import invariant
from gridpact.lab.demo_village.founding import locate_validators
from gridpact.lab.demo_village.village import WITNESS
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import header_hash, header_of
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.membership.layout import LEDGER, SIGNER
from gridpact.node.membership.roster import Roster
from gridpact.node.membership.settings import read_settings
from gridpact.node.replica.blocks import Block
from gridpact.node.replica.folders import wal_path
from gridpact.node.replica.mempool import fill_block
from gridpact.node.replica.wal import WriteAheadLog
from gridpact.node.signer.keyfile import key_path, unlock
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.consensus.state_machine import Effect, Event, Replica
    from gridpact.ledger.app.application import Candidate
    from gridpact.ledger.kernel.blocks import Proposal
    from gridpact.ledger.rules.genesis import Genesis

COMMIT_MAX_MS = 600_000
"""Simulated time after which replicas without a commit count as stuck."""


class FoundingEngine(EmbeddedEngine):
    """An embedded engine whose blocks carry the market time that the founder sets."""

    time_s = 0

    def read_time_s(self) -> int:
        """Return `time_s`."""
        return self.time_s


class _Replicas:
    """The validators' replicas, whose messages arrive at once and whose clock is simulated."""

    def __init__(self, homes: Mapping[str, Path], genesis: Genesis, engine: str) -> None:
        self._homes = homes
        self._chain = genesis_hash(genesis)
        self._protocol = protocol_of(engine)
        self._now_ms = 0
        self._timers: dict[tuple[str, str], int] = {}
        """The time at which each replica's timers are due."""
        self._replicas = {name: self._build_replica(home, genesis) for name, home in homes.items()}
        self._records: dict[str, list[bytes]] = {name: [] for name in homes}
        for name, replica in self._replicas.items():
            self._run(name, replica.start(0), b"")

    def _build_replica(self, home: Path, genesis: Genesis) -> Replica:
        settings = read_settings(home)
        roster = Roster(home, settings, genesis)
        voters = configuration_of(0, {v.party: v.weight for v in genesis.validators})
        stored, _ = self._protocol.recover(voters, [])
        contacts = [settings.name, *roster.others]
        seed = list(self._homes).index(settings.name)
        origin = Origin(
            settings.engine, self._chain, settings.name, settings.one_way_ms, contacts, seed, stored
        )
        key = unlock(key_path(home / SIGNER, 1))
        return self._protocol.replica(origin, key, roster.make_verifier(roster.list_keys()))

    def commit(self, block: Block, subject: bytes) -> bytes:
        """Commit a valid block whose header has the hash `subject`; return its commit proof."""
        deadline_ms = self._now_ms + COMMIT_MAX_MS
        while not (name := self._find_leader()):
            self._fire_timer(subject, deadline_ms)
        proofs = self._run(name, self._step(name, Propose(block.height, encode(block))), subject)
        while proofs.keys() != self._replicas.keys():
            proofs |= self._fire_timer(subject, deadline_ms)
        return proofs[OPERATOR]

    def _find_leader(self) -> str:
        views = ((name, self._protocol.view(replica)) for name, replica in self._replicas.items())
        return next((name for name, view in views if view.leadership().ready), "")

    def _fire_timer(self, subject: bytes, deadline_ms: int) -> dict[str, bytes]:
        """Skip to the next timer, such as a Raft election; return any commit proofs by replica."""
        invariant(bool(self._timers) and self._now_ms < deadline_ms, "a block was not committed")
        name, timer = min(self._timers, key=self._timers.__getitem__)
        self._now_ms = self._timers.pop((name, timer))
        return self._run(name, self._step(name, TimerFired(timer)), subject)

    def _step(self, name: str, event: Event) -> list[Effect]:
        return self._replicas[name].step(event, self._now_ms)

    def _run(self, first: str, effects: list[Effect], subject: bytes) -> dict[str, bytes]:
        """Execute a replica's effects and all that follow; return any commit proofs by replica."""
        pending, proofs = deque((first, effect) for effect in effects), {}
        while pending:
            name, effect = pending.popleft()
            results = []
            match effect:
                case Send(peer, data):
                    results = self._step(peer, Received(name, data))
                    name = peer
                case Persist(records, token):
                    self._records[name] += records
                    results = self._step(name, Persisted(token))
                case Judge(token):
                    results = self._step(name, Judged(token, subject))
                case Decide(proof=proof):
                    proofs[name] = proof
                case SetTimer(timer, delay_ms):
                    self._timers[name, timer] = self._now_ms + delay_ms
                case CancelTimer(timer):
                    self._timers.pop((name, timer), None)
            pending.extend((name, result) for result in results)
        return proofs

    def write_logs(self) -> None:
        """Write each replica's log into its validator's folder."""
        for name, home in self._homes.items():
            log, _ = WriteAheadLog.open(wal_path(home, self._protocol.name), self._chain, name)
            with closing(log):
                log.append(tuple(self._records[name]))


class _JointEngine(FoundingEngine):
    """A founding engine whose blocks the validators' replicas commit."""

    def __init__(self, store: LedgerStore, *arguments: Any) -> None:
        folder = store.folder.parent
        self.name = read_settings(folder).engine
        self.replicas = _Replicas(locate_validators(folder), store.genesis, self.name)
        super().__init__(store, *arguments)

    def _select_batch(self) -> Sequence[Candidate]:
        return fill_block(self._ready)

    def _agree_on(self, proposal: Proposal, chosen: list[Candidate]) -> bytes:
        items = [(candidate.transaction.raw, candidate.sealed) for candidate in chosen]
        block = Block(proposal.height, proposal.time_s, proposal.parent, items)
        return self.replicas.commit(block, header_hash(header_of(proposal)))


@asynccontextmanager
async def start_founding_engine(folder: Path) -> AsyncIterator[FoundingEngine]:
    """Run an engine on a new village's ledger; afterwards, give any validators the result."""
    homes, store = locate_validators(folder), LedgerStore.open(folder / LEDGER)
    engine = await (_JointEngine if homes else FoundingEngine).start(store)
    try:
        if homes:
            # The witness confirms the first days too, and reads the ledger in its own folder.
            (homes[WITNESS] / LEDGER).symlink_to((folder / LEDGER).resolve())
        yield engine
    finally:
        await engine.close()
    if isinstance(engine, _JointEngine):
        engine.replicas.write_logs()
        (homes[WITNESS] / LEDGER).unlink()
        for home in set(homes.values()) - {folder}:
            shutil.copytree(folder / LEDGER, home / LEDGER)
