"""Decide whether a reading continues a register, or shows a lost, frozen or replaced meter.

A device that has lost its meter sends zeros or repeats a value. An impossible value therefore
counts as silence until it rises, which only a meter's value does. A repeated value is believed
until the register catches up. Where a reading has two explanations, the one with less energy
holds. This module uses neither a clock nor storage.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from gridpact.apps.meter.falls import (
    add_reset_to_falls,
    find_step_back,
    may_step_back,
    recall_falls,
)
from gridpact.apps.meter.plausibility import (
    HOUR_MS,
    MAX_PERIOD_MS,
    MINUTE_MS,
    can_continue,
    find_next_load,
    find_tolerance,
    has_counted,
    is_impossible,
    is_load,
    is_plausible,
    is_return,
    is_saved_value,
)
from gridpact.apps.meter.registers import (
    MAX_MEASURED_GAP_MS,
    MAX_STEP_MILLIWH,
    Limits,
    RegisterState,
    Sample,
    Update,
    advance,
    format_kwh,
    redistribute,
    skip_gap,
    start_tracking,
)
from gridpact.apps.meter.slots import Register
from gridpact.core.units import MS_PER_DAY


class _Meter(NamedTuple):
    """What all registers together show about the meter when a message arrives."""

    moved_ms: int
    replaced_ms: int
    is_lost: bool
    """Whether a register shows an impossible value."""
    is_partial: bool
    """Whether the message lacks a register, as with one MQTT topic for each."""


def track_message(
    states: Mapping[Register, RegisterState],
    at_ms: int,
    readings: Mapping[Register, int],
    limits: Limits,
) -> dict[Register, Update]:
    """Process the readings of one message; those that are not new have no update."""
    updates, samples = {}, {}
    for register, milliwh in readings.items():
        state, sample = states.get(register), Sample(at_ms, milliwh)
        if state is None or state.is_retired:
            updates[register] = _join(states, register, sample, limits)
        elif at_ms > state.seen_ms:
            updates[register] = _follow_restart(state, sample, limits)
            state = updates[register].state
            if at_ms > state.last.at_ms:
                # A saved value that stands still is tracked like a repetition of the last one.
                is_saved = 0 < milliwh == state.saved_milliwh
                samples[register] = Sample(at_ms, state.last.milliwh) if is_saved else sample
    if samples:
        states = {**states, **{register: updates[register].state for register in samples}}
        meter = _assess_meter(states, at_ms, samples, limits)
        for register, sample in samples.items():
            update = _track(states[register], sample, meter, limits)
            updates[register] = updates[register].then(update)
    current = {**states, **{register: update.state for register, update in updates.items()}}
    moved_ms = max((state.moved_ms for state in current.values()), default=0)
    for register, update in updates.items():
        if update.state.suspect is None:
            alive = update.state._replace(alive_ms=min(moved_ms, at_ms))
            updates[register] = update._replace(state=alive)
    return updates


def describe_fault(states: Mapping[Register, RegisterState], limits: Limits) -> str:
    """Return why the latest messages are no news of the meter, or an empty string."""
    newest_ms = max((state.seen_ms for state in states.values()), default=0)
    for register, state in states.items():
        suspect = state.suspect
        if (
            suspect is not None
            and suspect.at_ms - state.last.at_ms > MAX_MEASURED_GAP_MS
            and newest_ms - suspect.at_ms <= HOUR_MS
            and is_impossible(state, suspect, limits)
        ):
            return (
                f"{register.name} shows a value that cannot follow "
                f"{format_kwh(state.last.milliwh)}. It is ignored unless it starts to rise, as a "
                "new meter's does. Check the connection between the device and the meter."
            )
    if states and all(newest_ms - state.moved_ms > MS_PER_DAY for state in states.values()):
        return (
            "No register has changed for a day, so these slots are estimated. "
            "Check the connection between the device and the meter."
        )
    return ""


def describe_resolution(states: Mapping[Register, RegisterState]) -> str:
    """Return a warning if the meter counts in steps of 1 kWh or more, or an empty string."""
    # A register that rests still has the resolution of the time when it last rose.
    risen = [state for state in states.values() if state.resolution_milliwh]
    latest = max(risen, key=lambda state: state.moved_ms, default=None)
    if latest is None or latest.is_retired or latest.resolution_milliwh < MAX_STEP_MILLIWH:
        return ""
    return (
        "The meter counts in steps of 1 kWh or more, so each slot can be wrong by a whole step. "
        "Let it send decimal places; a German meter does so once you have entered its PIN."
    )


def _join(
    states: Mapping[Register, RegisterState], register: Register, sample: Sample, limits: Limits
) -> Update:
    """Start a new register, or a retired one, whose rise since then others have counted."""
    if not any(state.is_retired for state in states.values()):
        return start_tracking(sample, sample.milliwh, limits)
    # After a change of the source, a first value is no energy, so that the totals do not jump.
    total_milliwh = states[register].total_milliwh if register in states else 0
    update = start_tracking(sample, total_milliwh, limits)
    boundaries = tuple(boundary._replace(lost=True) for boundary in update.boundaries)
    return Update(update.state._replace(lost=not boundaries, joined_ms=sample.at_ms), boundaries)


def _follow_restart(state: RegisterState, sample: Sample, limits: Limits) -> Update:
    """Continue from a saved value once the register counts on from it.

    A device may also show its saved value only until it finds its meter. A jump from there to the
    last value or beyond therefore counts from the last value, unless another register has counted.
    """
    saved_milliwh = state.saved_milliwh
    if 0 < saved_milliwh < sample.milliwh:
        has_found_meter = state.fall is not None and state.alive_ms > state.fall.at_ms
        if sample.milliwh < state.last.milliwh or has_found_meter:
            saved = Sample(state.last.at_ms, saved_milliwh)
            fall = Sample(sample.at_ms, state.fallen_milliwh + state.last.milliwh - saved_milliwh)
            return Update(state._replace(last=saved, suspect=None, saved_milliwh=0, fall=fall))
        return Update(state._replace(lost=True, saved_milliwh=0))
    if sample.milliwh == saved_milliwh or not is_saved_value(state, sample, limits):
        return Update(state)
    warning = (
        f"the register fell from {format_kwh(state.last.milliwh)} to {format_kwh(sample.milliwh)}, "
        "as after a restart from a saved value; the energy between these readings may be missing"
    )
    gap = skip_gap(state, Sample(sample.at_ms, state.last.milliwh), limits)
    fall = Sample(sample.at_ms, state.fallen_milliwh)
    fallen = gap.state._replace(saved_milliwh=sample.milliwh, fall=fall)
    return Update(fallen, gap.boundaries, warning)


def _assess_meter(
    states: Mapping[Register, RegisterState],
    at_ms: int,
    samples: Mapping[Register, Sample],
    limits: Limits,
) -> _Meter:
    replaced_ms = max(state.replaced_ms for state in states.values())
    is_lost = False
    for register, state in states.items():
        sample = samples.get(register, state.suspect)
        if sample and at_ms - sample.at_ms <= HOUR_MS and is_impossible(state, sample, limits):
            is_lost = True
            if has_counted(state.candidate, sample, limits):
                replaced_ms = at_ms
    moved_ms = max(state.moved_ms for state in states.values())
    in_use = sum(not state.is_retired for state in states.values())
    return _Meter(moved_ms, replaced_ms, is_lost, is_partial=len(samples) < in_use)


def _track(state: RegisterState, sample: Sample, meter: _Meter, limits: Limits) -> Update:
    """Process the next reading of one register."""
    suspect = state.suspect
    if state.former is not None and is_return(state, sample, limits):
        return _resume_former(state.former, state.total_milliwh, sample, limits)
    if state.last.at_ms < meter.replaced_ms:
        return _replace_meter(state, sample, meter.replaced_ms, limits)
    if not can_continue(state, sample, limits):
        update = _skip_first_rise(state, limits)
        return update.then(_doubt(update.state, sample))
    # A new meter's value may be plausible by chance, so wait for the register that is impossible.
    # If only this one keeps counting for an hour, the other one has failed alone.
    if meter.is_lost:
        if suspect is None or not has_counted(suspect, sample, limits):
            return _doubt(state, sample)
        if sample.at_ms - suspect.at_ms < HOUR_MS:
            return Update(state)
    if suspect is None:
        return _accept(state, sample, meter, limits)
    if not can_continue(state, suspect, limits) or not is_plausible(suspect, sample, limits):
        warning = f"ignored an implausible reading of {format_kwh(suspect.milliwh)}"
        if minutes := (suspect.at_ms - state.last.at_ms) // MINUTE_MS:
            warning += f"; the last valid one was {minutes} min older"
        ignored = Update(state._replace(suspect=None), warning=warning)
    elif suspect.milliwh > state.last.milliwh:
        if may_step_back(state, suspect, sample, limits):
            update = _offset_falls(state, suspect, sample, limits)
        else:
            update = _confirm_rise(state, suspect, sample, limits)
        if update.state.suspect is not None:
            return update
        # The reading that confirms a rise may be a step itself.
        risen = update.state._replace(moved_ms=suspect.at_ms, alive_ms=suspect.at_ms)
        return update.then(_accept(risen, sample, meter._replace(moved_ms=suspect.at_ms), limits))
    else:
        ignored = Update(state._replace(suspect=None))
    return ignored.then(_accept(ignored.state, sample, meter, limits))


def _skip_first_rise(state: RegisterState, limits: Limits) -> Update:
    """Skip a new source's first rise that is held back, so that its second one is not lost too."""
    rise = state.suspect
    if rise is None or not _is_unproven(state):
        return Update(state)
    if rise.milliwh <= state.last.milliwh or not can_continue(state, rise, limits):
        return Update(state)
    update = skip_gap(state, rise, limits)
    risen = update.state._replace(suspect=None, moved_ms=rise.at_ms, alive_ms=rise.at_ms)
    return update._replace(state=risen)


