"""The reader applies a format profile exactly, and never drops a reading silently."""

import random
import tomllib
from datetime import date, datetime, timedelta
from decimal import ROUND_HALF_EVEN, Decimal
from itertools import accumulate

import msgspec
import pytest
from tests.unit.energy.tables.test_workbooks import write_xlsx

from gridpact.core.errors import InputError
from gridpact.energy.metering.profile import FormatProfile
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import Flag, ReadOptions

KWH = '{name = "kwh", role = "import", unit = "kwh", meter = "m"}'
PLAIN = f'time.columns = ["time"]\ncolumns = [{KWH}]'
CODED = PLAIN + (
    '\nquality = {column = "code", measured = ["L1"], substitute = ["L2"], provisional = ["L3"], '
    'missing = ["L0"]}'
)
REGISTERS = """
time.columns = ["date", "from"]
meter.column = "ean"
columns = [
  {name = "volume", role = "import", unit = "wh", where = {register = "Day"}},
  {name = "volume", role = "import", unit = "wh", where = {register = "Night"}},
  {name = "volume", role = "export", unit = "wh", where = {register = "Out*"}},
  {name = "volume", role = "unused", where = {register = "Reactive"}},
]"""


@pytest.fixture
def read(tmp_path):
    def read(profile, *files, slot_s=None, divides=False, **settings):
        paths = [tmp_path / f"{name}.csv" for name in "abc"[: len(files)]]
        for path, lines in zip(paths, files, strict=True):
            path.write_text("\n".join(lines) + "\n")
        parsed = msgspec.convert({"sender": "Test", **tomllib.loads(profile)}, FormatProfile)
        options = ReadOptions(
            "Europe/Vienna", settings, [parsed], slot_length_s=slot_s, divides_rises=divides
        )
        return read_meter_files(paths, options)

    return read


def stamps(first, count, minutes=60):
    start = datetime.fromisoformat(first)
    return [f"{start + timedelta(minutes=minutes * i):%Y-%m-%d %H:%M}" for i in range(count)]


def hourly(values, first="2024-06-01", header="time,kwh"):
    return [header, *map("{},{}".format, stamps(first, len(values)), values, strict=True)]


def energies(data):
    return {f"{s.meter}/{s.role}": s.energy_wh.tolist() for s in data.series}


def test_a_wide_file_has_a_series_for_each_column_and_direction(read):
    profile = """time.columns = ["time"]
    columns = [{name = "volts", role = "unused", reason = "voltage"},
               {name = "* [kW]", role = "net", meter = "*"}]"""
    data = read(
        profile, hourly(["1.5,-2,230", "-0.25,3,231"] * 12, header="time,Ada [kW],Bo [kW],volts")
    )
    assert energies(data) == {
        "Ada/import": [1500, 0] * 12,
        "Ada/export": [0, 250] * 12,
        "Bo/import": [0, 3000] * 12,
        "Bo/export": [2000, 0] * 12,
    }
    assert (data.days, data.slot_length_s) == ([date(2024, 6, 1)], 3600)
    assert str(data.formats[0].description).endswith("not used: volts (voltage)")


@pytest.mark.parametrize("decimals", [4, 9, 17])
def test_each_slot_is_the_exact_sum_rounded_once(read, decimals):
    rng = random.Random(decimals)
    values = [Decimal(rng.randrange(10**decimals)).scaleb(-decimals) for _ in range(1440)]
    data = read(
        PLAIN,
        ["time,kwh", *map("{},{:f}".format, stamps("2024-06-01", 1440, 1), values, strict=True)],
    )
    sums = [1000 * sum(values[i : i + 15]) for i in range(0, 1440, 15)]
    assert energies(data)["m/import"] == [int(s.quantize(1, ROUND_HALF_EVEN)) for s in sums]


def test_alternating_tariffs_and_an_autumn_hour_sorted_by_local_time(read):
    lines = ["date,from,ean,register,volume"]
    for number, stamp in enumerate(stamps("2024-10-27", 96, 15)):
        tariff = "Day" if 28 <= number < 88 else "Night"
        for wh in (number, 200 + number) if " 02:" in stamp else (number,):
            lines += [
                f'{stamp.replace(" ", ",")},="0541",{r},{wh}' for r in (tariff, "Out", "Reactive")
            ]
    expected = [*range(12), *range(208, 212), *range(12, 96)]
    data = read(REGISTERS, lines)
    assert energies(data) == {"0541/import": expected, "0541/export": expected}
    assert not any(series.flags.any() for series in data.series)
    assert not data.notes


