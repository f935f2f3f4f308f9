"""The chart of supply and demand that shows both stages of [WANG24]'s auction."""

from collections.abc import Sequence

from gridpact.apps.web.charts.plot import Plot
from gridpact.apps.web.market.charts import MEDIUM, plot_curves
from gridpact.apps.web.market.reader import Curves
from gridpact.apps.web.market.volumes import Stages
from gridpact.core.text.translation import Translator
from gridpact.core.units import WH_PER_KWH


def plot_crossing(
    curves: Curves, stages: Sequence[Stages], translator: Translator, unit: str
) -> Plot:
    """Draw the curves with the price of stage 2, and mark each stage's energy along their axis."""
    result = curves.result._replace(price_micro_per_kwh=curves.first_stage_micro_per_kwh)
    plot = plot_curves(curves._replace(result=result), translator, unit, MEDIUM - 10)
    bottom, top = float(plot.y_ticks[0]), float(plot.y_ticks[-1])
    strip = bottom, bottom + (top - bottom) / 12
    for row in stages:
        if row.slot.start_s == curves.result.start_s:
            first = 0, row.first_wh / WH_PER_KWH
            second = first[1], row.slot.energy_wh / WH_PER_KWH
            plot.add_band(first, strip, "community", translator.gettext("Stage 1"))
            if row.second_wh:
                plot.add_bar(second, (strip[1], top), "f-out gain")
                plot.add_band(second, strip, "out", translator.gettext("Stage 2"))
    return plot
