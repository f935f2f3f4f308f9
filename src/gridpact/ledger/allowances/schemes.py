"""Allowance schemes: setting the policy, opening cycles and allocating the budget."""

from collections.abc import Mapping

import msgspec

from gridpact.core.codec import plus
from gridpact.core.model import CarbonStatement, Metering, Verdict
from gridpact.core.units import PERMILLE, floor_divide, split_by_largest_remainder
from gridpact.ledger.allowances.calculation import within_budget
from gridpact.ledger.allowances.emissions import add_up, emitted_on, final_days
from gridpact.ledger.allowances.keys import (
    NO_FLOWS,
    allocation_key,
    cycle_key,
    holding_key,
    holding_of,
    is_automatic,
    scheme_key,
    statement_key,
)
from gridpact.ledger.allowances.types import (
    UNITS_MAX,
    AllocateAllowances,
    Allocation,
    AllocationPayload,
    AllowanceStatement,
    Basis,
    Cycle,
    CycleState,
    Duty,
    Emissions,
    OpenCycle,
    Scheme,
    SetAllowanceRules,
)
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.terms import is_date

RATED = {Basis.OUTPUT, Basis.USE, Basis.HISTORY}
"""Allocation bases that use a rate and reference days."""


def apply_set_rules(claimed: DeferredContext, body: SetAllowanceRules, _: None) -> Verdict:
    """Write the policy. Rejections: CYCLE_STATE_WRONG while a cycle runs, SCHEME_WRONG."""
    verdict = set_rules(claimed, body, None)
    if verdict == Verdict.ACCEPTED:
        stored = claimed.draft.get(scheme_key(body.scheme), Scheme)
        number = 0 if stored is None else stored.cycle
        claimed.draft.put(scheme_key(body.scheme), Scheme(body.rules, number))
    return verdict


def set_rules(call: Call | DeferredContext, body: SetAllowanceRules, _: None) -> Verdict:
    """Request a new scheme or a change of policy. Rejections: CYCLE_STATE_WRONG, SCHEME_WRONG."""
    rules, draft = call.rules, call.draft
    if is_automatic(draft, body.scheme):
        return Verdict.SCHEME_WRONG
    stored = draft.get(scheme_key(body.scheme), Scheme)
    if stored is not None and _has_active_cycle(draft, body.scheme, stored):
        return Verdict.CYCLE_STATE_WRONG
    traces = any(market.carbon is not None for market in rules.markets.values())
    if body.rules.emissions != Emissions.STATED and not traces:
        return Verdict.SCHEME_WRONG
    if stored is None:
        return Verdict.ACCEPTED
    # The unit size cannot change, because members hold units between cycles too.
    same = body.rules.unit_ug == stored.rules.unit_ug
    return Verdict.ACCEPTED if same else Verdict.SCHEME_WRONG


def _has_active_cycle(draft: Draft, scheme: str, stored: Scheme) -> bool:
    last = draft.get(cycle_key(scheme, stored.cycle), Cycle)
    return last is not None and last.state != CycleState.CLOSED


def allocate(
    call: Call | DeferredContext, body: AllocateAllowances, _: AllocationPayload
) -> Verdict:
    """Submit a member's allocation for the next cycle.

    Rejections: UNKNOWN_PARTY, UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG.
    """
    if call.draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    return _validate_next_cycle(call.draft, body.scheme, body.cycle)


def apply_allocate(
    claimed: DeferredContext, body: AllocateAllowances, payload: AllocationPayload
) -> Verdict:
    """Store a member's allocation, replacing any earlier one, until the cycle opens.

    Rejections: those of `allocate`.
    """
    verdict = allocate(claimed, body, payload)
    if verdict == Verdict.ACCEPTED:
        claimed.draft.put(allocation_key(body.participant, body.scheme), payload)
    return verdict


def _validate_next_cycle(draft: Draft, scheme: str, number: int) -> Verdict:
    """Check that this is the scheme's next cycle and that the previous one has closed."""
    stored = draft.get(scheme_key(scheme), Scheme)
    if stored is None or is_automatic(draft, scheme):
        return Verdict.UNKNOWN_GOOD
    if number != stored.cycle + 1:
        return Verdict.UNKNOWN_CYCLE
    return (
        Verdict.CYCLE_STATE_WRONG if _has_active_cycle(draft, scheme, stored) else Verdict.ACCEPTED
    )


def open_cycle(call: Call | DeferredContext, body: OpenCycle, _: None) -> Verdict:
    """Request the next cycle; members' allocations may arrive later in the same phase.

    Rejections: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG, CYCLE_DAYS_WRONG, ALLOCATION_WRONG.
    """
    verdict = _validate_next_cycle(call.draft, body.scheme, body.cycle)
    if verdict != Verdict.ACCEPTED:
        return verdict
    before = call.draft.get(cycle_key(body.scheme, body.cycle - 1), Cycle)
    in_order = body.first_day <= body.last_day
    if not (in_order and is_date(body.first_day) and is_date(body.last_day)) or (
        before and body.first_day <= before.last_day
    ):
        return Verdict.CYCLE_DAYS_WRONG
    return Verdict.ACCEPTED if _is_valid_allocation(body.allocation) else Verdict.ALLOCATION_WRONG


