"""`community bank`: SEPA files for the bank, and the booking of its statements."""

from collections import defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.office.runner import Runner, pass_runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.apps.cli.office.payments.pay_report import Printer
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office

Output = tuple[dict[str, object], list[str]]
"""The result of an action, as JSON and as lines of text."""


def _answer(text: str) -> Any:
    """Declare an option that tells the parser how to read an ambiguous bank statement."""
    return typer.Option(help=text, rich_help_panel="If a statement is ambiguous")


Assignments = Annotated[
    list[str] | None,
    typer.Option(
        "--for",
        metavar="ID=INVOICE",
        help="Assign a bank entry to an invoice, or reassign it. ID= is optional.",
    ),
]
Ignored = Annotated[
    list[str] | None,
    typer.Option(
        "--ignore",
        metavar="ID",
        help="Mark a bank entry as paying no invoice; ID is like E17 or july.csv:7.",
    ),
]
Duplicates = Annotated[
    list[str] | None,
    typer.Option(
        "--duplicate", metavar="ID", help="Mark a bank entry as a duplicate of an earlier one."
    ),
]
Direction = Annotated[str | None, _answer("Direction of amounts that have no sign: in or out.")]
DebitMark = Annotated[str | None, _answer("Word with which the statement marks debits.")]
DateOrder = Annotated[str | None, _answer("Order of dates like 03/04/26: dmy, mdy or ymd.")]
DecimalMark = Annotated[str | None, _answer("Decimal mark in amounts like 1.250: comma or point.")]
Fees = Annotated[str | None, _answer("Whether fees are included in the amount or separate.")]
OtherAccount = Annotated[str | None, _answer("IBAN of another account of the community.")]
Columns = Annotated[
    list[str] | None,
    typer.Option(
        "--column",
        metavar="NAME=ROLE",
        help="Role of a column: date, amount, debit, credit or balance. It is remembered.",
        rich_help_panel="If a statement is ambiguous",
    ),
]
EntryIds = Annotated[list[str], typer.Argument(metavar="ID", help="Bank entries, such as E17.")]
Invoices = Annotated[
    list[str], typer.Argument(metavar="INVOICE", help="Numbers of invoices or credit notes.")
]


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def sepa(runner: Runner) -> None:
    """Write the files with the direct debits and payouts that are due, to send to the bank.

    They are SEPA files in euros, or payout files in francs for a Swiss community.

    Example: `gridpact community bank sepa sonnfeld`
    """
    _report(runner, _create_files(runner))


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def import_(
    runner: Runner,
    files: Annotated[
        list[Path], typer.Argument(help="Bank statements: CAMT, MT940, CSV, XLSX or ZIP.")
    ],
    meant: Assignments = None,
    ignored: Ignored = None,
    duplicates: Duplicates = None,
    direction: Direction = None,
    debit_mark: DebitMark = None,
    date_order: DateOrder = None,
    decimal_mark: DecimalMark = None,
    fees: Fees = None,
    account: OtherAccount = None,
    columns: Columns = None,
) -> None:
    """Book bank statements: match their entries to invoices, and list those that need a decision.

    Example: `gridpact community bank import sonnfeld statement.xml`
    """
    answers = {
        "direction": direction,
        "debit_mark": debit_mark,
        "date_order": date_order,
        "decimal_mark": decimal_mark,
        "fees": fees,
        "account": account,
        "columns": "\n".join(columns or ()) or None,
    }
    _book(runner, files, meant or (), ignored or (), duplicates or (), answers)


