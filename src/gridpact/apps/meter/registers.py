"""Track a cumulative register and interpolate its value at each slot boundary.

Registers are counted in thousandths of a Wh, so that no meter increment is lost to rounding. This
module uses neither a clock nor storage.
"""

from __future__ import annotations

from typing import NamedTuple

MS_PER_S = 1000
MILLIWH_PER_WH = 1000
_W_MS_PER_MILLIWH = 3600

SURE_MS = 60_000
"""A slot boundary counts as measured if the readings around it are at most this far apart."""
LONGEST_GAP_MS = 31 * 86_400_000
"""Energy of a longer gap is assigned to no slot, since interpolating it would be meaningless."""
_NOISE = 10 * MILLIWH_PER_WH
"""Tolerated decrease: on 32-bit devices a register of 20,000 kWh can fall back by a few Wh."""
_STEP = 1000 * MILLIWH_PER_WH
"""Tolerated jump: some registers show whole kWh and therefore rise by 1 kWh at once."""


class Shown(NamedTuple):
    """A timestamped register reading."""

    at_ms: int
    milliwh: int


class Count(NamedTuple):
    """Tracking state of a register."""

    last: Shown
    total_milliwh: int
    """The first reading plus all energy counted since, across resets and meter replacements."""
    lost: bool = False
    """Whether energy since the last slot boundary is missing because the meter was replaced."""
    doubted: Shown | None = None
    """An implausible reading, which the next reading confirms or discards."""


class Edge(NamedTuple):
    """A register's cumulative total at a slot boundary."""

    at_s: int
    total_milliwh: int
    estimated: bool
    """Whether the total was interpolated over a long gap in which the register rose."""
    lost: bool
    """Whether energy of the slot that ends here is missing."""


class Step(NamedTuple):
    """The result of processing one reading."""

    reached: Count
    edges: tuple[Edge, ...] = ()
    remark: str = ""


class Limits(NamedTuple):
    """Slot length and plausibility limit for processing readings."""

    length_s: int
    """Slot length in seconds."""
    highest_w: int
    """Upper bound on power, above the capacity of the grid connection."""


def begin(seen: Shown, limits: Limits) -> Step:
    """Start tracking a register from its first reading."""
    count = Count(seen, seen.milliwh)
    exact = seen.at_ms % (limits.length_s * MS_PER_S) == 0
    edge = Edge(seen.at_ms // MS_PER_S, seen.milliwh, estimated=False, lost=False)
    return Step(count, (edge,) if exact else ())


def follow(count: Count, seen: Shown, limits: Limits) -> Step:
    """Process the next reading of a register.

    A reading that falls, or rises faster than the connection allows, is accepted only if the next
    reading is consistent with it, because devices report a single 0 when they start.
    """
    if seen.at_ms <= count.last.at_ms:
        return Step(count)
    if _follows(count.last, seen, limits):
        step = _move(count._replace(doubted=None), seen, limits)
        if count.doubted is None:
            return step
        return step._replace(remark=f"left out a single reading of {_kwh(count.doubted.milliwh)}")
    if count.doubted is None or not _follows(count.doubted, seen, limits):
        return Step(count._replace(doubted=seen))
    return _restart(count, count.doubted, seen, limits)


def rewind(count: Count, edge: Edge) -> Count:
    """Rewind to a slot boundary, so that the energy counted since then is redistributed."""
    since = count.total_milliwh - edge.total_milliwh
    last = Shown(edge.at_s * MS_PER_S, count.last.milliwh - since)
    return Count(last, edge.total_milliwh, count.lost)


def _follows(before: Shown, after: Shown, limits: Limits) -> bool:
    """Return whether the change between two readings is physically plausible."""
    risen = after.milliwh - before.milliwh
    span_ms = after.at_ms - before.at_ms
    return -_NOISE <= risen <= _STEP + limits.highest_w * span_ms // _W_MS_PER_MILLIWH


def _restart(count: Count, first: Shown, seen: Shown, limits: Limits) -> Step:
    """Continue after a register reset; energy after the old register's last reading is lost."""
    from_nothing = Shown(count.last.at_ms, 0)
    counted = first.milliwh if _follows(from_nothing, first, limits) else 0
    remark = (
        f"the register went from {_kwh(count.last.milliwh)} to {_kwh(first.milliwh)}: a reset or "
        f"a new meter; what the old one counted after its last reading is missing"
    )
    # Extend the old register as if it had counted the new register's value.
    reached = first._replace(milliwh=count.last.milliwh + counted)
    before = _move(count._replace(lost=True, doubted=None), reached, limits)
    after = _move(before.reached._replace(last=first), seen, limits)
    return Step(after.reached, before.edges + after.edges, remark)


def _move(count: Count, seen: Shown, limits: Limits) -> Step:
    """Add a register's increase and distribute it over the slots that ended in the meantime."""
    before, length_ms = count.last, limits.length_s * MS_PER_S
    shown = max(seen.milliwh, before.milliwh)
    risen, span_ms = shown - before.milliwh, seen.at_ms - before.at_ms
    moved = Count(Shown(seen.at_ms, shown), count.total_milliwh + risen, count.lost)
    first_ms = before.at_ms // length_ms * length_ms + length_ms
    if first_ms > seen.at_ms:
        return Step(moved)
    if span_ms > LONGEST_GAP_MS:
        days = span_ms // 86_400_000
        remark = f"no reading for {days} days: {_kwh(risen)} are counted for no slot"
        return Step(moved._replace(lost=False), remark=remark)
    edges = tuple(
        Edge(
            at_ms // MS_PER_S,
            count.total_milliwh + risen * (at_ms - before.at_ms) // span_ms,
            estimated=risen > 0 and span_ms > SURE_MS and at_ms != seen.at_ms,
            lost=count.lost,
        )
        for at_ms in range(first_ms, seen.at_ms + 1, length_ms)
    )
    return Step(moved._replace(lost=False), edges)


def _kwh(milliwh: int) -> str:
    return f"{milliwh / MILLIWH_PER_WH / 1000:,.3f} kWh"
