"""Fields of a scenario file by the names that its problems have: `participant[2].battery.charge_w`.

The file itself stays as it is: values are changed in what was read from it.
"""

from __future__ import annotations

import re
import tomllib
from copy import deepcopy
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, shown
from gridpact.energy.tables.toml_table import short_name

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

_STEP = r"([\w-]+)(?:\[([^\[\]]+)\])?"
_FIELD = re.compile(rf"{_STEP}(?:\.{_STEP})*")
_RANGE = re.compile(r"([+-]?\d{1,18})\.\.([+-]?\d{1,18})")
NAMED_BY = ("id", "name")
"""Keys by which one of several tables can be chosen."""


def values_from(text: str) -> Iterator[object]:
    """Read values as a scenario has them; text needs no quotes, and 1..3 is 1,2,3.

    >>> list(values_from("0.3,0.32")), list(values_from("auction,uniform"))
    ([0.3, 0.32], ['auction', 'uniform'])
    >>> list(values_from("1..3,7")), list(values_from("{capacity_wh = 5000, charge_w = 2500},{}"))
    ([1, 2, 3, 7], [{'capacity_wh': 5000, 'charge_w': 2500}, {}])
    """
    try:
        yield from tomllib.loads(f"values = [{text}]")["values"]
    except tomllib.TOMLDecodeError:
        parts = text.split(",")
    else:
        return
    for part in map(str.strip, parts):
        if span := _RANGE.fullmatch(part):
            yield from range(int(span[1]), int(span[2]) + 1)
            continue
        try:
            yield tomllib.loads(f"value = {part}")["value"]
        except tomllib.TOMLDecodeError:
            yield part


def with_changes(content: Mapping[str, Any], changes: Mapping[str, object]) -> dict[str, Any]:
    """Return what a scenario file would hold with other values for some fields.

    A name without a number means all tables of a list. An empty table as value removes the table.

    Raises:
        InputError: a name leads to no table. Unknown keys are left to whoever reads the scenario.
    """
    changed: dict[str, Any] = deepcopy(dict(content))
    # What names its table more exactly comes later, and holds.
    for field in sorted(changes, key=lambda name: (name.count("."), name.count("["))):
        if not _FIELD.fullmatch(field):
            allowed = "keys as in the file with points between them: seed, tariff.retail"
            raise InputError([Problem(field, f"is not the name of a field; allowed: {allowed}")])
        *steps, (key, which) = re.findall(_STEP, field)
        if which:
            raise InputError([Problem(field, f"is a table; name a key in it, {field}.KEY")])
        tables = [changed]
        for name, chosen in steps:
            tables = [inner for table in tables for inner in _inside(table, name, chosen, field)]
        for table in tables:
            _put(table, key, changes[field], changes, field)
    return changed


def _inside(table: dict[str, Any], name: str, which: str, field: str) -> list[dict[str, Any]]:
    """Return the tables of a name, or the one of them that has this id, name or number."""
    found = table.setdefault(name, {})
    rows = found if isinstance(found, list) else [found]
    if not all(isinstance(row, dict) for row in rows):
        raise InputError([Problem(field, f"{name} is {shown(found)}, no table; name {name}")])
    if not which:
        return rows
    for row in rows:
        if which in (row.get(key) for key in NAMED_BY):
            return [row]
    if isinstance(found, list) and which.isdecimal() and 1 <= int(which) <= len(rows):
        return [rows[int(which) - 1]]
    allowed = f"1 to {len(rows)}, or an id or name" if isinstance(found, list) else f"{name} alone"
    raise InputError([Problem(field, f"there is no {name}[{which}]; allowed: {allowed}")])


def _put(
    table: dict[str, Any], key: str, value: object, changes: Mapping[str, object], field: str
) -> None:
    """Set a key; its other name, as `retail` of `retail_micro_per_kwh`, goes if the file has it."""
    for other in [other for other in table if key == short_name(other) or other == short_name(key)]:
        if f"{field.removesuffix(key)}{other}" not in changes:
            del table[other]
    if value == {}:
        table.pop(key, None)
    else:
        table[key] = value
