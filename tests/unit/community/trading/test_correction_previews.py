"""Previews of corrections name the amounts that follow besides those for energy."""

import pytest
from tests.support.trading_community import run
from tests.support.trading_invoices import JANUARY, TABLE, report, start, trade, write_day

from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.office import Office

TOPICS = ("certificates", "allowances", "damages")


def plan_notes(folder, path):
    findings = ImportReadings([path]).plan(Office.open(folder), JANUARY).findings
    return [str(finding) for finding in findings if finding.code == "further_corrections"]


@pytest.mark.parametrize(
    ("options", "topics"),
    [
        (("auction",), []),
        (("bilateral", "--certificates=granular", "--carbon=200", "--allowances=3"), list(TOPICS)),
    ],
)
def test_a_correction_of_an_invoiced_day_names_the_options_that_follow(tmp_path, options, topics):
    folder = start(tmp_path, *options)
    trade(folder, 30, 1)
    report(folder, 29)
    trade(folder, 32, 1)
    corrected = write_day(tmp_path, 29, sun=0.5)
    assert plan_notes(folder, corrected) == []
    accept = "--accept", "market_estimates", "--accept", "retail_without_vat"
    run("community", "close", folder, "2026-11", *accept)

    notes = plan_notes(folder, corrected)
    assert len(notes) == bool(topics)
    assert [topic for topic in TOPICS if topic in "".join(notes)] == topics
    (table := tmp_path / "left.csv").write_text(TABLE.replace("01.12.", "29.11.", 1), "utf-8")
    for command, path in (("import", corrected), ("members", table)):
        output = run("community", command, folder, path, "--dry-run", "--json")
        assert ("further_corrections" in output) == bool(topics)
    assert plan_notes(folder, write_day(tmp_path, 29)) == []
