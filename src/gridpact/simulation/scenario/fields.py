"""Overriding scenario fields by their error paths, such as `participant[2].battery.charge_w`.

Overrides apply to the parsed content; the file itself is not changed.
"""

import re
from copy import deepcopy
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.toml_text import parse_toml
from gridpact.energy.tables.toml_table import short_name

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

_STEP = r"([\w-]+)(?:\[([^\[\]]+)\])?"
_FIELD = re.compile(rf"{_STEP}(?:\.{_STEP})*")
_RANGE = re.compile(r"([+-]?\d{1,18})\.\.([+-]?\d{1,18})")
_MARKET_KEYS = ("mechanism", "settlement")
"""Keys that are often varied without the name of their table."""
NAMED_BY = ("id", "name")
"""Keys by which a table can be selected from a list of tables."""


def values_from(text: str) -> Iterator[object]:
    """Parse a list of TOML values; text needs no quotes, and 1..3 expands to 1,2,3.

    >>> list(values_from("0.3,0.32")), list(values_from("auction,uniform"))
    ([0.3, 0.32], ['auction', 'uniform'])
    >>> list(values_from("1..3,7")), list(values_from("{capacity_wh = 5000, charge_w = 2500},{}"))
    ([1, 2, 3, 7], [{'capacity_wh': 5000, 'charge_w': 2500}, {}])
    """
    try:
        yield from parse_toml(f"values = [{text}]")["values"]
    except ValueError:
        parts = text.split(",")
    else:
        return
    for part in map(str.strip, parts):
        if span := _RANGE.fullmatch(part):
            yield from range(int(span[1]), int(span[2]) + 1)
            continue
        try:
            yield parse_toml(f"value = {part}")["value"]
        except ValueError:
            yield part


def with_changes(content: Mapping[str, Any], changes: Mapping[str, object]) -> dict[str, Any]:
    """Return a copy of a scenario file's content with some fields overridden.

    A path without an index applies to all tables of a list. An empty table as the value removes the
    table.

    Raises:
        InputError: a path leads to no table. Unknown keys are reported later, by the loader.
    """
    changed: dict[str, Any] = deepcopy(dict(content))
    # Apply more specific paths later, so that they take precedence.
    for field in sorted(changes, key=lambda name: (name.count("."), name.count("["))):
        if not _FIELD.fullmatch(field):
            allowed = "scenario keys joined by dots, such as seed or tariff.retail"
            raise InputError([Problem(field, f"is not the name of a field; allowed: {allowed}")])
        if field in _MARKET_KEYS:
            raise InputError([Problem(field, f"is a key of [market]; write market.{field}")])
        *steps, (key, which) = re.findall(_STEP, field)
        if which:
            raise InputError([Problem(field, f"is a table; name a key in it, {field}.KEY")])
        tables = [changed]
        for name, chosen in steps:
            tables = [
                inner for table in tables for inner in _select_tables(table, name, chosen, field)
            ]
        for table in tables:
            _put(table, key, changes[field], changes, field)
    return changed


def _select_tables(
    table: dict[str, Any], name: str, which: str, field: str
) -> list[dict[str, Any]]:
    """Return all tables under `name`, or the one whose id, name or index is `which`."""
    value = table.setdefault(name, {})
    rows = value if isinstance(value, list) else [value]
    if not all(isinstance(row, dict) for row in rows):
        raise InputError(
            [Problem(field, f"{name} is {shown(value)}, not a table; use {name} itself")]
        )
    if not which:
        return rows
    for row in rows:
        if which in (row.get(key) for key in NAMED_BY):
            return [row]
    if isinstance(value, list) and which.isdecimal() and 1 <= int(which) <= len(rows):
        return [rows[int(which) - 1]]
    allowed = f"1 to {len(rows)}, or an id or name" if isinstance(value, list) else f"{name} alone"
    raise InputError([Problem(field, f"there is no {name}[{which}]; allowed: {allowed}")])


def _put(
    table: dict[str, Any], key: str, value: object, changes: Mapping[str, object], field: str
) -> None:
    """Set a key and remove its alias from the file, such as `retail` for `retail_micro_per_kwh`."""
    for other in [other for other in table if key == short_name(other) or other == short_name(key)]:
        if f"{field.removesuffix(key)}{other}" not in changes:
            del table[other]
    if value == {}:
        table.pop(key, None)
    else:
        table[key] = value
