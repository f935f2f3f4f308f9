"""The commands of `gridpact community` that work on a community's folder."""

from __future__ import annotations

import os
import sys
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.interpretations import read_with_questions
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import progress_bar
from gridpact.community import clock
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

Folder = Annotated[Path, typer.Argument(help="Folder of the community.")]


def _check_passphrase_file(path: Path | None) -> Path | None:
    """Reject an unusable passphrase file before the command prints or changes anything."""
    from gridpact.node.signer.keyfile import find_passphrase

    if path is not None and (path.is_file() or not path.exists()):  # a pipe is read only once
        find_passphrase("", path, None)
    return path


Passphrase = Annotated[
    Path | None,
    typer.Option(
        help="File with the passphrase of the office's key. Default: GRIDPACT_PASSPHRASE, or a "
        "prompt.",
        callback=_check_passphrase_file,
    ),
]
DryRun = Annotated[
    bool, typer.Option("--dry-run", help="Show the result without changing anything.")
]
SharingKey = Annotated[
    str,
    typer.Option(
        help="Allocation key for shared energy: dynamic (by consumption), static (by fixed "
        "shares) or static-then-dynamic."
    ),
]
FileForm = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="KEY=VALUE",
        help="Format detail that the files do not state, such as unit=wh.",
    ),
]
DRY_RUN = "a dry run: nothing is written"


def members(
    command: typer.Context,
    folder: Folder,
    table: Annotated[
        Path,
        typer.Argument(help="Member table (XLSX, ODS or CSV) with one row per metering point."),
    ],
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    as_json: Json = False,
) -> None:
    """Import the member table: register new members, update others, and re-settle affected days.

    Example: `gridpact community members sonnfeld members.xlsx`
    """
    from gridpact.community.contracts.supplier_duties import list_member_warnings
    from gridpact.community.membership.registration import apply_update, update_of
    from gridpact.community.restore import is_restored
    from gridpact.core.text.amounts import counted

    output = JsonOutput(command, as_json)
    office = open_office(folder, command, may_lack_members=is_restored(folder))
    with progress_bar("checking members", quiet=as_json):
        update = update_of(office, table)
    for word, names in (("joins", update.joined), ("changes", update.changed)):
        for name in names:
            typer.echo(f"{word}: {name}")
    for line in (*(f"! {remark}" for remark in update.remarks), *update.corrections):
        typer.echo(line)
    if not (update.joined or update.changed):
        if update.settled_days:
            typer.echo(f"settles {counted(update.settled_days, 'day')} again")
        elif update.tasks:
            typer.echo(f"updates: {', '.join(dict.fromkeys(task.what for task in update.tasks))}")
        else:
            typer.echo("nothing has changed")
    duties = []
    if dry_run:
        typer.echo(DRY_RUN)
    else:
        key = open_key(office, passphrase_file)
        with progress_bar("updating members", quiet=as_json):
            apply_update(office, update, key)
        duties = list_member_warnings(office) if update.joined or update.changed else []
    for warning in duties:
        typer.echo(f"! {warning}")
    output.print(
        dry_run=dry_run,
        joined=update.joined,
        changed=update.changed,
        warnings=[str(remark) for remark in (*update.remarks, *duties)],
        corrections=update.corrections,
    )


