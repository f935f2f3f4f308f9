"""A community imports a published series of the grid's carbon intensity."""

import hashlib
import json
from datetime import UTC, datetime, timedelta

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.trading_community import admit, day, found, init, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, press, send_files

from gridpact.community.office import MARKET, Office
from gridpact.core.model import CarbonStatement
from gridpact.ledger.carbon.intensities import get_intensities
from gridpact.ledger.rules.keys import carbon_key

MIDNIGHT = datetime(2026, 10, 31, 23, tzinfo=UTC)
"""The start of day 1 in Vienna."""
GAS = SUN[:-1] + "7"


def write_series(path, grams_by_hour):
    """Write a station's file. Hours count from the start of day 1."""
    rows = (
        f"{(MIDNIGHT + timedelta(hours=hour)).isoformat()},{grams},1\n"
        for hour, grams in grams_by_hour.items()
    )
    path.parent.mkdir(exist_ok=True)
    path.write_text("start,incoming (g CO2/kWh),street (g CO2/kWh)\n" + "".join(rows), "utf-8")
    return path


def count_slots(*arguments):
    """Run a command, and return the slots or rows of each finding on intensities."""
    findings = json.loads(run("community", *arguments, "--json"))["findings"]
    return {
        item["code"].removeprefix("intensities_"): item["values"].get("count")
        for item in findings
        if item["code"].startswith("intensities_") and item["code"] != "intensities_read"
    }


def read_day(folder, number):
    return get_intensities(Office.open(folder).view, MARKET, str(day(number)))


def test_a_republished_series_adds_only_its_new_values(tmp_path):
    folder = found(tmp_path, "auction", "--carbon", "300").folder
    path = write_series(tmp_path / "Mühlstraße.csv", dict.fromkeys(range(-2, 30), 100) | {3: ""})
    assert count_slots("import", folder, path) == {"taken": 29, "missing": 19, "unused": None}
    first = read_day(folder, 1)
    assert first.mg_per_kwh == [100_000] * 3 + [None] + [100_000] * 20
    assert (first.source, first.file_hash) == (
        "Muhlstrasse",
        hashlib.sha256(path.read_bytes()).digest(),
    )
    nonce = Office.open(folder).nonce
    run("community", "import", folder, path, "--strict")
    assert Office.open(folder).nonce == nonce

    run("community", "advance", folder, day(5))  # Day 1 becomes final.
    later = {2: 100, 3: 50} | dict.fromkeys(range(28, 48), 200) | {48: -999, 49: 70}
    write_series(folder / "inbox" / "north.csv", later)
    counts = count_slots("inbox", folder, "--min-age", 0)
    assert counts == {"taken": 21, "replaced": 2, "known": 1, "late": 1, "missing": 23, "faulty": 1}
    assert (folder / "inbox" / "imported" / "north.csv").exists()
    assert read_day(folder, 1) == first
    second = read_day(folder, 2)
    assert second.mg_per_kwh == [100_000] * 4 + [200_000] * 20
    assert second.source == "Muhlstrasse + north"
    too_late = write_series(tmp_path / "late.csv", {0: 5, 1: 5})
    assert call("community", "import", folder, too_late, "--strict").code != 0


