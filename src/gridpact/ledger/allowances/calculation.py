"""Compute shares, duties, fines and carry-over of a cycle, without the ledger."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from gridpact.core.units import ceil_divide, floor_divide, split_by_largest_remainder
from gridpact.ledger.allowances.types import Duty, Flows, SchemeRules

PERMILLE = 1000
NANO_PER_MICRO = 1000
FINE_MAX_NANO = 2**56
"""Most that one member is fined in one cycle, 72 million of the currency, so that no cycle is kept
from closing by a number that fits no account."""


def within_budget(wanted: Mapping[str, int], budget: int) -> dict[str, int]:
    """Return each member's part of a budget: all it wants, or less in proportion.

    >>> within_budget({"a": 30, "b": 10}, 100), within_budget({"a": 30, "b": 10}, 20)
    ({'a': 30, 'b': 10}, {'a': 15, 'b': 5})
    """
    names = sorted(wanted)
    if sum(wanted.values()) <= budget:
        return {name: wanted[name] for name in names}
    shares = split_by_largest_remainder(budget, [wanted[name] for name in names])
    return dict(zip(names, shares, strict=True))


def due_units(duty: Duty, emitted_ug: int, rules: SchemeRules) -> tuple[int, int]:
    """Return how many units a member has to surrender, and the micrograms that make no whole one.

    Rests are carried, so that cycles never count more or less than what was emitted.
    """
    if not duty.obliged or emitted_ug < rules.threshold * rules.unit_ug:
        return duty.owed, duty.rest_ug
    units, rest_ug = divmod(emitted_ug + duty.rest_ug, rules.unit_ug)
    return duty.owed + units, rest_ug


def fine_micro(rules: SchemeRules, traded: int, turnover_nano: int) -> int:
    """Return the fine for one missing unit: the fixed one, or the multiple of the average price.

    The larger counts, so the fixed fine holds in cycles without a trade.
    """
    if not traded:
        return rules.fine_micro
    whole_nano = turnover_nano * rules.fine_price_permille
    average_micro = ceil_divide(whole_nano, traded * PERMILLE * NANO_PER_MICRO)
    return max(rules.fine_micro, average_micro)


class Closed(NamedTuple):
    """What the end of a cycle makes of one member's allowances."""

    flows: Flows
    """With nothing held any more."""
    missing: int
    owed: int
    fine_nano: int


def close_flows(flows: Flows, due: int, rules: SchemeRules, price_micro: int) -> Closed:
    """Settle one member's cycle.

    Args:
        flows: before; what is held is all free.
        price_micro: fine for each missing unit.
    """
    more = min(flows.held, due - flows.surrendered) if rules.automatic else 0
    surrendered, left = flows.surrendered + more, flows.held - more
    missing = due - surrendered
    banked = min(floor_divide(left * rules.banked_permille, PERMILLE), rules.banked_max)
    return Closed(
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
