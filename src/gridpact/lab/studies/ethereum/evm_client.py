"""Play calls of the market's contract in the environment that `make ethereum` makes."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any, TypeAlias, cast

from msgspec import Struct
from msgspec.json import decode, encode

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.lab.studies.ethereum.machine import PROGRAM

SETTING = "GRIDPACT_ETHEREUM"
"""Names the folder of another environment."""
OPERATOR = 0
"""Number of its account; members have theirs from 1, here and in the contract."""
DEPOSIT_NANO = 10**15
"""More than anything in a study costs."""

Order: TypeAlias = tuple[bool, int, int, int]
"""Whether it buys, Wh, price and limit in micro-currency per kWh, as the contract has it."""


class Rules(Struct, frozen=True, array_like=True):
    """What a market begins with, in the order of the contract."""

    slot_s: int
    feed_in_micro_per_kwh: int
    retail_micro_per_kwh: int
    most_wh: int
    """What a member's connection carries in a slot."""


class Call(Struct, frozen=True):
    """A call of the contract."""

    name: str
    arguments: Sequence[object] = ()
    """Accounts stand as their numbers."""
    sender: int = OPERATOR
    nano: int = 0
    """Money that goes with it."""
    at_s: int | None = None
    """When; a second after the call before, if left out."""


class Game(Struct, frozen=True):
    """Calls on a new chain."""

    rules: Rules
    calls: Sequence[Call]
    from_s: int
    """The chain begins then; the first call is later."""
    node: bool = True
    """Whether on a local node, anvil, which is faster and knows the gas of whole transactions, or
    in the process of the program."""


class Answer(Struct, frozen=True):
    """What became of a call."""

    value: Any
    """Of a call that only asks."""
    gas: int
    refusal: str | None
    """Why nothing changed."""


class Played(Struct, frozen=True):
    """What became of a game."""

    deploying_gas: int
    answers: list[Answer]

    @property
    def refusals(self) -> list[str]:
        """All reasons."""
        return [answer.refusal for answer in self.answers if answer.refusal is not None]


Play: TypeAlias = Callable[[Game], Played]


def find_python() -> Path:
    """Find the Python of the environment: as the setting names it, or beside ours.

    Raises:
        InputError: it is missing; says how to make it.
    """
    folder = Path(os.environ.get(SETTING) or Path(sys.prefix, "ethereum"))
    if not all((folder / "bin" / name).exists() for name in ("python", "anvil")):
        fact = "has no Ethereum virtual machine"
        text = f"{fact}; `make ethereum` installs one there, or name its folder with {SETTING}"
        raise InputError([Problem(str(folder), text)])
    return folder / "bin" / "python"


@contextmanager
def machine() -> Iterator[Play]:
    """Start the program once for many games, and end it afterwards.

    Raises:
        InputError: its environment is missing.
    """
    command = [find_python(), PROGRAM]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe) as program:  # noqa: S603
        questions, answers = cast("IO[bytes]", program.stdin), cast("IO[bytes]", program.stdout)

        def play(game: Game) -> Played:
            questions.write(encode(game) + b"\n")
            questions.flush()
            answer = answers.readline()
            invariant(answer != b"", "the program ended; what it wrote above says why")
            return decode(answer, type=Played)

        yield play


def opening(members: int) -> list[Call]:
    """Register members, and let everybody deposit."""
    return [
        *(Call("register", [member]) for member in range(1, members + 1)),
        *(Call("deposit", sender=one, nano=DEPOSIT_NANO) for one in range(members + 1)),
    ]


def placing(member: int, slots: Sequence[tuple[int, Order]], at_s: int | None = None) -> Call:
    """Let a member order for some slots in one transaction."""
    return Call("place", [slots], sender=member, at_s=at_s)
