"""The rule that sets a member's credits off against its debts.

A payment stays booked on the reference that it names. Any excess, like any negative correction,
then settles the debt that has been open longest. A set-off stays for as long as both amounts
exist, so a payment that is undone or returned takes its set-off with it.
"""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence


class Terms(NamedTuple):
    """The kind and dates of the document that asks for an amount."""

    kind: str
    issued: date
    due: date


class Position(NamedTuple):
    """The amount of one payment reference that can be set off, including any that already is."""

    reference: str
    cents: int
    """Positive if the member owes it."""
    parties: tuple[str, str]
    """The member, and its seller or "" for the community. Only equal parties set off."""
    terms: Terms
    day: date
    """The day on which the amount last grew."""
    ordered_cents: int = 0
    """The further amount that an order at the bank would settle, with the sign of that order."""


class SetOff(NamedTuple):
    """An amount that one reference pays for another; negative if that is taken back."""

    debt: str
    credit: str
    cents: int
    day: date


def choose_set_offs(positions: Sequence[Position], stored: Iterable[SetOff]) -> Iterator[SetOff]:
    """Take back the set-offs that have lost their amounts, and then settle what is free.

    Args:
        positions: in the order in which they arose.
        stored: the existing set-offs, the oldest first.
    """
    # An order may still fail, so it takes no set-off back. The credit would be paid out at once.
    free_cents = defaultdict(int, {p.reference: p.cents + p.ordered_cents for p in positions})

    def take(debt: str, credit: str, max_cents: int) -> int:
        cents = max(0, min(max_cents, free_cents[debt], -free_cents[credit]))
        free_cents[debt] -= cents
        free_cents[credit] += cents
        return cents

    for set_off in stored:
        if lost_cents := set_off.cents - take(set_off.debt, set_off.credit, set_off.cents):
            yield set_off._replace(cents=-lost_cents)
    credits_by_parties = defaultdict(list)
    for position in positions:
        rest_cents = free_cents[position.reference] - position.ordered_cents
        free_cents[position.reference] = rest_cents if rest_cents * position.cents > 0 else 0
        if free_cents[position.reference] < 0:
            credits_by_parties[position.parties].append(position)
    for debt in positions:
        for credit in credits_by_parties[debt.parties]:
            if _move_separately(debt.terms, credit.terms):
                continue
            if cents := take(debt.reference, credit.reference, debt.cents):
                yield SetOff(debt.reference, credit.reference, cents, max(debt.day, credit.day))


def _move_separately(debt: Terms, credit: Terms) -> bool:
    """Return whether these are an invoice and a credit note that are each paid as announced.

    That ends if one of the two was overdue when the other was issued.
    """
    is_pair = (debt.kind, credit.kind) == ("invoice", "self_billed")
    return is_pair and debt.due >= credit.issued and credit.due >= debt.issued
