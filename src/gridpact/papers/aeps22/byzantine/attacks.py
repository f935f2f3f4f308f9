"""The attacks of the weighted-Raft study, run against PBFT with the same members and weights."""

from collections.abc import Mapping, Sequence
from functools import partial

from gridpact.consensus.pbft.certificates import read_proof
from gridpact.consensus.pbft.messages import ViewChange
from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.state_machine import Replica
from gridpact.lab.simulator.byzantine import ByzantineReplica
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.timed.replicas import begin, world_of
from gridpact.papers.xiong23.consensus.attacks import (
    ANN,
    FIVE,
    SLOW,
    AttackOutcome,
    Payments,
    points_for,
    run_attacks,
)

COPIES = 10
"""Number of times that the faulty voter sends each vote."""
leave_view = partial(ViewChange, height=0, tip=None, locked=None)
"""Builds the message that requests a change to a given view."""

Rtts = Mapping[str, Mapping[str, int]]
"""Round-trip time between each pair of members, in microseconds."""


def repeating_voter() -> tuple[bool, bool]:
    """Let a voter send every vote ten times while the quorum is one member short.

    Returns:
        Whether a payment was committed without that member, and whether it was after its restart.
    """

    def wrap(host: Host, honest: Replica) -> Replica:
        return (
            ByzantineReplica(honest, lambda send: (send,) * COPIES) if host.name == "c" else honest
        )

    world = world_of(PBFT, FIVE, wrap=wrap)
    begin(world)
    *_, missing, late = world.hosts
    world.crash(missing)
    world.crash(late)
    payments = Payments(world)
    payments.waiting = {ANN: world.hosts}
    without = payments.reach(world.up(), ANN)
    world.start(late)
    return without, payments.reach(world.up(), ANN)


# A leader that chooses which votes to report


def signers_of(rtts_us: Rtts, leader: str, ignored: Sequence[str] = ()) -> list[str]:
    """Return the members whose votes are in the leader's commit certificate."""
    world = world_of(
        PBFT,
        dict.fromkeys(rtts_us, 1),
        one_way_us=lambda source, target: 0 if source == target else rtts_us[source][target] // 2,
    )
    for name in ignored:
        world.by_name[name][0].links[world.by_name[leader][0].index].cut += 1
    begin(world)
    payments = Payments(world)
    payments.waiting = {ANN: world.hosts}
    payments.reach(world.by_name[leader], ANN)
    proof = next(decision.proof for decision in payments.decisions if decision.host.name == leader)
    return [name for name, _ in read_proof(proof).certificate.signatures]


def favouring_leader(rtts_us: Rtts, leader: str) -> tuple[float, float]:
    """Compute the mean participation score of the slowest members, in points.

    A certificate shows which members voted, but not the order in which their votes arrived.

    Returns:
        The score under an honest leader, and under one that drops the votes of as many nearby
        members as the quorum allows.
    """
    order = sorted(rtts_us[leader], key=rtts_us[leader].__getitem__)
    honest = signers_of(rtts_us, leader)
    spare = len(rtts_us) - len(honest)
    favoured = signers_of(rtts_us, leader, order[:spare])
    slow = order[-SLOW:]
    return points_for(honest, leader, slow), points_for(favoured, leader, slow)


# All attacks


def attack_pbft(rtts_us: Rtts, leader: str) -> dict[str, AttackOutcome]:
    """Run every attack against PBFT, which has a single profile."""
    without, with_it = repeating_voter()
    weight = f"no effect: a vote that is sent {COPIES} times counts once, with its sender's weight"
    return run_attacks(
        PBFT,
        [(PBFT, leave_view)] * 3,
        favouring_leader(rtts_us, leader),
        AttackOutcome(weight, harm=without or not with_it),
    )
