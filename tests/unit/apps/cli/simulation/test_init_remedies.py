"""Energy that would count twice, short rows and JSON files in `init` and `community import`."""

import math
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from pathlib import Path

import pytest
from tests.support.community_folder import ADA, new_office
from tests.unit.apps.cli.small_run import call

from gridpact.simulation.scenario import load_profiles, load_scenario

STARTS = [datetime.fromisoformat("2025-06-01") + timedelta(hours=n) for n in range(4 * 24)]
LOAD = [200 + n * n * 37 % 401 for n in range(len(STARTS))]
OTHER = [150 + n * n * 53 % 311 for n in range(len(STARTS))]
SUN = [round(max(0, 3000 * math.sin((start.hour - 5.5) * math.pi / 13))) for start in STARTS]
SAMPLED_SUN = [wh + 60 * (-1) ** n if wh > 400 else wh for n, wh in enumerate(SUN)]
NET = [load - sun for load, sun in zip(LOAD, SUN, strict=True)]
Columns = Sequence[tuple[str, str, Sequence[int]]]


def write_files(folder: Path, columns: Columns, short_rows: Mapping[int, str] = {}) -> list[object]:
    """Write columns of meter, role and energy, and return the file with its profile's option."""
    rows = [",".join(map(str, row)) for row in zip(STARTS, *(c[2] for c in columns), strict=True)]
    rows = [short_rows.get(n, row) for n, row in enumerate(rows)]
    names = [f"c{n}" for n in range(len(columns))]
    (folder / "m.csv").write_text("\n".join([",".join(["time", *names]), *rows]))
    rules = ", ".join(
        f'{{ name = "{name}", meter = "{meter}", role = "{role}", unit = "wh" }}'
        for name, (meter, role, _) in zip(names, columns, strict=True)
    )
    profile = folder / "own.toml"
    profile.write_text(f'sender = "own"\ncolumns = [{rules}]\n[time]\ncolumns = ["time"]\n')
    return [folder / "m.csv", "--set", f"profile={profile}"]


@pytest.mark.parametrize(
    ("columns", "is_doubled"),
    [
        ([("a", "net", NET), ("a", "export", SUN)], True),
        ([("a", "import", LOAD), ("a", "import", LOAD), ("a", "export", SUN)], True),
        ([("a", "export", SUN), ("a", "export", SUN), ("a", "export", [2 * w for w in SUN])], True),
        ([("a", "generation", SUN), ("b", "generation", SAMPLED_SUN)], True),
        ([("a", "import", LOAD), ("b", "import", LOAD), ("c", "export", SUN)], True),
        ([("a", "import", LOAD), ("a", "import", OTHER), ("a", "export", SUN)], False),
        ([("a", "net", NET), ("a", "net", OTHER)], False),
        ([("a", "export", SUN)] * 3, False),
        ([("a", "export", SUN), ("b", "export", [w * 98 // 100 for w in SUN])], False),
        (
            [("a", "load", LOAD), ("b", "load", OTHER), *((m, "generation", SUN) for m in "ab")],
            False,
        ),
    ],
)
def test_energy_that_counts_twice_gets_a_remark(
    tmp_path: Path, columns: Columns, is_doubled: bool
) -> None:
    result = call("init", tmp_path / "s", "--json", "--from", *write_files(tmp_path, columns))
    assert any(line.startswith("!") for line in result.json["findings"]) == is_doubled


@pytest.mark.parametrize(("role", "is_doubled"), [("import", True), ("unused", False)])
def test_an_import_asks_about_a_net_column_beside_its_import(
    tmp_path: Path, role: str, is_doubled: bool
) -> None:
    files = write_files(tmp_path, [(ADA, "net", LOAD), (ADA, role, LOAD)])
    result = call("community", "import", new_office(tmp_path).folder, *files)
    assert (result.code, "energy_miscounted" in result.err) == (2 * is_doubled, is_doubled)


def test_a_short_row_becomes_a_gap_only_on_request(tmp_path: Path) -> None:
    columns = [("a", "import", LOAD), ("b", "import", OTHER)]
    files = write_files(tmp_path, columns, {50: f"{STARTS[50]},7"})
    command = ("init", tmp_path / "s", "--from", *files)
    rejected = call(*command)
    assert (rejected.code, "absurd=substitute" in rejected.err) == (2, True)
    result = call(*command, "--set", "absurd=substitute", "--set", "gaps=substitute")
    assert "line 52" in result.out, result.err
    load_wh = load_profiles(load_scenario(tmp_path / "s")).load_wh[0]
    assert list(load_wh) == [*LOAD[:50], LOAD[26], *LOAD[51:]]


def test_json_is_rejected_without_a_draft(tmp_path: Path) -> None:
    (tmp_path / "day.json").write_text('{"intervals": [{"end": "2025-06-01 00:15", "wh": 3}]}')
    result = call("init", tmp_path / "s", "--from", tmp_path)
    assert (result.code, "JSON" in result.err, (tmp_path / "s").exists()) == (2, True, False)


def test_omitted_days_are_joined_only_in_print(tmp_path: Path) -> None:
    empty_rows = {n: f"{STARTS[n]}," for n in range(24, len(STARTS))}
    files = write_files(tmp_path, [("a", "import", LOAD)], empty_rows)
    findings = call("init", tmp_path / "s", "--json", "--from", *files).json["findings"]
    assert sum("incomplete" in line for line in findings) == 3
    assert call("init", tmp_path / "t", "--from", *files).out.count("incomplete") == 1
