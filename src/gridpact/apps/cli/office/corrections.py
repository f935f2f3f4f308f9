"""`community correct`, `row` and `lock`: changes to invoiced periods."""

import re
from decimal import Decimal
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import DRY_RUN, DryRun, Folder, open_office
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner, pass_runner
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem

row = typer.Typer(
    name="row", no_args_is_help=True, help="Add rows to members' next invoices or credit notes."
)


@pass_runner("passphrase_file", "strict", "as_json")
def correct(
    runner: Runner,
    period: Annotated[str, typer.Argument(help="Billing period, such as 2026-11.")],
    facts: Annotated[
        list[str] | None,
        typer.Argument(
            help="prices, fees, vat, or another name from the list of differences, which is "
            "printed without any."
        ),
    ] = None,
    dry_run: DryRun = False,
) -> None:
    """Apply the present prices, fees or VAT status to one period that is settled or invoiced.

    The next documents bill the difference, so it needs no `row add`. `answer` does this for all
    periods at once, and this command also for one that was left as invoiced.

    Example: `gridpact community correct sonnfeld 2026-11 prices --dry-run`
    """
    from gridpact.community.actions.corrections.past_periods import CorrectPeriod
    from gridpact.community.office import command_line
    from gridpact.community.views.corrections.pending import list_differences

    action, plan = CorrectPeriod(period, facts or []), None
    if facts:  # A dry run must not even complete an interrupted command.
        plan = action.plan(runner.office, runner.session.today) if dry_run else runner.plan(action)
    differences = (
        plan.preview.differences[period] if plan else list_differences(runner.office, period)
    )
    for item in differences:
        typer.echo(f"{item.subject}: {item.billed} before, {item.present} now")
        if not plan:
            line = command_line("correct", runner.office.folder, period, item.fact, "--dry-run")
            typer.echo(f"  {line}")
    if plan:
        runner.report(plan.findings)
        runner.check_strict(plan)
        typer.echo(DRY_RUN if dry_run else str(runner.apply(action, plan).summary))
    elif not differences:
        typer.echo(f"No setting differs from those of {period}.")
    runner.output.print(
        period=period,
        dry_run=dry_run or not facts,
        differences=[
            {"fact": d.fact, "subject": str(d.subject), "billed": d.billed, "present": d.present}
            for d in differences
        ],
        findings=runner.encode_findings(),
    )


def parse_cents(amount: str) -> int:
    """Return the value of `--amount` in cents, or raise InputError."""
    # Three decimals are rejected, because 1.250 can also mean 1250.
    if not re.fullmatch(r"-?[0-9]{1,9}([.,][0-9]{1,2})?", amount):
        message = f"{amount!r} is not an amount. Write it like 12.50 or -3."
        raise InputError([Problem("--amount", message)])
    return int(Decimal(amount.replace(",", ".")).scaleb(2))


@row.command()
def add(
    command: typer.Context,
    folder: Folder,
    member: Annotated[str, typer.Argument(help="Member's name, number or id.")],
    text: Annotated[str, typer.Argument(help="The reason, which the member reads.")],
    amount: Annotated[
        str, typer.Option(help="Amount before VAT. A negative one lowers the document's total.")
    ],
    period: Annotated[
        str, typer.Option(help="Invoiced period whose dates and VAT the row gets.")
    ] = "",
    credit_note: Annotated[
        bool, typer.Option("--credit-note", help="Add it to the credit note for feed-in.")
    ] = False,
    no_vat: Annotated[
        bool, typer.Option("--no-vat", help="The amount is not payment for a supply.")
    ] = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Add a row to a member's next invoice, such as a bank's fee or a refund.

    Example: `gridpact community row add sonnfeld "Ada Moser" "Returned debit" --amount 3.50`
    """
    from gridpact.community.actions.corrections.manual_rows import AddManualRow

    cents = parse_cents(amount)
    output, runner = JsonOutput(command, as_json), Runner(command, folder, accept=accept)
    outcome = runner.run(AddManualRow(member, cents, text, period, credit_note, not no_vat))
    typer.echo(str(outcome.summary))
    output.print(id=outcome.result, findings=runner.encode_findings())


@row.command(name="list")
def list_(command: typer.Context, folder: Folder, as_json: Json = False) -> None:
    """List the manual rows and the corrections of fees and VAT that wait for a document.

    Example: `gridpact community row list sonnfeld`
    """
    from gridpact.community.views.corrections.pending import list_waiting_rows

    output, office = JsonOutput(command, as_json), open_office(folder)
    rows = list_waiting_rows(office)
    for item in rows:
        kind = "invoice" if item.kind == "invoice" else "credit note"
        details = ", ".join(filter(None, (kind, item.period, f"row {item.id}" if item.id else "")))
        amount = f"{item.net_cents / 100:,.2f} {office.settings.currency}"
        typer.echo(f"{item.name}: {item.text}, {amount} ({details})")
    if not rows:
        typer.echo("No row is waiting.")
    output.print(rows=[item._asdict() for item in rows])


@row.command()
@pass_runner("as_json")
def withdraw(
    runner: Runner, number: Annotated[int, typer.Argument(help="Number of the row in `row list`.")]
) -> None:
    """Delete a manual row that is not invoiced yet.

    Example: `gridpact community row withdraw sonnfeld 3`
    """
    from gridpact.community.actions.corrections.manual_rows import WithdrawManualRow

    typer.echo(str(runner.run(WithdrawManualRow(number)).summary))
    runner.output.print(id=number, findings=runner.encode_findings())


@pass_runner("strict", "as_json")
def lock(
    runner: Runner,
    year: Annotated[int, typer.Argument(help="A finished year.")],
    undo: Annotated[bool, typer.Option("--undo", help="Unlock it, and all later years.")] = False,
) -> None:
    """Lock a finished year and all earlier ones, so that their books take no more entries.

    Example: `gridpact community lock sonnfeld 2026`
    """
    from gridpact.community.actions.corrections.past_periods import LockYear

    typer.echo(str(runner.run(LockYear(year, not undo)).summary))
    runner.output.print(year=year, is_locked=not undo, findings=runner.encode_findings())
