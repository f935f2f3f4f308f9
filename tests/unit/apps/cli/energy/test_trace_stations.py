"""`trace --stations`: from an operator's exports to the stations' files and their page."""

import json
import re
import shutil
from datetime import UTC, datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from tests.support.operator_region import (
    FEEDS,
    METERS,
    SLOTS,
    STATIONS,
    format_start,
    read_station,
    write_grid,
    write_meters,
    write_region,
    write_table,
)
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.core.errors import InputError
from gridpact.energy.carbon.stations import tracing

EXAMPLE = Path(__file__).parents[5] / "examples" / "grid-operator"
CONSTANT = ("--factor", "import=0.4")
WINDY = SLOTS[1][1]
"""The meters of a slot in which anger has 267 g/kWh."""
GOOD = [meters for _, meters, _ in SLOTS[:4]]
ANGER = [expected[0] for _, _, expected in SLOTS[:4]]


@pytest.fixture
def folder(tmp_path):
    write_region(tmp_path)
    return tmp_path


def run(folder, *options, network="grid"):
    files = ("--stations", "stations.csv", "--injections", "meters.csv", "--out", "public")
    return call("market", "trace", network, *files, *options, cwd=folder)


def trace(folder, *options):
    done = run(folder, *options, "--json")
    assert done.code == 0, done.err
    return json.loads(done.out)


def reject(folder, *options):
    done = run(folder, *options)
    assert done.code == 2, done.out
    assert not (folder / "public").exists()
    return " ".join(done.err.split())


def read_values(folder, stem="anger"):
    return list(read_station(folder, stem).values())


def list_causes(report):
    return {(entry["cause"], entry["name"]): entry["slots"] for entry in report["empty"]}


def edit_stations(folder, old, new):
    assert old in STATIONS
    (folder / "stations.csv").write_text(STATIONS.replace(old, new), encoding="utf-8")


@pytest.mark.parametrize("values_at_once", [6, 12, 2**16])
def test_the_stations_have_the_independently_calculated_values(folder, monkeypatch, values_at_once):
    monkeypatch.setattr(tracing, "VALUES_AT_ONCE", values_at_once)
    report = trace(folder, "--imports", "imports.csv")
    for column, stem in enumerate(("anger", "kirchweg", "schule")):
        assert read_values(folder, stem) == [row and row[column] for _, _, row in SLOTS]
    assert len(list((folder / "public/stations").iterdir())) == 3  # A plant's would show its runs.
    assert list_causes(report) == {
        ("no_reading", "upstream"): 1,
        ("negative_remainder", "upstream"): 1,
    }
    assert report["empty"][0]["periods"][0]["start"].startswith("2024-06-03T11:15")
    assert [(gap["station"], gap["slots"]) for gap in report["estimated"]] == [("schule", 1)]
    assert (report["slots"], report["traced_slots"]) == (7, 5)
    assert report["estimated_share"] == pytest.approx(3300 / 4500, abs=0.001)


def test_the_terminal_names_each_gap_and_the_page_lists_each_station(folder):
    edit_stations(folder, "anger,anger", "<b>Anger,anger")
    done = run(folder, *CONSTANT, "--plot", "public")
    page = (folder / "public/carbon.html").read_text(encoding="utf-8")
    for text in (done.out, page):
        assert all(f"2024-06-03 13:{minute}" in text for minute in ("00", "15", "30"))
    assert '<a href="stations/b-anger.csv">&lt;b&gt;Anger</a>' in page
    assert page.count('<td class="curve"><svg') == 3


def read_curves(folder):
    page = (folder / "public/carbon.html").read_text(encoding="utf-8")
    data = json.loads(re.search(r'id="page-data">(.*?)</script>', page)[1])
    curves = data["figures"]["carbon-intensity"]["data"]
    return page, {curve["name"]: dict(zip(curve["x"], curve["y"], strict=True)) for curve in curves}


