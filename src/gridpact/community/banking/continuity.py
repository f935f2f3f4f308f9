"""Comparison of statements' balances with each other, and with the entries in the books.

Only changes of the balance are compared, so the money from before the first statement is left out.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from itertools import accumulate
from typing import NamedTuple

from gridpact.community.banking.duplicates import DATE_SHIFT_MAX
from gridpact.community.banking.items import Balances


class Movement(NamedTuple):
    """The amount by which a bank entry changes the account in the books."""

    day: date
    cents: int
    is_stated: bool
    """Whether the entry is a row of a statement with balances."""


class Discrepancy(NamedTuple):
    """A change of the bank's balance that the entries in the books do not explain."""

    first_day: date
    last_day: date
    opening_cents: int
    closing_cents: int
    """The bank's balance on the last day."""
    booked_cents: int
    """The balance to which the books' entries lead from `opening_cents`."""
    is_gap: bool = False
    """Whether it lies between two statements; otherwise statements cover all of its days."""


def find_discrepancies(
    statements: Iterable[Balances], movements: Sequence[Movement]
) -> Iterator[Discrepancy]:
    """Check one account, whose statements may overlap, repeat and come in any order.

    Args:
        movements: the account's entries, in the order of their days and then of their import.
    """
    ordered = sorted(set(statements))
    unstated = [item for item in movements if not item.is_stated]
    run: list[Balances] = []
    reach = date.min
    for index, statement in enumerate(ordered):
        is_next = run and statement.opening_cents == run[-1].closing_cents
        if run and statement.first_day > reach and not is_next:
            closings, openings = _list_closings(run), _list_openings(ordered[index:])
            # Files without balances may have filled the gap.
            earlier = _list_sums_until(reach, unstated)
            if gap := _compare(closings, openings, reach, statement.first_day, unstated, earlier):
                yield from _check_run(run, reach, movements)
                yield gap._replace(is_gap=True)
                run = []
        run.append(statement)
        reach = max(reach, statement.last_day)
    if run:
        yield from _check_run(run, reach, movements)


def _check_run(
    run: Sequence[Balances], last_day: date, movements: Sequence[Movement]
) -> list[Discrepancy]:
    """Compare the books with statements that follow each other without a gap."""
    # A balance at which a statement continues another on the same day is no end of the run.
    starts = {(s.first_day, s.opening_cents) for s in run if s.opening_cents != s.closing_cents}
    joints = {s.closing_cents for s in run if (s.last_day, s.closing_cents) in starts}
    candidates = _list_openings(run), _list_closings(run)
    openings, closings = ([c for c in cents if c not in joints] or cents for cents in candidates)
    first_day = run[0].first_day
    start = min(first_day, *(item.opened for item in run if item.first_day == first_day))
    # The rows of earlier statements are part of the opening balance, whichever date it has.
    movements = [item for item in movements if not item.is_stated or item.day >= first_day]
    unstated = [item for item in movements if not item.is_stated]
    # A later date is taken for a value date only if the files without balances begin earlier.
    has_earlier = any(item.day <= start for item in unstated)
    before = _list_sums_until(start, unstated) if has_earlier else {0}
    item = _compare(openings, closings, start, last_day, movements, before)
    return [item] if item else []


def _list_openings(ordered: Sequence[Balances]) -> list[int]:
    """Return the opening balances that may be the earliest, the most likely one first.

    Dates cannot order the statements of one day, or those whose rows have only value dates.
    """
    first = [item for item in ordered if item.first_day == ordered[0].first_day]
    return [item.opening_cents for item in (*first, min(ordered, key=lambda item: item.last_day))]


def _list_closings(ordered: Sequence[Balances]) -> list[int]:
    """Return the closing balances that may be the latest; see `_list_openings`."""
    last_day = max(item.last_day for item in ordered)
    last = [item for item in reversed(ordered) if item.last_day == last_day]
    return [item.closing_cents for item in (*last, ordered[-1])]


def _compare(
    openings: Sequence[int],
    closings: Sequence[int],
    first_day: date,
    last_day: date,
    movements: Sequence[Movement],
    before: Iterable[int],
) -> Discrepancy | None:
    """Return None if the movements of some days lead from any opening to any closing balance.

    Args:
        before: the sums that the unstated movements before the opening balance may have.
    """
    inside = [item for item in movements if first_day <= item.day <= last_day]
    stated_cents = sum(item.cents for item in inside if item.is_stated)
    unstated = [item for item in movements if not item.is_stated]
    # At both ends, the balance less the movements before it must be the same.
    after = _list_sums_until(last_day, unstated)
    starts = {balance - cents for balance in openings for cents in before}
    if any(balance - stated_cents - cents in starts for balance in closings for cents in after):
        return None
    booked_cents = openings[0] + sum(item.cents for item in inside)
    return Discrepancy(first_day, last_day, openings[0], closings[0], booked_cents)


def _list_sums_until(day: date, movements: Sequence[Movement]) -> set[int]:
    """Return the sums that the movements before a balance of this day may have.

    The balance may be from the middle of the day, and another format may date a row differently.
    """
    earlier_cents = sum(item.cents for item in movements if day - item.day > DATE_SHIFT_MAX)
    near = (item.cents for item in movements if abs(day - item.day) <= DATE_SHIFT_MAX)
    return set(accumulate(near, initial=earlier_cents))


def find_initial_balance(statements: Iterable[Balances], movements: Sequence[Movement]) -> int:
    """Return an account's balance before all its movements, going by its earliest statement."""
    ordered = sorted(statements)
    first, unstated = ordered[0], [item for item in movements if not item.is_stated]
    likely = first.opening_cents - sum(i.cents for i in unstated if i.day < first.first_day)
    has_earlier = any(item.day <= first.first_day for item in unstated)
    before = _list_sums_until(first.first_day, unstated) if has_earlier else {0}
    # Where dates leave a choice, such as two statements of one day, the closing balance decides.
    booked_cents = sum(item.cents for item in movements if item.day <= first.last_day)
    fitting = {balance - cents for balance in _list_openings(ordered) for cents in before} & {
        item.closing_cents - booked_cents for item in ordered if item.last_day == first.last_day
    }
    return likely if likely in fitting else min(fitting, default=likely)
