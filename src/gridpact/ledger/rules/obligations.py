"""A member's contracts of one slot, and the allocation of its meter reading to them."""

from collections.abc import Sequence
from enum import IntEnum

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import Side
from gridpact.core.units import floor_divide, split_by_largest_remainder


class Allocation(IntEnum):
    """Rule by which one meter reading covers several contracts."""

    IN_ORDER = 1
    PRO_RATA = 2
    AS_SENT = 3
    """In proportion to the energy that each seller sent. A microgrid's buyer owes only that."""
    SCALED = 4
    """Each contract shrinks by the ratio of the reading to the ordered energy, rounded down."""


class Obligation(Wire, frozen=True):
    """Energy that a member has contracted to supply or consume in a slot."""

    number: Natural
    """Number of the trade or flow within the slot."""
    counterparty: Name
    energy_wh: Natural
    """Contracted energy, net of curtailment."""


class SlotObligations(Wire, frozen=True):
    """All of a member's sales or purchases in a slot, also those that it has fulfilled."""

    start_s: Natural
    side: Side
    allocation: Allocation
    obligations: list[Obligation]
    """In the order of their allocation, which also breaks ties in rounding."""


def allocate_reading(
    allocation: Allocation, reading_wh: int, due_wh: Sequence[int], ordered_wh: int = 0
) -> list[int]:
    """Return the part of each contract's due energy that a meter reading covers.

    >>> allocate_reading(Allocation.IN_ORDER, 8, [5, 5])
    [5, 3]
    """
    if allocation == Allocation.SCALED:
        whole_wh = max(1, ordered_wh, sum(due_wh))
        return [floor_divide(wh * min(reading_wh, whole_wh), whole_wh) for wh in due_wh]
    available_wh = min(reading_wh, sum(due_wh))
    if allocation != Allocation.IN_ORDER:
        return split_by_largest_remainder(available_wh, due_wh)
    parts_wh = []
    for energy_wh in due_wh:
        parts_wh.append(min(available_wh, energy_wh))
        available_wh -= parts_wh[-1]
    return parts_wh