def test_the_page_weights_its_means_by_consumption(folder):
    write_meters(folder, [WINDY, (900, 0, 0, 300, 0), (1800, 0, 0, 600, 0)])
    trace(folder, *CONSTANT, "--plot", "public")
    page, curves = read_curves(folder)
    # In the first slot, 450 kW have 267 g/kWh, 150 kW have none, and 300 kW have 380.
    assert next(iter(curves["Mean station"].values())) == 260
    assert f"{(900 * 260 + 2700 * 400) / 3600:.0f} g/kWh" in page


def test_the_page_draws_a_gap_at_its_local_time_when_the_clocks_go_back(tmp_path):
    shutil.copytree(EXAMPLE, tmp_path, dirs_exist_ok=True)
    trace(tmp_path, "--imports", "imports.csv", "--plot", "public")
    page, curves = read_curves(tmp_path)
    gaps = [time[11:16] for time, grams in curves["Import"].items() if grams is None]
    assert gaps == ["09:00", "09:15", "14:15"]
    assert "2026-10-25 09:00 to 09:30" in page


def test_a_gap_is_not_copied_from_an_earlier_day(folder):
    rows = [GOOD[slot % 4] for slot in range(9 * 96)]
    rows[-30] = (None, *rows[-30][1:])
    rows[-20] = (*rows[-20][:3], None, rows[-20][4])
    write_meters(folder, rows)
    report = trace(folder, *CONSTANT)
    assert list_causes(report) == {("no_reading", "upstream"): 1}
    assert [(gap["station"], gap["slots"]) for gap in report["estimated"]] == [("schule", 1)]
    assert read_values(folder)[-30] is None


def test_losses_are_not_given_to_the_stations(folder):
    # 100 km of line lose 20 kW of 900, so anger draws 580 kW where 600 would be right without.
    write_grid(folder, {"anger": "werk", "schule": "anger"}, length_km=100)
    rows = [("anger", "anger", 3000, "", ""), ("schule", "schule", 2000, "", "")]
    write_table(folder / "stations.csv", STATIONS.partition("\n")[0], rows)
    write_meters(folder, [(900, 300)] * 2, ("upstream", "schule"))
    assert trace(folder, *CONSTANT)["estimated_share"] == pytest.approx(577 / 877, abs=0.002)


def test_each_external_grid_balances_its_own_stations(folder):
    write_grid(folder, FEEDS | {"dorf": "ost"}, (("upstream", "werk"), ("east", "ost")))
    edit_stations(folder, "sun,", "dorf,dorf,1000,100,\nsun,")
    write_meters(folder, [(*WINDY[:-1], 0, 100), (*WINDY, None), (*GOOD[2], 50)], (*METERS, "east"))
    report = trace(folder, *CONSTANT, "--factor", "east=0.1")
    assert read_values(folder) == [(267, 267), (267, 267), (114, 89)]
    assert read_values(folder, "dorf") == [(100, 100), None, (100, 50)]
    assert list_causes(report) == {("no_reading", "east"): 1}


def test_rows_name_the_meters_of_parallel_transformers(folder):
    edit_stations(folder, "sun,", "Trafo 1,werk,,,import\nTrafo 2,werk,,,import\nsun,")
    rows = [(row[0] - 100, 100, *row[1:]) for row in GOOD]
    write_meters(folder, rows, ("Trafo 1", "Trafo 2", *METERS[1:]))
    trace(folder, *CONSTANT)
    assert read_values(folder) == ANGER


def test_plants_at_one_bus_mix_and_take_their_own_factors(folder):
    edit_stations(folder, "wind,wind,0,0,wind-onshore", "wind,heizwerk,0,0,biogas")
    write_meters(folder, [(100, -200, -200, 300, 0), (500, 0, 0, 300, 0)])
    trace(folder, *CONSTANT, "--factor", "wind=0.03", "--factor", "heizwerk=0.57")
    assert read_values(folder, "schule") == [(300, 300), (400, 400)]


