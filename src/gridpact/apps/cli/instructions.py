"""Arguments and output that `community instruct` and `meter instruct` share."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any

import msgspec
import typer

from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text

Changes = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="KEY=VALUE",
        help="Instruction to change, such as sell_above=12; KEY= restores its default. Repeatable.",
    ),
]
InstructionsFile = Annotated[
    Path | None,
    typer.Option("--from", metavar="FILE", help="TOML file that replaces all instructions."),
]


def apply_changes(
    given: Mapping[str, Any], file: Path | None, changes: Sequence[str]
) -> dict[str, Any]:
    """Return a member's instructions after `--from` and `--set`, without validating them."""
    try:
        table = dict(given) if file is None else tomllib.loads(read_text(file))
    except (ValueError, RecursionError) as error:
        text = f"is not valid TOML: {error}. Correct that line."
        raise InputError([Problem(str(file), text)]) from error
    for change in changes:
        key, separator, text = (part.strip() for part in change.partition("="))
        if not separator:
            text = f"{change!r} has no value; write it like sell_above=12"
            raise InputError([Problem("--set", text)])
        if text:
            table[key] = parse_value(text)
        elif table.pop(key, None) is None:
            raise InputError([Problem("--set", f"{key!r} is not set, so it cannot be removed")])
    return table


def parse_value(text: str) -> Any:
    """Read the value of a `KEY=VALUE` argument as TOML."""
    try:
        return tomllib.loads(f"value = {text}")["value"]
    except (ValueError, RecursionError):
        return text  # A word needs no quotes, and validation names any other mistake.


def print_instructions(mechanism: str, given: Mapping[str, Any], *, as_json: bool) -> None:
    """Print every instruction of a market with its value, marking the defaults."""
    from rich.console import Console
    from rich.table import Table
    from rich.text import Text

    from gridpact.operations.agents.contract import load_agent

    defaults = msgspec.to_builtins(load_agent(mechanism).instructions())
    if as_json:
        print_json({"given": dict(given), "defaults": defaults})
        return
    table = Table.grid(padding=(0, 2))
    for key, value in (defaults | dict(given)).items():
        shown = "automatic" if value is None else msgspec.json.encode(value).decode()
        # Keys come from the member, who could put control characters into them.
        name = ascii(key)[1:-1]
        table.add_row(
            Text(name), Text(shown, overflow="fold"), "" if key in given else Text("default", "dim")
        )
    Console(highlight=False).print(table)
