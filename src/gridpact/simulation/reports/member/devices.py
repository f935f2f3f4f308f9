"""The charts of a home's devices on its page: the whole run, and two days in detail."""

from datetime import datetime
from importlib.resources import files
from math import ceil
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.text.amounts import energy_text
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import date_text, zone_of
from gridpact.core.units import SECONDS_PER_HOUR, WH_PER_KWH
from gridpact.operations.agents.controller import Mode
from gridpact.simulation.reports.export.device_columns import (
    MC_PER_C,
    MODE,
    DeviceReader,
    HomeColumns,
)
from gridpact.simulation.reports.member.panels import Band, TimeAxis, draw_panel, draw_strip

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import HomePattern, RunResult
    from gridpact.core.model.carbon import FloatArray
    from gridpact.core.model.device_series import HomeSeries
    from gridpact.core.quantize import IntArray

STYLE = (files(__package__) / "devices.css").read_text(encoding="utf-8")
SLOTS_DRAWN_MAX = 400
"""More slots would be narrower than a phone's pixel, so their chart has one step per day."""
TICKS_MAX = 4
DEVICES = {
    "flexible": "Flexible loads",
    "heat_pump": "Heat pump",
    "deferrable": "Deferrable loads",
    "vehicle": "Car",
    "battery": "Battery",
}
"""Labels in stacking order, with the steadiest devices next to the axis."""
MODES = {
    Mode.FOLLOW: "Follow the meter",
    Mode.HOLD: "Hold",
    Mode.CHARGE: "Charge",
    Mode.DISCHARGE: "Feed in before charging",  # The battery may also charge, or be empty.
}


class DeviceCharts:
    """Renderer of the devices' section for all homes of a run."""

    def __init__(self, result: RunResult, series: HomeSeries) -> None:
        self._reader, zone = DeviceReader(result, series), zone_of(result.scenario.time_zone)
        self._starts = [datetime.fromtimestamp(slot.slot.start_s, zone) for slot in result.slots]
        self._days = np.array([start.toordinal() for start in self._starts])
        self._unfinished_wh = {home.participant_id: home.unfinished_wh for home in result.homes}

    def render(self, participant: str) -> Html:
        """Render a member's section; empty if it has no devices."""
        if (home := self._reader.homes.get(participant)) is None:
            return Html()
        slots, values = columns = self._reader.read(participant)
        if not len(slots) or not any(f"{device}_w" in values for device in DEVICES):
            return Html()
        days = self._days[slots]
        midnights = np.unique(days, return_index=True)[1]
        by_day = len(midnights) > 1 and len(slots) > SLOTS_DRAWN_MAX
        note = "Consumption and charging are above zero; feed-in and discharging are below it."
        if by_day:
            note += " Bands reach from each day's lowest value to its highest."
        if home.vehicles:
            note += " A car's state of charge is shown while it is at home."
        if unfinished_wh := self._unfinished_wh.get(participant):
            owners = "car and any other devices" if home.vehicles else "devices"
            note += (
                f" At the end, your {owners} still need {energy_text(unfinished_wh)}, which is "
                "not on this bill."
            )
        parts = [self._draw(home, columns, midnights if by_day else None)]
        if 1 < len(midnights) < len(slots):
            energy = values["metered_net_w"] * self._reader.lengths_s[slots]
            ranked = midnights[np.argsort(np.add.reduceat(energy, midnights), kind="stable")]
            for first, rank in ((ranked[0], "highest"), (ranked[-1], "lowest")):
                own = days == days[first]
                day = HomeColumns(slots[own], {name: cells[own] for name, cells in values.items()})
                title = f"{date_text(self._starts[slots[first]].date())}: {rank} net consumption"
                parts.append(tag("details", tag("summary", title), self._draw(home, day, None)))
        heading = joined(tag("h2", "Your devices"), tag("p", note, class_="note"))
        return tag("section", heading, *parts, class_="devices")

    def _draw(self, home: HomePattern, columns: HomeColumns, midnights: IntArray | None) -> Html:
        """Draw one step per slot, or per day if the positions of the `midnights` are given."""
        slots, values = columns
        if midnights is None:
            firsts, unit, weights = np.arange(len(slots)), "kW", np.ones(len(slots))
        else:
            firsts, unit = midnights, "kWh a day"
            weights = self._reader.lengths_s[slots] / SECONDS_PER_HOUR
        axis = _label_steps([self._starts[index] for index in slots[firsts].tolist()])
        power = {name: cells * weights / WH_PER_KWH for name, cells in values.items()}
        meter = _stack([("With devices", "grid", -power["metered_net_w"])], firsts)
        if midnights is None:
            alone_kw = power["load_w"] - power["pv_w"]
            meter.append(Band("Without them", "level alone", alone_kw, alone_kw))
        devices = [
            (label, device, power[f"{device}_w"])
            for device, label in DEVICES.items()
            if f"{device}_w" in power
        ]
        charge = [
            _span(label, device, values[f"{device}_soc_percent"], firsts)
            for device, label in reversed(DEVICES.items())  # A battery's band would hide a car's.
            if f"{device}_soc_percent" in values
        ]
        panels = [
            draw_panel(f"Meter, {unit}", axis, meter, 0),
            draw_panel(f"Devices, {unit}", axis, _stack(devices, firsts), 0),
            draw_panel("State of charge, %", axis, charge, 0, 100),
        ]
        if MODE in values:
            title = "Battery mode" if midnights is None else "Battery mode, share of each day"
            panels.append(draw_strip(title, axis, _stack_modes(values[MODE], firsts)))
        if (pump := home.heat_pump) is not None:
            limits_mc = (pump.comfort_min_mc, pump.comfort_max_mc)
            low, high = (np.full(axis.steps, limit / MC_PER_C) for limit in limits_mc)
            indoor = _span("Indoors", "heat_pump", values["indoor_c"], firsts)
            bands = [Band("Comfort band", "comfort", low, high), indoor]
            panels.append(draw_panel("Temperature, °C", axis, bands))
        return joined(*panels)


