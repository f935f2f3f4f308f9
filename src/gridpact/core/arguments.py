"""Checks of the arguments that programs pass to the Python API."""

import reprlib
from collections.abc import Iterable, Mapping
from datetime import date
from itertools import islice
from numbers import Integral, Number
from os import PathLike
from types import NoneType
from typing import TYPE_CHECKING, Any, get_args

from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from types import UnionType


ITEMS_MAX = 100_000
"""Length of an iterable argument, which may be endless. No scenario has that many members."""
PATH: type | UnionType = str | PathLike
_DESCRIPTIONS: dict[object, str] = {
    str: "a string",
    bytes: "bytes",
    PathLike: "a path",
    Integral: "an integer",
    Number: "a number",
    Iterable: "a list",
    Mapping: "a dictionary",
    date: "a datetime.date",
    NoneType: "None",
}


def check_types(**arguments: tuple[object, type | UnionType]) -> None:
    """Check arguments, each given as its value and the allowed types.

    Raises:
        InputError: lists all arguments of another type.
    """
    problems = []
    for name, (value, allowed) in arguments.items():
        if not isinstance(value, allowed):
            kinds = get_args(allowed) or (allowed,)
            names = (_DESCRIPTIONS.get(kind, f"an instance of {kind.__name__}") for kind in kinds)
            fact = f"{reprlib.repr(value)} has the type {type(value).__name__}"
            problems.append(Problem(name, f"{fact}; pass {' or '.join(names)}"))
    if problems:
        raise InputError(problems)


def list_items[Item](name: str, items: Iterable[Item]) -> list[Item]:
    """Return the items of the argument `name`; raise InputError if there are over `ITEMS_MAX`."""
    listed = list(islice(items, ITEMS_MAX + 1))
    if len(listed) > ITEMS_MAX:
        raise InputError([Problem(name, f"has more than {ITEMS_MAX:,} items; pass fewer")])
    return listed


def read_labels(name: str, values: Any) -> dict[Any, Any] | None:
    """Return a dictionary or pandas series by label, or None for a value without labels.

    Raises:
        InputError: a series has a label twice.
    """
    is_series = getattr(values, "ndim", 0) == 1 and hasattr(values, "items")
    if not (is_series or isinstance(values, Mapping)):
        return None
    labelled = dict(values.items())
    if len(labelled) < len(values):
        label = values.index[values.index.duplicated()].tolist()[0]
        raise InputError([Problem(name, f"has the label {label!r} twice; give each one value")])
    return labelled
