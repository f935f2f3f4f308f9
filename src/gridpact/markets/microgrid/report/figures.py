"""Plots of the microgrid market."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import groupby
from typing import NamedTuple

from gridpact.core.model import RunResult
from gridpact.core.text.amounts import counted
from gridpact.core.units import NANO_PER_CURRENCY, UWH_PER_KWH, WH_PER_KWH
from gridpact.markets.microgrid.outcome import MicrogridOutcome, MicrogridSlot
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import Figure, Spec, bars_of, one_panel, steps, title
from gridpact.simulation.reports.timeline import Timeline

COLOURS = ("bid", "offer", "trade", "pv", "grid", "load")
REST_COLOUR = "grid-light"
DRAWN_MAX = len(COLOURS)
"""Maximum number of microgrids in one plot; the CSV has all of them."""


class Part(NamedTuple):
    """One series of a stacked plot."""

    name: str
    colour: str
    values: Sequence[int]
    """Value of each slot."""


@dataclass(frozen=True, slots=True)
class PlotData:
    """Data that all plots of a run share."""

    result: RunResult
    outcome: MicrogridOutcome
    timeline: Timeline

    @property
    def names(self) -> list[str]:
        """Ids of the microgrids."""
        return [member.participant_id for member in self.result.scenario.members]

    @property
    def currency(self) -> str:
        """Currency of all amounts."""
        return self.result.scenario.currency

    def largest(self, amounts: Sequence[int], count: int = DRAWN_MAX) -> list[int]:
        """Return the sorted indexes of the `count` microgrids with the largest amounts."""
        return sorted(sorted(range(len(amounts)), key=lambda i: (-amounts[i], i))[:count])

    def stack(self, read: Callable[[MicrogridSlot], Sequence[int]]) -> list[Part]:
        """Return the series of a stacked plot: the largest microgrids, and the rest combined."""
        table = list(zip(*map(read, self.outcome.slots), strict=True))
        totals = [sum(values) for values in table]
        shown = self.largest(totals)
        if any(total for i, total in enumerate(totals) if i not in shown):
            shown = self.largest(totals, DRAWN_MAX - 1)
        elif len(table) > DRAWN_MAX:
            shown = [i for i in shown if totals[i]]
        parts = [
            Part(self.names[i], colour, table[i]) for i, colour in zip(shown, COLOURS, strict=False)
        ]
        rest = [values for i, values in enumerate(table) if totals[i] and i not in shown]
        if rest:
            together = [sum(values) for values in zip(*rest, strict=True)]
            parts.append(Part(counted(len(rest), "other"), REST_COLOUR, together))
        return parts

    def by_step(
        self, values: Sequence[int], join: Callable[[list[int]], int] = sum
    ) -> Sequence[int]:
        """Aggregate slot values to the steps of the time axis."""
        if not self.timeline.by_day:
            return values
        days = [slot.state.tariff.billing_day for slot in self.result.slots]
        rows = groupby(zip(days, values, strict=True), key=lambda row: row[0])
        return [join([value for _, value in row]) for _, row in rows]

    def layout(self, unit: str, *, per_step: bool = False) -> Spec:
        """Return the layout of a single panel with its unit."""
        step = f" per {'day' if self.timeline.by_day else 'slot'}" if per_step else ""
        layout = one_panel(self.timeline)
        layout["showlegend"] = True
        layout["yaxis"] |= {"title": title(unit + step), "zeroline": True, "rangemode": "tozero"}
        return layout

    def csv(self, columns: dict[str, Callable[[int, int], int]]) -> str:
        """Return a CSV row per slot and microgrid; `columns` maps names to value getters."""
        rows: list[list[int | float | str]] = [
            [_start(slot.slot.start_s), name, *(read(index, i) for read in columns.values())]
            for index, slot in enumerate(self.result.slots)
            for i, name in enumerate(self.names)
        ]
        return csv_text(["slot_start", "microgrid", *columns], rows)


def net_sold_wh(slot: MicrogridSlot, number: int) -> int:
    """Return a microgrid's sales less its purchases in a slot, delivered or not."""
    if not slot.agreements:
        return 0
    agreed = slot.agreements[number]
    sold = sum(flow.energy_wh for flow in agreed.sales)
    return sold - sum(flow.energy_wh for flow in agreed.purchases)


