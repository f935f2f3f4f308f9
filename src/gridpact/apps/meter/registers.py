"""Track a cumulative register and interpolate its value at each slot boundary.

Registers are counted in thousandths of a Wh, so that no meter increment is lost to rounding. This
module uses neither a clock nor storage.
"""

from math import ceil
from typing import NamedTuple

from gridpact.core.units import MS_PER_DAY, MS_PER_S

MILLIWH_PER_WH = 1000
W_MS_PER_MILLIWH = 3600

MAX_MEASURED_GAP_MS = 70_000
"""A slot boundary counts as measured if the readings around it are at most this far apart.

Many devices report once a minute, and each message is delayed by a different time.
"""
MAX_GAP_MS = 31 * MS_PER_DAY
"""Energy of a longer gap is assigned to no slot, since interpolating it would be meaningless."""
NOISE_MILLIWH = 10 * MILLIWH_PER_WH
"""Tolerated decrease: on 32-bit devices a register of 20,000 kWh can fall back by a few Wh."""
SMALL_MILLIWH = 50 * MILLIWH_PER_WH
"""A rise up to this size is never taken for a jump."""
MAX_STEP_MILLIWH = 1000 * MILLIWH_PER_WH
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
    alive_ms: int = 0
    """Time at which any register of the meter had last risen when `last` was read."""
    held: Sample | None = None
    """The latest reading, while the meter's values do not continue the counted ones."""
    doubt_since_ms: int = 0
    """Start of the latest break in the series; only for messages."""
    doubt_until_ms: int = 0
    """A slot that begins before this time is estimated, because its energy is unproven."""
    owed_milliwh: int = 0
    """Part of earlier falls that later rises have not yet offset."""
    step_milliwh: int = 0
    """Greatest common divisor of the values since the latest break; only for messages."""

    @property
    def is_retired(self) -> bool:
        """Whether the register has no value to count from, as after a change of the source."""
        return self.last.at_ms == 0

    @property
    def seen_ms(self) -> int:
        """Time of the latest reading, even if it is held."""
        return (self.held or self.last).at_ms


class Boundary(NamedTuple):
    """A register's cumulative total at a slot boundary."""

    at_s: int
    total_milliwh: int
    estimated: bool
    """Whether the total was interpolated over a long gap in which the register rose."""
    lost: bool
    """Whether the energy of the slot that ends here is unproven."""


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
    factor: float = 1
    """The meter's factor. A large one magnifies noise and steps; a small one converts a unit."""

    def scale(self, milliwh: int) -> int:
        """Return a tolerance after the factor is applied."""
        return ceil(milliwh * self.factor) if self.factor > 1 else milliwh


def start_tracking(sample: Sample, limits: Limits) -> Update:
    """Start tracking a register from its first reading."""
    state = RegisterState(sample, sample.milliwh, alive_ms=sample.at_ms)
    is_on_boundary = sample.at_ms % (limits.length_s * MS_PER_S) == 0
    boundary = Boundary(sample.at_ms // MS_PER_S, sample.milliwh, estimated=False, lost=False)
    return Update(state, (boundary,) if is_on_boundary else ())


def rewind(state: RegisterState, at_ms: int, total_milliwh: int, shift_ms: int) -> RegisterState:
    """Rewind to an earlier total after the clock has jumped, so that the rest is counted again."""
    if state.doubt_until_ms > at_ms:  # The jump must not shorten a doubt, or prolong it for years.
        until_ms = max(state.doubt_until_ms + shift_ms, at_ms + 1)
        since_ms = min(state.doubt_since_ms, at_ms)
        state = state._replace(doubt_since_ms=since_ms, doubt_until_ms=until_ms)
    last = Sample(at_ms, state.last.milliwh - (state.total_milliwh - total_milliwh))
    alive_ms = min(state.alive_ms, at_ms)
    return state._replace(last=last, total_milliwh=total_milliwh, alive_ms=alive_ms, held=None)


def retire(state: RegisterState) -> RegisterState:
    """Stop counting from the last reading, because another source may count the time after it."""
    return state._replace(last=Sample(0, state.last.milliwh), held=None)


def withdraw(state: RegisterState, since_ms: int, until_ms: int, limits: Limits) -> Update:
    """Count nothing until `until_ms`, and estimate every boundary after `since_ms`."""
    update = advance(state, since_ms, Sample(until_ms, state.last.milliwh), limits)
    boundaries = tuple(boundary._replace(estimated=True) for boundary in update.boundaries)
    return update._replace(boundaries=boundaries)


def advance(state: RegisterState, since_ms: int, sample: Sample, limits: Limits) -> Update:
    """Add a register's increase, and spread it over the time from `since_ms` to the reading."""
    length_ms = limits.length_s * MS_PER_S
    span_ms = sample.at_ms - since_ms
    increase = max(0, sample.milliwh - state.last.milliwh)
    advanced = state._replace(
        last=Sample(sample.at_ms, state.last.milliwh + increase),
        total_milliwh=state.total_milliwh + increase,
        held=None,
    )
    first_ms = since_ms // length_ms * length_ms + length_ms
    if first_ms > sample.at_ms:
        return Update(advanced)
    if span_ms > MAX_GAP_MS:
        days = span_ms // MS_PER_DAY
        warning = f"no reading for {days} days: {format_kwh(increase)} are not assigned to any slot"
        return Update(advanced, warning=warning)
    boundaries = tuple(
        Boundary(
            at_ms // MS_PER_S,
            state.total_milliwh + increase * (at_ms - since_ms) // span_ms,
            estimated=increase > 0 and span_ms > MAX_MEASURED_GAP_MS and at_ms != sample.at_ms,
            lost=at_ms - length_ms < state.doubt_until_ms,
        )
        for at_ms in range(first_ms, sample.at_ms + 1, length_ms)
    )
    return Update(advanced, boundaries)


def format_kwh(milliwh: int) -> str:
    """Format a register value for a message."""
    return f"{milliwh / MILLIWH_PER_WH / 1000:,.3f} kWh"
