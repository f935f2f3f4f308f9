"""`init` as a user calls it: a folder that runs as it is, or nothing at all."""

import os
import random
import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.apps.cli.simulation.init import example, fill
from gridpact.core.errors import StoreError
from gridpact.simulation.scenario import check_scenario, load_profiles, load_scenario

FILES = ["README.md", "homes.csv", "scenario.toml"]
SEED = 20240601
HOMES = (("ada", 350, 0), ("ben", 250, 4), ("cleo", 600, 6), ("dora", 200, 0), ("emil", 450, 3),
         ("fritz", 300, 0))  # fmt: skip
"""Name, usual load in W, kW on the roof."""


def example_homes(seed: int) -> str:
    """Where `homes.csv` of the template comes from; it describes nobody."""
    chance = random.Random(seed)
    header = ["start"]
    for name, _, roof_kw in HOMES:
        header += [f"load_{name}", *[f"pv_{name}"] * (roof_kw > 0)]
    lines = [",".join(header)]
    for day in range(10):
        sky = 250 + chance.randrange(700)
        for hour in range(24):
            row = [f"2024-06-{1 + day:02d} {hour:02d}:00"]
            sun = max(0, 225 - (2 * hour - 26) ** 2)
            for _, usual_w, roof_kw in HOMES:
                peak = 3 if hour in (7, 8) else 5 if 17 <= hour <= 21 else 1 if hour < 6 else 2
                load_wh = usual_w * peak * (60 + chance.randrange(80)) // 200
                row.append(f"{load_wh / 1000:.3f}")
                if roof_kw:
                    pv_wh = roof_kw * sun * sky * (90 + chance.randrange(21)) // 25_000
                    row.append(f"{pv_wh / 1000:.3f}")
            lines.append(",".join(row))
    return "\n".join([*lines, ""])


def test_the_folder_is_complete_and_runs_as_it_is(tmp_path: Path) -> None:
    folder = tmp_path / "deep" / "village"
    made = call("init", folder, "--json")
    assert made.code == 0, made.err
    assert made.json == {
        "folder": str(folder),
        "files": FILES,
        "scenario": str(folder / "scenario.toml"),
    }
    assert sorted(path.name for path in folder.iterdir()) == FILES
    assert [path.name for path in folder.parent.iterdir()] == ["village"]
    done = call("run", folder / "scenario.toml", "--out", tmp_path / "out", "--json")
    assert done.code == 0, done.err
    summary = done.json
    assert (summary["participants"], summary["slots"]) == (6, 24)
    assert summary["traded_wh"] > 0
    assert summary["money_residual_nano"] == summary["energy_residual_wh"] == 0


def test_it_says_what_to_do_next(tmp_path: Path) -> None:
    made = call("init", "village", cwd=tmp_path)
    assert made.out == (
        "village: README.md, homes.csv, scenario.toml\nnext: gridpact run village/scenario.toml\n"
    )
    assert "gridpact init village" in call("init", "--help").out


def test_the_current_folder_stays_the_same_folder(tmp_path: Path) -> None:
    before = tmp_path.stat().st_ino
    assert call("init", ".", cwd=tmp_path).code == 0
    assert tmp_path.stat().st_ino == before
    assert sorted(path.name for path in tmp_path.iterdir()) == FILES


@pytest.mark.parametrize("there", ["mine.txt", ".hidden"])
def test_a_folder_with_something_in_it_is_refused(tmp_path: Path, there: str) -> None:
    (tmp_path / there).write_text("precious")
    refused = call("init", tmp_path)
    assert refused.code == 2
    assert refused.err.startswith(f"error: {tmp_path}: is not empty; name a new folder")
    assert [path.name for path in tmp_path.iterdir()] == [there]


def test_a_file_is_refused(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("precious")
    (tmp_path / "nowhere").symlink_to(tmp_path / "gone")
    for name in ("file", "nowhere"):
        refused = call("init", tmp_path / name)
        assert refused.code == 2
        assert "is not a folder" in refused.err
    assert (tmp_path / "file").read_text() == "precious"
    assert call("init", tmp_path / "file" / "inside").code in (1, 2)


@pytest.mark.parametrize("exists", [True, False])
def test_a_disk_that_refuses_leaves_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, exists: bool
) -> None:
    folder = tmp_path / "village"
    if exists:
        folder.mkdir()
    rename = Path.rename

    def refuse(path: Path, target: Path) -> Path:
        if path.name == "scenario.toml" or path.name.endswith(".partial"):
            raise OSError(28, "No space left on device")
        return rename(path, target)

    monkeypatch.setattr(Path, "rename", refuse)
    with pytest.raises(StoreError, match="No space left on device; nothing was written"):
        fill(folder, example())
    assert list(tmp_path.iterdir()) == ([folder] if exists else [])
    assert not exists or list(folder.iterdir()) == []


