"""The chart of a member's spare power, on the axis of the prices."""

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.apps.client.outlook import SparePower
from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.member.time_axis import TimeAxis
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.translation import Message
from gridpact.core.units import W_PER_KW

_HEIGHT_PX = 110
_SHOWN_KW_MIN = 0.05
"""Power below which the page would show 0.0 kW."""


class SpareSummary(NamedTuple):
    """The current and the highest spare power, with the chart."""

    headline: Message
    peak: Message
    plot: Plot


def summarize_spare_power(slots: Sequence[SparePower], axis: TimeAxis) -> SpareSummary | None:
    """Describe and draw the slots that lie on the axis; None if they have no spare power."""
    translator = axis.translator
    shown = [slot for slot in slots if slot.start.timestamp() < axis.bounds[1]]
    highest = max(shown, key=lambda slot: slot.power_kw, default=None)
    if highest is None or highest.power_kw < _SHOWN_KW_MIN:
        return None

    def format_power(slot: SparePower) -> str:
        number = translator.format_fraction(round(slot.power_kw * W_PER_KW), W_PER_KW, 1)
        return f"{number}{NO_BREAK}kW"

    peak_s = int(highest.start.timestamp())
    time = axis.format_time(peak_s)
    peak = Message("Up to {power} at {time}", power=format_power(highest), time=time)
    if not axis.is_today(peak_s):
        peak = Message("Up to {power} tomorrow at {time}", power=format_power(highest), time=time)
    title = translator.gettext("kW, expected")
    ticks = choose_ticks(0, highest.power_kw, 3)
    plot = Plot(translator.render(peak), title, axis.bounds, ticks, axis.ticks, _HEIGHT_PX)
    for slot in shown:
        start_s = int(slot.start.timestamp())
        length_s = slot.end.timestamp() - start_s
        tip = f"{axis.format_time(start_s)} {format_power(slot)}"
        plot.add_stack(
            start_s + length_s / 2, [(slot.power_kw, "f-community")], tip, 0.8 * length_s
        )
    return SpareSummary(Message("{power} now", power=format_power(shown[0])), peak, plot)
