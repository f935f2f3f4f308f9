"""Real replicas of Raft, SDBFT and PBFT on a simulated network, with clients.

This module is independent of the payloads and of the attacks.
"""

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
from gridpact.lab.simulator.commit_invariants import DecisionChecker, ProofChecker
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.network import NetworkPlan
from gridpact.lab.simulator.paper_protocols import PaperSdbft, PlainDpos
from gridpact.lab.simulator.world import World

CHAIN = hashlib.sha256(b"study byzantine").digest()
SEED = 0
US_PER_MS = 1000
SECOND_US = 1000 * US_PER_MS
ONE_WAY_MS = 10
"""Message delay within the region of a distribution grid."""
DISK_US = 500
STARTUP_US = 100 * US_PER_MS
"""Time by which all replicas have started and exchanged their catch-up requests."""
SIGNATURE_BYTES = 64
"""Size of an Ed25519 signature, so that traffic matches a real network."""
PAPER_PATIENCE_MS = 5_000
"""Leader timeout of a delegate in SDBFT's paper profile; see its `PROTOCOL.md`."""
VALIDATION_US = US_PER_MS
"""Time to verify a clearing, as measured by `gridpact lab bench verify`."""
POLL_US = 10 * US_PER_MS
"""Interval at which pending payloads are offered to the leader."""
OVERDUE_US = SECOND_US // 2
"""Time without a commit after which a host signals `Overdue` to its replica, as validators do."""


class PaperDelegates(PaperSdbft):
    """Adapts SDBFT's `paper` profile, which no validator runs, to the common protocol interface."""

    name = "sdbft-paper"
    patience_ms = PAPER_PATIENCE_MS


Kind = PbftProtocol | PaperSdbft | RaftProtocol


class Keys:
    """Keyed hashes that replace Ed25519 signatures, with counts of signing and verification."""

    def __init__(self) -> None:
        self.signed = self.checked = 0

    def signer(self, name: str) -> Signer:
        """Return the signer of one replica."""
        return _KeyedSigner(self, name)

    def sign_as(self, name: str, data: bytes) -> bytes:
        """Return the named member's signature of the data."""
        # BLAKE2's own key would fill a block, and so double the work for a short message.
        return hashlib.blake2b(name.encode() + b"\0" + data, digest_size=SIGNATURE_BYTES).digest()

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Verify a signature and count the verification."""
        self.checked += 1
        return self.sign_as(sender, data) == signature

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Verify a signature under a key, which here is the member's name."""
        return self.verify(key.decode(), data, signature)


class _KeyedSigner:
    """Signer of one replica, backed by `Keys`."""

    def __init__(self, keys: Keys, name: str) -> None:
        self._keys, self._name = keys, name

    def sign(self, data: bytes) -> bytes:
        """Sign the data and count the signature."""
        self._keys.signed += 1
        return self._keys.sign_as(self._name, data)


Wrap = Callable[[Host, Replica], Replica]
"""Maps a host and its honest replica to the replica that actually runs there."""


def world_of(
    kind: Kind | PlainDpos,
    weights: Mapping[str, int],
    *,
    keys: Keys | None = None,
    twins: Sequence[str] = (),
    wrap: Wrap = lambda _, honest: honest,
    one_way_us: Callable[[str, str], int] = lambda *_: ONE_WAY_MS * US_PER_MS,
    disk_us: int = DISK_US,
    seed: int = SEED,
) -> World:
    """Create a world of stopped hosts that verifies every commit proof, if the protocol has them.

    Args:
        twins: members that run a second instance with the same key.
        disk_us: mean duration of a disk write.
    """
    members, keys = configuration_of(0, weights), keys or Keys()
    names = [*weights, *twins]
    tables = [[[one_way_us(source, target)] for target in names] for source in names]
    one_way_ms = -(-max(table[0] for row in tables for table in row) // US_PER_MS)

    def make(host: Host, random: Random) -> Replica:
        stored, _ = kind.recover(members, host.disk.records)
        replica_seed = random.getrandbits(32)
        origin = Origin(
            kind.name, CHAIN, host.name, one_way_ms, list(weights), replica_seed, stored
        )
        return wrap(host, kind.replica(origin, keys.signer(host.name), keys))

    def is_proved(proof: bytes, payload: bytes) -> bool:
        subject = hashlib.sha256(payload).digest()
        return kind.proves(proof, subject, CHAIN, members, keys)

    network = NetworkPlan("constant", tables, ordered=True, lost=0.0, duplicated=0.0)
    world = World(names, make, network, Random(seed), disk_us=disk_us)
    is_crash_tolerant = kind.finality is Finality.CRASH
    world.checker = DecisionChecker() if is_crash_tolerant else ProofChecker(is_proved)
    return world


def begin(world: World) -> None:
    """Start all hosts and run until they have a leader."""
    for host in world.hosts:
        world.start(host)
    world.run(world.now_us + STARTUP_US)
    while world.leader() is None:
        world.run(world.now_us + US_PER_MS)


@dataclass(frozen=True, slots=True)
class Decision:
    """A payload that a host has executed."""

    at_us: int
    host: Host
    payload: bytes
    proof: bytes


def record_decisions(world: World) -> list[Decision]:
    """Return a list to which every commit is appended when a host executes it."""
    decisions: list[Decision] = []

    def note(host: Host, effect: Decide) -> None:
        decisions.append(Decision(world.now_us, host, effect.payload, effect.proof))

    world.executed = note
    return decisions


class Clients:
    """Offers payloads to leaders and signals to replicas when a commit is overdue.

    Args:
        world: the simulation with all hosts.
        offer: returns the payload for a host that considers itself leader, or b"" for none.
        waiting_at: returns the hosts at which a payload is pending.
    """

    def __init__(
        self,
        world: World,
        offer: Callable[[Host], bytes],
        waiting_at: Callable[[], Sequence[Host]],
    ) -> None:
        self._world, self._offer, self._waiting_at = world, offer, waiting_at
        self.decisions = record_decisions(world)
        """All commits, in chronological order."""
        world.clients = self
        self._requests: dict[int, tuple[Replica, int, bytes]] = {}
        """The last proposal request of each host index, as (replica, term, payload)."""
        self._progress_us = world.now_us
        """Time of the last commit or `Overdue` signal."""
        world.at(world.now_us, self._poll)

    def _poll(self, _: object) -> None:
        world = self._world
        for host in list(world.up()):
            replica = host.replica
            if replica.leader != host.name or not (payload := self._offer(host)):
                continue
            request = (replica, replica.term, payload)
            if self._requests.get(host.index) != request:
                self._requests[host.index] = request
                world.step(host, Propose(1, payload))
        if world.now_us - self._progress_us >= OVERDUE_US:
            self._progress_us = world.now_us
            for host in self._waiting_at():
                if host.alive:
                    world.step(host, Overdue())
        world.at(world.now_us + POLL_US, self._poll)

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Restart the overdue timer after a commit."""
        self._progress_us = self._world.now_us

    def on_refuse(self, host: Host, effect: Refused) -> None:
        """Forget a rejected proposal, so that its payload is offered again."""
        self._requests.pop(host.index, None)

    def on_read_ready(self, host: Host, effect: ReadReady) -> None:
        """Do nothing, because these clients do not read."""
