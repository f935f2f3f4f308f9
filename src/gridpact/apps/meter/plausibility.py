"""Tests of whether a reading fits a register, or the meter that it has replaced."""

from __future__ import annotations

from math import gcd

from gridpact.apps.meter.registers import (
    W_MS_PER_MILLIWH,
    Limits,
    RegisterState,
    Sample,
)
from gridpact.core.units import MS_PER_DAY

MINUTE_MS = 60_000
HOUR_MS = 60 * MINUTE_MS
MAX_PERIOD_MS = 330_000
"""Longest reading interval that distinguishes a load from a jump; Tasmota's is 300 s."""
_MAX_UNSAVED_MS = 15 * MINUTE_MS
"""A saved value lags by at most this time at the highest power: by default 25 kWh, a home's day."""
_CHARGER_W = 22_000
"""Power of a home's largest load. One step of a coarse register is no evidence of more."""


def is_plausible(before: Sample, after: Sample, limits: Limits) -> bool:
    """Return whether the change between two readings is physically plausible."""
    most_milliwh = limits.highest_w * (after.at_ms - before.at_ms) // W_MS_PER_MILLIWH
    increase = after.milliwh - before.milliwh
    return -limits.noise_milliwh <= increase <= limits.max_step_milliwh + most_milliwh


def is_saved_value(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a register has fallen only as far as after a restart from a saved value."""
    # A young register that loses most of its value has started from zero instead.
    fall_milliwh = state.last.milliwh - sample.milliwh
    return limits.noise_milliwh < fall_milliwh <= min(find_max_lag(limits), sample.milliwh)


def can_continue(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a reading can come from the same meter, even if its value was frozen."""
    since_ms = state.moved_ms
    if state.last.milliwh == 0:
        # The device may not have found its meter until now, unless a new meter began with zero.
        since_ms = max(state.alive_ms if state.former else state.last.at_ms, sample.at_ms - HOUR_MS)
    is_reachable = is_plausible(Sample(since_ms, state.last.milliwh), sample, limits)
    if state.recent_fall:  # A step back up also includes the energy of the restart's outage.
        increase = sample.milliwh - state.last.milliwh
        is_reachable |= 0 <= increase <= state.fallen_milliwh + find_max_lag(limits)
    return is_reachable and not _is_step_back(state, sample, limits)


def is_return(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether the meter that was replaced today is back, and has counted meanwhile."""
    former = state.former
    if former is None or not _fits_former(state, sample, limits):
        return False
    # A meter that was disconnected lacks that energy, so its value must not undo it. Half is enough
    # for one that was not, because a device that counts by itself may be inexact.
    counted_milliwh = state.total_milliwh - former.total_milliwh
    has_kept_up = (
        sample.milliwh - former.last.milliwh + limits.noise_milliwh >= counted_milliwh // 2
    )
    return has_kept_up and not can_continue(state, sample, limits)


def is_impossible(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a reading fits neither the present meter nor the one before it."""
    return not can_continue(state, sample, limits) and not is_return(state, sample, limits)


def has_counted(first: Sample | None, sample: Sample, limits: Limits) -> bool:
    """Return whether a value has risen like a meter's; a rise from zero proves nothing."""
    if first is None:
        return False
    return 0 < first.milliwh < sample.milliwh and is_plausible(first, sample, limits)


def is_load(state: RegisterState, rise: Sample, load_milliwh: int, limits: Limits) -> bool:
    """Return whether a load, which may vary by half, explains a register's rise."""
    increase = rise.milliwh - state.last.milliwh
    return increase <= find_tolerance(state, rise, limits) + load_milliwh * 3 // 2


def find_next_load(state: RegisterState, rise: Sample, after: Sample, limits: Limits) -> int:
    """Return the mWh drawn after a rise; a step of a coarse register may be mostly older energy."""
    shown_milliwh = max(0, after.milliwh - rise.milliwh)
    rounding_milliwh = find_tolerance(state, rise, limits) - limits.noise_milliwh
    charger_milliwh = _CHARGER_W * (after.at_ms - rise.at_ms) // W_MS_PER_MILLIWH
    return min(shown_milliwh, max(shown_milliwh - rounding_milliwh, charger_milliwh))


def find_hidden_load_w(state: RegisterState, rise: Sample, after: Sample, limits: Limits) -> int:
    """Return the power that a coarse register may not yet show in the reading after a rise."""
    rounding_milliwh = find_tolerance(state, rise, limits) - limits.noise_milliwh
    return min(_CHARGER_W, rounding_milliwh * W_MS_PER_MILLIWH // max(1, after.at_ms - rise.at_ms))


def find_tolerance(state: RegisterState, sample: Sample, limits: Limits) -> int:
    """Return the largest rise that needs no explanation: one step of the register's last digit."""
    step_milliwh = gcd(state.resolution_milliwh, sample.milliwh)
    if not state.resolution_milliwh:  # Until the register has risen, assume a power of ten.
        step_milliwh = limits.max_step_milliwh
        divisor = gcd(state.last.milliwh, sample.milliwh)
        while step_milliwh > limits.noise_milliwh and divisor % step_milliwh:
            step_milliwh //= 10
    return max(limits.noise_milliwh, min(step_milliwh, limits.max_step_milliwh))


def find_max_lag(limits: Limits) -> int:
    """Return by how many mWh a saved value can lag behind the meter."""
    return limits.highest_w * _MAX_UNSAVED_MS // W_MS_PER_MILLIWH


def _fits_former(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    if state.former is None or state.last.at_ms - state.replaced_ms > MS_PER_DAY:
        return False
    # Zeros identify no meter: they may have come from a device that had lost it.
    has_values = sample.milliwh > 0 and state.former.last.milliwh > 0
    return has_values and can_continue(state.former, sample, limits)


def _is_step_back(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a register leaps back to its former value, which a long gap makes plausible.

    A register that counts its way up to that value takes steps that are small beside its fall.
    """
    former = state.former
    if former is None or state.last.milliwh >= former.last.milliwh:
        return False
    first_milliwh = state.last.milliwh - (state.total_milliwh - former.total_milliwh)
    least_milliwh = max(limits.max_step_milliwh, (former.last.milliwh - first_milliwh) // 2)
    is_leap = sample.milliwh - state.last.milliwh > least_milliwh
    return is_leap and _fits_former(state, sample, limits)