def test_rows_and_columns_without_a_rule_are_rejected(read):
    lines = [
        "date,from,ean,register,volume",
        "2024-06-01,00:00,1,Day,5",
        "2024-06-01,00:00,1,Peak,5",
    ]
    with pytest.raises(InputError, match=r"a\.csv:3.*no rule for rows with 'Peak'"):
        read(REGISTERS, lines)
    with pytest.raises(InputError, match=r"a\.csv:202.*'new' has numbers but no rule"):
        read(PLAIN, hourly(["1,", "2,"] * 100 + ["1,7"], header="time,kwh,new"))


def test_tariff_columns_may_be_empty_in_turns_but_not_at_random(read):
    profile = PLAIN.replace('name = "kwh"', 'name = "T*"')
    data = read(profile, hourly(["1,"] * 12 + [",2"] * 12, header="time,T1,T2"))
    assert energies(data)["m/import"] == [1000] * 12 + [2000] * 12
    data = read(profile, hourly(["1,2"] * 5 + [",2"] + ["1,2"] * 18, header="time,T1,T2"))
    assert data.series[0].flags.nonzero()[0].tolist() == [5]


def test_a_register_is_differenced_and_never_taken_for_interval_energy(read):
    lines = hourly([f"{9000 + hour * 0.25:.2f}" for hour in range(25)])
    assert energies(read(PLAIN, lines, values="total"))["m/import"] == [250] * 24
    with pytest.raises(InputError, match=r"this is a register.*--set values=total"):
        read(PLAIN, lines)


@pytest.mark.parametrize("gap", [1, 23])
def test_energy_in_a_gap_at_either_end_of_a_register_is_reported(read, gap):
    lines = hourly([9000 + hour * 7 for hour in range(25)])
    assert not read(PLAIN, lines, values="total").notes
    del lines[1 + gap]
    data = read(PLAIN, lines, values="total")
    assert sum(energies(data)["m/import"]) == 22 * 7000
    assert any("14 kWh" in str(note) for note in data.notes)
    data = read(PLAIN, lines, values="total", divides=True)
    assert energies(data)["m/import"] == [7000] * 24
    assert data.series[0].flags.tolist().count(Flag.PROVISIONAL) == 2
    assert any("14 kWh" in str(note) for note in data.notes)


@pytest.mark.parametrize("gaps", ["substitute", "leave"])
def test_a_register_with_gaps_and_faults_yields_exactly_its_rise(read, gaps):
    rng = random.Random(1)
    wh = list(accumulate((rng.randrange(900) for _ in range(24 * 9)), initial=5_000_000))
    cells = [value / 1000 if rng.random() < 0.4 else "" for value in wh]
    cells[0], cells[-1] = wh[0] / 1000, wh[-1] / 1000
    cells[100:104] = wh[100] / 1000, wh[100] / 1000 - 2, wh[100] / 1000 - 1.9, wh[103] / 1000
    cells[180:183] = wh[180] / 1000, 999_999, wh[182] / 1000
    data = read(PLAIN, hourly(cells), divides=True, values="total", gaps=gaps, absurd="substitute")
    assert sum(energies(data)["m/import"]) == wh[-1] - wh[0]
    assert data.series[0].energy_wh[:100].sum() == wh[100] - wh[0]


def test_a_register_that_stands_still_has_measured_zeros(read):
    data = read(
        PLAIN, hourly([95.3, "", "", 95.29999999999997, 95.4]), divides=True, values="total"
    )
    assert energies(data)["m/import"][:4] == [0, 0, 0, 100]
    assert data.series[0].flags[:4].tolist() == [Flag.MEASURED] * 4


def test_a_gap_in_a_register_can_be_refused_or_filled_by_another_file(read):
    gappy, whole = hourly([900, "", "", 903, 904]), hourly([900, 900, 900.5, 903, 904])
    data = read(PLAIN.replace('"m"', '"4711"'), gappy, whole, divides=True, values="total")
    assert energies(data)["4711/import"][:4] == [0, 500, 2500, 1000]
    with pytest.raises(InputError):
        read(PLAIN, hourly([899, 900, "", 903, 904]), divides=True, values="total", gaps="refuse")


def test_negative_rounding_noise_is_zero(read):
    assert energies(read(PLAIN, hourly([1, "-2.6e-24", -0.0004])))["m/import"][:3] == [1000, 0, 0]
    with pytest.raises(InputError):
        read(PLAIN, hourly([1, -0.001, 1]))


def test_omitted_zeros_fill_only_days_with_readings(read):
    lines = [*hourly([1, "", 2], "2024-06-01 10:00"), "2024-06-03 12:00,3"]
    series = read(f"time.omits_zeros = true\ntime.minutes = 60\n{PLAIN}", lines).series[0]
    assert series.energy_wh[:24].tolist() == [0] * 10 + [1000, 0, 2000] + [0] * 11
    assert (series.flags == Flag.MEASURED).tolist() == [True] * 24 + [False] * 24 + [True] * 24


