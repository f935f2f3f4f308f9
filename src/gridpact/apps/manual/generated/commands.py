"""Command reference, from the same texts as `--help`."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from typing import Any

from gridpact.apps.manual.generated.markdown import format_table


def describe_commands(group: Any, prefix: str = "gridpact", level: int = 2) -> Iterator[str]:
    """Yield the Markdown blocks of all visible commands of a group, and of their subcommands."""
    for name in group.list_commands(None):
        command = group.get_command(None, name)
        if command.hidden:
            continue
        yield f"{'#' * level} `{prefix} {name}`"
        yield inspect.cleandoc(command.help or "")
        rows = (_describe_parameter(param) for param in command.params if not param.hidden)
        yield format_table(("Argument or option", "Meaning", "Default"), rows)
        if hasattr(command, "commands"):
            yield from describe_commands(command, f"{prefix} {name}", level + 1)


def _describe_parameter(param: Any) -> tuple[str, str, str]:
    if param.param_type_name == "argument":
        names = [param.name.upper() + ("..." if param.nargs == -1 else "")]
    else:
        names = [*param.opts, *param.secondary_opts]
    default = "required" if param.required else ""
    # Compared by identity, because a default of 0 equals False and must be shown.
    if param.default is not False and param.default not in (None, "", (), []):
        default = f"`{getattr(param.default, 'value', param.default)}`"
    return ", ".join(f"`{name}`" for name in names), param.help or "", default
