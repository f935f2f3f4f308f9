"""`run` and `validate` as a user calls them: results, refusals, nothing half-done."""

import json
import shlex
from pathlib import Path

import polars as pl
import pytest
from tests.unit.apps.cli.small_run import SCENARIO, Run, call, write_scenario

from gridpact.core.output_files import FILE_LIST

KEYS = {
    *("scenario", "market", "engine", "days", "slots", "participants", "orders", "trades"),
    *("traded_wh", "seller_gain_pct", "buyer_saving_pct", "energy_residual_wh"),
    *("money_residual_nano", "certificates", "carbon", "market_state_root", "ledger"),
    *("timings_s", "receipts", "bytes", "report"),
    *("grid", "homes", "forecast", "credit_notes", "sources", "remarks", "version", "seed"),
    *("anchoring", "spot_check"),
}


def test_summary_has_the_keys_that_other_tools_rely_on(finished_run: Run) -> None:
    summary = finished_run.summary
    assert set(summary) >= KEYS
    assert set(summary["ledger"]) >= {"path", "height", "transactions", "state_root"}
    assert (summary["slots"], summary["participants"], summary["days"]) == (24, 4, 1)
    assert summary["trades"] > 0
    assert summary["traded_wh"] > 0


def test_residuals_are_zero(finished_run: Run) -> None:
    assert finished_run.summary["energy_residual_wh"] == 0
    assert finished_run.summary["money_residual_nano"] == 0


def test_the_folder_is_complete_and_describes_itself(finished_run: Run) -> None:
    names = {path.name for path in finished_run.folder.iterdir()}
    assert names == {
        *("ledger", "tables", "report.html", "report.md", "bills.csv", "slots.csv", "run.json"),
        *("members", "bills.xlsx", FILE_LIST),
    }
    assert json.loads((finished_run.folder / "run.json").read_text()) == finished_run.summary
    assert Path(finished_run.summary["report"]).is_file()


def test_same_scenario_and_seed_give_the_same_roots(finished_run: Run, tmp_path: Path) -> None:
    again = call("run", finished_run.scenario, "--out", tmp_path / "again", "--json").json
    for key in ("market_state_root", "receipts", "traded_wh", "seller_gain_pct"):
        assert again[key] == finished_run.summary[key]
    assert again["ledger"]["state_root"] == finished_run.summary["ledger"]["state_root"]


def test_another_seed_gives_another_root(finished_run: Run, tmp_path: Path) -> None:
    other = call("run", finished_run.scenario, "--seed", 8, "--out", tmp_path / "o", "--json").json
    assert other["market_state_root"] != finished_run.summary["market_state_root"]


def test_all_problems_come_at_once_and_nothing_is_written(tmp_path: Path) -> None:
    broken = (
        SCENARIO.replace('"EUR"', '"euro"')
        .replace("300_000", "90_000")
        .replace('unit = "wh"', 'unit = "wh"\nspeling = 1')
    )
    scenario = write_scenario(tmp_path, broken)
    before = sorted(tmp_path.rglob("*"))
    done = call("run", scenario, "--out", tmp_path / "out", "--days", 0, "--engine", "paxos")
    assert done.code == 2
    for word in ("currency", "retail", "speling", "--days", "--engine"):
        assert word in done.err
    assert done.out == ""
    assert sorted(tmp_path.rglob("*")) == before


@pytest.mark.parametrize(
    ("damage", "found"),
    [
        (("2024-03-02 05:00", "2024-03-02 06:00"), "homes.csv"),
        (("2024-03-04 11:00,", "2024-03-04 11:00,-"), "homes.csv"),
        (("2024-03-05 03:00,", "2024-03-05 03:00,nan"), "homes.csv"),
    ],
)
def test_validate_names_the_line(tmp_path: Path, damage: tuple[str, str], found: str) -> None:
    scenario = write_scenario(tmp_path)
    data = tmp_path / "homes.csv"
    text = data.read_text()
    line = text[: text.index(damage[0])].count("\n") + 1
    data.write_text(text.replace(*damage))
    done = call("validate", scenario, "--json")
    assert done.code == 2
    problems = done.json["problems"]
    assert any(f"{found}:{line}" in problem["where"] for problem in problems)


def test_validate_says_that_all_is_well(finished_run: Run) -> None:
    report = call("validate", finished_run.scenario, "--json").json
    assert report == {"ok": True, "problems": [], "remarks": []}


def test_validate_says_what_is_mended_before_anything_runs(tmp_path: Path) -> None:
    mending = SCENARIO.replace('unit = "wh"', 'unit = "wh"\ngaps = "substitute"')
    scenario = write_scenario(tmp_path, mending)
    data = tmp_path / "homes.csv"
    lines = data.read_text().splitlines(keepends=True)
    data.write_text("".join([*lines[:200], *lines[201:]]))
    said = ["homes.csv: 1 reading is missing", "4 of 288 readings stand in for missing ones"]
    done = call("validate", scenario)
    assert done.out.splitlines() == [f"! {warning}" for warning in said] + [
        f"{scenario}: no problems"
    ]
    assert call("validate", scenario, "--json").json["remarks"] == said


def test_an_earlier_run_is_replaced_only_when_asked(finished_run: Run, tmp_path: Path) -> None:
    out = tmp_path / "out"
    assert call("run", finished_run.scenario, "--out", out).code == 0
    first = (out / "run.json").read_bytes()
    refused = call("run", finished_run.scenario, "--out", out)
    assert refused.code == 2
    assert "--replace" in refused.err
    assert (out / "run.json").read_bytes() == first
    before = set(out.rglob("*"))
    assert call("ledger", "audit", out).code == 0  # Reading a ledger does not change it.
    assert call("run", finished_run.scenario, "--out", out, "--seed", 9, "--replace").code == 0
    assert set(out.rglob("*")) == before
    assert (
        json.loads((out / "run.json").read_text())["market_state_root"]
        != (finished_run.summary["market_state_root"])
    )
    assert [path.name for path in tmp_path.iterdir()] == ["out"]


