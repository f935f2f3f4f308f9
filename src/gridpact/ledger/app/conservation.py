"""Conservation invariants, computed from the state alone; see also `running_balances`.

The handlers preserve these sums by construction; auditors verify them independently.
"""

from functools import cache, partial

from gridpact.core.model import Phase, SlotReadings, SlotState
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Account, Draft, State, owner_of
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import position_group, slot_key
from gridpact.ledger.settlement import choose_readings


def money_residual_nano(state: State) -> int:
    """Add up all accounts, escrow included; 0 when no money appeared or vanished."""
    total = 0
    for group in ("system", "account"):
        for key in state.group(group):
            account = state.entries[key].value
            if isinstance(account, Account):
                total += account.available_nano + account.escrow_nano
    return total


def escrow_residual_nano(state: State) -> int:
    """Return the accounts' total escrow minus all recorded reservations; 0 if they agree."""
    residual = sum(
        account.escrow_nano
        for key in state.group("account")
        if isinstance(account := state.entries[key].value, Account)
    )
    get_phase = cache(partial(_get_phase, state))  # each slot has entries of many members
    for key in state.entries:
        namespace, _, rest = key.partition("/")
        leaf = LEAVES[namespace]
        if leaf.held_nano is not None:
            phase = get_phase(rest.partition("/")[2]) if leaf.of_a_slot else Phase.OPEN
            residual -= leaf.held_nano(state.entries[key].value, phase)
    return residual


def _get_phase(state: State, market_and_start: str) -> Phase:
    market, start_s = market_and_start.split("/")
    key = slot_key(market, int(start_s))
    slot = state.entries[key].value
    if not isinstance(slot, SlotState):
        raise TypeError(key)
    return slot.phase


def energy_residual_wh(
    rules: Rules, state: State, market: str, start_s: int, slot: SlotState
) -> int:
    """Return a slot's energy imbalance; 0 if every Wh has a source and a destination.

    From clearing on, sales equal purchases. From settlement until `final`, the members' net
    injection equals the settled grid export minus the grid import.
    """
    mechanism, draft = rules.mechanism(market), Draft(state, 0)
    residual = 0
    if Phase.CLEARED <= slot.phase < Phase.FINAL:
        residual += mechanism.residual_wh(draft, market, start_s, slot)
    if slot.phase == Phase.SETTLED:
        net_wh = 0
        for key in draft.group(position_group("readings", market, start_s)):
            readings = draft.require(key, SlotReadings)
            chosen = readings.settled or choose_readings(readings.readings)
            net_wh += rules.compute_injection_wh(draft, market, start_s, owner_of(key), chosen)
        residual += abs(net_wh - (slot.grid_export_wh - slot.grid_import_wh))
    return residual


def describe_residuals(money_nano: int, escrow_nano: int) -> list[str]:
    """Return a message for each of the two residuals that is not 0."""
    problems = []
    if money_nano:
        problems.append(f"money: accounts sum to {money_nano} nano, not 0")
    if escrow_nano:
        problems.append(
            f"escrow: accounts hold {escrow_nano} nano more than orders and contracts need"
        )
    return problems
