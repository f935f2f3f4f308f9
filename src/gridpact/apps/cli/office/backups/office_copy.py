"""`community copy`: the encrypted copy of the office's records, on a target or at the partners."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.backups.takeover import Recover, extract_partner_copy
from gridpact.apps.cli.office.backups.target_input import (
    COPY_PASSWORD,
    read_recovery_code,
    read_target,
)
from gridpact.apps.cli.office.commands import Passphrase, lock_office, unlock_office_key
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, progress_bar
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.backups.targets.types import Target
    from gridpact.community.findings import Finding


def copy(
    command: typer.Context,
    folder: Annotated[Path, typer.Argument(help="Folder of the community, or of a validator.")],
    to: Annotated[
        str | None,
        typer.Option(
            metavar="ADDRESS",
            help="Choose the copy destination: a folder on another disk, a WebDAV folder as "
            f"`https://USER@host/path`, or `none`. The password comes from {COPY_PASSWORD}, or a "
            "prompt.",
        ),
    ] = None,
    release: Annotated[
        bool,
        typer.Option("--release", help="Send invoices, bank files and exports without a copy."),
    ] = False,
    repair: Annotated[
        bool, typer.Option("--repair", help="Replace damaged files by the copy's versions.")
    ] = False,
    replace: Annotated[
        bool,
        typer.Option("--replace", help="Overwrite a copy that differs with this folder's data."),
    ] = False,
    extract: Annotated[
        Path | None,
        typer.Option(metavar="FOLDER", help="Decrypt the copy into a new folder, as a test."),
    ] = None,
    recover: Recover = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Update and check the encrypted copy of the office's database, or choose its destination.

    Invoices, SEPA files and exports leave the office only once the destination, or a partner
    validator, has their data. Every command that changes the community also updates the copy.

    It fails with status 1 if the copy is not current afterwards, so cron can run it. See
    `gridpact manual backups`.

    Example: `gridpact community copy sonnfeld --to /media/usb`, `gridpact community copy sonnfeld`
    """
    from gridpact.community.backups.targets.local_state import read_target_status
    from gridpact.community.views.backups.office_copy import (
        check_damage,
        check_deletions,
        check_target,
    )
    from gridpact.node.candidacy import require_started

    if (to is not None) + release + repair + replace + (extract is not None) > 1:
        text = "give only one of --to, --release, --repair, --replace and --extract"
        raise InputError([Problem("copy", text)])
    if recover and extract is None:
        raise InputError([Problem("--recover", "applies only together with --extract")])
    require_started(folder)
    if to is None:
        _require_copy(folder)
    output = JsonOutput(command, as_json)
    findings: list[Finding] = []
    if to is not None:
        target = None if to.strip().lower() == "none" else read_target(to)
        runner = Runner(command, folder, passphrase_file, quiet=as_json, accept=accept)
        lines, findings = _choose_target(runner, target), runner.findings
    elif release or replace:
        runner = Runner(command, folder, passphrase_file, quiet=as_json, accept=accept)
        lines, findings = _decide(runner, releases=release), runner.findings
    elif repair:
        lines = _repair(folder, passphrase_file)
    elif extract is not None:
        lines = _extract(folder, extract, passphrase_file, recover=recover)
    else:
        lines = _update(folder, quiet=as_json)
    printed = {f"! {finding}" for finding in findings}
    # The description has these, so the runner's final copy must take them as reported.
    described = check_target(folder) + check_damage(folder) + check_deletions(folder)
    findings += [item for item in described if item not in findings]
    if as_json:
        output.print(**_encode_status(folder), findings=[item.to_json() for item in findings])
    else:
        typer.echo(
            "\n".join([*lines, *(line for line in _describe(folder) if line not in printed)])
        )
    status = read_target_status(folder)
    if status is not None and status.state != "current" and not release and extract is None:
        raise typer.Exit(EXIT_FAILED_CHECK)


def _require_copy(folder: Path) -> None:
    from gridpact.community.office import SETTINGS, command_line
    from gridpact.community.views.backups.office_copy import read_status

    if read_status(folder) is not None:
        return
    text = "is neither a community nor a validator that holds a copy of an office's database"
    if (folder / SETTINGS).is_file():
        text = (
            "has no copy in a second place. Choose a folder on another disk or a WebDAV server "
            f"with `{command_line('copy', folder, '--to', 'ADDRESS')}`"
        )
    raise InputError([Problem(str(folder), text)])


