"""Decide whether a reading continues a register, or shows a lost, frozen or replaced meter.

A device that has lost its meter sends zeros or repeats a value. An impossible value therefore
counts as silence until it rises, which only a meter's value does. A repeated value is believed
until the register catches up. This module uses neither a clock nor storage.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from gridpact.apps.meter.registers import (
    MAX_MEASURED_GAP_MS,
    MAX_STEP_MILLIWH,
    NOISE_MILLIWH,
    Limits,
    RegisterState,
    Sample,
    Update,
    advance,
    find_resolution,
    format_kwh,
    is_plausible,
    redistribute,
    start_tracking,
)
from gridpact.apps.meter.slots import Register
from gridpact.core.units import MS_PER_DAY

_MINUTE_MS = 60_000
_HOUR_MS = 60 * _MINUTE_MS
_MAX_PERIOD_MS = 330_000
"""Longest interval in which a starting load is told from a catch-up; Tasmota's is 300 s."""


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
        if register not in states:
            # The successor of a retired register counts from 0, so that the totals do not jump.
            is_successor = any(state.last.at_ms == 0 for state in states.values())
            total_milliwh = 0 if is_successor else milliwh
            updates[register] = start_tracking(Sample(at_ms, milliwh), total_milliwh, limits)
        elif at_ms > states[register].seen_ms:
            samples[register] = Sample(at_ms, milliwh)
    if samples:
        meter = _assess_meter(states, at_ms, samples, limits)
        for register, sample in samples.items():
            updates[register] = _track(states[register], sample, meter, limits)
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
            and newest_ms - suspect.at_ms <= _HOUR_MS
            and _is_impossible(state, suspect, limits)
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
        if sample and at_ms - sample.at_ms <= _HOUR_MS and _is_impossible(state, sample, limits):
            is_lost = True
            if _has_counted(state.suspect, sample, limits):
                replaced_ms = at_ms
    moved_ms = max(state.moved_ms for state in states.values())
    return _Meter(moved_ms, replaced_ms, is_lost, is_partial=len(samples) < len(states))


def _track(state: RegisterState, sample: Sample, meter: _Meter, limits: Limits) -> Update:
    """Process the next reading of one register."""
    suspect = state.suspect
    if state.former is not None and _is_return(state, sample, limits):
        return _resume_former(state.former, sample, limits)
    if state.last.at_ms < meter.replaced_ms:
        # The new meter has just shown this register's value, so a zero means that it is lost again.
        shown_ms = meter.replaced_ms - MAX_MEASURED_GAP_MS
        if suspect and suspect.at_ms >= shown_ms and sample.milliwh == 0 < suspect.milliwh:
            update = _replace_meter(state, suspect, meter.replaced_ms, limits)
            return update._replace(state=update.state._replace(suspect=sample))
        return _replace_meter(state, sample, meter.replaced_ms, limits)
    if not _can_continue(state, sample, limits):
        return Update(state._replace(suspect=sample))
    # A new meter's value may be plausible by chance, so wait for the register that is impossible.
    # If only this one keeps counting for an hour, the other one has failed alone.
    if meter.is_lost:
        if suspect is None or not _has_counted(suspect, sample, limits):
            return Update(state._replace(suspect=sample))
        if sample.at_ms - suspect.at_ms < _HOUR_MS:
            return Update(state)
    if suspect is None:
        return _accept(state, sample, meter, limits)
    if not _can_continue(state, suspect, limits) or not is_plausible(suspect, sample, limits):
        warning = f"ignored an implausible reading of {format_kwh(suspect.milliwh)}"
        if minutes := (suspect.at_ms - state.last.at_ms) // _MINUTE_MS:
            warning += f"; the last valid one was {minutes} min older"
        ignored = Update(state._replace(suspect=None), warning=warning)
    elif suspect.milliwh > state.last.milliwh:
        return _confirm_rise(state, suspect, sample, limits)
    else:
        ignored = Update(state._replace(suspect=None))
    return ignored.then(_accept(ignored.state, sample, meter, limits))


