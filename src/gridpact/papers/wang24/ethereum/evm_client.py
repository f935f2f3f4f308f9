"""Client that runs calls of the market contract in the environment built by `make ethereum`."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any, cast

from msgspec import Struct
from msgspec.json import decode, encode

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.papers.wang24.ethereum.machine import PROGRAM

SETTING = "GRIDPACT_ETHEREUM"
"""Environment variable that overrides the folder of the environment."""
OPERATOR = 0
"""The operator's account number. Members are numbered from 1, here and in the contract."""
DEPOSIT_NANO = 10**15
"""A deposit that exceeds every cost in the study."""

type Order = tuple[bool, int, int, int]
"""The contract's order tuple: is a bid, energy in Wh, price and limit in micro-currency per kWh."""


class Rules(Struct, frozen=True, array_like=True):
    """Constructor arguments of the market contract, in order."""

    slot_s: int
    feed_in_micro_per_kwh: int
    retail_micro_per_kwh: int
    most_wh: int
    """Capacity of a member's grid connection per slot."""


class Call(Struct, frozen=True):
    """A call of the contract."""

    name: str
    arguments: Sequence[object] = ()
    """Arguments of the call; accounts are given by their numbers."""
    sender: int = OPERATOR
    nano: int = 0
    """Money sent with the call."""
    at_s: int | None = None
    """Block timestamp; by default one second after the previous call."""


class CallSequence(Struct, frozen=True):
    """A sequence of calls to run on a new chain."""

    rules: Rules
    calls: Sequence[Call]
    from_s: int
    """Genesis timestamp; the first call must be later."""
    node: bool = True
    """Whether to use a local anvil node, which is faster and reports the gas of whole
    transactions, instead of the in-process virtual machine.
    """


class Answer(Struct, frozen=True):
    """Result of a call."""

    value: Any
    """Return value of a read-only call."""
    gas: int
    refusal: str | None
    """Revert reason, or None if the call succeeded."""


class CallResults(Struct, frozen=True):
    """Results of a sequence of calls."""

    deploying_gas: int
    answers: list[Answer]

    @property
    def refusals(self) -> list[str]:
        """Revert reasons of all failed calls."""
        return [answer.refusal for answer in self.answers if answer.refusal is not None]


type Executor = Callable[[CallSequence], CallResults]


def find_python() -> Path:
    """Find the environment's Python interpreter, in the configured folder or beside ours.

    Raises:
        InputError: the environment is missing; the message explains how to create it.
    """
    folder = Path(os.environ.get(SETTING) or Path(sys.prefix, "ethereum"))
    if not all((folder / "bin" / name).exists() for name in ("python", "anvil")):
        fact = "has no Ethereum virtual machine"
        text = f"{fact}; `make ethereum` installs one there, or name its folder with {SETTING}"
        raise InputError([Problem(str(folder), text)])
    return folder / "bin" / "python"


@contextmanager
def machine() -> Iterator[Executor]:
    """Start the EVM subprocess for any number of call sequences, and stop it afterwards.

    Raises:
        InputError: its environment is missing.
    """
    command = [find_python(), PROGRAM]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe) as program:  # noqa: S603
        requests, responses = cast("IO[bytes]", program.stdin), cast("IO[bytes]", program.stdout)

        def play(sequence: CallSequence) -> CallResults:
            requests.write(encode(sequence) + b"\n")
            requests.flush()
            response = responses.readline()
            invariant(response != b"", "the EVM subprocess exited; see its output above")
            return decode(response, type=CallResults)

        yield play


def setup_calls(members: int) -> list[Call]:
    """Return the calls that register the members and make every account's deposit."""
    return [
        *(Call("register", [member]) for member in range(1, members + 1)),
        *(Call("deposit", sender=account, nano=DEPOSIT_NANO) for account in range(members + 1)),
    ]


def order_call(member: int, slots: Sequence[tuple[int, Order]], at_s: int | None = None) -> Call:
    """Return the call that places a member's orders for several slots in one transaction."""
    return Call("place", [slots], sender=member, at_s=at_s)
