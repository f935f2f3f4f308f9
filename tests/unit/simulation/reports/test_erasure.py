"""Erasure removes all of one participant's data from a run's files, and nobody else's."""

import polars as pl
import pytest

from gridpact.simulation.reports.erasure import file_names, write_without
from gridpact.simulation.reports.markdown import write_markdown

REPORT = """<style>main{display:grid}</style>
<table><tr><td><a href="members/ann.html">ann</a></td><td>7</td></tr>
<tr><td><a href="members/ben.html">ben</a></td><td>8</td></tr></table>
<details><summary><h2>Corrections</h2></summary>
<details><summary>Lines of ben, 2016-06-09</summary><p>1.25 kWh</p></details>
<table><tr><td>ben.meter/v1</td></tr><tr><td>ann.meter/v1</td></tr></table>
</details><pre>gridpact verify ben.proof</pre>"""


def test_bill_lines_and_meter_readings_are_erased(tmp_path):
    page = tmp_path / "report.html"
    page.write_text(REPORT)
    assert write_without(page, "ben")
    left = page.read_text()
    assert "ben" not in left
    assert "1.25 kWh" not in left
    assert "ann.meter/v1" in left
    assert "<h2>Corrections</h2>" in left
    assert "gridpact verify MEMBER.proof" in left


@pytest.mark.parametrize("participant", ["grid", "7"])
def test_a_page_with_an_ambiguous_id_is_not_rewritten(tmp_path, participant):
    page = tmp_path / "report.html"
    page.write_text(REPORT)
    assert not write_without(page, participant)
    assert page.read_text() == REPORT


def test_a_members_page_is_about_that_member_alone(tmp_path):
    page = tmp_path / "members" / "ann.html"
    page.parent.mkdir()
    page.write_text("<h1>ann</h1>7 kWh from the grid")
    assert file_names(page, "ann")
    assert not file_names(page, "grid")
    assert not file_names(page, "7")
    assert not write_without(page, "ann")


def test_only_the_column_of_participants_names_them_in_a_table(tmp_path):
    table = tmp_path / "bills.csv"
    table.write_text("billing_day,participant,lines\n2016-06-09,7,8\n2016-06-09,8,7\n")
    assert file_names(table, "7")
    assert write_without(table, "7")
    assert table.read_text() == "billing_day,participant,lines\n2016-06-09,8,7\n"
    assert not file_names(table, "7")


def test_rows_that_name_the_participant_in_any_column_are_erased(tmp_path):
    table = tmp_path / "trades.parquet"
    trades = {"seller": ["ann", "ben", "cem"], "buyer": ["cem", "ann", None]}
    pl.DataFrame(trades).write_parquet(table)
    assert write_without(table, "ann")
    assert pl.read_parquet(table).rows() == [("cem", None)]


def test_a_short_report_keeps_the_rows_of_others(trading_run, tmp_path):
    report = tmp_path / "report.md"
    write_markdown(trading_run, report)
    assert write_without(report, "ann")
    left = report.read_text()
    assert "ann" not in left
    assert "\n| ben |" in left
    assert "--bill MEMBER -o MEMBER.proof" in left


def test_a_plot_that_names_the_participant_is_erased_with_its_data(tmp_path):
    page = tmp_path / "report.html"
    page.write_text(
        '<figure><div id="plot-homes"></div></figure><figure><div id="plot-prices"></div></figure>'
        '<script type="application/json" id="page-data">'
        '{"figures":{"homes":{"name":"ben"},"prices":{"name":"ann"}}}</script>'
    )
    assert write_without(page, "ben")
    left = page.read_text()
    assert "plot-homes" not in left
    assert "plot-prices" in left
    assert '{"figures":{"prices":{"name":"ann"}}}' in left
