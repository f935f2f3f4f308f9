"""The header of a bank's table and the roles of its columns."""

import re
from collections import Counter
from dataclasses import replace
from hashlib import sha256

from gridpact.community.banking.readers.amounts import currencies_of, parse_amount
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.content import (
    add_dates_and_currency,
    add_money,
    is_amount_a_balance,
    is_amount_uncertain,
)
from gridpact.community.banking.readers.dates import parse_date
from gridpact.community.banking.readers.layout import Layout
from gridpact.community.banking.readers.mapping import (
    ASK,
    ColumnQuestionError,
    is_complete,
    parse_mapping,
)
from gridpact.community.banking.readers.options import ReadOptions, rejection
from gridpact.community.banking.readers.vocabulary import COLUMNS, LABELS, normalize_word
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.header import HEAD_ROWS

_ROLES = {name: role for role, names in COLUMNS.items() for name in names}
_UNSPACED_NAMES = {name.replace(" ", ""): name for name in _ROLES}
_MONEY_ROLES = ("amount", "debit", "credit", "net", "unnamed_amount")
_UNIT = re.compile(
    r"(.+?)(?: in (?![(\[])| |\(|\[|_)[(\[ ]*([A-Za-z]{3}|euros?|[€£$]) ?[)\]]?", re.IGNORECASE
)
_DOUBT = Message(
    "The columns of the date and the amount are not certain. Name them once by title or number: "
    "add --column NAME=date, and either --column NAME=amount or --column NAME=debit (money paid) "
    "--column NAME=credit (money received). If all rows are money paid, also add "
    "--direction out."
).in_browser(Message("The columns of the date and the amount are not certain."))


def find_layout(rows: list[Row], name: str, options: ReadOptions) -> Layout:
    """Find the header, and the columns by their names, a mapping or their contents.

    Raises:
        ColumnQuestionError: the date column or the amount column is missing or not certain.
    """
    start = _find_header(rows)
    header = rows[start] if start is not None else None
    preamble, body = (rows[:start], rows[start + 1 :]) if start is not None else ([], rows)
    roles = _roles_by_name(header, options.currency) if header else {}
    body = _join_spread_text(header, body, roles) if header else body
    widths = Counter(len(row.cells) for row in body if row.has_date_and_amount)
    if len(widths) > 1:  # Balances and totals may be shorter than transactions, and outnumber them.
        plain = (row for row in body if row.has_date_and_amount and not _has_label(row))
        widths = Counter(len(row.cells) for row in plain) or widths
    if header and (len(header.cells) in widths or not widths):
        width = len(header.cells)
    else:
        width = max(widths, key=widths.__getitem__, default=0)
    sample = [row for row in body if len(row.cells) == width and row.has_date_and_amount]
    # A row of totals such as 47775.10 and 53860.16 would pass as a serial date and an amount.
    dated = [row for row in sample if any(map(parse_date, row.cells))]
    sample = dated if 2 * len(dated) > len(sample) else sample
    names = {role: roles[role][0] for role in roles.keys() & {"credit", "debit", "balance"}}
    entries = [row for row in sample if not _has_label(row)] or sample
    bookings = [row for row in entries if row.cell(names.get("balance"))] or entries
    cells = [row.cell(column) for column in roles.get("amount", ())[:1] for row in bookings]
    if 2 * cells.count("") > len(cells):
        del roles["amount"]  # Such as the amount in a foreign currency, beside an unknown pair.
    pair = [*roles.get("credit", ())[:1], *roles.get("debit", ())[:1]]
    if len(pair) == 2 and ("amount" not in roles or _is_pair_used(sample, pair)):
        roles["unused"] = [*roles.pop("amount", ()), *roles.pop("net", ())]
    elif "net" in roles and ("fee" in roles or "amount" not in roles):
        roles["unused"] = roles.get("amount", [])
        roles["amount"] = roles["net"]
    else:
        for role in ("credit", "debit", "net"):
            roles.pop(role, None)
    layout = Layout(preamble, header, body, width, roles)
    is_named = is_complete(layout.mapping)
    add_dates_and_currency(layout, sample)
    if is_named:
        return layout
    is_amount_named = "amount" in layout.mapping or "debit" in roles
    is_proven = add_money(layout, entries, names)
    key = _derive_key(layout)
    is_asked = options.columns == ASK
    mapping = (not is_asked and options.columns) or options.mappings.get(key, "")
    try:
        is_chosen = _apply_mapping(layout, mapping)
        is_answered = options.is_replay or (is_chosen and options.columns)
        if is_complete(layout.mapping) and not (is_answered or is_amount_named):
            # A remembered choice is doubted only if the rows speak against it.
            is_guess = not (is_chosen or "balance" in names)
            if is_amount_a_balance(layout, entries) or (
                is_guess and is_amount_uncertain(layout, entries)
            ):
                for role in (*_MONEY_ROLES, "balance"):  # The form must not suggest them.
                    roles.pop(role, None)
        if is_asked or not is_complete(layout.mapping):
            raise rejection(name, _DOUBT)
    except InputError as error:
        if not sample:
            message = Message("The file has no row with a date and an amount. Download CAMT.053.")
            raise rejection(name, message) from None
        raise ask_for_columns(layout, list(error.problems)) from None
    return replace(layout, key=key if mapping or is_proven else "")


