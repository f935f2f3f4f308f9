"""Tables of the keys of a scenario file, from the JSON schema that editors use too."""

import json
from collections.abc import Iterator
from importlib import resources
from typing import Any

from tools.reference.markdown import format_table

from gridpact.energy.tables.toml_table import short_name

_MAXIMUM = 2**31 - 1
"""Upper bound of most integers, which the page states once instead of in every row."""
_TYPES = {"boolean": "`true`, `false`", "string": "text"}


def describe_keys(path: str = "", market: str | None = None) -> Iterator[str]:
    """Yield the table of keys of one TOML table.

    Args:
        path: the table's dotted name; empty for the top level.
        market: selects the keys that only this market takes, instead of the common ones.
    """
    file = resources.files("gridpact").joinpath("data", "scenario.schema.json")
    table = json.loads(file.read_text(encoding="utf-8"))
    for name in filter(None, path.split(".")):
        table = table["properties"][name]
        table = table.get("items", table)
    keys = table["properties"]
    short_keys = set(map(short_name, keys))
    rows = (
        _describe_key(name, key, is_required=name in table.get("required", ()))
        for name, key in keys.items()
        if name not in short_keys
        and key.get("x-market") == market
        and "properties" not in key.get("items", key)
    )
    yield format_table(("Key", "Meaning", "Values", "Default"), rows)


def _describe_key(name: str, key: dict[str, Any], *, is_required: bool) -> tuple[str, ...]:
    # A default that is not a constant ends the description, where editors show it too.
    meaning, _, default = key["description"].partition(" Default: ")
    for text, target in key.get("x-links", {}).items():
        meaning = meaning.replace(text, f"[{text}]({target})", 1)
    if "default" in key:
        default = _format_value(key["default"])
    default = "required" if is_required else default.removesuffix(".")
    return f"`{name}`", meaning, _describe_values(key), default


def _describe_values(key: dict[str, Any]) -> str:
    if "enum" in key or "const" in key:
        return ", ".join(map(_format_value, key.get("enum") or [key["const"]]))
    if "anyOf" in key:
        return "text or list"
    if key["type"] == "object":
        entry = key["additionalProperties"]
        return f"table of {_describe_values(entry.get('anyOf', [entry])[0])}"
    if "maximum" not in key:
        return str(key.get("format") or _TYPES[key["type"]])
    low, high = key["minimum"], key["maximum"]
    if high != _MAXIMUM:
        return f"{low:,} to {high:,}"
    return "any integer" if low == -_MAXIMUM else f"from {low:,}"


def _format_value(value: object) -> str:
    return f"{value:,}" if type(value) in (int, float) else f"`{json.dumps(value)}`"
