"""Render a household's energy overview in the terminal."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, tzinfo
from typing import TYPE_CHECKING

from rich.text import Text

from gridpact.apps.meter.forecasting import NAIVE
from gridpact.apps.meter.history import DAY_S
from gridpact.apps.meter.overview import LOAD_WH, Overview
from gridpact.apps.meter.slots import Direction, SlotEnergy

if TYPE_CHECKING:
    from rich.console import Console, ConsoleOptions, RenderResult

_BARS = " ▁▂▃▄▅▆▇█"
_PLAIN_BARS = " .:-=+*#%"
_COLUMNS = 48
"""Chart width: one column per half hour, or per hour on narrow terminals."""
_STYLES = {Direction.IMPORT: "yellow", Direction.EXPORT: "green"}
_WORDS = {Direction.IMPORT: "took", Direction.EXPORT: "fed in"}
_LABEL = 10


@dataclass(frozen=True, slots=True)
class Page:
    """The output of `gridpact meter show`, adapted to the terminal width."""

    seen: Overview
    zone: tzinfo
    title: str
    currency: str
    connected: bool
    """Whether readings are sent to a market."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Yield the charts and text lines of the overview."""
        utf = options.encoding.startswith("utf")
        columns = _COLUMNS if options.max_width >= _COLUMNS + _LABEL else _COLUMNS // 2
        now = datetime.fromtimestamp(self.seen.now_s, self.zone)
        yield Text(f"{self.title}, {now:%a} {now.day} {now:%B %Y}, {now:%H:%M}", "bold")
        midnight = now.replace(hour=0, minute=0, second=0, microsecond=0)
        yield from self._chart("Today", self.seen.today, int(midnight.timestamp()), columns, utf)
        yield from map(Text, self._costs())
        if self.seen.expected:
            start_s = self.seen.expected[0].start_s
            yield from self._chart("Next 24 hours", self.seen.expected, start_s, columns, utf)
            yield from map(Text, self._forecast())
        yield Text()
        yield from map(Text, self._habits())
        yield Text(self._waiting(), "dim")

    def _chart(
        self, title: str, slots: Sequence[SlotEnergy], from_s: int, columns: int, utf: bool
    ) -> Iterator[Text]:
        bars = _BARS if utf else _PLAIN_BARS
        each_s = DAY_S // columns
        sums = {way: [0] * columns for way in Direction}
        for slot in slots:
            column = min((slot.start_s - from_s) // each_s, columns - 1)
            sums[Direction.IMPORT][column] += slot.import_wh
            sums[Direction.EXPORT][column] += slot.export_wh
        highest = max(*sums[Direction.IMPORT], *sums[Direction.EXPORT], 1)
        yield Text()
        yield Text(title, "bold")
        for way, values in sums.items():
            drawn = "".join(bars[-(-value * 8 // highest)] for value in values)
            total = f" {sum(values) / 1000:.1f} kWh"
            yield Text.assemble(f"{_WORDS[way]:{_LABEL}}", (drawn, _STYLES[way]), total)
        marks = ""
        for quarter in range(4):
            at = datetime.fromtimestamp(from_s + quarter * DAY_S // 4, self.zone)
            marks += f"{at:%H:%M}".ljust(columns // 4)
        yield Text(" " * _LABEL + marks.rstrip(), "dim")

    def _money(self, amount: float) -> str:
        return f"{amount:.2f} {self.currency}"

    def _costs(self) -> Iterator[str]:
        costs = self.seen.costs
        if costs is None:
            return
        yield f"Cost {self._money(costs.paid)}, brought {self._money(costs.received)}."
        if costs.shared_wh:
            shared = f"{costs.shared_wh / 1000:.1f} kWh shared with neighbours"
            yield f"The community gave {self._money(costs.gained)} of that: {shared}."

    def _forecast(self) -> Iterator[str]:
        for way, found in self.seen.forecasts.items():
            if found.error_wh:
                off = f"off by {found.error_wh:.0f} Wh a slot in the last two weeks"
                naive = f"; a week ago by {found.naive_error_wh:.0f} Wh" * (found.rule != NAIVE)
                yield f"{way.capitalize()} as {found.rule}: {off}{naive}."
        if (move := self.seen.move) and move.saved >= 0.005:
            start, end = (datetime.fromtimestamp(s, self.zone) for s in (move.start_s, move.end_s))
            yield (
                f"{LOAD_WH / 1000:g} kWh cost least from {start:%H:%M} to {end:%H:%M}: "
                f"{self._money(move.saved)} less than now."
            )

    def _habits(self) -> Iterator[str]:
        if base := self.seen.base:
            year = self.seen.standby_a_year
            money = f", {self._money(year)} a year" if year else ""
            quietest = f"{base.standby_w} W in the quietest hour{money}"
            yield f"Always on: {base.base_w} W at night, {quietest}."
        for one in self.seen.unusual:
            yield (
                f"Unusual: {one.day:%A} {_WORDS[one.direction]} {one.energy_wh / 1000:.1f} kWh, "
                f"mostly {one.usual_wh / 1000:.1f}. It differs most from {one.hours}."
            )

    def _waiting(self) -> str:
        if not self.connected:
            return "Readings are kept here only."
        count = self.seen.waiting
        return f"{count} readings wait for the market." if count else "All readings are sent."
