"""Market time: phase transactions advance slots and act as barriers.

A barrier applies all deferred transactions (`deferred.apply_claims`) and increments the phase
number. Phases are numbered consecutively across all markets, so barriers are totally ordered.
"""

from gridpact.core.codec import encode
from gridpact.core.model import (
    Clock,
    Phase,
    Role,
    SlotState,
    SlotTariff,
    Verdict,
)
from gridpact.ledger.carbon.tracing_steps import move_jobs
from gridpact.ledger.execution.deferred import apply_claims
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Steps, rules_version, slots_of_range
from gridpact.ledger.rules.keys import CLOCK, endorsement_key, slot_key, tariff_key
from gridpact.ledger.rules.own_prices import fix_own_prices
from gridpact.ledger.rules.schedule import follow_timetable
from gridpact.ledger.rules.slots import NO_REFERENCE_PRICE, all_have_reported
from gridpact.ledger.rules.timetable import schedule_key
from gridpact.ledger.rules.transactions import Barrier, Endorsement, MovePhase
from gridpact.ledger.scores.scoring import note_deliveries, score_rounds
from gridpact.ledger.scores.voting import end_round


def move_phase(call: Call, body: MovePhase, _: None) -> Verdict:
    """Apply all deferred transactions, then advance a range of slots by one phase.

    With a timetable, any operator or validator can send a phase that is due. Without one, the
    operator can send any phase, and validators need a quorum of identical requests whose
    `not_before_s` is at least the genesis fallback delay after the end of the last slot.

    Rejections: UNKNOWN_MARKET, PHASE_NUMBER_WRONG, RANGE_WRONG, PHASE_STEP_WRONG, TOO_EARLY,
    ALREADY_ENDORSED, READINGS_MISSING, TARIFF_MISSING, OVERFLOW.
    """
    draft, rules = call.draft, call.rules
    market = rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    clock = draft.require(CLOCK, Clock)
    if body.number != clock.phase + 1:
        return Verdict.PHASE_NUMBER_WRONG
    starts = slots_of_range(rules, market, body.first_start_s, body.slots)
    if starts is None:
        return Verdict.RANGE_WRONG
    slots: dict[int, SlotState | None] = {
        start_s: draft.get(slot_key(market.market, start_s), SlotState) for start_s in starts
    }
    steps = rules.mechanism(body.market).steps(market)
    bare = _is_bare_barrier(body, slots)
    if not bare and not all(_may_move(steps, slot, body.phase) for slot in slots.values()):
        return Verdict.PHASE_STEP_WRONG
    is_operator, timed = Role.OPERATOR in call.roles, _has_timetable(draft, market)
    # With a timetable every accepted phase is a barrier, which auditors rely on after an erasure.
    if bare and timed and not is_operator:
        return Verdict.PHASE_STEP_WRONG
    by_validators = not timed and not is_operator
    if by_validators:
        verdict = _validate_endorsement(call, body, end_of_slot_s(draft, market, starts[-1]))
        if verdict != Verdict.ACCEPTED:
            return verdict
    if body.phase == Phase.METERED and not all_have_reported(draft, market.market, slots):
        return Verdict.READINGS_MISSING
    if by_validators and not _endorse(call, body):
        # The endorsement is stored, but without a quorum this is not yet a barrier.
        return Verdict.ACCEPTED
    if bare:
        starts, slots = starts[:0], {}
    # The barrier begins here. The phase is set first because it enters the salts of all writes
    # below. A later rejection discards the draft, so the deferred transactions then stay pending.
    draft.phase = body.number
    apply_claims(draft, rules, call.time_s)
    draft.rules_version = rules_version(rules, draft)
    # This follows the deferred transactions, which may include a day's tariff or the first terms.
    if not bare and _has_timetable(draft, market):
        verdict = follow_timetable(call, market, body.phase, starts)
        if verdict != Verdict.ACCEPTED:
            return verdict
    if draft.entry(endorsement_key(body.number)) is not None:
        draft.delete(endorsement_key(body.number))
    draft.put(CLOCK, _clock_after(clock, body, starts, rules.places[body.market]))
    move_jobs(draft, rules)
    # Deferred transactions may change a day's files, memberships and limits; slots never do.
    draft.day_cache = {}
    if body.phase == Phase.FINAL:
        for hook in rules.before_final:
            hook(draft, rules, market, starts)
        note_deliveries(draft, rules, market, starts)  # before contracts leave the state
    for start_s in starts:
        # Read the slot again, because a deferred transaction may have changed it.
        slot = draft.get(slot_key(market.market, start_s), SlotState)
        moved = (
            _open_slot(draft, market, start_s)
            if slot is None
            else steps[slot.phase, body.phase](draft, market, start_s, slot)
        )
        if moved is None:
            return Verdict.TARIFF_MISSING
        draft.put(slot_key(market.market, start_s), moved)
    draft.day_cache = None
    if body.phase == Phase.OPEN:  # A slot whose gate opens again keeps its prices.
        fix_own_prices(draft, market, [start_s for start_s in starts if slots[start_s] is None])
    if body.phase == Phase.FINAL:
        score_rounds(draft, rules, market, starts)  # before voting weights, which may follow scores
        end_round(draft, rules, market, starts)
    return Verdict.ACCEPTED


