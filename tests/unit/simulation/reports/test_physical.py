"""Report sections on the grid, households, forecasts and corrections.

Method: the full run of conftest.py, whose numbers are chosen, and variants of it with one thing
changed; the bare run has none of these parts.
"""

import dataclasses

import msgspec
import pytest
from tests.unit.simulation.reports.conftest import LINE, NAN, START_S, UNSOLVED, drop_unsolved
from tests.unit.simulation.reports.pages import (
    embedded_files,
    figures_of,
    parse_report,
    plain,
    trace,
    words,
)

from gridpact.core.model import ForecastErrors, Forecasting, RunResult
from gridpact.core.model.grid import CurtailmentRule
from gridpact.simulation.reports.facts import facts_of
from gridpact.simulation.reports.markdown import report_markdown
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.page.report import report_page
from gridpact.simulation.reports.physics import describe_overload, forecast_sentence, grid_sentence
from gridpact.simulation.reports.summary import run_json

PHYSICAL = ("grid", "homes", "forecasts", "corrections")


def without_violations(run: RunResult) -> RunResult:
    """Return the full run without curtailment, violations and failed power flows."""
    first = run.slots[0]
    assert first.grid is not None
    grid = dataclasses.replace(first.grid, cuts=(), violations=(), loading_max_percent=18.94)
    state = msgspec.structs.replace(first.state, curtailed_wh=0)
    slots = (
        dataclasses.replace(first, state=state, grid=grid),
        dataclasses.replace(run.slots[1], grid=grid),
    )
    return dataclasses.replace(run, slots=slots)


def test_bare_run_has_none_of_these_parts(trading_run: RunResult) -> None:
    page = parse_report(trading_run)
    ids = {element.attributes.get("id") for element in page.all("section")}
    assert ids.isdisjoint(PHYSICAL)
    links = [link.attributes["href"] for link in page.all("a") if "download" not in link.attributes]
    parts = ("energy", "prices", "order-book", "bills", "ledger", "method")
    assert links == [f"#{name}" for name in parts]


def test_every_part_is_linked_and_there(full_run: RunResult) -> None:
    page = parse_report(full_run)
    parts = [section.attributes["id"] for section in page.all("section")]
    links = [link.attributes["href"] for link in page.all("a") if "download" not in link.attributes]
    assert [f"#{part}" for part in parts] == links
    assert set(PHYSICAL) < set(parts)


def test_nothing_from_a_file_becomes_markup(full_run: RunResult) -> None:
    text = report_page(full_run)
    for hostile in (LINE, "<meters>", "<profiles>", "car & co"):
        assert hostile not in text
    page = parse_report(full_run)
    assert LINE in words(page, "grid")
    assert "car & co" in words(page, "homes")
    assert "4 gaps of <profiles> were filled" in words(page, "method")


def test_grid_section_begins_with_a_summary(full_run: RunResult) -> None:
    assert words(parse_report(full_run), "grid").startswith(
        f"GridThe grid could not carry 1 trade in full: 0.120 kWh were curtailed, most at {LINE}. "
        "In 1 slot the power flow found no solution, so the run's losses, voltage range and "
        "highest loading are unknown. "
        "In 1 slot a limit was violated even with curtailment."
    )


def test_reports_open_with_an_overloaded_grid(full_run: RunResult) -> None:
    for run, share in ((full_run, "1 of 2"), (drop_unsolved(full_run), "1 of 1")):
        overload = describe_overload(run)
        assert share in overload
        assert parse_report(run).all("h1")[0].text == overload
        assert report_markdown(run).split("\n\n")[1] == plain(overload)
    assert not describe_overload(without_violations(full_run))


def test_violations_are_despite_curtailment_only_if_something_was_curtailed(
    full_run: RunResult,
) -> None:
    solved = drop_unsolved(full_run)
    assert "despite" in facts_of(solved)["Curtailed"]
    quiet = without_violations(full_run)
    first, *others = quiet.slots
    grid = dataclasses.replace(first.grid, violations=solved.slots[0].grid.violations)
    uncut = dataclasses.replace(quiet, slots=(dataclasses.replace(first, grid=grid), *others))
    texts = (facts_of(uncut)["Curtailed"], words(parse_report(uncut), "grid"))
    assert all("violated" in text for text in texts)
    assert not any(word in text for text in texts for word in ("despite", "even with"))


