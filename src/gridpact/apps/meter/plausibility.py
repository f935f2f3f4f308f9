"""Tests of whether a reading fits a register, or the meter that it has replaced."""

from __future__ import annotations

from math import gcd

from gridpact.apps.meter.registers import (
    MAX_STEP_MILLIWH,
    NOISE_MILLIWH,
    Limits,
    RegisterState,
    Sample,
)
from gridpact.core.units import MS_PER_DAY

MINUTE_MS = 60_000
HOUR_MS = 60 * MINUTE_MS
_W_MS_PER_MILLIWH = 3600
_MAX_UNSAVED_MS = 15 * MINUTE_MS
"""A saved value lags by at most this time at the highest power: by default 25 kWh, a home's day."""


def is_plausible(before: Sample, after: Sample, limits: Limits) -> bool:
    """Return whether the change between two readings is physically plausible."""
    most_milliwh = limits.highest_w * (after.at_ms - before.at_ms) // _W_MS_PER_MILLIWH
    return -NOISE_MILLIWH <= after.milliwh - before.milliwh <= MAX_STEP_MILLIWH + most_milliwh


def is_saved_value(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a register has fallen only as far as after a restart from a saved value."""
    most_milliwh = limits.highest_w * _MAX_UNSAVED_MS // _W_MS_PER_MILLIWH
    # A young register that loses most of its value has started from zero instead.
    return NOISE_MILLIWH < state.last.milliwh - sample.milliwh <= min(most_milliwh, sample.milliwh)


def can_continue(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a reading can come from the same meter, even if its value was frozen."""
    since_ms = state.moved_ms
    if state.last.milliwh == 0:
        # The device may not have found its meter until now, unless a new meter began with zero.
        since_ms = max(state.alive_ms if state.former else state.last.at_ms, sample.at_ms - HOUR_MS)
    is_reachable = is_plausible(Sample(since_ms, state.last.milliwh), sample, limits)
    return is_reachable and not _is_step_back(state, sample, limits)


def is_return(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether the meter that was replaced today is back, and has counted meanwhile."""
    former = state.former
    if former is None or not _fits_former(state, sample, limits):
        return False
    # A meter that was disconnected lacks that energy, so its value must not undo it. Half is enough
    # for one that was not, because a device that counts by itself may be inexact.
    counted_milliwh = state.total_milliwh - former.total_milliwh
    has_kept_up = sample.milliwh - former.last.milliwh + NOISE_MILLIWH >= counted_milliwh // 2
    return has_kept_up and not can_continue(state, sample, limits)


def is_impossible(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a reading fits neither the present meter nor the one before it."""
    return not can_continue(state, sample, limits) and not is_return(state, sample, limits)


def has_counted(first: Sample | None, sample: Sample, limits: Limits) -> bool:
    """Return whether a value has risen like a meter's; a rise from zero proves nothing."""
    if first is None:
        return False
    return 0 < first.milliwh < sample.milliwh and is_plausible(first, sample, limits)


def find_tolerance(state: RegisterState, sample: Sample) -> int:
    """Return the largest rise that needs no explanation: one step of the register's last digit."""
    step_milliwh = gcd(state.resolution_milliwh, sample.milliwh)
    if not state.resolution_milliwh:  # Until the register has risen, assume a power of ten.
        step_milliwh = MAX_STEP_MILLIWH
        while state.last.milliwh % step_milliwh or sample.milliwh % step_milliwh:
            step_milliwh //= 10
    return max(NOISE_MILLIWH, min(step_milliwh, MAX_STEP_MILLIWH))


def _fits_former(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    if state.former is None or state.last.at_ms - state.replaced_ms > MS_PER_DAY:
        return False
    # A lost meter's zeros also fit an old register that never counted.
    return sample.milliwh > 0 and can_continue(state.former, sample, limits)


def _is_step_back(state: RegisterState, sample: Sample, limits: Limits) -> bool:
    """Return whether a register leaps back to its former value, which a long gap makes plausible.

    A register that counts its way up to that value takes steps that are small beside its fall.
    """
    former = state.former
    if former is None or state.last.milliwh >= former.last.milliwh:
        return False
    first_milliwh = state.last.milliwh - (state.total_milliwh - former.total_milliwh)
    least_milliwh = max(MAX_STEP_MILLIWH, (former.last.milliwh - first_milliwh) // 2)
    is_leap = sample.milliwh - state.last.milliwh > least_milliwh
    return is_leap and _fits_former(state, sample, limits)
