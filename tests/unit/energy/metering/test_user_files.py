"""Goal: files as people, meters and grid operators write them give the same Wh, or are refused.

Method: one table of readings, written in each form and read back with as few keys as possible.
"""

import random
from collections.abc import Callable
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from tests.unit.energy.metering.meter_files import HOUR, Village

from gridpact.core.errors import InputError
from gridpact.core.model import ProfileUnit, Quality
from gridpact.energy.metering.file_format import unit_in
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.timestamps import month_first
from gridpact.simulation.scenario import load_profiles, load_scenario

START = datetime(2024, 5, 31)  # noqa: DTZ001 - what the wall clock shows
WH = [random.Random(7).randrange(40, 2_900) for _ in range(1)] + [
    random.Random(i).randrange(40, 2_900) for i in range(71)
]
STEP = timedelta(hours=1)


def hours(first: int = 0, last: int = 72) -> list[tuple[datetime, int]]:
    """Start and energy of some hours."""
    return [(START + i * STEP, WH[i]) for i in range(first, last)]


def kwh(wh: int, point: str = ",") -> str:
    return f"{wh / 1000:.3f}".replace(".", point)


def village(folder: Path, load: str, **keys: str) -> Village:
    made = Village(folder, zone="Europe/Berlin", first_day="2024-06-01", days=2)
    made.members = [(load, "")]
    made.keys = {key: f'"{value}"' for key, value in keys.items()}
    return made


def operator() -> str:
    """Ends of intervals, a line above the header, an empty column at the end."""
    rows = [f"{t + STEP:%d.%m.%Y %H:%M};{kwh(wh)};;" for t, wh in hours()]
    return "\n".join(["Lastgang 1.5.2024", "Messzeitpunkt;Verbrauch (kWh);Ersatzwert;", *rows, ""])


def three_columns() -> str:
    rows = [f"{t:%d.%m.%Y};{t:%H:%M};{t + STEP:%H:%M};{kwh(wh)}" for t, wh in hours()]
    return "\n".join(["Datum;Zeit von;Zeit bis;Verbrauch (kWh)", *rows])


def hour_24() -> str:
    rows = [f"ES01;{t:%Y/%m/%d};{t.hour + 1:02d}:00;{kwh(wh)};Real" for t, wh in hours()]
    return "\n".join(["CUPS;Fecha;Hora;Verbrauch (kWh);Metodo", *rows])


def american() -> str:
    rows = [f"{t.month}/{t.day}/{t.year} {t:%I:%M %p},{kwh(wh, '.')}" for t, wh in hours()]
    return "\n".join(["TIME,verbrauch (KWH)", *rows])


def newest_first() -> str:
    rows = [f"{t:%Y-%m-%dT%H:%M}+02:00\t{kwh(wh, '.')}" for t, wh in reversed(hours())]
    return "\n".join(["start\tVerbrauch (kWh)", *rows, "\t", "\t"])


def thousands() -> str:
    rows = [f"{t:%d.%m.%Y %H:%M};{wh:,}".replace(",", ".") for t, wh in hours()]
    return "\n".join(["Zeit;Verbrauch (kWh)", ";Wh", *rows, "Summe;99.999"]).replace("(kWh)", "")


def spans() -> str:
    """Start and end in one cell, blanks before quotes, no header."""
    return "\n".join(f'"{t:%d.%m.%Y %H:%M} - {t + STEP:%H:%M}", "{kwh(wh)}"' for t, wh in hours())


def seconds() -> str:
    """Since 1970, beside a meter with as many digits."""
    zone = ZoneInfo("Europe/Berlin")
    rows = [
        f"3120012345,{t.replace(tzinfo=zone).timestamp():.0f},{kwh(wh, '.')}" for t, wh in hours()
    ]
    return "\n".join(["NMI,timestamp,Verbrauch (kWh)", *rows])


FORMS = [operator, spans, seconds, three_columns, hour_24, american, newest_first, thousands]


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_forms_that_need_no_key(tmp_path: Path, form: Callable[[], str], encoding: str) -> None:
    text = form()
    names = {thousands: "Verbrauch", spans: "column 2"}
    column = names.get(form, "Verbrauch (kWh)")
    made = village(tmp_path, column)
    profiles = made.load(f"{text}".encode(encoding))
    assert profiles.load_wh[0].tolist() == WH
    assert (profiles.quality == Quality.MEASURED).all()