def test_grid_that_carried_everything(full_run: RunResult) -> None:
    assert plain(grid_sentence(without_violations(full_run))) == (
        f"The lines carried every trade; the highest loading was 18.9 %, at {LINE}."
    )


def test_grid_without_ratings_says_so(full_run: RunResult) -> None:
    quiet = without_violations(full_run)
    slots = tuple(
        dataclasses.replace(slot, grid=dataclasses.replace(slot.grid, loading_max_percent=None))
        for slot in quiet.slots
        if slot.grid is not None
    )
    unrated = dataclasses.replace(quiet, slots=slots)
    assert "no line has a known rating" in grid_sentence(unrated)
    assert trace(figures_of(parse_report(unrated))["loading"], "Highest loading")["y"] == [None] * 4


def test_untraded_grid_claims_nothing_about_trades(full_run: RunResult) -> None:
    quiet = without_violations(full_run)
    idle = dataclasses.replace(quiet, slots=quiet.slots[1:])
    assert plain(grid_sentence(idle)) == f"The highest loading was 18.9 %, at {LINE}."


def test_no_power_flow_at_all(full_run: RunResult) -> None:
    slots = tuple(dataclasses.replace(slot, grid=UNSOLVED) for slot in full_run.slots)
    dark = dataclasses.replace(full_run, slots=slots)
    page = parse_report(dark)
    assert "found no solution in any slot" in words(page, "grid")
    assert "solved in 0 of 2 slots" in words(page, "grid")
    assert {"voltage", "loading"}.isdisjoint(figures_of(page))


def test_voltages_and_loadings_are_drawn_with_their_limits(full_run: RunResult) -> None:
    figures = figures_of(parse_report(full_run))
    assert trace(figures["voltage"], "Lowest voltage")["y"] == [0.9876, 0.9876, None, None]
    assert trace(figures["voltage"], "Highest voltage")["y"] == [1.0123, 1.0123, None, None]
    assert [shape["y0"] for shape in figures["voltage"]["layout"]["shapes"]] == [0.9, 1.1]
    low, high = figures["voltage"]["layout"]["yaxis"]["range"]
    assert low < 0.9
    assert high > 1.1
    assert trace(figures["loading"], "Highest loading")["y"] == [104.25, 104.25, None, None]
    assert trace(figures["loading"], "Curtailed")["y"] == [0.12, 0]
    assert figures["loading"]["layout"]["yaxis"]["range"][1] > 104.25


def test_the_loading_plot_has_one_panel_without_curtailment(full_run: RunResult) -> None:
    figure = figures_of(parse_report(without_violations(full_run)))["loading"]
    assert [series["name"] for series in figure["data"]] == ["Highest loading"]
    assert "yaxis2" not in figure["layout"]


def test_grid_section_lists_elements_trades_and_unsupported_parts(full_run: RunResult) -> None:
    unsolved = parse_report(full_run)
    assert "104.2" not in [cell.text[:5] for cell in unsolved.all("td")]
    page = parse_report(drop_unsolved(full_run))
    text = words(page, "grid")
    cells = [cell.text for cell in page.all("td")]
    branches = cells.index(LINE)
    assert plain(cells[branches + 1]) == "104.2 %"
    assert cells[branches + 2] == "cable"
    assert cells.index("bus-9") < cells.index("bus-1")
    assert "unrated" not in cells
    assert "dead" not in cells
    assert cells[(row := cells.index("2016-06-09 00:00")) : row + 6] == [
        "2016-06-09 00:00",
        "ann",
        "ben",
        "0.500",
        "0.120",
        LINE,
    ]
    assert f"{LINE} is loaded to 104.2 %, above 100.0 %" in text
    assert "no solution: the grid cannot carry the load near bus-9" in words(unsolved, "grid")
    assert "curtailed by the same share" in text
    assert "3 <meters> of the file" in text
    assert "island of bus dead" in text
    assert "solved in 1 of 2 slots" in words(unsolved, "grid")
    assert "Lossesn/a" in words(unsolved, "grid")
    assert "Losses0.012 kWh" in text
    assert "Net import0.400 kWh from the external grid" in text