@pytest.mark.parametrize("layout", ["wide", "long"])
@pytest.mark.parametrize(("day", "slots"), [("2024-03-31", 92), ("2024-10-27", 100)])
def test_a_german_export_in_mw_passes_a_change_of_the_clocks(folder, layout, day, slots):
    names = ("upstream", "WP St. Veit 2.1", "Gas Heizwerk", "Schule Bezugsweg", "PV Export")
    table = STATIONS.replace(",", ";")
    for old, new in zip(METERS[1:], names[1:], strict=True):
        table = table.replace(f"\n{old};", f"\n{new};")
    (folder / "stations.csv").write_text(table, encoding="cp1252")
    berlin = ZoneInfo("Europe/Berlin")
    first = datetime.fromisoformat(day).replace(tzinfo=berlin).astimezone(UTC)
    starts = [first + timedelta(minutes=15 * slot) for slot in range(slots)]
    cells = [[f"{kw / 1000:.4f}".replace(".", ",") for kw in GOOD[i % 3]] for i in range(slots)]
    cells[30][0], cells[31][1], cells[32][3], cells[33][2] = "", "-9999", "#WERT!", "3,4E+38"
    rows = [
        (f"{(start + timedelta(minutes=15)).astimezone(berlin):%d.%m.%Y %H:%M}", *values)
        for slot, (start, values) in enumerate(zip(starts, cells, strict=True))
        if slot != 50
    ]
    header = ";".join(["Zeitstempel", *(f"{name} P [MW]" for name in names)])
    if layout == "long":
        header = "Zeitstempel;Messstelle;Wert;Einheit"
        rows = [(row[0], name, row[i + 1], "MW") for i, name in enumerate(names) for row in rows]
    write_table(folder / "meters.csv", header, rows, ";")
    report = trace(folder, *CONSTANT)
    expected = {start.isoformat(): ANGER[i % 3] for i, start in enumerate(starts)}
    expected |= {starts[slot].isoformat(): None for slot in (30, 31, 33, 50)}
    published = read_station(folder, "anger")
    assert published.pop(starts[32].isoformat()) is not None
    del expected[starts[32].isoformat()]
    assert published == expected
    assert [gap["station"] for gap in report["estimated"]] == [names[3]]


@pytest.mark.parametrize(
    ("header", "convert"),
    [
        (
            "upstream Bezug kWh,upstream Einspeisung kWh,wind Einspeisung kWh,heizwerk kWh",
            lambda up, wind, gas: (max(up, 0) / 4, max(-up, 0) / 4, -wind / 4, gas / 4),
        ),
        (
            "Upstream P (MW),Upstream Q (Mvar),wind_kw,heizwerk (W)",
            lambda up, wind, gas: (up / 1000, 0.5, wind, gas * 1000),
        ),
    ],
)
def test_columns_may_state_directions_units_and_other_quantities(folder, header, convert):
    rows = [(format_start(i), *convert(*row[:3]), *row[3:]) for i, row in enumerate(GOOD)]
    write_table(folder / "meters.csv", f"start,{header},schule kW,sun kW", rows)
    trace(folder, *CONSTANT)
    assert read_values(folder) == ANGER


def test_a_missing_unit_is_asked_for_and_never_guessed(folder):
    rows = [(format_start(i), *(kw / 1000 for kw in row)) for i, row in enumerate(GOOD)]
    write_table(folder / "meters.csv", ",".join(["start", *METERS]), rows)
    assert "--set unit=mw" in reject(folder, *CONSTANT)
    trace(folder, *CONSTANT, "--set", "unit=mw")
    assert read_values(folder) == ANGER


@pytest.mark.parametrize("is_long", [False, True])
@pytest.mark.parametrize("meter", ["upstream", "wind", "schule"])
def test_a_wrong_sign_is_rejected_with_the_option_that_corrects_it(folder, meter, is_long):
    row = [-kw if name == meter else kw for name, kw in zip(METERS, WINDY, strict=True)]
    write_meters(folder, [row] * 24)
    if is_long:
        pairs = list(zip(METERS, row, strict=True))
        rows = [(format_start(slot), *pair) for slot in range(24) for pair in pairs]
        write_table(folder / "meters.csv", "start,station,kW", rows)
    assert f"--set columns.{meter}=export" in reject(folder, *CONSTANT)
    trace(folder, *CONSTANT, "--set", f"columns.{meter}=export")
    assert set(read_values(folder)) == {(267, 267)}


