"""The direction of each payment in a table, which must be certain or stated by a person."""

import re
from collections.abc import Sequence
from itertools import pairwise

from gridpact.community.banking.readers.amounts import parse_amount
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.layout import Layout
from gridpact.community.banking.readers.options import ReadOptions, parse_iban, rejection
from gridpact.community.banking.readers.vocabulary import (
    CREDIT_MARKS,
    DEBIT_MARKS,
    EXECUTED,
    normalize_word,
)
from gridpact.core.errors import InputError, shown
from gridpact.core.text.translation import Message

_CATEGORIES_MAX = 8
"""A column with more different words than this is free text and cannot state a direction."""
_BARE_ROWS_MAX = 3
"""Number of rows up to which a table of only dates, texts and unsigned amounts is money in.

A longer one may be a credit card statement, so the user is asked.
"""
_RETURN = re.compile(
    r"(sepa )?(rucklastschrift|retourlastschrift|ruckbelastung|lastschrift ?(ruckgabe|retoure)"
    r"|(ruckgabe|retoure|storno) (sepa )?(lastschrift|incasso)|(returned|unpaid) direct debit"
    r"|direct debit (return|reversal)|rejet (de )?prelevement|prelevement impaye)\b"
)
"""Start of a returned debit's text. A member's transfer "nach Rücklastschrift" starts otherwise."""


def sign_of_mark(cell: str) -> int:
    """Return 1 for a credit mark, -1 for a debit mark and 0 for any other cell."""
    word = normalize_word(cell) or cell
    return (word in CREDIT_MARKS) - (word in DEBIT_MARKS)


def sign_amounts(
    layout: Layout, rows: Sequence[Row], amounts: Sequence[int], options: ReadOptions
) -> list[int]:
    """Return the cents of a single amount column so that positive means received.

    Raises:
        InputError: the direction is not certain, and the options do not state it, or the table
            contradicts them.
    """
    column = layout.amount_columns[0]
    # Even a row that was not executed proves that the bank writes minus signs.
    written = [parse_amount(row.cell(column)) for row in layout.body if row.has_date_and_amount]
    stated_signs = {amount.sign for amount in written if amount}
    is_signed = -1 in stated_signs or stated_signs == {1}
    candidates = [*layout.columns("direction"), *layout.other_columns]
    marked = [signs for index in candidates if (signs := _read_marks(layout, rows, index))]
    if not marked and not is_signed and options.debit_mark:
        marked = [_apply_debit_mark(layout, rows, options.debit_mark)]
    for index, (row, cents) in enumerate(zip(rows, amounts, strict=True)):
        stated = {signs[index] for signs in marked}
        if is_signed:
            stated.add(1 if cents > 0 else -1)
        if cents and len(stated) > 1:
            doubt = Message("The row is marked both as money in and as money out.")
            return _use_answer(amounts, options, ask_for_direction(row.place, doubt))
    if marked:
        return [sign * abs(cents) for sign, cents in zip(marked[0], amounts, strict=True)]
    if rows and stated_signs == {0, 1}:
        # Credit card statements mark only the repayments, and leave spending without a sign.
        doubt = Message("Only some amounts are marked as money in.")
        answered = _use_answer(amounts, options, ask_for_direction(rows[0].place, doubt))
        own = (amount.sign if (amount := parse_amount(row.cell(column))) else 0 for row in rows)
        return [abs(cents) if sign else cents for sign, cents in zip(own, answered, strict=True)]
    if rows and "card" in layout.roles:
        doubt = Message("Credit card statements often show spending as positive.")
        return _use_answer(amounts, options, ask_for_direction(rows[0].place, doubt))
    if is_signed or not rows:
        return list(amounts)
    if options.direction:
        return _apply_direction(amounts, _check_against_balance(layout, rows, options))
    if question := _question_unsigned(layout, rows, options):
        raise question
    return list(amounts)


def _check_against_balance(layout: Layout, rows: Sequence[Row], options: ReadOptions) -> str | None:
    """Return the stated direction, unless the table's balance moves against it."""
    opposite = 1 if options.direction == "out" else -1
    if not _has_balance(layout, rows, layout.columns("balance"), opposite):
        return options.direction
    if options.direction == "out":
        # Scripts pass the option with every file, and got this result. The import warns of it.
        return "in"
    if options.is_replay:
        return options.direction
    reason = Message("The table's balance moves against the direction that you have chosen.")
    message = Message(
        "{reason} Change --direction, and import files with different directions one at a time.",
        reason=reason,
    )
    raise rejection(rows[0].place, message.in_browser(reason))


def _read_marks(layout: Layout, rows: Sequence[Row], column: int) -> list[int]:
    """Return each row's sign from a credit/debit column; empty if the column is not one."""
    cells = [row.cell(column) for row in rows]
    signs = [sign_of_mark(cell) for cell in cells]
    if not all(signs):
        return []
    # A constant "-" or "C" under an unknown name may be a placeholder or a category.
    is_constant_letter = len(set(cells)) == 1 and len(cells[0]) == 1
    is_unnamed_mark = not layout.title(column) and cells[:1] != ["-"]
    if is_constant_letter and column not in layout.columns("direction") and not is_unnamed_mark:
        return []
    return signs


