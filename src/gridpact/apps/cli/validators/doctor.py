"""`validator doctor`: diagnose the folder of a community or a validator."""

import re
import shutil
import textwrap
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json

if TYPE_CHECKING:
    from gridpact.operations.doctor.findings import Finding

WIDTH_MAX = 100
_COLOURS = {"ok": "green", "warning": "yellow", "error": "red"}
_INDENT = " " * len("  warning ")


def doctor(
    folder: Annotated[Path, typer.Argument(help="Folder of a community or a validator.")],
    as_json: Json = False,
    acknowledge: Annotated[
        int | None,
        typer.Option(metavar="BLOCK", help="Mark unusual bookings up to this block as reviewed."),
    ] = None,
) -> None:
    """Diagnose consensus, clocks, ports, keys, disk and versions, even of a stopped node.

    Without `--acknowledge` it changes nothing. It contacts only the folder's peers. The exit code
    is 1 if it finds an error; warnings leave it at 0.

    Example: `gridpact validator doctor sonnfeld`
    """
    from gridpact.node.health.conditions import acknowledge_bookings
    from gridpact.node.membership.layout import WITNESS
    from gridpact.operations.doctor.diagnosis import diagnose

    if acknowledge is not None:
        acknowledge_bookings(folder, acknowledge)
    areas = diagnose(folder)
    if anchors := _check_anchors(folder):
        areas["parent chain"] = anchors
    if (folder / WITNESS).is_dir():  # Other validators may lack the office's packages.
        from gridpact.community.witness.diagnosis import check_witness

        if witness := check_witness(folder):
            areas["witness"] = witness
    levels = Counter(finding.level for findings in areas.values() for finding in findings)
    if as_json:
        rows = [{"area": area, **item._asdict()} for area, items in areas.items() for item in items]
        print_json({"ok": not levels["error"], "findings": rows})
    else:
        for area, findings in areas.items():
            typer.secho(area.capitalize(), bold=True)
            for finding in findings:
                label = typer.style(f"  {finding.level:<8}", fg=_COLOURS[finding.level])
                typer.echo(label + _wrap(finding.message).removeprefix(_INDENT))
                if finding.remedy:
                    typer.echo(_wrap(f"Fix: {finding.remedy}"))
        typer.echo(f"\nErrors: {levels['error']}. Warnings: {levels['warning']}.")
    if levels["error"]:
        raise typer.Exit(EXIT_FAILED_CHECK)


def _check_anchors(folder: Path) -> list[Finding]:
    """Report how far an office's anchors lag, as of its latest contact with the parent chain."""
    from gridpact.core.errors import GridpactError
    from gridpact.operations.doctor.findings import Finding

    if not (folder / "community.toml").is_file():  # A validator may lack the office's packages.
        return []
    from gridpact.community.office import SETTINGS
    from gridpact.community.settings import read_settings
    from gridpact.community.views.governance.anchoring import check_anchors

    try:
        findings = check_anchors(folder, read_settings(folder / SETTINGS))
    except GridpactError:  # The checks of the ledger, and every office command, name the cause.
        return []
    levels: dict[str, Literal["ok", "warning", "error"]] = {
        "note": "ok",
        "anchors_diverged": "error",
    }
    return [
        Finding(item.code, levels.get(item.code, levels.get(item.level, "warning")), str(item))
        for item in findings
    ]


def _wrap(text: str) -> str:
    """Wrap and indent a text. Commands and paths stay on one line, so that they can be copied."""
    lines = textwrap.fill(
        re.sub("`[^`]*`", lambda command: command[0].replace(" ", "\0"), text),
        min(shutil.get_terminal_size().columns, WIDTH_MAX),
        initial_indent=_INDENT,
        subsequent_indent=_INDENT,
        break_long_words=False,
        break_on_hyphens=False,
    )
    return lines.replace("\0", " ")
