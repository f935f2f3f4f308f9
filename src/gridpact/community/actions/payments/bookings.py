"""The office's commands on payments: book statements, undo and confirm refunds.

Each command checks all of its input first, then writes the database, and then the ledger.
"""

from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.statements import read_statements
from gridpact.community.database.bank import PENDING, State, save_refund
from gridpact.community.database.connection import write_database
from gridpact.community.database.statements import read_mappings
from gridpact.community.findings import Finding, Level
from gridpact.community.payments import reassignment, remapping
from gridpact.community.payments.diverted_transfers import (
    DivertedTransfer,
    find_diverted_transfers,
    store_questions,
)
from gridpact.community.payments.double_payments import check_cash_payments
from gridpact.community.payments.lost_batches import check_ignored_sums, find_lost_batches
from gridpact.community.payments.other_items import suggest_accounts
from gridpact.community.payments.reconciliation import Reconciliation, check_ledger_behind
from gridpact.community.payments.statement_balances import (
    StatementRecords,
    plan_records,
    store_records,
)
from gridpact.community.readings.import_log import hash_file, record_imported
from gridpact.community.views.books.entry_checks import check_counted_twice
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.banking.items import Batch, OpenItem, Statement
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


class BookingOutcome(StrEnum):
    """The result of booking one row of a bank statement."""

    BOOKED = "booked"
    KNOWN = "known"
    NOT_EXECUTED = "not_executed"
    UNMATCHED = "unmatched"
    IGNORED = "ignored"
    NO_TRANSACTION = "no_transaction"


class Question(NamedTuple):
    """A bank entry that a person must assign, with the open items and batches that it may pay."""

    entry: Entry
    candidates: tuple[OpenItem, ...]
    batches: tuple[Batch, ...]
    """Open SEPA batches with the entry's amount."""
    similar: Entry | None
    """The entry that this one may duplicate."""
    note: Message | None = None
    """The remedy if the entry names a direct invoice, is a short sum, or may be a payout."""
    accounts: tuple[OpenItem, ...] = ()
    """The payments on account of the members whose IBAN the entry has."""
    guesses: tuple[OpenItem, ...] = ()
    """The candidates that match only by amount or name."""


@dataclass(frozen=True, slots=True)
class Report:
    """The result of booking bank statements: row counts, changed entries and unmatched entries."""

    statements: tuple[Statement, ...]
    counts: Counter[BookingOutcome]
    """Number of rows by outcome; every row of the statements is counted once."""
    changes: tuple[tuple[Entry | None, Entry], ...]
    """The entries that this command decided, each with its earlier version if it had one."""
    unmatched: tuple[Question, ...]
    kept: tuple[str, ...]
    """References that the user named but that were skipped, because an entry already pays them."""
    added: range
    """The ids of the entries that the statements add."""
    findings: Sequence[Finding] = ()
    """A warning if the entries are in the books, but the ledger could not be reached."""


