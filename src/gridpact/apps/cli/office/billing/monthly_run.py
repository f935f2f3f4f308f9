"""`community run`: a period's invoices, e-mails, SEPA files and backup in one step."""

from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import DRY_RUN, DryRun
from gridpact.apps.cli.office.runner import PasswordFile, Runner, pass_runner, read_mail_password


@pass_runner("passphrase_file", "strict", "as_json")
def run(
    runner: Runner,
    period: Annotated[str, typer.Argument(help="Billing period, such as 2026-11.")],
    password_file: PasswordFile = None,
    dry_run: DryRun = False,
) -> None:
    """Approve the monthly run: issue and send a period's documents, write SEPA files, back up.

    Run it again to continue after a crash or a mail server's temporary error. It fails with
    status 1 if a step has failed or waits for a confirmation.

    Example: `gridpact community run sonnfeld 2026-11 --password-file mail.txt`
    """
    from gridpact.community.actions.monthly_run.approval import ApproveRun, ContinueRun
    from gridpact.community.billing.run_log import read_runs
    from gridpact.community.payments.balances import FOLDER, batches_of
    from gridpact.core.text.amounts import counted

    runner.session.read_mail_password = lambda: read_mail_password(password_file)
    office = runner.office
    stored = read_runs(office.folder).get(period)
    pending = stored.pending if stored else ()
    if dry_run:
        drafts = []
        if pending:
            typer.echo(f"{period} is approved; steps left: {', '.join(pending)}")
        else:
            plan = ApproveRun(period).plan(office, runner.session.today)
            runner.report(plan.findings)
            runner.check_strict(plan)
            drafts = [
                {
                    "number": item.number,
                    "member": bill.member,
                    "owed_cents": item.sign * item.owed_cents,
                }
                for bill in plan.preview.closing.preview
                for item in bill.documents
            ]
            typer.echo(f"{counted(len(drafts), 'document')} to issue; `close --dry-run` lists them")
        typer.echo(DRY_RUN)
        findings = runner.encode_findings()
        runner.output.print(
            dry_run=True, period=period, drafts=drafts, pending=pending, findings=findings
        )
        return
    before = {batch.file for batch in batches_of(office)}
    outcome = runner.run(ContinueRun(period)) if pending else runner.run(ApproveRun(period))
    state, undone = outcome.result
    names = dict.fromkeys(batch.file for batch in batches_of(office) if batch.file not in before)
    # A file that is held back does not have its final name yet.
    files = [path for name in names if (path := office.folder / FOLDER / name).exists()]
    held = len(names) - len(files)
    typer.echo(f"{counted(len(state.numbers), 'document')} of {period}")
    for path in files:
        typer.echo(f"for the bank: {path}")
    typer.echo(f"unfinished steps: {', '.join(undone)}" if undone else str(outcome.summary))
    runner.output.print_documents(
        office,
        state.numbers,
        dry_run=False,
        period=period,
        bank_files=files,
        undone=undone,
        pending=state.pending,
        findings=runner.encode_findings(),
    )
    failed = {"files_wait", "mail_deferred", "mail_rejected", "mail_unconfirmed"}
    if held or any(item.level == "stop" or item.code in failed for item in outcome.findings):
        raise typer.Exit(1)
