"""`community remind`: reminders for overdue invoices."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.books import print_records
from gridpact.apps.cli.office.commands import DRY_RUN, DryRun, Folder, open_office
from gridpact.apps.cli.office.send import PASSWORD_HELP, mail_password
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import progress_bar
from gridpact.community import clock

if TYPE_CHECKING:
    from gridpact.community.books.records import Records
    from gridpact.community.books.reminders import ReminderPlan
    from gridpact.community.office import Office

REASONS = {
    "direct_debit": "the next SEPA file collects it or sets it off; run `gridpact community pay`",
    "unassigned_payment": "an unassigned bank entry has this amount; assign it first",
    "deadline_running": "the deadline of its last reminder has not passed",
    "last_level": "it has had its final reminder",
}


def remind(
    command: typer.Context,
    folder: Folder,
    days: Annotated[int, typer.Option(min=1, max=90, help="Days until the new deadline.")] = 14,
    send: Annotated[bool, typer.Option("--send", help="E-mail the unsent reminders.")] = False,
    password_file: Annotated[Path | None, typer.Option(help=PASSWORD_HELP)] = None,
    dry_run: DryRun = False,
    as_json: Json = False,
) -> None:
    """Write and record a payment reminder for each member with overdue invoices.

    Import the latest bank statement first. Running the command again creates no duplicates.

    Example: `gridpact community remind sonnfeld --dry-run`
    """
    from dataclasses import asdict

    from gridpact.community.books import reminders
    from gridpact.community.books.records import read_records
    from gridpact.community.payments.balances import booked_until

    office = open_office(folder, command)
    records, password = read_records(office), mail_password(password_file)
    today = clock.today(office)
    plan = reminders.plan_reminders(office, records, today, days)
    if not dry_run:
        with progress_bar("writing reminders", quiet=as_json):
            reminders.issue_reminders(office, records, plan.reminders)
    if not as_json:
        _print_plan(office, records, plan, dry_run)
    mailed = []
    results = reminders.send_reminders(office, records, password, today)
    for reminder, error in results if send and not dry_run else ():
        mailed.append({"id": reminder.id, "mail": reminder.mail, "error": error})
        name, path = records.parties[reminder.member].name, reminders.path_of(office, reminder)
        if error:
            text = f"! The e-mail to {name} is unconfirmed and will not be repeated ({error})."
            typer.echo(f"{text} Print {path} instead.", err=True)
        elif not as_json:
            typer.echo(f"Sent {path.name} to {name}.")
    if as_json:
        print_records(
            records,
            dry_run=dry_run,
            booked_until=booked_until(office),
            reminders=[
                {key: value for key, value in asdict(reminder).items() if key != "mail"}
                | {"file": str(reminders.path_of(office, reminder))}
                for reminder in plan.reminders
            ],
            skipped=[{"number": row.number, "reason": reason} for row, reason in plan.skipped],
            mailed=mailed,
        )
    if any(result["error"] for result in mailed):
        raise typer.Exit(1)


def _print_plan(office: Office, records: Records, plan: ReminderPlan, dry_run: bool) -> None:
    from gridpact.community.books.letters import name_reminder
    from gridpact.community.books.reminders import path_of
    from gridpact.community.payments.balances import booked_until
    from gridpact.community.periods.mail import address_of
    from gridpact.core.text.translation import Translator

    until = booked_until(office)
    typer.echo(f"The latest bank entry is from {until}." if until else "! No statement imported.")
    for reminder in plan.reminders:
        member = records.parties[reminder.member]
        amount = Translator("en").format_cents(reminder.cents, office.settings.currency)
        numbers = ", ".join(item.number for item in reminder.items)
        file = "" if dry_run else f": {path_of(office, reminder)}"
        note = "" if address_of(member) else " (no e-mail address)"
        title = name_reminder(reminder.level)
        typer.echo(f"{title} for {member.name}{note}, {amount} for {numbers}{file}")
    for row, reason in plan.skipped:
        typer.echo(f"Skipped {row.number} of {row.name}: {REASONS[reason]}.")
    if not plan.reminders:
        typer.echo("No reminders are due.")
    if dry_run:
        typer.echo(DRY_RUN)