def _doubt(state: RegisterState, sample: Sample) -> Update:
    """Hold back a reading that may be a new meter's; zeros and repetitions are no news of it."""
    candidate = state.candidate
    if sample.milliwh and (candidate is None or sample.milliwh != candidate.milliwh):
        candidate = sample
    return Update(state._replace(suspect=sample, candidate=candidate))


def _accept(state: RegisterState, sample: Sample, meter: _Meter, limits: Limits) -> Update:
    """Count a reading, unless it may be a catch-up, which only the next reading can tell."""
    increase = sample.milliwh - state.last.milliwh
    since_ms = state.moved_ms if meter.is_partial else state.alive_ms
    has_rested = state.last.at_ms - since_ms > MAX_MEASURED_GAP_MS
    is_jump = increase > find_tolerance(state, sample, limits)
    is_catch_up = is_jump and (has_rested or _is_unproven(state))
    is_reversal = may_step_back(state, sample, sample, limits)
    if is_catch_up or is_reversal or not is_plausible(state.last, sample, limits):
        return Update(state._replace(suspect=sample))
    # A battery covers a night. After a whole day, the device may never find its meter again.
    if increase <= 0 and sample.at_ms - meter.moved_ms > MS_PER_DAY:
        is_known = state.last.at_ms - meter.moved_ms > MS_PER_DAY
        return redistribute(state, state.last.at_ms if is_known else meter.moved_ms, sample, limits)
    return advance(state, sample, limits)


