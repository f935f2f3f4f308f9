"""Close a carbon cycle: fine missing allowances, bank unused ones, and score members.

Source: [XIONG23], section 4.2.5, where who exceeds its quota must buy allowances. Ours: what
happens to members who do not, and to unused allowances.
"""

from __future__ import annotations

from collections.abc import Mapping

import msgspec
from msgspec.structs import asdict

from gridpact.core.codec import plus
from gridpact.core.model import Verdict
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.allowances.calculation import Closed, close_flows, due_units, fine_micro
from gridpact.ledger.allowances.emissions import judge_cycle
from gridpact.ledger.allowances.keys import (
    NO_DUTY,
    NO_FLOWS,
    cycle_key,
    holding_key,
    scheme_key,
    statement_key,
)
from gridpact.ledger.allowances.transfers import ALLOWANCE_GOODS
from gridpact.ledger.allowances.types import (
    AllowanceHolding,
    AllowanceStatement,
    CloseCycle,
    Cycle,
    CycleState,
    Scheme,
)
from gridpact.ledger.goods.trading import empty_book
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of, system_key
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.settlement.score_parts import first_parts
from gridpact.ledger.settlement.scores import CarbonPosition, after_cycle

FUND = system_key("fund")


def close_cycle(call: Call, body: CloseCycle, _: None) -> Verdict:
    """Ask to close a verified cycle. Refusals: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG."""
    return judge_cycle(call.draft, body.scheme, body.cycle, CycleState.VERIFIED)


def apply_close_cycle(claimed: Claimed, body: CloseCycle, _: None) -> Verdict:
    """Settle a cycle for all members; unsold allowances leave the order book first.

    Money moves before anything else is written: a balance may not fit.

    Refusals: as of `close_cycle`, OVERFLOW.
    """
    draft, scheme = claimed.draft, body.scheme
    verdict = judge_cycle(draft, scheme, body.cycle, CycleState.VERIFIED)
    if verdict != Verdict.ACCEPTED:
        return verdict
    rules = draft.require(scheme_key(scheme), Scheme).rules
    cycle = draft.require(cycle_key(scheme, body.cycle), Cycle)
    price_micro = fine_micro(rules, cycle.traded, cycle.turnover_nano)
    before = {
        owner_of(key): draft.require(key, AllowanceHolding)
        for key in draft.group(f"allowances/{scheme}")
    }
    closed = {
        owner: close_flows(holding.flows, holding.duty.due, rules, price_micro)
        for owner, holding in before.items()
    }
    shares = _shares_of_fines(closed) if rules.shared else {}
    _post_fines(draft, closed, shares)
    empty_book(claimed.rules, draft, ALLOWANCE_GOODS, scheme)
    scores = carbon_scores(before, rules.unit_ug)
    total = NO_FLOWS
    for owner, end in closed.items():
        duty = before[owner].duty
        _due, rest_ug = due_units(duty, duty.emitted_ug, rules)
        statement = AllowanceStatement(
            flows=end.flows,
            paid_nano=before[owner].paid_nano,
            duty=duty,
            missing=end.missing,
            owed=end.owed,
            fine_nano=end.fine_nano,
            share_nano=shares.get(owner, 0),
            rest_ug=rest_ug,
            score_micro=scores.get(owner),
        )
        draft.put(statement_key(owner, scheme, body.cycle), statement)
        _carry_over(draft, owner, scheme, end)
        total = plus(total, **asdict(end.flows))
    draft.put(
        cycle_key(scheme, body.cycle),
        msgspec.structs.replace(
            cycle,
            state=CycleState.CLOSED,
            flows=total,
            due=sum(holding.duty.due for holding in before.values()),
            missing=sum(end.missing for end in closed.values()),
            fine_micro=price_micro,
            fines_nano=sum(end.fine_nano for end in closed.values()),
            shared_nano=sum(shares.values()),
        ),
    )
    return Verdict.ACCEPTED


def _shares_of_fines(closed: Mapping[str, Closed]) -> dict[str, int]:
    """Divide the fines among members whose allowances lapse; without any there are no shares."""
    lapsed = {owner: end.flows.lapsed for owner, end in closed.items() if end.flows.lapsed}
    fines_nano = sum(end.fine_nano for end in closed.values())
    parts = split_by_largest_remainder(fines_nano if lapsed else 0, list(lapsed.values()))
    return dict(zip(lapsed, parts, strict=True))


def _post_fines(draft: Draft, closed: Mapping[str, Closed], shares: Mapping[str, int]) -> None:
    """Charge fines, pay shares, and leave the rest to the market fund."""
    legs = []
    for owner, end in closed.items():
        change_nano = shares.get(owner, 0) - end.fine_nano
        if change_nano:
            legs.append(Leg(account_key(owner), change_nano, 0))
    if legs:
        draft.post(*legs, Leg(FUND, -sum(leg.available_nano for leg in legs), 0))


def _carry_over(draft: Draft, owner: str, scheme: str, end: Closed) -> None:
    """Begin the member's next cycle; without anything in it, its account may be closed."""
    key = holding_key(owner, scheme)
    if not (end.flows.banked or end.owed):
        draft.delete(key)
        return
    banked = end.flows.banked
    flows = msgspec.structs.replace(NO_FLOWS, carried=banked, held=banked)
    draft.put(key, AllowanceHolding(flows, 0, 0, msgspec.structs.replace(NO_DUTY, owed=end.owed)))


def carbon_scores(holdings: Mapping[str, AllowanceHolding], unit_ug: int) -> dict[str, int | None]:
    """Return W_ce of each member that was allocated allowances, in millionths of a point.

    Source: [XIONG23], eq. (21), (22), as `ledger.settlement.scores.after_cycle` reads them.
    """
    positions = {
        owner: CarbonPosition(
            quota=holding.flows.allocated * unit_ug,
            bought=holding.flows.received * unit_ug,
            sold=holding.flows.sent * unit_ug,
            emitted=holding.duty.emitted_ug,
        )
        for owner, holding in holdings.items()
        if holding.duty.obliged
    }
    board = {owner: first_parts(has_quota=True) for owner in positions}
    after = after_cycle(board, positions)
    return {owner: parts.carbon_micro for owner, parts in after.items()}
