"""Each part of the scenario `five-papers` changes a number in its own section of the report."""

import json
import re
import tomllib
from importlib.resources import files
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.core.text.markup import Html, text_of
from gridpact.simulation.reports.erasure import file_names, write_without
from gridpact.simulation.reports.page.report import report_page
from gridpact.simulation.reports.page.seats import choose_colours, list_seat_losses

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

FILE = files("gridpact") / "data/scenarios/five-papers.toml"
PAPERS = Path(__file__).resolve().parents[2] / "examples/papers"
DEFAULTER, CHEAT = "home-1", "home-10"
"""Both have a seat on the first day, on which the seats go by name."""


def read_village(*, has_providers=False):
    """Return the scenario with fewer homes, days and slots, and with earlier misconduct."""
    scenario = tomllib.loads(FILE.read_text("utf-8")) | {"days": 3, "slot_length_s": 21_600}
    scenario["population"]["homes"] = 12
    scenario["misconduct"] = [
        {"members": [DEFAULTER], "does": "default"},
        {"members": [CHEAT], "does": "wrong_block", "to": scenario["first_day"]},
    ]
    if not has_providers:
        del scenario["carbon"]["providers"]
    return scenario


def render(scenario):
    run = gridpact.run(scenario)  # Its temporary ledger lasts as long as this object.
    return report_page(run.result)


def read_numbers(page, paper):
    """Return the numbers in the sentences on what a paper's part did in the run."""
    [words] = re.findall(rf'<section id="{paper}">.*?In this run(.*?)</p>', page, re.DOTALL)
    return re.findall(r"\d[\d.,]*\d|\d", text_of(Html(words)))


@pytest.fixture(scope="module")
def page():
    return render(read_village())


@pytest.fixture(scope="module")
def complete(tmp_path_factory):
    out = tmp_path_factory.mktemp("five") / "out"
    return gridpact.run(read_village(has_providers=True), out=out).result, out


SWITCHES = {
    "batteries": ("cesdt23", lambda s: s["population"].update(battery_percent=0)),
    "auction": ("wang24", lambda s: s["market"].update(mechanism="bilateral")),
    "bans": ("wang24", lambda s: s["consensus"].update(ban_days=0)),
    "default": ("xiong23", lambda s: s["misconduct"].pop(0)),
    "certificates": ("xiong23", lambda s: s.pop("certificates")),
    "carbon": ("sun23", lambda s: (s.pop("carbon"), s.pop("allowances"))),
    "anchors": ("sun23", lambda s: s.pop("anchoring")),
    "sdbft": ("aeps22", lambda s: s["consensus"].update(engine="pbft", profile="hardened")),
    "leader change": ("aeps22", lambda s: s["misconduct"].pop(1)),
}


@pytest.mark.parametrize("part", SWITCHES)
def test_switching_a_part_off_changes_a_number_in_its_section(page, part):
    paper, switch_off = SWITCHES[part]
    scenario = read_village()
    switch_off(scenario)
    assert read_numbers(render(scenario), paper) != read_numbers(page, paper)


def test_the_masks_change_only_their_own_section(page, complete):
    masked = report_page(complete[0])
    papers = ("cesdt23", "wang24", "sun23", "xiong23", "aeps22")
    assert [p for p in papers if read_numbers(masked, p) != read_numbers(page, p)] == ["sun23"]


def test_the_spot_check_gives_the_runs_carbon_and_blacklists_the_cheat(complete):
    check = json.loads((complete[1] / "run.json").read_bytes())["spot_check"]
    assert check["traced_t_per_h"] > 0
    assert check["outsourced_t_per_h"] == pytest.approx(check["traced_t_per_h"])
    assert [row["behaviour"] for row in check["providers"] if row["is_blacklisted"]] == ["zeros"]


def test_the_anchored_audit_passes(complete):
    result, out = complete
    done = call("ledger", "audit", out / "ledger", "--anchored", out / "parent", "--json")
    assert done.code == 0, done.err
    assert done.json["anchored_height"] == result.anchoring.blocks == result.ledger.height


def test_the_page_draws_each_chart_once_and_keeps_each_members_colour(complete):
    result, out = complete
    page = (out / "report.html").read_text("utf-8")
    plots = re.findall(r'<div id="plot-([\w-]+)"', page)
    figures = json.loads(re.findall(r'id="page-data">(.*?)</script>', page)[0])["figures"]
    assert sorted(plots) == sorted(figures)
    colours = {
        name: {
            (trace.get("line") or trace["marker"])["color"]
            for trace in figures[name]["data"]
            if trace.get("meta") == CHEAT
        }
        for name in ("scores", "member-carbon", "commits", "credit")
    }
    assert list(colours.values()) == 4 * [{choose_colours(result, result.consensus)[CHEAT]}]


def test_a_market_that_plans_the_batteries_keeps_their_section_and_its_own_charts():
    scenario = read_village() | {"days": 1}
    scenario["market"]["mechanism"] = "microgrid"
    page = render(scenario)
    plots = re.findall(r'<div id="plot-([\w-]+)"', page)
    assert len(plots) == len(set(plots))
    assert {"batteries", "positions", "storage"} <= set(plots)
    assert len(read_numbers(page, "cesdt23")) == 3


def test_only_the_failed_leader_loses_its_seat_through_a_ban(complete):
    result = complete[0]
    losses = list_seat_losses(result, result.consensus)
    assert [(row.election, row.member) for row in losses if "ban" in row.reason] == [(1, CHEAT)]


@pytest.mark.parametrize("member", [DEFAULTER, CHEAT])
def test_a_member_can_be_erased_from_the_story(complete, tmp_path, member):
    assert not file_names(complete[1] / "run.json", member)
    for name in ("report.html", "report.md"):
        path = (complete[1] / name).copy(tmp_path / name)
        assert write_without(path, member)
        assert not file_names(path, member)
    assert read_numbers((tmp_path / "report.html").read_text("utf-8"), "aeps22")


def test_a_papers_scenario_prints_a_short_summary_without_advice_or_corrections(tmp_path):
    done = call("run", PAPERS / "xiong23.toml", "--out", tmp_path / "out")
    assert done.code == 0, done.err
    assert len(done.out.splitlines()) <= 20
    assert len(set(re.findall(r"\b[0-9a-f]{64}\b", done.out))) == 1
    assert "version" not in done.err
    assert "Corrections" not in done.out + (tmp_path / "out/report.md").read_text().split("##")[0]