def test_a_wrong_sign_is_rejected_although_windy_slots_would_fit_it(folder):
    write_meters(folder, [(-900, 0, 0, 300, 0)] * 4 + [(100, -1000, 0, 300, 0)] * 12)
    assert "--set columns.upstream=export" in reject(folder, *CONSTANT)


@pytest.mark.parametrize("column", ["schule kWh", "schule PV (kW)", "schule Prognose (kW)"])
def test_a_further_column_of_a_station_is_not_added_to_its_meter(folder, column):
    header = ",".join(["start", *(f"{name} (kW)" for name in METERS), column])
    write_table(
        folder / "meters.csv", header, [(format_start(i), *r, 75) for i, r in enumerate(GOOD)]
    )
    assert "=unused" in reject(folder, *CONSTANT)
    trace(folder, *CONSTANT, "--set", f"columns.{column}=unused")
    assert read_values(folder) == ANGER


@pytest.mark.parametrize(
    ("row", "cause"),
    [
        ((400, None, -200, 300, 0), ("no_reading", "wind")),
        ((400, -300, -200, 300, None), ("no_sun", None)),
        ((400, -300, -200, 300, -50), ("no_sun", None)),
        ((41_234, -300, -200, 300, 0), ("excessive_remainder", "upstream")),
        ((2_000_000, -300, -200, 2_000_000, 0), ("no_power_flow", None)),
    ],
)
def test_a_bad_slot_stays_empty_and_spares_the_others(folder, row, cause):
    write_grid(folder, length_km=1)
    write_meters(folder, [GOOD[0], row, GOOD[0]])
    assert list_causes(trace(folder, *CONSTANT)) == {cause: 1}
    assert read_values(folder) == [(400, 400), None, (400, 400)]


def test_a_slot_without_the_imports_intensity_stays_empty(folder):
    write_meters(folder, GOOD)
    rows = [(format_start(slot), grams) for slot, grams in enumerate((400, "", 400))]
    write_table(folder / "imports.csv", "start,CO2 (g/kWh)", rows)
    assert list_causes(trace(folder, "--imports", "imports.csv")) == {("no_intensity", None): 2}
    assert read_values(folder) == [ANGER[0], None, ANGER[2], None]


def test_intensities_below_one_gram_are_rejected(folder):
    rows = [(format_start(slot), 400) for slot in range(7)]
    write_table(folder / "imports.csv", "start,mg_per_kwh", rows)
    assert "imports.csv" in reject(folder, "--imports", "imports.csv")


def test_an_unknown_meter_is_rejected_with_the_nearest_name(folder):
    write_meters(folder, GOOD, (*METERS[:3], "schuhle", "sun"))
    assert "did you mean 'schule'" in reject(folder, *CONSTANT)
    assert trace(folder, *CONSTANT, "--set", "columns.schuhle=unused")["estimated_share"] == 1


@pytest.mark.parametrize("absent", ["upstream", "heizwerk", "sun"])
def test_a_meter_that_cannot_be_estimated_is_required(folder, absent):
    kept = [index for index, name in enumerate(METERS) if name != absent]
    write_meters(folder, [[row[i] for i in kept] for row in GOOD], [METERS[i] for i in kept])
    assert ("solar plant" if absent == "sun" else absent) in reject(folder, *CONSTANT)


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        ("anger,anger", "anger,angr", "'anger'"),
        ("anger,anger", "anger,", "stations.csv:2"),
        ("anger,anger", "Schule,anger", "stations.csv:4"),
        ("anger,anger", "schule!,anger", "schule.csv"),
        ("anger,anger", "..,anger", "stations.csv:2"),
        ("anger,anger", "upstream,anger", "'upstream'"),
        ("3000", "-3", "'-3'"),
        ("3000", "viel", "'viel'"),
        ("wind-onshore", "biogas", "--factor"),
        ("pv_kw", "pv_kwp", "'pv_kw'"),
    ],
)
def test_a_faulty_table_of_stations_is_rejected(folder, old, new, shown):
    edit_stations(folder, old, new)
    assert shown in reject(folder, *CONSTANT)


