"""`init` assigns each member its meter and the correct direction, or asks the user.

Each test writes the smallest file for one mistake, and compares the members' energy with it.
"""

import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from tests.support.exchange_report import GIVEN, SURPLUS_PART, TAKEN, TAKEN_PART, write_report
from xlsxwriter import Workbook

from gridpact.apps.cli.simulation.init import profile_keys
from gridpact.core.errors import InputError
from gridpact.energy.metering.types import AmbiguousFormatError
from gridpact.energy.tables.toml_file import read_toml
from gridpact.simulation.scenario import load_scenario
from gridpact.simulation.scenario.survey import Survey, survey

HOURS = 48
NOTHING = "0.0 kWh"


def home(hour: int) -> float:
    """A load in kWh that differs from hour to hour."""
    return 0.2 + hour * 7 % 11 / 10


def small(hour: int) -> float:
    return 0.05 + hour * 5 % 7 / 100


def sun(hour: int) -> float:
    """Return the feed-in of a rooftop PV plant."""
    return max(0, 6 - abs(hour % 24 - 12)) / 4


def nothing(hour: int) -> str:
    """A register that the meter does not have."""
    return ""


def write(
    folder: Path,
    name: str,
    columns: dict[str, Callable[[int], object]],
    *,
    hours: Sequence[int] = range(HOURS),
    above: str = "",
) -> Path:
    """A file with a row for each hour from 1 June 2025 on."""
    rows = [
        ";".join(
            [
                f"2025-06-{1 + hour // 24:02d} {hour % 24:02d}:00",
                *(
                    str(value if isinstance(value := of(hour), str) else f"{value:.3f}")
                    for of in columns.values()
                ),
            ]
        )
        for hour in hours
    ]
    path = folder / name
    path.write_text("\n".join([*([above] if above else []), ";".join(["time", *columns]), *rows]))
    return path


def run_survey(folder: Path, *files: Path, **keys: str) -> Survey:
    return survey(files, folder / "new", "Europe/Vienna", keys)


def sums(result: Survey) -> dict[str, tuple[str, str]]:
    """Return each member's import and export, as printed."""
    lines = [
        re.fullmatch(r"(\S+): (?:import|consumption) (.+), (?:export|generation) (.+)", line)
        for line in result.findings
    ]
    return {line[1]: (line[2], line[3]) for line in lines if line}


def kwh(*curves: Callable[[int], float]) -> str:
    wh = sum(round(1000 * curve(hour)) for hour in range(HOURS) for curve in curves)
    return f"{wh / 1000:.1f} kWh"


def test_each_home_has_its_own_file(tmp_path: Path) -> None:
    """Only one home feeds in, so that the files have different columns."""
    files = [
        write(tmp_path, "ada.csv", {"import_kwh": home}),
        write(tmp_path, "maier.csv", {"import_kwh": small, "export_kwh": sun}),
        write(tmp_path, "wagner.csv", {"import_kwh": lambda hour: 2 * home(hour)}),
    ]
    result = run_survey(tmp_path, *files)
    assert sums(result) == {
        "ada": (kwh(home), NOTHING),
        "maier": (kwh(small), kwh(sun)),
        "wagner": (kwh(home, home), NOTHING),
    }
    assert "duplicates" not in result.contents["scenario.toml"]


@pytest.mark.parametrize("columns", [("load_kwh", "generation_kwh"), ("import_kwh", "export_kwh")])
def test_a_column_of_zeros_is_no_plant(tmp_path: Path, columns: tuple[str, str]) -> None:
    files = [
        write(tmp_path, "ada.csv", dict(zip(columns, (home, lambda _: 0), strict=True))),
        write(tmp_path, "ben.csv", dict(zip(columns, (small, sun), strict=True))),
    ]
    result = run_survey(tmp_path, *files)
    assert sums(result) == {"ada": (kwh(home), NOTHING), "ben": (kwh(small), kwh(sun))}
    (tmp_path / "new").mkdir()
    for name, text in result.contents.items():
        (tmp_path / "new" / name).write_text(text, "utf-8")
    members = load_scenario(tmp_path / "new" / "scenario.toml").members
    assert [bool(member.pv_column) for member in members] == [False, True]


