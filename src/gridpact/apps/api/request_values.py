"""The input of an action as text, by which a repeated `request_id` is recognised.

Its hash is stored, so the text must stay the same when a later release adds a field to the action.
"""

from collections.abc import Mapping
from dataclasses import MISSING, Field, fields, is_dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from gridpact.community.actions.requests import Request
from gridpact.community.readings.import_log import hash_file

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.actions.types import Action


def build_request(action: Action[Any, Any], author: str, request_id: str) -> Request:
    """Return the request of a Python program. One without an id is never a repetition."""
    if not request_id:
        return Request("python", author)
    hashes = _hash_files(action)
    former = [f"({text}, {hashes!r})" for text in _list_former_texts(action)]
    return Request("python", author, request_id, repr((_describe(action), hashes)), former)


def _describe(value: object) -> object:
    """Return a value as plain data, without the fields that have their defaults."""
    if (named := _list_fields(value)) is not None:
        changed = {name: _describe(item) for name, item, default in named if item != default}
        return type(value).__name__, sorted(changed.items())
    if isinstance(value, Mapping):
        return sorted(repr((_describe(key), _describe(item))) for key, item in value.items())
    if isinstance(value, set | frozenset):
        return sorted(repr(_describe(item)) for item in value)
    if isinstance(value, list | tuple):
        return [_describe(item) for item in value]
    return str(value) if isinstance(value, Path) else value


def _list_fields(value: Any) -> list[tuple[str, object, object]] | None:
    """Return the name, value and default of each field of a record; None for any other value."""
    if is_dataclass(value):
        # Secrets are hidden from `repr`, and must not reach a stored hash either.
        defaults = {item.name: _get_default(item) for item in fields(value) if item.repr}
    elif isinstance(value, msgspec.Struct):
        defaults = {item.name: item.default for item in msgspec.structs.fields(value)}
    elif hasattr(value, "_field_defaults"):
        defaults = {name: value._field_defaults.get(name, MISSING) for name in value._fields}
    else:
        return None
    return [(name, getattr(value, name), default) for name, default in defaults.items()]


def _get_default(item: Field[Any]) -> object:
    return item.default if item.default_factory is MISSING else item.default_factory()


def _list_former_texts(action: Action[Any, Any]) -> Iterator[str]:
    """Yield the texts that releases up to 0.7.0 may have stored, which were the action's `repr`.

    A field that was added since then comes last and has its default, as old programs need.
    """
    named = _list_fields(action) or []
    while True:
        arguments = ", ".join(f"{name}={value!r}" for name, value, _ in named)
        yield f"{type(action).__qualname__}({arguments})"
        if not named or named[-1][1] != named[-1][2]:
            return
        named.pop()


def _hash_files(action: Action[Any, Any]) -> list[str]:
    """Hash an action's input files, since a new download often has the name of the last one."""
    values = [
        item
        for value in vars(action).values()
        for item in (value if isinstance(value, list | tuple) else [value])
    ]
    paths = [path for path in values if isinstance(path, Path)]
    files = (file for path in paths for file in (path, *sorted(path.rglob("*"))))
    return [hash_file(file) for file in files if file.is_file()]
