"""State keys and namespaces of the allowance registry."""

import msgspec

from gridpact.core.codec import plus
from gridpact.ledger.allowances.terms import SCHEME, AllowanceCorrections, AllowancePlan
from gridpact.ledger.allowances.types import (
    AllocationPayload,
    AllowanceHolding,
    AllowanceStatement,
    Cycle,
    CycleState,
    Duty,
    EmissionsPayload,
    Flows,
    Scheme,
)
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.keys import Leaf, of_kind, of_slot

REGISTER = "allowances"
"""Name of this registry on the order book."""
PLAN, CORRECTIONS = "allowance-plan", "allowance-corrections"
NO_FLOWS = Flows(0, 0, 0, 0, 0, 0, 0, 0, 0)
NO_DUTY = Duty(0, 0, 0, 0, 0, 0)
NOTHING_HELD = AllowanceHolding(NO_FLOWS, 0, 0, NO_DUTY)


def scheme_key(scheme: str) -> str:
    """Return the key of a scheme's policy and latest cycle number."""
    return f"allowance-scheme/{scheme}"


def cycle_key(scheme: str, cycle: int) -> str:
    """Return the key of a cycle's public totals."""
    return f"allowance-cycle/{scheme}/{cycle}"


def holding_key(owner: str, scheme: str) -> str:
    """Return the key of a member's allowances in one scheme."""
    return f"allowances/{owner}/{scheme}"


def statement_key(owner: str, scheme: str, cycle: int) -> str:
    """Return the key of a member's statement for a closed cycle."""
    return f"allowance-statement/{owner}/{scheme}/{cycle}"


def allocation_key(owner: str, scheme: str) -> str:
    """Return the key of a member's pending allocation for the next cycle."""
    return f"allocation/{owner}/{scheme}"


def emissions_key(owner: str, scheme: str) -> str:
    """Return the key of a member's declared emissions in the open cycle."""
    return f"emissions/{owner}/{scheme}"


def corrections_key(owner: str) -> str:
    """Return the key of the corrections that concern a member's allowances in a real market."""
    return f"{CORRECTIONS}/{owner}"


def is_automatic(draft: Draft, scheme: str) -> bool:
    """Return whether a scheme is a real market's, in which no authority has a say."""
    return scheme == SCHEME and draft.entry(PLAN) is not None


def is_bound(holding: AllowanceHolding) -> bool:
    """Return whether a holding blocks account closure; untouched banked allowances do not."""
    flows = holding.flows
    carried_only = msgspec.structs.replace(NO_FLOWS, carried=flows.held, held=flows.held)
    return holding != AllowanceHolding(carried_only, 0, 0, NO_DUTY)


def _lapse(draft: Draft, key: str) -> None:
    """Book a closing account's banked allowances as lapsed in the cycle that banked them."""
    _, _, scheme = key.split("/")
    left = draft.require(key, AllowanceHolding).flows.held
    if not left:
        return
    number = draft.require(scheme_key(scheme), Scheme).cycle
    cycle = draft.require(cycle_key(scheme, number), Cycle)
    if cycle.state != CycleState.CLOSED:
        flows = plus(cycle.flows, carried=-left, held=-left)
        draft.put(cycle_key(scheme, number), msgspec.structs.replace(cycle, flows=flows))
        number -= 1
        cycle = draft.require(cycle_key(scheme, number), Cycle)
    flows = plus(cycle.flows, lapsed=left, banked=-left)
    draft.put(cycle_key(scheme, number), msgspec.structs.replace(cycle, flows=flows))


ALLOWANCE_LEAVES = (
    Leaf("allowance-scheme", Scheme, Privacy.PUBLIC, of_kind),
    Leaf("allowance-cycle", Cycle, Privacy.PUBLIC, of_kind),
    Leaf("allowances", AllowanceHolding, Privacy.OWNED, of_slot, keeps_open=is_bound, leave=_lapse),
    Leaf("allowance-statement", AllowanceStatement, Privacy.OWNED, of_slot),
    Leaf("allocation", AllocationPayload, Privacy.OWNED, of_slot),
    Leaf("emissions", EmissionsPayload, Privacy.OWNED, of_slot),
    Leaf(PLAN, AllowancePlan, Privacy.PUBLIC),
    Leaf(CORRECTIONS, AllowanceCorrections, Privacy.OWNED, of_kind),
)


def holding_of(draft: Draft, owner: str, scheme: str) -> AllowanceHolding:
    """Return a member's holding, or an empty one if it has none."""
    return draft.get(holding_key(owner, scheme), AllowanceHolding) or NOTHING_HELD