def test_an_empty_column_does_not_join_homes(tmp_path: Path) -> None:
    columns = ("Consumo_kWh", "Energia_vertida_kWh")
    files = [
        write(tmp_path, "ada.csv", dict(zip(columns, (home, nothing), strict=True))),
        write(tmp_path, "ben.csv", dict(zip(columns, (small, sun), strict=True))),
    ]
    assert sums(run_survey(tmp_path, *files)) == {
        "ada": (kwh(home), NOTHING),
        "ben": (kwh(small), kwh(sun)),
    }


@pytest.mark.parametrize("cell", ["", "-", "NaN"])
@pytest.mark.parametrize("empty", [72, 96, 120])
def test_a_column_counts_that_is_empty_in_the_first_rows(
    tmp_path: Path, empty: int, cell: str
) -> None:
    """A file has a row for each hour of six days; Lea joins on one of them."""

    def late(hour: int) -> str:
        return f"{small(hour):.3f}" if hour >= empty else cell

    columns = {"Ada kWh": home, "Lea kWh": late, "Ben kWh": nothing}
    result = run_survey(
        tmp_path, write(tmp_path, "all.csv", columns, hours=range(144)), gaps="leave"
    )
    wh = sum(round(1000 * small(hour)) for hour in range(empty, 144))
    assert sums(result)["lea"] == (f"{wh / 1000:.1f} kWh", NOTHING)
    assert sorted(sums(result)) == ["ada", "lea"]
    assert result.findings[0].endswith("; not used: Ben kWh (empty)")


@pytest.mark.parametrize("days", [1, 6])
def test_a_file_without_the_time_of_day_is_refused(tmp_path: Path, days: int) -> None:
    path = write(tmp_path, "all.csv", {"Ada kWh": home, "Ben kWh": small}, hours=range(24 * days))
    path.write_text(re.sub(r" \d\d:00;", ";", path.read_text()))
    with pytest.raises(InputError, match="no column tells their time of day; add it"):
        run_survey(tmp_path, path)


@pytest.mark.parametrize(
    ("taken", "given"),
    [
        ("1-0:1.8.0 kWh", "1-0:2.8.0 kWh"),
        ("1.29.0", "2.29.0"),
        ("A+", "A-"),
        ("Bezug", "Abgabe"),
        ("Entnahme", "Einspeisung"),
        ("Afname", "Teruglevering"),
        ("prelievo", "immissione"),
        ("taken", "fed in"),
        ("Consommation", "Production"),
    ],
)
def test_pairs_of_columns_are_one_home(tmp_path: Path, taken: str, given: str) -> None:
    file = write(tmp_path, "maier.csv", {taken: home, given: sun})
    assert sums(run_survey(tmp_path, file)) == {"maier": (kwh(home), kwh(sun))}


def test_lines_above_the_header_tell_the_direction(tmp_path: Path) -> None:
    files = [
        write(tmp_path, f"maier_{end}.csv", {"Valeur kWh": curve}, above=f"Energie active {word}")
        for end, curve, word in (("conso", home, "soutirée"), ("prod", sun, "injectée"))
    ]
    assert sums(run_survey(tmp_path, *files)) == {"maier": (kwh(home), kwh(sun))}


def test_only_members_with_feed_in_are_asked_for_their_technology(tmp_path: Path) -> None:
    files = [
        write(tmp_path, "ada.csv", {"Bezug": home, "Einspeisung": lambda _: 0}),
        write(tmp_path, "ben.csv", {"Bezug": small, "Einspeisung": home}),
    ]
    ada, ben = run_survey(tmp_path, *files).contents["scenario.toml"].split("[[participant]]")[1:]
    assert "technology" not in ada
    assert "# technology = " in ben


def test_pv_shaped_load_prompts_a_question(tmp_path: Path) -> None:
    files = [
        write(tmp_path, "maier.csv", {"kWh": home}),
        write(tmp_path, "maier-b.csv", {"kWh": sun}),
    ]
    with pytest.raises(AmbiguousFormatError, match=r"maier-b\.csv: 'kWh' has energy only by day"):
        run_survey(tmp_path, *files)
    files[1] = files[1].rename(tmp_path / "maier-export.csv")
    assert sums(run_survey(tmp_path, *files)) == {"maier": (kwh(home), kwh(sun))}


