"""The cycles of a real market's scheme. A duty says only when; every replica computes the rest.

A cycle opens, counts each day that becomes final, verifies its emissions, lets members trade for
some days, and closes with the surrender of their allowances. Verification waits an hour after the
last day was counted, so that certificates are retired first. Each step counts all of the cycle's
days again; allowances that a member has sold stay sold if corrected readings lower its allocation.
"""

from collections.abc import Mapping
from typing import cast

from msgspec.structs import replace

from gridpact.core.model import Side, Verdict
from gridpact.core.units import PERMILLE, SECONDS_PER_DAY
from gridpact.ledger.allowances.calculation import CycleOutcome, close_flows
from gridpact.ledger.allowances.corrections import (
    drop_old_corrections,
    exclude_absent_members,
    record_close,
    record_verification,
    schedule_recount,
)
from gridpact.ledger.allowances.counts import (
    Counter,
    compute_fine_nano,
    list_days,
    stays_after,
    update_holdings,
)
from gridpact.ledger.allowances.cycle_close import read_holdings, settle_cycle, share_fines
from gridpact.ledger.allowances.fines import FINES, SHARES, bill_amount, bill_fine
from gridpact.ledger.allowances.keys import NO_FLOWS, PLAN, cycle_key, scheme_key
from gridpact.ledger.allowances.plan import (
    CYCLES_KEPT,
    RETIREMENT_DELAY_S,
    NumberedCycle,
    Step,
    add_days,
    compute_last_day,
    find_last_final_day,
    find_latest_cycle,
    find_next_cycle,
    find_step,
    get_plan,
    list_cycles,
)
from gridpact.ledger.allowances.refunds import restate_closed_cycles
from gridpact.ledger.allowances.terms import SCHEME, UNIT_UG, AdvanceCycle, DatedTerms
from gridpact.ledger.allowances.transfers import ALLOWANCE_GOODS
from gridpact.ledger.allowances.types import (
    UNITS_MAX,
    Allocation,
    AllowanceHolding,
    Basis,
    Cycle,
    CycleState,
    Emissions,
    Scheme,
    SchemeRules,
)
from gridpact.ledger.days.goods import BookingDay, find_booking_day
from gridpact.ledger.goods.books import empty_book
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.interfaces import Call, DeferredContext


def advance_cycle(call: Call, _body: AdvanceCycle, _: None) -> Verdict:
    """Request the next step of a real market's scheme. Rejections: NOTHING_DUE."""
    return Verdict.ACCEPTED if _find_due_step(call) else Verdict.NOTHING_DUE


def apply_advance_cycle(claimed: DeferredContext, _body: AdvanceCycle, _: None) -> Verdict:
    """Take the step that is due. Rejections: NOTHING_DUE, OVERFLOW of an account."""
    draft, market = claimed.draft, claimed.rules.genesis.markets[0]
    if (step := _find_due_step(claimed)) is None:
        return Verdict.NOTHING_DUE
    restate_closed_cycles(claimed, market.market)
    if step is Step.RECOUNT:
        schedule_recount(claimed, market.market)
        return Verdict.ACCEPTED
    if step is Step.OPEN:
        _open(draft, cast("DatedTerms", find_next_cycle(draft)))
        return Verdict.ACCEPTED
    plan, (number, cycle) = get_plan(draft), cast("NumberedCycle", find_latest_cycle(draft))
    terms = cast("AllowanceTerms", plan.find_terms(cycle.first_day))
    if step is Step.COUNT:
        day = min(find_last_final_day(draft, market.market), cycle.last_day)
        plan = replace(plan, counted_day=day, due_s=claimed.time_s + RETIREMENT_DELAY_S)
    elif step is Step.VERIFY:
        cycle = replace(cycle, state=CycleState.VERIFIED)
        plan = replace(plan, due_s=claimed.time_s + terms.trading_days * SECONDS_PER_DAY)
    else:
        empty_book(claimed.rules, draft, ALLOWANCE_GOODS, SCHEME)
    draft.put(PLAN, plan)
    members = set(read_holdings(draft, SCHEME))
    for day in list_days(cycle.first_day, plan.counted_day):
        members.update(map(owner_of, draft.group(f"carbon/{day}")))
        exclude_absent_members(draft, market.market, day)
    counter = Counter(draft, market, terms)
    update_holdings(draft, counter, NumberedCycle(number, cycle), sorted(members))
    if step is Step.VERIFY:
        record_verification(draft, NumberedCycle(number, cycle), sorted(members))
    elif step is Step.CLOSE:
        booking = cast("BookingDay", find_booking_day(claimed.rules, draft))
        _close(claimed, terms, NumberedCycle(number, cycle), booking)
        record_close(draft, counter, NumberedCycle(number, cycle), booking, sorted(members))
        # This takes back the trades of members that lost days during the trading window.
        restate_closed_cycles(claimed, market.market)
        drop_old_corrections(draft, market.market, NumberedCycle(number, cycle))
    return Verdict.ACCEPTED


