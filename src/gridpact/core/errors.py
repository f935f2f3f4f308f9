"""Base exception classes, and helpers for error messages.

When the ledger rules reject a well-formed transaction, they return a `Verdict` in a receipt and
raise no exception.
"""

import sys
from collections.abc import Iterable
from dataclasses import dataclass, field
from difflib import get_close_matches
from pathlib import Path
from typing import Protocol


class GridpactError(Exception):
    """Base class of all expected errors; any other exception that escapes is a bug."""

    def __reduce__(self) -> tuple[object, ...]:
        # An error from a worker process is pickled. By default it would be rebuilt by calling the
        # class with its message, but most subclasses take other arguments.
        return type(self).__new__, (type(self), *self.args), self.__dict__


class Translatable(Protocol):
    """A translatable text, such as a `Message` of `core.text.translation`; `str` gives English."""

    def translate(self, language: str, country: str, /) -> str:
        """Return the text in another language."""


@dataclass(frozen=True, slots=True, init=False)
class Problem:
    """One validation error in an input, with a message that the user can act on."""

    where: str
    """Location of the error, in English: a file and line, a table and key, or a field."""
    message: str
    """English text that says what is wrong, shows the value, and says what to do."""
    where_source: str | Translatable = field(compare=False, repr=False)
    """The original, possibly translatable, object from which `where` was rendered."""
    message_source: str | Translatable = field(compare=False, repr=False)
    """The original, possibly translatable, object from which `message` was rendered. Pass this to a
    new problem to keep it translatable."""

    code: str = field(compare=False, repr=False)
    """The stable name of the check that has failed, if programs may want to tell it apart."""

    def __init__(
        self, where: str | Translatable, message: str | Translatable, code: str = ""
    ) -> None:
        object.__setattr__(self, "code", code)
        object.__setattr__(self, "where", str(where))
        object.__setattr__(self, "message", str(message))
        object.__setattr__(self, "where_source", where)
        object.__setattr__(self, "message_source", message)

    def __str__(self) -> str:
        return f"{self.where}: {self.message}" if self.where else self.message


class InputError(GridpactError):
    """Invalid file or request, with a list of all its problems."""

    def __init__(self, problems: list[Problem]) -> None:
        if not problems:
            raise InvariantError("an InputError needs at least one problem")
        self.problems = tuple(problems)
        super().__init__("\n".join(str(problem) for problem in problems))


SHOWN_MAX = 60
"""Maximum length of a value in a message."""


def shown(value: object) -> str:
    """Format a value for messages: its text, at most 60 characters."""
    try:
        text = repr(value) if isinstance(value, (str, list, dict)) else str(value).lower()
    except ValueError:  # Python converts integers of at most 4300 digits
        return "a number too long to show"
    return text if len(text) <= SHOWN_MAX else text[: SHOWN_MAX - 3] + "..."


def closest(word: str, words: Iterable[str]) -> str:
    """Return `; did you mean 'x'?` for the known word closest to `word`, or an empty string."""
    near = get_close_matches(word, list(words), n=1, cutoff=0.5)
    return f"; did you mean {near[0]!r}?" if near else ""


def install(extra: str) -> str:
    """Return instructions for installing an extra, such as `agents`, into this interpreter."""
    # Without --editable, pip would replace an editable installation with a copy of the source.
    editable = (Path(__file__).parents[3] / "pyproject.toml").is_file()
    command = f"{sys.executable} -m pip install {'--editable ' * editable}'.[{extra}]'"
    return f"install it: {command} in the folder of gridpact's source"


EXTRAS = {
    **dict.fromkeys(("chardet", "numba", "numpy", "plotly", "polars", "power_grid_model"), "run"),
    **dict.fromkeys(("cloudpickle", "joblib", "tomlkit", "tzdata", "xlsxwriter"), "run"),
    **dict.fromkeys(("clarabel", "piqp", "scipy"), "microgrid"),
    **dict.fromkeys(("facturx", "lxml", "mt940", "pypdf", "segno", "stdnum", "typst"), "community"),
    **dict.fromkeys(("pyasn1", "pyasn1_modules"), "community"),
    **dict.fromkeys(("anyascii", "iso3166", "qrbill"), "community"),
    "distributed": "cluster",
    "highspy": "agents",
    "hypothesis": "lab",
    **dict.fromkeys(("gymnasium", "pettingzoo"), "learning"),
    **dict.fromkeys(("aiomqtt", "httpx", "serial"), "meter"),
    **dict.fromkeys(("jinja2", "litestar", "markupsafe", "uvicorn", "webauthn"), "web"),
    **dict.fromkeys(("cryptography", "prometheus_client"), "node"),
}
"""The extra that provides each optional package."""


def describe_missing_package(error: ModuleNotFoundError) -> str:
    """Name a missing package and how to install it; empty if no gridpact extra provides it."""
    package = (error.name or "").partition(".")[0]
    return f"{package}; {install(EXTRAS[package])}" if package in EXTRAS else ""


class StoreError(GridpactError):
    """The ledger's folder cannot be read or written: full, read-only, locked or damaged."""


class SettingWarning(UserWarning):
    """A setting of a scenario had no effect on a run."""


class InvariantError(Exception):
    """Internal bug. A replica that encounters one stops before it writes anything."""


def invariant(condition: bool, message: str) -> None:
    """Raise if `condition` is false. Unlike `assert`, this also runs under `python -O`.

    Raises:
        InvariantError: the condition does not hold.
    """
    if not condition:
        raise InvariantError(message)


def hash_from(text: str, where: str) -> bytes:
    """Parse a hexadecimal SHA-256 hash, or raise an InputError located at `where`."""
    try:
        data = bytes.fromhex(text)
    except ValueError:
        data = b""
    if len(data) != 32:
        raise InputError([Problem(where, f"{text!r} is not 64 hexadecimal digits")])
    return data
