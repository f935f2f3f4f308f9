"""Arguments and output that `community instruct` and `meter instruct` share."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any

import msgspec
import typer

from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text
from gridpact.core.toml_text import parse_toml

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
        table = dict(given) if file is None else parse_toml(read_text(file))
    except ValueError as error:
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
        return parse_toml(f"value = {text}")["value"]
    except ValueError:
        return text  # A word needs no quotes, and validation names any other mistake.


def print_instructions(
    mechanism: str,
    given: Mapping[str, Any],
    supplier_prices: Mapping[str, float | str] | None = None,
    *,
    as_json: bool,
) -> None:
    """Print every instruction of a market, marking the defaults, and any supplier's prices."""
    from rich.console import Console
    from rich.table import Table
    from rich.text import Text

    from gridpact.community.value_checks import ask_about_cents
    from gridpact.operations.agents.contract import load_agent
    from gridpact.operations.agents.instructions import (
        Cents,
        CentsPerKg,
        convert_cents,
        list_keys_of_type,
    )

    schema = load_agent(mechanism).instructions
    defaults, prices = msgspec.to_builtins(schema()), list_keys_of_type(schema, Cents)
    for key in prices:
        # A premium is a small surcharge, so a fraction of a cent is plausible there.
        if "premium" not in key and isinstance(cents := given.get(key), float):
            for finding in ask_about_cents(key, convert_cents(cents)):
                typer.echo(f"! {finding}", err=True)
    if as_json:
        signed = {"supplier_prices": dict(supplier_prices)} if supplier_prices else {}
        print_json({"given": dict(given), "defaults": defaults, **signed})
        return
    table = Table.grid(padding=(0, 2))
    for key, value in (defaults | dict(given)).items():
        shown = "automatic" if value is None else msgspec.json.encode(value).decode()
        if key in prices and value is not None:
            shown += " cents per kWh"
        elif key in list_keys_of_type(schema, CentsPerKg):
            if key not in given:  # Most communities have no allowances.
                continue
            shown += " cents per kg"
        # Keys come from the member, who could put control characters into them.
        name = ascii(key)[1:-1]
        table.add_row(
            Text(name), Text(shown, overflow="fold"), "" if key in given else Text("default", "dim")
        )
    for key, value in (supplier_prices or {}).items():
        shown = value if isinstance(value, str) else f"{value:g} cents per kWh"
        table.add_row(key, Text(shown, overflow="fold"))
    Console(highlight=False).print(table)