def _confirm_rise(state: RegisterState, rise: Sample, sample: Sample, limits: Limits) -> Update:
    """Count a rise after a standstill: in its own interval if a load started, else over all."""
    increase = rise.milliwh - state.last.milliwh
    since_ms = state.alive_ms
    if not is_plausible(Sample(since_ms, state.last.milliwh), rise, limits):
        # This register alone has jumped. It was frozen if it counts on, and garbled if not.
        if sample.milliwh <= rise.milliwh:
            return Update(state._replace(suspect=sample))
        since_ms = state.moved_ms
    # A load that has just started draws about as much in the next interval. A catch-up does not.
    next_ms = sample.at_ms - rise.at_ms
    period_ms = min(rise.at_ms - state.last.at_ms, next_ms, state.period_ms or next_ms)
    load_milliwh = find_next_load(state, rise, sample, limits) * period_ms // next_ms
    may_be_load = is_load(state, rise, load_milliwh, limits)
    is_certain_load = may_be_load and next_ms <= MAX_PERIOD_MS
    if _is_unproven(state) and not is_certain_load:
        # The new source may have been frozen while the old one counted this energy.
        update = skip_gap(state, rise, limits)
    elif is_certain_load or state.last.at_ms - since_ms <= MAX_MEASURED_GAP_MS:
        update = advance(state, rise, limits)
    elif may_be_load:  # A rise over a long interval can hide a catch-up, so the zeros are in doubt.
        update = redistribute(state, since_ms, state.last, limits)
        update = update.then(advance(update.state, rise, limits))
    else:
        update = redistribute(state, since_ms, rise, limits)
        if update.boundaries:
            minutes = (rise.at_ms - since_ms) // MINUTE_MS
            warning = (
                f"the register stood still for {minutes} minutes and then rose by "
                f"{format_kwh(increase)} at once; the slots of that time are estimated"
            )
            update = update._replace(warning=warning)
    return update