@pytest.mark.parametrize(
    ("options", "shown"),
    [
        ((), "--imports"),
        (("--factor", "import=0.3..0.4"), "--factor import"),
        ((*CONSTANT, "--factor", "heizwrk=0.5"), "'heizwerk'"),
        ((*CONSTANT, "--hours", "1"), "--hours"),
        ((*CONSTANT, "--set", "time_zone=Mars"), "time_zone"),
    ],
)
def test_faulty_options_are_rejected(folder, options, shown):
    assert shown in reject(folder, *options)


def test_the_example_of_the_guide_gives_the_output_that_the_guide_shows(tmp_path):
    root = Path(__file__).parents[5]
    shutil.copytree(root / "examples/grid-operator", tmp_path, dirs_exist_ok=True)
    done = run(tmp_path, "--imports", "imports.csv")
    assert done.code == 0, done.err
    guide = (root / "docs/how-to/grid-operators.md").read_text(encoding="utf-8")
    assert [line for line in done.out.replace("\\", "/").splitlines() if line not in guide] == []


def test_a_pandapower_file_names_its_buses_and_its_external_grid(folder):
    line = {"length_km": 1, "r_ohm_per_km": 0.1, "x_ohm_per_km": 0.1, "from_bus": 0}
    tables = {
        "bus": [{"name": name, "vn_kv": 20} for name in ("UW", "St. Anna", "Kabel", "Kabel")],
        "line": [line | {"to_bus": bus} for bus in (1, 2, 3)],
        "ext_grid": [{"name": "110 kV", "bus": 0}],
    }
    frames = {
        name: {
            "_class": "DataFrame",
            "orient": "index",
            "_object": json.dumps(dict(enumerate(rows))),
        }
        for name, rows in tables.items()
    }
    net = {"_class": "pandapowerNet", "_object": frames | {"version": "3.0.0"}}
    (folder / "net.json").write_text(json.dumps({"_module": "pandapower.auxiliary", **net}))
    write_meters(folder, [(500,)] * 2, ["110 kV"])
    for bus, code in (("Kabel", 2), ("4", 2), ("bus-3", 0), ("3", 0), ("3.0", 0)):
        rows = [("a", "St. Anna", 1000, "", ""), ("b", bus, 1000, "", "")]
        write_table(folder / "stations.csv", STATIONS.partition("\n")[0], rows)
        assert run(folder, *CONSTANT, network="net.json").code == code
    assert read_values(folder, "b") == [(400, 400)] * 2


@pytest.mark.parametrize("cells", [",200,", "0,200,", ",200,pv-rooftop"])
def test_a_row_without_yearly_consumption_is_named_as_a_plant(folder, cells):
    assert not any("anger" in note for note in trace(folder, *CONSTANT)["notes"])
    edit_stations(folder, "3000,200,", cells)
    report = trace(folder, *CONSTANT)
    assert [station["station"] for station in report["stations"]] == ["kirchweg", "schule"]
    assert any("anger" in note for note in report["notes"])


@pytest.mark.parametrize(
    "loads_mw",
    [(1, 1, 1, 1), ("x", 1, 1, 1), (1, None, 1, 1), (1, 1, 1, 90_000)],
    ids=["complete", "faulty", "no rows", "no solution"],
)
def test_totals_of_injections_are_complete_or_empty(folder, loads_mw):
    rows = [(format_start(slot), "anger", mw) for slot, mw in enumerate(loads_mw) if mw]
    write_table(folder / "loads.csv", "start,bus,load_mw", rows)
    command = ("market", "trace", "csv:grid", "--injections", "loads.csv", "--factor", "import=0.4")
    report = json.loads(call(*command, "--json", cwd=folder).out)
    assert report["snapshots"] == loads_mw.count(1)
    assert {total is None for total in report["totals"].values()} == {report["snapshots"] < 4}
    assert call(*command, cwd=folder).code == 0


