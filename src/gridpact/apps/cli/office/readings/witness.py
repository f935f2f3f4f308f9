"""`community import` in the folder of the witness."""

from typing import TYPE_CHECKING

import typer

from gridpact.apps.cli.interpretations import read_with_questions
from gridpact.apps.cli.office.commands import DRY_RUN
from gridpact.community.witness.files import WitnessImport, import_files
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.amounts import counted
from gridpact.node.rpc.server import is_listening, rpc_socket_path

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.apps.cli.office.json_output import JsonOutput

STRANGERS_SHOWN = 5


def import_for_witness(
    folder: Path,
    files: Sequence[Path],
    settings: Mapping[str, str],
    output: JsonOutput,
    *,
    dry_run: bool,
    strict: bool,
) -> None:
    """Give the grid operator's files to the witness, and say what they contain."""

    def read(keys: Mapping[str, str]) -> WitnessImport:
        if strict and (warnings := _warn(import_files(folder, files, keys, is_dry_run=True))):
            raise InputError([Problem("--strict", text) for text in warnings])
        return import_files(folder, files, keys, is_dry_run=dry_run)

    result = read_with_questions(read, settings)
    days, warnings = result.days, _warn(result)
    for line in (*result.notes, *(f"! {text}" for text in warnings)):
        typer.echo(line)
    for path in result.new_formats:
        typer.echo(f"this format is now confirmed for later files; to undo that, delete {path}")
    span = f", {days[0]} to {days[-1]}" if days else ""
    points = "" if result.points is None else f"; {counted(result.points, 'metering point')} found"
    typer.echo(
        f"the witness has the grid operator's values of {counted(len(days), 'day')}{span}{points}"
    )
    if dry_run:
        typer.echo(DRY_RUN)
    elif result.points is None:
        typer.echo("its node compares them once the office has sent its key and its members")
    elif is_listening(rpc_socket_path(folder)):
        typer.echo("its node now compares them with the office's readings")
    else:
        typer.echo("its node compares them with the office's readings when it runs")
    output.print(dry_run=dry_run, days=days, points=result.points, warnings=warnings)


def _warn(result: WitnessImport) -> list[str]:
    if not (names := result.strangers):
        return []
    shown = ", ".join(names[:STRANGERS_SHOWN]) + (", …" if names[STRANGERS_SHOWN:] else "")
    return [f"these days also have meters that belong to no member so far: {shown}"]