def _offset_falls(state: RegisterState, rise: Sample, after: Sample, limits: Limits) -> Update:
    """Count a doubtful rise as estimated, less the part that undoes the register's falls."""
    state = add_reset_to_falls(recall_falls(state, rise, limits), rise, limits)
    step_milliwh = find_step_back(state, rise, after, limits)
    fall = state.fall and Sample(state.fall.at_ms, state.fallen_milliwh - step_milliwh)
    stepped = state._replace(last=Sample(state.last.at_ms, state.last.milliwh + step_milliwh))
    # The rest is the energy since the meter last moved, or since this register froze alone.
    for since_ms in (state.alive_ms, state.moved_ms):
        if is_plausible(Sample(since_ms, stepped.last.milliwh), rise, limits):
            update = redistribute(stepped, since_ms, rise, limits)
            break
    else:
        update = skip_gap(state, rise, limits)
    increase = rise.milliwh - state.last.milliwh
    skipped_milliwh = increase - (update.state.total_milliwh - state.total_milliwh)
    warning = f"after an earlier fall, the register rose by {format_kwh(increase)} at once; "
    if skipped_milliwh:
        warning += _describe_skipped(skipped_milliwh)
    else:
        warning += "this estimate may include a step back up, so energy may be counted twice"
    # The rise says nothing about the load or the last digit, and must not explain the next one.
    # Only a device that reports rarely has no other way to show its load.
    is_only_news = not skipped_milliwh and state.period_ms > MAX_PERIOD_MS
    load_w = update.state.load_w if is_only_news else state.load_w
    offset = update.state._replace(
        fall=fall, lost=True, load_w=load_w, resolution_milliwh=state.resolution_milliwh
    )
    return Update(offset, update.boundaries, warning)


def _describe_skipped(milliwh: int) -> str:
    return (
        f"{format_kwh(milliwh)} may be a step back up and are not counted, "
        "so energy is missing if they were a load"
    )


def _is_unproven(state: RegisterState) -> bool:
    """Return whether the meter has not been seen to count since a change of the source."""
    # With one MQTT topic for each register, the first readings arrive one after the other.
    is_still = state.alive_ms - state.joined_ms <= MAX_MEASURED_GAP_MS
    return is_still and state.moved_ms == state.joined_ms > 0


def _replace_meter(
    state: RegisterState, sample: Sample, replaced_ms: int, limits: Limits
) -> Update:
    """Continue with a new meter's register, whose first value is no energy."""
    first = state.candidate
    if first is None or (sample.milliwh and not has_counted(first, sample, limits)):
        first = sample
    warning = (
        f"the meter was reset or replaced, and the register went from "
        f"{format_kwh(state.last.milliwh)} to {format_kwh(first.milliwh)}; "
        "the energy between these readings is missing"
    )
    gap = skip_gap(state, first, limits)
    new = gap.state._replace(
        saved_milliwh=0,
        fall=None,
        # The device may only have restarted, and may yet return to the value that was counted.
        reset_milliwh=max(0, state.lag_milliwh + state.last.milliwh - first.milliwh),
        moved_ms=first.at_ms,
        replaced_ms=replaced_ms,
        former=state._replace(suspect=None, candidate=None, former=None),
    )
    is_zero = sample.milliwh < first.milliwh
    update = _doubt(new, sample) if is_zero else redistribute(new, first.at_ms, sample, limits)
    has_changed = first.milliwh != state.last.milliwh
    return gap._replace(warning=warning if has_changed else "").then(update)


def _resume_former(
    former: RegisterState, total_milliwh: int, sample: Sample, limits: Limits
) -> Update:
    """Undo a replacement: the old register includes the energy since then, and may undo falls."""
    former = add_reset_to_falls(former, sample, limits)
    counted_milliwh = total_milliwh - former.total_milliwh
    increase = sample.milliwh - former.last.milliwh
    skipped_milliwh = min(max(0, increase - counted_milliwh), former.fallen_milliwh)
    lag_milliwh = former.fallen_milliwh - skipped_milliwh
    # A smaller increase corrects a device that counted too much by itself. It may also be a saved
    # value, so a later jump is in doubt, although its energy is no longer part of the total.
    may_lag = max(lag_milliwh, counted_milliwh - increase) > limits.noise_milliwh
    stepped = former._replace(
        last=Sample(former.last.at_ms, former.last.milliwh + skipped_milliwh),
        saved_milliwh=0,
        fall=Sample(sample.at_ms, lag_milliwh) if may_lag else None,
    )
    update = redistribute(stepped, former.alive_ms, sample, limits)
    warning = (
        f"the register is back at {format_kwh(sample.milliwh)}, so the meter was not replaced; "
        "the slots since then are estimated"
    )
    if skipped_milliwh > limits.noise_milliwh:
        warning += f"; {_describe_skipped(skipped_milliwh)}"
    # Even if no slot has ended since the replacement, a guess is no measurement.
    is_lost = update.state.lost or (skipped_milliwh > 0 and not update.boundaries)
    return Update(update.state._replace(lost=is_lost), update.boundaries, warning)