def test_curtailed_contracts_count_as_traded_only_in_the_json(full_run):
    report = market_report(full_run)
    assert "19.0 %" in plain(report.headline())  # 500 Wh less 120, of 2,000
    assert "19.0 %" in plain(report.facts()["Traded"])
    assert trace(figures_of(parse_report(full_run))["energy"], "Traded")["y"][0] == 0.38
    assert run_json(full_run, None)["traded_wh"] == 500


def test_rule_of_curtailment_is_the_scenarios(full_run: RunResult) -> None:
    network = full_run.scenario.network
    assert network is not None
    last = dataclasses.replace(network, rule=CurtailmentRule.LAST_IN_FIRST_OUT)
    run = dataclasses.replace(
        full_run, scenario=dataclasses.replace(full_run.scenario, network=last)
    )
    assert "the latest trade over the bottleneck is curtailed first" in words(
        parse_report(run), "grid"
    )


def test_each_table_and_figure_can_be_saved(full_run: RunResult) -> None:
    page = parse_report(full_run)
    files = embedded_files(page, full_run.scenario.name)
    assert set(files) == {
        *("-prices.csv", "-order-book.csv", "-energy.csv", "-bills.csv"),
        *("-voltage.csv", "-loading.csv", "-cuts.csv", "-violations.csv"),
        *("-storage.csv", "-homes.csv", "-credit-notes.csv"),
    }
    assert files["-voltage.csv"].splitlines() == [
        "start_utc,start_local,vm_min_pu,vm_min_bus,vm_max_pu,vm_max_bus",
        "2016-06-08T22:00:00Z,2016-06-09T00:00:00+02:00,0.9876,bus-9,1.0123,bus-1",
        "2016-06-08T22:15:00Z,2016-06-09T00:15:00+02:00,,,,",
    ]
    assert f"local.{START_S}.0,ann,ben,500,120," in files["-cuts.csv"]
    for name in ("voltage", "loading", "storage"):
        for kind in ("png", "svg"):
            assert page.all("button", **{"data-save": kind, "data-plot": name})


def test_households_show_used_assets_and_shortfalls(full_run: RunResult) -> None:
    page = parse_report(full_run)
    text = words(page, "homes")
    assert "2 members can store energy" in text
    headings = [heading.text for heading in page.all("th")]
    assert "Into batterykWh" in headings
    assert "Flexible loadskWh" not in headings
    cells = [cell.text for cell in page.all("td")]
    row = cells.index("optimised")
    assert cells[row - 1 : row + 9] == [
        *("ann", "optimised", "0", "5.00", "4.50", "0.41", "1.20", "7.00", "0.03", "2")
    ]
    due = cells.index("car & co")
    assert cells[due - 1 : due + 3] == ["ben", "car & co", "2016-06-09 00:15", "0.250"]
    assert trace(figures_of(page)["storage"], "Into batteries")["y"] == [0.3, 0]
    assert trace(figures_of(page)["storage"], "Out of batteries")["y"] == [0, -0.1]


def test_homes_without_shortfalls_say_so(full_run: RunResult) -> None:
    idle = tuple(dataclasses.replace(slot, stored_wh=0) for slot in full_run.slots)
    run = dataclasses.replace(full_run, homes=full_run.homes[:1], slots=idle)
    page = parse_report(run)
    assert "There were no shortfalls." in words(page, "homes")
    assert "storage" not in figures_of(page)


def test_a_cold_house_is_not_reported_as_free_of_shortfalls(full_run: RunResult) -> None:
    cold = dataclasses.replace(full_run.homes[0], cold_mkh=170_000)
    text = words(parse_report(dataclasses.replace(full_run, homes=(cold,))), "homes")
    assert "170.0" in text
    assert "no shortfalls" not in text


@pytest.mark.parametrize(
    ("skill", "ending"),
    [
        (0.125, "12.5 % less than that of the naive forecast (the same slot of an earlier day)."),
        (-0.2, "20.0 % more than that of the naive forecast (the same slot of an earlier day)."),
        (0.0, "(the same slot of an earlier day)."),
        (NAN, "the naive forecast (the same slot of an earlier day) would have had no error."),
    ],
)
def test_forecast_in_one_line(full_run: RunResult, skill: float, ending: str) -> None:
    errors = dataclasses.replace(full_run.forecast, skill=skill)
    text = plain(forecast_sentence(dataclasses.replace(full_run, forecast=errors)))
    assert text.startswith("The mean absolute error of a member's forecast for one slot was 84 Wh")
    assert text.endswith(ending)


