"""Current problems of a running meter program, for its log and for `gridpact meter status`."""

from collections.abc import Callable, Iterator
from datetime import datetime, tzinfo
from typing import Literal

from gridpact.apps.meter.store import TOO_LATE, MeterStore
from gridpact.core.model import Quality
from gridpact.core.units import MS_PER_S, SECONDS_PER_DAY, WH_PER_KWH

Log = Callable[[str], None]
"""Callback that prints a line for the user."""
Component = Literal[
    "meter", "registers", "names", "market", "orders", "broker", "outlook", "battery"
]
_WARNING_DAYS = 7
_MAX_WARNINGS_SHOWN = 5


class Health:
    """Logs and stores the current problem of each component, once for each change."""

    def __init__(self, store: MeterStore, log: Log) -> None:
        self._store, self._log = store, log
        self._problems: dict[str, str] = {}
        store.replace_problems(self._problems)

    def __contains__(self, component: Component) -> bool:
        return component in self._problems

    def report(self, component: Component, problem: str) -> None:
        """Record a component's problem in place of its previous one."""
        if self._problems.get(component) != problem:
            self._problems[component] = problem
            self._store.replace_problems(self._problems)
            self._log(problem)

    def clear(self, component: Component, message: str = "") -> None:
        """Record that a component works, and log the message if it had a problem."""
        if self._problems.pop(component, None) is not None:
            self._store.replace_problems(self._problems)
            if message:
                self._log(message)


def describe_status(
    store: MeterStore, zone: tzinfo, *, is_running: bool, has_market: bool
) -> Iterator[tuple[str, str]]:
    """Yield the label and text of each row of `gridpact meter status`."""

    def format_time(at_s: int) -> str:
        return f"{datetime.fromtimestamp(at_s, zone):%Y-%m-%d %H:%M}"

    last_s = store.last_s()
    yield "Program", "running" if is_running else "not running"
    yield "Last reading", format_time(last_s) if last_s else "none"
    for direction, total_wh in sorted(store.totals().items(), reverse=True):
        yield f"Total {direction}", f"{total_wh / WH_PER_KWH:,.3f} kWh"
    if has_market:
        yield "Pending", f"{store.count_waiting()} readings"
    since_s = last_s - _WARNING_DAYS * SECONDS_PER_DAY
    slots = [slot.energy for slot in store.since(since_s)]
    if starts_s := [slot.start_s for slot in slots if slot.quality is not Quality.MEASURED]:
        share = f"{len(starts_s)} of {len(slots)} slots of the last {_WARNING_DAYS} days"
        yield "Estimated", f"{share}, most recently {format_time(starts_s[-1])}"
    for since_ms, until_ms, reason in store.list_doubts():
        end = format_time(until_ms // MS_PER_S) if until_ms else "the meter counts on"
        yield "In doubt", f"From {format_time(since_ms // MS_PER_S)} until {end}. {reason}"
    for problem in store.get_problems():
        yield "Problem" if is_running else "Last problem", problem
    for warning in (store.get_register_warning(), store.get_resolution_warning()):
        if warning:
            yield "Warning", warning
    if late := store.count_outcomes(TOO_LATE, since_s):
        text = (
            f"{late} readings of the last {_WARNING_DAYS} days arrived after their day was final. "
            "If the market bills devices, only the grid operator's file can correct them."
        )
        yield "Warning", text
    warnings = store.remarks(since_s)
    for at_s, text in warnings[:_MAX_WARNINGS_SHOWN]:
        yield "Warning", f"{format_time(at_s)} {text}"
