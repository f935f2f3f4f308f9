"""The hidden `pay` of version 0.2, whose options choose one of the `community bank` commands."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase
from gridpact.apps.cli.office.payments import bank
from gridpact.apps.cli.office.runner import Accept, Strict
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem


def pay(
    command: typer.Context,
    folder: Folder,
    files: Annotated[
        list[Path] | None, typer.Argument(help="Bank statements: CAMT, MT940, CSV, XLSX or ZIP.")
    ] = None,
    meant: bank.Assignments = None,
    ignored: bank.Ignored = None,
    duplicates: bank.Duplicates = None,
    undone: Annotated[
        list[str] | None,
        typer.Option("--undo", metavar="ID", help="Reverse a booking or a write-off."),
    ] = None,
    refunds: Annotated[
        list[str] | None,
        typer.Option(
            "--refund", metavar="INVOICE", help="Refund an overpayment, or allow a held payout."
        ),
    ] = None,
    waived: Annotated[
        list[str] | None,
        typer.Option(
            "--write-off", metavar="INVOICE", help="Write off what is open, with its VAT."
        ),
    ] = None,
    reason: Annotated[
        str | None,
        typer.Option(
            "--reason",
            metavar="ID=CODE",
            help="Enter the reason of a returned direct debit that has none, such as E17=AM04.",
        ),
    ] = None,
    missing: Annotated[
        Path | None,
        typer.Option("--not-at-bank", help="Withdraw a bank file that was lost or rejected."),
    ] = None,
    unexecuted: Annotated[
        str | None,
        typer.Option(
            "--not-executed",
            metavar="INVOICE[=FILE]",
            help="Open the amount of a debit or payout again that the bank left out of a file.",
        ),
    ] = None,
    list_open: Annotated[
        bool, typer.Option("--unmatched", help="List the entries that wait for a decision.")
    ] = False,
    list_all: Annotated[bool, typer.Option("--list", help="List all bank entries.")] = False,
    strict: Strict = False,
    as_json: Json = False,
    direction: bank.Direction = None,
    debit_mark: bank.DebitMark = None,
    date_order: bank.DateOrder = None,
    decimal_mark: bank.DecimalMark = None,
    fees: bank.Fees = None,
    account: bank.OtherAccount = None,
    columns: bank.Columns = None,
    passphrase_file: Passphrase = None,
    accept: Accept = None,
) -> None:
    """Book bank statements or, without any, write SEPA files for direct debits and payouts.

    Each of these actions has its own name in `gridpact community bank`.
    """
    books = bool(files or meant or ignored or duplicates)
    steps = books, undone, refunds, waived, reason, missing, unexecuted, list_open, list_all
    if sum(map(bool, steps)) > 1:
        text = (
            "Give either a statement or a decision, or one of --undo, --refund, --write-off, "
            "--reason, --not-at-bank, --not-executed, --unmatched and --list."
        )
        raise InputError([Problem("pay", text)])
    common = strict, as_json, passphrase_file, accept
    if list_all or list_open:
        bank.list_(folder, list_open, as_json)
    elif books:
        decisions = meant, ignored, duplicates
        answers = direction, debit_mark, date_order, decimal_mark, fees, account
        bank.import_(
            command,
            folder,
            files or [],
            *decisions,
            strict,
            as_json,
            *answers,
            columns=columns,
            passphrase_file=passphrase_file,
            accept=accept,
        )
    elif undone:
        bank.undo(command, folder, undone, *common)
    elif waived:
        bank.write_off(command, folder, waived, *common)
    elif refunds:
        bank.refund(command, folder, refunds, *common)
    elif reason:
        bank.return_reason(command, folder, reason, *common)
    elif missing:
        bank.withdraw(command, folder, missing, *common)
    elif unexecuted:
        bank.not_executed(command, folder, unexecuted, *common)
    else:
        bank.sepa(command, folder, *common)
