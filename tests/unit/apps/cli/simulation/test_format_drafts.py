"""The draft of a format profile: one edit of it must lead to the right reading."""

import shlex
import tomllib
from datetime import UTC, datetime, timedelta
from itertools import accumulate
from pathlib import Path

import pytest
import xlsxwriter
from tests.unit.apps.cli.small_run import call

from gridpact.simulation.scenario import load_profiles, load_scenario

HOUR = timedelta(hours=1)
STARTS = [datetime(2023, 6, 5, tzinfo=UTC) + n * HOUR for n in range(48)]
ADA = [200 + 4 * (n * n * 37 % 101) for n in range(48)]
BEN = [300 + 4 * (n * n * 53 % 97) for n in range(48)]
HOMES = {"ada": ADA, "ben": BEN}
"""Each home's energy by the hour in Wh, which is also its power in W."""
ROWS = list(zip(STARTS, ADA, BEN, strict=True))
LONG = [(home, t, wh) for home in HOMES for t, wh in zip(STARTS, HOMES[home], strict=True)]
LOAD = {'role = "?"': 'role = "load"'}
WH = {**LOAD, 'unit = "?"': 'unit = "wh"'}
WATTS = {**LOAD, 'unit = "?"': 'unit = "w"'}
START = {'label = "?"': 'label = "start"'}
HOURLY = {'first = "?"': 'first = "2023-06-05 00:00"', 'minutes = "?"': "minutes = 60"}


def per_home(header, format_row, minutes=60):
    """Return a file for each home, with a row for each interval of this length."""
    steps = [timedelta(minutes=n) for n in range(0, 60, minutes)]
    return {
        f"{home}.csv": [
            *([header.format(home=home)] if header else []),
            *(format_row(t + step, wh) for h, t, wh in LONG if h == home for step in steps),
        ]
        for home in HOMES
    }


def join(*cells):
    return ",".join(map(str, cells))