def _stack(layers: Sequence[tuple[str, str, FloatArray]], firsts: IntArray) -> list[Band]:
    """Stack the sums of (label, style, values) over the steps that begin at `firsts`."""
    bands = []
    # Each direction has its own sum, or a day's charging and discharging would cancel.
    for clip in (np.maximum, np.minimum):
        base = np.zeros(len(firsts))
        for label, style, values in layers:
            sums = np.add.reduceat(clip(values, 0), firsts)
            if clip is np.maximum or sums.any():
                bands.append(Band(label, style, base, base + sums))
                base = base + sums
    return bands


def _stack_modes(modes: FloatArray, firsts: IntArray) -> list[Band]:
    counts = np.diff(firsts, append=len(modes))
    shares = np.repeat(1 / counts, counts)
    used = [Mode(int(value)) for value in np.unique(modes)]
    layers = [(MODES[mode], mode.name.lower(), shares * (modes == mode)) for mode in used]
    return _stack(layers, firsts)


def _span(label: str, style: str, values: FloatArray, firsts: IntArray) -> Band:
    """Return the range of the known values in each step."""
    low, high = np.fmin.reduceat(values, firsts), np.fmax.reduceat(values, firsts)
    shape = "level" if len(firsts) == len(values) else "range"
    return Band(label, f"{shape} {style}", low, high)


def _label_steps(starts: Sequence[datetime]) -> TimeAxis:
    """Label a few months, days or times of day, in local time."""
    # Of the steps of one period, the earliest is entered last and stays.
    backwards = list(enumerate(starts))[::-1]
    days = sorted({start.date(): step for step, start in backwards}.values())
    if len(days) == 1:
        quarters = sorted({start.hour // 6: step for step, start in backwards}.values())
        return TimeAxis(len(starts), {step: f"{starts[step]:%H:%M}" for step in quarters})
    months = [step for step in days if starts[step].day == 1]
    steps = months if len(months) > 2 else days
    steps = steps[:: ceil(len(steps) / TICKS_MAX)]
    return TimeAxis(len(starts), {n: f"{starts[n].day} {starts[n]:%b}" for n in steps})