def test_quality_codes_become_flags(read):
    lines = hourly(["1,L1", "2,L2", "3,L3", "0,L0", "1,L1"], header="time,kwh,code")
    flags = read(CODED, lines).series[0].flags
    assert flags[:5].tolist() == [0, Flag.SUBSTITUTE, Flag.PROVISIONAL, Flag.MISSING, 0]
    lines[2] = lines[2].replace("L2", "X")
    with pytest.raises(InputError, match="'X' is not a known quality code"):
        read(CODED, lines)
    assert read(CODED, lines, **{"quality.X": "provisional"}).series[0].flags[1] == Flag.PROVISIONAL


@pytest.mark.parametrize("order", [1, -1])
def test_a_final_value_supersedes_a_provisional_one(read, order):
    files = [hourly(["1,L1", value], header="time,kwh,code") for value in ("5,L3", "2,L1")]
    profile = CODED.replace('"m"', '"AT001"')  # Only an id shows that both files are one meter's.
    (series,) = read(profile, *files[::order]).series
    assert (series.energy_wh[1], series.flags[1]) == (2000, Flag.MEASURED)
    (series,) = read(profile, *[files[0], hourly([1, 5])][::order]).series
    assert series.flags[1] == Flag.PROVISIONAL


@pytest.mark.parametrize(
    ("day", "numbers"),
    [
        ("31.03.2024", range(1, 24)),
        ("31.03.2024", [1, 2, *range(4, 25)]),
        ("27.10.2024", range(1, 26)),
    ],
)
def test_numbered_hours_follow_the_length_of_the_day(read, day, numbers):
    profile = f'time = {{columns = ["day", "hour"], kind = "numbered"}}\ncolumns = [{KWH}]'
    data = read(profile, ["day,hour,kwh", *(f"{day},{n},{n % 7}" for n in numbers)])
    assert energies(data)["m/import"] == [n % 7 * 1000 for n in numbers]


@pytest.mark.parametrize("header", ["H{}", "{}:00"])
def test_a_row_for_each_day_in_any_order(read, header):
    profile = """time = {columns = ["day"], kind = "across", label = "end"}
    columns = [{name = "total", role = "unused"}, {name = "*", role = "load", unit = "wh"}]"""
    lines = [",".join(["day", *(header.format(hour) for hour in range(1, 25)), "total"])]
    lines += [
        ",".join([f"2024-06-0{d}", *(str(d * (h % 5)) for h in range(24)), "9"]) for d in (2, 1)
    ]
    assert energies(read(profile, lines)) == {
        "a/load": [d * (h % 5) for d in (1, 2) for h in range(24)]
    }


def test_days_that_always_have_24_hours(read):
    profile = PLAIN + "\ntime.fixed_day = true"
    (autumn,) = read(profile, hourly([1, 1, 3.001] + [1] * 21, "2024-10-27")).series
    assert autumn.energy_wh[1:5].tolist() == [1000, 1501, 1500, 1000]
    assert autumn.flags.nonzero()[0].tolist() == [2, 3]
    assert (
        energies(read(profile, hourly([1, 1, ""] + [1] * 21, "2024-03-31")))["m/import"]
        == [1000] * 23
    )
    with pytest.raises(InputError, match=r"02:00 does not exist.*but has the value '1'"):
        read(profile, hourly([1] * 24, "2024-03-31"))


def test_a_duration_column_allows_two_interval_lengths(read):
    lines = hourly(["4,PT1H"] * 12, header="time,kwh,length")
    lines += [f"{stamp},1,PT15M" for stamp in stamps("2024-06-01 12:00", 48, 15)]
    (series,) = read(PLAIN + '\ntime.duration = "length"', lines, slot_s=900).series
    assert series.energy_wh.tolist() == [1000] * 96
    assert series.flags.tolist() == [Flag.SPLIT] * 48 + [Flag.MEASURED] * 48


def test_gaps_are_filled_and_named_but_the_ends_stay_missing(read):
    lines = hourly([hour % 9 for hour in range(40)], "2024-06-01 02:00")
    del lines[30]
    data = read(PLAIN, lines)
    (series,) = data.series
    assert series.flags.tolist() == [5] * 2 + [0] * 29 + [Flag.FILLED] + [0] * 10 + [5] * 6
    assert series.energy_wh[31] == series.energy_wh[7] == 5000
    assert not series.energy_wh[42:].any()
    assert "1 slot has no reading, first at 2024-06-02 07:00" in str(data.notes[0])
    with pytest.raises(InputError, match="--set gaps=substitute"):
        read(PLAIN, lines, gaps="refuse")