def test_a_file_that_was_saved_twice_counts_once(tmp_path: Path) -> None:
    write(tmp_path, "huber.csv", {"kWh": home})
    write(tmp_path, "huber (1).csv", {"kWh": home})
    write(tmp_path, "wagner.csv", {"kWh": small})
    result = run_survey(tmp_path, *sorted(tmp_path.glob("*.csv")))
    assert "huber (1).csv has the same readings as huber.csv and was skipped" in result.findings
    assert sums(result) == {"huber": (kwh(home), NOTHING), "wagner": (kwh(small), NOTHING)}
    both = {"huber kWh": home, "wagner kWh": small}
    files = [write(tmp_path, name, both) for name in ("juni.csv", "juni - Kopie.csv")]
    assert sums(run_survey(tmp_path, *files)) == sums(result)


def test_the_same_readings_under_another_name_are_asked_about(tmp_path: Path) -> None:
    files = [write(tmp_path, name, {"kWh": home}) for name in ("ada.csv", "ben.csv")]
    result = run_survey(tmp_path, *files)
    assert sums(result).keys() == {"ada", "ben"}
    assert "if both are the same household" in "\n".join(result.findings)


def test_downloads_that_overlap_are_one_table(tmp_path: Path) -> None:
    columns = {"huber kWh": home, "wagner kWh": small}
    files = [
        write(tmp_path, "part1.csv", columns, hours=range(30)),
        write(tmp_path, "part2.csv", columns, hours=range(20, HOURS)),
    ]
    result = run_survey(tmp_path, *files)
    assert sums(result) == {"huber": (kwh(home), NOTHING), "wagner": (kwh(small), NOTHING)}


def register(
    start: float, *curves: Callable[[int], float], reset: int = -1
) -> Callable[[int], float]:
    """Return the register values of a meter that was replaced at a given hour."""

    def shown(hour: int) -> float:
        first = reset if 0 <= reset <= hour else 0
        counted = sum(curve(past) for past in range(first, hour) for curve in curves)
        return counted + (0 if first else start)

    return shown


def test_tariffs_are_added_up_in_each_of_several_files(tmp_path: Path) -> None:
    hours = range(HOURS + 1)
    files = [
        write(
            tmp_path,
            f"{name}.csv",
            {
                "Import T1 kWh": register(100, day),
                "Import T2 kWh": register(900, home),
                "L1 max W": sun,
            },
            hours=hours,
        )
        for name, day in (("ada", small), ("ben", home))
    ]
    result = run_survey(tmp_path, *files)
    assert sums(result) == {
        "ada": (kwh(small, home), NOTHING),
        "ben": (kwh(home, home), NOTHING),
    }
    assert 'values = "total"' in result.contents["format.toml"]


def test_a_register_that_was_reset_is_asked_about(tmp_path: Path) -> None:
    file = write(
        tmp_path,
        "huber.csv",
        {"Import kWh": register(8000, home, reset=30)},
        hours=range(HOURS + 1),
    )
    with pytest.raises(AmbiguousFormatError, match=r"was replaced .*--set values=total"):
        run_survey(tmp_path, file)
    result = run_survey(tmp_path, file, values="total")
    known = sum(round(home(hour), 3) for hour in range(HOURS) if hour != 29)
    assert sums(result) == {"huber": (f"{known:.1f} kWh", NOTHING)}
    assert "begins anew at 2025-06-02 06:00 (meter replaced?)" in "\n".join(result.findings)


def test_registers_of_two_tariffs_are_one_home_also_when_one_stands_still(tmp_path: Path) -> None:
    def register(hour: int) -> float:
        return 1000 + sum(home(earlier) for earlier in range(hour))

    def given(hour: int) -> float:
        return 2000 + sum(sun(earlier) for earlier in range(hour))

    def still(hour: int) -> float:
        return 700.0 + 0 * hour

    columns = {
        "electricity_low": still,
        "electricity_high": register,
        "returned_low": still,
        "returned_high": given,
    }
    file = write(tmp_path, "huber.csv", columns)
    ((took, gave),) = sums(run_survey(tmp_path, file, unit="kwh")).values()
    assert float(took.split()[0]) == pytest.approx(sum(map(home, range(24))), abs=0.1)
    assert float(gave.split()[0]) == pytest.approx(sum(map(sun, range(24))), abs=0.1)


