"""Command reference, from the same texts as `--help`."""

import inspect
from collections.abc import Iterator
from itertools import groupby
from typing import Any

from tools.reference.markdown import format_table


def describe_commands(cli: Any) -> Iterator[str]:
    """Yield the Markdown blocks of the reference: an overview, and each command."""
    yield from _describe_group(cli, "gridpact", 2)


def _describe_group(group: Any, prefix: str, level: int) -> Iterator[str]:
    """Yield the Markdown blocks of all visible commands of a group, and of their subcommands."""
    commands = {name: group.get_command(None, name) for name in group.list_commands(None)}
    visible = {name: command for name, command in commands.items() if not command.hidden}
    for heading, panel in groupby(visible.items(), lambda item: item[1].rich_help_panel):
        if isinstance(heading, str):  # Typer's default is a placeholder object
            summaries = ((f"`{prefix} {name}`", command.short_help) for name, command in panel)
            yield format_table((heading, "Purpose"), summaries)
    for name, command in visible.items():
        yield f"{'#' * level} `{prefix} {name}`"
        yield inspect.cleandoc(command.help or "")
        rows = (_describe_parameter(param) for param in command.params if not param.hidden)
        yield format_table(("Argument or option", "Meaning", "Default"), rows)
        if hasattr(command, "commands"):
            yield from _describe_group(command, f"{prefix} {name}", level + 1)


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