def test_dates_that_can_be_both_are_asked_for(tmp_path: Path) -> None:
    rows = [f"3/4/2024 {hour}:00,0.5" for hour in range(24)]
    made = village(tmp_path, "kwh")
    (found,) = made.refusal("\n".join(["time,kwh", *rows]))
    assert "can be day 3 of month 4 or day 4 of month 3" in found
    assert 'set profiles.dates = "day_first" or "month_first"' in found
    assert month_first(["1/6/2024", "2/6/2024", "3/6/2024"]) is False
    assert month_first(["6/1/2024", "6/2/2024", "6/3/2024"]) is True


# Several columns, several files


def test_columns_are_added_up_or_divided_by_their_sign(tmp_path: Path) -> None:
    rows = [f"{t:%Y-%m-%d %H:%M},{wh},{i},{i - 30}" for i, (t, wh) in enumerate(hours())]
    made = village(tmp_path, "day + night", unit="wh")
    text = "\n".join(["start,day,night,grid", *rows])
    assert made.load(text).load_wh[0].tolist() == [wh + i for i, wh in enumerate(WH)]
    made.members = [("grid/import", "grid/export")]
    profiles = made.load()
    assert profiles.load_wh[0].tolist() == [max(0, i - 30) for i in range(72)]
    assert profiles.pv_wh[0].tolist() == [max(0, 30 - i) for i in range(72)]
    assert load_scenario(made.write()).members[0].registers
    made.members = [("grid", "")]
    assert "is negative" in made.refusal()[0]


def test_files_of_months_and_of_meters(tmp_path: Path) -> None:
    for name, extra in (("ada", 0), ("ben", 1)):
        for month, part in ((5, hours(0, 30)), (6, hours(30))):
            rows = [f"{t:%Y-%m-%d %H:%M},{wh + extra}" for t, wh in part]
            (tmp_path / f"{name}-{month}.csv").write_text("\n".join(["time,wh", *rows]))
    made = village(tmp_path, "ada*")
    made.members, made.file = [("ada*", ""), ("ben*/wh", "")], "*.csv"
    profiles = made.load()
    assert profiles.load_wh.tolist() == [WH, [wh + 1 for wh in WH]]
    assert len(profiles.sources) == 4
    (tmp_path / "ada-again.csv").write_bytes((tmp_path / "ada-6.csv").read_bytes())
    assert made.load().load_wh.tolist() == profiles.load_wh.tolist()
    (tmp_path / "ada-again.csv").write_text("time,wh\n2024-06-01 12:00,7\n2024-06-01 13:00,7\n")
    assert "2 slots have other values in another file" in made.refusal()[0]


def test_a_misspelt_column_or_meter_of_several_files_is_named(tmp_path: Path) -> None:
    for name in ("ada", "ben"):
        rows = [f"{t:%Y-%m-%d %H:%M},{wh},{name}" for t, wh in hours()]
        (tmp_path / f"{name}.csv").write_text("\n".join(["time,wh,meter", *rows]))
    made = village(tmp_path, "ada/wh")
    made.members, made.file = [("ada/wh", ""), ("ben/hw", "")], "*.csv"
    (found,) = made.refusal()
    assert found.startswith("ben.csv:1: 'hw' is not a column of ben.csv; did you mean 'wh'?")
    made.keys |= {"format": '"long"', "meter_column": '"meter"', "value_column": '"wh"'}
    made.members = [("ada", ""), ("bne", "")]
    (found,) = made.refusal()
    assert "'bne' is not one of its meters" in found
    made.members = [("ada", ""), ("ben", "")]
    assert made.load().load_wh.tolist() == [WH, WH]


# Guards


def test_a_register_is_recognised_and_differenced(tmp_path: Path) -> None:
    total = [12_345_000 + sum(WH[:i]) for i in range(73)]
    rows = [f"{START + i * STEP:%Y-%m-%d %H:%M},{kwh(wh, '.')}" for i, wh in enumerate(total)]
    made = village(tmp_path, "kwh")
    (found,) = made.refusal("\n".join(["time,kwh", *rows]))
    assert (
        'this is a register, not the energy of each interval; set profiles.values = "total"'
        in found
    )
    made.keys["values"] = '"total"'
    assert made.load().load_wh[0].tolist() == WH
    rows[40:] = [row.replace(",12", ",11") for row in rows[40:]]
    assert "the register falls or leaps here" in made.refusal("\n".join(["time,kwh", *rows]))[0]
    made.keys["absurd"] = '"substitute"'
    assert made.load().remarks[0] == "meters.csv: 1 reading is implausible and was skipped"