def test_the_example_is_valid_for_all_its_days(tmp_path: Path) -> None:
    fill(tmp_path / "village", example())
    path = tmp_path / "village" / "scenario.toml"
    assert check_scenario(path).problems == ()
    path.write_text(path.read_text().replace("days = 1  ", "days = 3  "))
    profiles = load_profiles(load_scenario(path))
    assert profiles.load_wh.shape == (6, 240)
    assert profiles.remarks == ()


def test_the_example_data_are_made_up_and_reproducible(tmp_path: Path) -> None:
    fill(tmp_path / "village", example())
    assert (tmp_path / "village" / "homes.csv").read_text() == example_homes(SEED)
    assert "synthetic" in (tmp_path / "village" / "README.md").read_text()


def uncommented(path: Path, first: str) -> None:
    """Write the scenario with the rest of the file from a line on without comment signs."""
    before, line, after = path.read_text().partition(first)
    assert line
    path.write_text(before + "\n".join(
        row.removeprefix("# ") if re.match(r"# (\w+ = |\[)", row) else row
        for row in (line + after).splitlines()
    ))  # fmt: skip


def test_assets_in_comments_are_valid(tmp_path: Path) -> None:
    fill(tmp_path / "village", example())
    path = tmp_path / "village" / "scenario.toml"
    uncommented(path, "# What else fritz could own")
    assert check_scenario(path).problems == ()
    fritz = load_scenario(path).members[-1].home
    assert fritz is not None
    assert [len(fritz.deferrable), len(fritz.flexible), len(fritz.vehicles)] == [1, 1, 1]


def test_assets_are_those_of_the_roofs(tmp_path: Path) -> None:
    fill(tmp_path / "village", example())
    scenario = load_scenario(tmp_path / "village" / "scenario.toml")
    assert [member.participant_id for member in scenario.members if member.home] == [
        "ben",
        "cleo",
        "emil",
    ]


def test_keys_in_comments_are_keys(tmp_path: Path) -> None:
    """What the scenario suggests in comments is taken when the comment sign goes."""
    fill(tmp_path / "village", example())
    path = tmp_path / "village" / "scenario.toml"
    lines = path.read_text().splitlines()
    keys = ("# time_zone", "# label", "# delimiter", "# decimal", "# format", "# gaps",
            "# sealed_deposit_micro", "# [network]", "# reference", "# curtailment", "# vm_min_pu",
            "# vm_max_pu", "# loading_max_percent", "# power_factor_permille",
            "# own_battery", "# export_max_w", "# planning")  # fmt: skip
    assert all(any(line.startswith(key) for line in lines) for key in keys)
    path.write_text("\n".join(line.removeprefix("# ") if line.startswith(keys) else line
                              for line in lines))  # fmt: skip
    found = [problem.message for problem in check_scenario(path).problems]
    assert found
    assert not any("is not a known key" in message for message in found)


# Scenarios for files that people bring


def hourly(folder: Path, name: str, *, factor: int = 1, days: int = 3) -> Path:
    """A file of one home with a roof, written as a grid operator does."""
    rows = ["Zeitstempel;Verbrauch (kWh);Einspeisung (kWh)"]
    for hour in range(24 * days):
        used, given = 200 + 37 * hour % 500, max(0, 900 - 200 * abs(hour % 24 - 12))
        cells = [f"{factor * wh / 1000:.3f}".replace(".", ",") for wh in (used, given)]
        rows.append(f"{1 + hour // 24:02d}.06.2024 {hour % 24:02d}:00;{cells[0]};{cells[1]}")
    path = folder / name
    path.write_bytes("\r\n".join([*rows, ""]).encode("utf-16"))
    return path


def test_a_scenario_from_meter_files_runs(tmp_path: Path) -> None:
    meters = tmp_path / "meters"
    meters.mkdir()
    files = [hourly(meters, "Müller 2024.csv"), hourly(meters, "ben.csv", factor=2)]
    made = call("init", tmp_path / "street", "--from", *files)
    assert made.code == 0, made.err
    assert "ben.csv: detected format; 1 meter (import, export) in intervals of 60" in made.out
    assert "3 days, 2024-06-01 to 2024-06-03, in Europe/Berlin" in made.out
    assert "mueller: import " in made.out
    path = tmp_path / "street" / "scenario.toml"
    assert 'file = "../meters/*.csv"' in path.read_text()
    mueller, ben = load_scenario(path).members
    assert mueller.registers
    assert (mueller.label, ben.label) == ("Müller", "")
    assert ben.pv_column == "ben/export"
    assert "has retail = 0.32, feed_in = 0.08, network_fee = 0.05 EUR per kWh" in made.out
    assert f"enter yours under [tariff] in {path}" in made.out
    assert call("validate", path.parent).code == 0
    done = call("run", path.parent, "--days", 1, "--out", tmp_path / "out", "--verbose")
    assert done.code == 0, done.err
    said = " ".join(done.out.split())
    assert (
        "0.1750 EUR/kWh; the midpoint of the feed-in tariff, 0.08, and the retail tariff, " in said
    )
    assert "0.32 less 0.05 network fee" in said
    assert "0.05 EUR/kWh; the buyer pays it" in done.out