def _find_due_step(call: Call | DeferredContext) -> Step | None:
    step, due_s = find_step(call.draft, call.rules.genesis.markets[0].market) or (None, 0)
    # A fine must not be posted without a day on whose bill it appears.
    if step is Step.CLOSE and find_booking_day(call.rules, call.draft) is None:
        return None
    return step if call.time_s >= due_s else None


def _open(draft: Draft, following: DatedTerms) -> None:
    """Open a cycle without allowances, and remove the oldest one."""
    latest, first_day, terms = find_latest_cycle(draft), following.first_day, following.terms
    number, carried = (latest.number + 1, latest.cycle.flows.banked) if latest else (1, 0)
    rules = SchemeRules(
        unit_ug=UNIT_UG,
        emissions=Emissions.SUPPLIED if terms.is_market_based else Emissions.USED,
        threshold=0,
        fine_micro=terms.fine_micro,
        fine_price_permille=0,  # Two members could set the price on which it would depend.
        owed_permille=0,  # A debt of allowances would keep a leaver's account open for ever.
        banked_permille=0 if terms.shares_fines else PERMILLE,
        banked_max=UNITS_MAX,
        automatic=1,
        shared=terms.shares_fines,
    )
    last_day, basis = compute_last_day(terms, first_day), Basis.EQUAL
    if terms.per_kwh_g:
        basis = Basis.USE
    allocation = Allocation(basis, UNITS_MAX, 1000 * terms.per_kwh_g, first_day, last_day)
    flows = replace(NO_FLOWS, carried=carried, held=carried)
    cycle = Cycle(CycleState.OPEN, first_day, last_day, allocation, 0, flows, *[0] * 7)
    draft.put(scheme_key(SCHEME), Scheme(rules, number))
    draft.put(cycle_key(SCHEME, number), cycle)
    draft.put_or_delete(cycle_key(SCHEME, number - CYCLES_KEPT), None)
    for key in draft.group(f"allowance-statement/{SCHEME}/{number - CYCLES_KEPT}"):
        draft.delete(key)
    plan, oldest_day = get_plan(draft), list_cycles(draft)[-1].cycle.first_day
    begun = [item for item in plan.history if item.first_day <= oldest_day]
    history = plan.history[len(begun) - 1 :]
    draft.put(PLAN, replace(plan, history=history, counted_day=add_days(first_day, -1)))


def _close(
    claimed: DeferredContext, terms: AllowanceTerms, current: NumberedCycle, booking: BookingDay
) -> None:
    """Surrender for all members, and put their fines and shares on the bills."""
    draft = claimed.draft
    rules = draft.require(scheme_key(SCHEME), Scheme).rules

    def settle(member: str, holding: AllowanceHolding) -> CycleOutcome:
        # A member that has left banks nothing, so that this cycle is its last.
        stays = stays_after(draft, booking.market, member, current.cycle)
        own_rules = replace(rules, banked_max=holding.flows.allocated if stays else 0)
        outcome = close_flows(holding.flows, holding.duty.due, own_rules, terms.fine_micro)
        return outcome._replace(fine_nano=compute_fine_nano(terms, outcome.missing))

    outcomes = {name: settle(name, held) for name, held in read_holdings(draft, SCHEME).items()}
    shares = _limit_shares(terms, outcomes) if terms.shares_fines else {}
    settle_cycle(claimed, SCHEME, current.number, outcomes, shares)
    for member, outcome in outcomes.items():
        bill_fine(draft, member, booking, FINES, terms, -outcome.fine_nano)
        if share_nano := shares.get(member):
            bill_amount(
                draft, member, booking, SHARES, Side.OFFER, outcome.flows.lapsed, share_nano
            )


def _limit_shares(terms: AllowanceTerms, outcomes: Mapping[str, CycleOutcome]) -> dict[str, int]:
    """Share the fines, but pay no more for an unused allowance than a missing one costs."""
    return {
        member: min(share_nano, compute_fine_nano(terms, outcomes[member].flows.lapsed))
        for member, share_nano in share_fines(outcomes).items()
    }
