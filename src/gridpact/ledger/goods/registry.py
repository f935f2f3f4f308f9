"""The interface between a registry of instruments and the order book."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from gridpact.core.model import Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules


@dataclass(frozen=True, slots=True, kw_only=True)
class Register:
    """A registry whose goods trade on the order book.

    Every callback takes the rules, the draft, any owners, and the name of the good. Quantities are
    positive integers.
    """

    name: str
    """Name of the registry in transactions, such as `allowances`."""
    unit_nano: Callable[[Rules, Draft, str], int | Verdict]
    """Returns the constant cost in nano of one unit at a price of 1, or a rejection: UNKNOWN_GOOD,
    or a code saying that trading has ended, after which the next matching empties the book.
    """
    lock: Callable[[Rules, Draft, str, str, int], Verdict]
    """Locks an owner's units for an offer, or returns the rejection. It runs when the order
    arrives, not at a barrier, so it may change only that owner's entries.
    """
    unlock: Callable[[Rules, Draft, str, str, int], None]
    """Releases an owner's locked units."""
    deliver: Callable[[Rules, Draft, str, str, str, int, int], None]
    """Moves locked units from a seller to a buyer, given the quantity and the payment in nano."""
    list_barred: Callable[[Rules, Draft, str, Iterable[str]], list[str]] | None = None
    """Returns those of the given members whose orders a real market cannot fill today."""
