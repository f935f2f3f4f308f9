"""The conservation checks of an audit, at a cost that follows the changes and not the state."""

from collections.abc import Iterable, Iterator, Mapping

from gridpact.core.model import Phase, SlotCarbon, SlotState
from gridpact.ledger.allowances.balance import allowance_residuals
from gridpact.ledger.app.conservation import (
    describe_residuals,
    energy_residual_wh,
    escrow_residual_nano,
    money_residual_nano,
)
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.carbon.balance import CarbonBalance, carbon_residuals
from gridpact.ledger.certificates.balance import beyond_capacity, certificate_residuals, days_of
from gridpact.ledger.days.balance import find_billing_violations
from gridpact.ledger.kernel import Account, Draft, Entry, State
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.succession.types import IMPORT


class _Sum:
    """A sum of named amounts, each of which can be replaced."""

    def __init__(self) -> None:
        self.total_nano = 0
        self._amounts: dict[str, int] = {}

    def put(self, name: str, amount_nano: int) -> None:
        self.total_nano += amount_nano - self._amounts.pop(name, 0)
        if amount_nano:
            self._amounts[name] = amount_nano


class RunningBalances:
    """Sums over a state, all of whose later changes must be passed to `check`."""

    def __init__(self, rules: Rules, state: State) -> None:
        self._rules = rules
        self._state = state
        self._money = _Sum()
        self._escrow = _Sum()
        """Escrow in accounts counts as positive, and reservations as negative."""
        self._carbon = CarbonBalance(state)
        self._positions = {
            name: leaf.held_nano
            for name, leaf in LEAVES.items()
            if leaf.of_a_slot and leaf.held_nano is not None
        }
        """For each kind of position in a slot, the function that returns its reservation."""
        self._reserved_nano: dict[str, dict[Phase, int]] = {}
        """Reservation of a group of positions in each phase, so a phase change decodes none."""
        self._stale_slots: set[str] = set()
        """Slots whose reservations may have changed, as `<market>/<start>`."""
        self._are_allowances_stale = False
        self._note_changes(state.entries)

    def check(self, changes: Mapping[str, Entry | None], *, all_accounts: bool) -> list[str]:
        """Return the imbalances of the changes and, with `all_accounts`, those of all money."""
        self._note_changes(changes)
        self._carbon.note_changes(changes)
        if IMPORT in self._state.entries:  # a part of the carried state is still missing
            return []
        problems = []
        if all_accounts:
            problems += describe_residuals(*self._compute_residuals())
        if all_accounts and self._are_allowances_stale:
            self._are_allowances_stale = False
            problems += allowance_residuals(self._state)
        return [*problems, *self._check_changes(changes)]

    def compare_with_full_pass(self) -> list[str]:
        """Return a message if adding up the whole state gives other sums than the running ones."""
        state = self._state
        running = (*self._compute_residuals(), self._carbon.find_violations())
        full = (money_residual_nano(state), escrow_residual_nano(state), carbon_residuals(state))
        if running == full:
            return []
        return [
            f"money, escrow and carbon are off by {full} in the state, {running} in its changes"
        ]

    def _note_changes(self, keys: Iterable[str]) -> None:
        for key in keys:
            name, _, rest = key.partition("/")
            if name in self._positions:
                slot = rest.partition("/")[2]
                self._reserved_nano.pop(f"{name}/{slot}", None)
                self._stale_slots.add(slot)
            elif name == "slot":
                self._stale_slots.add(rest)
            elif name in ("account", "system"):
                entry = self._state.entries.get(key)
                account = entry.value if entry and isinstance(entry.value, Account) else None
                self._money.put(key, account.available_nano + account.escrow_nano if account else 0)
                self._escrow.put(key, account.escrow_nano if account and name == "account" else 0)
            elif (held_nano := LEAVES[name].held_nano) is not None:
                entry = self._state.entries.get(key)
                self._escrow.put(key, -held_nano(entry.value, Phase.OPEN) if entry else 0)
            elif name.startswith("allowance"):
                self._are_allowances_stale = True

    def _compute_residuals(self) -> tuple[int, int]:
        """Return the residuals of money and of escrow, in nano-currency."""
        for slot in self._stale_slots:
            reserved_nano = sum(self._sum_reservations(name, slot) for name in self._positions)
            self._escrow.put(f"slot/{slot}", -reserved_nano)
        self._stale_slots.clear()
        return self._money.total_nano, self._escrow.total_nano

    def _sum_reservations(self, name: str, slot: str) -> int:
        group = f"{name}/{slot}"
        if group not in self._reserved_nano:
            values = [self._state.entries[key].value for key in self._state.group(group)]
            if not values:
                return 0
            held_nano = self._positions[name]
            self._reserved_nano[group] = {
                phase: sum(held_nano(value, phase) for value in values) for phase in Phase
            }
        phase = Draft(self._state, 0).require(f"slot/{slot}", SlotState).phase
        return self._reserved_nano[group][phase]

    def _check_changes(self, changes: Mapping[str, Entry | None]) -> Iterator[str]:
        rules = self._rules
        state = self._state
        has_carbon = False
        for key, entry in changes.items():
            value = None if entry is None else entry.value
            if type(value) is SlotState:
                _, market, start_s = key.split("/")
                if residual_wh := energy_residual_wh(rules, state, market, int(start_s), value):
                    yield f"{key} is unbalanced by {residual_wh} Wh"
            elif type(value) is SlotCarbon:
                has_carbon = True
        if has_carbon:
            yield from self._carbon.find_violations()
        for mechanism in MECHANISMS.values():
            yield from mechanism.audit(state, changes)
        yield from find_billing_violations(state, changes)
        if days := days_of(changes):
            yield from certificate_residuals(state, days)
            yield from beyond_capacity(rules, state, days)
