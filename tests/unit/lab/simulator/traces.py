"""Traces of replicas that a test drives by hand, with keyed hashes for signatures."""

from collections.abc import Sequence
from pathlib import Path

from tests.support.raft_harness import CHAIN, KeyedHash

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.raft import RaftReplica, first_start
from gridpact.consensus.state_machine import Effect, Event, Persist, Persisted, Propose, TimerFired
from gridpact.consensus.trace import replica_of
from gridpact.node.replica.trace import Recorder

STEP_MS = 500
"""Longer than any election timeout."""


class Alone:
    """A single-voter replica with a trace recorder and an instantaneous disk."""

    def __init__(
        self,
        folder: Path,
        name: str = "a",
        *,
        contacts: Sequence[str] = (),
        chain: bytes = CHAIN,
        make: type[RaftReplica] = RaftReplica,
    ) -> None:
        folder.mkdir(exist_ok=True)
        stored = first_start(configuration_of(0, {name: 1}))
        self.origin = Origin("raft", chain, name, 1, list(contacts or name), 7, stored)
        self.recorder = Recorder(folder, self.origin, KeyedHash(name), KeyedHash())
        self.replica = replica_of(self.origin, self.recorder, self.recorder)
        self.replica.__class__ = make
        self.now_ms = 1_000_000

    def give(self, event: Event | None) -> list[Effect]:
        """Run one step, complete its writes and return all resulting effects."""
        self.recorder.record_event(self.now_ms, event)
        replica, now_ms = self.replica, self.now_ms
        effects = replica.start(now_ms) if event is None else replica.step(event, now_ms)
        self.recorder.record_effects(effects)
        for effect in tuple(effects):
            if isinstance(effect, Persist):
                effects += self.give(Persisted(effect.token))
        return effects

    def decide(self, *payloads: bytes) -> None:
        """Start the replica, elect it and commit the payloads."""
        self.give(None)
        self.now_ms += STEP_MS
        self.give(TimerFired("election"))
        for token, payload in enumerate(payloads, 1):
            self.give(Propose(token, payload))

    def close(self) -> Path:
        self.recorder.close(self.replica)
        return self.recorder.path