def test_replacing_a_run_keeps_the_users_files(finished_run: Run, tmp_path: Path) -> None:
    out, link = tmp_path / "out", tmp_path / "link"
    assert call("run", finished_run.scenario, "--out", out).code == 0
    kept = ("notes.txt", "tables/mine.parquet", "network/lines.csv", "sweep/1/run.json")
    kept += ("members/notes.html", "network/validator-notes/todo.txt")
    for name in (*kept, "bills.csv", "ledger/notes.txt"):
        (out / name).parent.mkdir(parents=True, exist_ok=True)
        (out / name).write_text(name)
    link.symlink_to(out)
    assert call("run", finished_run.scenario, "--out", link, "--seed", 9, "--replace").code == 0
    assert tuple((out / name).read_text() for name in kept) == kept
    assert (out / "bills-2.csv").read_text() == "bills.csv"
    assert (out / "kept/ledger/notes.txt").exists()
    for ledger in ("ledger", "kept/ledger"):
        assert call("ledger", "audit", out / ledger).code == 0
    assert sorted(tmp_path.iterdir()) == [link, out]
    assert link.is_symlink()


@pytest.mark.parametrize("has_list", [True, False])
def test_replacing_a_run_removes_former_members_pages(finished_run, tmp_path, has_list) -> None:
    out = tmp_path / "out"
    assert call("run", "--engine", "memory", "--out", out).code == 0
    (out / "members/notes.html").write_text("mine")
    pages = len(list((out / "members").iterdir())) - 1
    if not has_list:
        (out / FILE_LIST).unlink()  # as in the runs of earlier releases
    assert call("run", finished_run.scenario, "--out", out, "--replace").code == 0
    members = pl.read_parquet(out / "tables/members.parquet")["participant"]
    assert {path.stem for path in (out / "members").iterdir()} == {*members, "notes"}
    assert len(list(out.glob("kept/members/*"))) == (0 if has_list else pages)


@pytest.mark.parametrize("content", ['{"scenario": "mine"}', "[]", "no JSON"])
def test_another_file_named_like_the_summary_marks_no_run(finished_run, tmp_path, content) -> None:
    (tmp_path / "run.json").write_text(content)
    assert call("run", finished_run.scenario, "--out", tmp_path, "--replace").code == 2
    assert (tmp_path / "run.json").read_text() == content


def test_the_working_directory_can_be_the_output(finished_run, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert call("run", finished_run.scenario, "--out", ".").code == 0
    assert Path("run.json").exists()


def test_a_folder_that_is_no_run_is_never_replaced(finished_run: Run, tmp_path: Path) -> None:
    (tmp_path / "mine.txt").write_text("precious")
    refused = call("run", finished_run.scenario, "--out", tmp_path, "--replace")
    assert refused.code == 2
    assert (tmp_path / "mine.txt").read_text() == "precious"
    assert [path.name for path in tmp_path.iterdir()] == ["mine.txt"]


def test_without_out_each_run_gets_a_folder_of_its_own(finished_run: Run, tmp_path: Path) -> None:
    for number in (1, 2):
        done = call("run", finished_run.scenario, "--json", cwd=tmp_path)
        assert Path(done.json["ledger"]["path"]) == Path("out") / f"small-{number}" / "ledger"
        assert (tmp_path / "out" / f"small-{number}" / "report.html").is_file()


def test_a_file_in_the_way_is_named(finished_run: Run, tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    done = call("run", finished_run.scenario, "--out", tmp_path / "file" / "out")
    assert done.code in (1, 2)
    assert "file" in done.err
    assert "Traceback" not in done.err


@pytest.mark.parametrize("words", [("run", "--verbose"), ("--verbose", "run")])
def test_the_full_summary_names_the_next_commands(finished_run: Run, tmp_path: Path, words) -> None:
    done = call(*words, finished_run.scenario, "--out", "out", cwd=tmp_path)
    assert done.code == 0
    for word in (
        "gridpact ledger audit",
        "gridpact ledger prove",
        "gridpact verify",
        "report.html",
    ):
        assert word in done.out


def test_a_long_run_names_the_sweep_with_the_same_trades(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("gridpact.apps.cli.simulation.run.LONG_RUN", 4 * 24)
    path = write_scenario(tmp_path)
    options = ("--engine", "memory", "--seed", 3, "--market", "uniform", "--days", 1)
    done = call("run", path, *options, "--out", "run", cwd=tmp_path)
    words = shlex.split(done.err.splitlines()[-1])
    assert call(*words[words.index("sweep") :], "--jobs", 1, cwd=tmp_path).code == 0
    summary = json.loads((tmp_path / "run" / "run.json").read_bytes())
    (row,) = pl.read_parquet(tmp_path / "out" / "sweep" / "runs.parquet").to_dicts()
    assert row["traded_wh"] == summary["traded_wh"] > 0
    assert (row["seed"], row["days"], row["market"]) == (3, 1, "uniform")


@pytest.mark.parametrize(("least", "market"), [(4 * 24 + 1, "auction"), (1, "sharing")])
def test_no_sweep_is_named_if_it_saves_little(tmp_path: Path, monkeypatch, least, market) -> None:
    monkeypatch.setattr("gridpact.apps.cli.simulation.run.LONG_RUN", least)
    options = ("--engine", "memory", "--market", market)
    done = call("run", write_scenario(tmp_path), *options, "--out", "run", cwd=tmp_path)
    assert done.code == 0
    assert "--vary" not in done.err
