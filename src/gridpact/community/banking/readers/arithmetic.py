"""The money columns of a table, found from its numbers where the names do not tell."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise, permutations
from typing import NamedTuple

Cents = Sequence[int | None]
"""A column's amounts as they are written, with None for a row that has none."""

_COLUMNS_MAX = 12
"""The search grows with the cube of the money columns, and no statement has more of them."""


class Reading(NamedTuple):
    """An interpretation of a table's money columns."""

    credit: int | None
    debit: int | None
    """The same column as `credit` if that has signs. None stands for an unused half of a pair."""
    amounts: tuple[int, ...]
    """The cents of each row; positive if they were received."""
    balance: int | None = None
    is_exact: bool = True
    """False if the running balance contradicts some rows."""


def find_reading(
    money: Mapping[int, Cents], names: Mapping[str, int], date_step: int
) -> Reading | None:
    """Return the only reading that a running balance, or else the signs and names, support.

    Args:
        money: the columns that may hold amounts or the balance.
        names: the columns that are known as `credit`, `debit` or `balance`.
        date_step: 1 if the oldest row comes first, -1 if the newest does, and 0 if that is unknown.
    """
    if len(money) > _COLUMNS_MAX:
        return None
    balances = [names["balance"]] if names.get("balance") in money else list(money)
    readings = list(_list_readings({c: money[c] for c in money if c != names.get("balance")}))
    fits = [
        (agreeing, step, reading._replace(balance=balance, is_exact=not breaks))
        for reading in readings
        for balance in balances
        if balance not in {reading.credit, reading.debit}
        for step in (1, -1)
        for agreeing, breaks in [_count_steps(reading.amounts[::step], money[balance][::step])]
        # A few breaks are missing rows, which the check of the balances then reports.
        if agreeing > breaks
    ]
    if fits:
        most = max(agreeing for agreeing, _, _ in fits)
        best = [(step, reading) for agreeing, step, reading in fits if agreeing == most]
        # Equal amounts fit both as credits and, in the opposite order of rows, as debits.
        is_unique = len({reading.amounts for _, reading in best}) == 1
        readings = [reading for step, reading in best if step != -date_step]
        if is_unique and readings:
            return None if _contradicts(readings[0], names) else readings[0]
    stated = {item.amounts: item for item in reversed(readings) if _is_stated(item, money, names)}
    return stated.popitem()[1] if len(stated) == 1 else None


def follows_amounts(balances: Cents, columns: Sequence[Cents]) -> bool:
    """Tell whether at least half of a column's changes are amounts in others, with any sign."""
    amounts = [{abs(cents) for cents in row if cents} for row in zip(*columns, strict=True)]
    for step in (1, -1) if columns else ():
        explained = [
            abs(after - before) in row
            for (before, after), row in zip(
                pairwise(balances[::step]), amounts[::step][1:], strict=True
            )
            if before is not None and after is not None
        ]
        if 2 * sum(explained) >= len(explained) > 0:
            return True
    return False


def _list_readings(money: Mapping[int, Cents]) -> Iterator[Reading]:
    columns = {c: tuple(cents or 0 for cents in money[c]) for c in money if any(money[c])}
    for column, amounts in columns.items():
        if min(amounts) < 0:
            yield Reading(column, column, amounts)
        else:
            yield Reading(column, None, amounts)
            yield Reading(None, column, tuple(-cents for cents in amounts))
    for credit, debit in permutations(columns, 2):
        rows = list(zip(columns[credit], columns[debit], strict=True))
        if not any(received < 0 or (received and paid) for received, paid in rows):
            yield Reading(credit, debit, tuple(received - abs(paid) for received, paid in rows))


def _count_steps(amounts: Sequence[int], balances: Cents) -> tuple[int, int]:
    """Count the changes of a balance that the amounts explain, and those that they contradict."""
    agreeing = breaks = moved = 0
    previous = None
    for cents, balance in zip(amounts, balances, strict=True):
        moved += cents
        if balance is not None:
            if previous is not None:
                # Without a movement, any constant column would pass as the balance.
                agreeing += balance - previous == moved != 0
                breaks += balance - previous != moved
            previous, moved = balance, 0
    return agreeing, breaks


def _contradicts(reading: Reading, names: Mapping[str, int]) -> bool:
    """Tell whether a reading gives a named column the opposite direction."""
    is_swapped = (
        names.get("credit", -1) == reading.debit or names.get("debit", -1) == reading.credit
    )
    return is_swapped and reading.credit != reading.debit


def _is_stated(reading: Reading, money: Mapping[int, Cents], names: Mapping[str, int]) -> bool:
    """Tell whether a pair has every row's amount, and a name or minus signs give its direction."""
    if reading.credit == reading.debit or not all(reading.amounts) or _contradicts(reading, names):
        return False
    is_named = names.get("credit", -1) == reading.credit or names.get("debit", -1) == reading.debit
    return is_named or (reading.debit is not None and max(filter(None, money[reading.debit])) < 0)
