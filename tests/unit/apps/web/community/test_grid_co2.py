"""What pages say of CO2, and that they say nothing without a figure."""

from __future__ import annotations

import pytest

from gridpact.apps.web.data.grid_co2 import grid_co2
from gridpact.apps.web.words import Words
from gridpact.community.settings import example, read_settings
from gridpact.core.errors import InputError
from gridpact.core.text.markup import text_of


def settings(tmp_path, figure: str | None):
    text = example("Sonnfeld", "Europe/Vienna", "de")
    if figure is not None:
        text = text.replace("# grid_co2_g_per_kwh = ", f"grid_co2_g_per_kwh = {figure} ")
    path = tmp_path / "community.toml"
    path.write_text(text, encoding="utf-8")
    return read_settings(path)


@pytest.mark.parametrize(
    ("figure", "energy_wh", "said"),
    [
        (
            "200",
            3_900,
            "3.9 kWh from the grid would have caused 780 g of CO₂, at 200 g per kWh. This is a",
        ),
        (
            "123.45",
            100_000,
            "100 kWh from the grid would have caused 12.3 kg of CO₂, at 123.45 g per kWh.",
        ),
        ("0", 3_900, "caused 0 g of CO₂"),
    ],
)
def test_it_is_what_the_grid_would_have_caused(tmp_path, figure, energy_wh, said):
    found = text_of(grid_co2(Words("en", "AT"), settings(tmp_path, figure), energy_wh))
    assert said in found.replace("\N{NO-BREAK SPACE}", " ").replace(".This", ". This")


def test_nothing_without_a_figure_or_energy(tmp_path):
    assert not grid_co2(Words("en", "AT"), settings(tmp_path, None), 3_900)
    assert not grid_co2(Words("en", "AT"), settings(tmp_path, "200"), 0)


@pytest.mark.parametrize("figure", ["-1", "2001", "nan", '"much"', ""])
def test_what_is_no_figure_is_refused(tmp_path, figure):
    with pytest.raises(InputError):
        settings(tmp_path, figure)
