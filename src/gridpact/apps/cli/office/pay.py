"""`community pay`: SEPA files for the bank, and the booking of its statements."""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase, open_office
from gridpact.apps.cli.office.runner import Runner, Strict
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.apps.cli.office.pay_report import Printer
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office

Output = tuple[dict[str, object], list[str]]
"""The result of an action, as JSON and as lines of text."""


def _answer(text: str) -> Any:
    """Declare an option that tells the parser how to read an ambiguous bank statement."""
    return typer.Option(help=text, rich_help_panel="If a statement is ambiguous")


def pay(
    command: typer.Context,
    folder: Folder,
    files: Annotated[
        list[Path] | None, typer.Argument(help="Bank statements: CAMT, MT940, CSV, XLSX or ZIP.")
    ] = None,
    meant: Annotated[
        list[str] | None,
        typer.Option(
            "--for",
            metavar="ID=INVOICE",
            help="Assign a bank entry to an invoice, or reassign it. ID= is optional.",
        ),
    ] = None,
    ignored: Annotated[
        list[str] | None,
        typer.Option(
            "--ignore",
            metavar="ID",
            help="Mark a bank entry as paying no invoice; ID is like E17 or july.csv:7.",
        ),
    ] = None,
    duplicates: Annotated[
        list[str] | None,
        typer.Option(
            "--duplicate", metavar="ID", help="Mark a bank entry as a duplicate of an earlier one."
        ),
    ] = None,
    undone: Annotated[
        list[str] | None,
        typer.Option("--undo", metavar="ID", help="Reverse a booking or a write-off."),
    ] = None,
    refunds: Annotated[
        list[str] | None,
        typer.Option(
            "--refund", metavar="INVOICE", help="Release an overpayment or a held payout."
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
        typer.Option("--not-at-bank", help="Withdraw a SEPA file that was lost or rejected."),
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
    direction: Annotated[
        str | None, _answer("Direction of amounts that have no sign: in or out.")
    ] = None,
    debit_mark: Annotated[
        str | None, _answer("Word with which the statement marks debits.")
    ] = None,
    date_order: Annotated[
        str | None, _answer("Order of dates like 03/04/26: dmy, mdy or ymd.")
    ] = None,
    decimal_mark: Annotated[
        str | None, _answer("Decimal mark in amounts like 1.250: comma or point.")
    ] = None,
    fees: Annotated[
        str | None, _answer("Whether fees are included in the amount or separate.")
    ] = None,
    account: Annotated[str | None, _answer("IBAN of another account of the community.")] = None,
    passphrase_file: Passphrase = None,
) -> None:
    """Book bank statements or, without any, write SEPA files for direct debits and payouts.

    Example: `gridpact community pay sonnfeld statement.xml`
    """
    from gridpact.apps.cli.office import pay_report as output
    from gridpact.community.actions import payments

    books = bool(files or meant or ignored or duplicates)
    steps = books, undone, refunds, waived, reason, missing, unexecuted, list_open, list_all
    if sum(map(bool, steps)) > 1:
        text = (
            "Give either a statement or a decision, or one of --undo, --refund, --write-off, "
            "--reason, --not-at-bank, --not-executed, --unmatched and --list."
        )
        raise InputError([Problem("pay", text)])
    data: dict[str, object]
    if list_all or list_open:
        data, lines = _list_entries(open_office(folder), only_unmatched=list_open)
    else:
        runner = Runner(command, folder, passphrase_file, quiet=as_json, strict=strict)
        office = runner.office
        if books:
            references, paid = _split_assignments(meant or ())
            answers = {
                "direction": direction,
                "debit_mark": debit_mark,
                "date_order": date_order,
                "decimal_mark": decimal_mark,
                "fees": fees,
                "account": account,
            }
            decisions = paid, ignored or (), duplicates or (), references
            report = runner.run(payments.BookPayments(files or (), *decisions, answers)).result
            printer, data = _make_printer(office), output.encode_report(report)
            lines = [*printer.format_refunds(office)]
            lines += printer.format_report(report)
        elif undone:
            entries = runner.run(payments.UndoBookings(undone)).result
            data, lines = _report_entries(office, entries, "undone: ", "Nothing was left to undo.")
        elif waived:
            entries = runner.run(payments.WriteOff(waived)).result
            data, lines = _report_entries(office, entries, "", "Nothing is open to write off.")
        elif refunds:
            items = runner.run(payments.ConfirmRefunds(refunds)).result
            data = {"refunds": [output.encode_item(item) for item in items]}
            lines = [*_make_printer(office).format_confirmations(items)]
        elif reason:
            data, lines = _enter_reason(runner, reason)
        elif missing:
            data, lines = _withdraw_file(runner, missing.name)
        elif unexecuted:
            data, lines = _mark_not_executed(runner, unexecuted)
        else:
            data, lines = _create_files(runner)
        data["findings"] = runner.encode_findings()
    if as_json:
        print_json(data)
    else:
        typer.echo("\n".join(lines))


def _list_entries(office: Office, *, only_unmatched: bool) -> Output:
    from gridpact.apps.cli.office.pay_report import encode_question
    from gridpact.community.actions.bookings import list_unmatched
    from gridpact.community.views.money import entries_of

    if not only_unmatched:
        entries = list(entries_of(office).values())
        return _report_entries(office, entries, "", "No statement has been read yet.")
    questions = list_unmatched(office)
    lines = [*_make_printer(office).format_questions(questions)] or ["No entry is unmatched."]
    return {"unmatched": [encode_question(question) for question in questions]}, lines


def _split_assignments(values: Iterable[str]) -> tuple[list[str], dict[str, str]]:
    """Split the values of `--for` into bare payment references and references by bank entry."""
    references: list[str] = []
    by_entry: dict[str, list[str]] = defaultdict(list)
    for value in values:
        entry, _, reference = value.rpartition("=")
        (by_entry[entry] if entry else references).append(reference)
    return references, {entry: ",".join(names) for entry, names in by_entry.items()}


def _make_printer(office: Office) -> Printer:
    from gridpact.apps.cli.office.pay_report import Printer
    from gridpact.community.office import command_line
    from gridpact.community.views.money import account_items

    again = command_line("pay", office.folder)
    return Printer(account_items(office), office.settings.currency, again)


def _report_entries(office: Office, entries: Sequence[Entry], prefix: str, if_empty: str) -> Output:
    from gridpact.apps.cli.office.pay_report import encode_entry

    printer = _make_printer(office)
    lines = [prefix + printer.format_entry(entry) for entry in entries]
    return {"entries": [encode_entry(entry) for entry in entries]}, lines or [if_empty]


def _create_files(runner: Runner) -> Output:
    """Write SEPA files for direct debits and payouts; report them and any omitted payments."""
    from gridpact.community.actions.payments import CreateBankFiles
    from gridpact.community.views.money import unconfirmed_refunds

    written, left_out = runner.run(CreateBankFiles()).result
    refunds = unconfirmed_refunds(runner.office)
    lines = [*_make_printer(runner.office).format_refunds(runner.office)]
    counts = (item.values["count"] for item in runner.findings if item.code == "unmatched_entries")
    lines += [f"send to the bank: {path}: {summary}" for path, summary in written.items()]
    if not written:
        lines.append(
            "no file was written" if left_out or refunds else "nothing to collect or to pay"
        )
    data: dict[str, object] = {
        "files": [{"path": str(path), "summary": summary} for path, summary in written.items()],
        "left_out": [str(problem) for problem in left_out],
        "unconfirmed_refunds": [
            {"reference": name, "cents": cents} for name, cents in refunds.items()
        ],
        "unmatched_count": next(counts, 0),
    }
    return data, lines


def _enter_reason(runner: Runner, value: str) -> Output:
    from gridpact.community.actions.returns import EnterReturnReason

    entry, _, code = value.partition("=")
    summary = str(runner.run(EnterReturnReason(entry, code)).summary)
    return {"summary": summary}, [summary]


def _withdraw_file(runner: Runner, file: str) -> Output:
    """Withdraw a file that the bank did not execute, and name the next step."""
    from gridpact.community.actions.payments import WithdrawBankFile
    from gridpact.community.office import command_line

    office, (payments, outdated) = runner.office, runner.run(WithdrawBankFile(file)).result
    again = command_line("pay", office.folder)
    lines = [
        f"withdrawn: {file}: {payments}",
        f"Do not send this file. `{again}` writes a new one, with new ids.",
        *_describe_outdated(office, outdated),
    ]
    numbers = [number for number, _ in outdated]
    return {"withdrawn": file, "summary": payments, "outdated_documents": numbers}, lines


def _mark_not_executed(runner: Runner, value: str) -> Output:
    from gridpact.community.actions.unexecuted import MarkNotExecuted

    invoice, _, file = value.partition("=")
    outcome = runner.run(MarkNotExecuted(invoice, Path(file).name))
    summary, numbers = str(outcome.summary), [number for number, _ in outcome.result]
    lines = [summary, *_describe_outdated(runner.office, outcome.result)]
    return {"summary": summary, "outdated_documents": numbers}, lines


def _describe_outdated(office: Office, documents: Iterable[tuple[str, str]]) -> Iterator[str]:
    from gridpact.community.office import command_line

    for number, period in documents:
        yield f"! {number} still announces this payment. To correct it, run"
        yield f"  {command_line('cancel', office.folder, number)}"
        yield f"  {command_line('close', office.folder, period)}"
