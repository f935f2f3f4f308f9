"""`community restore`: a community from its target's copy or from a backup, in an empty folder."""

import shlex
import sys
from datetime import date, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.backups.target_input import (
    COPY_PASSWORD,
    read_recovery_code,
    read_target,
)
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import progress_bar
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.actions.backups.restoration import Restoration
    from gridpact.community.findings import Finding


def restore(
    command: typer.Context,
    folder: Annotated[Path, typer.Argument(help="New or empty folder for the community.")],
    source: Annotated[
        str,
        typer.Argument(
            help="The copy destination, as a folder or as `https://USER@host/path`; or a backup's "
            f"ZIP file or folder. A server's password comes from {COPY_PASSWORD}, or a prompt."
        ),
    ],
    day: Annotated[
        datetime | None,
        typer.Option(
            formats=["%Y-%m-%d"],
            help="Restore the copy's last daily version up to this day (UTC). Default: the newest.",
        ),
    ] = None,
    nothing_later: Annotated[
        bool,
        typer.Option(
            "--nothing-later",
            help="State that no document or bank file has left the office after this data was "
            "saved, and that the office has changed nothing after the newest daily version.",
        ),
    ] = False,
    as_json: Json = False,
) -> None:
    """Restore a community from its copy or from a backup, after checking the data.

    A copy needs the recovery code, which may also come from standard input. The command shows what
    the data contains, and asks whether anything is missing. Without a terminal and without
    --nothing-later, the folder issues nothing until `confirm-restore`. See
    `gridpact manual backups`.

    Example: `gridpact community restore sonnfeld /media/usb`
    """
    from gridpact.apps.web.credentials.restored_accounts import end_restored_access
    from gridpact.community.backups.restore import read_restore
    from gridpact.community.backups.targets.local_state import read_choice

    output = JsonOutput(command, as_json)
    require_new_folder(folder)
    restoration = _stage(folder, source, day and day.date(), quiet=as_json)
    command.call_on_close(restoration.discard)  # Ctrl-C must leave no personal data behind.
    made = restoration.made
    typer.echo(f"The data is from {f'{made:%Y-%m-%d %H:%M %Z}' if made else 'an unknown time'}.")
    typer.echo(str(restoration.summary))
    _print_findings(restoration.findings)
    is_complete, can_ask = nothing_later, sys.stdin.isatty() and sys.stderr.isatty()
    if can_ask and not nothing_later:
        # There is no default, because a wrong "no" can debit members twice.
        is_complete = not typer.confirm(str(restoration.question), default=None, err=True)
    with progress_bar("restoring", quiet=as_json):
        findings = restoration.install(is_complete=is_complete)
    end_restored_access(folder)
    is_confirmed = read_restore(folder).is_confirmed
    typer.echo(f"{folder} is restored{'' if is_confirmed else ' as an unconfirmed backup'}.")
    if not (can_ask or nothing_later):
        typer.echo(
            "Without a terminal, nobody could be asked whether anything is missing. If nothing is, "
            "delete the folder, and repeat the command with --nothing-later. Otherwise:"
        )
    _print_findings(findings)
    for line in _list_next_steps(restoration, is_confirmed=is_confirmed):
        typer.echo(line)
    choice = read_choice(folder)
    output.print(
        folder=folder,
        made=made,
        name=restoration.name,
        members=restoration.members,
        last_numbers=restoration.last_numbers,
        last_file=restoration.last_file or None,
        newest=restoration.is_newest,
        generations=restoration.generations,
        confirmed=is_confirmed,
        target=choice and choice.target.address,
        findings=[finding.to_json() for finding in (*restoration.findings, *findings)],
    )


def require_new_folder(folder: Path) -> None:
    """Raise InputError unless records can be put in a folder's place. Call it before a prompt."""
    from gridpact.community.creation import require_empty

    require_empty(folder)
    if folder.resolve() == Path.cwd():  # The user's shell would be left in a deleted folder.
        text = "is the working directory; run the command from outside it, or name a new folder"
        raise InputError([Problem(str(folder), text)])


def _stage(folder: Path, source: str, day: date | None, *, quiet: bool) -> Restoration:
    from gridpact.community.actions.backups.restoration import stage_backup, stage_copy

    if (backup := _find_backup(source)) is None:
        target, code = read_target(source), read_recovery_code()
        with progress_bar("reading the copy", quiet=quiet):
            return stage_copy(folder, target, code, day)
    if day is not None:
        raise InputError([Problem("--day", "applies only to a copy, not to a backup; omit it")])
    if folder.resolve().is_relative_to(backup.resolve()):
        raise InputError([Problem(str(folder), "is inside the backup; choose a folder outside it")])
    with progress_bar("checking the backup", quiet=quiet):
        return stage_backup(folder, backup)


def _find_backup(source: str) -> Path | None:
    """Return the backup that a source names, or None for a target; raise InputError for neither."""
    import os

    from gridpact.community.backups.targets.store import is_copy_folder
    from gridpact.community.office import SETTINGS

    if "://" in source:
        return None
    path = Path(os.path.expanduser(source))  # noqa: PTH111 - accepts an unknown user
    if os.path.isfile(path) or os.path.isfile(path / SETTINGS):  # noqa: PTH113 - False without permission
        return path
    if any(is_copy_folder(item.name) for item in (path.resolve(), *path.glob("gridpact-*"))):
        return None
    # The source is not shown, since it may be a server's address with a password and no scheme.
    text = "There is neither a copy nor a backup. Check the path, and that its disk is attached."
    if backups := sorted(path.glob(f"[!.]*/{SETTINGS}")):
        text = f"This folder has backups, and no copy. Name one, such as {backups[-1].parent}."
    raise InputError([Problem("SOURCE", text, "copy_missing")])


def _print_findings(findings: Iterable[Finding]) -> None:
    for finding in findings:
        typer.echo(str(finding) if finding.level == "note" else f"! {finding}")


def _list_next_steps(restoration: Restoration, *, is_confirmed: bool) -> Iterator[str]:
    from gridpact.community.backups.restore import ENDED_ACCESS
    from gridpact.community.office import KEY, command_line
    from gridpact.community.views.backups.office_copy import read_status
    from gridpact.node.signer.keyfile import is_sealed

    folder = restoration.folder
    if is_confirmed and not restoration.is_newest:  # Otherwise `confirm-restore` says so.
        yield str(ENDED_ACCESS)
    yield "If the former folder still exists, do not use it again."
    if is_sealed(folder / KEY):
        recover = command_line("key", folder, "--recover")
        yield f"The passphrase is that of the restored data. If it is lost, run `{recover}`."
    if is_confirmed and read_status(folder) is None:
        choose = command_line("copy", folder, "--to", "ADDRESS")
        yield f"The folder has no copy destination. Choose one with `{choose}`."
    if is_confirmed:
        serve = shlex.join(["gridpact", "serve", str(folder)])
        yield f"Continue with `{command_line('status', folder)}` or `{serve}`."
