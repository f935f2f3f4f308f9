"""`community send`: documents to members, by e-mail."""

from collections import defaultdict
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import DryRun
from gridpact.apps.cli.office.runner import PasswordFile, Runner, pass_runner, read_mail_password


@pass_runner("strict", "as_json")
def send(
    runner: Runner,
    period: Annotated[str, typer.Argument(help="Billing period, such as 2026-11.")],
    again: Annotated[
        list[str] | None, typer.Option(help="Number of a document to send again. Repeatable.")
    ] = None,
    password_file: PasswordFile = None,
    dry_run: DryRun = False,
) -> None:
    """E-mail a period's invoices and credit notes, and list those that must be printed.

    Each document is sent only once, unless you name it with --again.

    Example: `gridpact community send sonnfeld 2026-11 --password-file mail.txt`
    """
    from gridpact.community.actions.billing.documents import SendDocuments
    from gridpact.community.office import SETTINGS
    from gridpact.core.text.amounts import counted

    action = SendDocuments(period, again or ())
    runner.session.read_mail_password = lambda: read_mail_password(password_file)
    plan = runner.plan(action)
    runner.report(plan.findings)
    mailed, failures = plan.preview, defaultdict(list)
    if dry_run:
        for letter in mailed:
            typer.echo(f"would go to {letter.name}, {letter.address}: {letter.numbers}")
        runner.check_strict(plan)
        runner.output.print(dry_run=True, sent=[], findings=runner.encode_findings())
        return
    outcome = runner.apply(action, plan)
    for letter, rejection in outcome.result:
        if rejection:
            failures[str(rejection)].append(letter)
        else:
            typer.echo(f"sent to {letter.name}: {letter.numbers}")
    for error, failed in failures.items():
        if len(failed) == len(mailed) > 1:
            typer.echo(f"! not sent to anybody (see [mail] in {SETTINGS}): {error}")
        else:
            names = ", ".join(letter.name for letter in failed)
            numbers = ", ".join(letter.numbers for letter in failed)
            typer.echo(f"! not sent to {names} ({numbers}): {error}")
    typer.echo(f"{counted(len(mailed) - sum(map(len, failures.values())), 'message')} sent")
    accepted = (letter for letter, rejection in outcome.result if not rejection)
    runner.output.print(
        dry_run=False,
        sent=[document.number for letter in accepted for document in letter.documents],
        findings=[finding.to_json() for finding in (*plan.findings, *outcome.findings)],
    )
    if failures:
        raise typer.Exit(1)
