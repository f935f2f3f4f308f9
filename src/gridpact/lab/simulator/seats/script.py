"""The admissions, removals and key rotations of one run, each committed by a command."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import cached_property
from random import Random

from gridpact.consensus.engines import ENGINES
from gridpact.consensus.state_machine import Keys
from gridpact.lab.simulator.schedule import KEYS_NAME, Plan

SEATS_MIN = 4
"""Smallest number of validators, so that every membership tolerates one Byzantine replica."""


@dataclass(frozen=True)
class Seats:
    """The ledger's validators after a number of commands."""

    active: tuple[str, ...]
    """The voters, sorted."""
    joining: tuple[str, ...] = ()
    former: tuple[str, ...] = ()
    rotations: tuple[str, ...] = ()
    """The validator of each key rotation so far."""
    scores: tuple[int, ...] = ()
    """The weight of each voter; empty if all are 1."""

    def name_key(self, name: str) -> str:
        """Return the name under which the keyring holds a validator's current key."""
        return name + "'" * self.rotations.count(name)

    @cached_property
    def rotated(self) -> Keys:
        """The current keys of the voters that have replaced their first one."""
        return tuple((n, self.name_key(n).encode()) for n in self.active if n in self.rotations)

    @property
    def live(self) -> set[str]:
        """The validators that the others connect to."""
        return {*self.active, *self.joining}

    @cached_property
    def weights(self) -> tuple[tuple[str, int], ...]:
        """The voting weights."""
        return tuple(zip(self.active, self.scores or [1] * len(self.active), strict=True))


def draw_script(plan: Plan, random: Random) -> list[Seats]:
    """Return the seats at the genesis and after each command. Every spare host joins in turn."""
    waiting = list(dict.fromkeys(plan.names))
    random.shuffle(waiting)  # the twin may be a founder or a newcomer
    active = [waiting.pop() for _ in plan.weights]
    former: list[str] = []
    script = [Seats(tuple(sorted(active)))]
    while waiting or len(active) > SEATS_MIN:
        if waiting and (len(active) == SEATS_MIN or random.random() < 0.3):
            newcomer = waiting.pop()
            script.append(Seats(script[-1].active, (newcomer,), tuple(former)))
            active.append(newcomer)
        else:
            # The longest-serving validator mostly goes first, so that the founders disappear.
            former.append(active.pop(0 if random.random() < 0.7 else random.randrange(len(active))))
        script.append(Seats(tuple(sorted(active)), (), tuple(former)))
    if plan.protocol in ENGINES:
        return _vary(script, plan, random)
    return _add_rotations(script, random) if plan.protocol == KEYS_NAME else script


def _vary(script: list[Seats], plan: Plan, random: Random) -> list[Seats]:
    """Insert a rotation or new weights after some changes, and merge others with the next one."""
    # As on a real ledger, a Byzantine replica never has so much weight that a quorum needs it.
    weight_range = (4, 5) if plan.rules is None else (1, 40)
    varied = script[:1]
    for step in script[1:]:
        if not step.joining and step is not script[-1] and random.random() < 0.2:
            continue
        seats = replace(step, rotations=varied[-1].rotations)
        varied.append(seats)
        if random.random() < 0.3:
            rotating = random.sample(seats.active, random.choice((1, 1, 3)))
            varied.append(replace(seats, rotations=(*seats.rotations, *rotating)))
        elif ENGINES[plan.protocol].weighted and random.random() < 0.4:
            scores = tuple(random.randint(*weight_range) for _ in seats.active)
            varied.append(replace(seats, scores=scores))
    return varied


def _add_rotations(script: list[Seats], random: Random) -> list[Seats]:
    """Insert rotations of one or several keys at once."""
    extended: list[Seats] = []
    rotations: tuple[str, ...] = ()
    for seats in script:
        extended.append(replace(seats, rotations=rotations))
        for _ in range(random.randint(3, 5) if len(script) == 1 else random.randint(0, 2)):
            waiting = [name for name in seats.active if name not in rotations]
            # Mostly first keys are replaced, so that retired keys soon make up a quorum.
            pool = waiting if waiting and random.random() < 0.7 else list(seats.active)
            rotations += tuple(random.sample(pool, min(len(pool), random.choice((1, 1, 2, 4)))))
            extended.append(replace(seats, rotations=rotations))
    return extended


def command(position: int, attempt: int) -> bytes:
    """Return the payload that requests the scripted membership change at `position`."""
    return b"seats %d %d" % (position, attempt)


def advance(position: int, payloads: Iterable[bytes]) -> int:
    """Return the script position after committed membership commands; repeats have no effect."""
    for payload in payloads:
        position += payload.startswith(b"seats %d " % position)
    return position
