"""Carbon conservation invariants, checked from the state alone at every barrier."""

from __future__ import annotations

from collections import defaultdict

from gridpact.core.model import CarbonStatement, CarbonStore, SlotCarbon, SlotState
from gridpact.ledger.kernel import State
from gridpact.ledger.rules.archived_days import ArchivedDays
from gridpact.ledger.rules.keys import slot_key

SUMMED = (
    "load_wh",
    "generated_wh",
    "charged_wh",
    "discharged_wh",
    "load_ug",
    "charged_ug",
    "discharged_ug",
)
"""Fields that both slot totals and member statements contain."""


def carbon_residuals(state: State) -> list[str]:
    """Return a message for each violated carbon balance.

    Each slot must balance, the members' statements of a day must sum to its slot totals, and stored
    carbon must equal charged minus discharged carbon. Closing an account deletes the member's
    statements and storage, so after any closure the members' sums may be below the slot totals.
    """
    problems = []
    by_day: dict[str, list[int]] = defaultdict(lambda: [0] * len(SUMMED))
    stored: dict[str, int] = defaultdict(int)
    for key in state.group("archived-days"):
        if isinstance(archived := state.entries[key].value, ArchivedDays):
            stored[key.partition("/")[2]] = archived.stored_ug
    for key in sorted(state.group("slot-carbon")):
        carbon, (_, market, start_s) = state.entries[key].value, key.split("/")
        slot = state.entries[slot_key(market, int(start_s))].value
        if not isinstance(carbon, SlotCarbon) or not isinstance(slot, SlotState):
            continue
        if carbon.residual_wh or carbon.residual_ug:
            problems.append(
                f"{key}: {carbon.residual_wh} Wh, {carbon.residual_ug} ug from balancing"
            )
        _add(by_day[slot.tariff.billing_day], carbon)
        stored[market] += carbon.charged_ug - carbon.discharged_ug
    stated: dict[str, list[int]] = defaultdict(lambda: [0] * len(SUMMED))
    for key, entry in state.entries.items():
        if isinstance(entry.value, CarbonStatement):
            _add(stated[key.split("/")[2]], entry.value)
    for day in sorted(by_day.keys() | stated.keys()):
        for name, members_sum, slots_sum in zip(SUMMED, stated[day], by_day[day], strict=True):
            if not _agree(state, members_sum, slots_sum):
                problems.append(
                    f"carbon of {day}: {name} is {members_sum} in statements, {slots_sum} in slots"
                )
    in_storage: dict[str, int] = defaultdict(int)
    for key in state.group("carbon-store"):
        store = state.entries[key].value
        if isinstance(store, CarbonStore):
            in_storage[key.split("/")[2]] += store.held_ug
    for market in sorted(stored.keys() | in_storage.keys()):
        if not _agree(state, in_storage[market], stored[market]):
            text = f"storages hold {in_storage[market]} ug, slots say {stored[market]} ug"
            problems.append(f"carbon of {market}: {text}")
    return problems


def _add(sums: list[int], value: SlotCarbon | CarbonStatement) -> None:
    for index, name in enumerate(SUMMED):
        sums[index] += getattr(value, name)


def _agree(state: State, members_sum: int, slots_sum: int) -> bool:
    if members_sum == slots_sum:
        return True
    any_closure = any(key.startswith("closure/") for key in state.entries)
    return any_closure and members_sum <= slots_sum
