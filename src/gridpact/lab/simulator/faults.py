"""Fault actions of the simulator and their scheduling.

A schedule lists its actions individually, so that a failing one can be shrunk.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any

from gridpact.consensus.state_machine import Reconfigure, TransferLeadership
from gridpact.lab.simulator.network import Link
from gridpact.lab.simulator.world import World

TRAPS = ("write", "torn", "durable", "sent", "decided", "elected")
"""Crash points of a leader: before a write, during it, after it but before any message is sent,
after the first message of a step, before executing a decision, and immediately on election.
"""
JUMP_MAX_MS = 3_600_000
IDLE = "idle"
"""Kind of the spells without requests, which `idle.with_idle_spells` adds to a schedule."""
CHANGE_TOKENS = 1 << 50
"""Lowest request id of membership changes, above the ids of client requests."""

Undo = Callable[[], None]


@dataclass(frozen=True, slots=True)
class Action:
    """A fault with its start and end time."""

    at_us: int
    until_us: int
    kind: str
    """One of `KINDS`."""
    arguments: tuple[Any, ...]

    def __str__(self) -> str:
        words = " ".join(str(argument) for argument in self.arguments)
        return f"{self.at_us / 1000:.1f}..{self.until_us / 1000:.1f} ms {self.kind} {words}"


def links_between(world: World, senders: int, receivers: int) -> list[Link]:
    """Return the links from the hosts of one bit mask to those of another."""
    return [
        sender.links[receiver.index]
        for sender in world.hosts
        for receiver in world.hosts
        if senders >> sender.index & 1 and receivers >> receiver.index & 1
    ]


def _crash(world: World, index: int, kept_permille: int) -> Undo:
    host = world.hosts[index]
    if host.alive:
        world.crash(host, kept_permille)
    return lambda: world.start(host)


def _reboot(world: World, kept_permille: int) -> Undo:
    for host in world.hosts:
        _crash(world, host.index, kept_permille)

    def restart() -> None:
        for host in world.hosts:
            world.start(host)

    return restart


def _kill_leader(world: World, trap: str) -> Undo:
    leader = world.leader()
    targets = world.hosts if trap == "elected" or leader is None else [leader]
    for host in targets:
        if host.alive:
            host.trap = trap

    def restart() -> None:
        for host in targets:
            host.trap = ""
            world.start(host)

    return restart


def _cut(links: Sequence[Link]) -> Undo:
    for link in links:
        link.cut += 1

    def repair() -> None:
        for link in links:
            link.cut -= 1

    return repair


def _partition(world: World, mask: int) -> Undo:
    if mask == 0:
        leader = world.leader()
        mask = 1 << (leader.index if leader else 0)
    return _cut(_links_across(world, mask))


def _links_across(world: World, mask: int) -> list[Link]:
    return links_between(world, mask, ~mask) + links_between(world, ~mask, mask)


def _clog(world: World, sender: int, receiver: int) -> Undo:
    here, there = world.hosts[sender], world.hosts[receiver]
    link = here.links[there.index]
    if link.held is None:
        link.held = []
    return lambda: world.release(here, there)


def _flap(world: World, index: int, period_us: int) -> Undo:
    links, is_over = _links_across(world, 1 << index), False
    reconnect: Undo | None = None

    def toggle(_: object) -> None:
        nonlocal reconnect
        if is_over:
            return
        if reconnect is None:
            reconnect = _cut(links)
        else:
            reconnect()
            reconnect = None
        world.at(world.now_us + period_us, toggle)

    def stop() -> None:
        nonlocal is_over
        is_over = True
        if reconnect is not None:
            reconnect()

    toggle(None)
    return stop


def _change_links(attribute: str, world: World, permille: int) -> Undo:
    links = links_between(world, -1, -1)
    previous = [getattr(link, attribute) for link in links]
    for link in links:
        setattr(link, attribute, permille / 1000)

    def undo() -> None:
        for link, value in zip(links, previous, strict=True):
            setattr(link, attribute, value)

    return undo


def _slow_disk(world: World, index: int, factor: int) -> Undo:
    disk = world.hosts[index].disk
    disk.slowdown = factor

    def undo() -> None:
        disk.slowdown = 1

    return undo


def _pause(world: World, index: int, until_us: int) -> Undo:
    host = world.hosts[index]
    if host.alive:
        host.paused_until_us = max(host.paused_until_us, until_us)
    return _nothing


def _jump(world: World, index: int, jump_ms: int) -> Undo:
    world.hosts[index].offset_us += jump_ms * 1000
    return _nothing


def _transfer(world: World, index: int) -> Undo:
    leader = world.leader()
    if leader and leader.paused_until_us <= world.now_us:
        world.step(leader, TransferLeadership(world.hosts[index].name))
    return _nothing


def _change(world: World, *weights: int) -> Undo:
    """Request new voting weights; a weight of 0 removes a host from the membership."""
    leader = world.leader()
    chosen = [
        (host.name, weight) for host, weight in zip(world.hosts, weights, strict=False) if weight
    ]
    world.wanted = tuple(sorted(chosen))
    if leader and leader.paused_until_us <= world.now_us:
        world.step(leader, Reconfigure(CHANGE_TOKENS, world.wanted))
    return _nothing


def _compact(world: World, index: int) -> Undo:
    world.compact(world.hosts[index])
    return _nothing


def _idle(world: World, until_us: int) -> Undo:
    world.idle_until_us = until_us
    for host in world.hosts:
        host.pending.clear()  # A host would report these requests as overdue, and so stay awake.
    return _nothing


def _nothing() -> None:
    """Do nothing; this is the undo step of faults that need none."""


_DO: dict[str, Callable[..., Undo]] = {
    "crash": _crash,
    "reboot": _reboot,
    "leader": _kill_leader,
    "partition": _partition,
    "one-way": lambda world, sender, receiver: _cut([world.hosts[sender].links[receiver]]),
    "deaf": lambda world, mask: _cut(links_between(world, ~mask, mask)),
    "clog": _clog,
    "flap": _flap,
    "loss": partial(_change_links, "lost"),
    "duplicates": partial(_change_links, "duplicated"),
    "slow-disk": _slow_disk,
    "pause": _pause,
    "clock": _jump,
    "transfer": _transfer,
    "weights": _change,
    "members": _change,
    "compact": _compact,
    IDLE: _idle,
}
KINDS = tuple(_DO)
"""All fault kinds, including configuration changes, leadership transfers and snapshots."""


def arrange(world: World, actions: Iterable[Action]) -> None:
    """Schedule the start and end of each action."""

    def begin(action: Action) -> None:
        undo = _DO[action.kind](world, *action.arguments)
        if undo is not _nothing:
            world.at(action.until_us, lambda _: undo())

    for action in actions:
        world.at(action.at_us, begin, action)


def heal(world: World) -> None:
    """End all faults: start all hosts and restore all links."""
    for host in world.hosts:
        host.trap = ""
        host.paused_until_us = 0
        host.disk.slowdown = 1
        for index, link in enumerate(host.links):
            link.cut, link.lost, link.duplicated = 0, 0.0, 0.0
            world.release(host, world.hosts[index])
        world.start(host)


class Draw:
    """Draws random actions.

    Args:
        voters: number of initial voters; the remaining hosts are spares.
        weight_max: maximum voting weight; 1 if all are equal.
        unit_us: minimum election timeout, in microseconds.
    """

    def __init__(
        self, random: Random, *, voters: int, hosts: int, weight_max: int, unit_us: int
    ) -> None:
        self._random, self._voters, self._hosts = random, voters, hosts
        self._weight_max, self._unit_us = weight_max, unit_us

    def action(self, kind: str, end_us: int, start_us: int = 0) -> Action:
        """Draw a random fault of the given kind that lies between `start_us` and `end_us`."""
        random = self._random
        at_us = random.randrange(start_us, end_us)
        length_us = int(self._unit_us * 0.4 * 25 ** random.random())
        until_us = min(end_us, at_us + length_us)
        return Action(at_us, until_us, kind, self._arguments(kind, until_us))

    def _arguments(self, kind: str, until_us: int) -> tuple[Any, ...]:
        random = self._random
        index, other = random.randrange(self._hosts), random.randrange(self._hosts)
        mask = random.randrange(1 << self._hosts)
        kept = random.choice((0, 1000, random.randint(0, 1000)))
        jump_ms = random.choice((-1, 1)) * int(JUMP_MAX_MS ** random.random())
        rare = int(1000 * random.random() ** 2)
        weights = [random.randint(1, self._weight_max) for _ in range(self._hosts)]
        voting = [weight if random.random() < 0.7 else 0 for weight in weights]
        return {
            "crash": (index, kept),
            "reboot": (kept,),
            "leader": (random.choice(TRAPS),),
            "partition": (0 if random.random() < 0.4 else mask,),
            "one-way": (index, other),
            "deaf": (mask,),
            "clog": (index, other),
            "flap": (index, self._unit_us // random.choice((2, 5, 20, 60))),
            "loss": (min(rare, 600),),
            "duplicates": (rare,),
            "slow-disk": (index, random.choice((3, 20, 200))),
            "pause": (index, until_us),
            "clock": (index, jump_ms),
            "transfer": (index,),
            "weights": tuple(weights[: self._voters]),
            "members": tuple(voting if any(voting) else weights),
            "compact": (index,),
        }[kind]