def _apply_debit_mark(layout: Layout, rows: Sequence[Row], debit_mark: str) -> list[int]:
    """Return -1 for each row marked with a word of `debit_mark`, and 1 for all other rows."""
    words = {word.strip().casefold() for word in debit_mark.split(",")} - {""}
    # Payers choose their names and texts, so those must never decide a direction.
    excluded = layout.columns("remittance", "name", "payer", "payee")
    columns = [
        column
        for column in range(layout.width)
        if column not in excluded and any(row.cell(column).casefold() in words for row in rows)
    ]
    used = {row.cell(column).casefold() for column in columns for row in rows}
    if rows and (len(columns) != 1 or not words <= used):
        message = Message(
            "The value {mark} of --debit-mark must occur in exactly one column. Check the word.",
            mark=shown(debit_mark),
        ).in_browser(
            Message(
                "The word {mark} must occur in exactly one column. Check its spelling.",
                mark=shown(debit_mark),
            )
        )
        raise rejection(rows[0].place, message)
    return [-1 if row.cell(columns[0]).casefold() in words else 1 for row in rows]


def _question_unsigned(
    layout: Layout, rows: Sequence[Row], options: ReadOptions
) -> InputError | None:
    """Return an error that asks for the direction of unsigned amounts; None if it is clear."""
    for column in (*layout.columns("direction"), *layout.other_columns):
        values = sorted({row.cell(column) for row in rows} - {""})
        is_category = 0 < len(values) <= _CATEGORIES_MAX and all(
            re.fullmatch(r"\D{1,30}|-?\d", value) and normalize_word(value) not in EXECUTED
            for value in values
        )
        if is_category or column in layout.columns("direction"):
            message = Message(
                "No amount has a sign, and column {column} with {values} may state the direction. "
                "Which rows are money out? Add --debit-mark WORD for the rows with that word, "
                "--direction in for none, or --direction out for all.",
                column=shown(layout.title(column) or column + 1),
                values=shown(", ".join(values)),
            ).in_browser(
                Message(
                    "No amount has a sign, and column {column} with {values} may state the "
                    "direction.",
                    column=shown(layout.title(column) or column + 1),
                    values=shown(", ".join(values)),
                )
            )
            return rejection(rows[0].place, message)
    is_named = "unnamed_amount" not in layout.roles
    # An unknown amount column may be the debit half of a pair whose other half is empty.
    may_be_debits = not is_named and (
        layout.header is not None
        or any(
            not any(row.cell(column).strip("0.,") for row in rows)
            for column in layout.other_columns
        )
    )
    # With both parties in every row, the direction depends on which one is the community.
    payees = {row.cell(layout.column("payee")) for row in rows}
    has_both_parties = "payer" in layout.roles and len(payees) > 1
    own_columns = {
        column
        for row in rows
        for column, cell in enumerate(row.cells)
        if parse_iban(cell) and options.owns(cell)
    }
    # Dates, texts and positive amounts alone are also the form of a credit card statement.
    is_bare = len(rows) > _BARE_ROWS_MAX and not (
        layout.columns("remittance", "iban", "account", "payer", "balance")
    )
    balances = layout.columns("balance") or (layout.other_columns if layout.key else ())
    may_be_debits |= not options.is_replay and _has_balance(layout, rows, balances, -1)
    # A return without its minus sign would pay the invoice a second time.
    returns = (_RETURN.match(normalize_word(cell)) for row in rows for cell in row.cells)
    may_be_debits |= not options.is_replay and any(returns)
    if may_be_debits or is_bare or has_both_parties or len(own_columns) > 1:
        return ask_for_direction(
            rows[0].place, Message("No amount has a sign, and no column states a direction.")
        )
    return None


def _has_balance(layout: Layout, rows: Sequence[Row], columns: Sequence[int], only: int) -> bool:
    """Tell whether a column runs like a balance only if all amounts have the sign `only`."""
    step = layout.find_date_step(rows)
    for column in columns:
        moves = [(layout.read_written_cents(row), row.read_cents(column) or 0) for row in rows]
        signs = {
            sign
            for order in ([moves[::step]] if step else [moves, moves[::-1]])
            for sign in (1, -1)
            if all(new - old == sign * cents for (_, old), (cents, new) in pairwise(order))
        }
        if signs == {only}:
            return True
    return False


def ask_for_direction(place: str, doubt: Message) -> InputError:
    """Return the error that asks whether amounts without a sign are money in or money out."""
    message = Message(
        "{doubt} Are amounts without a sign money in or money out? "
        "Add --direction in or --direction out, or download CAMT.053.",
        doubt=doubt,
    ).in_browser(doubt)
    return rejection(place, message)


def _use_answer(amounts: Sequence[int], options: ReadOptions, question: InputError) -> list[int]:
    if not options.direction:
        raise question
    return _apply_direction(amounts, options.direction)


def _apply_direction(amounts: Sequence[int], direction: str | None) -> list[int]:
    return [cents if direction == "in" else -cents for cents in amounts]
