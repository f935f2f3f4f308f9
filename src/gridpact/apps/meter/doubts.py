"""Explain why a meter's present slots are not measured."""

from collections.abc import Iterator
from typing import NamedTuple

from gridpact.apps.meter.registers import (
    MAX_MEASURED_GAP_MS,
    MAX_STEP_MILLIWH,
    SMALL_MILLIWH,
    Limits,
    format_kwh,
)
from gridpact.apps.meter.tracking import DOUBT_MS, States, is_in_reach
from gridpact.core.units import MS_PER_DAY


class Doubt(NamedTuple):
    """A time whose slots are estimated or missing, and which has not ended."""

    since_ms: int
    until_ms: int | None
    """None if the doubt lasts until the meter counts on."""
    reason: str


def find_doubts(states: States) -> Iterator[Doubt]:
    """Yield the doubts that last beyond the latest message."""
    seen_ms = max((state.seen_ms for state in states.values()), default=0)
    alive_ms = max((state.alive_ms for state in states.values()), default=0)
    if fallen := [state for state in states.values() if state.doubt_until_ms > seen_ms]:
        since_ms = min(state.doubt_since_ms for state in fallen)
        until_ms = max(state.doubt_until_ms for state in fallen)
        reason = "A register fell, so a rise might be the counter catching up, and not energy."
        yield Doubt(since_ms, until_ms, reason)
    if any(state.held for state in states.values()):
        yield Doubt(alive_ms, None, "The device shows values that do not fit its earlier ones.")
    elif _is_still(states):
        yield Doubt(alive_ms, None, "No register has changed for a day.")


def describe_fault(states: States, limits: Limits) -> str:
    """Return what is wrong with the registers, with its remedy, or an empty string."""
    remedy = "Check the connection between the device and the meter."
    for register, state in states.items():
        is_repeated = state.doubt_until_ms - state.doubt_since_ms > DOUBT_MS * 3 // 2
        if is_repeated and 0 < state.last.at_ms < state.doubt_until_ms:
            return (
                "A register falls again and again, so no slot is measured. If it is reset every "
                "night, name the lifetime counter with `import` and `export`."
            )
        if state.is_retired or state.seen_ms - state.last.at_ms <= MAX_MEASURED_GAP_MS:
            continue
        if state.held and not is_in_reach(state.last, state.held, limits):
            return (
                f"{register.name} shows a value that cannot follow "
                f"{format_kwh(state.last.milliwh)}. It is ignored unless it starts to rise, as a "
                f"new meter's does. {remedy}"
            )
    if _is_still(states):
        return f"No register has changed for a day, so these slots are estimated. {remedy}"
    return ""


def describe_resolution(states: States, limits: Limits) -> str:
    """Return a warning if the meter counts too coarsely for slots, or an empty string."""
    steps = [state.step_milliwh for state in states.values() if not state.is_retired]
    step_milliwh = min(filter(None, steps), default=0)
    if step_milliwh < MAX_STEP_MILLIWH and step_milliwh <= limits.scale(SMALL_MILLIWH):
        return ""
    return (
        f"The meter counts in steps of {format_kwh(step_milliwh)}, so its slots are estimated, or "
        "exact only to a step. Let it send more decimal places; a German meter does so once you "
        "have entered its PIN."
    )


def _is_still(states: States) -> bool:
    alive_ms = max((state.alive_ms for state in states.values()), default=0)
    return any(state.last.at_ms - alive_ms > MS_PER_DAY for state in states.values())
