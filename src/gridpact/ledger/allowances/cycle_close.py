"""Close a carbon cycle: fine missing allowances, bank unused ones, and score members.

Source: [XIONG23], section 4.2.5, in which a member that exceeds its quota must buy allowances.
Ours: the treatment of members that do not, and of unused allowances.
"""

from collections.abc import Mapping

import msgspec
from msgspec.structs import asdict

from gridpact.core.codec import plus
from gridpact.core.model import Verdict
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.allowances.calculation import CycleOutcome, close_flows, due_units, fine_micro
from gridpact.ledger.allowances.emissions import validate_cycle
from gridpact.ledger.allowances.keys import (
    NO_DUTY,
    NO_FLOWS,
    cycle_key,
    holding_key,
    is_automatic,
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
from gridpact.ledger.goods.books import empty_book
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of, system_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.settlement.score_parts import first_parts
from gridpact.ledger.settlement.scores import CarbonPosition, after_cycle

FUND = system_key("fund")


def close_cycle(call: Call, body: CloseCycle, _: None) -> Verdict:
    """Request a cycle's close. Rejections: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG."""
    if is_automatic(call.draft, body.scheme):
        return Verdict.UNKNOWN_GOOD
    return validate_cycle(call.draft, body.scheme, body.cycle, CycleState.VERIFIED)


def apply_close_cycle(claimed: DeferredContext, body: CloseCycle, _: None) -> Verdict:
    """Settle a verified cycle for all members and cancel all open orders.

    Rejections: those of `close_cycle`, OVERFLOW.
    """
    draft, scheme = claimed.draft, body.scheme
    verdict = validate_cycle(draft, scheme, body.cycle, CycleState.VERIFIED)
    if verdict != Verdict.ACCEPTED:
        return verdict
    rules = draft.require(scheme_key(scheme), Scheme).rules
    cycle = draft.require(cycle_key(scheme, body.cycle), Cycle)
    price_micro = fine_micro(rules, cycle.traded, cycle.turnover_nano)
    outcomes = {
        owner: close_flows(holding.flows, holding.duty.due, rules, price_micro)
        for owner, holding in read_holdings(draft, scheme).items()
    }
    shares = share_fines(outcomes) if rules.shared else {}
    settle_cycle(claimed, scheme, body.cycle, outcomes, shares)
    return Verdict.ACCEPTED


def read_holdings(draft: Draft, scheme: str) -> dict[str, AllowanceHolding]:
    """Return the holdings of a scheme by owner."""
    return {
        owner_of(key): draft.require(key, AllowanceHolding)
        for key in draft.group(f"allowances/{scheme}")
    }


def settle_cycle(
    claimed: DeferredContext,
    scheme: str,
    number: int,
    outcomes: Mapping[str, CycleOutcome],
    shares: Mapping[str, int],
) -> None:
    """Post members' fines and their shares of them, and write the statements and the totals.

    Fines are posted before any other write, because they may overflow and a barrier does not roll
    back a failed effect.
    """
    draft = claimed.draft
    rules = draft.require(scheme_key(scheme), Scheme).rules
    cycle, before = draft.require(cycle_key(scheme, number), Cycle), read_holdings(draft, scheme)
    _post_fines(draft, outcomes, shares)
    empty_book(claimed.rules, draft, ALLOWANCE_GOODS, scheme)
    scores = carbon_scores(before, rules.unit_ug)
    total = NO_FLOWS
    for owner, outcome in outcomes.items():
        duty = before[owner].duty
        _due, rest_ug = due_units(duty, duty.emitted_ug, rules)
        statement = AllowanceStatement(
            flows=outcome.flows,
            paid_nano=before[owner].paid_nano,
            duty=duty,
            missing=outcome.missing,
            owed=outcome.owed,
            fine_nano=outcome.fine_nano,
            share_nano=shares.get(owner, 0),
            rest_ug=rest_ug,
            score_micro=scores.get(owner),
        )
        draft.put(statement_key(owner, scheme, number), statement)
        _carry_over(draft, owner, scheme, outcome)
        total = plus(total, **asdict(outcome.flows))
    draft.put(
        cycle_key(scheme, number),
        msgspec.structs.replace(
            cycle,
            state=CycleState.CLOSED,
            flows=total,
            due=sum(holding.duty.due for holding in before.values()),
            missing=sum(outcome.missing for outcome in outcomes.values()),
            fine_micro=fine_micro(rules, cycle.traded, cycle.turnover_nano),
            fines_nano=sum(outcome.fine_nano for outcome in outcomes.values()),
            shared_nano=sum(shares.values()),
        ),
    )


def share_fines(outcomes: Mapping[str, CycleOutcome]) -> dict[str, int]:
    """Distribute the fines in proportion to lapsed allowances; empty if none lapse."""
    lapsed = {
        owner: outcome.flows.lapsed for owner, outcome in outcomes.items() if outcome.flows.lapsed
    }
    fines_nano = sum(outcome.fine_nano for outcome in outcomes.values())
    parts = split_by_largest_remainder(fines_nano if lapsed else 0, list(lapsed.values()))
    return dict(zip(lapsed, parts, strict=True))


def _post_fines(
    draft: Draft, outcomes: Mapping[str, CycleOutcome], shares: Mapping[str, int]
) -> None:
    """Post members' fines and their shares of the fines; the market fund gets the rest."""
    legs = []
    for owner, outcome in outcomes.items():
        change_nano = shares.get(owner, 0) - outcome.fine_nano
        if change_nano:
            legs.append(Leg(account_key(owner), change_nano, 0))
    if legs:
        draft.post(*legs, Leg(FUND, -sum(leg.available_nano for leg in legs), 0))


def _carry_over(draft: Draft, owner: str, scheme: str, outcome: CycleOutcome) -> None:
    """Carry a member's banked and owed allowances to the next cycle, or delete an empty holding."""
    key = holding_key(owner, scheme)
    if not (outcome.flows.banked or outcome.owed):
        draft.delete(key)
        return
    banked = outcome.flows.banked
    flows = msgspec.structs.replace(NO_FLOWS, carried=banked, held=banked)
    draft.put(
        key, AllowanceHolding(flows, 0, 0, msgspec.structs.replace(NO_DUTY, owed=outcome.owed))
    )


def carbon_scores(holdings: Mapping[str, AllowanceHolding], unit_ug: int) -> dict[str, int | None]:
    """Return the carbon score W_ce, in millionths of a point, of each member with an allocation.

    Source: [XIONG23], eq. (21), (22), as implemented by `ledger.settlement.scores.after_cycle`.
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
