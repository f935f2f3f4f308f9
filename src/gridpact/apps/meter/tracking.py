"""Turn a meter's messages into energy, and mark the time in doubt as estimated.

Invariant: a slot is measured only if its readings form one unbroken series, no register fell in
the 24 hours before it, and neither end lies in a long silence with a rise, or in a long standstill
that ended in a jump. Every other slot is estimated or missing, and is left to the grid operator's
file. "Long" is over 70 s.

A device shows the meter's value less a lag. We assume that it never shows more, that its registers
freeze together, that it undoes a fall within a day or never, that no load hides a fall by making
it up in one rise, and that a new source begins with a true value. The lag then changes only at a
fall, in the day after it, or in a standstill. A measured slot excludes all three, except for a
standstill that ends without a jump, which misplaces at most that one rise.

A load and a step back up send the same messages, so no rule tries to tell them apart:

1. A message is counted if every register is within reach of its last value.
2. Any other message is held, and is silence. A steep rise is counted if the next one confirms it.
3. If the meter instead counts on from the held values, counting restarts at the second reading.
4. A jump is spread over the time since any register last rose.
5. A fall is owed, and doubtful rises pay it instead of being counted. A nightly reset is not.

This module uses neither a clock nor storage.
"""

from collections.abc import Mapping
from math import gcd

from gridpact.apps.meter.registers import (
    MAX_GAP_MS,
    MAX_MEASURED_GAP_MS,
    MAX_STEP_MILLIWH,
    NOISE_MILLIWH,
    SMALL_MILLIWH,
    W_MS_PER_MILLIWH,
    Limits,
    RegisterState,
    Sample,
    Update,
    advance,
    format_kwh,
    start_tracking,
    withdraw,
)
from gridpact.apps.meter.slots import Register
from gridpact.core.units import MS_PER_DAY

DOUBT_MS = MS_PER_DAY
"""For this time after a fall, any rise may be a step back up."""
_LOAD_W = 12_000
"""A rise that this power explains is no jump. It bounds what an unseen freeze can misplace."""
_MAX_UNSAVED_MILLIWH = 25 * MAX_STEP_MILLIWH
"""A saved value lags by at most a home's day. A register that is further behind is a new meter."""
_UNSEEN = RegisterState(Sample(0, 0), 0)

States = Mapping[Register, RegisterState]


def track_message(
    states: States, at_ms: int, readings: Mapping[Register, int], limits: Limits
) -> dict[Register, Update]:
    """Process the readings of one message; those that are not new have no update."""
    updates, fresh = {}, {}
    for register, milliwh in readings.items():
        state = states.get(register, _UNSEEN)
        sample = Sample(at_ms, milliwh)
        if state is _UNSEEN and not any(other.is_retired for other in states.values()):
            updates[register] = start_tracking(sample, limits)
        elif not state.seen_ms:  # A new source's first value is no energy, but shows a later fall.
            updates[register] = Update(state._replace(last=Sample(0, milliwh), held=sample))
        elif at_ms > state.seen_ms:
            fresh[register] = sample
    return updates | _apply_rules(states, at_ms, fresh, limits) if fresh else updates


def _apply_rules(
    states: States, at_ms: int, fresh: dict[Register, Sample], limits: Limits
) -> dict[Register, Update]:
    """Count, hold or restart all registers of a message alike."""
    # With one MQTT topic for each register, the others' held readings belong to this message.
    shown = {register: state.held for register, state in states.items() if state.held} | fresh
    pairs = [(states[register], sample) for register, sample in shown.items()]
    repeats = [(states[register].held, sample) for register, sample in fresh.items()]
    is_confirmed = all(held and is_in_reach(held, sample, limits) for held, sample in repeats)

    if all(_continues(state, sample, limits, is_confirmed=is_confirmed) for state, sample in pairs):
        has_risen = any(sample.milliwh > state.last.milliwh for state, sample in pairs)
        alive_ms = at_ms if has_risen else max(state.alive_ms for state in states.values())
        return {key: _count(states[key], sample, alive_ms, limits) for key, sample in shown.items()}

    # A device that has lost its meter sends zeros or repeats a value. Only a meter's value rises.
    if is_confirmed and any(held and sample.milliwh > held.milliwh for held, sample in repeats):
        has_fallen = any(_find_fall(state, sample, limits) > 0 for state, sample in pairs)
        until_ms = at_ms + DOUBT_MS if has_fallen else at_ms
        until_ms = max(until_ms, *(state.doubt_until_ms for state in states.values()))
        return {
            key: _restart(states[key], sample, until_ms, limits) for key, sample in shown.items()
        }

    return {key: Update(states[key]._replace(held=sample)) for key, sample in fresh.items()}


def is_in_reach(
    before: Sample, after: Sample, limits: Limits, spare_milliwh: int = MAX_STEP_MILLIWH
) -> bool:
    """Return whether one meter can show both values."""
    if before.milliwh:
        load_milliwh = limits.highest_w * (after.at_ms - before.at_ms) // W_MS_PER_MILLIWH
        max_rise_milliwh = limits.scale(spare_milliwh) + load_milliwh
    else:  # Zero may mean that the device has not found its meter.
        max_rise_milliwh = limits.scale(SMALL_MILLIWH)
    return -limits.scale(NOISE_MILLIWH) <= after.milliwh - before.milliwh <= max_rise_milliwh


