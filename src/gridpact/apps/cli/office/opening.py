"""`community opening`: the balances that members bring from another program."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase
from gridpact.apps.cli.office.runner import Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json


def opening(
    command: typer.Context,
    folder: Folder,
    table: Annotated[
        Path,
        typer.Argument(
            exists=True,
            dir_okay=False,
            help="Lines like 'Ada Moser;12.50'. The member owes a positive amount.",
        ),
    ],
    day: Annotated[
        datetime, typer.Option("--date", formats=["%Y-%m-%d"], help="Date of the balances.")
    ],
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only list the balances.")] = False,
    as_json: Json = False,
    passphrase_file: Passphrase = None,
) -> None:
    """Enter or correct the balances that members bring from another program.

    Example: `gridpact community opening sonnfeld balances.csv --date 2026-12-31`
    """
    from gridpact.community.actions.opening_balances import SetOpeningBalances
    from gridpact.energy.tables.dialect import decode_text

    runner = Runner(command, folder, passphrase_file, quiet=as_json)
    action = SetOpeningBalances(decode_text(table.read_bytes()), day.date())
    if dry_run:
        plan = action.plan(runner.office, runner.session.today)
        runner.report(plan.findings)
        balances, summary = plan.preview, "Nothing was changed."
    else:
        outcome = runner.run(action)
        balances, summary = outcome.result, str(outcome.summary)
    if as_json:
        rows = [item._asdict() for item in balances]
        print_json({"opening_balances": rows, "findings": runner.encode_findings()})
        return
    for _, name, old_cents, cents in balances:
        amount = f"{abs(cents) / 100:,.2f} {runner.office.settings.currency}"
        before = f" (was {old_cents / 100:,.2f})" if old_cents not in (0, cents) else ""
        typer.echo(f"{name} {'gets' if cents < 0 else 'owes'} {amount}{before}")
    typer.echo(summary)
