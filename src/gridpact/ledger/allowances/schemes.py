"""Schemes and their cycles: a policy, a budget, and who gets how much of it."""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from gridpact.core.codec import plus
from gridpact.core.model import CarbonStatement, Metering, Verdict
from gridpact.core.units import floor_divide, split_by_largest_remainder
from gridpact.ledger.allowances.calculation import PERMILLE, within_budget
from gridpact.ledger.allowances.emissions import add_up, emitted_on, final_days, is_day
from gridpact.ledger.allowances.keys import (
    NO_FLOWS,
    allocation_key,
    cycle_key,
    holding_key,
    holding_of,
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
from gridpact.ledger.rules.interfaces import Call, Claimed

RATED = {Basis.OUTPUT, Basis.USE, Basis.HISTORY}
"""What has a rate and reference days."""


def apply_set_rules(claimed: Claimed, body: SetAllowanceRules, _: None) -> Verdict:
    """Write the policy. Refusals: CYCLE_STATE_WRONG while a cycle runs, SCHEME_WRONG."""
    verdict = set_rules(claimed, body, None)
    if verdict == Verdict.ACCEPTED:
        held = claimed.draft.get(scheme_key(body.scheme), Scheme)
        number = 0 if held is None else held.cycle
        claimed.draft.put(scheme_key(body.scheme), Scheme(body.rules, number))
    return verdict


def set_rules(call: Call | Claimed, body: SetAllowanceRules, _: None) -> Verdict:
    """Ask for a new scheme or another policy. Refusals: CYCLE_STATE_WRONG, SCHEME_WRONG."""
    rules, draft = call.rules, call.draft
    held = draft.get(scheme_key(body.scheme), Scheme)
    if held is not None and _runs(draft, body.scheme, held):
        return Verdict.CYCLE_STATE_WRONG
    traces = any(market.carbon is not None for market in rules.markets.values())
    if body.rules.emissions != Emissions.STATED and not traces:
        return Verdict.SCHEME_WRONG
    if held is None:
        return Verdict.ACCEPTED
    # Members hold units of the old size, also between cycles.
    same = body.rules.unit_ug == held.rules.unit_ug
    return Verdict.ACCEPTED if same else Verdict.SCHEME_WRONG


def _runs(draft: Draft, scheme: str, held: Scheme) -> bool:
    last = draft.get(cycle_key(scheme, held.cycle), Cycle)
    return last is not None and last.state != CycleState.CLOSED


def allocate(call: Call | Claimed, body: AllocateAllowances, _: AllocationPayload) -> Verdict:
    """Ask to note a member's part.

    Refusals: UNKNOWN_PARTY, UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG.
    """
    if call.draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    return _judge_next(call.draft, body.scheme, body.cycle)


def apply_allocate(
    claimed: Claimed, body: AllocateAllowances, payload: AllocationPayload
) -> Verdict:
    """Keep a member's part, in place of an earlier one, until the cycle opens.

    Refusals: as of `allocate`.
    """
    verdict = allocate(claimed, body, payload)
    if verdict == Verdict.ACCEPTED:
        claimed.draft.put(allocation_key(body.participant, body.scheme), payload)
    return verdict


def _judge_next(draft: Draft, scheme: str, number: int) -> Verdict:
    """Whether the next cycle of a scheme has this number and may open."""
    held = draft.get(scheme_key(scheme), Scheme)
    if held is None:
        return Verdict.UNKNOWN_GOOD
    if number != held.cycle + 1:
        return Verdict.UNKNOWN_CYCLE
    return Verdict.CYCLE_STATE_WRONG if _runs(draft, scheme, held) else Verdict.ACCEPTED


def open_cycle(call: Call | Claimed, body: OpenCycle, _: None) -> Verdict:
    """Ask for the next cycle; members' parts may still be on their way.

    Refusals: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG, CYCLE_DAYS_WRONG, ALLOCATION_WRONG.
    """
    verdict = _judge_next(call.draft, body.scheme, body.cycle)
    if verdict != Verdict.ACCEPTED:
        return verdict
    before = call.draft.get(cycle_key(body.scheme, body.cycle - 1), Cycle)
    in_order = body.first_day <= body.last_day
    if not (in_order and is_day(body.first_day) and is_day(body.last_day)) or (
        before and body.first_day <= before.last_day
    ):
        return Verdict.CYCLE_DAYS_WRONG
    return Verdict.ACCEPTED if _is_sound(body.allocation) else Verdict.ALLOCATION_WRONG


def apply_open_cycle(claimed: Claimed, body: OpenCycle, _: None) -> Verdict:
    """Give each member its allowances, and with them the duty to surrender for its emissions.

    Refusals: as of `open_cycle`, DAYS_NOT_FINAL of the reference days, OVERFLOW.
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
        _give(draft, scheme, body.cycle, owner, quantity)
    held = draft.require(scheme_key(scheme), Scheme)
    draft.put(scheme_key(scheme), msgspec.structs.replace(held, cycle=body.cycle))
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


def _is_sound(allocation: Allocation) -> bool:
    rated = allocation.basis in RATED
    days = allocation.since_day, allocation.until_day
    return rated == (allocation.rate > 0) and days[0] <= days[1] and all(map(is_day, days))


def _shares(claimed: Claimed, body: OpenCycle) -> Mapping[str, int] | Verdict:
    """Return each member's allowances by id, or why the allocation is refused."""
    draft, allocation = claimed.draft, body.allocation
    if allocation.basis == Basis.STATED:
        shares = {
            owner_of(key): draft.require(key, AllocationPayload).quantity
            for key in draft.group(f"allocation/{body.scheme}")
        }
        whole = sum(shares.values()) == allocation.budget
        return dict(sorted(shares.items())) if shares and whole else Verdict.ALLOCATION_WRONG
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


def _reference_ug(claimed: Claimed, body: OpenCycle) -> Mapping[str, int] | Verdict:
    """Return the emissions that benchmark or history grant to each member."""
    draft, allocation = claimed.draft, body.allocation
    emissions = draft.require(scheme_key(body.scheme), Scheme).rules.emissions
    if allocation.basis == Basis.HISTORY and emissions == Emissions.STATED:
        return _stated_before(draft, body)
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


def _stated_before(draft: Draft, body: OpenCycle) -> Mapping[str, int] | Verdict:
    """Return the part of the last cycle's stated emissions; its days have to be the reference."""
    allocation = body.allocation
    before = draft.get(cycle_key(body.scheme, body.cycle - 1), Cycle)
    if before is None or (before.first_day, before.last_day) != (
        allocation.since_day,
        allocation.until_day,
    ):
        return Verdict.ALLOCATION_WRONG
    found = {}
    for key in draft.group(f"allowance-statement/{body.scheme}/{body.cycle - 1}"):
        duty = draft.require(key, AllowanceStatement).duty
        if duty.obliged:
            found[owner_of(key)] = floor_divide(duty.emitted_ug * allocation.rate, PERMILLE)
    return found


def _give(draft: Draft, scheme: str, number: int, owner: str, quantity: int) -> None:
    holding = holding_of(draft, owner, scheme)
    last = draft.get(statement_key(owner, scheme, number - 1), AllowanceStatement)
    flows = plus(msgspec.structs.replace(holding.flows, allocated=quantity), held=quantity)
    rest_ug = 0 if last is None else last.rest_ug
    duty = Duty(1, 0, 0, rest_ug, holding.duty.owed, 0)
    draft.put(holding_key(owner, scheme), msgspec.structs.replace(holding, flows=flows, duty=duty))
