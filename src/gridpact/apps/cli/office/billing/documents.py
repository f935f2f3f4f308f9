"""`community close` and `cancel`: issuing and cancelling documents."""

from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.billing.trial import encode_trial, print_trial
from gridpact.apps.cli.office.commands import (
    DRY_RUN,
    DryRun,
    Folder,
    Passphrase,
)
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner, Strict, pass_runner
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem

_DRAFT_KINDS = {
    "invoice": "invoice",
    "self_billed": "credit note",
    "penalties": "statement of penalties",
}


def close(
    command: typer.Context,
    folder: Folder,
    period: Annotated[str, typer.Argument(help="Billing period, such as 2026-11.")],
    day: Annotated[
        datetime | None,
        typer.Option("--date", formats=["%Y-%m-%d"], help="Date of the documents. Default: today."),
    ] = None,
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    compare: Annotated[
        Path | None,
        typer.Option(
            metavar="TABLE",
            help="With --dry-run: compare each member's total with another program's table. "
            "The period may lie before the first billed day.",
        ),
    ] = None,
    strict: Strict = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Close a billing period, and issue its invoices and credit notes as numbered PDFs.

    Run it again to replace cancelled documents or to write missing files.

    Example: `gridpact community close sonnfeld 2026-11`
    """
    from gridpact.community.actions.billing.documents import ClosePeriod
    from gridpact.community.actions.readings.imports.checks import recall_doubts
    from gridpact.community.actions.types import Plan
    from gridpact.community.views.billing.trial import assume_billed, compare_totals
    from gridpact.core.text.amounts import counted

    if compare and not dry_run:
        raise InputError([Problem("--compare", "A comparison issues nothing. Add --dry-run.")])
    output = JsonOutput(command, as_json)
    runner = Runner(command, folder, passphrase_file, strict=strict, accept=accept)
    office, action = runner.office, ClosePeriod(period, day and day.date())
    office = assume_billed(office, period) if compare else office
    # A dry run must not even complete an interrupted command.
    plan = action.plan(office, runner.session.today) if dry_run else runner.plan(action)
    runner.report(plan.findings)
    if plan.preview:
        runner.report(recall_doubts(office, period))
    if dry_run:
        drafts = [
            {
                "number": item.number,
                "member": bill.member,
                "owed_cents": item.sign * item.owed_cents,
            }
            for bill in plan.preview
            for item in bill.documents
        ]
        results: dict[str, object] = {"drafts": drafts}
        if compare:
            trial = compare_totals(office, period, plan.preview, compare)
            print_trial(trial, office.settings.currency)
            runner.report([trial.verdict])
            plan = Plan(plan.preview, [*plan.findings, trial.verdict])
            results["comparison"] = encode_trial(trial)
        else:
            for document in (document for bill in plan.preview for document in bill.documents):
                kind = _DRAFT_KINDS[document.purpose]
                amount = f"{document.total_cents / 100:,.2f} {office.settings.currency}"
                typer.echo(f"{document.number}: {kind} for {document.member.name}, {amount}")
        runner.check_strict(plan)
        typer.echo(DRY_RUN)
        output.print(dry_run=True, period=period, **results, findings=runner.encode_findings())
        return
    outcome = runner.apply(action, plan)
    runner.report(outcome.findings)
    pages, new = outcome.result
    where = f" in {pages[0].parent}" if pages else ""
    listed = f"; new: {', '.join(new) or 'none'}" if len(new) < len(pages) else ""
    typer.echo(f"{counted(len(pages), 'document')}{where}{listed}")
    if not pages and period in office.issued_periods():
        typer.echo(f"{period} is closed; later changes to its days go on the next documents")
    codes = ("marked_values", "energy_without_contract")
    output.print_documents(
        office,
        {page.stem for page in pages},
        period=period,
        files=pages,
        new=new,
        quality=[str(item) for code in codes for item in plan.findings if item.code == code],
        findings=runner.encode_findings(),
    )


@pass_runner("passphrase_file", "strict", "as_json")
def cancel(
    runner: Runner,
    number: Annotated[str, typer.Argument(help="Number of an invoice or a credit note.")],
) -> None:
    """Cancel an invoice or credit note with a numbered cancellation that reverses its amount.

    Example: `gridpact community cancel sonnfeld 2026-0017`
    """
    from gridpact.community.actions.billing.documents import CancelDocument
    from gridpact.community.office import command_line

    page, period = runner.run(CancelDocument(number)).result
    typer.echo(f"{number} is cancelled by {page}")
    again = command_line("close", runner.office.folder, period)
    typer.echo(f"correct the data, then `{again}` issues a replacement")
    numbers, findings = {number, page.stem}, runner.encode_findings()
    runner.output.print_documents(
        runner.office, numbers, period=period, file=page, findings=findings
    )