def list_(
    folder: Folder,
    unmatched: Annotated[
        bool, typer.Option("--unmatched", help="List only the entries that wait for a decision.")
    ] = False,
    as_json: Json = False,
) -> None:
    """List the entries of the imported bank statements, with their ids and what they paid.

    Example: `gridpact community bank list sonnfeld --unmatched`
    """
    _print(_list_entries(open_office(folder), only_unmatched=unmatched), as_json)


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def assign(
    runner: Runner,
    assignments: Annotated[
        list[str],
        typer.Argument(
            metavar="ID=INVOICE", help="Bank entries, each with the invoice that it pays."
        ),
    ],
) -> None:
    """Assign a bank entry to an invoice, or reassign it.

    With a member's name or number instead of an invoice, the entry is a payment on account.

    Example: `gridpact community bank assign sonnfeld E17=2026-0004`
    """
    _book(runner, meant=assignments)


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def ignore(runner: Runner, entries: EntryIds) -> None:
    """Mark a bank entry as paying no invoice.

    Example: `gridpact community bank ignore sonnfeld E17`
    """
    _book(runner, ignored=entries)


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def duplicate(runner: Runner, entries: EntryIds) -> None:
    """Mark a bank entry as a duplicate of an earlier one, so that its money counts once.

    Example: `gridpact community bank duplicate sonnfeld E17`
    """
    _book(runner, duplicates=entries)


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def undo(runner: Runner, entries: EntryIds) -> None:
    """Reverse a booking or a write-off.

    Example: `gridpact community bank undo sonnfeld E17`
    """
    from gridpact.community.actions.payments.bank import UndoBookings

    undone = runner.run(UndoBookings(entries)).result
    output = _report_entries(runner.office, undone, "Nothing was left to undo.", is_undone=True)
    _report(runner, output)


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def refund(runner: Runner, invoices: Invoices) -> None:
    """Have the next bank file refund an overpayment, or make a held payout.

    Example: `gridpact community bank refund sonnfeld 2026-0004`
    """
    from gridpact.apps.cli.office.payments.pay_report import encode_item
    from gridpact.community.actions.payments.bank import ConfirmRefunds
    from gridpact.community.payments.batches import list_next_payments

    items = runner.run(ConfirmRefunds(invoices)).result
    planned = {item.reference for item in list_next_payments(runner.office, runner.session.now)}
    is_paid_out = any(item.reference in planned for item in items)
    lines = [*_make_printer(runner.office).format_confirmations(items, is_paid_out)]
    _report(runner, ({"refunds": [encode_item(item) for item in items]}, lines))


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def write_off(runner: Runner, invoices: Invoices) -> None:
    """Write off what is open of an invoice, with its VAT.

    Example: `gridpact community bank write-off sonnfeld 2026-0004`
    """
    from gridpact.community.actions.payments.bank import WriteOff

    entries = runner.run(WriteOff(invoices)).result
    output = _report_entries(runner.office, entries, "Nothing is open to write off.")
    _report(runner, output)


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def return_reason(
    runner: Runner,
    reason: Annotated[
        str, typer.Argument(metavar="ID=CODE", help="The bank entry, and the bank's reason code.")
    ],
) -> None:
    """Enter the reason of a returned direct debit, if the statement gave none.

    Example: `gridpact community bank return-reason sonnfeld E17=AM04`
    """
    _report(runner, _enter_reason(runner, reason))


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def withdraw(
    runner: Runner, file: Annotated[Path, typer.Argument(help="The bank file, or its name.")]
) -> None:
    """Withdraw a bank file that was lost or rejected, so that its payments are open again.

    Example: `gridpact community bank withdraw sonnfeld FILE`
    """
    _report(runner, _withdraw_file(runner, file.name))


@pass_runner("strict", "as_json", "passphrase_file", quiet=True)
def not_executed(
    runner: Runner,
    payment: Annotated[
        str,
        typer.Argument(
            metavar="INVOICE[=FILE]", help="The invoice, and the bank file if several contain it."
        ),
    ],
) -> None:
    """Open the amount of a debit or payout again that the bank left out of a file.

    Example: `gridpact community bank not-executed sonnfeld 2026-0004`
    """
    _report(runner, _mark_not_executed(runner, payment))