def _continues(state: RegisterState, sample: Sample, limits: Limits, *, is_confirmed: bool) -> bool:
    """Return whether a reading can be counted."""
    if state.is_retired:
        return False
    if is_confirmed:  # The device may have been frozen ever since the meter last moved.
        return is_in_reach(Sample(state.alive_ms, state.last.milliwh), sample, limits)
    return is_in_reach(state.last, sample, limits, SMALL_MILLIWH)


def _find_fall(state: RegisterState, sample: Sample, limits: Limits) -> int:
    """Return by how much a register has fallen, or the negative of its rise."""
    fall_milliwh = state.last.milliwh - sample.milliwh
    return fall_milliwh if abs(fall_milliwh) > limits.scale(NOISE_MILLIWH) else 0


def _count(state: RegisterState, sample: Sample, alive_ms: int, limits: Limits) -> Update:
    """Count a reading that continues the register; `alive_ms` includes its message."""
    last = state.last
    still_ms = state.alive_ms
    rise_milliwh = sample.milliwh - last.milliwh
    step_milliwh = state.step_milliwh
    if rise_milliwh > 0 and last.milliwh:
        step_milliwh = gcd(step_milliwh, last.milliwh, sample.milliwh)
    state = state._replace(alive_ms=min(alive_ms, sample.at_ms), step_milliwh=step_milliwh)
    # A battery covers a night. After a whole day, the device may never find its meter again.
    if sample.at_ms - alive_ms > MS_PER_DAY:
        is_withdrawn = last.at_ms - alive_ms > MS_PER_DAY
        return withdraw(state, last.at_ms if is_withdrawn else alive_ms, sample.at_ms, limits)

    excess_milliwh = rise_milliwh - limits.scale(SMALL_MILLIWH)
    interval_ms = min(sample.at_ms - last.at_ms, MAX_MEASURED_GAP_MS)
    # Rounding to a register's last digit must not turn a charger of 11 kW into a jump.
    load_milliwh = _LOAD_W * interval_ms // W_MS_PER_MILLIWH + NOISE_MILLIWH
    is_jump = excess_milliwh > 0 and rise_milliwh > load_milliwh
    warning = ""
    held = state.held
    if held and (_find_fall(state, held, limits) > 0 or not is_in_reach(held, sample, limits)):
        warning = f"ignored an implausible reading of {format_kwh(held.milliwh)}"

    since_ms = last.at_ms
    if is_jump and still_ms < last.at_ms:
        # The standstill's first reading may be stale too, so its own moment is included.
        since_ms = min(max(still_ms - 1, sample.at_ms - MAX_GAP_MS), last.at_ms)
        # The steps of a coarse register have one warning for all of them.
        if last.at_ms - still_ms > MAX_MEASURED_GAP_MS and rise_milliwh > step_milliwh:
            warning = (
                f"the register stood still for {(sample.at_ms - still_ms) // 60_000} minutes and "
                f"then rose by {format_kwh(rise_milliwh)} at once; that time is estimated"
            )

    paid_milliwh = min(state.owed_milliwh, excess_milliwh)
    is_doubtful = is_jump or last.at_ms < state.doubt_until_ms
    is_same_meter = state.owed_milliwh - rise_milliwh <= limits.scale(_MAX_UNSAVED_MILLIWH)
    # This may be a step back up, and an estimate should rather be too low.
    if paid_milliwh > 0 and is_doubtful and is_same_meter:
        state = state._replace(
            last=Sample(last.at_ms, last.milliwh + paid_milliwh),
            owed_milliwh=state.owed_milliwh - paid_milliwh,
            doubt_until_ms=max(state.doubt_until_ms, sample.at_ms),
        )
        if is_jump:  # The warning of the fall covers the many small rises of a load.
            warning = f"{format_kwh(paid_milliwh)} may undo an earlier fall, and are not counted"
    update = advance(state, since_ms, sample, limits)
    return update._replace(warning=update.warning or warning) if warning else update


def _restart(state: RegisterState, sample: Sample, until_ms: int, limits: Limits) -> Update:
    """Continue from a reading; the time from the meter's last rise to `until_ms` is in doubt."""
    fall_milliwh = _find_fall(state, sample, limits)
    owed_milliwh = state.owed_milliwh if sample.at_ms < state.doubt_until_ms else 0
    # A counter that begins again night after night lags behind no saved value, and owes nothing.
    was_in_doubt = state.doubt_since_ms < sample.at_ms - DOUBT_MS // 2 < state.doubt_until_ms
    is_reset = was_in_doubt and fall_milliwh > sample.milliwh
    # Another source may have counted the time in which this register was retired.
    since_ms = sample.at_ms - 1 if state.is_retired else state.alive_ms
    if fall_milliwh > 0:  # The last rise may have been the wrong value, so its interval counts too.
        since_ms -= MAX_MEASURED_GAP_MS
    is_prolonged = since_ms < state.doubt_until_ms
    unchanged = Sample(sample.at_ms, state.last.milliwh)
    gap = advance(state._replace(doubt_until_ms=until_ms), since_ms, unchanged, limits)
    restarted = gap.state._replace(
        last=sample,
        alive_ms=sample.at_ms,
        doubt_since_ms=state.doubt_since_ms if is_prolonged else since_ms,
        owed_milliwh=0 if is_reset else max(0, owed_milliwh + fall_milliwh),
        step_milliwh=0,
    )
    warning = (
        f"the register went from {format_kwh(state.last.milliwh)} to {format_kwh(sample.milliwh)} "
        "and counts on; the break is estimated, and after a fall so are the next 24 hours"
    )
    is_broken = not state.is_retired and not _continues(state, sample, limits, is_confirmed=True)
    return Update(restarted, gap.boundaries, warning if is_broken or fall_milliwh > 0 else "")