LAYOUTS = {
    "no times": ({"h.csv": ["ada,ben", *(join(a, b) for _, a, b in ROWS)]}, WH | HOURLY),
    "no header, decimal commas": (
        {"h.csv": [f"{a / 1000};{b / 1000}".replace(".", ",") for _, a, b in ROWS]},
        {**LOAD, 'unit = "?"': 'unit = "kwh"', **HOURLY},
    ),
    "times without a header": (
        {"h.csv": [join(*row) for row in ROWS]},
        {'meter = "?"': 'meter = "*"', **WH},
    ),
    "one column with decimal commas": (
        per_home("", lambda _, wh: f"{wh},0"),
        {"# delimiter": "delimiter", 'meter = "?"': 'meter = ""', **WH, **HOURLY},
    ),
    "aligned by spaces": (
        per_home("", lambda t, w: f" {t.timestamp():.0f} {w:6}", 30),
        WATTS | START,
    ),
    "milliseconds": (per_home("ts,p", lambda t, w: f"{t.timestamp():.0f}000,{w}", 5), WATTS),
    "irregular": (
        per_home("ts,p", lambda t, w: f"{t + timedelta(seconds=t.minute % 7)},{w}", 5),
        WATTS | START,
    ),
    "other appliances": (
        per_home("when,mains,{home} fridge", lambda t, w: join(t, w, 70), 15),
        {'fridge", role = "?"': 'fridge", role = "unused"', **WATTS},
    ),
    "a file for each day": (
        {
            f"{home}_2023-06-0{5 + day}.csv": ["p", *map(str, energy[24 * day :][:24])]
            for home, energy in HOMES.items()
            for day in range(2)
        },
        {'first = "?"': 'first = "* 00:00"', 'minutes = "?"': "minutes = 60", **WH},
    ),
    "long without times": (
        {"h.csv": ["building,load", *(join(home, wh) for home, _, wh in LONG)]},
        WH | HOURLY,
    ),
    "long without a header": (
        {"h.txt": [f"{1001 + (h == 'ben')} {t:%Y-%m-%d %H:%M} {wh}" for h, t, wh in LONG]},
        WH | START,
    ),
    "long with channels": (
        {
            "h.csv": [
                "ts,hh,channel,val",
                *(join(t, h, *cells) for h, t, wh in LONG for cells in (("E1", wh), ("Q1", 9))),
            ]
        },
        {
            '{ name = "val", role = "?"': '{ name = "val", role = "unused", '
            'where = { "channel" = "Q1" } },\n{ name = "val", role = "?"',
            '# column = "NAME"': 'column = "hh"',
            **WH,
            **START,
        },
    ),
    "parts of the time": (
        {
            "h.csv": [
                "Year,Month,Day,Hour,ada,ben",
                *(join(t.year, t.month, t.day, t.hour + 1, a, b) for t, a, b in ROWS),
            ]
        },
        {'label = "?"': 'label = "end"', **WH},
    ),
    "a row for each day": (
        {
            "h.csv": [
                join("id", "day", *(f"hh_{n}" for n in range(24))),
                *(
                    join(home, f"2023-06-0{5 + day}", *energy[24 * day :][:24])
                    for home, energy in HOMES.items()
                    for day in range(2)
                ),
            ]
        },
        {'kind = "?"': 'kind = "across"', **WH},
    ),
    "a column for each day": (
        {
            f"{home}.csv": [
                "Hour,2023-06-05 (Wh),2023-06-06 (Wh),Total",
                *(join(hour, *wh[hour::24], sum(wh[hour::24])) for hour in range(24)),
                join("Total", sum(wh[:24]), sum(wh[24:]), sum(wh)),
            ]
            for home, wh in HOMES.items()
        },
        LOAD | START,
    ),
    "a row for each home": (
        {"h.csv": [join("home", *STARTS), join("ada", *ADA), join("ben", *BEN)]},
        WH | HOURLY,
    ),
    "rows above and below the header": (
        {
            "h.csv": [
                "Study,,",
                "2023-06-05,3,2",
                "id,A,B",
                "area,70,120",
                *(join(*r) for r in ROWS),
            ]
        },
        {
            "# header_row = 1": "header_row = 3",
            "# first_row = 3": "first_row = 5",
            '["Study"]': '["id"]',
            'name = "NAME"': 'name = "*", meter = "*"',
            **WH,
            **START,
        },
    ),
    "registers without times": (
        {
            "h.csv": [
                "ada,ben",
                *map(join, accumulate(ADA, initial=9000), accumulate(BEN, initial=70), strict=True),
            ]
        },
        {'unit = "?"': 'unit = "wh", values = "total"', **LOAD, **HOURLY},
    ),
}


def write_files(folder: Path, files: dict[str, list[str]]) -> None:
    (folder / "data").mkdir()
    for name, lines in files.items():
        (folder / "data" / name).write_text("\n".join([*lines, ""]), encoding="utf-8")


def init(folder: Path, *options: str, sources=("data",)):
    return call("init", "street", "--from", *sources, "--time-zone", "UTC", *options, cwd=folder)


def edit_and_follow(folder: Path, edits: dict[str, str], sources=("data",)):
    """Run `init`, edit its draft, and run the command that it printed."""
    first = init(folder, sources=sources)
    assert first.code == 2, first.out
    draft = folder / "street" / "format.toml"
    text = "# checked\n" + draft.read_text(encoding="utf-8")
    for old, new in edits.items():
        text = text.replace(old, new)
    draft.write_text(text, encoding="utf-8")
    result = call(*shlex.split(first.err.splitlines()[-1])[1:], cwd=folder)
    assert draft.read_text(encoding="utf-8") == text
    return result


def read_hourly_wh(folder: Path) -> list[list[int]]:
    load_wh = load_profiles(load_scenario(folder / "street")).load_wh
    return load_wh.reshape(len(load_wh), len(STARTS), -1).sum(axis=2).tolist()


