"""The own prices by which a slot is settled, and their exception for a grid operator's allocation.

A supplier bills only the energy that the grid operator did not allocate. If a member stayed out of
an allocation, nobody would pay for that energy.
"""

from gridpact.core.codec import Natural, Wire
from gridpact.core.model import SlotTariff
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.own_prices import OWN_PRICE_DAY_LEAF, read_own_tariffs


class AllocatedSlots(Wire, frozen=True):
    """The slots of a day whose daily bills follow the grid operator's allocation."""

    starts_s: list[Natural]


ALLOCATED_LEAF = Leaf("allocated-slots", AllocatedSlots, Privacy.PUBLIC)


def allocated_key(market: str, day: str) -> str:
    """Return the key of a day's `AllocatedSlots`; only a day with own prices has one."""
    return f"{ALLOCATED_LEAF.name}/{market}/{day}"


def read_latest_tariffs(
    draft: Draft, market: str, start_s: int, tariff: SlotTariff, day: DayReadings
) -> dict[str, SlotTariff]:
    """Return the members' own tariffs that bind in a slot according to the latest readings."""
    return {} if day.is_stated else read_own_tariffs(draft, market, start_s, tariff)


def read_settled_tariffs(
    draft: Draft, market: str, start_s: int, tariff: SlotTariff
) -> dict[str, SlotTariff]:
    """Return the members' own tariffs by which a slot stands on the daily bills."""
    allocated = draft.get(allocated_key(market, tariff.billing_day), AllocatedSlots)
    is_allocated = allocated is not None and start_s in allocated.starts_s
    return {} if is_allocated else read_own_tariffs(draft, market, start_s, tariff)


def note_allocation(draft: Draft, market: str, start_s: int, day: DayReadings) -> None:
    """Store whether a slot is settled by an allocation, which a later file may add or withdraw."""
    key = allocated_key(market, day.prices.day)
    stored = draft.get(key, AllocatedSlots)
    starts_s = set(stored.starts_s if stored is not None else ())
    has_changed = day.is_stated != (start_s in starts_s)
    if has_changed and draft.group(f"{OWN_PRICE_DAY_LEAF.name}/{market}/{day.prices.day}"):
        draft.put(key, AllocatedSlots(sorted(starts_s ^ {start_s})))
