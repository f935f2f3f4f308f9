"""Render a household's energy overview in the terminal."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, tzinfo
from typing import TYPE_CHECKING

from rich.text import Text

from gridpact.apps.meter.overview import LOAD_WH, Overview
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.operations.agents.forecast import NAIVE
from gridpact.operations.agents.history import Direction, SlotEnergy

if TYPE_CHECKING:
    from rich.console import Console, ConsoleOptions, RenderResult

_BARS = " ▁▂▃▄▅▆▇█"
_PLAIN_BARS = " .:-=+*#%"
_COLUMNS = 48
"""Chart width: one column per half hour, or per hour on narrow terminals."""
_STYLES = {Direction.IMPORT: "yellow", Direction.EXPORT: "green"}
_LABEL_WIDTH = 10


@dataclass(frozen=True, slots=True)
class OverviewPage:
    """The output of `gridpact meter show`, adapted to the terminal width."""

    overview: Overview
    zone: tzinfo
    title: str
    currency: str
    connected: bool
    """Whether readings are sent to a market."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Yield the charts and text lines of the overview."""
        utf = options.encoding.startswith("utf")
        columns = _COLUMNS if options.max_width >= _COLUMNS + _LABEL_WIDTH else _COLUMNS // 2
        now = datetime.fromtimestamp(self.overview.now_s, self.zone)
        yield Text(f"{self.title}, {now:%a} {now.day} {now:%B %Y}, {now:%H:%M}", "bold")
        midnight = now.replace(hour=0, minute=0, second=0, microsecond=0)
        yield from self._draw_chart(
            "Today", self.overview.today, int(midnight.timestamp()), columns, utf
        )
        yield from map(Text, self._describe_costs())
        if self.overview.expected:
            start_s = self.overview.expected[0].start_s
            yield from self._draw_chart(
                "Next 24 hours", self.overview.expected, start_s, columns, utf
            )
            yield from map(Text, self._describe_forecast())
        yield Text()
        yield from map(Text, self._describe_consumption())
        yield Text(self._describe_uploads(), "dim")

    def _draw_chart(
        self, title: str, slots: Sequence[SlotEnergy], from_s: int, columns: int, utf: bool
    ) -> Iterator[Text]:
        bars = _BARS if utf else _PLAIN_BARS
        column_s = SECONDS_PER_DAY // columns
        sums = {direction: [0] * columns for direction in Direction}
        for slot in slots:
            column = min((slot.start_s - from_s) // column_s, columns - 1)
            sums[Direction.IMPORT][column] += slot.import_wh
            sums[Direction.EXPORT][column] += slot.export_wh
        highest = max(*sums[Direction.IMPORT], *sums[Direction.EXPORT], 1)
        yield Text()
        yield Text(title, "bold")
        for direction, values in sums.items():
            line = "".join(bars[-(-value * 8 // highest)] for value in values)
            total = f" {sum(values) / 1000:.1f} kWh"
            yield Text.assemble(
                f"{direction.capitalize():{_LABEL_WIDTH}}", (line, _STYLES[direction]), total
            )
        marks = ""
        for quarter in range(4):
            at = datetime.fromtimestamp(from_s + quarter * SECONDS_PER_DAY // 4, self.zone)
            marks += f"{at:%H:%M}".ljust(columns // 4)
        yield Text(" " * _LABEL_WIDTH + marks.rstrip(), "dim")

    def _format_money(self, amount: float) -> str:
        return f"{amount:.2f} {self.currency}"

    def _describe_costs(self) -> Iterator[str]:
        costs = self.overview.costs
        if costs is None:
            return
        paid, received = self._format_money(costs.paid), self._format_money(costs.received)
        yield f"Cost {paid}, revenue {received}."
        if costs.shared_wh:
            savings = self._format_money(costs.gained)
            yield f"Sharing {costs.shared_wh / 1000:.1f} kWh in the community saved {savings}."

    def _describe_forecast(self) -> Iterator[str]:
        for direction, forecast in self.overview.forecasts.items():
            if forecast.error_wh:
                text = (
                    f"The {direction} forecast uses {forecast.rule}; "
                    f"its mean error is {forecast.error_wh:.0f} Wh per slot"
                )
                if forecast.rule != NAIVE and forecast.naive_error_wh:
                    text += f" ({forecast.naive_error_wh:.0f} Wh using {NAIVE})"
                yield f"{text}."
        if (shift := self.overview.load_shift) and shift.saved >= 0.005:
            start = datetime.fromtimestamp(shift.start_s, self.zone)
            end = datetime.fromtimestamp(shift.end_s, self.zone)
            yield (
                f"A load of {LOAD_WH / 1000:g} kWh is cheapest from {start:%H:%M} to {end:%H:%M}, "
                f"{self._format_money(shift.saved)} less than now."
            )

    def _describe_consumption(self) -> Iterator[str]:
        if base := self.overview.base:
            annual_cost = self.overview.annual_standby_cost
            money = f", {self._format_money(annual_cost)} a year" if annual_cost else ""
            quietest = f"{base.standby_w} W in the quietest hour{money}"
            yield f"Base load: {base.base_w} W at night, {quietest}."
        for outlier in self.overview.unusual:
            yield (
                f"Unusual {outlier.direction} on {outlier.day:%A}: "
                f"{outlier.energy_wh / 1000:.1f} kWh instead of about "
                f"{outlier.usual_wh / 1000:.1f} kWh, mainly from {outlier.hours}."
            )

    def _describe_uploads(self) -> str:
        if not self.connected:
            return "Readings are only stored locally."
        count = self.overview.waiting
        return (
            f"{count} readings are waiting to be sent." if count else "All readings have been sent."
        )
