"""Real replicas of Raft, SDBFT and PBFT on a simulated network, with clients.

This module knows neither what is decided nor who lies.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from random import Random

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.pbft.protocol import PbftProtocol
from gridpact.consensus.protocol import Origin
from gridpact.consensus.raft.protocol import RaftProtocol
from gridpact.consensus.state_machine import (
    Decide,
    Finality,
    Overdue,
    Propose,
    ReadReady,
    Refused,
    Replica,
    Signer,
)
from gridpact.lab.simulator.commit_invariants import DecisionWatch, ProofWatch
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.network import NetworkPlan
from gridpact.lab.simulator.paper_protocols import PaperSdbft
from gridpact.lab.simulator.world import World

CHAIN = hashlib.sha256(b"study byzantine").digest()
SEED = 0
US_PER_MS = 1000
SECOND_US = 1000 * US_PER_MS
ONE_WAY_MS = 10
"""How long a message takes, within the region of a distribution grid."""
DISK_US = 500
BEGUN_US = 100 * US_PER_MS
"""After so long all replicas have started and have asked each other for what they lack."""
SIGNATURE_BYTES = 64
"""As of Ed25519, so that bytes are those of a real network."""
PAPER_PATIENCE_MS = 5_000
"""How long a delegate of SDBFT's paper profile waits for a result: see its `PROTOCOL.md`."""
JUDGE_US = US_PER_MS
"""How long it takes to check a clearing: `gridpact bench verify`."""
LOOK_US = 10 * US_PER_MS
"""How often a leader is offered what waits."""
OVERDUE_US = SECOND_US // 2
"""After so long without a decision a host tells its replica, as validators do."""


class PaperDelegates(PaperSdbft):
    """SDBFT's profile `paper`, which no validator runs, in the shape of the other protocols."""

    name = "sdbft-paper"
    patience_ms = PAPER_PATIENCE_MS


Kind = PbftProtocol | PaperSdbft | RaftProtocol


class Keys:
    """Keyed hashes in place of Ed25519 signatures; counts how many are written and checked."""

    def __init__(self) -> None:
        self.signed = self.checked = 0

    def signer(self, name: str) -> Signer:
        """Return the signer of one replica."""
        return _KeyedSigner(self, name)

    def sign_as(self, name: str, data: bytes) -> bytes:
        """Return the signature of a name over data."""
        return hashlib.blake2b(data, key=name.encode(), digest_size=SIGNATURE_BYTES).digest()

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """See `Verifier.verify`."""
        self.checked += 1
        return self.sign_as(sender, data) == signature


class _KeyedSigner:
    """See `Signer`."""

    def __init__(self, keys: Keys, name: str) -> None:
        self._keys, self._name = keys, name

    def sign(self, data: bytes) -> bytes:
        """See `Signer.sign`."""
        self._keys.signed += 1
        return self._keys.sign_as(self._name, data)


Wrap = Callable[[Host, Replica], Replica]
"""Gives the replica that runs on a host, from the honest one."""


def world_of(
    kind: Kind,
    weights: Mapping[str, int],
    *,
    keys: Keys | None = None,
    twins: Sequence[str] = (),
    wrap: Wrap = lambda _, honest: honest,
    one_way_us: Callable[[str, str], int] = lambda *_: ONE_WAY_MS * US_PER_MS,
    disk_us: int = DISK_US,
    seed: int = SEED,
) -> World:
    """Make hosts that have not started, and check the proof of every decision where it has one.

    Args:
        twins: names that run a second time with the same key.
        disk_us: mean time of a write.
    """
    members, keys = configuration_of(0, weights), keys or Keys()
    names = [*weights, *twins]
    tables = [[[one_way_us(one, other)] for other in names] for one in names]
    one_way_ms = -(-max(table[0] for row in tables for table in row) // US_PER_MS)

    def make(host: Host, random: Random) -> Replica:
        stored, _ = kind.recover(members, host.disk.records)
        chance = random.getrandbits(32)
        origin = Origin(kind.name, CHAIN, host.name, one_way_ms, list(weights), chance, stored)
        return wrap(host, kind.replica(origin, keys.signer(host.name), keys))

    def is_proved(proof: bytes, payload: bytes) -> bool:
        subject = hashlib.sha256(payload).digest()
        return kind.proves(proof, subject, CHAIN, members, keys)

    network = NetworkPlan("constant", tables, ordered=True, lost=0.0, duplicated=0.0)
    world = World(names, make, network, Random(seed), disk_us=disk_us)
    is_believed = kind.finality is Finality.CRASH
    world.watch = DecisionWatch() if is_believed else ProofWatch(is_proved)
    return world


def begin(world: World) -> None:
    """Start all hosts, and let them find each other and a leader."""
    for host in world.hosts:
        world.start(host)
    world.run(world.now_us + BEGUN_US)
    while world.leader() is None:
        world.run(world.now_us + US_PER_MS)


@dataclass(frozen=True, slots=True)
class Decision:
    """A payload that a host has executed."""

    at_us: int
    host: Host
    payload: bytes
    proof: bytes


def note_decisions(world: World) -> list[Decision]:
    """Return a list that gets every decision when a host has executed it."""
    found: list[Decision] = []

    def note(host: Host, effect: Decide) -> None:
        found.append(Decision(world.now_us, host, effect.payload, effect.proof))

    world.executed = note
    return found


class Clients:
    """Offers payloads to leaders, and tells replicas when a decision is overdue.

    Args:
        world: with all hosts.
        offer: gives the payload for a host that takes itself for the leader; b"": none.
        waiting_at: gives the hosts at which a payload waits.
    """

    def __init__(
        self,
        world: World,
        offer: Callable[[Host], bytes],
        waiting_at: Callable[[], Sequence[Host]],
    ) -> None:
        self._world, self._offer, self._waiting_at = world, offer, waiting_at
        self.decisions = note_decisions(world)
        """In the order of time."""
        world.clients = self
        self._asked: dict[int, tuple[Replica, int, bytes]] = {}
        """By index of the host: its replica, in which term, and what it was asked to propose."""
        self._moved_us = world.now_us
        """Time of the last decision or complaint."""
        world.at(world.now_us, self._look)

    def _look(self, _: object) -> None:
        world = self._world
        for host in list(world.up()):
            replica = host.replica
            if replica.leader != host.name or not (payload := self._offer(host)):
                continue
            asked = (replica, replica.term, payload)
            if self._asked.get(host.index) != asked:
                self._asked[host.index] = asked
                world.step(host, Propose(1, payload))
        if world.now_us - self._moved_us >= OVERDUE_US:
            self._moved_us = world.now_us
            for host in self._waiting_at():
                if host.alive:
                    world.step(host, Overdue())
        world.at(world.now_us + LOOK_US, self._look)

    def on_decide(self, host: Host, effect: Decide) -> None:
        """See `simulator.world.Clients`."""
        self._moved_us = self._world.now_us

    def on_refuse(self, host: Host, effect: Refused) -> None:
        """Offer the payload again."""
        self._asked.pop(host.index, None)

    def on_read_ready(self, host: Host, effect: ReadReady) -> None:
        """Do nothing: no client reads."""
