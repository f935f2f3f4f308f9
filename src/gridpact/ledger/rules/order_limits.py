"""The most energy that a member may sell or buy in a slot, in every market design.

Each market adds up a member's orders and contracts of a slot and passes the sum to `check_total`.
Agents call `read_limit`, which needs only entries that the member may see. Limits change only at a
barrier, so the order of transactions within a phase does not decide a verdict.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from gridpact.core.model import Side, Verdict
from gridpact.core.units import SECONDS_PER_HOUR, ceil_divide
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.device_limits import UnitLimits, compute_output_range, unit_limits_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Claimed, rules_version
from gridpact.ledger.rules.terms import StateReader

ORDER_LIMITS_SINCE = 7
"""First rules version in which every market enforces the limits."""


class EnergyLimit(NamedTuple):
    """The maximum sum of a member's orders and contracts on one side of a slot."""

    energy_wh: int
    verdict: Verdict
    """The rejection of a larger sum, which also says where the limit comes from."""


def read_limit(
    state: StateReader, market: Market, member: str, start_s: int, side: Side
) -> EnergyLimit | None:
    """Return the tightest limit of a member on one side of a slot, or None if it has none."""
    return min(_list_limits(state, market, member, start_s, side), default=None)


def _list_limits(
    state: StateReader, market: Market, member: str, start_s: int, side: Side
) -> Iterator[EnergyLimit]:
    # Devices that are registered for certificates do not count: they say nothing about a battery.
    if side == Side.OFFER and (unit := state.get(unit_limits_key(member), UnitLimits)):
        power = compute_output_range(unit)
        length_s = end_of_slot_s(state, market, start_s) - start_s
        energy_wh = ceil_divide(((power and power.max_w) or 0) * length_s, SECONDS_PER_HOUR)
        yield EnergyLimit(energy_wh, Verdict.BEYOND_DEVICES)


def read_enforced_limit(
    call: Call | Claimed, market: Market, member: str, start_s: int, side: Side
) -> EnergyLimit | None:
    """Return `read_limit`, or None under rules that do not enforce it."""
    if rules_version(call.rules, call.draft) < ORDER_LIMITS_SINCE:
        return None
    return read_limit(call.draft, market, member, start_s, side)


def check_total(
    call: Call | Claimed, market: Market, member: str, start_s: int, side: Side, total_wh: int
) -> Verdict:
    """Check the sum of a member's orders and contracts on one side of a slot against its limits."""
    limit = read_enforced_limit(call, market, member, start_s, side)
    return limit.verdict if limit is not None and total_wh > limit.energy_wh else Verdict.ACCEPTED