@pytest.mark.parametrize("layout", LAYOUTS)
def test_one_edit_of_the_draft_gives_the_right_reading(tmp_path: Path, layout: str) -> None:
    files, edits = LAYOUTS[layout]
    write_files(tmp_path, files)
    result = edit_and_follow(tmp_path, edits)
    assert result.code == 0, result.err + (tmp_path / "street" / "format.toml").read_text()
    assert read_hourly_wh(tmp_path) == [ADA, BEN]


def test_one_draft_states_the_role_of_each_file(tmp_path: Path) -> None:
    series = {"consumed": ADA, "generation": BEN, "battery": ADA[::-1]}
    files = {
        f"pv-{name}.csv": [
            "time,kWh.mean",
            *map(join, STARTS, [n / 1000 for n in wh], strict=True),
        ]
        for name, wh in series.items()
    }
    files["pv-battery.csv"][5] = join(STARTS[4], "fault")
    write_files(tmp_path, files)
    edits = {'role = "?"': 'role = "unused"', 'meter = "?"': 'meter = "home"', **START}
    result = edit_and_follow(tmp_path, edits)
    assert result.code == 0, result.err + (tmp_path / "street" / "format.toml").read_text()
    profiles = load_profiles(load_scenario(tmp_path / "street"))
    assert (profiles.load_wh.tolist(), profiles.pv_wh.tolist()) == ([ADA], [BEN])


def test_a_draft_lists_every_channel_of_a_long_table(tmp_path: Path) -> None:
    channels = [f"{'Residential service, ' * 4}{code}".replace(",", "") for code in ("N1", "G1")]
    rows = [join(channel, n / 8) for channel in channels for n in range(200)]
    write_files(tmp_path, {"h.csv": ["Agreement,Quantity", *rows]})
    assert init(tmp_path).code == 2
    draft = (tmp_path / "street" / "format.toml").read_text()
    assert all(channel in draft for channel in channels)


def test_many_faults_do_not_hide_the_command(tmp_path: Path) -> None:
    cells = [f"x{n}" if 300 < n < 330 else ADA[n % 48] / 1000 for n in range(480)]
    times = [STARTS[0] + n * HOUR for n in range(480)]
    write_files(
        tmp_path, {f"{h}.csv": ["time,kWh", *map(join, times, cells, strict=True)] for h in "abc"}
    )
    lines = init(tmp_path).err.splitlines()
    assert len(lines) > 50
    assert "profile=street/format.toml" in lines[-1]


def test_files_of_one_name_are_homes_named_by_their_folders(tmp_path: Path) -> None:
    write_files(tmp_path, per_home("ts,p", join, 15))
    for home in HOMES:
        (tmp_path / "data" / home).mkdir()
        (tmp_path / "data" / f"{home}.csv").rename(tmp_path / "data" / home / "mains.csv")
    result = edit_and_follow(tmp_path, WATTS, ("data/ada", "data/ben"))
    assert result.code == 0, result.err
    assert read_hourly_wh(tmp_path) == [ADA, BEN]
    scenario = tmp_path / "street" / "scenario.toml"
    assert '"ada/mains/import"' in scenario.read_text()
    scenario.write_text(scenario.read_text().replace('"ada/mains/', '"data/ada/mains/'))
    assert read_hourly_wh(tmp_path) == [ADA, BEN]


def test_the_sheets_of_a_workbook_share_a_draft(tmp_path: Path) -> None:
    write_files(tmp_path, {})
    with xlsxwriter.Workbook(tmp_path / "data" / "h.xlsx") as book:
        for home, energy in HOMES.items():
            sheet = book.add_worksheet(home)
            sheet.write(0, 0, "Survey")
            sheet.write_row(2, 0, ["p", "volts"])
            for row, wh in enumerate(energy, start=3):
                sheet.write_row(row, 0, [wh, 230])
    result = edit_and_follow(tmp_path, WH | HOURLY)
    assert result.code == 0, result.err + (tmp_path / "street" / "format.toml").read_text()
    assert read_hourly_wh(tmp_path) == [ADA, BEN]