def test_overlapping_files_count_once_and_must_agree(read):
    first, second = hourly([1, 2] * 24), hourly([1, 2] * 24, "2024-06-02")
    assert energies(read(PLAIN, first, second))["m/import"] == [1000, 2000] * 36
    second[1] = "2024-06-02 00:00,7"
    with pytest.raises(
        InputError, match=r"differs from a\.csv in 1 slots, first at 2024-06-02 00:00"
    ):
        read(PLAIN, first, second)
    assert read(PLAIN, first, second, duplicates="last").series[0].energy_wh[24] == 7000


def test_every_day_of_a_long_period_is_read(read):
    days = [date(2023, 1, 1) + timedelta(days=n) for n in range(800)]
    lines = ["time,kwh", *(f"{day}T{h:02}:00Z,{h % 2}" for day in days for h in range(24))]
    assert read(PLAIN, lines).series[0].energy_wh.sum() == 800 * 12_000


def test_a_row_of_a_distant_year_is_rejected_by_its_line(read):
    lines = hourly([1, 2] * 24)
    lines.insert(7, "2016-06-01 00:00,1")
    with pytest.raises(InputError, match=r"a\.csv:8.*2016-06-01 00:00 is 2,922 days before"):
        read(PLAIN, lines)


def test_settings_are_checked_and_override_the_profile(read):
    data = read(PLAIN, hourly([1, 2] * 12), unit="wh", **{"columns.kwh": "export"})
    assert (energies(data), data.formats[0].basis) == ({"m/export": [1, 2] * 12}, "chosen")
    with pytest.raises(InputError, match="--set unti"):
        read(PLAIN, hourly([1, 2]), unti="wh")


def read_sheets(folder, first, second, **settings):
    sheets = {
        title: [["time", "import Wh"], *zip(stamps("2024-06-01", 24), values, strict=True)]
        for title, values in (("Sheet1", first), ("Sheet2", second))
    }
    path = write_xlsx(folder / "m.xlsx", **sheets)
    return read_meter_files([path], ReadOptions("Europe/Vienna", settings))


def test_sheets_that_name_no_meter_and_differ_throughout_are_separate_meters(tmp_path):
    first, second = [200, 300, 250] * 8, [500, 400, 700] * 8
    data = read_sheets(tmp_path, first, second)
    assert energies(data) == {"m Sheet1/import": first, "m Sheet2/import": second}


@pytest.mark.parametrize("duplicates", ["refuse", "first", "last"])
def test_sheets_that_name_no_meter_and_differ_in_a_few_slots_are_rejected(tmp_path, duplicates):
    first = [200, 300, 250] * 8
    with pytest.raises(InputError, match=r"Sheet2.* 2 slots.*save each as a separate file"):
        read_sheets(tmp_path, first, [1, 2, *first[2:]], duplicates=duplicates)


REGISTER = PLAIN.replace('"m"', '"4711"')


def test_a_rise_between_files_is_divided_only_in_a_scenario(read):
    files = hourly([904, 906], "2024-06-01 04:00"), hourly([900, 901])
    data = read(REGISTER, *files, divides=True, values="total")
    assert energies(data)["4711/import"][:5] == [1000, 1000, 1000, 1000, 2000]
    assert data.series[0].flags[:5].tolist() == [0, *[Flag.PROVISIONAL] * 3, 0]
    billed = read(REGISTER, *files, values="total")
    assert energies(billed)["4711/import"][:5] == [1000, 0, 0, 0, 2000]
    assert billed.series[0].flags[:5].tolist() == [0, *[Flag.MISSING] * 3, 0]


@pytest.mark.parametrize("first", [3, 900_000])
def test_a_fall_or_a_leap_between_files_stays_a_gap(read, first):
    files = hourly([900, 901]), hourly([first, first + 2], "2024-06-01 03:00")
    data = read(REGISTER, *files, divides=True, values="total")
    assert data.series[0].flags[:4].tolist() == [0, Flag.MISSING, Flag.MISSING, 0]


def test_irregular_files_that_meet_at_one_instant_keep_the_rise_between_them(read):
    early = ["time,kwh", "2024-06-01 00:01,900", "2024-06-01 00:58,901"]
    late = ["time,kwh", "2024-06-01 01:03,901.5", "2024-06-01 02:02,903"]
    profile = f"time.irregular = true\ntime.minutes = 60\n{REGISTER}"
    data = read(profile, early, late, divides=True, values="total")
    assert energies(data)["4711/import"][:2] == [1500, 1500]


def test_daily_counters_that_omit_zeros_have_complete_nights(read):
    files = hourly([0, 1, 3], "2024-06-01 10:00"), hourly([0, 2, 2], "2024-06-02 09:00")
    profile = f"time.omits_zeros = true\n{REGISTER}"
    series = read(profile, *files, divides=True, values="total").series[0]
    assert series.energy_wh.tolist() == [0] * 10 + [1000, 2000] + [0] * 21 + [2000] + [0] * 14
    assert (series.flags == Flag.MEASURED).all()
