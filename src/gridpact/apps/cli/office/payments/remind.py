"""`community remind`: reminders for overdue invoices."""

from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.books.reports import print_records
from gridpact.apps.cli.office.commands import DRY_RUN, DryRun
from gridpact.apps.cli.office.runner import PasswordFile, Runner, pass_runner, read_mail_password

if TYPE_CHECKING:
    from gridpact.community.database.reminders import Reminder
    from gridpact.community.office import Office
    from gridpact.community.views.books.records import Records


@pass_runner("as_json", quiet=True)
def remind(
    runner: Runner,
    days: Annotated[int, typer.Option(min=1, max=90, help="Days until the new deadline.")] = 14,
    send: Annotated[bool, typer.Option("--send", help="E-mail the unsent reminders.")] = False,
    password_file: PasswordFile = None,
    dry_run: DryRun = False,
) -> None:
    """Write and record a payment reminder for each member with overdue invoices.

    Import the latest bank statement first. Running the command again creates no duplicates.

    Example: `gridpact community remind sonnfeld --dry-run`
    """
    from dataclasses import asdict

    from gridpact.community.actions.payments.reminders import Remind, SendReminders
    from gridpact.community.payments.balances import booked_until
    from gridpact.community.views.payments.reminders import path_of

    password = read_mail_password(password_file)
    runner.session.read_mail_password = lambda: password
    office, plan = runner.office, runner.plan(action := Remind(days))
    records, letters, skipped = plan.preview
    findings = [] if dry_run else runner.apply(action, plan).findings
    if not runner.quiet:
        _print_letters(office, records, letters, dry_run)
    runner.report([*plan.findings, *findings])
    if dry_run and not runner.quiet:
        typer.echo(DRY_RUN)
    mailed, sending = [], SendReminders()
    sends = send and not dry_run
    for reminder, error in runner.apply(sending, runner.plan(sending)).result if sends else ():
        mailed.append({"id": reminder.id, "mail": reminder.mail, "error": str(error or "")})
        name, path = records.parties[reminder.member].name, path_of(office, reminder)
        if error and error.status == "unconfirmed":
            text = f"! The e-mail to {name} is unconfirmed and will not be repeated."
            typer.echo(f"{text} {error} Print {path} instead.", err=True)
        elif error:
            typer.echo(f"! {path.name} was not sent to {name}: {error}", err=True)
        elif not runner.quiet:
            typer.echo(f"Sent {path.name} to {name}.")
    if runner.quiet:
        print_records(
            records,
            dry_run=dry_run,
            booked_until=booked_until(office),
            reminders=[
                {key: value for key, value in asdict(reminder).items() if key != "mail"}
                | {"file": str(path_of(office, reminder))}
                for reminder in letters
            ],
            skipped=[{"number": row.number, "reason": reason} for row, reason in skipped],
            mailed=mailed,
            findings=runner.encode_findings(),
        )
    if any(result["error"] for result in mailed):
        raise typer.Exit(1)


def _print_letters(
    office: Office, records: Records, letters: list[Reminder], dry_run: bool
) -> None:
    from gridpact.community.billing.mail import list_paper_members
    from gridpact.community.mail.server import address_of
    from gridpact.community.payments.balances import booked_until
    from gridpact.community.views.books.letters import name_reminder
    from gridpact.community.views.payments.reminders import path_of
    from gridpact.core.text.translation import Translator

    until, on_paper = booked_until(office), list_paper_members(office)
    latest = f"The latest matched bank entry is from {until}."
    typer.echo(latest if until else "! No bank entry is matched yet.")
    for reminder in letters:
        member = records.parties[reminder.member]
        amount = Translator("en").format_cents(reminder.cents, office.settings.currency)
        numbers = ", ".join(item.number for item in reminder.items)
        file = "" if dry_run else f": {path_of(office, reminder)}"
        note = "" if address_of(member) else " (no e-mail address)"
        note = " (chose paper)" if reminder.member in on_paper else note
        title = name_reminder(reminder.level)
        typer.echo(f"{title} for {member.name}{note}, {amount} for {numbers}{file}")
    if not letters:
        typer.echo("No reminders are due.")