def test_files_that_are_no_meter_files_leave_only_drafts(tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_text("name,phone\nada,123\n")
    refused = call("init", tmp_path / "street", "--from", tmp_path / "list.csv")
    assert refused.code == 2
    assert "no column holds times" in refused.err
    assert "profiles." not in refused.err, "there is no scenario yet"
    (tmp_path / "days.csv").write_text("time,kwh\n45810,1\n45810.0416,1\n")
    both = call("init", tmp_path / "street", "--from", tmp_path / "list.csv", tmp_path / "days.csv")
    assert "list.csv: no column holds times" in both.err
    assert "days.csv: no column holds times" in both.err
    (tmp_path / "x.csv").write_text("time,kwh\n2024-06-01 00:00,1\n2024-06-01 01:00,1\n")
    short = call("init", tmp_path / "street", "--from", tmp_path / "x.csv")
    assert "cover no complete day in Europe/Berlin" in short.err
    assert "write --from before" in call("init", tmp_path / "street", "x.csv").err
    assert all(file.match("format*.toml") for file in (tmp_path / "street").iterdir())


def test_what_files_do_not_tell_is_set(tmp_path: Path) -> None:
    hours = [f"{day}/6/2024 {hour}:00,{hour}" for day in (5, 6, 7) for hour in range(24)]
    (tmp_path / "a.csv").write_text("\n".join(["time,load", *hours]))
    made = call("init", tmp_path / "a", "--from", tmp_path / "a.csv", "--set", "unit=wh")
    assert made.code == 0, made.err
    assert 'unit = "wh"' in (tmp_path / "a" / "format.toml").read_text()
    assert "write unit=wh" in call("init", tmp_path / "b", "--set", "unit", "--from", "x").err


def test_a_folder_stands_for_its_meter_files(tmp_path: Path) -> None:
    meters = tmp_path / "meters"
    meters.mkdir()
    hourly(meters, "ben.csv")
    hourly(meters, "cem.TXT", factor=2)
    (meters / "notes.pdf").write_bytes(b"%PDF")
    made = call("init", tmp_path / "street", "--from", meters)
    assert made.code == 0, made.err
    assert len(load_scenario(tmp_path / "street").members) == 2
    assert "Nobody feeds in" not in made.out
    (tmp_path / "empty").mkdir()
    refused = call("init", tmp_path / "other", "--from", tmp_path / "empty")
    assert refused.code == 2
    assert "has no meter files" in refused.err


def test_says_that_nobody_feeds_in_and_which_files_were_left_out(tmp_path: Path) -> None:
    hours = [f"2024-06-01 {hour:02d}:00,{1 + hour % 5}.5" for hour in range(24)]
    (tmp_path / "ada.csv").write_text("\n".join(["time,import kWh", *hours]))
    alone = call("init", tmp_path / "a", "--from", tmp_path / "ada.csv", "--json")
    assert alone.json["findings"][-1] == (
        "! Nobody feeds in, so there is nothing to share. Check that feed-in columns are labelled "
        "as such, for example 'export' or 'Einspeisung'"
    )
    hourly(tmp_path, "sun.txt")
    made = call("init", tmp_path / "b", "--from", tmp_path / "ada.csv")
    assert "no household with a plant is in the skipped files (sun.txt), and" in made.out


def test_an_ambiguous_file_is_settled_on_a_terminal_or_by_an_option(tmp_path: Path) -> None:
    rows = [f"2024-06-01 {hour:02d}:00,{max(0, 6 - abs(hour - 12))}.0" for hour in range(24)]
    roof = tmp_path / "a.csv"
    roof.write_text("\n".join(["time,kWh", *rows]))
    rejected = call("init", tmp_path / "script", "--from", roof)
    assert rejected.code == 2
    assert "(import 0.0 kWh, export 36.0 kWh): --set columns.kWh=export" in rejected.err
    chosen = call("init", tmp_path / "script", "--from", roof, "--set", "columns.kWh=export")
    assert "a: import 0.0 kWh, export 36.0 kWh" in chosen.out
    keyboard, terminal = os.openpty()
    os.write(keyboard, b"7\n2\n")
    command = [sys.executable, "-m", "gridpact", "init", tmp_path / "asked", "--from", roof]
    asked = subprocess.run(
        command, stdin=terminal, stderr=terminal, stdout=subprocess.PIPE, text=True, check=True
    )
    os.close(keyboard)
    os.close(terminal)
    assert "a: import 36.0 kWh, export 0.0 kWh" in asked.stdout
