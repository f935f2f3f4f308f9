"""What a register of goods tells the order book."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from gridpact.core.model import Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules


@dataclass(frozen=True, slots=True, kw_only=True)
class Register:
    """A register whose goods are sold on the order book.

    Every function takes the rules, the draft, owners and the name of the good. Quantities are whole
    units, >= 1.
    """

    name: str
    """First part of the good's name in transactions, such as `allowances`."""
    unit_nano: Callable[[Rules, Draft, str], int | Verdict]
    """What a unit costs at a price of 1, always the same for a good; or why it is not sold:
    UNKNOWN_GOOD, or that it is sold no longer, after which the next matching empties its book."""
    lock: Callable[[Rules, Draft, str, str, int], Verdict]
    """Set units of an owner aside for an offer, or say why it cannot sell as many. Called when an
    order arrives, so it may change nothing but what is the owner's."""
    unlock: Callable[[Rules, Draft, str, str, int], None]
    """Give units that were set aside back to their owner."""
    deliver: Callable[[Rules, Draft, str, str, str, int, int], None]
    """Move units that a seller has set aside to a buyer, who has paid so many nano for them."""
