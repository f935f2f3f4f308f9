"""Reference of the names in `gridpact.__all__`, from their signatures and docstrings."""

import inspect
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterator
from functools import cached_property
from typing import Any

from tools.reference.fields import format_fields
from tools.reference.markdown import (
    format_docstring,
    format_table,
    read_field_docstrings,
)

from gridpact.apps import api
from gridpact.apps.api.community import Community, Receipt
from gridpact.apps.client.contracts import Contracts
from gridpact.apps.client.member import MemberClient
from gridpact.apps.client.messages import Account

_LINE_LENGTH_MAX = 60
"""Longer signatures are shown with one parameter per line."""


def describe_python_api() -> Iterator[str]:
    """Yield the Markdown blocks of all public functions, then of all public classes."""
    # The top-level package re-exports all of these but `choose_scenario`.
    names = (name for name in api.__all__ if name != "choose_scenario")
    for name in sorted(names, key=lambda name: name[0].isupper()):
        value = getattr(api, name)
        if inspect.isfunction(value):
            yield f"## `gridpact.{name}`"
            yield from _describe_function(value)
        elif inspect.isclass(value):
            yield f"## `gridpact.{name}`"
            yield from _describe_class(value)


def describe_member_client() -> Iterator[str]:
    """Yield the Markdown blocks of the member's client and of the account that it returns."""
    yield "## `gridpact.MemberClient`"
    yield from _describe_class(MemberClient)
    yield "## `Account`"
    yield format_fields(Account, {"instructions": "table"})
    yield "## `Contracts`"
    yield format_fields(Contracts)


def describe_community() -> Iterator[str]:
    """Yield the Markdown blocks of the office's class and of its receipts."""
    yield from _describe_class(Community)
    yield "### `Receipt`"
    yield from _describe_class(Receipt)


def _describe_class(cls: type) -> Iterator[str]:
    yield format_docstring(cls)
    docstrings = read_field_docstrings(cls)
    members = {name: member for name, member in vars(cls).items() if not name.startswith("_")}
    fields = [
        (f"`{name}`", docstrings.get(name, ""), f"`{hint}`")
        for name, hint in get_annotations(cls, format=Format.STRING).items()
        if not name.startswith("_")
    ]
    properties = [
        (f"`{name}`", format_docstring(member).partition("\n\n")[0], "")
        for name, member in members.items()
        if isinstance(member, property | cached_property)
    ]
    yield format_table(("Attribute", "Meaning", "Type"), fields + properties)
    for name, member in members.items():
        if inspect.isfunction(member):
            yield f"### `{cls.__name__}.{name}`"
            yield from _describe_function(member)


def _describe_function(function: Callable[..., Any]) -> Iterator[str]:
    signature = inspect.signature(function, annotation_format=Format.STRING)
    parts: list[str] = []
    for name, parameter in signature.parameters.items():
        if parameter.kind is parameter.KEYWORD_ONLY and "*" not in parts:
            parts.append("*")
        if name != "self":
            # Annotations are source text here, which str(parameter) would put in quotes.
            default = "" if parameter.default is parameter.empty else f" = {parameter.default!r}"
            parts.append(f"{name}: {parameter.annotation}{default}")
    parameters = ", ".join(parts)
    if len(parameters) > _LINE_LENGTH_MAX:
        parameters = "".join(f"\n    {part}," for part in parts) + "\n"
    yield f"```python\n{function.__name__}({parameters}) -> {signature.return_annotation}\n```"
    yield format_docstring(function)