def pass_barrier(call: Call, body: Barrier, _: None) -> Verdict:
    """Apply all deferred transactions without advancing a slot. Rejections: PHASE_NUMBER_WRONG."""
    draft, clock = call.draft, call.draft.require(CLOCK, Clock)
    if body.number != clock.phase + 1:
        return Verdict.PHASE_NUMBER_WRONG
    draft.phase = body.number
    apply_claims(draft, call.rules, call.time_s)
    draft.put(CLOCK, Clock(body.number, clock.closed_s))
    move_jobs(draft, call.rules)
    return Verdict.ACCEPTED


def _has_timetable(draft: Draft, market: Market) -> bool:
    return draft.entry(schedule_key(market.market)) is not None


def _is_bare_barrier(body: MovePhase, slots: dict[int, SlotState | None]) -> bool:
    """Return whether the transaction requests `final` for slots that are already final.

    Such a transaction is only a barrier. It lets deferred transactions take effect on a ledger
    whose slots are all final.
    """
    return body.phase == Phase.FINAL and all(
        slot is not None and slot.phase == Phase.FINAL for slot in slots.values()
    )


def _may_move(steps: Steps, slot: SlotState | None, phase: Phase) -> bool:
    """Return whether a slot may enter this phase; a slot that does not exist can only open."""
    return phase == Phase.OPEN if slot is None else (slot.phase, phase) in steps


def _open_slot(draft: Draft, market: Market, start_s: int) -> SlotState | None:
    """Create a slot from its pending tariff, or return None if no tariff was set."""
    key = tariff_key(market.market, start_s)
    tariff = draft.get(key, SlotTariff)
    if tariff is None:
        return None
    draft.delete(key)
    return SlotState(
        phase=Phase.OPEN,
        opened_phase=draft.phase,
        tariff=tariff,
        orders=0,
        trades=0,
        traded_wh=0,
        curtailed_wh=0,
        second_stage_wh=0,
        turnover_nano=0,
        reference_price_micro_per_kwh=NO_REFERENCE_PRICE,
        grid_import_wh=0,
        grid_export_wh=0,
        archive=b"",
    )


def _clock_after(clock: Clock, body: MovePhase, starts: range, market_index: int) -> Clock:
    """Return the market clock after a phase change; only gate closure advances `closed_s`."""
    closed_s = list(clock.closed_s)
    if body.phase == Phase.CLOSED:
        closed_s[market_index] = max(closed_s[market_index], starts[-1])
    return Clock(body.number, closed_s)


def _validate_endorsement(call: Call, body: MovePhase, slots_end_s: int) -> Verdict:
    """Validate a validator's phase request. Rejections: TOO_EARLY, ALREADY_ENDORSED."""
    if body.not_before_s < slots_end_s + call.rules.genesis.fallback.delay_s:
        return Verdict.TOO_EARLY
    if [call.sender.encode(), encode(body)] in _endorsements(call, body.number):
        return Verdict.ALREADY_ENDORSED
    return Verdict.ACCEPTED


def _endorse(call: Call, body: MovePhase) -> bool:
    """Record a validator's request, replacing its earlier one; return whether it has a quorum."""
    sender = call.sender.encode()
    others = [requests for requests in _endorsements(call, body.number) if requests[0] != sender]
    requests = [*others, [sender, encode(body)]]
    matching = sum(other == encode(body) for _, other in requests)
    if matching >= call.rules.genesis.fallback.quorum:
        return True
    call.draft.put(endorsement_key(body.number), Endorsement(sorted(requests)))
    return False


def _endorsements(call: Call, number: int) -> list[list[bytes]]:
    endorsement = call.draft.get(endorsement_key(number), Endorsement)
    return endorsement.bodies if endorsement is not None else []