@dataclass(frozen=True, slots=True)
class Draft:
    """Bookings that are not written yet."""

    books: Reconciliation
    today: date
    statements: tuple[Statement, ...]
    row_ids: Sequence[int | None]
    """The id of the bank entry for each row of the statements."""
    scope: Sequence[int]
    """The ids of the bank entries to which the command applies."""
    kept: tuple[str, ...]
    records: StatementRecords
    digests: Sequence[str]
    """The digests of the files, by which the inbox knows that they need no more attention."""
    findings: Sequence[Finding] = ()
    """The way in which the files were read, and the consequences of mappings and decisions."""
    diverted: Sequence[DivertedTransfer] = ()

    @property
    def has_news(self) -> bool:
        """Whether committing would store anything."""
        return self.books.entries != self.books.stored or bool(self.records.balances)

    @property
    def new_mappings(self) -> dict[str, str]:
        """The columns of the statements' tables that are not remembered yet, by layout."""
        stored = read_mappings(self.books.office.folder).items()
        return dict(
            pair for item in self.statements for pair in item.mappings.items() if pair not in stored
        )

    def preview(self) -> Report:
        """Return the report that committing these bookings would give, without writing anything."""
        return self._report(self.books)

    def commit(self, key: SigningKey) -> Report:
        """Write the bookings."""
        books = self.books
        books.commit(key)
        store_questions(books.office, self.diverted, self.today)
        store_records(books.office, self.records)
        rows = [row for statement in self.statements for row in statement.rows]
        # A lost batch may have been planned after payments that were booked only now.
        while lost := find_lost_batches(books.office, rows, self.today):
            books = Reconciliation(books.office, lost)
            books.match_waiting()
            books.commit(key)
        record_imported(books.office.folder, self.digests)
        return self._report(books, tuple(check_ledger_behind(books.office)))

    def _report(self, books: Reconciliation, findings: Sequence[Finding] = ()) -> Report:
        stored = self.books.stored
        changes = tuple(
            (old, new)
            for new in books.entries.values()
            if new.state not in PENDING
            and (
                (old := stored.get(new.id)) is None
                or (old.state, old.payment.parts) != (new.state, new.payment.parts)
            )
        )
        counts = _count_outcomes(stored, books.entries, self.statements, self.row_ids)
        questioned = (entry.id for entry in books.entries.values() if entry != stored.get(entry.id))
        questions = list_questions(books, sorted({*self.scope, *questioned}))
        added = range(len(stored) + 1, len(self.books.entries) + 1)
        return Report(self.statements, counts, changes, questions, self.kept, added, findings)


def book(
    office: Office,
    files: Sequence[Path],
    key: SigningKey,
    today: date,
    meant: Sequence[str] = (),
    ignored: Sequence[str] = (),
    paid: Mapping[str, str] | None = None,
    *,
    duplicates: Sequence[str] = (),
    **answers: str | None,
) -> Report:
    """Store bank statements with their bookings. The arguments are those of `draft_booking`."""
    draft = draft_booking(
        office, files, today, meant, ignored, paid, duplicates=duplicates, **answers
    )
    return draft.commit(key)


def draft_booking(
    office: Office,
    files: Sequence[Path],
    today: date,
    meant: Sequence[str] = (),
    ignored: Sequence[str] = (),
    paid: Mapping[str, str] | None = None,
    *,
    duplicates: Sequence[str] = (),
    **answers: str | None,
) -> Draft:
    """Read bank statements, match what is certain and apply decisions, without writing anything.

    An entry is named by its id, or by FILE:LINE if its file is given. Booked entries can be moved.

    Args:
        files: the statements; without any, the decisions apply to the stored entries.
        meant: payment references, each to be booked on the entry for which it is suggested.
        ignored: entries that pay no invoice.
        paid: by entry, the references or the batch that it pays, separated by commas.
        duplicates: entries that duplicate another entry.
        answers: the options of `read_statements` for ambiguous files.
    Raises:
        InputError: a file is unreadable or has future dates, or a decision is invalid.
    """
    contents = _read_files(office, files, today, answers)
    statements = tuple(statement for content in contents for statement in content)
    rows = [row for statement in statements for row in statement.rows]
    books = Reconciliation(office, find_lost_batches(office, rows, today))
    findings = list(remapping.describe_columns(statements, office.settings.currency))
    for path, content in zip(files, contents, strict=True):
        read_again = partial(_read_file, office, path, {**answers, "columns": None})
        findings += remapping.void_misread_entries(
            books, content, read_again, answers.get("direction")
        )
        findings += _check_direction(office, path, answers, content)
    places: reassignment.Places = defaultdict(list)
    imports = [(statement, books.read(statement.rows)) for statement in statements]
    records = plan_records(office, imports, len(books.stored), today)
    for statement, entry_ids in imports:
        for row, entry_id in zip(statement.rows, entry_ids, strict=True):
            places[row.place].append(entry_id)
    row_ids = [entry_id for ids in places.values() for entry_id in ids]
    scope = sorted(set(filter(None, row_ids))) if files else list(books.entries)
    findings += remapping.suspend_doubtful_entries(books, statements, scope)

    paid = paid or {}
    named = [*paid, *ignored, *duplicates]
    selected = {name: reassignment.select(books, places, name) for name in named}
    uses = Counter(key for names in (paid, ignored, duplicates) for key in _join(selected, names))
    if contested := [name for name in selected if any(uses[key] > 1 for key in selected[name])]:
        text = Message("This entry is given more than one decision. Choose one.")
        raise InputError([Problem(name, text) for name in contested])
    if files:
        books.match(set(scope) - set(uses))
    before = dict(books.entries)
    for entry_id in _join(selected, ignored):
        reassignment.ignore(books, entry_id)
    for entry_id in _join(selected, duplicates):
        reassignment.mark_duplicate(books, entry_id)
    # A return can only be booked after the payment that it takes back.
    for name in sorted(paid, key=lambda name: books.entries[selected[name][0]].row.cents < 0):
        reassignment.assign(books, name, selected[name], paid[name].split(","))
    free = [entry_id for entry_id in scope if entry_id not in uses]
    kept = reassignment.assign_references(books, meant, free, may_move=bool(files)) if meant else []
    decided = [entry for entry in books.entries.values() if entry != before[entry.id]]
    books.match_waiting()
    diverted = find_diverted_transfers(books, decided)
    findings += (transfer.question.finding for transfer in diverted)
    unassigned = [entry for entry in decided if entry.state is State.IGNORED]
    findings += check_ignored_sums(office, unassigned, today)
    for row in (entry.row for entry in unassigned):
        findings += check_counted_twice(office, row.day, row.cents, is_cash=False)
    findings += check_cash_payments(books)
    digests = [hash_file(path) for path in files]
    return Draft(
        books, today, statements, row_ids, scope, tuple(kept), records, digests, findings, diverted
    )


