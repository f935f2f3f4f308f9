"""Simulated child chains. They receive nothing from the parent chain, so they run before it."""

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
from gridpact.lab.simulator.schedule import TOLERATES_BYZANTINE, plan_of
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
from gridpact.ledger.rules.interfaces import SIMULATION_RULES
from gridpact.node.storage.store import LedgerStore

THINK_UNITS = 1
"""Think time of a child chain's only client, in minimum timeouts; gives about 20 blocks a run."""
KEPT = 32
"""Number of child-chain runs that are cached for later seeds."""


class SlaveLedger(LedgerStore):
    """In-memory ledger of a child chain, with only the methods that anchoring needs.

    Args:
        first: height of the first of `records`.
    """

    def __init__(
        self, genesis: Genesis, records: Sequence[Record], proofs: Sequence[bytes], first: int = 1
    ) -> None:
        self.genesis, self.folder = genesis, Path(genesis.chain)
        self._records, self._proofs, self._first = records, proofs, first

    def height(self) -> int:
        """Return the height of the last block."""
        return self._first + len(self._records) - 1

    def record_bytes(self, height: int) -> bytes | None:
        """Return the encoded record at a height, or None if it is not stored."""
        is_here = self._first <= height <= self.height()
        return encode(self._records[height - self._first]) if is_here else None

    def record(self, height: int) -> Record:
        """Return the record at a height."""
        if not self._first <= height <= self.height():
            raise InputError([Problem("height", f"{height} is not a block of this ledger")])
        return self._records[height - self._first]

    def decision_proof(self, height: int) -> bytes:
        """Return the commit proof of the block at a height."""
        return self._proofs[height - self._first]

    def next_proof(self, height: int) -> bytes:
        """Return the first stored commit proof at or above a height."""
        return self._proofs[max(0, height - self._first)]

    def with_altered_block(self, height: int) -> SlaveLedger:
        """Return a copy with the block at `height` altered and all later blocks relinked to it."""
        if not self._first <= height <= self.height():
            return self
        index = height - self._first
        records = [
            *self._records[:index],
            msgspec.structs.replace(self._records[index], state_root=ZERO_HASH),
        ]
        for record in self._records[index + 1 :]:
            records.append(msgspec.structs.replace(record, parent=record_hash(records[-1])))
        return SlaveLedger(self.genesis, records, self._proofs, self._first)


@dataclass(slots=True)
class Validator:
    """The commit proofs and times of the blocks that a child-chain validator has executed."""

    first: int = 1
    """Height of the first block in its ledger; earlier ones came in a snapshot."""
    proofs: list[bytes] = field(default_factory=list)
    times_us: list[int] = field(default_factory=list)


class SlaveRun:
    """A complete simulation run of a child chain, including its faults.

    Args:
        number: seed of the run, which also selects the engine.

    Raises:
        Violation: the engine violated a property.
    """

    def __init__(self, number: int) -> None:
        engine = TOLERATES_BYZANTINE[number % len(TOLERATES_BYZANTINE)]
        # The parent knows only the initial members.
        kinds = [kind for kind in KINDS if kind != "members"]
        plan = plan_of(engine, Profile.HARDENED, number, kinds)
        self.genesis = genesis_of(f"community-{number}")
        self.chain, self.engine = genesis_hash(self.genesis), engine
        self.records: list[Record] = []
        self.hashes: list[bytes] = []
        """Hashes of the records."""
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
        trial.world.validate, trial.world.executed = self._validate, self._keep
        trial.subject.named = self._names.__getitem__
        outcome = trial.run()
        if outcome.rule:
            raise Violation(outcome.rule, f"slave chain {number}, {engine}: {outcome.words}")
        self._ended_us = trial.world.now_us
        self.public_keys = {
            sha256(self.chain + name.encode()).digest(): name for name in plan.weights
        }
        """Validator names keyed by public key; the simulated keys are hashes of the names."""
        self.validators = [
            ChainValidator(name, plan.weights[name], key)
            for key, name in sorted(self.public_keys.items(), key=lambda item: item[1])
        ]

    def ledger(self, validator: int, share: float) -> SlaveLedger:
        """Return a validator's ledger as it was when the fraction `share` of the run had passed."""
        executed = self._validators[validator % len(self._validators)]
        count = bisect_right(executed.times_us, share * self._ended_us)
        records = self.records[executed.first - 1 :][:count]
        return SlaveLedger(self.genesis, records, executed.proofs[:count], executed.first)

    def _keep(self, host: Host, effect: Decide) -> None:
        """Store a block that a validator has executed, with its proof and time."""
        if host.count > len(self.records):
            self.records.append(self._record(host.count, effect.payload))
            self.hashes.append(record_hash(self.records[-1]))
        executed = self._validators[host.index]
        height = executed.first + len(executed.proofs)
        if host.count > height:  # A snapshot replaced the missing blocks.
            executed.first, executed.proofs, executed.times_us = host.count, [], []
        if host.count >= height:  # Lower counts are blocks re-executed after a restart.
            executed.proofs.append(effect.proof)
            executed.times_us.append(self._world.now_us)

    def _validate(self, host: Host, payload: bytes) -> bytes:
        """Return the hash of a proposal's header, which includes the previous record's hash."""
        header = header_hash(header_of(self._record(host.count + 1, payload)))
        return self._names.setdefault(payload, header)

    def _record(self, height: int, payload: bytes) -> Record:
        """Return the record of a block, with all irrelevant fields set to zero."""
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
"""Cached runs; each is reused by the parent chains of several seeds."""


def genesis_of(chain: str) -> Genesis:
    """Return a minimal genesis file, whose only purpose is to give a chain its hash."""
    return Genesis(
        version=GENESIS_VERSION,
        app_version=SIMULATION_RULES,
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