def ask_for_columns(layout: Layout, problems: list[Problem]) -> ColumnQuestionError:
    """Return the error that shows a table's rows and the roles that are found so far."""
    rows = [row.cells for row in layout.body if row.has_date_and_amount]
    titles = [layout.title(column) for column in range(layout.width)]
    return ColumnQuestionError(problems, titles, rows, layout.mapping)


def _derive_key(layout: Layout) -> str:
    """Identify a layout by its titles, or else by its width and the places of its dates."""
    shape = (
        layout.header.text if layout.header else f"{layout.width} {layout.columns('other_dates')}"
    )
    return sha256(shape.encode()).hexdigest()[:16]


def _apply_mapping(layout: Layout, mapping: str) -> bool:
    """Replace the roles that a person has chosen, and tell whether amounts are among them."""
    titles = [layout.title(column) for column in range(layout.width)]
    chosen = parse_mapping(mapping, titles)
    if has_money := not chosen.keys().isdisjoint(_MONEY_ROLES):
        # A balance that the arithmetic has found stays, since it exposes swapped columns.
        if layout.roles.pop("doubtful_balance", None):
            del layout.roles["balance"]
        for role in _MONEY_ROLES:
            layout.roles.pop(role, None)
    for role, columns in list(layout.roles.items()):
        layout.roles[role] = [column for column in columns if column not in chosen.values()]
        if not layout.roles[role]:
            del layout.roles[role]
    layout.roles.update({role: [column] for role, column in chosen.items()})
    return has_money


def find_header_roles(rows: list[Row]) -> tuple[int | None, set[str]]:
    """Return the index of a table's header, and the roles that its column names have."""
    index = _find_header(rows)
    return index, set() if index is None else set(_roles_by_name(rows[index], ""))


def split_unit(title: str) -> tuple[str, str]:
    """Split a column name into its normalized words and its currency.

    >>> split_unit("Betrag (€)"), split_unit("Umsatz in CHF"), split_unit("Paid in (EUR)")
    (('betrag', '€'), ('umsatz', 'CHF'), ('paid in', 'EUR'))
    """
    match = _UNIT.fullmatch(title)
    if match and currencies_of(match[2].upper()):
        return _normalize_title(match[1]), match[2].upper()
    return _normalize_title(title), ""


def _normalize_title(title: str) -> str:
    """Normalize a name, and join a known one that a hyphen or a line break has split."""
    words = normalize_word(title)
    joined = words.replace(" ", "")
    return _UNSPACED_NAMES.get(joined, words) if words not in _ROLES and joined != words else words


