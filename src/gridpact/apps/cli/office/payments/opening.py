"""`community opening`: the balances of members, bank accounts and cash on a day."""

from datetime import datetime
from pathlib import Path
from typing import Annotated, Literal

import typer

from gridpact.apps.cli.office.runner import Runner, pass_runner
from gridpact.apps.cli.output import file_bytes, print_json
from gridpact.core.files import TEXT_BYTES_MAX

_SHARE_VERBS = {"new": "subscribes", "earlier": "has paid in", "repaid": "is repaid"}


@pass_runner("as_json", "passphrase_file", quiet=True)
def opening(
    runner: Runner,
    table: Annotated[
        Path,
        typer.Argument(
            exists=True,
            dir_okay=False,
            help="Lines like 'Ada Moser;12.50', 'Bank account;500.00' or 'Cash;20'. "
            "A member owes a positive amount.",
        ),
    ],
    day: Annotated[
        datetime, typer.Option("--date", formats=["%Y-%m-%d"], help="Date of the balances.")
    ],
    shares: Annotated[
        Literal["new", "earlier", "repaid"] | None,
        typer.Option(
            help="The amounts are members' totals of cooperative shares: new ones to collect, "
            "earlier ones that are paid, or those to repay."
        ),
    ] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only list the balances.")] = False,
) -> None:
    """Enter or correct members' opening balances or shares, or the balance of bank or cash.

    The balance of bank or cash is that at the end of the day. An empty amount removes it.

    Example: `gridpact community opening sonnfeld balances.csv --date 2026-12-31`
    """
    from gridpact.community.actions.books.account_balances import (
        SetAccountBalances,
        split_account_lines,
    )
    from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
    from gridpact.community.actions.payments.shares import SetShares
    from gridpact.energy.tables.dialect import decode_text

    text = decode_text(file_bytes(table, TEXT_BYTES_MAX), table.name)
    accounts, text = ({}, text) if shares else split_account_lines(runner.office, text)
    of_accounts = SetAccountBalances(accounts, day.date())
    of_members = SetOpeningBalances(text, day.date())
    if shares:
        of_members = SetShares(text, day.date(), shares)
    # Planned first, so that an error in any line changes nothing.
    account_plan = runner.plan(of_accounts) if accounts else None
    balances, summaries = [], []
    if text.strip() or not accounts:
        if dry_run:
            plan = of_members.plan(runner.office, runner.session.today)
            runner.report(plan.findings)
            balances = plan.preview
        else:
            outcome = runner.run(of_members)
            balances, summaries = outcome.result, [outcome.summary]
    if account_plan and not dry_run:
        summaries.append(runner.apply(of_accounts, account_plan).summary)
    if runner.quiet:
        rows, findings = [item._asdict() for item in balances], runner.encode_findings()
        print_json({"opening_balances": rows, "findings": findings, "accounts": accounts})
        return
    currency = runner.office.settings.currency
    for number, real_cents in accounts.items():
        amount = "no balance" if real_cents is None else f"{real_cents / 100:,.2f} {currency}"
        typer.echo(f"{'Cash' if number == 'cash' else number or 'Bank account'} has {amount}")
    for _, name, old_cents, cents in balances:
        amount = f"{abs(cents) / 100:,.2f} {currency}"
        before = f" (was {old_cents / 100:,.2f})" if old_cents not in (0, cents) else ""
        verb = _SHARE_VERBS[shares] if shares else "gets" if cents < 0 else "owes"
        typer.echo(f"{name} {verb} {amount}{before}")
    typer.echo("\n".join(map(str, summaries)) or "Nothing was changed.")
