"""Slave chains, run before the master chain, of which nothing reaches them."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from hashlib import sha256
from pathlib import Path

import msgspec

from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import Decide
from gridpact.core.codec import encode
from gridpact.core.errors import InputError, Problem
from gridpact.lab.simulator.faults import KINDS
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.schedule import BEARS_LIARS, plan_of
from gridpact.lab.simulator.trial import Trial
from gridpact.ledger.anchoring.types import ChainValidator
from gridpact.ledger.app.genesis_files import GENESIS_VERSION, genesis_hash
from gridpact.ledger.kernel.blocks import (
    FORMAT_VERSION,
    ZERO_HASH,
    Record,
    header_hash,
    header_of,
    record_hash,
)
from gridpact.ledger.rules.genesis import DEFAULT_LIMITS, FallbackRule, Genesis
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.storage.store import LedgerStore

THINK_UNITS = 1
"""Pause of a slave chain's one client, in shortest timeouts: some 20 blocks a run."""
KEPT = 32
"""Runs of slave chains that are kept for the next seeds."""


class SlaveLedger(LedgerStore):
    """A ledger of a slave chain, in memory, with what is read of one to anchor it.

    Args:
        first: height of the first of these blocks.
    """

    def __init__(
        self, genesis: Genesis, records: Sequence[Record], proofs: Sequence[bytes], first: int = 1
    ) -> None:
        self.genesis, self.folder = genesis, Path(genesis.chain)
        self._records, self._proofs, self._first = records, proofs, first

    def height(self) -> int:
        """See `LedgerStore.height`."""
        return self._first + len(self._records) - 1

    def record_bytes(self, height: int) -> bytes | None:
        """See `LedgerStore.record_bytes`."""
        is_here = self._first <= height <= self.height()
        return encode(self._records[height - self._first]) if is_here else None

    def record(self, height: int) -> Record:
        """See `LedgerStore.record`."""
        if not self._first <= height <= self.height():
            raise InputError([Problem("height", f"{height} is no block of this ledger")])
        return self._records[height - self._first]

    def decision_proof(self, height: int) -> bytes:
        """See `LedgerStore.decision_proof`."""
        return self._proofs[height - self._first]

    def next_proof(self, height: int) -> bytes:
        """See `LedgerStore.next_proof`."""
        return self._proofs[max(0, height - self._first)]

    def rewritten(self, height: int) -> SlaveLedger:
        """Return the ledger with another block at a height, and those after it built on that."""
        if not self._first <= height <= self.height():
            return self
        place = height - self._first
        records = [
            *self._records[:place],
            msgspec.structs.replace(self._records[place], state_root=ZERO_HASH),
        ]
        for record in self._records[place + 1 :]:
            records.append(msgspec.structs.replace(record, parent=record_hash(records[-1])))
        return SlaveLedger(self.genesis, records, self._proofs, self._first)


@dataclass(slots=True)
class Validator:
    """The blocks that a validator of a slave chain has executed, with times."""

    first: int = 1
    """Height of the first block in its ledger; others came as a snapshot."""
    proofs: list[bytes] = field(default_factory=list)
    times_us: list[int] = field(default_factory=list)


class SlaveRun:
    """A slave chain from beginning to end, with everything that goes wrong on it.

    Args:
        number: of the run, which decides about everything, the engine included.

    Raises:
        Violation: a property of the engine does not hold.
    """

    def __init__(self, number: int) -> None:
        engine = BEARS_LIARS[number % len(BEARS_LIARS)]
        kinds = [kind for kind in KINDS if kind != "members"]  # the master knows the first ones
        plan = plan_of(engine, Profile.HARDENED, number, kinds)
        self.genesis = genesis_of(f"community-{number}")
        self.chain, self.engine = genesis_hash(self.genesis), engine
        self.records: list[Record] = []
        self.hashes: list[bytes] = []
        """Of the records."""
        self._names: dict[bytes, bytes] = {}
        """Hash of the block's header, by payload."""
        trial = Trial(
            replace(
                plan,
                chain=self.chain,
                clients=1,
                reads=0.0,
                think_us=THINK_UNITS * plan.unit_us,
            )
        )
        self.keys, self._world = trial.keys, trial.world
        self._validators = [Validator() for _ in trial.world.hosts]
        trial.world.judge, trial.world.executed = self._judge, self._keep
        trial.subject.named = self._names.__getitem__
        outcome = trial.run()
        if outcome.rule:
            raise Violation(outcome.rule, f"slave chain {number}, {engine}: {outcome.words}")
        self._ended_us = trial.world.now_us
        self.public_keys = {
            sha256(self.chain + name.encode()).digest(): name for name in plan.weights
        }
        """Names of the validators by their keys, which are hashes of the names here."""
        self.validators = [
            ChainValidator(name, plan.weights[name], key)
            for key, name in sorted(self.public_keys.items(), key=lambda one: one[1])
        ]

    def ledger(self, validator: int, share: float) -> SlaveLedger:
        """Return a validator's ledger after a share of the run."""
        held = self._validators[validator % len(self._validators)]
        count = bisect_right(held.times_us, share * self._ended_us)
        records = self.records[held.first - 1 :][:count]
        return SlaveLedger(self.genesis, records, held.proofs[:count], held.first)

    def _keep(self, host: Host, effect: Decide) -> None:
        """Keep a block that a validator has executed, its proof and the time."""
        if host.count > len(self.records):
            self.records.append(self._record(host.count, effect.payload))
            self.hashes.append(record_hash(self.records[-1]))
        held = self._validators[host.index]
        height = held.first + len(held.proofs)
        if host.count > height:  # a snapshot took the place of what is missing
            held.first, held.proofs, held.times_us = host.count, [], []
        if host.count >= height:  # or it has started again and executes what it has
            held.proofs.append(effect.proof)
            held.times_us.append(self._world.now_us)

    def _judge(self, host: Host, payload: bytes) -> bytes:
        """Name a proposal by its header, which names the record before it."""
        header = header_hash(header_of(self._record(host.count + 1, payload)))
        return self._names.setdefault(payload, header)

    def _record(self, height: int, payload: bytes) -> Record:
        """Return the record of a block; what is of no account here is zero."""
        parent = self.hashes[height - 2] if height > 1 else self.chain
        return Record(
            version=FORMAT_VERSION,
            genesis=self.chain,
            height=height,
            time_s=0,
            parent=parent,
            proposal=ZERO_HASH,
            transactions=1,
            transactions_root=sha256(payload).digest(),
            payloads_root=ZERO_HASH,
            receipts_root=ZERO_HASH,
            market_root=ZERO_HASH,
            engine_root=ZERO_HASH,
            validators=ZERO_HASH,
            engine=self.engine,
            state_root=sha256(parent + payload).digest(),
        )


slave_run = lru_cache(KEPT)(SlaveRun)
"""Each run serves the seeds of several master chains."""


def genesis_of(chain: str) -> Genesis:
    """Return a genesis file of which only the hash matters."""
    return Genesis(
        version=GENESIS_VERSION,
        app_version=RULES_VERSION,
        chain=chain,
        currency="EUR",
        network="",
        previous=b"",
        markets=[],
        parties=[],
        validators=[],
        limits=DEFAULT_LIMITS,
        fallback=FallbackRule(quorum=1, delay_s=0),
    )