def test_a_row_for_each_register_of_which_one_counts_by_day_and_one_by_night(
    tmp_path: Path,
) -> None:
    """Also the end of each interval is in the file, and is no name of a meter."""
    rows = ["from;to;ean;register;volume;unit"]
    for hour in range(HOURS):
        start, end = (f"0{1 + at // 24}-06-2025 {at % 24:02}:00" for at in (hour, hour + 1))
        tariff = "Dag" if 7 <= hour % 24 < 22 else "Nacht"
        for register, energy in (("Afname", home(hour)), ("Injectie", sun(hour))):
            number = f"{energy:.3f}".replace(".", ",")
            rows.append(f"{start};{end};541448860012345678;{register} {tariff};{number};kWh")
    (tmp_path / "huber.csv").write_text("\n".join(rows))
    result = run_survey(tmp_path, tmp_path / "huber.csv")
    assert sums(result) == {"541448860012345678": (kwh(home), kwh(sun))}


def test_kwh_under_a_heading_of_wh_are_asked_about(tmp_path: Path) -> None:
    columns = {"huber Wh": home, "wagner Wh": small, "maier Wh": lambda hour: 4 * home(hour)}
    file = write(tmp_path, "meters.csv", columns)  # the most in both days is 134 Wh
    with pytest.raises(InputError) as caught:
        run_survey(tmp_path, file)
    assert "export 0.0 kWh): --set unit=kwh" in str(caught.value)
    assert sums(run_survey(tmp_path, file, unit="kwh"))["huber"][0] == kwh(home)


def test_a_row_for_each_day_is_read(tmp_path: Path) -> None:
    file = tmp_path / "days.csv"
    clocks = [f"{hour:02}:00-{hour:02}:59" for hour in range(24)]
    file.write_text(";".join(["Giorno", *clocks]) + "\n13/06/2025" + ";0,25" * 24 + "\n")
    assert list(sums(run_survey(tmp_path, file)).values()) == [("6.0 kWh", "0.0 kWh")]


def test_readings_at_odd_times_are_named(tmp_path: Path) -> None:
    file = tmp_path / "states.csv"
    file.write_text(
        "last_changed,state\n2025-06-01 00:00:07,1\n2025-06-01 00:15:44,2\n2025-06-01 00:31:21,3\n"
    )
    with pytest.raises(InputError, match="has readings mostly 937 s apart"):
        run_survey(tmp_path, file)


def test_gaps_are_asked_about(tmp_path: Path) -> None:
    file = write(tmp_path, "a.csv", {"kWh": home}, hours=[h for h in range(HOURS) if h != 30])
    with pytest.raises(InputError, match="add --set gaps=substitute"):
        run_survey(tmp_path, file)
    assert sums(run_survey(tmp_path, file, gaps="substitute"))


def test_missing_first_hour_does_not_mean_a_later_join(tmp_path: Path) -> None:
    files = [
        write(tmp_path, "ada.csv", {"kWh": home}),
        write(tmp_path, "ben.csv", {"kWh": small}, hours=range(1, HOURS)),
    ]
    with pytest.raises(InputError, match=r"from 2025-06-01 00:00 .*add --set gaps=substitute"):
        run_survey(tmp_path, *files, label="start")


def test_every_day_of_the_files_is_billed(tmp_path: Path) -> None:
    result = run_survey(tmp_path, write(tmp_path, "a.csv", {"kWh": home}, hours=range(24)))
    (tmp_path / "new").mkdir()
    path = tmp_path / "new" / "scenario.toml"
    for name, text in result.contents.items():
        path.with_name(name).write_text(text)
    scenario = load_scenario(path)
    assert (scenario.mechanism, str(scenario.first_day), scenario.days) == (
        "sharing",
        "2025-06-01",
        1,
    )
    assert read_toml(path)["participant"] == [{"id": "a", "import": "a/import"}]


def test_files_of_months_and_of_a_new_meter_go_on(tmp_path: Path) -> None:
    for names in (("huber_mai.csv", "huber_juni.csv"), ("huber-alt.csv", "huber-neu.csv")):
        files = [
            write(tmp_path, name, {"kWh": home}, hours=hours)
            for name, hours in zip(names, (range(24), range(24, HOURS)), strict=True)
        ]
        result = run_survey(tmp_path, *files)
        assert sums(result) == {"huber": (kwh(home), NOTHING)}
        joined = "huber-neu.csv continues huber-alt.csv, so both count as one meter"
        assert (joined in result.findings) == (names[0] == "huber-alt.csv")


