"""With `--json`, the office's commands print one object on stdout and their messages on stderr."""

import json
from pathlib import Path

from tests.support.community_folder import ADA, BEN, SUN
from tests.unit.community.books.conftest import MEMBERS


def test_members_and_import(community, tmp_path):
    table, readings = tmp_path / "members.csv", tmp_path / "day.csv"
    table.write_text(MEMBERS.replace("Weg 1", "Weg 9"), "utf-8")
    report = community.json("members", table, "--dry-run")
    assert (report["dry_run"], report["joined"]) == (True, [])
    assert [text.startswith("Ada Moser") for text in report["changed"]] == [True]
    rows = [f"2025-01-01 {hour:02}:00;1;2;4" for hour in range(24)]
    readings.write_text("\n".join([f"Zeit;{ADA} kWh;{BEN} kWh;{SUN} kWh", *rows]))
    report = community.json("import", readings)
    assert report["days"] == report["settled"] == ["2025-01-01"]
    assert (report["consumption_wh"], report["feed_in_wh"]) == (72_000, 96_000)


def test_cancel_close_and_invoices(community):
    outcome = community.call("cancel", "2025-0005", "--json")
    assert "2025-0011" in outcome.err
    report = json.loads(outcome.out)
    assert [row["total_cents"] for row in report["invoices"]] == [10834, -10834]
    assert Path(report["file"]).is_file()
    report = community.json("close", "2024-12", "--accept", "unusual_total")
    assert report["new"] == ["2025-0012"]
    assert len(report["files"]) == len(report["invoices"]) == 6
    report = community.json("invoices")
    assert sum(row["open_cents"] for row in report["invoices"]) == 6994


def test_backup(community, tmp_path):
    report = community.json("backup", tmp_path / "backups")
    assert (Path(report["backup"]) / "office.sqlite").is_file()
    assert report["removed"] == []


def test_a_failed_command_prints_no_object(community):
    outcome = community.call("cancel", "2025-0099", "--json")
    assert (outcome.code, outcome.out) == (2, "")
