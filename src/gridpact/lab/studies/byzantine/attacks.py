"""The lies of the weighted-Raft study, told to PBFT by the same members with the same weights."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial

from gridpact.consensus.pbft.certificates import read_proof
from gridpact.consensus.pbft.messages import ViewChange
from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.state_machine import Replica
from gridpact.lab.simulator.byzantine import Liar
from gridpact.lab.simulator.host import Host
from gridpact.lab.studies.consensus.attacks import (
    ANN,
    FIVE,
    SLOW,
    Answer,
    Payments,
    points_for,
    tell_lies,
)
from gridpact.lab.studies.replicas import begin, world_of

COPIES = 10
"""How often a voter sends each vote."""
leave_view = partial(ViewChange, height=0, tip=None, locked=None)
"""Calls for the leader of a view."""

Rtts = Mapping[str, Mapping[str, int]]
"""Round trip of each pair of members, in microseconds."""


def repeating_voter() -> tuple[bool, bool]:
    """Let a voter send every vote ten times while a quorum lacks one member.

    Returns:
        whether a payment was decided without that member, and after it was back.
    """

    def wrapped(host: Host, honest: Replica) -> Replica:
        return Liar(honest, lambda send: (send,) * COPIES) if host.name == "c" else honest

    world = world_of(PBFT, FIVE, wrap=wrapped)
    begin(world)
    *_, missing, late = world.hosts
    world.crash(missing)
    world.crash(late)
    payments = Payments(world)
    payments.waiting = {ANN: world.hosts}
    without = payments.reach(world.up(), ANN)
    world.start(late)
    return without, payments.reach(world.up(), ANN)


# A leader that chooses whose votes it reports


def signers_of(rtts_us: Rtts, leader: str, ignored: Sequence[str] = ()) -> list[str]:
    """Return whose votes are in the leader's proof of a decision."""
    world = world_of(
        PBFT,
        dict.fromkeys(rtts_us, 1),
        one_way_us=lambda one, other: 0 if one == other else rtts_us[one][other] // 2,
    )
    for name in ignored:
        world.by_name[name][0].links[world.by_name[leader][0].index].cut += 1
    begin(world)
    payments = Payments(world)
    payments.waiting = {ANN: world.hosts}
    payments.reach(world.by_name[leader], ANN)
    proof = next(one.proof for one in payments.decisions if one.host.name == leader)
    return [name for name, _ in read_proof(proof).certificate.signatures]


def favouring_leader(rtts_us: Rtts, leader: str) -> tuple[float, float]:
    """Compute the mean participation of the slowest members, in points.

    A proof shows who voted, not who was first.

    Returns:
        by an honest leader, and by one that drops the votes of as many near members as it can.
    """
    order = sorted(rtts_us[leader], key=rtts_us[leader].__getitem__)
    honest = signers_of(rtts_us, leader)
    spare = len(rtts_us) - len(honest)
    favoured = signers_of(rtts_us, leader, order[:spare])
    slow = order[-SLOW:]
    return points_for(honest, leader, slow), points_for(favoured, leader, slow)


# All of them


def lies_to_pbft(rtts_us: Rtts, leader: str) -> dict[str, Answer]:
    """Tell every lie to PBFT, which has one profile."""
    without, with_it = repeating_voter()
    weight = f"nothing: a vote that is sent {COPIES} times counts once, with its sender's weight"
    return tell_lies(
        PBFT,
        [(PBFT, leave_view)] * 3,
        favouring_leader(rtts_us, leader),
        Answer(weight, harm=without or not with_it),
    )
