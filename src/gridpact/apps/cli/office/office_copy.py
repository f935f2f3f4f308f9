"""`community copy`: the copy of the office's records."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Passphrase
from gridpact.apps.cli.office.runner import Runner
from gridpact.apps.cli.office.takeover import Recover, extract_partner_copy
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem


def copy(
    command: typer.Context,
    folder: Annotated[Path, typer.Argument(help="Folder of the office or of another validator.")],
    release: Annotated[
        bool,
        typer.Option("--release", help="Let invoices and SEPA files go that no partner holds."),
    ] = False,
    replace: Annotated[
        bool,
        typer.Option("--replace", help="Discard the partners' copy for this folder's records."),
    ] = False,
    extract: Annotated[
        Path | None,
        typer.Option(metavar="FOLDER", help="Decrypt the copy into a new folder, as a test."),
    ] = None,
    recover: Recover = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Show whether the validators hold a current, encrypted copy of the office's records.

    Example: `gridpact community copy sonnfeld`
    """
    from gridpact.community.actions.office_copy import ReleaseFiles, ReplaceCopy
    from gridpact.community.views.office_copy import describe_copy, list_held_back, read_status
    from gridpact.node.candidacy import require_started
    from gridpact.operations.doctor.removal import detect_removal

    if release + replace + (extract is not None) > 1:
        raise InputError([Problem("copy", "give only one of --release, --replace and --extract")])
    if recover and extract is None:
        raise InputError([Problem("--recover", "applies only together with --extract")])
    require_started(folder)
    if (status := read_status(folder)) is None:
        text = "belongs to no community whose validators exchange a copy of the office's records"
        raise InputError([Problem(str(folder), text)])
    lines, findings = [], []
    if release or replace:
        runner = Runner(command, folder, passphrase_file, quiet=as_json)
        outcome = runner.run(ReleaseFiles()) if release else runner.run(ReplaceCopy())
        lines.append(str(outcome.summary))
        findings = runner.encode_findings()
    elif extract is not None:
        lines += extract_partner_copy(folder, extract, passphrase_file, recover=recover)
    elif status.is_office and status.state != "current" and not status.is_retired:
        detect_removal(folder)  # The other states' remedies need a node that can start.
    if as_json and (status := read_status(folder)):
        print_json(
            {
                "state": status.state,
                "serial": status.head and status.head.head.serial,
                "holders": status.holders,
                "deputy": status.deputy,
                "open_to_deputy": status.is_open_to_deputy,
                "held_back": [str(path) for path in list_held_back(folder)],
                "findings": findings,
            }
        )
    else:
        typer.echo("\n".join([*lines, *describe_copy(folder)]))
