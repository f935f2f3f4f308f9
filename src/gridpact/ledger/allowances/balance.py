"""Conservation invariants of allowances, checked from the state alone at every barrier."""

from msgspec.structs import asdict

from gridpact.core.codec import plus
from gridpact.ledger.allowances.keys import NO_FLOWS, PLAN, cycle_key
from gridpact.ledger.allowances.plan import CYCLES_KEPT
from gridpact.ledger.allowances.terms import SCHEME
from gridpact.ledger.allowances.types import AllowanceHolding, Cycle, CycleState, Scheme
from gridpact.ledger.kernel import State


def allowance_residuals(state: State) -> list[str]:
    """Return a message for each violated allowance balance.

    allocated + carried = held + surrendered + cancelled must hold in total and, including
    transfers, for each member. Each cycle must carry over exactly the amount that the previous one
    banked.
    """
    problems = []
    for key in sorted(state.group("allowance-scheme")):
        scheme, stored = key.split("/")[1], state.entries[key].value
        if isinstance(stored, Scheme):
            problems += _check_scheme(state, scheme, stored.cycle)
    return problems


def _check_scheme(state: State, scheme: str, last: int) -> list[str]:
    problems = []
    first, banked, open_flows = 1, 0, NO_FLOWS
    if scheme == SCHEME and PLAN in state.entries and last > CYCLES_KEPT:
        first = last - CYCLES_KEPT + 1
        banked = _cycle(state, scheme, first).flows.carried
    for number in range(first, last + 1):
        cycle = _cycle(state, scheme, number)
        name = f"allowances of {scheme}, cycle {number}"
        flows = cycle.flows
        if flows.residual or flows.received != flows.sent:
            problems.append(
                f"{name}: sources and uses differ by {flows.residual} allowances; "
                f"{flows.received} were received and {flows.sent} sent"
            )
        if flows.carried != banked:
            problems.append(
                f"{name}: {flows.carried} were carried over, but the previous cycle banked {banked}"
            )
        banked = flows.banked
        if cycle.state != CycleState.CLOSED:
            open_flows = flows
    total = NO_FLOWS
    for key in sorted(state.group(f"allowances/{scheme}")):
        holding = state.entries[key].value
        if isinstance(holding, AllowanceHolding):
            if holding.flows.residual or not 0 <= holding.locked <= holding.flows.held:
                problems.append(
                    f"{key}: sources and uses differ by {holding.flows.residual} allowances; "
                    f"{holding.locked} of the {holding.flows.held} held are locked"
                )
            total = plus(total, **asdict(holding.flows))
    carried = open_flows.carried if open_flows is not NO_FLOWS else banked
    if (total.allocated, total.carried) != (open_flows.allocated, carried):
        text = (
            f"the members' allocated and carried-over allowances are {total.allocated} + "
            f"{total.carried}"
        )
        problems.append(f"allowances of {scheme}: {text}, not {open_flows.allocated} + {carried}")
    if total.received != total.sent:
        problems.append(
            f"allowances of {scheme}: members received {total.received}, but sent {total.sent}"
        )
    return problems


def _cycle(state: State, scheme: str, number: int) -> Cycle:
    cycle = state.entries[cycle_key(scheme, number)].value
    if not isinstance(cycle, Cycle):
        raise TypeError(cycle_key(scheme, number))
    return cycle
