"""Delegates of whom each half hears nothing of the other for a while, and what both then decide."""

from __future__ import annotations

from gridpact.consensus.state_machine import Overdue, Propose
from gridpact.lab.simulator.faults import Action, arrange
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.world import World
from gridpact.lab.studies.replicas import SECOND_US, Kind, world_of

APART_US = 20 * SECOND_US
BLOCKS = 10
DELEGATES = "abcd"
HALF = "01"
"""Places of one half."""


def go_apart(world: World, side: str) -> None:
    """Let hosts hear nothing of the others for a while, and give each leader blocks.

    Args:
        side: places of those on one side.
    """
    mask = sum(1 << int(place) for place in side)
    arrange(world, [Action(world.now_us, world.now_us + APART_US, "partition", (mask,))])
    for number in range(BLOCKS):
        for host in world.hosts:
            if host.replica.leader == host.name:
                world.step(host, Propose(1, b"%d at %d" % (number, host.index)))
            else:
                world.step(host, Overdue())
        world.run(world.now_us + APART_US // BLOCKS)
    world.run(world.now_us + 3 * APART_US)


def halves_fork(protocol: Kind) -> bool:
    """Whether two halves of honest delegates decide different blocks at one height."""
    world = world_of(protocol, dict.fromkeys(DELEGATES, 1))
    for host in world.hosts:
        world.start(host)
    world.run(SECOND_US)
    try:
        go_apart(world, HALF)
    except Violation as violation:
        return violation.rule == "state machine agreement"
    return False