def import_(
    command: typer.Context,
    folder: Folder,
    files: Annotated[list[Path], typer.Argument(help="Meter files, or their folder.")],
    estimate: Annotated[
        bool,
        typer.Option("--estimate", help="Fill gaps and missing days from the week before."),
    ] = False,
    settings: FileForm = None,
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    as_json: Json = False,
) -> None:
    """Read meter files or the grid operator's reports, and settle the days that are complete.

    It first shows each member's energy beside the usual amount, and on a terminal asks about
    outliers. The same file twice changes nothing. A corrected file changes the days that differ.

    Example: `gridpact community import sonnfeld 2026-11-03.csv`
    """
    from gridpact.apps.cli.office.amounts import print_amounts
    from gridpact.apps.cli.simulation.init import profile_keys
    from gridpact.community.office import command_line
    from gridpact.community.readings.importer import (
        differences_file,
        import_of,
        keep_findings,
        require_past,
    )
    from gridpact.core.text.amounts import counted, energy_text

    output = JsonOutput(command, as_json)
    office = open_office(folder, command)
    plan = read_with_questions(
        lambda keys: import_of(office, files, keys, estimates=estimate),
        profile_keys(settings or []),
    )
    require_past(plan, clock.today(office), files)
    for line in plan.about_files:
        typer.echo(line)
    print_amounts(plan.comparison)
    for line in (*plan.left_out, *map(str, plan.quality)):
        typer.echo(f"! {line}")
    for line in (*plan.corrections, *plan.estimates, *plan.waits):
        typer.echo(line)
    if plan.waits and not estimate:
        typer.echo(
            "import the missing readings, or add --estimate to estimate them from the previous week"
        )
    if plan.differences:
        readings = counted(len(plan.differences), "reading")
        typer.echo(
            f"! the grid operator's allocation is billed; the {office.sharing_key} key would "
            f"allocate {readings} differently, see {differences_file(office, plan)}"
        )
    if not plan.tasks:
        typer.echo("nothing new")
    elif not dry_run:
        if plan.comparison.outliers:
            _confirm_outliers()
        key = open_key(office, passphrase_file)
        with progress_bar("importing", quiet=as_json) as show:
            office.write(plan.tasks, key, show)
    if not dry_run:
        for path in keep_findings(office, plan):
            undo = command_line("formats", folder, "--forget", path.stem)
            typer.echo(f"this format is now confirmed for later files; to undo that: `{undo}`")
    if plan.days:
        sums = energy_text(plan.taken_wh), energy_text(plan.fed_in_wh)
        typer.echo("members consumed {} and fed in {}".format(*sums))
    span = f", {plan.days[0]} to {plan.days[-1]}" if plan.days else ""
    days = counted(len(plan.days), "day")
    progress = "complete" if office.is_trading else "settled"
    typer.echo(f"{days} with new readings{span}; {len(plan.settled)} {progress}")
    if dry_run:
        typer.echo(DRY_RUN)
    output.print(
        dry_run=dry_run,
        days=plan.days,
        settled=plan.settled,
        consumption_wh=plan.taken_wh,
        feed_in_wh=plan.fed_in_wh,
        differences=len(plan.differences),
        warnings=plan.left_out,
        corrections=plan.corrections,
        estimates=plan.estimates,
        waiting=plan.waits,
        quality=list(map(str, plan.quality)),
        amounts=[amount._asdict() for amount in plan.comparison.amounts],
        outliers=list(map(str, plan.comparison.outliers)),
    )


def _confirm_outliers() -> None:
    """Ask before unusual amounts are written. A script cannot answer, so it only gets warnings."""
    is_interactive = sys.stdin.isatty() and sys.stderr.isatty()
    if is_interactive and not typer.confirm("Import these unusual amounts?", err=True):
        raise InputError([Problem("import", "cancelled; nothing was written")])


