"""Surrender, cancellation, transfer and sale of allowances by members."""

import msgspec

from gridpact.core.codec import plus
from gridpact.core.model import Side, Verdict
from gridpact.core.units import NANO_PER_MICRO
from gridpact.ledger.allowances.emissions import validate_cycle
from gridpact.ledger.allowances.keys import (
    REGISTER,
    cycle_key,
    holding_key,
    holding_of,
    is_automatic,
    scheme_key,
)
from gridpact.ledger.allowances.records import record_trade
from gridpact.ledger.allowances.terms import DayTrade
from gridpact.ledger.allowances.types import (
    AllowanceHolding,
    AllowancesPayload,
    CancelAllowances,
    Cycle,
    CycleState,
    Scheme,
    SurrenderAllowances,
    SurrenderPayload,
    TransferAllowances,
)
from gridpact.ledger.days.goods import find_booking_day
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.kernel import Account, Draft, account_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules

TURNOVER_MAX_NANO = 2**62
"""Cap on recorded turnover; sales beyond it change neither the average price nor `paid_nano`."""


def surrender(call: Call, body: SurrenderAllowances, payload: SurrenderPayload) -> Verdict:
    """Surrender allowances for the sender's verified emissions.

    Rejections: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG: closed, EMISSIONS_UNVERIFIED,
    HOLDING_SHORT, SURRENDER_TOO_MUCH.
    """
    draft, quantity = call.draft, payload.quantity
    verdict = validate_cycle(draft, body.scheme, body.cycle, CycleState.VERIFIED)
    if verdict == Verdict.CYCLE_STATE_WRONG:
        cycle = draft.require(cycle_key(body.scheme, body.cycle), Cycle)
        return Verdict.EMISSIONS_UNVERIFIED if cycle.state == CycleState.OPEN else verdict
    if verdict != Verdict.ACCEPTED:
        return verdict
    holding = holding_of(draft, call.sender, body.scheme)
    if quantity > _free(holding):
        return Verdict.HOLDING_SHORT
    if quantity > holding.duty.due - holding.flows.surrendered:
        return Verdict.SURRENDER_TOO_MUCH
    flows = plus(holding.flows, held=-quantity, surrendered=quantity)
    _put(draft, call.sender, body.scheme, msgspec.structs.replace(holding, flows=flows))
    return Verdict.ACCEPTED


def cancel(call: Call, body: CancelAllowances, payload: AllowancesPayload) -> Verdict:
    """Cancel allowances permanently. Rejections: UNKNOWN_GOOD, HOLDING_SHORT."""
    draft, quantity = call.draft, payload.quantity
    if not _exists(draft, body.scheme):
        return Verdict.UNKNOWN_GOOD
    holding = holding_of(draft, call.sender, body.scheme)
    if quantity > _free(holding):
        return Verdict.HOLDING_SHORT
    flows = plus(holding.flows, held=-quantity, cancelled=quantity)
    _put(draft, call.sender, body.scheme, msgspec.structs.replace(holding, flows=flows))
    return Verdict.ACCEPTED


def transfer(call: Call, body: TransferAllowances, payload: AllowancesPayload) -> Verdict:
    """Lock allowances for a transfer. Rejections: UNKNOWN_GOOD, HOLDING_SHORT."""
    if not _exists(call.draft, body.scheme):
        return Verdict.UNKNOWN_GOOD
    return lock(call.rules, call.draft, call.sender, body.scheme, payload.quantity)


def apply_transfer(
    claimed: DeferredContext, body: TransferAllowances, payload: AllowancesPayload
) -> Verdict:
    """Deliver the allowances, or unlock them if rejected. Rejections: UNKNOWN_PARTY."""
    draft, sender, quantity = claimed.draft, claimed.sender, payload.quantity
    if draft.get(account_key(body.participant), Account) is None:
        unlock(claimed.rules, draft, sender, body.scheme, quantity)
        return Verdict.UNKNOWN_PARTY
    _move(draft, sender, body.participant, body.scheme, quantity)
    return Verdict.ACCEPTED


