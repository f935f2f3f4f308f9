"""The engines on which the village's past is traded, with backdated blocks.

Five validator processes would each execute that past, which takes minutes on a small computer.
Their replicas therefore agree on it in this process, with their own keys and logs, and share one
execution. The validators then start from those logs, as they would after a restart.
"""

from __future__ import annotations

import shutil
from collections import deque
from contextlib import asynccontextmanager, closing
from typing import TYPE_CHECKING

from gridpact.community.trading.validators import OPERATOR
from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.engines import protocol_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.state_machine import (
    Decide,
    Judge,
    Judged,
    Persist,
    Persisted,
    Propose,
    Received,
    Send,
)
from gridpact.core.codec import encode
from gridpact.core.errors import invariant
from gridpact.lab.demo_village.founding import ENGINE, locate_validators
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

    from gridpact.consensus.state_machine import Effect, Replica
    from gridpact.ledger.app.application import Candidate
    from gridpact.ledger.kernel.blocks import Proposal
    from gridpact.ledger.rules.genesis import Genesis


class FoundingEngine(EmbeddedEngine):
    """An embedded engine whose blocks carry the market time that the founder sets."""

    time_s = 0

    def read_time_s(self) -> int:
        """Return `time_s`."""
        return self.time_s


class _Replicas:
    """The validators' replicas, whose messages arrive at once, so that they need no timers."""

    def __init__(self, homes: Mapping[str, Path], genesis: Genesis) -> None:
        self._homes, self._chain, self._protocol = homes, genesis_hash(genesis), protocol_of(ENGINE)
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
        origin = Origin(
            ENGINE, self._chain, settings.name, settings.one_way_ms, contacts, 0, stored
        )
        key = unlock(key_path(home / SIGNER, 1))
        return self._protocol.replica(origin, key, roster.make_verifier(roster.list_keys()))

    def commit(self, block: Block, subject: bytes) -> bytes:
        """Commit a valid block whose header has the hash `subject`; return its commit proof."""
        name = self._protocol.view(self._replicas[OPERATOR]).leadership().leader
        proposal = Propose(block.height, encode(block))
        proofs = self._run(name, self._replicas[name].step(proposal, 0), subject)
        invariant(proofs.keys() == self._replicas.keys(), "a replica did not commit the block")
        return proofs[OPERATOR]

    def _run(self, first: str, effects: list[Effect], subject: bytes) -> dict[str, bytes]:
        """Execute a replica's effects and all that follow; return any commit proofs by replica."""
        pending, proofs = deque((first, effect) for effect in effects), {}
        while pending:
            name, effect = pending.popleft()
            match effect:
                case Send(peer, data):
                    name, results = peer, self._replicas[peer].step(Received(name, data), 0)
                case Persist(records, token):
                    self._records[name] += records
                    results = self._replicas[name].step(Persisted(token), 0)
                case Judge(token):
                    results = self._replicas[name].step(Judged(token, subject), 0)
                case Decide(proof=proof):
                    proofs[name], results = proof, []
                case _:
                    results = []
            pending.extend((name, result) for result in results)
        return proofs

    def write_logs(self) -> None:
        """Write each replica's log into its validator's folder."""
        for name, home in self._homes.items():
            log, _ = WriteAheadLog.open(wal_path(home, ENGINE), self._chain, name)
            with closing(log):
                log.append(tuple(self._records[name]))


class _JointEngine(FoundingEngine):
    """A founding engine whose blocks the validators' replicas commit."""

    name = ENGINE
    replicas: _Replicas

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
        if isinstance(engine, _JointEngine):
            engine.replicas = _Replicas(homes, store.genesis)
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
