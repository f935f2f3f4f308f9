"""Follow a register that only rises, and find what it stood at when each slot ended.

Registers are counted in thousandths of a Wh, so that no step of a meter is lost to rounding.
Nothing here knows a clock or a disk.
"""

from __future__ import annotations

from typing import NamedTuple

MS_PER_S = 1000
MILLIWH_PER_WH = 1000
_W_MS_PER_MILLIWH = 3600

SURE_MS = 60_000
"""Two readings at most this far apart measure the end of a slot between them."""
LONGEST_GAP_MS = 31 * 86_400_000
"""Energy of a longer gap is counted for no slot: an even part of a month tells nothing."""
_NOISE = 10 * MILLIWH_PER_WH
"""Devices that compute with 32 bits let a register of 20,000 kWh fall back by some Wh."""
_STEP = 1000 * MILLIWH_PER_WH
"""Some registers show whole kWh, and rise by one at once."""


class Shown(NamedTuple):
    """What a register showed at a moment."""

    at_ms: int
    milliwh: int


class Count(NamedTuple):
    """How far a register has been followed."""

    last: Shown
    total_milliwh: int
    """What it showed at first, and all that it counted since, over resets and new meters."""
    lost: bool = False
    """Energy since the last slot end is missing, as a meter was replaced."""
    doubted: Shown | None = None
    """A reading that does not follow from the last; the next one decides."""


class Edge(NamedTuple):
    """What a register had counted when a slot ended, and the next one began."""

    at_s: int
    total_milliwh: int
    estimated: bool
    """No reading was near, and the register moved: the energy around it was divided evenly."""
    lost: bool
    """Energy of the slot that ended is missing."""


class Step(NamedTuple):
    """What one reading changes."""

    reached: Count
    edges: tuple[Edge, ...] = ()
    remark: str = ""


class Limits(NamedTuple):
    """What readings are held against."""

    length_s: int
    """Of a slot."""
    highest_w: int
    """More than the connection can carry."""


def begin(seen: Shown, limits: Limits) -> Step:
    """Start to follow a register."""
    count = Count(seen, seen.milliwh)
    exact = seen.at_ms % (limits.length_s * MS_PER_S) == 0
    edge = Edge(seen.at_ms // MS_PER_S, seen.milliwh, estimated=False, lost=False)
    return Step(count, (edge,) if exact else ())


def follow(count: Count, seen: Shown, limits: Limits) -> Step:
    """Take the next reading of a register.

    A reading that falls, or rises faster than the connection allows, counts only when the next one
    goes on from it: devices show a single 0 when they start.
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
    """Go back to the end of a slot, so that what was counted since is divided anew."""
    since = count.total_milliwh - edge.total_milliwh
    last = Shown(edge.at_s * MS_PER_S, count.last.milliwh - since)
    return Count(last, edge.total_milliwh, count.lost)


def _follows(before: Shown, after: Shown, limits: Limits) -> bool:
    """Whether a register could have come from one reading to the other."""
    risen = after.milliwh - before.milliwh
    span_ms = after.at_ms - before.at_ms
    return -_NOISE <= risen <= _STEP + limits.highest_w * span_ms // _W_MS_PER_MILLIWH


def _restart(count: Count, first: Shown, seen: Shown, limits: Limits) -> Step:
    """Go on with a register that began anew; what the old one counted unseen is lost."""
    from_nothing = Shown(count.last.at_ms, 0)
    counted = first.milliwh if _follows(from_nothing, first, limits) else 0
    remark = (
        f"the register went from {_kwh(count.last.milliwh)} to {_kwh(first.milliwh)}: a reset or "
        f"a new meter; what the old one counted after its last reading is missing"
    )
    # The old register is read on as if it had counted what the new one shows.
    reached = first._replace(milliwh=count.last.milliwh + counted)
    before = _move(count._replace(lost=True, doubted=None), reached, limits)
    after = _move(before.reached._replace(last=first), seen, limits)
    return Step(after.reached, before.edges + after.edges, remark)


def _move(count: Count, seen: Shown, limits: Limits) -> Step:
    """Count what a register rose by, and divide it among the slots that ended meanwhile."""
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