def test_an_upload_fits_a_long_day_of_short_slots_in_one_transaction(tmp_path):
    options = ("--carbon", "300", "--start", "2026-10-25", "--slot-minutes", 1)
    folder = found(tmp_path, "auction", *options).folder
    path = write_series(tmp_path / "a.csv", {hour - 169: hour + 1 for hour in range(25)})
    with clicking(folder) as client:
        press(client, send_files(client, "/office/readings", path), "Import intensities")
    assert read_day(folder, -6).mg_per_kwh == [(step // 12 + 1) * 1000 for step in range(300)]


def write_hours(path, header, row):
    """Write a table with a row for each hour of day 1, in which {} stands for the start."""
    starts = ((MIDNIGHT + timedelta(hours=hour)).isoformat() for hour in range(24))
    path.parent.mkdir(exist_ok=True)
    path.write_text("\n".join([header, *map(row.format, starts)]) + "\n", "utf-8")
    return path


def write_national(folder):
    header = "Area;Time;Load (MW);Pumping (MW);CO2 (g/kWh)"
    return write_hours(folder / "national.csv", header, "France;{};60000;-40;70")


def write_history(folder):
    records = [
        {
            "carbonIntensity": 70,
            "datetime": f"{MIDNIGHT + timedelta(hours=hour):%Y-%m-%dT%H:%M}:00.000Z",
            "emissionFactorType": "direct",
        }
        for hour in range(24)
    ]
    folder.mkdir(exist_ok=True)
    (folder / "history.json").write_text(json.dumps({"zone": "AT", "history": records}), "utf-8")
    return folder / "history.json"


@pytest.mark.parametrize("write", [write_national, write_history])
@pytest.mark.parametrize("route", ["command", "inbox", "page"])
def test_a_file_that_names_no_members_meter_is_a_series(tmp_path, write, route):
    folder = found(tmp_path, "auction", "--carbon", "300").folder
    expected = {"taken": 24}
    if route == "command":
        assert count_slots("import", folder, write(tmp_path), "--strict") == expected
    elif route == "inbox":
        write(folder / "inbox")
        assert count_slots("inbox", folder, "--min-age", 0) == expected
    else:
        with clicking(folder) as client:
            page = send_files(client, "/office/readings", write(tmp_path))
            press(client, page, "Import intensities")
    assert read_day(folder, 1).mg_per_kwh == [70_000] * 24


def test_a_members_file_with_intensities_stays_a_meter_file(tmp_path):
    folder = found(tmp_path, "auction", "--carbon", "300").folder
    run("community", "advance", folder, day(2))
    header = "meter,start,import_wh,CO2 (g/kWh)"
    faulty = write_hours(tmp_path / "a.csv", header, ADA + ",{},-500,400")
    assert call("community", "import", folder, faulty).code == 2
    assert read_day(folder, 1) is None
    valid = write_hours(tmp_path / "a.csv", header, ADA + ",{},500,400")
    report = run("community", "import", folder, valid, write_national(tmp_path), "--json")
    assert json.loads(report)["consumption_wh"] == 24 * 500
    assert read_day(folder, 1).mg_per_kwh == [70_000] * 24


@pytest.mark.parametrize(
    ("header", "row", "is_neither"),
    [
        ("start,intensity", "{},400", True),
        ("start,value", "01/11/2026 {0[11]}{0[12]}:00,400", True),  # The reader has a question.
        ("meter,start,import_wh", "stranger,{},400", True),
        ("Area,Time,Load (MW),CO2 (g/kWh)", "France,{},60000,0.07", True),
        ("meter,start,import_wh", ADA + ",{},-400", False),
    ],
)
def test_a_file_of_neither_kind_is_rejected_as_both(tmp_path, header, row, is_neither):
    folder = found(tmp_path, "auction", "--carbon", "300").folder
    nonce = Office.open(folder).nonce
    done = call("community", "import", folder, write_hours(tmp_path / "a.csv", header, row))
    assert (done.code, Office.open(folder).nonce) == (2, nonce)
    assert ("meter" in done.err and "intensities" in done.err) == is_neither


def test_a_community_without_carbon_rejects_a_series(tmp_path):
    folder = init(tmp_path)
    done = call("community", "import", folder, write_series(tmp_path / "a.csv", {0: 9, 1: 9}))
    assert done.code == 2
    assert "does not account for carbon" in done.err
    assert read_day(folder, 1) is None


def test_a_month_with_sun_gas_and_a_battery_is_billed_and_audited(tmp_path):
    table = (
        "Name;Zählpunkt;Richtung;bis;Anlage kW;Speicher kW;Technologie\n"
        f"Ada Moser;{ADA};Verbrauch;{day(30)};;;\n"
        f"Sun GmbH;{SUN};Erzeugung;{day(30)};5;;pv-rooftop\n"
        f"Ben Kern;{BEN};;{day(30)};3;2;pv-rooftop\n"
        f"Hotel Post;{GAS};Erzeugung;{day(30)};4;;gas\n"
    )
    options = ("--carbon", "300", "--certificates", "granular", "--start", day(29))
    folder = init(tmp_path, "auction", *options)
    admit(folder, table)
    hours = range(28 * 24, 30 * 24)
    grams = {hour: 50 + 7 * (hour % 31) for hour in hours if hour % 24 != 5}
    rows, expected_g = ["meter,start,import_wh,export_wh"], 0
    for hour in hours:
        sun_wh = 1500 * (8 <= hour % 24 < 16)
        gas_wh = 1000 * (hour % 24 < 10)
        battery_wh = 500 * (18 <= hour % 24 < 21)
        ben_wh = 0 if battery_wh else 1000
        start = (MIDNIGHT + timedelta(hours=hour)).isoformat()
        rows += (f"{ADA},{start},2000,", f"{BEN},{start},{ben_wh},{battery_wh}")
        rows += (f"{SUN},{start},,{sun_wh}", f"{GAS},{start},,{gas_wh}")
        grid_wh = 2000 + ben_wh - sun_wh - gas_wh - battery_wh
        expected_g += 2 * (grid_wh * grams.get(hour, 300) + gas_wh * 610) / (2000 + ben_wh)
    readings = tmp_path / "readings.csv"
    readings.write_text("\n".join(rows) + "\n", "utf-8")
    run("community", "advance", folder, day(31))
    run("community", "import", folder, readings, write_series(tmp_path / "anger.csv", grams))
    run("community", "advance", folder, day(35))
    office = Office.open(folder)
    statements = [office.value(carbon_key("m1", str(day(n))), CarbonStatement) for n in (29, 30)]
    assert abs(sum(item.load_ug for item in statements) / 1e6 - expected_g) < 0.01
    run("community", "close", folder, "2026-11")
    assert Office.open(folder).issued_periods() == {"2026-11"}
    run("ledger", "audit", folder / "ledger")
