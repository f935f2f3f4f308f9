"""Track a cumulative register and interpolate its value at each slot boundary.

Registers are counted in thousandths of a Wh, so that no meter increment is lost to rounding. This
module uses neither a clock nor storage.
"""

from __future__ import annotations

from math import ceil, gcd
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
    lost: bool = False
    """Whether energy since the last slot boundary is missing because the meter was replaced."""
    suspect: Sample | None = None
    """A doubtful reading, which a later reading confirms or discards."""
    moved_ms: int = 0
    """Time of the latest reading in which this register rose."""
    alive_ms: int = 0
    """Time at which any register of the meter had last risen when `last` was read."""
    resolution_milliwh: int = 0
    """Greatest common divisor of the two latest values; 0 until the register has risen."""
    replaced_ms: int = 0
    """Time at which the meter was last found to be replaced."""
    former: RegisterState | None = None
    """The state before that replacement, in case the old value returns."""
    period_ms: int = 0
    """Time between the two latest readings."""
    saved_milliwh: int = 0
    """A value a little below `last` that the register shows since a restart; otherwise 0."""
    candidate: Sample | None = None
    """The reading from which a new meter would count: where a doubtful value first appeared."""
    joined_ms: int = 0
    """Time of the first reading after a change of the source; 0 if there was no change."""
    fall: Sample | None = None
    """Time of the latest fall, and the sum of the falls that the register has not undone."""
    load_w: int = 0
    """Mean power between the register's two latest rises."""
    reset_milliwh: int = 0
    """How far the register has lagged behind its counted energy since it was last replaced."""

    @property
    def is_retired(self) -> bool:
        """Whether the register belongs to a source that is no longer read."""
        return self.last.at_ms == 0

    @property
    def recent_fall(self) -> Sample | None:
        """`fall` for one day; after that, the device is assumed to keep its lower value."""
        return self.fall if self.fall and self.last.at_ms - self.fall.at_ms <= MS_PER_DAY else None

    @property
    def fallen_milliwh(self) -> int:
        """The sum by which the register may still step back up."""
        return self.recent_fall.milliwh if self.recent_fall else 0

    @property
    def lag_milliwh(self) -> int:
        """How far recent falls and resets leave the register below the value that was counted."""
        is_recent = self.last.at_ms - self.replaced_ms <= MS_PER_DAY
        return self.fallen_milliwh + (self.reset_milliwh if is_recent else 0)

    @property
    def seen_ms(self) -> int:
        """Time of the latest reading, even if it is in doubt."""
        return (self.suspect or self.last).at_ms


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

    def then(self, later: Update) -> Update:
        """Combine this update with the one that follows it."""
        boundaries = self.boundaries + later.boundaries
        return Update(later.state, boundaries, later.warning or self.warning)


class Limits(NamedTuple):
    """Slot length and plausibility limit for processing readings."""

    length_s: int
    """Slot length in seconds."""
    highest_w: int
    """Upper bound on power, above the capacity of the grid connection."""
    factor: float = 1
    """The meter's factor. A large one magnifies noise and steps; a small one converts a unit."""

    @property
    def noise_milliwh(self) -> int:
        """Tolerated decrease of a register after the factor is applied."""
        return ceil(NOISE_MILLIWH * max(1, self.factor))

    @property
    def max_step_milliwh(self) -> int:
        """Tolerated jump of a register after the factor is applied."""
        return ceil(MAX_STEP_MILLIWH * max(1, self.factor))


def start_tracking(sample: Sample, total_milliwh: int, limits: Limits) -> Update:
    """Start tracking a register from its first reading."""
    state = RegisterState(sample, total_milliwh, moved_ms=sample.at_ms, alive_ms=sample.at_ms)
    is_on_boundary = sample.at_ms % (limits.length_s * MS_PER_S) == 0
    boundary = Boundary(sample.at_ms // MS_PER_S, total_milliwh, estimated=False, lost=False)
    return Update(state, (boundary,) if is_on_boundary else ())


def rewind(state: RegisterState, boundary: Boundary) -> RegisterState:
    """Rewind to a slot boundary, so that the energy counted since then is redistributed."""
    added_milliwh = state.total_milliwh - boundary.total_milliwh
    last = Sample(boundary.at_s * MS_PER_S, state.last.milliwh - added_milliwh)
    return backdate(state._replace(last=last, total_milliwh=boundary.total_milliwh), last.at_ms)


def backdate(state: RegisterState, at_ms: int) -> RegisterState:
    """Date the last reading at an earlier time, and leave no later time in the state."""
    is_replaced_later = state.replaced_ms > at_ms
    return state._replace(
        last=Sample(at_ms, state.last.milliwh),
        suspect=None,
        candidate=None,
        moved_ms=min(state.moved_ms, at_ms),
        alive_ms=min(state.alive_ms, at_ms),
        joined_ms=min(state.joined_ms, at_ms),
        replaced_ms=0 if is_replaced_later else state.replaced_ms,
        former=None if is_replaced_later else state.former,
    )


def skip_gap(state: RegisterState, first: Sample, limits: Limits) -> Update:
    """Continue from a reading without counting its difference from the last one."""
    # The device may have been frozen ever since the meter last moved.
    gap = redistribute(state, state.alive_ms, Sample(first.at_ms, state.last.milliwh), limits)
    return gap._replace(state=gap.state._replace(last=first, lost=True))


def redistribute(state: RegisterState, since_ms: int, sample: Sample, limits: Limits) -> Update:
    """Like `advance`, but distrust the readings after `since_ms` and estimate every boundary."""
    since_ms = min(max(since_ms, sample.at_ms - MAX_GAP_MS), state.last.at_ms)
    update = advance(state._replace(last=Sample(since_ms, state.last.milliwh)), sample, limits)
    boundaries = tuple(boundary._replace(estimated=True) for boundary in update.boundaries)
    return update._replace(boundaries=boundaries)


def advance(state: RegisterState, sample: Sample, limits: Limits) -> Update:
    """Add a register's increase and distribute it over the slots that ended in the meantime."""
    before, length_ms = state.last, limits.length_s * MS_PER_S
    milliwh = max(sample.milliwh, before.milliwh)
    increase, span_ms = milliwh - before.milliwh, sample.at_ms - before.at_ms
    advanced = state._replace(
        last=Sample(sample.at_ms, milliwh),
        total_milliwh=state.total_milliwh + increase,
        suspect=None,
        candidate=None,
        period_ms=span_ms,
    )
    if increase:
        # Behind a factor, a step is no power of ten. A rise from zero says nothing about it.
        resolution = gcd(before.milliwh, milliwh) if before.milliwh else 0
        load_w = increase * W_MS_PER_MILLIWH // max(1, span_ms, sample.at_ms - state.moved_ms)
        advanced = advanced._replace(
            moved_ms=sample.at_ms, resolution_milliwh=resolution, load_w=load_w
        )
    first_ms = before.at_ms // length_ms * length_ms + length_ms
    if first_ms > sample.at_ms:
        return Update(advanced)
    if span_ms > MAX_GAP_MS:
        days = span_ms // MS_PER_DAY
        warning = f"no reading for {days} days: {format_kwh(increase)} are not assigned to any slot"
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


def format_kwh(milliwh: int) -> str:
    """Format a register value for a message."""
    return f"{milliwh / MILLIWH_PER_WH / 1000:,.3f} kWh"
