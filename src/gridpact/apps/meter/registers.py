"""Track a cumulative register and interpolate its value at each slot boundary.

Registers are counted in thousandths of a Wh, so that no meter increment is lost to rounding. This
module uses neither a clock nor storage.
"""

from __future__ import annotations

from typing import NamedTuple

from gridpact.core.units import MS_PER_DAY, MS_PER_S

MILLIWH_PER_WH = 1000
_W_MS_PER_MILLIWH = 3600

MAX_MEASURED_GAP_MS = 60_000
"""A slot boundary counts as measured if the readings around it are at most this far apart."""
MAX_GAP_MS = 31 * MS_PER_DAY
"""Energy of a longer gap is assigned to no slot, since interpolating it would be meaningless."""
_MAX_DECREASE_MILLIWH = 10 * MILLIWH_PER_WH
"""Tolerated decrease: on 32-bit devices a register of 20,000 kWh can fall back by a few Wh."""
_MAX_STEP_MILLIWH = 1000 * MILLIWH_PER_WH
"""Tolerated jump: some registers show whole kWh and therefore rise by 1 kWh at once."""


class Sample(NamedTuple):
    """A timestamped register reading."""

    at_ms: int
    milliwh: int


class RegisterState(NamedTuple):
    """Tracking state of a register."""

    last: Sample
    total_milliwh: int
    """The first reading plus all energy counted since, across resets and meter replacements."""
    lost: bool = False
    """Whether energy since the last slot boundary is missing because the meter was replaced."""
    suspect: Sample | None = None
    """An implausible reading, which the next reading confirms or discards."""


class Boundary(NamedTuple):
    """A register's cumulative total at a slot boundary."""

    at_s: int
    total_milliwh: int
    estimated: bool
    """Whether the total was interpolated over a long gap in which the register rose."""
    lost: bool
    """Whether energy of the slot that ends here is missing."""


class Update(NamedTuple):
    """The result of processing one reading."""

    state: RegisterState
    boundaries: tuple[Boundary, ...] = ()
    warning: str = ""


class Limits(NamedTuple):
    """Slot length and plausibility limit for processing readings."""

    length_s: int
    """Slot length in seconds."""
    highest_w: int
    """Upper bound on power, above the capacity of the grid connection."""


def start_tracking(sample: Sample, limits: Limits) -> Update:
    """Start tracking a register from its first reading."""
    state = RegisterState(sample, sample.milliwh)
    is_on_boundary = sample.at_ms % (limits.length_s * MS_PER_S) == 0
    boundary = Boundary(sample.at_ms // MS_PER_S, sample.milliwh, estimated=False, lost=False)
    return Update(state, (boundary,) if is_on_boundary else ())


def track(state: RegisterState, sample: Sample, limits: Limits) -> Update:
    """Process the next reading of a register.

    A reading that falls, or rises faster than the connection allows, is accepted only if the next
    reading is consistent with it, because devices report a single 0 when they start.
    """
    if sample.at_ms <= state.last.at_ms:
        return Update(state)
    if _is_plausible(state.last, sample, limits):
        update = _advance(state._replace(suspect=None), sample, limits)
        if state.suspect is None:
            return update
        return update._replace(
            warning=f"ignored an implausible reading of {_format_kwh(state.suspect.milliwh)}"
        )
    if state.suspect is None or not _is_plausible(state.suspect, sample, limits):
        return Update(state._replace(suspect=sample))
    return _restart(state, state.suspect, sample, limits)


def rewind(state: RegisterState, boundary: Boundary) -> RegisterState:
    """Rewind to a slot boundary, so that the energy counted since then is redistributed."""
    added_milliwh = state.total_milliwh - boundary.total_milliwh
    last = Sample(boundary.at_s * MS_PER_S, state.last.milliwh - added_milliwh)
    return RegisterState(last, boundary.total_milliwh, state.lost)


def _is_plausible(before: Sample, after: Sample, limits: Limits) -> bool:
    """Return whether the change between two readings is physically plausible."""
    increase = after.milliwh - before.milliwh
    span_ms = after.at_ms - before.at_ms
    return (
        -_MAX_DECREASE_MILLIWH
        <= increase
        <= _MAX_STEP_MILLIWH + limits.highest_w * span_ms // _W_MS_PER_MILLIWH
    )


def _restart(state: RegisterState, first: Sample, sample: Sample, limits: Limits) -> Update:
    """Continue after a register reset; energy after the old register's last reading is lost."""
    zero = Sample(state.last.at_ms, 0)
    added_milliwh = first.milliwh if _is_plausible(zero, first, limits) else 0
    warning = (
        f"the register jumped from {_format_kwh(state.last.milliwh)} to "
        f"{_format_kwh(first.milliwh)}, so it was reset or the meter was replaced; "
        "energy between the last reading and the replacement is missing"
    )
    # Extend the old register as if it had counted the new register's value.
    extended = first._replace(milliwh=state.last.milliwh + added_milliwh)
    before = _advance(state._replace(lost=True, suspect=None), extended, limits)
    after = _advance(before.state._replace(last=first), sample, limits)
    return Update(after.state, before.boundaries + after.boundaries, warning)


def _advance(state: RegisterState, sample: Sample, limits: Limits) -> Update:
    """Add a register's increase and distribute it over the slots that ended in the meantime."""
    before, length_ms = state.last, limits.length_s * MS_PER_S
    milliwh = max(sample.milliwh, before.milliwh)
    increase, span_ms = milliwh - before.milliwh, sample.at_ms - before.at_ms
    advanced = RegisterState(
        Sample(sample.at_ms, milliwh), state.total_milliwh + increase, state.lost
    )
    first_ms = before.at_ms // length_ms * length_ms + length_ms
    if first_ms > sample.at_ms:
        return Update(advanced)
    if span_ms > MAX_GAP_MS:
        days = span_ms // MS_PER_DAY
        warning = (
            f"no reading for {days} days: {_format_kwh(increase)} are not assigned to any slot"
        )
        return Update(advanced._replace(lost=False), warning=warning)
    boundaries = tuple(
        Boundary(
            at_ms // MS_PER_S,
            state.total_milliwh + increase * (at_ms - before.at_ms) // span_ms,
            estimated=increase > 0 and span_ms > MAX_MEASURED_GAP_MS and at_ms != sample.at_ms,
            lost=state.lost,
        )
        for at_ms in range(first_ms, sample.at_ms + 1, length_ms)
    )
    return Update(advanced._replace(lost=False), boundaries)


def _format_kwh(milliwh: int) -> str:
    return f"{milliwh / MILLIWH_PER_WH / 1000:,.3f} kWh"
