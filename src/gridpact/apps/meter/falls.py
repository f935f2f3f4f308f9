"""Tell energy from a step back up, after a register has fallen and counted on.

A device may count on from zero or from a value that it saved earlier, and only later show the
meter's true value again. The energy of that step was counted before the fall. Most devices never
step back, however, so a rise that the home may have drawn unnoticed is counted, although not as
measured.
"""

from __future__ import annotations

from gridpact.apps.meter.plausibility import (
    MAX_PERIOD_MS,
    MINUTE_MS,
    find_hidden_load_w,
    find_max_lag,
    find_tolerance,
    is_load,
)
from gridpact.apps.meter.registers import W_MS_PER_MILLIWH, Limits, RegisterState, Sample

_APPLIANCE_W = 3700
"""Power of a socket of 16 A. A kettle can run between two readings and leave no other trace."""
_MAX_UNSEEN_MS = 30 * MINUTE_MS
"""In a longer time without news, any load may have started and ended."""


def recall_falls(state: RegisterState, rise: Sample, limits: Limits) -> RegisterState:
    """Treat falls as recent again if a rise has their size and is too steep for an appliance."""
    if state.fall is None or state.recent_fall:
        return state
    fall_milliwh, interval_ms = state.fall.milliwh, rise.at_ms - state.last.at_ms
    if fall_milliwh <= _APPLIANCE_W * interval_ms // W_MS_PER_MILLIWH:
        return state
    rest_milliwh = rise.milliwh - state.last.milliwh - fall_milliwh
    load_milliwh = state.load_w * interval_ms // W_MS_PER_MILLIWH
    # A step exceeds its fall by the present load, and by the energy of the restart's outage.
    most_milliwh = load_milliwh * 3 // 2 + fall_milliwh // 4
    tolerance = find_tolerance(state, rise, limits)
    if not -tolerance <= rest_milliwh <= most_milliwh + tolerance:
        return state
    return state._replace(fall=Sample(state.last.at_ms, fall_milliwh))


def add_reset_to_falls(state: RegisterState, rise: Sample, limits: Limits) -> RegisterState:
    """Treat a recent reset as a fall, if a rise ends at the true value or at a saved one.

    A rise that ends far below both is energy: a new meter's catch-up must not be set against the
    old meter's thousands of kWh.
    """
    reset_milliwh = state.lag_milliwh - state.fallen_milliwh
    increase = rise.milliwh - state.last.milliwh
    if reset_milliwh <= limits.noise_milliwh or reset_milliwh - increase > find_max_lag(limits):
        return state
    at_ms = max(state.replaced_ms, state.fall.at_ms if state.fall else 0)
    return state._replace(fall=Sample(at_ms, state.lag_milliwh), reset_milliwh=0)


def may_step_back(state: RegisterState, rise: Sample, after: Sample, limits: Limits) -> bool:
    """Return whether a rise may undo a fall, and may be more than the load around it.

    Args:
        after: the next reading, or `rise` itself until that has arrived.
    """
    if add_reset_to_falls(recall_falls(state, rise, limits), rise, limits).recent_fall is None:
        return False
    interval_ms = rise.at_ms - state.last.at_ms
    load_w = max(_find_loads_w(state, rise, after, limits)) if interval_ms <= MAX_PERIOD_MS else 0
    return not is_load(state, rise, load_w * interval_ms // W_MS_PER_MILLIWH, limits)


def find_step_back(state: RegisterState, rise: Sample, after: Sample, limits: Limits) -> int:
    """Return the part of a rise that undoes recent falls, or 0 if a load is more likely."""
    increase = rise.milliwh - state.last.milliwh
    # The device may have been frozen ever since the meter last moved.
    span_ms = rise.at_ms - state.alive_ms
    low_milliwh, high_milliwh = sorted(
        load_w * span_ms // W_MS_PER_MILLIWH for load_w in _find_loads_w(state, rise, after, limits)
    )
    if is_load(state, rise, high_milliwh, limits):
        return 0
    tolerance = find_tolerance(state, rise, limits)
    rest_milliwh = increase - state.fallen_milliwh
    if span_ms <= _MAX_UNSEEN_MS:
        appliance_milliwh = _APPLIANCE_W * (rise.at_ms - state.last.at_ms) // W_MS_PER_MILLIWH
        hidden_w = find_hidden_load_w(state, rise, after, limits)
        hidden_milliwh = hidden_w * span_ms // W_MS_PER_MILLIWH
        is_step = rest_milliwh >= -tolerance or increase > max(appliance_milliwh, hidden_milliwh)
    else:  # Only a steady load shows that the rise has the size of the falls.
        least_milliwh = high_milliwh * 2 // 3 - tolerance
        # A step exceeds its fall by the energy of the restart's outage, which is usually small.
        most_milliwh = low_milliwh * 3 // 2 + tolerance + state.fallen_milliwh // 8
        is_step = least_milliwh <= rest_milliwh <= most_milliwh
    # The load that went on meanwhile is no part of the step; it may have been a little lower.
    return min(increase - low_milliwh * 5 // 6, state.fallen_milliwh) if is_step else 0


def _find_loads_w(
    state: RegisterState, rise: Sample, after: Sample, limits: Limits
) -> tuple[int, int]:
    """Return the power before a rise and after it."""
    before_w = state.load_w
    if (rest_ms := state.alive_ms - state.moved_ms) > 0:  # Only other registers have counted since.
        before_w = min(before_w, find_tolerance(state, rise, limits) * W_MS_PER_MILLIWH // rest_ms)
    after_w = (after.milliwh - rise.milliwh) * W_MS_PER_MILLIWH // max(1, after.at_ms - rise.at_ms)
    # An impossible power is the next part of the step.
    return before_w, max(0, after_w) if after_w <= limits.highest_w else before_w
