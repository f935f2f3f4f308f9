"""Simulated networks of PBFT or a derived protocol, optionally with Byzantine replicas."""

from collections.abc import Callable, Mapping, Sequence
from random import Random

from tests.support.raft_harness import CHAIN, KeyedHash

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.pbft.messages import PbftMessage
from gridpact.consensus.pbft.protocol import PBFT, PbftProtocol
from gridpact.consensus.protocol import Origin
from gridpact.consensus.state_machine import Decide, Propose, ReadReady, Refused, Replica
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.network import NetworkPlan
from gridpact.lab.simulator.world import World

SECOND_US = 1_000_000
Make = Callable[[PbftReplica], Replica]


def framing(name: str) -> Framing[PbftMessage]:
    return Framing(CHAIN, name, PbftMessage, KeyedHash(name), KeyedHash())


def world_of(
    names: Sequence[str],
    seed: int = 1,
    *,
    weights: Mapping[str, int] | None = None,
    byzantine: Mapping[str, Make] | None = None,
    delay_us: int = 1_000,
    protocol: PbftProtocol = PBFT,
) -> tuple[World, DecisionChecker]:
    """Return a network of started, idle replicas and its invariant checker.

    Args:
        names: Host names. A repeated name runs two instances with one key, which equivocate.
        seed: Seed of all randomness.
        weights: Voting weights by name; equal if None.
        byzantine: Wrappers that turn the named correct replicas into Byzantine ones.
        delay_us: Message delay.
        protocol: PBFT or a derived protocol.
    """
    members = configuration_of(0, weights or dict.fromkeys(names, 1))

    def make(host: Host, _random: Random) -> Replica:
        stored, _ = protocol.recover(members, host.disk.records)
        origin = Origin(protocol.name, CHAIN, host.name, 1, list(names), 0, stored)
        honest = protocol.replica(origin, KeyedHash(host.name), KeyedHash())
        return (byzantine or {}).get(host.name, lambda same: same)(honest)

    world = connect_hosts(names, make, seed, delay_us)
    world.checker = checker = DecisionChecker()
    begin(world)
    return world, checker


def connect_hosts(
    names: Sequence[str],
    make: Callable[[Host, Random], Replica],
    seed: int,
    delay_us: int = 1_000,
) -> World:
    """Return unstarted hosts on a lossless network with constant delay."""
    tables = [[[delay_us]] * len(names)] * len(names)
    network = NetworkPlan("constant", tables, ordered=True, lost=0.0, duplicated=0.0)
    return World(names, make, network, Random(seed))


def begin(world: World) -> None:
    """Start all hosts and run for one second."""
    for host in world.hosts:
        world.start(host)
    world.run(SECOND_US)


class Answers:
    """Records the hosts that served or rejected a read."""

    def __init__(self) -> None:
        self.ready_at: list[str] = []
        self.refused_at: list[str] = []

    def on_decide(self, host: Host, effect: Decide) -> None: ...

    def on_read_ready(self, host: Host, effect: ReadReady) -> None:
        self.ready_at.append(host.name)

    def on_refuse(self, host: Host, effect: Refused) -> None:
        self.refused_at.append(host.name)


def propose(world: World, payload: bytes) -> None:
    """Submit a block to the leader and run for one second."""
    leader = world.leader()
    assert leader is not None
    world.step(leader, Propose(1, payload))
    world.run(world.now_us + SECOND_US)