def list_unmatched(office: Office) -> tuple[Question, ...]:
    """Return all bank entries that a person must assign or check for duplication."""
    books = Reconciliation(office)
    return list_questions(books, books.entries)


def undo(office: Office, labels: Sequence[str], key: SigningKey, today: date) -> list[Entry]:
    """Reverse bookings and other decisions; return the entries as they were before.

    A bank entry becomes unmatched, and one that was made by hand becomes void. Entries that have
    nothing to undo are skipped.

    Raises:
        InputError: an id is unknown, or a return would be left without its payment.
    """
    books = Reconciliation(office)
    undone = []
    for label in labels:
        if (entry := books.find_entry(label)) is None:
            text = Message(
                "No entry has this id. `community bank list` shows all entries."
            ).in_browser(Message("This entry does not exist."))
            raise InputError([Problem(label, text)])
        if entry.state not in {*PENDING, State.VOID}:
            books.change(entry.id, State.UNDONE if entry.is_from_bank else State.VOID)
            undone.append(entry)
    books.commit(key, today)
    return undone


def confirm_refunds(office: Office, names: Sequence[str]) -> list[OpenItem]:
    """Release overpayments for the next payout, and return their items.

    Raises:
        InputError: an invoice is unknown, or the community owes nothing on it.
    """
    books = Reconciliation(office)
    items = {name: books.matcher.items[books.find_reference(name)] for name in names}
    if wrong := [name for name, item in items.items() if item.open_cents >= 0]:
        text = Message("This invoice is not overpaid, so there is nothing to refund.")
        raise InputError([Problem(name, text) for name in wrong])
    with write_database(office.folder) as db:
        for item in items.values():
            save_refund(db, item.reference, -item.open_cents)
    return list(items.values())


def _read_file(
    office: Office,
    path: Path,
    answers: Mapping[str, str | None],
    mappings: Mapping[str, str] | None = None,
    direction: str | None = None,
) -> list[Statement]:
    """Read a file; `mappings` and `direction` replace the remembered and the answered ones."""
    currency, sender = office.settings.currency, office.settings.sender
    direction = direction or answers.get("direction")
    answers = {**answers, "qr_iban": sender.qr_iban, "direction": direction}
    is_replay = mappings is not None
    mappings = {**read_mappings(office.folder), **(mappings or {})}
    return read_statements(
        path, mappings, is_replay, currency=currency, own_iban=sender.iban, **answers
    )