def test_the_naive_forecast_is_not_compared_with_itself(full_run: RunResult) -> None:
    errors = dataclasses.replace(full_run.forecast, naive_mae_wh=full_run.forecast.mae_wh, skill=0)
    assert "naive" not in forecast_sentence(dataclasses.replace(full_run, forecast=errors))


def test_learned_forecast_is_not_called_naive(full_run: RunResult) -> None:
    scenario = dataclasses.replace(full_run.scenario, forecasting=Forecasting.LEARNED)
    errors = dataclasses.replace(full_run.forecast, skill=0.0)
    run = dataclasses.replace(full_run, scenario=scenario, forecast=errors)
    assert "that this run used" not in forecast_sentence(run)
    assert "boosted trees" in words(parse_report(run), "forecasts")


def test_forecast_numbers(full_run: RunResult) -> None:
    text = words(parse_report(full_run), "forecasts")
    for fact in ("84.0 Wh", "96.0 Wh", "+12.5 %", "120.5 Wh", "\N{MINUS SIGN}3.2 Wh", "75.0 %"):
        assert fact in text


def test_forecast_section_is_omitted_without_compared_values(full_run: RunResult) -> None:
    none = ForecastErrors(0, NAN, NAN, NAN, NAN, NAN, {}, {})
    run = dataclasses.replace(full_run, forecast=none)
    assert forecast_sentence(run) == ""
    assert not parse_report(run).all("section", id="forecasts")


def test_corrections_lead_from_the_old_total_to_the_new(full_run: RunResult) -> None:
    page = parse_report(full_run)
    cells = [cell.text for cell in page.all("td")]
    minus = "\N{MINUS SIGN}"
    row = cells.index("2016-06-09") + 3
    assert cells[row - 4 : row + 1] == [
        *("ben", "2016-06-09", f"{minus}0.1950", "+0.0150", f"{minus}0.1800")
    ]
    text = words(page, "corrections")
    assert "1 bill of 1 member was corrected after it was issued" in text
    assert "from the grid, reversed" in text
    assert "from the grid, corrected" in text
    assert "ben.meter/v2" in text


def test_bills_show_lost_deposits_only_where_one_was_lost(
    full_run: RunResult, trading_run: RunResult
) -> None:
    def headings(run: RunResult) -> list[str]:
        return [heading.text for heading in parse_report(run).all("button", type="button")]

    assert "Lost deposits" in headings(full_run)
    assert "Lost deposits" not in headings(trading_run)
    notes = words(parse_report(full_run), "bills")
    assert "The 0.120 kWh that the grid could not carry" in notes
    assert "Corrections are included" in notes
    assert "could not carry" not in words(parse_report(trading_run), "bills")


def test_spilled_pv_and_storage_are_reported(full_run: RunResult, trading_run: RunResult) -> None:
    text = words(parse_report(full_run), "energy")
    assert "Batteries absorbed 0.200 kWh more than they released." in text
    assert "0.040 kWh of generation were curtailed" in text
    assert "Batteries" not in words(parse_report(trading_run), "energy")


def test_bills_table_includes_corrections(full_run: RunResult, trading_run: RunResult) -> None:
    """The baseline is that of the last readings, so only the corrected bill compares with it."""
    assert "+0.0100" in [
        cell.text for cell in parse_report(full_run).all("td", **{"class": "better"})
    ]

    def row(run: RunResult) -> list[int]:
        cells = [cell for cell in parse_report(run).all("td") if "data-value" in cell.attributes]
        start = [cell.text for cell in cells].index("ben")
        return [int(cell.attributes["data-value"]) for cell in cells[start + 1 :][:8]]

    difference, total, baseline, fees, lost, *energies = row(full_run)
    assert energies == [500, 0, 250]
    assert (fees, lost) == (-10_000_000, -1_000_000)
    assert (total, baseline, difference) == (-180_000_000, -190_000_001, 10_000_001)
    assert row(trading_run)[6] == 300