def test_a_unit_that_is_a_thousand_times_too_large(tmp_path: Path) -> None:
    rows = [f"{t:%Y-%m-%d %H:%M},{wh}" for t, wh in hours()]
    made = village(tmp_path, "load", unit="kwh")
    (found,) = made.refusal("\n".join(["time,load", *rows]))
    assert 'they look like Wh: set profiles.unit = "wh"' in found
    made.keys.pop("unit")
    profiles = made.load()
    assert profiles.load_wh[0].tolist() == WH
    assert profiles.remarks == ("meters.csv: its numbers are taken as Wh",)
    tiny = "\n".join(["time,load", *(f"{t:%Y-%m-%d %H:%M},{wh / 10**6}" for t, wh in hours())])
    assert "the unit of its numbers is unknown" in made.refusal(tiny)[0]


def test_an_interval_that_changes_is_named(tmp_path: Path) -> None:
    halves = [START + i * STEP / 2 for i in range(96)]
    rows = [f"{t:%Y-%m-%d %H:%M},0.2" for t in halves] + [
        f"{t:%Y-%m-%d %H:%M},0.4" for t, _ in hours(48)
    ]
    made = village(tmp_path, "kwh", gaps="substitute")
    found = made.refusal("\n".join(["time,kwh", *rows]))[0]
    assert found.startswith("meters.csv:99: from here on rows are 3600 s apart, elsewhere 1800 s")


def test_who_has_left_is_not_estimated(tmp_path: Path) -> None:
    rows = [f"{t:%Y-%m-%d %H:%M},{wh},{wh if i < 40 else ''}" for i, (t, wh) in enumerate(hours())]
    made = village(tmp_path, "a", unit="wh", gaps="substitute")
    made.members = [("a", ""), ("b", "")]
    profiles = made.load("\n".join(["time,a,b", *rows]))
    assert profiles.load_wh[1].tolist() == [*WH[:40], *WH[16:24], *[0] * 24]
    assert "its readings end at 2024-06-01 16:00; nothing is counted" in profiles.remarks[1]


def test_days_before_joining_and_after_leaving_do_not_count(tmp_path: Path) -> None:
    rows = [
        f"{t:%Y-%m-%d %H:%M},{wh},{wh if 24 <= i < 48 else ''}" for i, (t, wh) in enumerate(hours())
    ]
    made = village(tmp_path, "a", unit="wh")
    made.members = [("a", ""), ("b", "")]
    path = made.write("\n".join(["time,a,b", *rows]))
    path.write_text(f"{path.read_text()}from = 2024-06-01\nto = 2024-06-01\n")
    profiles = load_profiles(load_scenario(path))
    assert profiles.load_wh.tolist() == [WH, [*[0] * 24, *WH[24:48], *[0] * 24]]
    path.write_text(path.read_text().replace("to = 2024-06-01", "to = 2024-05-01"))
    with pytest.raises(InputError, match="2024-05-01 is before from = 2024-06-01"):
        load_scenario(path)


def test_too_large_a_file_is_refused_at_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("gridpact.energy.tables.limits.BYTES_MAX", 100)
    (found,) = village(tmp_path, "kwh").refusal("time,kwh\n" + "2024-06-01 00:00,1\n" * 20)
    assert "split it into smaller files" in found


@pytest.mark.parametrize(
    ("name", "unit"),
    [
        ("Verbrauch (kWh)", ProfileUnit.KWH),
        ("Load K Wh", ProfileUnit.KWH),
        ("energy_wh", ProfileUnit.WH),
        ("Leistung [kW]", ProfileUnit.KW),
        ("power_w", ProfileUnit.W),
        ("Haus W", None),
        ("MWh", None),
    ],
)
def test_names_tell_the_unit(name: str, unit: ProfileUnit | None) -> None:
    assert unit_in([name]) is unit


@pytest.mark.parametrize(
    "header",
    [
        "Datum;Leistung",
        "Datum;Wirkleistung",
        "Datum;Wert\n;[kW]",
        "Datum;Wert\n;kW",
        "Datum;Wert\nDatum;kW",
    ],
)
def test_kilowatts_are_no_kilowatt_hours(tmp_path: Path, header: str) -> None:
    """Quarters of an hour at 2 kW are 500 Wh each."""
    starts = [START + i * timedelta(minutes=15) for i in range(288)]
    rows = [f"{start:%d.%m.%Y %H:%M};2,0" for start in starts]
    made = village(tmp_path, header.split("\n", 1)[0].partition(";")[2])
    made.slot_s = 900
    assert made.load("\n".join([header, *rows])).load_wh.tolist() == [[500] * 288]


def test_watts_are_told_from_kilowatts_by_size(tmp_path: Path) -> None:
    rows = [f"{start:%Y-%m-%d %H:%M},400" for start, _ in hours()]
    profiles = village(tmp_path, "power").load("\n".join(["time,power", *rows]))
    assert set(profiles.load_wh[0].tolist()) == {400}
    assert profiles.remarks == ("meters.csv: its numbers are taken as W",)


