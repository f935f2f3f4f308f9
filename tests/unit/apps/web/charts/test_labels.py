"""Labels of charts give way to each other, at the widths at which they have to."""

import re
from importlib.resources import files

from gridpact.apps.web.charts.labels import RANGES
from gridpact.apps.web.charts.plot import Plot, choose_ticks


def test_ticks_thin_out_evenly_only_on_narrow_charts():
    plot = Plot("", "kWh", (0.5, 12.5), choose_ticks(0, 9), [(n, "Sept.") for n in range(1, 13)])
    hidden = [classes.split() for *_, classes in plot.lay_out(str).x_ticks]
    assert [n for n, names in enumerate(hidden) if "off-2" not in names] == [0, 2, 4, 6, 8, 10]
    assert not any("off-7" in names for names in hidden)


def test_a_pill_avoids_a_caption_and_the_unit_makes_room():
    plot = Plot("", "ct/kWh", (0, 24), choose_ticks(0, 40))
    plot.add_label((0, 32), "Retail tariff 32.0", anchor="start")
    plot.add_point((3, 30), "30.0")
    (_, caption), (_, pill) = (layout := plot.lay_out(str)).labels
    assert (caption, pill.classes, layout.classes) == ((0, 0, ""), "", "")
    assert pill.dy > 0
    plot.add_pill((1, 40), "17.2 ct/kWh")
    assert plot.lay_out(str).classes == "raised"


def test_the_stylesheet_has_the_same_ranges():
    sheet = files("gridpact.apps.web.assets").joinpath("styles/charts.css").read_text()
    limits = re.findall(r"width < (\d+)px\) \{ \.off-(\d)", sheet)
    assert limits == [(str(high), str(index)) for index, (_, high) in enumerate(RANGES[:-1])]