def _accept(state: RegisterState, sample: Sample, meter: _Meter, limits: Limits) -> Update:
    """Count a reading, unless it may be a catch-up, which only the next reading can tell."""
    increase = sample.milliwh - state.last.milliwh
    since_ms = state.moved_ms if meter.is_partial else state.alive_ms
    has_rested = state.last.at_ms - since_ms > MAX_MEASURED_GAP_MS
    is_catch_up = has_rested and increase > _get_tolerance(state, sample)
    if is_catch_up or not is_plausible(state.last, sample, limits):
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
    period_ms = min(rise.at_ms - state.last.at_ms, next_ms, state.period_ms)
    load_milliwh = max(0, sample.milliwh - rise.milliwh) * period_ms // next_ms
    is_load = increase <= _get_tolerance(state, rise) + load_milliwh * 3 // 2
    if state.last.at_ms - since_ms <= MAX_MEASURED_GAP_MS or (
        is_load and next_ms <= _MAX_PERIOD_MS
    ):
        update = advance(state, rise, limits)
    elif is_load:  # A rise over a long interval can hide a catch-up, so the zeros are in doubt.
        update = redistribute(state, since_ms, state.last, limits)
        update = update.then(advance(update.state, rise, limits))
    else:
        update = redistribute(state, since_ms, rise, limits)
        if update.boundaries:
            minutes = (rise.at_ms - since_ms) // _MINUTE_MS
            warning = (
                f"the register stood still for {minutes} minutes and then rose by "
                f"{format_kwh(increase)} at once; the slots of that time are estimated"
            )
            update = update._replace(warning=warning)
    return update.then(advance(update.state, sample, limits))


def _replace_meter(
    state: RegisterState, sample: Sample, replaced_ms: int, limits: Limits
) -> Update:
    """Continue with a new meter's register, whose first value is no energy."""
    first = (
        state.suspect if state.suspect and _has_counted(state.suspect, sample, limits) else sample
    )
    warning = (
        f"the meter was reset or replaced, and the register went from "
        f"{format_kwh(state.last.milliwh)} to {format_kwh(first.milliwh)}; "
        "the energy between these readings is missing"
    )
    # The old meter may have been lost ever since it last moved.
    gap = redistribute(state, state.alive_ms, Sample(first.at_ms, state.last.milliwh), limits)
    new = gap.state._replace(
        last=first,
        lost=True,
        moved_ms=first.at_ms,
        replaced_ms=replaced_ms,
        former=state._replace(suspect=None, former=None),
    )
    return gap._replace(warning=warning).then(redistribute(new, first.at_ms, sample, limits))


def _resume_former(former: RegisterState, sample: Sample, limits: Limits) -> Update:
    """Undo a replacement: the old register includes all that was counted in the meantime."""
    warning = (
        f"the register is back at {format_kwh(sample.milliwh)}, so the meter was not replaced; "
        "the slots since then are estimated"
    )
    return redistribute(former, former.alive_ms, sample, limits)._replace(warning=warning)


def _can_continue(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a reading can come from the same meter, even if its value was frozen."""
    since_ms = state.moved_ms
    if state.last.milliwh == 0:  # The device may not have found its meter until now.
        since_ms = max(state.last.at_ms, sample.at_ms - _HOUR_MS)
    return is_plausible(Sample(since_ms, state.last.milliwh), sample, limits)


def _is_return(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a reading fits the meter that was replaced today better than the new one."""
    former = state.former
    if former is None or state.last.at_ms - state.replaced_ms > MS_PER_DAY:
        return False
    # After a long gap, the step from a low value back to the old one is plausible too.
    is_step_back = state.last.milliwh < former.last.milliwh and (
        sample.milliwh == former.last.milliwh
        or sample.milliwh - state.last.milliwh > MAX_STEP_MILLIWH
    )
    is_break = is_step_back or not _can_continue(state, sample, limits)
    # A lost meter's zeros also fit an old register that never counted.
    return is_break and sample.milliwh > 0 and _can_continue(former, sample, limits)


def _is_impossible(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    return not _can_continue(state, sample, limits) and not _is_return(state, sample, limits)


def _has_counted(first: Sample | None, sample: Sample, limits: Limits) -> bool:
    """Return whether a value has risen like a meter's; a rise from zero proves nothing."""
    if first is None:
        return False
    return 0 < first.milliwh < sample.milliwh and is_plausible(first, sample, limits)


def _get_tolerance(state: RegisterState, sample: Sample) -> int:
    """Return the largest rise that needs no explanation: one step of the register's last digit."""
    return max(NOISE_MILLIWH, min(state.resolution_milliwh, find_resolution(sample.milliwh)))