def _find_header(rows: list[Row]) -> int | None:
    """Return the index of the header, or None if the table has none."""
    head = rows[:HEAD_ROWS]
    scores = {}
    for index, row in enumerate(head):
        roles = {_ROLES.get(split_unit(cell)[0]) for cell in row.cells}
        if "date" in roles and roles & {"amount", "debit", "net"} and _has_only_words(row):
            scores[index] = len(roles)
    if scores:
        return max(scores, key=scores.__getitem__)
    widths = Counter(len(row.cells) for row in head if row.has_date_and_amount)
    if not widths:
        return 0 if rows else None
    width = widths.most_common(1)[0][0]
    first = next(
        i for i, row in enumerate(head) if row.has_date_and_amount and len(row.cells) == width
    )
    for index, row in reversed(list(enumerate(head[:first]))):
        is_full = sum(map(bool, row.cells)) >= max(2, width // 2)
        # Some banks pad every row with more empty fields than it has columns.
        used = [column for column, cell in enumerate(head[first].cells) if cell]
        is_full = is_full or (len(used) > 2 and all(map(row.cell, used)))
        if is_full and _has_only_words(row) and abs(len(row.cells) - width) <= 1:
            return index
    return None


def _has_label(row: Row) -> bool:
    words = map(normalize_word, row.cells)
    return any(label.fullmatch(word) for word in words for label in LABELS.values())


def _has_only_words(row: Row) -> bool:
    return not any(parse_date(cell) or parse_amount(cell) for cell in row.cells)


def _roles_by_name(header: Row, currency: str) -> dict[str, list[int]]:
    ranked = []
    for column, title in enumerate(header.cells):
        words, unit = split_unit(title)
        if role := _ROLES.get(words):
            is_foreign = bool(unit) and currency not in currencies_of(unit)
            ranked.append((role, (is_foreign, COLUMNS[role].index(words), not unit), column))
    roles: dict[str, list[int]] = {}
    for role, _, column in sorted(ranked):
        roles.setdefault(role, []).append(column)
    ranks = sorted(rank for role, rank, _ in ranked if role == "amount")
    if len(ranks) > 1 and ranks[0] == ranks[1]:
        roles["amount"] = []  # Either of two columns with the same name could be meant.
    return roles


def _join_spread_text(header: Row, body: list[Row], roles: dict[str, list[int]]) -> list[Row]:
    """Join the surplus fields of a bank that writes each line of its last column as a field.

    A stray delimiter before or inside an amount gives surplus fields too. A row in which that is
    possible stays as it is, and is rejected later.
    """
    width = len(header.cells)
    last = max(column for column, title in enumerate(header.cells) if title)
    role = next((role for role, columns in roles.items() if last in columns), "text")
    money = [
        column for role in ("amount", "net", "credit", "debit") for column in roles.get(role, ())
    ]
    is_spread = any(any(row.cells[width:]) for row in body)
    if not (is_spread and money and "date" in roles and role in {"text", "remittance"}):
        return body

    def may_be_shifted(row: Row) -> bool:
        following = row.cells[max(money) + 1 :][: len(row.cells) - width]
        written = (parse_amount(row.cell(column)) for column in money)
        has_decimals = any(amount and amount.decimal_mark for amount in written)
        # Beside an amount with decimals, an integer is a reference. An empty field may be the
        # unused half of a debit and a credit column.
        return ("debit" in roles and not all(cell.strip("-0") for cell in following)) or any(
            amount.decimal_mark or not has_decimals
            for amount in filter(None, map(parse_amount, following))
        )

    def join(row: Row) -> Row:
        text = " ".join(filter(None, row.cells[last:]))
        return Row(row.place, (*row.cells[:last], text, *header.cells[last + 1 :]))

    return [
        join(row) if len(row.cells) > width and not may_be_shifted(row) else row for row in body
    ]


def _is_pair_used(sample: list[Row], pair: list[int]) -> bool:
    return all(any(parse_amount(row.cell(column)) for column in pair) for row in sample)