def _book(
    runner: Runner,
    files: Sequence[Path] = (),
    meant: Sequence[str] = (),
    ignored: Sequence[str] = (),
    duplicates: Sequence[str] = (),
    answers: dict[str, str | None] | None = None,
) -> None:
    """Book statements and decisions on entries, and print the result."""
    from gridpact.apps.cli.office.payments.pay_report import encode_report
    from gridpact.community.actions.payments.bank import BookPayments
    from gridpact.community.banking.readers.mapping import ColumnQuestionError
    from gridpact.community.payments.balances import unconfirmed_refunds

    references, paid = _split_assignments(meant)
    decisions = paid, ignored, duplicates, references
    overpaid = unconfirmed_refunds(runner.office)
    try:
        report = runner.run(BookPayments(files, *decisions, answers or {})).result
    except ColumnQuestionError as error:
        raise InputError([*error.problems, *error.list_columns()]) from None
    printer = _make_printer(runner.office)
    lines = [*printer.format_refunds(runner.office, overpaid), *printer.format_report(report)]
    _report(runner, (encode_report(report), lines))


def _report(runner: Runner, output: Output) -> None:
    data, lines = output
    _print(({**data, "findings": runner.encode_findings()}, lines), runner.quiet)


def _print(output: Output, as_json: bool) -> None:
    data, lines = output
    if as_json:
        print_json(data)
    else:
        typer.echo("\n".join(lines))


def _list_entries(office: Office, *, only_unmatched: bool) -> Output:
    from gridpact.apps.cli.office.payments.pay_report import encode_question
    from gridpact.community.actions.payments.bookings import list_unmatched
    from gridpact.community.payments.balances import entries_of

    if not only_unmatched:
        entries = list(entries_of(office).values())
        return _report_entries(office, entries, "No statement has been read yet.")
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
    from gridpact.apps.cli.office.payments.pay_report import Printer
    from gridpact.community.payments.balances import account_items

    return Printer(account_items(office), office.settings.currency, office.folder)


def _report_entries(
    office: Office, entries: Sequence[Entry], if_empty: str, *, is_undone: bool = False
) -> Output:
    from gridpact.apps.cli.office.payments.pay_report import encode_entry

    printer = _make_printer(office)
    lines = [printer.format_entry(entry, is_undone=is_undone) for entry in entries]
    return {"entries": [encode_entry(entry) for entry in entries]}, lines or [if_empty]


def _create_files(runner: Runner) -> Output:
    """Write SEPA files for direct debits and payouts; report them and any omitted payments."""
    from gridpact.community.actions.payments.bank_files import CreateBankFiles
    from gridpact.community.office import command_line
    from gridpact.community.payments.balances import unconfirmed_refunds

    written, left_out = runner.run(CreateBankFiles()).result
    has_earlier = any(item.code == "file_not_booked" for item in runner.findings)
    refunds = unconfirmed_refunds(runner.office)
    counts = (item.values["count"] for item in runner.findings if item.code == "unmatched_entries")
    lines = [f"send to the bank: {path}: {summary}" for path, summary in written.items()]
    if not written:
        has_open = left_out or refunds or has_earlier
        lines.append("no file was written" if has_open else "nothing to collect or to pay")
        if refunds:
            status = command_line("status", runner.office.folder)
            lines.append(f"overpayments wait for your confirmation; see `{status}`")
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
    from gridpact.community.actions.payments.returns import EnterReturnReason

    entry, _, code = value.partition("=")
    summary = str(runner.run(EnterReturnReason(entry, code)).summary)
    return {"summary": summary}, [summary]


def _withdraw_file(runner: Runner, file: str) -> Output:
    """Withdraw a file that the bank did not execute, and name the next step."""
    from gridpact.community.actions.payments.bank_files import WithdrawBankFile
    from gridpact.community.office import command_line

    office, (payments, outdated) = runner.office, runner.run(WithdrawBankFile(file)).result
    again = command_line("bank sepa", office.folder)
    lines = [
        f"withdrawn: {file}: {payments}",
        f"Do not send this file. `{again}` writes a new one, with new ids.",
        *_describe_outdated(office, outdated),
    ]
    numbers = [number for number, _ in outdated]
    return {"withdrawn": file, "summary": payments, "outdated_documents": numbers}, lines


def _mark_not_executed(runner: Runner, value: str) -> Output:
    from gridpact.community.actions.payments.unexecuted import MarkNotExecuted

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