def _read_files(
    office: Office, files: Sequence[Path], today: date, answers: Mapping[str, str | None]
) -> list[list[Statement]]:
    contents = [_read_file(office, path, answers) for path in files]
    statements = [statement for content in contents for statement in content]
    if answers.get("columns") and len({key for item in statements for key in item.mappings}) > 1:
        text = Message("The files have different columns. Import them one at a time.")
        raise InputError([Problem("", text)])
    problems = [
        Problem(
            row.place,
            Message(
                "The booking date {day} is in the future. "
                "Correct it, or read the file again on that day.",
                day=row.day,
            ),
        )
        for statement in statements
        for row in statement.rows
        if row.day > today
    ]
    if problems:
        raise InputError(problems)
    return contents


def _check_direction(
    office: Office, path: Path, answers: Mapping[str, str | None], content: Sequence[Statement]
) -> Iterator[Finding]:
    """Warn if `out` is stated for a file that marks rows as money in, and leaves none to it."""
    if answers.get("direction") != "out":
        return
    with suppress(InputError):  # The file fits only the stated direction, so it has used that.
        opposites = _read_file(office, path, answers, direction="in")
        for statement, opposite in zip(content, opposites, strict=True):
            if statement.rows == opposite.rows and any(row.cents > 0 for row in statement.rows):
                text = Message(
                    "{file} states the direction of every row, and has money received. Your "
                    "choice of money paid does not apply to it.",
                    file=statement.name,
                )
                yield Finding("direction_unused", Level.CONFIRM, text)


def _join(selected: Mapping[str, Sequence[int]], names: Iterable[str]) -> list[int]:
    return [entry_id for name in dict.fromkeys(names) for entry_id in selected[name]]


def _count_outcomes(
    stored: Mapping[int, Entry],
    entries: Mapping[int, Entry],
    statements: Sequence[Statement],
    row_ids: Sequence[int | None],
) -> Counter[BookingOutcome]:
    counts = Counter(
        BookingOutcome(row.kind) for statement in statements for row in statement.skipped
    )
    decided = {key for key, entry in stored.items() if entry.state not in PENDING}
    for entry_id in row_ids:
        if entry_id is None or entry_id in decided:
            counts[BookingOutcome.KNOWN] += 1
            continue
        decided.add(entry_id)  # so a later file of this command counts it as known
        outcomes = {
            State.BOOKED: BookingOutcome.BOOKED,
            State.IGNORED: BookingOutcome.IGNORED,
            State.DUPLICATE: BookingOutcome.KNOWN,
        }
        counts[outcomes.get(entries[entry_id].state, BookingOutcome.UNMATCHED)] += 1
    return counts


def list_questions(books: Reconciliation, ids: Iterable[int]) -> tuple[Question, ...]:
    """Return the bank entries among `ids` that a person must assign, with suggested matches."""
    entries = map(books.entries.__getitem__, ids)
    return tuple(_build_question(books, entry) for entry in entries if entry.state in PENDING)


def _build_question(books: Reconciliation, entry: Entry) -> Question:
    row = entry.row
    note = books.explain_direct(row.text) or books.explain_short_sum(row)
    note = note or books.explain_credit(row)
    matches = [(item, books.matcher.compare(row, item)) for item in books.matcher.suggest(row)]
    # Of a direct invoice's payment, only the other invoices that it names are likely.
    matches = [(item, same) for item, same in matches if not note or same.reference]
    is_duplicate = entry.state is State.POSSIBLE_DUPLICATE
    return Question(
        entry,
        tuple(item for item, _ in matches),
        tuple(books.matcher.list_open_batches(row)),
        books.entries[entry.similar_id] if entry.similar_id and is_duplicate else None,
        note,
        () if note else suggest_accounts(books.office, row),
        tuple(item for item, same in matches if not (same.reference or same.iban)),
    )