def test_life_cycle_intensities_stop_every_kind_of_trace(folder):
    rows = [(format_start(slot), 400) for slot in range(7)]
    write_table(folder / "lca.csv", "start,CO2 (LCA) g/kWh", rows)
    assert "lca.csv" in reject(folder, "--imports", "lca.csv")
    write_table(folder / "loads.csv", "start,bus,load_mw", [(format_start(0), "anger", 1)])
    options = ("--injections", "loads.csv", "--imports", "lca.csv", "--json")
    done = call("market", "trace", "csv:grid", *options, cwd=folder)
    assert (done.code, "lca.csv" in done.out + done.err) == (2, True)
    with pytest.raises(InputError, match=r"lca\.csv"):
        gridpact.trace(
            f"csv:{folder / 'grid'}", injections=folder / "loads.csv", imports=folder / "lca.csv"
        )


def test_settings_need_stations(folder):
    done = call("market", "trace", "grid", *CONSTANT, "--set", "unit=mw", cwd=folder)
    assert (done.code, "--stations" in done.err) == (2, True)


@pytest.mark.parametrize(
    ("name", "stem"),
    [("../Müllerstraße 1/2", "muellerstrasse-1-2"), ("AUX", "aux-station"), ("Центр", "центр")],
)
def test_a_files_name_is_safe(folder, name, stem):
    edit_stations(folder, "anger,anger", f"{name},anger")
    assert trace(folder, *CONSTANT)["stations"][0]["file"] == f"stations/{stem}.csv"
    assert read_values(folder, stem)[:4] == ANGER


def test_a_repeated_run_never_leaves_a_published_file_absent(folder, monkeypatch):
    trace(folder, *CONSTANT)
    published = folder / "public/stations"
    (published / "index.html").write_text("mine", encoding="utf-8")
    edit_stations(folder, "kirchweg,kirchweg", "Kirche,kirchweg")
    rename, presence = Path.rename, []

    def observe(path, target):
        moved = rename(path, target)
        presence.append((published / "anger.csv").exists())
        return moved

    monkeypatch.setattr(Path, "rename", observe)
    trace(folder, "--factor", "import=0.1")
    assert presence
    assert all(presence)
    assert read_values(folder)[0] == (100, 100)
    names = {path.name for path in published.iterdir()}
    assert names == {"anger.csv", "kirche.csv", "schule.csv", "index.html"}
    assert run(folder).code == 2
    assert read_values(folder)[0] == (100, 100)


def test_a_run_replaces_only_the_rows_of_its_own_period(folder):
    trace(folder, *CONSTANT)
    earlier = read_station(folder, "anger")
    header, *rows = (folder / "meters.csv").read_text(encoding="utf-8").splitlines()
    (folder / "meters.csv").write_text("\n".join([header, *rows[1:3]]), encoding="utf-8")
    trace(folder, "--factor", "import=0.1")
    later = read_station(folder, "anger")
    assert list(later) == list(earlier)
    assert [later[start] != earlier[start] for start in earlier] == [0, 1, 1, 0, 0, 0, 0]


@pytest.mark.parametrize("content", [b"", b"\xff\xfe", b"day,a,b\nMonday,1,2\n"])
def test_a_foreign_file_with_a_stations_name_is_kept_apart(folder, content):
    published = folder / "public/stations"
    trace(folder, *CONSTANT)
    expected = read_station(folder, "anger")
    (published / "anger.csv").write_bytes(content)
    trace(folder, *CONSTANT)
    assert read_station(folder, "anger") == expected
    assert content in [path.read_bytes() for path in published.iterdir()]
