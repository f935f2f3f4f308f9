"""Detection reads an unknown format correctly, or asks; each answer that it offers settles it."""

import random
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

from gridpact.core.errors import InputError
from gridpact.energy.metering.catalogue import dump_profile, fits, load_profile
from gridpact.energy.metering.detection.proposal import propose
from gridpact.energy.metering.reader import read_with_gaps
from gridpact.energy.metering.types import AmbiguousFormatError, Flag, ReadOptions
from gridpact.energy.tables.reader import open_table

ZONE = "Europe/Vienna"
MIDNIGHT = datetime(2024, 6, 13)  # noqa: DTZ001 - a wall clock
COUNT = 192
_rng = random.Random(1)
HOME = [_rng.randrange(30, 200) for _ in range(COUNT)]
OTHER = [_rng.randrange(30, 200) for _ in range(COUNT)]
SUN = [_rng.randrange(200, 600) if 32 <= i % 96 < 68 else 0 for i in range(COUNT)]
IS_DAY = [28 <= i % 96 < 88 for i in range(COUNT)]
SHARE = [min(pair) for pair in zip(HOME, [wh // 4 for wh in SUN], strict=True)]
REST = [whole - part for whole, part in zip(HOME, SHARE, strict=True)]
BOTH = [sum(pair) for pair in zip(HOME, OTHER, strict=True)]
NET = [drawn - fed for drawn, fed in zip(HOME, SUN, strict=True)]
NET_SUMS = {
    "/import": sum(wh for wh in NET if wh > 0),
    "/export": sum(-wh for wh in NET if wh < 0),
}
IMPORT, LOAD = {"/import": sum(HOME)}, {"/load": sum(HOME)}
PROSUMER = IMPORT | {"/export": sum(SUN)}


def kwh(energies_wh):
    return ["" if wh is None else f"{wh / 1000:.3f}".replace(".", ",") for wh in energies_wh]


def register(energies_wh):
    return kwh([4_000_000 + sum(energies_wh[: i + 1]) for i in range(COUNT)])


def only(energies_wh, *, by_day):
    return kwh(wh if day == by_day else None for wh, day in zip(energies_wh, IS_DAY, strict=True))


def times(first=0, form="%d.%m.%Y %H:%M"):
    return [f"{MIDNIGHT + timedelta(minutes=15 * i):{form}}" for i in range(first, first + COUNT)]


def write(folder: Path, columns, name="data.csv", above=""):
    """Write a table; a text stands for a column that has it in every row."""
    height = max(len(cells) for cells in columns.values() if not isinstance(cells, str))
    full = [[cells] * height if isinstance(cells, str) else cells for cells in columns.values()]
    rows = [";".join(map(str, row)) for row in (columns, *zip(*full, strict=True))]
    (folder / name).write_text(above + "\n".join(rows), encoding="utf-8")
    return folder / name


def read(path, settings=None):
    return read_with_gaps([path], ReadOptions(ZONE, settings or {}))


def sums(data):
    """Return Wh by meter and role. A meter that is named after the file has no name here."""
    return {
        f"{'' if s.meter in {'data', 'home'} else s.meter}/{s.role}": int(s.energy_wh.sum())
        for s in data.series
    }


CLEAR = {
    "register beside energy": ({"Zählerstand": register(HOME), "Verbrauch": kwh(HOME)}, LOAD),
    "register once a day": (
        {
            "Verbrauch (kWh)": kwh(HOME),
            "Zählerstand": [v if i % 96 == 95 else "" for i, v in enumerate(register(HOME))],
        },
        LOAD,
    ),
    "community shares": (
        {
            "Verbrauch (kWh)": kwh(HOME),
            "Restnetzbezug (kWh)": kwh(REST),
            "Eigendeckung (kWh)": kwh(SHARE),
            "Ideeller Anteil (kWh)": kwh(SUN),
        },
        LOAD,
    ),
    "other quantities": (
        {
            "Anlagennummer": "20481234",
            "Ref": "7310042",
            "Account": "9200 054 1 5",
            "Import kWh": kwh(HOME),
            "Cost (EUR)": kwh(OTHER),
            "NOK_per_kWh": kwh(REST),
            "Blindenergie kvarh": kwh(OTHER),
            "Temperatur": kwh(BOTH),
            "Leistung kW": kwh(4 * wh for wh in HOME),
        },
        IMPORT,
    ),
    "weather and a row number": (
        {
            "Zeile": range(COUNT),
            "Verbrauch (kWh)": kwh(HOME),
            "Globalstrahlung [W/m²]": SUN,
            "Wind (m/s)": kwh(OTHER),
        },
        LOAD,
    ),
    "a phase named A": (
        {"Energy Wh (A)": HOME, "Returned Wh (A)": SUN, "Current (A)": OTHER},
        {"A/import": sum(HOME), "A/export": sum(SUN)},
    ),
    "a period and a unit in the name": (
        {
            "Ada (01.06.2024 - 30.06.2024) Verbrauch - Einheit kWh": kwh(HOME),
            "Ada (01.06.2024 - 30.06.2024) Zählerstand": register(HOME),
        },
        {"Ada/load": sum(HOME)},
    ),
    "names without spaces": (
        {
            "ConsumptionUsageKwh": kwh(HOME),
            "ProductionUsageKwh": kwh(-wh for wh in SUN),
            "ProductionCostsWithTax": kwh(OTHER),
            "GasUsageKwh": kwh(BOTH),
        },
        PROSUMER,
    ),
    "tariff registers without spaces": (
        {"StandNormaal": register(HOME), "StandDal": register(OTHER)},
        {"/import": sum(BOTH[1:])},
    ),
    "peak tariffs": (
        {"On Peak (kWh)": kwh(HOME), "Super Off Peak (kWh)": kwh(OTHER)},
        {"/import": sum(BOTH)},
    ),
    "purchased beside gross consumption": (
        {"Consumption kWh": kwh(BOTH), "Purchased kWh": kwh(HOME), "FeedIn kWh": kwh(SUN)},
        PROSUMER,
    ),
    "tariffs that alternate": (
        {
            "levering_normaal_kwh": only(HOME, by_day=True),
            "levering_laag_kwh": only(HOME, by_day=False),
            "teruglevering_normaal_kwh": only(SUN, by_day=True),
            "teruglevering_laag_kwh": only(SUN, by_day=False),
        },
        PROSUMER,
    ),
    "tariffs beside their sum": (
        {"1.8.0 kWh": kwh(BOTH), "1.8.1 kWh": kwh(HOME), "1.8.2 kWh": kwh(OTHER)},
        {"/import": sum(BOTH)},
    ),
    "delivery beside import": ({"Bezug kWh": kwh(HOME), "Lieferung kWh": kwh(SUN)}, PROSUMER),
    "delivery beside return": (
        {"Lieferung kWh": kwh(HOME), "Rücklieferung kWh": kwh(SUN)},
        PROSUMER,
    ),
    "inverter portal": (
        {
            "Verbrauch kWh": kwh(BOTH),
            "Erzeugung kWh": kwh(2 * wh for wh in SUN),
            "Eigenverbrauch kWh": kwh(OTHER),
            "Netzbezug kWh": kwh(HOME),
            "Einspeisung kWh": kwh(SUN),
        },
        PROSUMER | {"/generation": 2 * sum(SUN)},
    ),
    "export below zero": ({"kWh": kwh(NET)}, NET_SUMS),
    "export above zero": ({"kWh": kwh(-wh for wh in NET)}, NET_SUMS),
    "negative export column": (
        {"Import kWh": kwh(HOME), "Export kWh": kwh(-wh for wh in SUN)},
        PROSUMER,
    ),
    "power that only rises": ({"Import (W)": range(400, 400 + 4 * COUNT, 4)}, {"/import": 37_536}),
    "mean power": ({"Import": [4 * wh for wh in HOME], "Unit": "W"}, IMPORT),
    "names that resemble quantities": (
        {"Costa kWh": kwh(HOME), "Max Kamp kWh": kwh(OTHER)},
        {"Costa/import": sum(HOME), "Max Kamp/import": sum(OTHER)},
    ),
}


@pytest.mark.parametrize("case", CLEAR)
def test_a_clear_file_is_read_in_any_column_order(tmp_path, case):
    columns, expected = CLEAR[case]
    for order in (columns, dict(reversed(columns.items()))):
        assert sums(read(write(tmp_path, {"Zeit": times(), **order}))) == expected


AMBIGUOUS = {
    "no unit": ({"value": kwh(HOME)}, "unit", "kwh", IMPORT),
    "Wh under a heading of kWh": ({"Import kWh": HOME}, "unit", "wh", IMPORT),
    "no direction": ({"kWh": kwh(SUN)}, "columns.kWh", "export", {"/export": sum(SUN)}),
    "delivery alone": ({"Lieferung kWh": kwh(HOME)}, "columns.Lieferung kWh", "import", IMPORT),
    "unknown column": (
        {"Import kWh": kwh(HOME), "Xyz kWh": kwh(OTHER)},
        "columns.Xyz kWh",
        "unused",
        IMPORT,
    ),
    "unnamed column": (
        {"": kwh(OTHER), "Einspeisung kWh": kwh(SUN)},
        "columns.column 2",
        "unused",
        {"/export": sum(SUN)},
    ),
    "meters beside a column that is none": (
        {"Energie (Wh)": OTHER, "Bezugs-Zähler E (Wh)": HOME, "Einspeise-Zähler E (Wh)": SUN},
        "columns.Energie (Wh)",
        "unused",
        {"E/import": sum(HOME), "E/export": sum(SUN)},
    ),
    "battery beside a named meter": (
        {"Bezug Today kWh": kwh(HOME), "Export Today kWh": kwh(SUN), "Charged kWh": kwh(OTHER)},
        "columns.Charged kWh",
        "unused",
        {"Today/import": sum(HOME), "Today/export": sum(SUN)},
    ),
    "daily total in every row": (
        {"Hourly kWh": kwh(HOME), "Daily kWh": kwh([9000] * 96 + [8000] * 96)},
        "columns.Daily kWh",
        "unused",
        IMPORT,
    ),
    "unknown part": (
        {"Abc kWh": kwh(HOME), "Xyz kWh": kwh(REST)},
        "columns.Xyz kWh",
        "unused",
        {"Abc/import": sum(HOME)},
    ),
    "two imports": (
        {"Bezug kWh": kwh(HOME), "Verbrauch kWh": kwh(OTHER)},
        "columns.Verbrauch kWh",
        "unused",
        IMPORT,
    ),
    "part above its whole": (
        {"Import kWh": kwh(HOME), "Restnetzbezug kWh": kwh(BOTH)},
        "columns.Restnetzbezug kWh",
        "unused",
        IMPORT,
    ),
    "register of something else": (
        {"Import kWh": kwh(HOME), "Zählerstand kWh": register(BOTH)},
        "columns.Zählerstand kWh",
        "unused",
        IMPORT,
    ),
    "counter that restarts each day": (
        {
            "Import kWh": kwh(HOME),
            "Import today kWh": kwh(sum(HOME[i - i % 96 : i + 1]) for i in range(COUNT)),
        },
        "columns.Import today kWh",
        "unused",
        IMPORT,
    ),
    "unknown status": (
        {"Import kWh": kwh(HOME), "Status": ["Q7" if i == 150 else "OK" for i in range(COUNT)]},
        "quality.Q7",
        "substitute",
        IMPORT,
    ),
}


@pytest.mark.parametrize("case", AMBIGUOUS)
def test_an_ambiguous_file_offers_the_right_answer_with_its_totals(tmp_path, case):
    columns, key, value, expected = AMBIGUOUS[case]
    path = write(tmp_path, {"Zeit": times(), **columns})
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    assert f"{key}={value}" in str(caught.value)
    assert len(caught.value.interpretations) > 1
    answer = next(i for i in caught.value.interpretations if i.settings.get(key) == value)
    assert sums(read(path, answer.settings)) == expected
    assert answer.import_wh + answer.export_wh == sum(expected.values())


@pytest.mark.parametrize(
    "columns",
    [
        {"Zeit": times()},
        {"Zeit": times(1)},
        {"Ende": times(1), "Beginn": times()},
        {"A": times(1), "B": times()},
        {"Datum": times(0, "%d/%m/%Y"), "Uhrzeit": times(0, "%H:%M")},
        {"Datum": times(0, "%m/%d/%Y"), "Quarter": [i % 96 + 1 for i in range(COUNT)]},
        {"Time (UTC)": times(-8)},
        {"Downloaded": "20.06.2024 09:12", "Zeit": times()},
    ],
    ids="+".join,
)
def test_every_form_of_time_gives_the_same_slots(tmp_path, columns):
    data = read(write(tmp_path, {**columns, "Import kWh": kwh(HOME)}))
    assert data.days[0] == MIDNIGHT.date()
    assert data.series[0].energy_wh.tolist() == HOME


def test_times_that_do_not_reach_midnight_can_be_starts_or_ends(tmp_path):
    path = write(tmp_path, {"Zeit": times(30), "Import kWh": kwh(HOME)})
    with pytest.raises(AmbiguousFormatError, match="--set label=end"):
        read(path)
    assert read(path, {"label": "end"}).series[0].energy_wh[29] == HOME[0]


@pytest.mark.parametrize("zone", [ZONE, "Etc/GMT-1"])
@pytest.mark.parametrize("first", ["2024-03-30", "2024-10-26"])
def test_a_clock_change_shows_whether_a_file_keeps_standard_time(tmp_path, first, zone):
    start_s = datetime.fromisoformat(first).replace(tzinfo=ZoneInfo(zone)).timestamp()
    moments = [datetime.fromtimestamp(start_s + 900 * i, ZoneInfo(zone)) for i in range(COUNT)]
    columns = {"Beginn": [f"{moment:%Y-%m-%d %H:%M}" for moment in moments], "kWh": kwh(HOME)}
    path, settings = write(tmp_path, columns), {}
    if (first, zone) == ("2024-10-26", "Etc/GMT-1"):  # An hour of local time may be missing.
        with pytest.raises(AmbiguousFormatError, match=r"--set time_zone=\+01:00"):
            read(path)
        settings = {"time_zone": "+01:00"}
    data = read(path, settings)
    assert data.series[0].energy_wh[data.starts_s >= start_s][:COUNT].tolist() == HOME


def write_spring_days(folder, energies_wh, label):
    """Write two days of 96 rows, of which the second has the hour that the clocks skip."""
    first = datetime(2024, 3, 30) + timedelta(minutes=15 * (label == "Ende"))  # noqa: DTZ001
    stamps = [f"{first + timedelta(minutes=15 * i):%d.%m.%Y %H:%M}" for i in range(COUNT)]
    return write(folder, {label: stamps, "Einspeisung kWh": kwh(energies_wh)})


@pytest.mark.parametrize("label", ["Beginn", "Ende"])
@pytest.mark.parametrize("padding", [None, 0])
def test_rows_without_energy_in_the_skipped_hour_mean_local_time(tmp_path, padding, label):
    data = read(write_spring_days(tmp_path, [*HOME[:104], *[padding] * 4, *HOME[108:]], label))
    assert data.series[0].energy_wh.tolist() == HOME[:104] + HOME[108:]


def test_an_interval_at_both_names_of_its_end_does_not_mean_standard_time(tmp_path):
    path = write_spring_days(tmp_path, [*HOME[:104], *[None] * 3, HOME[103], *HOME[108:]], "Ende")
    assert read(path).series[0].energy_wh.tolist() == HOME[:104] + HOME[108:]
    path = write_spring_days(tmp_path, [*HOME[:104], *[None] * 3, 999, *HOME[108:]], "Ende")
    with pytest.raises(InputError):
        read(path)


def test_one_row_may_hold_both_passes_of_the_repeated_hour(tmp_path):
    stamps = [f"{day}.10.2024 {hour:02}:00" for day in (26, 27) for hour in range(24)]
    path = write(tmp_path, {"Beginn": stamps, "Bezug kWh": kwh([*HOME[:26], 500, *HOME[27:48]])})
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    data = read(path, caught.value.interpretations[-1].settings)
    assert data.series[0].energy_wh.tolist() == [*HOME[:26], 250, 250, *HOME[27:48]]


@pytest.mark.parametrize("order", [1, -1])
def test_a_register_is_not_reset_in_the_repeated_hour(tmp_path, order):
    hours = [*range(3), *range(2, 24)]
    stamps = [f"27.10.2024 {hour:02}:{minute:02}" for hour in hours for minute in (0, 15, 30, 45)]
    columns = {"Zeit": stamps[::order], "Bezug kWh": register(HOME)[:100][::order]}
    assert sums(read(write(tmp_path, columns))) == {"/import": sum(HOME[1:100])}


@pytest.mark.parametrize(("zone", "delay"), [(ZONE, 0), ("+01:00", 4)])
def test_a_night_without_energy_does_not_show_the_clock(tmp_path, zone, delay):
    path = write_spring_days(tmp_path, SUN, "Beginn")
    with pytest.raises(AmbiguousFormatError, match="the night has no energy"):
        read(path)
    energies_wh = read(path, {"time_zone": zone}).series[0].energy_wh
    assert energies_wh[124 + delay :][:36].tolist() == SUN[128:164]


def test_a_profile_with_standard_time_can_be_stored(tmp_path):
    profile = read(write_spring_days(tmp_path, HOME, "Beginn")).formats[0].profile
    (tmp_path / "format.toml").write_text(dump_profile(profile), encoding="utf-8")
    assert load_profile(tmp_path / "format.toml").time.zone == "+01:00"


def test_one_mislabelled_hour_does_not_mean_standard_time(tmp_path):
    stamps = [f"2024-03-31 {hour:02}:00" for hour in range(24) if hour != 3]
    with pytest.raises(InputError, match="02:00 does not exist"):
        read(write(tmp_path, {"Beginn": stamps, "kWh": kwh(HOME[:23])}))


def test_dates_with_spaces_after_the_dots_have_the_day_first(tmp_path):
    stamps = [stamp.replace(". 06.", ". 6.") for stamp in times(form="%d. %m. %Y %H:%M:%S")]
    data = read(write(tmp_path, {"Čas": stamps, "kWh": kwh(HOME)}))
    assert (data.days[0], data.series[0].energy_wh.tolist()) == (MIDNIGHT.date(), HOME)


@pytest.mark.parametrize(
    ("first", "form"), [(0, "%H:%M"), (1, "%H:%M"), (0, "%I:%M %p"), (1, "%I:%M %p")]
)
def test_a_row_for_each_day_is_split_by_direction(tmp_path, first, form):
    days = [HOME[:96], HOME[96:], SUN[:96], SUN[96:]]
    columns = {
        "Type": ["Import kWh"] * 2 + ["Export kWh"] * 2,
        "Date": ["13.06.2024", "14.06.2024"] * 2,
        "Estimated?": ["N", "Y", "N", "N"],
        "Max": kwh(map(max, days)),
        "Total": kwh(map(sum, days)),
    }
    columns |= dict(zip(times(first, form), map(kwh, zip(*days, strict=True)), strict=False))
    path = write(tmp_path, columns)
    data = read(path)
    assert {s.role: s.energy_wh.tolist() for s in data.series} == {"import": HOME, "export": SUN}
    assert data.series[0].flags.tolist() == [Flag.MEASURED] * 96 + [Flag.SUBSTITUTE] * 96
    assert fits(data.formats[0].profile, open_table(path))


def test_a_day_that_does_not_begin_at_midnight_is_rejected(tmp_path):
    columns = {"Date": ["13.06.2024"]} | dict.fromkeys(times(24, "%H:%M"), "0,1")
    with pytest.raises(InputError, match="do not span a calendar day"):
        read(write(tmp_path, columns))


@pytest.mark.parametrize(
    ("name", "values"),
    [("data.csv", [f"{wh},4" for wh in HOME]), ("data_in_kWh.csv", HOME)],
)
def test_the_kwh_of_a_business_are_not_taken_for_wh(tmp_path, name, values):
    with pytest.raises(AmbiguousFormatError, match="--set unit=kwh"):
        read(write(tmp_path, {"Zeit": times(), "Energie": values}, name))


def test_a_little_energy_at_night_does_not_make_a_plant_a_consumer(tmp_path):
    curve = [wh + 5 for wh in SUN]
    columns = {"Zeit": times(), "Energie kWh": kwh(curve), "Summe kWh": kwh(curve)}
    with pytest.raises(AmbiguousFormatError, match="like a PV plant") as caught:
        read(write(tmp_path, columns))
    assert caught.value.interpretations[0].export_wh == sum(curve)


def test_the_time_of_a_revision_is_not_the_time_of_the_interval(tmp_path):
    columns = {
        "Revised": [f"{day} 06:18:33" for day in times(96, "%d.%m.%Y")],
        "Date": times(form="%d.%m.%Y"),
        "Start": times(form="%H:%M"),
        "kWh": kwh(HOME),
    }
    data = read(write(tmp_path, columns))
    assert (data.days[0], data.series[0].energy_wh.tolist()) == (MIDNIGHT.date(), HOME)


def test_a_long_file_is_split_by_meter_direction_and_unit(tmp_path):
    kinds = [
        ("AT001", "1-1:1.29.0", "kWh", HOME),
        ("AT001", "1-1:2.29.0", "kWh", SUN),
        ("AT001", "1-1:3.29.0", "kvarh", BOTH),
        ("AT002", "1-1:1.29.0", "kWh", OTHER),
    ]
    rows = [
        (number, time, meter, code, unit, kwh(curve)[i], "L3" if i == 5 else "L1")
        for number, (meter, code, unit, curve) in enumerate(kinds, start=100)
        for i, time in enumerate(times())
    ]
    header = ("Nr", "Zeit", "Zählpunkt", "OBIS", "Einheit", "Wert", "Qualität")
    data = read(write(tmp_path, dict(zip(header, zip(*rows, strict=True), strict=True))))
    assert sums(data) == {
        "AT001/import": sum(HOME),
        "AT001/export": sum(SUN),
        "AT002/import": sum(OTHER),
    }
    assert data.series[0].flags[4:6].tolist() == [Flag.MEASURED, Flag.PROVISIONAL]


def test_a_second_table_with_daily_sums_is_not_counted(tmp_path):
    blank = [""] * (COUNT - 2)
    columns = {"Von": times(), "kWh": kwh(HOME), "Tag": [*times()[::96], *blank]}
    path = write(tmp_path, {**columns, "Summe kWh": [*kwh([9000, 9000]), *blank]})
    assert sums(read(path)) == IMPORT


def test_a_file_without_energy_is_rejected(tmp_path):
    with pytest.raises(InputError, match="no column holds energy"):
        read(write(tmp_path, {"Zeit": times(), "Preis ct/kWh": kwh(HOME)}))


def test_a_stored_proposal_fits_only_files_with_the_same_evidence(tmp_path):
    def table(name, above="", **more):
        return open_table(write(tmp_path, {"Von": times(), "kWh": kwh(SUN), **more}, name, above))

    def store(first):
        (tmp_path / "p.toml").write_text(dump_profile(propose(first, ReadOptions(ZONE))))
        return load_profile(tmp_path / "p.toml")

    by_title = store(table("a.csv", "Einspeisung\n", Lea=""))
    assert fits(by_title, table("b.csv", "Einspeisung\n"))
    assert not fits(by_title, table("b.csv", "Bezug\n"))
    assert not fits(by_title, table("b.csv", "Einspeisung\n", Lea=kwh(HOME)))
    assert not fits(store(table("ada_prod.csv")), table("ada_conso.csv"))


@pytest.mark.parametrize(
    "levels", [(300, 300, 310), (300, 310, 100)], ids=["rise", "rise and fall"]
)
def test_a_flat_load_with_a_few_steps_is_not_a_register(tmp_path, levels):
    flat = [wh for wh in levels for _ in range(64)]
    columns = {"Zeit": times(), "Ada Bezug (kWh)": kwh(HOME), "Ben Bezug (kWh)": kwh(flat)}
    write(tmp_path, columns)
    data = read_with_gaps([tmp_path / "data.csv"], ReadOptions(ZONE))
    assert [int(series.energy_wh.sum()) for series in data.series] == [sum(HOME), sum(flat)]


def test_times_without_a_clock_change_that_begin_in_the_afternoon_may_be_utc(tmp_path):
    start = datetime(2024, 3, 30, 15)  # noqa: DTZ001 - a wall clock
    labels = [f"{start + timedelta(minutes=15 * i):%Y-%m-%d %H:%M}" for i in range(COUNT)]
    write(tmp_path, {"Beginn": labels, "Bezug (kWh)": kwh(HOME)})
    with pytest.raises(AmbiguousFormatError, match=r"(?s)time_zone=\+01:00.*time_zone=UTC"):
        read_with_gaps([tmp_path / "data.csv"], ReadOptions(ZONE))


def test_a_daily_counter_of_generation_leads_to_a_question(tmp_path):
    counter = [sum(SUN[i - i % 96 : i + 1]) for i in range(COUNT)]
    write(tmp_path, {"Zeit": times(), "Bezug (kWh)": kwh(HOME), "PV (kWh)": kwh(counter)})
    with pytest.raises(AmbiguousFormatError, match="generation behind the meter"):
        read_with_gaps([tmp_path / "data.csv"], ReadOptions(ZONE))
