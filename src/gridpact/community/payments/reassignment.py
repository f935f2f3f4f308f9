"""Move payments that were booked before to the documents that a person says they are for."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from datetime import date

    from gridpact.community.banking import BankRow, OpenItem, Payment


class Move(NamedTuple):
    """A payment before and after it was moved."""

    old: Payment
    new: Payment


def booked_rows(rows: Sequence[BankRow], payments: Iterable[Payment]) -> dict[str, Payment]:
    """Return what rows of the bank are booked as, by their places.

    Another download may write the same row with another text, so what is left on a day with an
    amount is the same if it is the only one.

    Args:
        rows: that are booked.
    """
    held: defaultdict[tuple[date, int], list[Payment]] = defaultdict(list)
    for one in payments:
        held[one.row.day, one.row.cents].append(one)
    found = {}
    for row in rows:
        some = held[row.day, row.cents]
        if same := next((one for one in some if one.row == row), None):
            found[row.place] = same
            some.remove(same)
    for row in rows:
        some = held[row.day, row.cents]
        if row.place not in found and len(some) == 1:
            found[row.place] = some.pop()
    return found


def place_of(item: OpenItem, booked: Mapping[str, Payment], unmatched: Sequence[BankRow]) -> str:
    """Find the booked row that a person means by a reference alone; "" if it is there already.

    Args:
        unmatched: other rows, which can be meant too.
    Raises:
        InputError: it could be another row, or none.
    """
    reference, rows = item.reference, [one.row for one in booked.values() if not one.batch]
    if any(name == reference for one in booked.values() for name, _ in one.parts):
        return ""
    fits = [row for row in (*rows, *unmatched) if row.cents * item.open_cents > 0]
    if not fits:
        text = f"{item.open_cents / 100:,.2f} EUR are open, and no row of these files can be for it"
        raise InputError([Problem(reference, text)])
    if len(fits) > 1 or fits[0] in unmatched:
        nearest = min(fits, key=lambda row: abs(row.cents - item.open_cents))
        text = f'say which row it is, such as --for "{nearest.place}={reference}"'
        raise InputError([Problem(reference, text)])
    return next(place for place, one in booked.items() if one.row == fits[0])


def moves(wishes: Mapping[str, str], booked: Mapping[str, Payment]) -> list[Move]:
    """Return the payments that change.

    Args:
        wishes: references by the places of rows, "" for rows that are for no document.
        booked: payments by the places of rows.
    Raises:
        InputError: it is not certain how a row was booked, or it pays for many members.
    """
    found, problems = [], []
    for place, reference in wishes.items():
        old = booked.get(place)
        if old is None:
            text = "was booked from another download; read that file to move it"
            problems.append(Problem(place, text))
        elif [name for name, _ in old.parts] == [reference] * bool(reference):
            continue
        elif old.batch:
            text = "is a whole file of collections or payouts, and cannot be for one document"
            problems.append(Problem(place, text))
        else:
            parts = ((reference, old.row.cents),) if reference else ()
            found.append(Move(old, replace(old, parts=parts)))
    if problems:
        raise InputError(problems)
    return found


def after(payments: Sequence[Payment], moved: Sequence[Move]) -> list[Payment]:
    """Return payments with those that were moved in their old places."""
    found = list(payments)
    for old, new in moved:
        found[found.index(old)] = new
    return found
