"""The community's energy by month."""

from typing import TYPE_CHECKING

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.core.text.translation import Energy
from gridpact.core.units import WH_PER_KWH

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date

    from gridpact.community.views.energy.types import Totals
    from gridpact.core.text.translation import Translator

NAMED_MONTHS_MAX = 6
"""Maximum number of month names that fit on a phone; more months get initials."""


def name_months(months: Sequence[date], translator: Translator) -> list[tuple[float, str]]:
    """Return the ticks of an axis with one unit for each month."""
    names = [translator.format_month(month, short=True) for month in months]
    return list(enumerate(name if len(names) <= NAMED_MONTHS_MAX else name[0] for name in names))


def plot_energy(months: Mapping[date, Totals], translator: Translator) -> Plot:
    """Return stacked bars of the consumption from neighbours and from the grid."""
    texts = [
        translator.gettext(
            "{month}: {shared} from neighbours, {grid} from the grid",
            month=translator.format_month(month),
            shared=Energy(totals.bought_wh),
            grid=Energy(totals.grid_import_wh),
        )
        for month, totals in months.items()
    ]
    highest_wh = max(totals.import_wh for totals in months.values())
    # The headroom is for the label on the highest bar.
    ticks = choose_ticks(0, 1.05 * highest_wh / WH_PER_KWH)
    x_ticks = name_months(list(months), translator)
    plot = Plot("; ".join(texts), "kWh", (-0.5, len(months) - 0.5), ticks, x_ticks, height=158)
    for index, (totals, text) in enumerate(zip(months.values(), texts, strict=True)):
        parts = (totals.bought_wh, "f-community"), (totals.grid_import_wh, "f-grid")
        plot.add_stack(index, [(wh / WH_PER_KWH, style) for wh, style in parts], text, width=0.6)
        if totals.import_wh:
            share = translator.format_percent(totals.bought_wh, totals.import_wh)
            plot.add_label((index, totals.import_wh / WH_PER_KWH), share, "tag t-community halo")
    return plot