def close(
    command: typer.Context,
    folder: Folder,
    period: Annotated[str, typer.Argument(help="Billing period, such as 2026-11.")],
    day: Annotated[
        datetime | None,
        typer.Option("--date", formats=["%Y-%m-%d"], help="Date of the documents. Default: today."),
    ] = None,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Close a billing period, and issue its invoices and credit notes as numbered PDFs.

    Run it again to replace cancelled documents or to write missing files.

    Example: `gridpact community close sonnfeld 2026-11`
    """
    from gridpact.community.contracts.operator_allocation import describe_uncovered
    from gridpact.community.membership.directory import read_people
    from gridpact.community.office import LEDGER
    from gridpact.community.periods.close import close as close_period
    from gridpact.community.readings.quality import find_period_marks
    from gridpact.core.text.amounts import counted
    from gridpact.energy.tables.calendar import days_between
    from gridpact.node.client.submission import runs_by_itself

    output = JsonOutput(command, as_json)
    office = open_office(folder, command)
    # Closing may end days, which removes their marks from the state.
    quality = list(map(str, find_period_marks(office, read_people(folder), period).describe()))
    if office.settings.has_contracts:
        days = days_between(*office.settings.days_of(period))
        quality += map(str, describe_uncovered(office.entries, read_people(folder), days))
    before = {path.name for path in (folder / "documents" / period).glob("*.pdf")}
    key, today = open_key(office, passphrase_file), clock.today(office)
    with progress_bar("writing documents", quiet=as_json) as show:
        pages = close_period(office, period, key, today, show, issue_date=day and day.date())
    for line in quality:
        typer.echo(f"! {line}")
    if runs_by_itself(folder / LEDGER):
        typer.echo("! Make a backup now: older ones lack invoices that the validators now have.")
    where = f" in {pages[0].parent}" if pages else ""
    new = [page.stem for page in pages if page.name not in before]
    listed = f"; new: {', '.join(new) or 'none'}" if before else ""
    typer.echo(f"{counted(len(pages), 'document')}{where}{listed}")
    if not pages and period in office.issued_periods():
        typer.echo(f"{period} is closed; later changes to its days go on the next documents")
    numbers = {page.stem for page in pages}
    output.print_documents(office, numbers, period=period, files=pages, new=new, quality=quality)


def cancel(
    command: typer.Context,
    folder: Folder,
    number: Annotated[str, typer.Argument(help="Number of an invoice or a credit note.")],
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Cancel an invoice or credit note with a numbered cancellation that reverses its amount.

    Example: `gridpact community cancel sonnfeld 2026-0017`
    """
    from gridpact.community.office import command_line
    from gridpact.community.payments.balances import dues
    from gridpact.community.periods.cancellation import cancel as cancel_document

    output = JsonOutput(command, as_json)
    office = open_office(folder, command)
    page, period = cancel_document(
        office, number, open_key(office, passphrase_file), clock.today(office)
    )
    typer.echo(f"{number} is cancelled by {page}")
    for item, cents, sent, file, *_ in dues(office):
        if sent and number in item.documents:
            what = "collection" if cents > 0 else "payout"
            amount = f"{abs(cents) / 100:,.2f} {office.settings.currency}"
            typer.echo(f"! {amount} for it is in the {what} of {sent}, {file}")
            run = command_line("pay", folder, "--not-at-bank", file or "FILE")
            typer.echo(f"  if the bank does not have that file yet, run `{run}` now")
            typer.echo("  otherwise `pay` settles the difference once the bank has booked it")
    again = command_line("close", folder, period)
    typer.echo(f"correct the data, then `{again}` issues a replacement")
    output.print_documents(office, {number, page.stem}, period=period, file=page)


def status(folder: Folder) -> None:
    """List missing readings, overdue market work, held inbox files and unpaid documents.

    Example: `gridpact community status sonnfeld`
    """
    from gridpact.community.membership.directory import read_people
    from gridpact.community.membership.erasure import describe_erasures
    from gridpact.community.membership.keys import holds_own_key
    from gridpact.community.payments.balances import open_lines
    from gridpact.community.periods.market_days import list_unbilled_days
    from gridpact.community.readings.gaps import days_with_readings, not_yet_active, waiting_days
    from gridpact.community.readings.inbox import describe_held, list_held
    from gridpact.community.readings.quality import find_marks
    from gridpact.core.text.amounts import counted

    office = open_office(folder)
    days = office.open_days()
    people = read_people(folder)
    members = [person for person in people if not person.is_forgotten]
    typer.echo(f"{office.settings.name}: {counted(len(members), 'member')}")
    if office.is_trading:
        from gridpact.community.trading.status import describe_market

        for line in describe_market(office, people):
            typer.echo(line)
    if office.settings.has_contracts:
        from gridpact.community.contracts.listing import describe_contracts

        for line in describe_contracts(office, people, clock.today(office)):
            typer.echo(line)
    if settled := [*days, *list_unbilled_days(office)]:
        periods = counted(len(office.issued_periods()), "period")
        typer.echo(f"last settled day: {max(settled)}; documents of {periods}")
    waiting = waiting_days(office, people, days_with_readings(office))
    provisional = find_marks(office, people, days).describe_provisional()
    for warning in (*waiting, *provisional, *not_yet_active(members), *describe_erasures(office)):
        typer.echo(f"! {warning}")
    for line in describe_held(folder, list_held(folder)):
        typer.echo(line)
    if own := [person.member.name for person in members if holds_own_key(office, person)]:
        typer.echo(f"members with a key of their own: {', '.join(own)}")
    for line in open_lines(office, clock.today(office)):
        typer.echo(line)


def forget(
    command: typer.Context,
    folder: Folder,
    name: Annotated[str, typer.Argument(help="Name or number of the member.")],
    passphrase_file: Passphrase = None,
) -> None:
    """Erase a former member's personal data: readings, bill lines, address and keys.

    The member must have left and paid. Erasure is possible after the first `close` once
    `correction_days` have passed since the member's last day.

    Example: `gridpact community forget sonnfeld "Ben Kern"`
    """
    from gridpact.apps.web.erasure import remove_forgotten
    from gridpact.community.membership.erasure import describe_erasures
    from gridpact.community.membership.erasure import forget as forget_member
    from gridpact.community.office import command_line
    from gridpact.core.text.amounts import counted

    office = open_office(folder, command)
    key = open_key(office, passphrase_file)
    with progress_bar("erasing"):
        erasure = forget_member(office, name, key)
        remove_forgotten(folder)
    if (removed := erasure.removed) is not None:
        typer.echo(f"forgot {name}: {removed.documents} bill lines, {removed.payloads} records")
    else:
        typer.echo(f"forgot {name} in the office's records, and closed the account")
        typer.echo("each validator now erases its copy; `community status` shows the progress")
        again = command_line("forget", folder, erasure.member)
        typer.echo(f"`{again}` lists the validators that have confirmed the erasure")
    for line in describe_erasures(office, erasure.member):
        typer.echo(line)
    if erasure.documents:
        typer.echo(
            f"{counted(len(erasure.documents), 'document')} must be retained by law until "
            f"{erasure.until}"
        )
    typer.echo(
        "Delete the member's rows from the member table: `members` rejects them, or without a "
        "member number registers the member again. Backups still contain the data."
    )


def open_office(
    folder: Path, command: typer.Context | None = None, *, may_lack_members: bool = False
) -> Office:
    """Read a community, and lock it until `command` has ended."""
    from gridpact.community.office import SETTINGS, Office, alone

    if command is not None and (folder / SETTINGS).is_file():
        command.with_resource(alone(folder))
    return Office.open(folder, may_lack_members=may_lack_members)


def open_key(office: Office, passphrase_file: Path | None) -> SigningKey:
    """Open the office's key with its passphrase, which is asked for unless a file has it."""
    return unlock_office_key(office.folder, passphrase_file)


def unlock_office_key(folder: Path, passphrase_file: Path | None) -> SigningKey:
    """Open the office's key as `open_key` does, without reading the community's records."""
    from gridpact.community.office import KEY, command_line
    from gridpact.community.office_key import check_key
    from gridpact.node.signer.keyfile import unlock_with

    check_key(folder)
    try:
        return unlock_with(folder / KEY, passphrase_file=passphrase_file, prompt=ask)
    except InputError as error:
        text = f"if it is lost: {command_line('key', folder, '--recover')}"
        raise InputError([*error.problems, Problem("passphrase", text)]) from error


def key_for_pages(folder: Path, passphrase_file: Path | None) -> SigningKey | None:
    """Unlock the office's key for the web app, or return None if no passphrase is available.

    Without the key, the office's pages are read-only.
    """
    from gridpact.community.office import KEY
    from gridpact.node.signer.keyfile import PASSPHRASE, is_sealed

    office = open_office(folder)
    given = passphrase_file is not None or PASSPHRASE in os.environ
    if given or sys.stdin.isatty() or not is_sealed(folder / KEY):
        return open_key(office, passphrase_file)
    typer.echo("Without a passphrase the office's pages are read-only; give --passphrase-file.")
    typer.echo("The office can also sign in and enter the passphrase in the browser.")
    return None


def tell_code(folder: Path, code: str) -> None:
    """Print a recovery code."""
    from gridpact.community.office import command_line

    typer.echo(f"recovery code: {code}\nWrite it down, and keep it elsewhere. It replaces a lost")
    typer.echo(f"passphrase: {command_line('key', folder, '--recover')}")


def ask(text: str) -> str:
    """Prompt for a secret on the terminal.

    Raises:
        InputError: there is no terminal, as when a timer starts the command.
    """
    try:
        return str(typer.prompt(text, hide_input=True, prompt_suffix=""))
    except typer.Abort as error:
        if sys.stdin.isatty():
            raise
        message = (
            "cannot prompt without a terminal; set GRIDPACT_PASSPHRASE, or give --passphrase-file "
            "if the command has that option"
        )
        raise InputError([Problem(text.strip(" :"), message)]) from error


def ask_twice(text: str) -> str:
    """Prompt for a new passphrase and its confirmation."""
    return str(typer.prompt(text, hide_input=True, confirmation_prompt="Again: ", prompt_suffix=""))