def position_figure(drawing: PlotData) -> Figure:
    """Plot each microgrid's net sales by slot."""
    slots = drawing.outcome.slots
    traded = [
        sum(slot.sent_wh[i] + slot.received_wh[i] for slot in slots)
        for i in range(len(drawing.names))
    ]
    parts = [
        Part(drawing.names[i], colour, [net_sold_wh(slot, i) for slot in slots])
        for i, colour in zip(drawing.largest(traded), COLOURS, strict=False)
    ]
    return Figure(
        name="positions",
        label="Net sales of each microgrid over time",
        data=[_steps(drawing, part) for part in parts],
        layout=drawing.layout("kWh"),
        csv=drawing.csv({"sold_wh": lambda index, i: net_sold_wh(slots[index], i)}),
    )


def storage_figure(drawing: PlotData) -> Figure:
    """Draw the content of each storage after each slot, at its output, stacked."""
    slots = drawing.outcome.slots
    data = [
        _steps(drawing, part, per_kwh=UWH_PER_KWH, join=lambda values: values[-1])
        | {"stackgroup": "all"}
        for part in drawing.stack(lambda slot: slot.content_uwh)
    ]
    layout = drawing.layout("kWh")
    layout["legend"]["traceorder"] = "normal"
    return Figure(
        name="storage",
        label="Storage content of each microgrid after each slot",
        data=data,
        layout=layout,
        csv=drawing.csv({"content_uwh": lambda index, i: slots[index].content_uwh[i]}),
    )


def penalty_figure(drawing: PlotData) -> Figure:
    """Plot each microgrid's compensation for undelivered energy, stacked by slot."""
    slots, timeline = drawing.outcome.slots, drawing.timeline
    data = []
    for part in drawing.stack(lambda slot: slot.penalty_nano):
        paid = [nano / NANO_PER_CURRENCY for nano in drawing.by_step(part.values)]
        drawn = bars_of(timeline, part.name, paid, part.colour)
        data.append(drawn | {"yaxis": "y", "hovertemplate": f"%{{y:,.2f}} {drawing.currency}"})
    layout = drawing.layout(drawing.currency, per_step=True)
    layout["barmode"] = "stack"
    layout["legend"]["traceorder"] = "normal"
    return Figure(
        name="penalties",
        label="Compensation paid for undelivered energy over time",
        data=data,
        layout=layout,
        csv=drawing.csv({"penalty_nano": lambda index, i: slots[index].penalty_nano[i]}),
    )


def cost_figure(drawing: PlotData) -> Figure:
    """Plot the total cost of all microgrids by slot, with and without trade."""
    outcome, timeline = drawing.outcome, drawing.timeline
    hover = f"%{{y:,.2f}} {drawing.currency}"
    data = []
    for name, colour, costs in (
        ("Without trade", "grid", [sum(costs) for costs in outcome.alone_cost_nano]),
        ("With trade", "trade", [sum(slot.cost_nano) for slot in outcome.slots]),
    ):
        values = [cost / NANO_PER_CURRENCY for cost in drawing.by_step(costs)]
        data.append(steps(timeline, name, values, colour, hover))
    return Figure(
        name="costs",
        label="Total cost of all microgrids over time, with and without trade",
        data=data,
        layout=drawing.layout(drawing.currency, per_step=True),
        csv=drawing.csv(
            {
                "alone_cost_nano": lambda index, i: outcome.alone_cost_nano[index][i],
                "cost_nano": lambda index, i: outcome.slots[index].cost_nano[i],
            }
        ),
    )


def _steps(
    drawing: PlotData,
    part: Part,
    *,
    per_kwh: int = WH_PER_KWH,
    join: Callable[[list[int]], int] = sum,
) -> Spec:
    """Return one series as a step line in kWh."""
    energies = [value / per_kwh for value in drawing.by_step(part.values, join)]
    return steps(drawing.timeline, part.name, energies, part.colour, "%{y:,.1f} kWh")


def _start(start_s: int) -> str:
    return f"{datetime.fromtimestamp(start_s, UTC):%Y-%m-%dT%H:%M:%SZ}"
