"""A minimal validator for the subset of JSON Schema that the scenario schema uses."""

import re
from collections.abc import Iterator
from datetime import date
from typing import Any

TYPES: dict[str, type | tuple[type, ...]] = {
    "array": list,
    "boolean": bool,
    "integer": int,
    "number": (int, float),
    "object": dict,
    "string": (str, date),
}
"""Python types that TOML gives for each JSON Schema type; editors treat dates as strings."""
KNOWN = {
    *("$schema", "title", "description", "type", "const", "enum", "anyOf", "format", "pattern"),
    *("default", "x-links", "x-market"),
    *("minimum", "maximum", "minLength", "minItems"),
    *("items", "properties", "required", "additionalProperties"),
}


def violations(value: Any, schema: dict[str, Any], path: str = "") -> Iterator[str]:
    """Yield every location at which a value violates the schema."""
    assert schema.keys() <= KNOWN, schema.keys() - KNOWN
    if "anyOf" in schema and all(any(violations(value, option)) for option in schema["anyOf"]):
        yield f"{path}: none of the alternatives"
    kind = schema.get("type")
    wrong_type = kind is not None and (
        not isinstance(value, TYPES[kind]) or (isinstance(value, bool) and kind != "boolean")
    )
    if (
        wrong_type
        or value not in schema.get("enum", [value])
        or value != schema.get("const", value)
    ):
        yield f"{path}: {value!r}"
        return
    if isinstance(value, int | float) and not isinstance(value, bool):
        if not schema.get("minimum", value) <= value <= schema.get("maximum", value):
            yield f"{path}: {value} is out of range"
    elif isinstance(value, str):
        if not re.search(schema.get("pattern", ""), value) or len(value) < schema.get(
            "minLength", 0
        ):
            yield f"{path}: {value!r} has another form"
    elif isinstance(value, list):
        if len(value) < schema.get("minItems", 0):
            yield f"{path}: is too short"
        for number, item in enumerate(value, 1):
            yield from violations(item, schema.get("items", {}), f"{path}[{number}]")
    elif isinstance(value, dict):
        yield from (
            f"{path}: lacks {key}" for key in schema.get("required", []) if key not in value
        )
        for key, item in value.items():
            others = schema.get("additionalProperties", {})
            known = schema.get("properties", {}).get(key, others)
            if known is False:
                yield f"{path}: {key} is not known"
            else:
                yield from violations(item, known, f"{path}.{key}")
