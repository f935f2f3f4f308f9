"""A temporary partition of the delegates into two halves, and whether it causes a fork."""

from gridpact.consensus.state_machine import Overdue, Propose
from gridpact.lab.simulator.faults import Action, arrange
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.timed.replicas import SECOND_US, Kind, world_of
from gridpact.lab.simulator.world import World

PARTITION_US = 20 * SECOND_US
BLOCKS = 10
DELEGATES = "abcd"
HALF = "01"
"""Host indices of one half, as digits."""


def run_partition(world: World, side: str) -> None:
    """Partition the network temporarily, and submit blocks to the leader of each side.

    Args:
        side: indices of the hosts on one side, as digits.
    """
    mask = sum(1 << int(index) for index in side)
    arrange(world, [Action(world.now_us, world.now_us + PARTITION_US, "partition", (mask,))])
    for number in range(BLOCKS):
        for host in world.hosts:
            if host.replica.leader == host.name:
                world.step(host, Propose(1, b"%d at %d" % (number, host.index)))
            else:
                world.step(host, Overdue())
        world.run(world.now_us + PARTITION_US // BLOCKS)
    world.run(world.now_us + 3 * PARTITION_US)


def halves_fork(protocol: Kind) -> bool:
    """Return whether two halves of honest delegates commit different blocks at one height."""
    world = world_of(protocol, dict.fromkeys(DELEGATES, 1))
    for host in world.hosts:
        world.start(host)
    world.run(SECOND_US)
    try:
        run_partition(world, HALF)
    except Violation as violation:
        if violation.rule != "state machine agreement":
            raise  # The run has ended before it could fork.
        return True
    return False