def _exists(draft: Draft, scheme: str) -> bool:
    return draft.get(scheme_key(scheme), Scheme) is not None


def _free(holding: AllowanceHolding) -> int:
    """Return the held units that are not locked for an offer or a transfer."""
    return holding.flows.held - holding.locked


def _put(draft: Draft, owner: str, scheme: str, holding: AllowanceHolding) -> None:
    draft.put(holding_key(owner, scheme), holding)


# Order book callbacks


def _unit_nano(_: Rules, draft: Draft, scheme: str) -> int | Verdict:
    """Return the cost in nano of one allowance at a price of 1 micro. Rejections: UNKNOWN_GOOD."""
    return NANO_PER_MICRO if _exists(draft, scheme) else Verdict.UNKNOWN_GOOD


def lock(_: Rules, draft: Draft, owner: str, scheme: str, quantity: int) -> Verdict:
    """Lock allowances. Rejections: HOLDING_SHORT."""
    holding = holding_of(draft, owner, scheme)
    if quantity > _free(holding):
        return Verdict.HOLDING_SHORT
    _put(draft, owner, scheme, plus(holding, locked=quantity))
    return Verdict.ACCEPTED


def unlock(_: Rules, draft: Draft, owner: str, scheme: str, quantity: int) -> None:
    """Release locked allowances."""
    holding = draft.require(holding_key(owner, scheme), AllowanceHolding)
    _put(draft, owner, scheme, plus(holding, locked=-quantity))


def _move(
    draft: Draft, sender: str, receiver: str, scheme: str, quantity: int, paid_nano: int = 0
) -> None:
    """Move locked allowances to the receiver, which may be the sender itself."""
    holding = draft.require(holding_key(sender, scheme), AllowanceHolding)
    flows = plus(holding.flows, held=-quantity, sent=quantity)
    paid = _clamp(holding.paid_nano - paid_nano)
    _put(
        draft,
        sender,
        scheme,
        AllowanceHolding(flows, holding.locked - quantity, paid, holding.duty),
    )
    holding = holding_of(draft, receiver, scheme)
    flows = plus(holding.flows, held=quantity, received=quantity)
    paid = _clamp(holding.paid_nano + paid_nano)
    _put(draft, receiver, scheme, AllowanceHolding(flows, holding.locked, paid, holding.duty))


def _clamp(paid_nano: int) -> int:
    """Clamp a running total of allowances or money, so that its overflow cannot fail a trade."""
    return max(-TURNOVER_MAX_NANO, min(TURNOVER_MAX_NANO, paid_nano))


def _deliver(
    rules: Rules, draft: Draft, seller: str, buyer: str, scheme: str, quantity: int, paid_nano: int
) -> None:
    """Deliver sold allowances and add the sale to the cycle's turnover."""
    _move(draft, seller, buyer, scheme, quantity, paid_nano)
    if is_automatic(draft, scheme) and (booking := find_booking_day(rules, draft)):
        for member, side in ((seller, Side.OFFER), (buyer, Side.BID)):
            record_trade(draft, member, DayTrade(booking.day, side, quantity, paid_nano, quantity))
    key = cycle_key(scheme, draft.require(scheme_key(scheme), Scheme).cycle)
    cycle = draft.get(key, Cycle)
    if cycle is None or cycle.state == CycleState.CLOSED:
        return
    if cycle.turnover_nano + paid_nano <= TURNOVER_MAX_NANO:
        draft.put(key, plus(cycle, traded=quantity, turnover_nano=paid_nano))


ALLOWANCE_GOODS = Register(
    name=REGISTER, unit_nano=_unit_nano, lock=lock, unlock=unlock, deliver=_deliver
)
"""Hooks by which the order book escrows and delivers the allowances of a scheme."""
