"""The roots of every error, sorted by who can mend it.

A refusal of a valid call by the rules is no exception: it is a `Verdict` in a receipt.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from dataclasses import dataclass, field
from difflib import get_close_matches
from pathlib import Path
from typing import Protocol


class GridpactError(Exception):
    """Root of all expected errors; anything else that escapes is a bug."""


class Translatable(Protocol):
    """A text that `str` gives in English, such as a `Message` of `core.text.translation`."""

    def translate(self, language: str, country: str, /) -> str:
        """Return the text in another language."""


@dataclass(frozen=True, slots=True, init=False)
class Problem:
    """One thing that is wrong with an input, in words a person can act on."""

    where: str
    """File and line, table and key, or field; in English."""
    message: str
    """Fact, value with unit, what is allowed, what to do; in English."""
    where_source: str | Translatable = field(compare=False, repr=False)
    """`where` as it was given."""
    message_source: str | Translatable = field(compare=False, repr=False)
    """`message` as it was given. Pass this one on to a new problem, to keep it translatable."""

    def __init__(self, where: str | Translatable, message: str | Translatable) -> None:
        object.__setattr__(self, "where", str(where))
        object.__setattr__(self, "message", str(message))
        object.__setattr__(self, "where_source", where)
        object.__setattr__(self, "message_source", message)

    def __str__(self) -> str:
        return f"{self.where}: {self.message}"


class InputError(GridpactError):
    """A file or request is wrong: all its problems at once."""

    def __init__(self, problems: list[Problem]) -> None:
        if not problems:
            raise InvariantError("an InputError names at least one problem")
        self.problems = tuple(problems)
        super().__init__("\n".join(str(problem) for problem in problems))


SHOWN_MAX = 60
"""Longest value that a message shows."""


def shown(value: object) -> str:
    """Format a value for messages: its text, at most 60 characters."""
    try:
        text = repr(value) if isinstance(value, (str, list, dict)) else str(value).lower()
    except ValueError:  # Python prints whole numbers of up to 4300 digits
        return "a number too long to show"
    return text if len(text) <= SHOWN_MAX else text[: SHOWN_MAX - 3] + "..."


def closest(word: str, words: Iterable[str]) -> str:
    """`; did you mean 'x'?` with the known word nearest to `word`, or nothing."""
    near = get_close_matches(word, list(words), n=1, cutoff=0.5)
    return f"; did you mean {near[0]!r}?" if near else ""


def install(extra: str) -> str:
    """Say how to add what an extra such as `agents` brings to the Python that runs us."""
    # Without the option pip would replace an editable installation by a copy of today's source.
    editable = (Path(__file__).parents[3] / "pyproject.toml").is_file()
    command = f"{sys.executable} -m pip install {'--editable ' * editable}'.[{extra}]'"
    return f"install it: {command} in the folder of gridpact's source"


EXTRAS = {
    **dict.fromkeys(("numba", "numpy", "plotly", "polars", "power_grid_model"), "run"),
    **dict.fromkeys(("joblib", "tzdata", "xlsxwriter"), "run"),
    **dict.fromkeys(("clarabel", "piqp", "scipy"), "microgrid"),
    **dict.fromkeys(("facturx", "lxml", "mt940", "pypdf", "segno", "stdnum", "typst"), "community"),
    "distributed": "cluster",
    "hypothesis": "lab",
    **dict.fromkeys(("aiomqtt", "httpx", "serial"), "meter"),
    **dict.fromkeys(("litestar", "uvicorn"), "web"),
}
"""The extra that brings each package that may be missing."""


def needed(error: ModuleNotFoundError) -> str:
    """Name the missing package and how to add it; nothing when no extra brings it."""
    package = (error.name or "").partition(".")[0]
    return f"{package}; {install(EXTRAS[package])}" if package in EXTRAS else ""


class StoreError(GridpactError):
    """The ledger's folder cannot be read or written: full, read-only, locked or damaged."""


class InvariantError(Exception):
    """Our own bug. A replica that meets one stops before it writes anything."""


def invariant(condition: bool, message: str) -> None:
    """Stop when `condition` is false. Not `assert`, which `python -O` removes.

    Raises:
        InvariantError: the condition does not hold.
    """
    if not condition:
        raise InvariantError(message)


def hash_from(text: str, where: str) -> bytes:
    """Read a hash that was typed; InputError says where when it is none."""
    try:
        data = bytes.fromhex(text)
    except ValueError:
        data = b""
    if len(data) != 32:
        raise InputError([Problem(where, f"{text!r} is not 64 hexadecimal digits")])
    return data