def test_member_starting_where_another_ends_prompts_a_question(tmp_path: Path) -> None:
    spans = {"huber": range(144), "steiner-alt": range(72), "steiner-neu": range(72, 144)}
    rows = [
        f"{meter};2025-06-{1 + hour // 24:02d} {hour % 24:02d}:00;{home(hour):.3f}"
        for meter, hours in spans.items()
        for hour in hours
    ]
    (tmp_path / "long.csv").write_text("\n".join(["meter;time;kWh", *rows]))
    result = run_survey(tmp_path, tmp_path / "long.csv")
    assert "steiner-neu begins where steiner-alt ends." in "\n".join(result.findings)
    assert "to = 2025-06-03" in result.contents["scenario.toml"]
    assert "from = 2025-06-04" in result.contents["scenario.toml"]


def test_the_report_of_the_austrian_portal_is_read(tmp_path: Path) -> None:
    """Several rows name a column, and each meter has its shares of the community's energy too."""
    header = [
        "MeteringpointID;AT1;AT1;AT2;AT2",
        "Name;ada;ada;ada;ada",
        "Energy direction;CONSUMPTION;CONSUMPTION;GENERATION;GENERATION",
        "Period start;" + ";".join(["01.06.2025 00:00:00"] * 4),
        (
            "Metercode;Gesamtverbrauch lt. Messung (bei Teilnahme gem. Erzeugung) [KWH];"
            "Anteil gemeinschaftliche Erzeugung [KWH];Gesamte gemeinschaftliche Erzeugung [KWH];"
            "Gesamt/Überschusserzeugung, Gemeinschaftsüberschuss [KWH]"
        ),
    ]
    rows = []
    for hour in range(HOURS):
        cells = ";".join(f"{value:.3f}" for value in (home(hour), 0.1, sun(hour), 0.2))
        day, clock = 1 + hour // 24, hour % 24
        rows.append(f"{day:02d}.06.2025 {clock:02d}:00:00;{cells.replace('.', ',')}")
    (tmp_path / "report.csv").write_text("\n".join([*header, *rows]))
    assert sums(run_survey(tmp_path, tmp_path / "report.csv")) == {"ada": (kwh(home), kwh(sun))}


def test_the_workbook_of_the_portal_has_more_than_energies(tmp_path: Path) -> None:
    """An overview with dates comes first; sums, qualities and totals stand around the energies."""
    columns = {
        ("AT1", "ada", TAKEN): [home(hour) for hour in range(HOURS)],
        ("AT1", "ada", TAKEN_PART): [home(hour) for hour in range(HOURS)],
        ("AT2", "ben", TAKEN): [small(hour) for hour in range(HOURS)],
        ("AT3", "ada", GIVEN): [sun(hour) for hour in range(HOURS)],
        ("AT3", "ada", SURPLUS_PART): [sun(hour) / 2 for hour in range(HOURS)],
    }
    path = write_report(tmp_path / "report.xlsx", columns, minutes=60)
    assert sums(run_survey(tmp_path, path)) == {
        "ada": (kwh(home), kwh(sun)),
        "ben": (kwh(small), NOTHING),
    }


def test_files_called_by_long_numbers_are_told_apart(tmp_path: Path) -> None:
    """Portals put a word, dates and the number of the metering point into the name."""
    names = [f"VIERTELSTUNDENWERTE-20250601-20250602-AT{end:031}" for end in (7, 8)]
    one, other = (
        write(tmp_path, f"{name}.csv", {"kWh": of})
        for name, of in zip(names, (home, small), strict=True)
    )
    assert sums(run_survey(tmp_path, one, other)) == {
        "viertelstundenwerte-a-00000000000007": (kwh(home), NOTHING),
        "viertelstundenwerte-a-00000000000008": (kwh(small), NOTHING),
    }


def test_energy_that_two_columns_hold_counts_once(tmp_path: Path) -> None:
    """Portals add a sum of all meters, or the register beside the energy of each interval."""
    columns = {"huber kWh": home, "wagner kWh": small, "Summe kWh": lambda h: home(h) + small(h)}
    result = run_survey(tmp_path, write(tmp_path, "juni.csv", columns))
    assert sums(result) == {"huber": (kwh(home), NOTHING), "wagner": (kwh(small), NOTHING)}
    assert "not used: Summe kWh (the sum of other columns)" in result.findings[0]
    shown = {"Zählerstand kWh": register(8000, home), "Verbrauch kWh": home}
    result = run_survey(tmp_path, write(tmp_path, "huber.csv", shown))
    assert sums(result) == {"huber": (kwh(home), NOTHING)}


