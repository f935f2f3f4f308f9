"""Tables of the keys of a TOML or JSON object, from the msgspec struct that decodes it."""

from collections.abc import Iterator, Mapping
from pkgutil import resolve_name
from typing import Any

import msgspec
from msgspec import inspect as types
from tools.reference.markdown import format_docstring, format_table, read_field_docstrings

_SCALARS: dict[type, str] = {
    types.AnyType: "any value",
    types.BoolType: "boolean",
    types.BytesType: "Base64",
    types.DateType: "date",
    types.DateTimeType: "time with offset",
    types.FloatType: "number",
    types.IntType: "integer",
    types.StrType: "text",
}


def describe_struct(path: str) -> Iterator[str]:
    """Yield the table of a struct, given as `module:name` below `gridpact`."""
    yield format_fields(resolve_name(f"gridpact.{path}"))


def describe_output(path: str) -> Iterator[str]:
    """Yield the summary and the keys of a struct that is only printed, and so has no defaults."""
    struct = resolve_name(f"gridpact.{path}")
    yield format_docstring(struct)
    yield format_table(("Key", "Meaning", "Type"), (row[:3] for row in list_fields(struct)))


def format_fields(struct: type, opaque: Mapping[str, str] | None = None) -> str:
    """Format the keys of a struct and of all structs nested in it as one table.

    Args:
        struct: the type of the object.
        opaque: type descriptions by key, for keys that are not written as they are decoded.
    """
    return format_table(("Key", "Meaning", "Type", "Default"), list_fields(struct, opaque))


def list_fields(struct: type, opaque: Mapping[str, str] | None = None) -> Iterator[tuple[str, ...]]:
    """Yield the rows of `format_fields`: key, meaning, type and default."""
    return _list_fields(types.type_info(struct), "", opaque or {})


def _list_fields(info: Any, path: str, opaque: Mapping[str, str]) -> Iterator[tuple[str, ...]]:
    match info:
        case types.Metadata():
            yield from _list_fields(info.type, path, opaque)
        case types.UnionType():
            for option in info.types:
                yield from _list_fields(option, path, opaque)
        case types.DictType():
            yield from _list_fields(info.value_type, f"{path}.NAME", opaque)
        case types.CollectionType():
            yield from _list_fields(info.item_type, f"{path}[]", opaque)
        case types.StructType() | types.DataclassType() | types.NamedTupleType():
            docstrings = read_field_docstrings(info.cls)
            for field in info.fields:
                key = f"{path}.{field.encode_name}".lstrip(".")
                nested = [] if key in opaque else list(_list_fields(field.type, key, opaque))
                # A table without a description of its own is evident from its keys.
                if field.name in docstrings or not nested:
                    kind = opaque.get(key) or _describe_type(field.type)
                    default = "" if nested else _describe_default(field)
                    yield f"`{key}`", docstrings.get(field.name, ""), kind, default
                yield from nested


def _describe_type(info: Any) -> str:
    match info:
        case types.Metadata():
            text = _describe_type(info.type)
        case types.UnionType():
            options = (option for option in info.types if not isinstance(option, types.NoneType))
            first, *others = map(_describe_type, options)
            text = " or ".join([first, *(other.replace(first, "such values") for other in others)])
        case types.LiteralType():
            text = ", ".join(map(_format_value, info.values))
        case types.EnumType():
            text = ", ".join(_format_value(member.value) for member in info.cls)
        case types.DictType():
            key = "date" if isinstance(info.key_type, types.DateType) else "name"
            text = f"table by {key} of {_describe_type(info.value_type)}"
        case types.CollectionType():
            text = f"list of {_describe_type(info.item_type)}"
        case _:
            text = _SCALARS.get(type(info), "table") + _describe_range(info)
    return text


def _describe_range(info: Any) -> str:
    signs = {"ge": "≥", "gt": ">", "le": "≤", "lt": "<"}
    bounds = ((sign, getattr(info, name, None)) for name, sign in signs.items())
    text = ", ".join(f"{sign} {bound:,.10g}" for sign, bound in bounds if bound is not None)
    return f" ({text})" if text else ""


def _describe_default(field: types.Field) -> str:
    if field.required:
        return "required"
    if field.default in (msgspec.NODEFAULT, None, "", b"", ()):
        return ""
    return _format_value(field.default)


def _format_value(value: object) -> str:
    return f"`{msgspec.json.format(msgspec.json.encode(value).decode(), indent=0)}`"
