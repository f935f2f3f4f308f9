"""Pure calculation of a cycle's allocations, obligations, fines and banking."""

from collections.abc import Mapping
from typing import NamedTuple

from gridpact.core.units import (
    NANO_PER_MICRO,
    PERMILLE,
    ceil_divide,
    floor_divide,
    split_by_largest_remainder,
)
from gridpact.ledger.allowances.types import Duty, Flows, SchemeRules

FINE_MAX_NANO = 2**56
"""Cap on one member's fine per cycle (72 million currency units), so that an overflow cannot
prevent a cycle from closing.
"""


def within_budget(wanted: Mapping[str, int], budget: int) -> dict[str, int]:
    """Return each member's requested amount, scaled down pro rata if the budget is exceeded.

    >>> within_budget({"a": 30, "b": 10}, 100), within_budget({"a": 30, "b": 10}, 20)
    ({'a': 30, 'b': 10}, {'a': 15, 'b': 5})
    """
    names = sorted(wanted)
    if sum(wanted.values()) <= budget:
        return {name: wanted[name] for name in names}
    shares = split_by_largest_remainder(budget, [wanted[name] for name in names])
    return dict(zip(names, shares, strict=True))


def due_units(duty: Duty, emitted_ug: int, rules: SchemeRules) -> tuple[int, int]:
    """Return the units that a member must surrender and the remainder in micrograms.

    The remainder is carried to the next cycle, so rounding never loses or adds emissions.
    """
    if not duty.obliged or emitted_ug < rules.threshold * rules.unit_ug:
        return duty.owed, duty.rest_ug
    units, rest_ug = divmod(emitted_ug + duty.rest_ug, rules.unit_ug)
    return duty.owed + units, rest_ug


def fine_micro(rules: SchemeRules, traded: int, turnover_nano: int) -> int:
    """Return the fine per missing unit: the fixed fine or a multiple of the average price.

    The larger applies, and the multiple is rounded up. A cycle without trades uses the fixed fine.
    """
    if not traded:
        return rules.fine_micro
    whole_nano = turnover_nano * rules.fine_price_permille
    average_micro = ceil_divide(whole_nano, traded * PERMILLE * NANO_PER_MICRO)
    return max(rules.fine_micro, average_micro)


class CycleOutcome(NamedTuple):
    """The outcome of closing a cycle for one member."""

    flows: Flows
    """The member's allowance totals after the close, with `held` at zero."""
    missing: int
    owed: int
    fine_nano: int


def close_flows(flows: Flows, due: int, rules: SchemeRules, price_micro: int) -> CycleOutcome:
    """Settle one member's cycle, rounding banked and owed units down.

    Args:
        flows: flows before the close; all held units count as unlocked.
        price_micro: fine per missing unit.
    """
    more = min(flows.held, due - flows.surrendered) if rules.automatic else 0
    surrendered, left = flows.surrendered + more, flows.held - more
    missing = due - surrendered
    banked = min(floor_divide(left * rules.banked_permille, PERMILLE), rules.banked_max)
    return CycleOutcome(
        Flows(
            flows.allocated,
            flows.carried,
            flows.received,
            flows.sent,
            0,
            surrendered,
            flows.cancelled,
            left - banked,
            banked,
        ),
        missing,
        floor_divide(missing * rules.owed_permille, PERMILLE),
        min(missing * price_micro * NANO_PER_MICRO, FINE_MAX_NANO),
    )
