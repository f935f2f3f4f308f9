"""The comparison shows every metric at every terminal width and emits no accidental markup."""

import io
from dataclasses import replace
from datetime import date

import pytest
from rich.console import Console
from tests.unit.simulation.reports.pages import Page, figures_of, plain

from gridpact.apps.api.comparison import compare_markets
from gridpact.apps.api.runs import choose_scenario
from gridpact.core.model import RunResult
from gridpact.core.units import UG_PER_KG
from gridpact.simulation.comparison.metrics import (
    TARIFFS,
    Comparison,
    differences,
    gini_permille,
    market_day,
)
from gridpact.simulation.comparison.page import comparison_page
from gridpact.simulation.comparison.plots import gains_figure
from gridpact.simulation.comparison.rows import measures_of
from gridpact.simulation.comparison.sentences import lead_of
from gridpact.simulation.comparison.terminal import ComparisonTable
from gridpact.simulation.study import summarize_run

NAME = '<b>&"x'


@pytest.fixture
def comparison(full_run: RunResult, trading_run: RunResult) -> Comparison:
    alone = market_day(summarize_run(trading_run), TARIFFS)
    other = market_day(summarize_run(full_run), "auction")
    moved = replace(
        other, net_wh=(alone.net_wh[0] + 70, alone.net_wh[1]), shading_gain_nano=-(10**9)
    )
    return Comparison(
        scenario=NAME,
        day="Thu 9 June 2016",
        begins="Thu 2 June 2016",
        seed=7,
        currency="EUR",
        members=2,
        slots=2,
        days=(alone, moved, replace(other, market="uniform")),
        refused=dict.fromkeys(("microgrid", "blocks"), ("slots are <short>",)),
        shading="ann",
        settled_for="sharing",
    )


def render_table(comparison: Comparison, width: int, encoding: str = "utf-8") -> str:
    raw = io.BytesIO()
    file = io.TextIOWrapper(raw, encoding)
    Console(file=file, width=width, color_system=None).print(ComparisonTable(comparison))
    file.flush()
    return plain(raw.getvalue().decode(encoding))


@pytest.mark.parametrize("width", [22, 80, 200])
def test_terminal_has_each_figure_at_each_width(comparison: Comparison, width: int) -> None:
    text = render_table(comparison, width)
    lines = text.splitlines()
    assert max(map(len, lines)) <= width
    for measure in measures_of(comparison):
        for day in comparison.days:
            assert plain(measure.text(day)) in text
    rows = [line for line in lines if line.split()[:2] == ["no", "market"]]
    groups = {22: len(measures_of(comparison)), 80: 4, 200: 2}[width]
    assert len(rows) == groups + 1  # the last row describes the baseline


def test_emptying_the_batteries_saves_no_carbon() -> None:
    """In December the village exports nothing, so a market only uses stored energy earlier."""
    scenario = replace(choose_scenario(None, days=1, seed=None), first_day=date(2016, 12, 21))
    comparison = compare_markets(scenario, markets=["sharing"])
    alone, sharing = comparison.days
    assert alone.carbon.load_ug - sharing.carbon.load_ug > 5 * UG_PER_KG
    (carbon,) = (measure for measure in measures_of(comparison) if measure.unit == "kg CO2")
    assert float(carbon.text(sharing)) == pytest.approx(float(carbon.text(alone)), abs=0.2)


def test_ascii_only_terminal(comparison: Comparison) -> None:
    assert "-1.00" in render_table(comparison, 80, "ascii")


def test_page_shows_and_explains_the_metrics(comparison: Comparison) -> None:
    text = comparison_page(comparison)
    assert NAME not in text
    assert "<short>" not in text
    page = Page()
    page.feed(text)
    page.close()
    assert page.open == []
    cells = [element.text for element in page.all("td")]
    measures = measures_of(comparison)
    assert cells == [measure.text(day) for measure in measures for day in comparison.days]
    assert len(page.all("th")) == len(cells)
    meanings = [element.text for element in page.all("small")]
    assert meanings == [measure.meaning for measure in measures]
    assert set(figures_of(page)) == {"gains", "traded", "import"}


def test_other_differences_are_reported(comparison: Comparison) -> None:
    text = " ".join(render_table(comparison, 400).split())
    assert "meters recorded 0.070 kWh more or less than without a market" in text
    assert "left out microgrid, blocks: slots are <short>" in text
    assert "the scenario begins on Thu 2 June 2016; Thu 9 June 2016 is the first day" in text
    assert "settings that the scenario has for sharing do not apply to them" in text


def test_notes_compare_a_market_with_its_own_paired_run(comparison: Comparison) -> None:
    alone, moved, _ = comparison.days
    paired = replace(moved, net_without_market_wh=moved.net_wh, unpriced=("too cold",))
    notes = " ".join(note for _, note in differences(replace(comparison, days=(alone, paired))))
    assert "The gains exclude this" in notes
    assert "The gains include this" not in notes
    assert "too cold" in notes


def test_headline_mentions_the_single_day_and_the_losses(comparison: Comparison) -> None:
    alone, auction, uniform = comparison.days
    auction = replace(auction, gains_nano={"ann": 9 * 10**9, "ben": -640_000_000})
    uniform = replace(uniform, gains_nano={"ann": 10**9, "ben": -4_999_999})
    lost = replace(comparison, days=(alone, auction, uniform))
    for text in (render_table(lost, 200), plain(comparison_page(lost))):
        assert "with auction: 8.36 EUR together on one day, Thu 9 June 2016." in text
        assert "With auction 1 member loses 0.64 EUR. Members, their" in text
    both = replace(uniform, gains_nano={"ann": -(10**9), "ben": -(10**10)})
    lost = replace(comparison, days=(alone, auction, both))
    said = "loses 0.64 EUR, with uniform 2 members lose up to 10.00 EUR. "
    assert said in plain(lead_of(lost))
    nobody = replace(comparison, days=(alone, both))
    assert "gained by no market on the one day compared, Thu 9 June" in render_table(nobody, 200)


def test_lead_names_the_markets_with_violations_unless_all_have_them(comparison) -> None:
    def lead(*counts):
        days = (replace(d, violations=n) for d, n in zip(comparison.days, counts, strict=True))
        return lead_of(replace(comparison, days=tuple(days)))

    assert "violated with uniform." in lead(0, 0, 2)
    assert "violated with and without a market." in lead(2, 2, 2)


def test_lead_mentions_gains_not_caused_by_the_rule(comparison: Comparison) -> None:
    days = [tuple(replace(day, shared_later_wh=wh) for day in comparison.days) for wh in (0, 70)]
    mentions_firm = [
        'settlement = "firm"' in lead_of(replace(comparison, days=variant)) for variant in days
    ]
    assert mentions_firm == [False, True]


def test_plots_keep_every_market_without_a_baseline(comparison: Comparison) -> None:
    markets = replace(comparison, days=comparison.days[1:])
    assert [trace["name"] for trace in gains_figure(markets).data] == ["auction", "uniform"]
    assert "without a market" not in " ".join(words for _, words in differences(markets))


def test_gini_of_a_single_winner_grows_with_the_member_count() -> None:
    assert gini_permille([7]) == 0
    assert gini_permille([0] * 99 + [1]) == 990
    assert (gini_permille([3, 0, 0]), gini_permille([3, 3, -6])) == (667, 500)