def test_a_corrected_file_is_asked_about(tmp_path: Path) -> None:
    files = [
        write(tmp_path, "ada.csv", {"kWh": home}),
        write(tmp_path, "ada-new.csv", {"kWh": lambda hour: 9 if hour == 40 else home(hour)}),
    ]
    with pytest.raises(InputError, match=r"differs from ada.csv in 1 slot"):
        run_survey(tmp_path, *files)


def test_a_last_day_without_its_last_reading_is_named(tmp_path: Path) -> None:
    file = write(tmp_path, "huber.csv", {"kWh": register(8000, home)})
    result = run_survey(tmp_path, file)
    assert "days = 1" in result.contents["scenario.toml"]
    assert "2025-06-02 is omitted" in "\n".join(result.findings)
    assert "days = 2" in run_survey(tmp_path, file, gaps="substitute").contents["scenario.toml"]


def test_days_beyond_the_limit_of_a_scenario_are_named(tmp_path: Path) -> None:
    start = datetime(2024, 1, 1, tzinfo=UTC)
    rows = [f"{start + timedelta(hours=hour):%FT%R}Z,0.3" for hour in range(370 * 24)]
    (tmp_path / "a.csv").write_text("\n".join(["start,kWh", *rows]))
    result = survey([tmp_path / "a.csv"], tmp_path / "new", "UTC", {})
    assert sums(result) == {"a": (f"{366 * 7.2:,.1f} kWh", NOTHING)}
    assert "2025-01-01 to 2025-01-04 is omitted" in "\n".join(result.findings)


def answer(files: Sequence[Path], *values: str) -> dict[str, tuple[str, str]]:
    """Answer each question with the first choice that sets the next value; return the sums."""
    settings: dict[str, str] = {}
    for value in values:
        with pytest.raises(AmbiguousFormatError) as question:
            run_survey(files[0].parent, *files, **settings)
        choices = question.value.interpretations
        choice = next(c.settings for c in choices if value in c.settings.values())
        options = [f"{key}={text}" for key, text in choice.items()]
        assert all(option in str(question.value) for option in options)
        settings |= profile_keys(options)
    return sums(run_survey(files[0].parent, *files, **settings))


@pytest.mark.parametrize(("name", "answers"), [("pv.csv", []), ("b.csv", ["generation"])])
def test_tables_of_loads_and_plants_are_joined_by_home(tmp_path, name, answers):
    loads = write(tmp_path, "load.csv", {"H1": home, "H2": small})
    plants = write(tmp_path, name, {"H1": sun, "H2": lambda hour: 2 * sun(hour)})
    assert answer([plants, loads], *answers) == {
        "h1": (kwh(home), kwh(sun)),
        "h2": (kwh(small), kwh(sun, sun)),
    }


def test_sheets_of_loads_and_plants_are_joined_by_home(tmp_path):
    with Workbook(tmp_path / "study.xlsx") as book:
        for title, columns in {"Load": {"H1": home, "H2": small}, "PV": {"H1": sun}}.items():
            sheet = book.add_worksheet(title)
            for row, line in enumerate(write(tmp_path, "a.csv", columns).read_text().splitlines()):
                sheet.write_row(row, 0, line.split(";"))
    expected = {"h1": (kwh(home), kwh(sun)), "h2": (kwh(small), NOTHING)}
    assert answer([tmp_path / "study.xlsx"]) == expected


def test_an_answer_about_a_unit_leaves_other_files_alone(tmp_path):
    ada = write(tmp_path, "ada.csv", {"value": lambda hour: 1000 * home(hour) + 0.1})
    ben = write(tmp_path, "ben.csv", {"kWh": small})
    assert answer([ada, ben], "wh") == {"ada": (kwh(home), NOTHING), "ben": (kwh(small), NOTHING)}


@pytest.mark.parametrize("option", ["eva.csv:unit=wh", "ada.csv:unit=x", "ada.csv:gaps=leave"])
def test_a_faulty_setting_for_one_file_is_rejected(tmp_path, option):
    with pytest.raises(InputError, match="--set"):
        run_survey(tmp_path, write(tmp_path, "ada.csv", {"kWh": home}), **profile_keys([option]))


