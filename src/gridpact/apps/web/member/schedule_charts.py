"""Charts of a battery's plan and of scheduled loads and generators, on the axis of the prices."""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import NamedTuple

from gridpact.apps.web.charts.labels import Anchor
from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.member.time_axis import TimeAxis
from gridpact.core.text.translation import Message
from gridpact.markets.microgrid.agents.battery_plan import BatteryPlan, Level
from gridpact.operations.agents.dispatch import Action, Dispatch

LABELS: dict[Action, Message] = {
    "buy": Message("Buy", context="schedule"),
    "sell": Message("Sell", context="schedule"),
    "charge": Message("Charge", context="battery"),
    "discharge": Message("Discharge", context="battery"),
    "run load": Message("Run the load"),
    "run generator": Message("Run the generator"),
}
COLOURS: dict[Action, str] = {
    "charge": "community",
    "discharge": "out",
    "sell": "out",
    "run load": "community",
    "run generator": "out",
}
_RUN_WH_MIN = 10
"""Energy below which a run is left out, because the rounding of a plan leaves single Wh."""
_BAND_PX, _LANE_PX = 22, 28
_BATTERY_HEIGHT = 100 + _LANE_PX
"""One pixel for each percent, and a lane for the bands below."""


class PlanSummary(NamedTuple):
    """The planned operation of a battery, or of the scheduled loads and generators."""

    headline: Message
    runs: list[Dispatch]
    plot: Plot


def merge_runs(entries: Iterable[Dispatch]) -> list[Dispatch]:
    """Join each entry with one of the same action that ends where it starts."""
    runs: list[Dispatch] = []
    for entry in sorted(entries):
        run = entry
        ends = [(earlier.action, earlier.end_s) for earlier in runs]
        if (entry.action, entry.start_s) in ends:
            earlier = runs.pop(ends.index((entry.action, entry.start_s)))
            energy_wh = earlier.energy_wh + entry.energy_wh
            run = Dispatch(earlier.start_s, entry.end_s, entry.action, energy_wh)
        runs.append(run)
    return sorted(runs)


def summarize_battery(plan: BatteryPlan, axis: TimeAxis) -> PlanSummary:
    """Describe and draw a battery's plan; a run's energy is the change of the stored energy."""
    runs = merge_runs(
        Dispatch(
            start.time_s, end.time_s, "charge" if change_wh > 0 else "discharge", abs(change_wh)
        )
        for start, end in pairwise(plan.levels)
        if (change_wh := end.stored_wh - start.stored_wh)
    )
    runs = [run for run in runs if run.energy_wh >= _RUN_WH_MIN]
    if not runs:
        headline = Message("Idle", context="battery")
    elif runs[0].start_s > axis.now_s:
        headline = Message("Idle until {time}", time=axis.format_time(runs[0].start_s))
    else:
        headline = Message("Charge now") if runs[0].action == "charge" else Message("Discharge now")
    return PlanSummary(headline, runs, draw_battery(plan, runs, axis))


def summarize_devices(schedule: Iterable[Dispatch], axis: TimeAxis) -> PlanSummary | None:
    """Describe and draw the agreed runs of loads and generators; None if there are none."""
    runs = merge_runs(entry for entry in schedule if entry.action in {"run load", "run generator"})
    if not runs:
        return None
    headline = axis.announce(runs[0].start_s, runs[0].end_s)
    lanes = sorted({run.action for run in runs})
    height, description = _LANE_PX * len(lanes), _describe(runs, axis)
    plot = Plot(description, "", axis.bounds, [], axis.ticks, height, y_range=(0, height))
    for lane, name in enumerate(lanes):
        top = height - lane * _LANE_PX
        plot.add_bar(axis.bounds, (top - _BAND_PX, top), "f-grid-soft")
        _add_bands(plot, [run for run in runs if run.action == name], top, axis)
    return PlanSummary(headline, runs, plot)


def draw_battery(plan: BatteryPlan, runs: Sequence[Dispatch], axis: TimeAxis) -> Plot:
    """Draw the state of charge, with a band below it for each run."""
    translator = axis.translator
    # The day on which summer time ends is an hour longer than the axis.
    levels = [level for level in plan.levels if level.time_s <= axis.bounds[1]]

    def locate(level: Level) -> tuple[float, float]:
        return level.time_s, 100 * level.stored_wh / plan.capacity_wh

    def format_level(level: Level) -> str:
        return translator.format_percent(level.stored_wh, plan.capacity_wh)

    title, first, last = translator.gettext("State of charge"), levels[0], levels[-1]
    plot = Plot(
        f"{title}: {format_level(first)}. {_describe(runs, axis)}",
        title,
        axis.bounds,
        choose_ticks(0, 100, 2),
        axis.ticks,
        _BATTERY_HEIGHT,
        y_range=(-_LANE_PX, 100),
        y_suffix="%",
    )
    plot.add_path([(first.time_s, 0), *map(locate, levels), (last.time_s, 0)], "f-community-soft")
    agreed = [level for level in levels if level.time_s <= plan.agreed_until_s]
    plot.add_path(map(locate, agreed), "l-community")
    plot.add_path(map(locate, levels[len(agreed) - 1 :]), "l-community expected")
    _add_bands(plot, runs, _BAND_PX - _LANE_PX, axis)
    plot.add_point(locate(first))
    peak = max(levels, key=lambda level: level.stored_wh)
    if peak != first:
        time = axis.format_time(peak.time_s)
        text = Message("{percent} at {time}", percent=format_level(peak), time=time)
        is_full = format_level(peak) == translator.format_percent(1, 1)
        text = Message("Full at {time}", time=time) if is_full else text
        plot.add_point(locate(peak), translator.render(text))
    if last.stored_wh != peak.stored_wh:
        anchor: Anchor = "end" if plot.scale_x(last.time_s) > 85 else "start"
        plot.add_label(locate(last), format_level(last), "tag halo", anchor, (2, -5))
    return plot


def _add_bands(plot: Plot, runs: Iterable[Dispatch], top: float, axis: TimeAxis) -> None:
    for run in runs:
        span = max(run.start_s, axis.bounds[0]), min(run.end_s, axis.bounds[1])
        if span[0] < span[1]:
            colour, text = COLOURS[run.action], axis.translator.render(LABELS[run.action])
            icon = "bolt" if colour == "community" else ""
            plot.add_band(span, (top - _BAND_PX, top), colour, text, icon)


def _describe(runs: Iterable[Dispatch], axis: TimeAxis) -> str:
    return ", ".join(
        f"{axis.translator.render(LABELS[run.action])} {axis.format_span(run.start_s, run.end_s)}"
        for run in runs
    )