def _choose_target(runner: Runner, target: Target | None) -> list[str]:
    from gridpact.community.actions.backups.office_copy import (
        ChooseTarget,
        check_choice,
        require_working,
    )
    from gridpact.community.actions.backups.office_key import new_code
    from gridpact.community.actions.backups.records import RECOVERY
    from gridpact.community.demo_guard import require_real
    from gridpact.community.office import KEY
    from gridpact.node.signer.keyfile import is_sealed

    folder = runner.office.folder
    if target is not None and not (folder / RECOVERY).is_file() and not is_sealed(folder / KEY):
        # The code is shown only once, so it must not get lost among the errors of a wrong address.
        require_real(folder)
        check_choice(folder, target)
        require_working(target)
        typer.echo(f"recovery code: {new_code(folder / KEY, None)}")
        typer.echo("Write it down now, because it is not shown again.")
    return [str(runner.run(ChooseTarget(target)).summary)]


def _decide(runner: Runner, *, releases: bool) -> list[str]:
    from gridpact.community.actions.backups.office_copy import ReleaseFiles, ReplaceCopy
    from gridpact.community.actions.backups.target_copier import update_target

    if not releases:
        return [str(runner.run(ReplaceCopy()).summary)]
    update_target(runner.office.folder)  # If the target is back, nothing needs a release.
    return [str(runner.run(ReleaseFiles()).summary)]


def _repair(folder: Path, passphrase_file: Path | None) -> list[str]:
    from gridpact.community.actions.backups.copier import rename_free_files
    from gridpact.community.actions.backups.repair import repair_files

    with lock_office(folder):
        summary = repair_files(folder, lambda: unlock_office_key(folder, passphrase_file))
        rename_free_files(folder)
    return [
        str(summary),
        *(
            f"{path} has the replaced text. Repeat your edits from it, and then delete it."
            for path in sorted(folder.glob("*.toml.damaged"))
        ),
    ]


def _extract(folder: Path, out: Path, passphrase_file: Path | None, *, recover: bool) -> list[str]:
    from gridpact.apps.cli.office.backups.restore import require_new_folder
    from gridpact.community.actions.backups.restoration import extract_target
    from gridpact.community.backups.targets.local_state import read_choice
    from gridpact.community.views.backups.office_copy import read_partner_status

    if (choice := read_choice(folder)) is None or read_partner_status(folder) is not None:
        return extract_partner_copy(folder, out, passphrase_file, recover=recover)
    require_new_folder(out)
    code = read_recovery_code()
    with progress_bar("decrypting"):
        extract_target(choice.target, code, out)
    return [f"{out}: has personal data in clear text; delete it when you are done"]


def _update(folder: Path, *, quiet: bool) -> list[str]:
    from gridpact.community.actions.backups.copier import rename_free_files
    from gridpact.community.actions.backups.target_copier import update_with_retries
    from gridpact.community.backups.targets.local_state import read_choice
    from gridpact.community.payments.balances import FOLDER
    from gridpact.community.payments.held_files import HELD
    from gridpact.community.views.backups.office_copy import list_held_back, read_partner_status
    from gridpact.operations.doctor.removal import detect_removal

    status = read_partner_status(folder)
    if status and status.is_office and status.state != "current" and not status.is_retired:
        detect_removal(folder)  # The other states' remedies need a node that can start.
    if read_choice(folder) is None:
        return []
    held = set(list_held_back(folder))
    with progress_bar("copying", quiet=quiet):
        update_with_retries(folder)
    if any((folder / FOLDER).glob(f"*{HELD}")):  # Otherwise cron need not wait for a long import.
        with lock_office(folder):
            rename_free_files(folder)
    count = len(held.difference(list_held_back(folder)))
    subject = "1 file is" if count == 1 else f"{count} files are"
    return [f"{subject} no longer held back. Repeat any command that was stopped."] if count else []


def _describe(folder: Path) -> list[str]:
    from gridpact.community.office import command_line
    from gridpact.community.views.backups.office_copy import (
        describe_copy,
        list_held_back,
        read_status,
    )

    lines, status = describe_copy(folder), read_status(folder)
    # Damaged files and those of a diverged folder are also held back, but must not leave.
    is_away = status and status.target and status.state in {"behind", "missing"}
    if status and is_away and not status.damaged and list_held_back(folder):
        release = command_line("copy", folder, "--release")
        lines.append(f"If the files cannot wait for the copy, run `{release}`.")
    return lines


def _encode_status(folder: Path) -> dict[str, object]:
    from gridpact.community.views.backups.office_copy import list_held_back, list_statuses

    statuses = list_statuses(folder)
    status = statuses[0] if statuses else None  # There is none after `--to none`.
    return {
        "state": status.state if status else "missing",
        "serial": status and status.head and status.head.head.serial,
        "holders": status.holders if status else [],
        "deputy": status.deputy if status else "",
        "open_to_deputy": bool(status and status.is_open_to_deputy),
        "held_back": list_held_back(folder),
        "target": next((item.target for item in statuses if item.target), None),
        "damaged": sorted({name for item in statuses for name in item.damaged}),
    }
