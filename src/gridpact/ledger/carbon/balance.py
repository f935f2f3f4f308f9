"""Carbon conservation invariants, checked from the state alone at every barrier."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator

from gridpact.core.model import CarbonStatement, CarbonStore, SlotCarbon, SlotState
from gridpact.ledger.kernel import Draft, State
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
    return CarbonBalance(state).find_violations()


class CarbonBalance:
    """The balances of `carbon_residuals`, recomputed only for the days that change."""

    def __init__(self, state: State) -> None:
        self._draft = Draft(state, 0)
        self._day_of: dict[str, str] = {}
        """Billing day of each slot, by the key of its totals."""
        self._slots: dict[str, dict[str, SlotCarbon]] = defaultdict(dict)
        """Slot totals by day and key."""
        self._stored_ug: Counter[str] = Counter()
        """Charged minus discharged carbon of these slots, by market."""
        self._has_closure = False
        self._stale_slots: set[str] = set()
        self._stale_days: set[str] = set()
        """Days that have changed since they last balanced."""
        self.note_changes(state.entries)

    def note_changes(self, keys: Iterable[str]) -> None:
        """Note the keys that were written or deleted."""
        for key in keys:
            if not key.startswith(("slot/", "slot-carbon/", "carbon/", "closure/")):
                continue
            name, _, rest = key.partition("/")
            if name == "carbon":
                self._stale_days.add(rest.partition("/")[2])
            elif name == "closure":
                self._has_closure = self._draft.entry(key) is not None
            elif name == "slot-carbon" or f"slot-carbon/{rest}" in self._day_of:
                self._stale_slots.add(f"slot-carbon/{rest}")

    def find_violations(self) -> list[str]:
        """Return a message for each violated balance."""
        while self._stale_slots:
            self._update_slot(self._stale_slots.pop())
        by_day = {day: list(self._check_day(day)) for day in sorted(self._stale_days)}
        self._stale_days = {day for day, problems in by_day.items() if problems}
        return [
            *(text for problems in by_day.values() for text in problems),
            *self._check_storage(),
        ]

    def _update_slot(self, key: str) -> None:
        _, market, start_s = key.split("/")
        if (day := self._day_of.pop(key, None)) is not None:
            former = self._slots[day].pop(key)
            self._stored_ug[market] -= former.charged_ug - former.discharged_ug
            self._stale_days.add(day)
            if not self._slots[day]:
                del self._slots[day]
        if (carbon := self._draft.get(key, SlotCarbon)) is not None:
            day = self._draft.require(slot_key(market, int(start_s)), SlotState).tariff.billing_day
            self._day_of[key] = day
            self._slots[day][key] = carbon
            self._stored_ug[market] += carbon.charged_ug - carbon.discharged_ug
            self._stale_days.add(day)

    def _check_day(self, day: str) -> Iterator[str]:
        slots = self._slots.get(day, {})
        for key, carbon in sorted(slots.items()):
            if carbon.residual_wh or carbon.residual_ug:
                yield f"{key}: {carbon.residual_wh} Wh, {carbon.residual_ug} ug from balancing"
        keys = self._draft.group(f"carbon/{day}")
        statements = [self._draft.require(key, CarbonStatement) for key in keys]
        for name in SUMMED:
            members_sum = sum(getattr(statement, name) for statement in statements)
            slots_sum = sum(getattr(carbon, name) for carbon in slots.values())
            if not self._agree(members_sum, slots_sum):
                yield (
                    f"carbon of {day}: {name} is {members_sum} in statements, {slots_sum} in slots"
                )

    def _check_storage(self) -> Iterator[str]:
        stored = self._stored_ug.copy()
        for key in self._draft.group("archived-days"):
            stored[key.partition("/")[2]] += self._draft.require(key, ArchivedDays).stored_ug
        in_storage: Counter[str] = Counter()
        for key in self._draft.group("carbon-store"):
            in_storage[key.split("/")[2]] += self._draft.require(key, CarbonStore).held_ug
        for market in sorted(stored.keys() | in_storage.keys()):
            if not self._agree(in_storage[market], stored[market]):
                text = f"storages hold {in_storage[market]} ug, slots say {stored[market]} ug"
                yield f"carbon of {market}: {text}"

    def _agree(self, members_sum: int, slots_sum: int) -> bool:
        return members_sum == slots_sum or (self._has_closure and members_sum < slots_sum)