@pytest.mark.parametrize(
    ("name", "data", "reason"),
    [
        ("bill.pdf", b"%PDF-1.7\n%\xe2\xe3\n", "is a PDF, which holds no table"),
        ("~$ada.xlsx", b"\x05Mira", "lock file of an open Excel workbook"),
    ],
)
def test_what_lies_beside_meter_files_is_named(
    tmp_path: Path, name: str, data: bytes, reason: str
) -> None:
    (tmp_path / name).write_bytes(data)
    with pytest.raises(InputError, match=reason):
        open_table(tmp_path / name)


def test_a_file_that_is_almost_there_is_proposed(tmp_path: Path) -> None:
    (tmp_path / "Huber.xlsx").touch()
    with pytest.raises(InputError, match=r"did you mean 'Huber\.xlsx'\?"):
        open_table(tmp_path / "Hubert.xlsx")


def test_a_workbook_in_place_of_a_scenario(tmp_path: Path) -> None:
    (tmp_path / "ada.xlsx").write_bytes(b"PK\x03\x04\x14\x00\x9c")
    with pytest.raises(
        InputError, match="is a workbook, not a scenario; `gridpact init NAME --from"
    ):
        load_scenario(tmp_path / "ada.xlsx")


def test_five_and_ten_minutes_become_quarter_hours(tmp_path: Path) -> None:
    for minutes in (5, 10):
        count = 72 * 60 // minutes
        starts = [START + i * timedelta(minutes=minutes) for i in range(count)]
        made = village(tmp_path, "wh", split="even")
        made.slot_s = 900
        text = "\n".join(["time,wh", *(f"{t:%Y-%m-%d %H:%M},{6 * minutes}" for t in starts)])
        assert made.load(text).load_wh.tolist() == [[90] * 288]


def test_a_workbook(tmp_path: Path) -> None:
    pytest.importorskip("fastexcel")
    xlsxwriter = pytest.importorskip("xlsxwriter")
    with xlsxwriter.Workbook(tmp_path / "meters.xlsx") as book:
        book.add_worksheet("About").write_column(0, 0, ["Exported by the portal", "All meters"])
        sheet = book.add_worksheet()
        day, clock = (book.add_format({"num_format": form}) for form in ("dd.mm.yyyy", "hh:mm"))
        sheet.write_row(0, 0, ["Lastgang"])
        sheet.write_row(2, 0, ["Datum", "Uhrzeit", "kWh"])
        for row, (start, wh) in enumerate(hours(), start=3):
            sheet.write_datetime(row, 0, start.date(), day)
            sheet.write_datetime(row, 1, start.time(), clock)
            sheet.write_number(row, 2, wh / 1000)
    made = village(tmp_path, "kWh")
    made.file = "meters.xlsx"
    assert load_profiles(load_scenario(made.write())).load_wh[0].tolist() == WH
    assert made.slot_s == HOUR


def test_blanks_around_numbers_and_times_do_not_matter(tmp_path: Path) -> None:
    rows = [f"{t:%Y-%m-%d %H:%M} , {kwh(wh, '.')} " for t, wh in hours()]
    assert (
        village(tmp_path, "load").load("\n".join(["time, load", *rows])).load_wh[0].tolist() == WH
    )


def test_a_file_without_times_is_told_why(tmp_path: Path) -> None:
    made = village(tmp_path, "load")
    assert made.refusal("time,load\n") == [
        "meters.csv: has no rows after the header; add the intervals"
    ]
    days = [f"{45443 + i / 24:.9f}".rstrip("0").rstrip(".") for i in range(72)]
    rows = [f"{day},{kwh(wh, '.')}" for day, wh in zip(days, WH, strict=True)]
    assert made.load("\n".join(["time,load", *rows])).load_wh[0].tolist() == WH, "serial dates"
    (found,) = made.refusal("name,load\nada,1\nben,2\n")
    assert "no column holds times; its columns: 'name, load'" in found


@pytest.mark.parametrize("header", ["METER,START,ENERGY_WH", "Meter,Start,Import_Wh,Export_Wh"])
def test_usual_names_of_a_long_file_count_in_any_case(tmp_path: Path, header: str) -> None:
    more = ",0" * (header.count(",") - 2)
    rows = [f"m1,{t:%Y-%m-%d %H:%M},{wh}{more}" for t, wh in hours()]
    series = "m1/import" if more else "m1"
    made = village(tmp_path, series, format="long")
    assert made.load("\n".join([header, *rows])).load_wh[0].tolist() == WH