@pytest.mark.parametrize(
    ("edits", "key"),
    [
        (HOURLY, "columns[0].role"),
        (WH | {'minutes = "?"': "minutes = 60"}, "time.first"),
        (WH | HOURLY | {"minutes = 60": ""}, "time.minutes"),
        (WH | HOURLY | {"2023-06-05": "*"}, "time.first"),
        (WH | HOURLY | {"# header_row = 1": "header_row = 90"}, "header_row"),
        (WH | HOURLY | {'# kind = "across"': 'kind = "numbered"'}, "kind"),
    ],
)
def test_an_open_or_wrong_choice_is_rejected(tmp_path: Path, edits: dict, key: str) -> None:
    write_files(tmp_path, LAYOUTS["no times"][0])
    result = edit_and_follow(tmp_path, edits)
    assert result.code == 2
    assert key in result.err
    assert [path.name for path in (tmp_path / "street").iterdir()] == ["format.toml"]


def test_columns_are_not_added_up_while_their_meter_is_open(tmp_path: Path) -> None:
    write_files(tmp_path, LAYOUTS["times without a header"][0])
    assert "columns[1].meter" in edit_and_follow(tmp_path, WH).err


def test_only_an_unchanged_draft_is_replaced(tmp_path: Path) -> None:
    write_files(tmp_path, LAYOUTS["milliseconds"][0])
    draft = tmp_path / "street" / "format.toml"
    init(tmp_path)
    init(tmp_path)
    assert list(draft.parent.iterdir()) == [draft]
    mine = f"{draft.read_text()}# my note\n"
    draft.write_text(mine)
    assert "profile=street/format-2.toml" in init(tmp_path).err
    assert init(tmp_path, "--set", "unit=w").code == 0
    assert draft.read_text() == mine
    assert read_hourly_wh(tmp_path) == [ADA, BEN]


@pytest.mark.parametrize("is_edited", [False, True])
def test_the_example_can_follow_a_rejection(tmp_path: Path, is_edited: bool) -> None:
    """Scripts of 0.5.0 fall back on the example, because a rejection left no folder."""
    write_files(tmp_path, LAYOUTS["milliseconds"][0])
    assert init(tmp_path).code == 2
    draft = tmp_path / "street" / "format.toml"
    if is_edited:
        draft.write_text(f"{draft.read_text()}# my note\n")
    assert call("init", "street", cwd=tmp_path).code == 0
    assert (draft.parent / "scenario.toml").exists()
    assert draft.exists() == is_edited


def test_names_and_cells_stay_text_in_the_draft(tmp_path: Path) -> None:
    name = 'a" }]\nheader_row = 7 \\ \x1b[2J \u2028 ä'
    quoted = '"{}"'.format(name.replace('"', '""'))
    write_files(tmp_path, {"h.csv": [f"{quoted},note", *(f"{wh},{quoted}" for wh in ADA)]})
    init(tmp_path)
    text = (tmp_path / "street" / "format.toml").read_text(encoding="utf-8")
    assert all(line.isprintable() for line in text.split("\n"))
    content = tomllib.loads(text)
    assert "header_row" not in content
    assert content["columns"][0]["name"].split() == name.split()


def test_a_name_does_not_prove_energy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_files(tmp_path, per_home("time,consumption", join, 15))
    stopped = call("init", "stopped", "--from", "data", cwd=tmp_path)
    assert stopped.code == 2
    assert not (tmp_path / "stopped" / "scenario.toml").exists()
    assert call("init", "stated", "--from", "data", "--set", "unit=wh", cwd=tmp_path).code == 0

    answers = []
    monkeypatch.setattr("gridpact.apps.cli.interpretations.can_ask", lambda: True)
    monkeypatch.setattr("typer.prompt", lambda *_, **__: answers.append("2") or "2")
    assert init(tmp_path).code == 0
    assert answers
    assert read_hourly_wh(tmp_path) == [ADA, BEN]
