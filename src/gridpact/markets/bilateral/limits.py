"""Unit limits on the sum of a member's contracts in a slot: [XIONG23], (4) and (5)."""

from gridpact.core.model import Side
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.device_limits import UNIT_LIMITS_SINCE, PowerRange, read_power_range
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.order_limits import cap_total_wh
from gridpact.ledger.rules.terms import StateReader


def read_contract_range(
    state: StateReader, genesis: Genesis, member: str, side: Side
) -> PowerRange:
    """Return the power range that a member may contract.

    A member without a registered unit may not sell.

    A ledger that was founded under older rules is exempt from this restriction. Its operator could
    not register limits, so a rules upgrade would stop every seller at once.
    """
    power = read_power_range(state, member, side)
    if side == Side.OFFER and power.max_w is None and genesis.app_version >= UNIT_LIMITS_SINCE:
        return PowerRange(0, 0)
    return power


def fit_total_wh(
    call: Call | DeferredContext,
    market: Market,
    member: str,
    start_s: int,
    side: Side,
    total_wh: int,
) -> int:
    """Reduce a member's total contracted energy in a slot to the maximum that its limits allow."""
    power = read_contract_range(call.draft, call.rules.genesis, member, side)
    length_s = end_of_slot_s(call.draft, market, start_s) - start_s
    return power.fit_wh(cap_total_wh(call.draft, market, member, start_s, side, total_wh), length_s)