def apply_open_cycle(claimed: DeferredContext, body: OpenCycle, _: None) -> Verdict:
    """Allocate allowances to members, which obliges them to surrender for their emissions.

    Rejections: those of `open_cycle`, DAYS_NOT_FINAL for the reference days, OVERFLOW if allocation
    and carry-over exceed 2^40.
    """
    draft, scheme = claimed.draft, body.scheme
    verdict = open_cycle(claimed, body, None)
    if verdict != Verdict.ACCEPTED:
        return verdict
    shares = _shares(claimed, body)
    if isinstance(shares, Verdict):
        return shares
    before = draft.get(cycle_key(scheme, body.cycle - 1), Cycle)
    carried = 0 if before is None else before.flows.banked
    allocated = sum(shares.values())
    if carried + allocated > UNITS_MAX:
        return Verdict.OVERFLOW
    for key in draft.group(f"allocation/{scheme}"):
        draft.delete(key)
    for owner, quantity in shares.items():
        _credit_allocation(draft, scheme, body.cycle, owner, quantity)
    stored = draft.require(scheme_key(scheme), Scheme)
    draft.put(scheme_key(scheme), msgspec.structs.replace(stored, cycle=body.cycle))
    flows = msgspec.structs.replace(
        NO_FLOWS, allocated=allocated, carried=carried, held=allocated + carried
    )
    draft.put(
        cycle_key(scheme, body.cycle),
        Cycle(
            state=CycleState.OPEN,
            first_day=body.first_day,
            last_day=body.last_day,
            allocation=body.allocation,
            members=len(shares),
            flows=flows,
            traded=0,
            turnover_nano=0,
            due=0,
            missing=0,
            fine_micro=0,
            fines_nano=0,
            shared_nano=0,
        ),
    )
    return Verdict.ACCEPTED


def _is_valid_allocation(allocation: Allocation) -> bool:
    rated = allocation.basis in RATED
    days = allocation.since_day, allocation.until_day
    return rated == (allocation.rate > 0) and days[0] <= days[1] and all(map(is_date, days))


def _shares(claimed: DeferredContext, body: OpenCycle) -> Mapping[str, int] | Verdict:
    """Return the allowances allocated to each member for a new cycle, or the rejection code."""
    draft, allocation = claimed.draft, body.allocation
    if allocation.basis == Basis.STATED:
        shares = {
            owner_of(key): draft.require(key, AllocationPayload).quantity
            for key in draft.group(f"allocation/{body.scheme}")
        }
        matches_budget = sum(shares.values()) == allocation.budget
        return (
            dict(sorted(shares.items())) if shares and matches_budget else Verdict.ALLOCATION_WRONG
        )
    if allocation.basis == Basis.EQUAL:
        names = sorted(
            owner_of(key) for key in draft.group("metering") if draft.require(key, Metering).meters
        )
        parts = split_by_largest_remainder(allocation.budget if names else 0, [1] * len(names))
        return dict(zip(names, parts, strict=True)) or Verdict.ALLOCATION_WRONG
    wanted_ug = _reference_ug(claimed, body)
    if isinstance(wanted_ug, Verdict):
        return wanted_ug
    unit_ug = draft.require(scheme_key(body.scheme), Scheme).rules.unit_ug
    wanted = {name: floor_divide(ug, unit_ug) for name, ug in wanted_ug.items()}
    return within_budget(wanted, allocation.budget) or Verdict.ALLOCATION_WRONG


def _reference_ug(claimed: DeferredContext, body: OpenCycle) -> Mapping[str, int] | Verdict:
    """Return each member's entitlement in micrograms, by benchmark or historical emissions."""
    draft, allocation = claimed.draft, body.allocation
    emissions = draft.require(scheme_key(body.scheme), Scheme).rules.emissions
    if allocation.basis == Basis.HISTORY and emissions == Emissions.STATED:
        return _previous_emissions_ug(draft, body)
    days = final_days(draft, claimed.rules, allocation.since_day, allocation.until_day)
    if days is None:
        return Verdict.DAYS_NOT_FINAL
    if allocation.basis == Basis.HISTORY:
        emitted = emitted_on(draft, days, emissions)
        return {name: floor_divide(ug * allocation.rate, PERMILLE) for name, ug in emitted.items()}
    energy_wh = add_up(draft, days, _generated_wh if allocation.basis == Basis.OUTPUT else _used_wh)
    return {name: wh * allocation.rate for name, wh in energy_wh.items()}


def _generated_wh(statement: CarbonStatement) -> int:
    return statement.generated_wh


def _used_wh(statement: CarbonStatement) -> int:
    return statement.load_wh


def _previous_emissions_ug(draft: Draft, body: OpenCycle) -> Mapping[str, int] | Verdict:
    """Return each member's emissions in the previous cycle, times the allocation's rate.

    The allocation is rejected unless its reference days are that cycle's days.
    """
    allocation = body.allocation
    before = draft.get(cycle_key(body.scheme, body.cycle - 1), Cycle)
    if before is None or (before.first_day, before.last_day) != (
        allocation.since_day,
        allocation.until_day,
    ):
        return Verdict.ALLOCATION_WRONG
    entitlements_ug = {}
    for key in draft.group(f"allowance-statement/{body.scheme}/{body.cycle - 1}"):
        duty = draft.require(key, AllowanceStatement).duty
        if duty.obliged:
            entitlements_ug[owner_of(key)] = floor_divide(
                duty.emitted_ug * allocation.rate, PERMILLE
            )
    return entitlements_ug


def _credit_allocation(draft: Draft, scheme: str, number: int, owner: str, quantity: int) -> None:
    holding = holding_of(draft, owner, scheme)
    last = draft.get(statement_key(owner, scheme, number - 1), AllowanceStatement)
    flows = plus(msgspec.structs.replace(holding.flows, allocated=quantity), held=quantity)
    rest_ug = 0 if last is None else last.rest_ug
    duty = Duty(1, 0, 0, rest_ug, holding.duty.owed, 0)
    draft.put(holding_key(owner, scheme), msgspec.structs.replace(holding, flows=flows, duty=duty))