def test_appliances_do_not_become_members(tmp_path):
    files = [
        write(tmp_path, "ada.csv", {"Aggregate": home, "fridge": small}),
        write(tmp_path, "ben.csv", {"Aggregate": lambda hour: 2 * home(hour), "oven": small}),
    ]
    assert answer(files, "one") == {"ada": (kwh(home), NOTHING), "ben": (kwh(home, home), NOTHING)}
    assert set(answer(files[:1], "several")) == {"aggregate", "fridge"}
    file = write(tmp_path, "eva.csv", {"use": home, "gen": sun, "Furnace": small})
    assert answer([file], "one", "generation") == {"eva": (kwh(home), kwh(sun))}


def test_circuits_with_unknown_names_are_asked_about(tmp_path):
    parts = {f"X{n}": lambda hour, n=n: home(hour) / n + small(hour) / 9 for n in range(5, 9)}
    parts["X9"] = small
    file = write(tmp_path, "ada.csv", {"X1": home, **parts})
    assert answer([file], "one") == {"ada": (kwh(home), NOTHING)}


def test_numbered_houses_of_different_days_stay_apart(tmp_path):
    first = write(tmp_path, "house_1.csv", {"kWh": home})
    second = write(tmp_path, "house_2.csv", {"kWh": home}, hours=range(HOURS, 2 * HOURS))
    assert set(answer([first, second])) == {"house-1", "house-2"}


@pytest.mark.parametrize(
    "extra",
    [
        {"remarks": lambda hour: {5: "PV cleaned", 9: "gas heater off"}.get(hour, "")},
        {"Notes": lambda hour: {5: "3", 9: "away"}.get(hour, "")},
        {"event": lambda hour: {5: "solar panels cleaned"}.get(hour, "")},
        {"Unnamed: 0": lambda hour: str(3 * hour + hour % 2)},
        {"dataid": lambda _: "26", "wind_speed": small},
    ],
)
def test_columns_without_energy_change_nothing(tmp_path, extra):
    file = write(tmp_path, "ada.csv", {"kWh": home, **extra})
    assert answer([file]) == {"ada": (kwh(home), NOTHING)}


def test_only_an_empty_row_may_lie_between_intervals(tmp_path):
    file = write(tmp_path, "ada.csv", {"kWh": home})
    file.write_text(f"{file.read_text()}\n2025-06-01 15:13:27;Null")
    assert answer([file]) == {"ada": (kwh(home), NOTHING)}
    file.write_text(file.read_text().replace("Null", "0.1"))
    with pytest.raises(InputError, match="15:13:27"):
        answer([file])


def test_power_in_intervals_of_seconds_is_added_up(tmp_path):
    times = (datetime(2025, 6, 1, tzinfo=UTC) + timedelta(seconds=30 * n) for n in range(2880))
    file = tmp_path / "ada.csv"
    file.write_text("time,power_w\n" + "".join(f"{time:%F %T},500\n" for time in times))
    assert answer([file]) == {"ada": ("12.0 kWh", NOTHING)}


@pytest.mark.parametrize("name", ["Ein-speisung", '"Ein-\nspeisung"', '"Einspei\nsung\n(kWh)"'])
def test_a_direction_is_recognised_across_a_break(tmp_path, name):
    file = write(tmp_path, "ada.csv", {"Bezug": home, name: small})
    assert answer([file]) == {"ada": (kwh(home), kwh(small))}


def test_a_pvgis_download_is_the_plant_on_the_days_of_the_load(tmp_path):
    times = [datetime(2025, 5, 25, tzinfo=UTC) + timedelta(hours=n) for n in range(20 * 24)]
    rows = "".join(f"{time:%Y%m%d:%H}10,{1000 * sun(time.hour)},12.5\n" for time in times)
    plant = tmp_path / "ada-pv.csv"
    plant.write_text(f"Slope: 30 deg.\ntime,P,H_sun\n{rows}\nP: PV system power (W)\n")
    files = [write(tmp_path, "ada.csv", {"kWh": home}), plant]
    profiles = run_survey(tmp_path, *files).profiles
    assert profiles.pv_wh.tolist() == [[1000 * sun(hour - 2) for hour in range(HOURS)]]
    plant.write_text(plant.read_text().replace("2025", "2024"))
    assert run_survey(tmp_path, *files).profiles.pv_wh.tolist() == profiles.pv_wh.tolist()
    plant.write_text(plant.read_text().replace("202406", "202408").replace("202405", "202407"))
    with pytest.raises(InputError, match="ada-pv"):
        answer(files)
