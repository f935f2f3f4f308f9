"""Reference of transaction kinds, result codes and state keys, from the ledger's tables."""

import inspect
import re
from collections.abc import Callable, Iterator
from typing import Any

from tools.reference.fields import list_fields
from tools.reference.markdown import (
    format_docstring,
    format_table,
    read_field_docstrings,
)

from gridpact.core.model import Role, Verdict
from gridpact.ledger.app.transaction_types import KINDS, LEAVES
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.kinds import Kind

_REJECTIONS = "Rejections:"
_REFERENCE = re.compile(r"those of `(\w+)`")
"""Pattern with which a docstring refers to the rejections of another function."""


def summarise_kinds() -> Iterator[str]:
    """Yield a table of all kinds, with links to their sections."""
    rows = (
        (
            str(tag),
            f"[`{name}`](#{name}-{tag})",
            _describe_senders(rule.roles),
            "next barrier" if rule.effect else "at once",
            str(rule.since),
        )
        for tag, name, rule in _list_kinds()
    )
    yield format_table(("Tag", "Kind", "Sender", "Takes effect", "From rules"), rows)


def describe_kinds() -> Iterator[str]:
    """Yield a section for each kind, with its effect, rejections and fields."""
    for tag, name, rule in _list_kinds():
        yield f"### `{name}` ({tag})"
        yield from _describe_kind(rule)


def _describe_kind(rule: KindRule) -> Iterator[str]:
    yield f"**Sender:** {_describe_senders(rule.roles)}."
    for label, function in (("On execution", rule.handler), ("At the barrier", rule.effect)):
        if function is not None:
            text = " ".join(format_docstring(function).partition(_REJECTIONS)[0].split())
            yield f"**{label}:** {text}"
            yield f"{_REJECTIONS} {_read_rejections(function)}."
    for label, struct in (("Public body", rule.body), ("Payload", rule.payload)):
        if struct is not None:
            name = f"{struct.__module__}.{struct.__name__}"
            yield f"**{label}** (`{name}`): {format_docstring(struct)}"
            yield format_table(("Field", "Meaning"), (row[:2] for row in list_fields(struct)))


def describe_result_codes() -> Iterator[str]:
    """Yield a table of all result codes in numeric order."""
    meanings = read_field_docstrings(Verdict)
    rows = ((str(code.value), code.name, meanings.get(code.name, "")) for code in sorted(Verdict))
    yield format_table(("Code", "Name", "Meaning"), rows)


def describe_state_keys() -> Iterator[str]:
    """Yield a table of the state's namespaces, with the summary of each value's type."""
    rows = []
    for name, leaf in sorted(LEAVES.items()):
        summary = format_docstring(leaf.wire_type).partition("\n\n")[0]
        rows.append((f"`{name}`", leaf.privacy.value, f"`{leaf.wire_type.__name__}`: {summary}"))
    yield format_table(("Namespace", "Privacy", "Value"), rows)


def _list_kinds() -> list[tuple[int, str, KindRule]]:
    return [(tag, Kind(tag).name.lower(), rule) for tag, rule in sorted(KINDS.items())]


def _describe_senders(roles: Role) -> str:
    names = (str(role.name).lower().replace("_", " ") for role in roles)
    return ", ".join(names) or "any registered party"


def _read_rejections(function: Callable[..., Any]) -> str:
    """Return the rejections that a function's docstring lists, expanding references to others."""
    text = " ".join((function.__doc__ or "").partition(_REJECTIONS)[2].split()).removesuffix(".")
    namespace = vars(inspect.getmodule(function))
    return _REFERENCE.sub(lambda match: _read_rejections(namespace[match[1]]), text)
