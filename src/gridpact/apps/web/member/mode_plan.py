"""The modes of a battery that plans for the market, as the page of the next hours shows them."""

from itertools import groupby
from typing import NamedTuple

from gridpact.apps.web.charts.plot import Plot
from gridpact.apps.web.member.schedule_charts import draw_battery
from gridpact.apps.web.member.time_axis import TimeAxis
from gridpact.core.text.translation import Message
from gridpact.core.units import PERMILLE
from gridpact.markets.microgrid.agents.battery_plan import BatteryPlan, Level
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.battery_planner import ModePlan
from gridpact.operations.agents.cautious_schedule import ScheduledSlot
from gridpact.operations.agents.controller import Mode
from gridpact.operations.agents.dispatch import Action, Dispatch

_LABELS = {
    Mode.FOLLOW: Message("Follow the meter"),
    Mode.HOLD: Message("Hold the charge"),
    Mode.CHARGE: Message("Charge", context="battery"),
    Mode.DISCHARGE: Message("Sell", context="schedule"),
}
_ACTIONS: dict[Mode, Action] = {Mode.CHARGE: "charge", Mode.DISCHARGE: "sell"}


class ModeRun(NamedTuple):
    """Consecutive slots with the same mode."""

    start_s: int
    end_s: int
    label: Message
    energy_wh: int | None
    """Planned charge or export; None in the other modes."""


class ModeSummary(NamedTuple):
    """A battery's modes and its expected state of charge."""

    course: BatteryPlan
    runs: list[ModeRun]
    plot: Plot


def _label_mode(slot: ScheduledSlot) -> tuple[Mode, Message]:
    if slot.mode is Mode.DISCHARGE and slot.battery_wh > 0:
        return slot.mode, Message("Sell and charge")
    return slot.mode, _LABELS[slot.mode]


def summarize_modes(plan: ModePlan, report: BatteryReport, axis: TimeAxis) -> ModeSummary:
    """Describe and draw the part of a plan that lies on the axis."""
    slots = {at_s: slot for at_s, slot in plan.slots.items() if at_s < axis.bounds[1]}
    runs, bands, length_s = [], [], plan.slot_length_s
    for (mode, label), group in groupby(slots, lambda at_s: _label_mode(slots[at_s])):
        starts = list(group)
        span, energy_wh = (starts[0], starts[-1] + length_s), None
        if mode in _ACTIONS:
            run = (slots[at_s] for at_s in starts)
            energy_wh = sum(slot.battery_wh if mode is Mode.CHARGE else slot.net_wh for slot in run)
            bands.append(Dispatch(*span, _ACTIONS[mode], energy_wh))
        runs.append(ModeRun(*span, label, energy_wh))
    levels = [Level(axis.now_s, plan.capacity_wh * report.charge_permille // PERMILLE)]
    levels += (Level(at_s + length_s, slot.expected_stored_wh) for at_s, slot in slots.items())
    course = BatteryPlan(plan.capacity_wh, levels, agreed_until_s=axis.now_s)
    return ModeSummary(course, runs, draw_battery(course, bands, axis))
