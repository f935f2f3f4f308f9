"""Kinds of tables whose header or rows are easily misread."""

import pytest
from tests.unit.energy.metering.detection.test_proposal import (
    COUNT,
    HOME,
    NET,
    NET_SUMS,
    OTHER,
    SUN,
    kwh,
    read,
    register,
    sums,
    times,
    write,
)

from gridpact.core.errors import InputError
from gridpact.energy.metering.reader import read_with_gaps
from gridpact.energy.metering.types import AmbiguousFormatError, Flag, ReadOptions


@pytest.mark.parametrize("name", ["Messdatengüte", "Q"])
def test_a_unit_in_the_header_outranks_a_column_of_letters(tmp_path, name):
    letters = ["E", *"W" * (COUNT - 1)]
    data = read(write(tmp_path, {"Zeit": times(), "Bezug [kWh]": kwh(HOME), name: letters}))
    assert sums(data) == {"/import": sum(HOME)}
    assert data.series[0].flags[:2].tolist() == [Flag.SUBSTITUTE, Flag.MEASURED]


@pytest.mark.parametrize("hours", [range(3, 5), range(12), range(24)])
def test_the_end_of_a_range_is_no_utc_offset(tmp_path, hours):
    columns = {
        "Datum": ["13.06.2024"] * len(hours),
        "Uhrzeit": [f"{hour:02}:00-{(hour + 1) % 24:02}:00" for hour in hours],
        "Bezug [Wh]": [HOME[hour] for hour in hours],
    }
    (series,) = read(write(tmp_path, columns)).series
    assert series.energy_wh.tolist() == [HOME[hour] if hour in hours else 0 for hour in range(24)]


def test_a_row_of_units_applies_column_by_column(tmp_path):
    columns = {
        "Datum und Uhrzeit": ["[dd.MM.yyyy HH:mm]", *times()],
        "Energie vom Netz bezogen": ["[Wh]", *HOME],
        "Energie ins Netz eingespeist": ["[kWh]", *kwh(SUN)],
        "Ladezustand": ["[%]", *OTHER],
    }
    assert sums(read(write(tmp_path, columns))) == {"/import": sum(HOME), "/export": sum(SUN)}


def test_numbered_tariffs_are_one_meter_and_numbered_meters_stay_apart(tmp_path):
    columns = {"Zeit": times(), "Import 1 (low tariff)": kwh(HOME)}
    tariffs = write(tmp_path, columns | {"Import 2 (high tariff)": kwh(OTHER)})
    assert sums(read(tariffs, {"unit": "kwh"})) == {"/import": sum(HOME) + sum(OTHER)}
    meters = write(tmp_path, columns | {"Import 2 (low tariff)": kwh(OTHER)})
    assert sorted(sums(read(meters, {"unit": "kwh"})).values()) == sorted([sum(HOME), sum(OTHER)])


@pytest.mark.parametrize("order", [1, -1])
def test_the_day_of_25_hours_may_have_two_rows(tmp_path, order):
    rows = [HOME[:24], [*HOME[24:27], *[0] * 21], [0, 0, *HOME[27:49]], HOME[49:73]]
    lines = [
        ";".join([f"{day}.10.2024", *kwh(row)])
        for day, row in zip((26, 27, 27, 28), rows, strict=True)
    ]
    lines[1:3] = lines[1:3][::order]
    path = tmp_path / "data.csv"
    path.write_text("\n".join([";".join(["Tag", *(f"{h:02}:00" for h in range(24))]), *lines]))
    assert read(path, {"unit": "kwh"}).series[0].energy_wh.tolist() == HOME[:73]


@pytest.mark.parametrize(("first", "count"), [(50, 1), (50, 6), (0, 1)])
def test_a_register_that_drops_and_returns_is_an_error_or_a_gap(tmp_path, first, count):
    readings = kwh([20_000 + sum(HOME[: i + 1]) for i in range(COUNT)])
    readings[first : first + count] = ["0,000"] * count
    path = write(tmp_path, {"Zeit": times(1), "Zählerstand Bezug (kWh)": readings})
    with pytest.raises(InputError):
        read(path, {"values": "total"})
    # Neither answer to a question about a replaced meter would be right.
    data = read(path, {"absurd": "substitute"} | ({} if first else {"values": "total"}))
    assert sums(data) == {"/import": sum(HOME[1:first]) + sum(HOME[first + count + 1 :])}


def test_a_replaced_register_is_no_dropout(tmp_path):
    readings = [*register(HOME)[:50], *kwh([sum(HOME[50 : i + 1]) for i in range(50, COUNT)])]
    path = write(tmp_path, {"Zeit": times(1), "Zählerstand Bezug (kWh)": readings})
    assert sums(read(path, {"values": "total"})) == {"/import": sum(HOME[1:])}


def test_an_inverter_without_units_is_settled_by_two_questions(tmp_path):
    columns = {
        "Zeit": times(),
        "Batterie (Laden)": SUN[::-1],
        "Netzbezug": [4 * wh for wh in HOME],
        "Netzeinspeisung": [4 * wh for wh in SUN],
        "Solarproduktion": [8 * wh for wh in SUN],
        "Wallbox (ID 1) Ladeleistung": [0, 1000] * (COUNT // 2),
    }
    path = write(tmp_path, columns)
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    unused = caught.value.interpretations[0].settings
    assert list(unused.values()) == ["unused", "unused"]
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path, unused)
    watts = next(i for i in caught.value.interpretations if i.settings == {"unit": "w"})
    assert (watts.import_wh, watts.export_wh) == (sum(HOME), sum(SUN))
    assert sums(read(path, {**unused, **watts.settings}))["/import"] == sum(HOME)


def test_a_caption_below_the_header_is_skipped(tmp_path):
    columns = {
        "Zeit": ["Zählpunkt: AT001", *times(), *times()],
        "Code": ["", *["1.8.0"] * COUNT, *["2.8.0"] * COUNT],
        "Wert (kWh)": ["", *kwh(HOME), *kwh(SUN)],
    }
    assert sums(read(write(tmp_path, columns))) == {"/import": sum(HOME), "/export": sum(SUN)}


def test_a_daily_sum_among_the_intervals_is_rejected_with_its_times(tmp_path):
    columns = {
        "Beginn": [times()[0], *times()],
        "Ende": [times()[96], *times(1)],
        "Bezug kWh": kwh([sum(HOME[:96]), *HOME]),
    }
    with pytest.raises(InputError, match=times()[96]):
        read(write(tmp_path, columns))


def test_hourly_intervals_with_seconds_are_no_daily_sums(tmp_path):
    hours = times(form="%Y-%m-%d %H:%M:%S")[::4]
    columns = {"From": hours[:24], "To": hours[1:25], "Import kWh": kwh(HOME[:24])}
    assert sums(read(write(tmp_path, columns))) == {"/import": sum(HOME[:24])}


def test_megawatts_are_not_taken_for_kilowatts(tmp_path):
    with pytest.raises(InputError, match="MW"):
        read(write(tmp_path, {"Zeit": times(), "Leistung [MW]": kwh(HOME)}))


def test_megawatts_in_a_row_of_units_are_read_only_if_the_user_says_so(tmp_path):
    path = tmp_path / "power.csv"
    rows = (f"{time};{wh * 4e-6:.6f}" for time, wh in zip(times(), HOME, strict=True))
    path.write_text("\n".join(["Zeit;Leistung", ";MW", *rows]), encoding="utf-8")
    with pytest.raises(InputError, match="MW"):
        read(path)
    assert list(sums(read(path, {"unit": "mw"})).values()) == [sum(HOME)]


def test_a_column_of_text_with_some_numbers_can_be_skipped(tmp_path):
    columns = {"Zeit": times(), "Import kWh": kwh(HOME), "Xyz": ["ab", "cd", "0"] * (COUNT // 3)}
    assert sums(read(write(tmp_path, columns), {"columns.Xyz": "unused"})) == {"/import": sum(HOME)}


def test_rival_columns_can_be_settled_one_by_one(tmp_path):
    columns = {
        "Zeit": times(),
        "usage1": kwh(HOME),
        "usage2": kwh(OTHER),
        "usage3": kwh(HOME[::-1]),
    }
    path, settings = write(tmp_path, columns), {}
    for answer in ("usage1=import", "usage2=export", "usage3=export"):
        with pytest.raises(AmbiguousFormatError) as caught:
            read(path, settings)
        choice = dict([f"columns.{answer}".split("=")])
        assert choice in [
            interpretation.settings for interpretation in caught.value.interpretations
        ]
        settings |= choice
    settings["unit"] = "kwh"
    assert sums(read(path, settings)) == {"/import": sum(HOME), "/export": sum(HOME + OTHER)}


def test_a_replaced_register_can_be_chosen_beside_other_numbers(tmp_path):
    cells = register(HOME)[:96] + kwh(sum(HOME[96 : i + 1]) for i in range(96, COUNT))
    path = write(tmp_path, {"Zeit": times(1), "Import kWh": cells, "Xyz": OTHER})
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    answer = next(i for i in caught.value.interpretations if "values" in i.settings)
    assert sums(read(path, answer.settings)) == {"/import": sum(HOME[1:])}


def test_a_short_second_series_is_not_mixed_with_the_first(tmp_path):
    columns = {
        "Zeit": [*(t for day in range(0, 8 * 96, COUNT) for t in times(day)), *times()],
        "Code": [*["ab"] * 4 * COUNT, *["cd"] * COUNT],
        "Import kWh": kwh(HOME * 4 + OTHER),
    }
    path = write(tmp_path, columns)
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    meters, corrections = (read(path, i.settings) for i in caught.value.interpretations)
    assert sums(meters) == {"ab/import": 4 * sum(HOME), "cd/import": sum(OTHER)}
    assert sums(corrections) == {"/import": 3 * sum(HOME) + sum(OTHER)}


def test_unknown_columns_can_be_settled_one_by_one(tmp_path):
    columns = {"Import kWh": kwh(HOME), "Abc kWh": kwh(OTHER), "Xyz PV kWh": kwh(-wh for wh in SUN)}
    path, first = write(tmp_path, {"Zeit": times(), **columns}), {"columns.Abc kWh": "unused"}
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    assert first in [interpretation.settings for interpretation in caught.value.interpretations]
    data = read(path, first | {"columns.Xyz PV kWh": "export"})
    assert sums(data) == {"/import": sum(HOME), "Xyz/export": sum(SUN)}


def test_a_register_and_its_energy_under_two_names_are_not_two_members(tmp_path):
    path = write(tmp_path, {"Zeit": times(), "Abc kWh": register(HOME), "Xyz kWh": kwh(HOME)})
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    assert {"columns.Abc kWh": "unused"} in [i.settings for i in caught.value.interpretations]


def test_a_table_of_daily_sums_may_stand_left_of_the_readings(tmp_path):
    days = [f"{day};{wh}" for day, wh in zip(times()[::96], kwh([9000, 8000]), strict=True)]
    rows = zip([*days, *[";"] * (COUNT - 2)], times(), kwh(HOME), strict=True)
    path = tmp_path / "data.csv"
    path.write_text("\n".join(["From;kWh;From;kWh", *map(";".join, rows)]))
    assert read(path).series[0].energy_wh.tolist() == HOME


@pytest.mark.parametrize(
    ("load", "pv", "answer"),
    [
        ("Haus kWh", "PV kWh", {"columns.Haus kWh": "load"}),
        ("Verbrauch kWh", "PV Süd kWh", {"columns.PV Süd kWh": "generation"}),
    ],
)
def test_load_and_pv_may_belong_to_one_home(tmp_path, load, pv, answer):
    path = write(tmp_path, {"Zeit": times(), load: kwh(HOME), pv: kwh(SUN)})
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    assert answer in [interpretation.settings for interpretation in caught.value.interpretations]
    assert sums(read(path, answer)) == {"/load": sum(HOME), "/generation": sum(SUN)}


def list_results(path, settings=None):
    """Return the sums of each way through the questions."""
    try:
        return [sums(read(path, settings))]
    except AmbiguousFormatError as question:
        answers = [{**(settings or {}), **i.settings} for i in question.interpretations]
        return [result for answer in answers for result in list_results(path, answer)]


@pytest.mark.parametrize(
    ("load", "pv"),
    [
        ("House kWh", "Roof PV kWh"),
        ("House kWh", "Garage PV kWh"),
        ("House kWh", "Garage kWh"),
        ("Verbrauch kWh", "PV Süd kWh"),
    ],
)
def test_named_load_and_pv_may_be_one_home_or_two(tmp_path, load, pv):
    columns = {load: kwh(HOME), pv: kwh(SUN), f"Register {load}": register(HOME)}
    results = list_results(write(tmp_path, {"Zeit": times(), **columns}))
    assert {"/load": sum(HOME), "/generation": sum(SUN)} in results
    assert any(len({key.split("/")[0] for key in result}) == 2 for result in results)


@pytest.mark.parametrize("midnight", ["T00:00:00Z", "T00:00:00.000+01:00"])
@pytest.mark.parametrize("clocks", [times(form="%H:%M"), [*range(1, 97)] * 2])
def test_a_zone_in_a_date_beside_the_time_of_day_is_asked_about(tmp_path, midnight, clocks):
    dates = times(form=f"%Y-%m-%d{midnight}")
    path = write(tmp_path, {"Date": dates, "Start": clocks, "Import kWh": kwh(HOME)})
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    local, utc = (read(path, i.settings) for i in caught.value.interpretations[:2])
    assert (str(local.days[0]), local.series[0].energy_wh.tolist()) == ("2024-06-13", HOME)
    assert utc.series[0].energy_wh[8 : 8 + COUNT].tolist() == HOME


def test_a_status_code_with_points_is_no_number(tmp_path):
    codes = ["1.5.259", *[""] * (COUNT - 1)]
    path = write(tmp_path, {"Zeit": times(), "Import kWh": kwh(HOME), "Status": codes})
    with pytest.raises(AmbiguousFormatError):
        read(path)
    data = read(path, {"quality.1.5.259": "substitute"})
    assert data.series[0].flags[:2].tolist() == [Flag.SUBSTITUTE, Flag.MEASURED]


def test_a_column_of_unreadable_numbers_can_be_skipped(tmp_path):
    path = write(tmp_path, {"Zeit": times(), "Import kWh": kwh(HOME), "Abc": "1,2,3"})
    assert sums(read(path, {"columns.Abc": "unused"})) == {"/import": sum(HOME)}


def test_unsorted_rows_keep_both_passes_of_the_repeated_hour(tmp_path):
    hours = [0, 1, 3, 2, *range(4, 24), 2]
    stamps = [f"27.10.2024 {hour:02}:00" for hour in hours]
    path = write(tmp_path, {"Beginn": stamps, "Import kWh": kwh(HOME[:25])})
    assert sums(read(path)) == {"/import": sum(HOME[:25])}


@pytest.mark.parametrize(
    ("hours", "values", "is_guess"),
    [
        ([0, 1, 3, 2, *range(4, 24), 2], HOME[:25], True),
        ([5, 2, 2, 0, 1, 3, 4, *range(6, 24)], HOME[:25], True),
        ([5, 2, 2, 0, 1, 3, 4, *range(6, 24)], [9, 7, 7, *HOME[:22]], False),
        ([0, 1, 2, *range(2, 24)], HOME[:25], False),
        ([*range(23, 1, -1), 2, 1, 0], HOME[:25], False),
    ],
)
def test_a_guess_about_the_repeated_hour_is_reported(tmp_path, hours, values, is_guess):
    stamps = [f"27.10.2024 {hour:02}:00" for hour in hours]
    notes = read(write(tmp_path, {"Beginn": stamps, "Import kWh": kwh(values)})).notes
    assert ["2024-10-27 02:00" in str(note) for note in notes] == [True] * is_guess


@pytest.mark.parametrize(
    ("name", "spring", "autumn"),
    [
        ("Beginn", range(24), [0, 1, 2, *range(2, 24)]),
        ("Beginn", range(24), [0, 1, 2, 3, *range(3, 24)]),
        ("Ende", range(1, 25), [1, 2, 3, *range(3, 25)]),
    ],
)
def test_a_padded_spring_day_may_go_with_a_full_autumn_day(tmp_path, name, spring, autumn):
    stamps = [f"31.03.2024 {hour:02}:00" for hour in spring]
    stamps += [f"27.10.2024 {hour:02}:00" for hour in autumn]
    values = [*HOME[:2], 0, *HOME[2:48]]
    data = read(write(tmp_path, {name: stamps, "Import kWh": kwh(values)}))
    energy_wh = data.series[0].energy_wh.tolist()
    assert energy_wh[:23] + energy_wh[-25:] == HOME[:48]
    with pytest.raises(InputError):
        read(write(tmp_path, {name: stamps, "Import kWh": kwh(HOME[:49])}))


def test_a_time_range_may_be_written_with_a_word(tmp_path):
    spans = [f"{start}\u00a0to {end}" for start, end in zip(times(1), times(2), strict=True)]
    data = read(write(tmp_path, {"Period": spans, "Import kWh": kwh(HOME)}))
    assert data.series[0].energy_wh[1 : COUNT + 1].tolist() == HOME


def test_of_two_equal_columns_the_one_with_a_direction_stays(tmp_path):
    path = write(tmp_path, {"Zeit": times(), "Consumption kWh": kwh(HOME), "Net kWh": kwh(HOME)})
    assert sums(read(path)) == {"/load": sum(HOME)}


def test_a_question_counts_a_solar_curve_without_a_direction_as_export(tmp_path):
    path = write(tmp_path, {"Zeit": times(), "kWh": kwh(SUN), "Status": "Q7"})
    with pytest.raises(AmbiguousFormatError) as error:
        read_with_gaps([path], ReadOptions("UTC", meter_of=lambda _: ""))
    answer = error.value.interpretations[0]
    assert (answer.import_wh, answer.export_wh) == (0, sum(SUN))


def test_a_known_metering_point_is_found_under_any_column_name(tmp_path):
    path = write(tmp_path, {"Abc": "12345678XY", "Zeit": times(), "Import kWh": kwh(HOME)})
    options = ReadOptions("UTC", meter_of=lambda text: text if text == "12345678XY" else "")
    assert sums(read_with_gaps([path], options)) == {"12345678XY/import": sum(HOME)}


@pytest.mark.parametrize("form", ["%A %d.%m.%Y %H:%M", "%b %d %Y %I:%M%p", "%a, %B %d, %Y %H:%M"])
def test_a_date_may_begin_with_its_weekday_or_month(tmp_path, form):
    data = read(write(tmp_path, {"Zeit": times(form=form), "Import (kWhs)": kwh(HOME)}))
    assert (str(data.days[0]), data.series[0].energy_wh.tolist()) == ("2024-06-13", HOME)


def test_an_unknown_notation_of_times_is_shown(tmp_path):
    with pytest.raises(InputError, match="13_06 00:00"):
        read(write(tmp_path, {"Zeit": times(form="%d_%m %H:%M"), "Import kWh": kwh(HOME)}))


def test_hours_may_count_from_zero_beside_the_date(tmp_path):
    columns = {"Date": times(form="%Y-%m-%d")[::4], "Hour": [*range(24)] * 2}
    data = read(write(tmp_path, columns | {"Import kWh": kwh(HOME[:48])}))
    assert data.series[0].energy_wh.tolist() == HOME[:48]


def test_the_times_in_a_header_may_have_brackets(tmp_path):
    hours = {f"[{hour + 1:02}:00]": kwh(HOME[hour:48:24]) for hour in range(24)}
    data = read(write(tmp_path, {"Date": ["13.06.2024", "14.06.2024"], "Unit": "kWh", **hours}))
    assert data.series[0].energy_wh.tolist() == HOME[:48]


def test_forward_and_reverse_energy_are_one_meter(tmp_path):
    path = write(tmp_path, {"Zeit": times(), "fwd_kWh": kwh(HOME), "rev_kWh": kwh(SUN)})
    assert sums(read(path)) == {"/import": sum(HOME), "/export": sum(SUN)}


def test_a_dash_may_stand_between_a_date_and_its_time_range(tmp_path):
    starts, ends = times(form="%A, %m/%d/%Y - %I:%M%p"), times(1, "%I:%M%p")
    spans = [f"{start} - {end}" for start, end in zip(starts, ends, strict=True)]
    data = read(write(tmp_path, {"Period": spans[1:], "Import kWh": kwh(HOME[1:])}))
    assert data.series[0].energy_wh[1:].tolist() == HOME[1:]


def test_a_last_time_at_midnight_alone_does_not_prove_end_times(tmp_path):
    with pytest.raises(AmbiguousFormatError) as caught:
        read(write(tmp_path, {"Zeit": times(1)[9:], "Import kWh": kwh(HOME[9:])}))
    assert {"label": "start"} in [i.settings for i in caught.value.interpretations]


def test_a_column_without_a_unit_can_be_skipped_beside_energy(tmp_path):
    columns = {"Ada import kWh": kwh(HOME), "Xyz load": [f"{wh},5" for wh in OTHER]}
    path = write(tmp_path, {"Zeit": times(), **columns, "Details": "{'demand': 1}"})
    with pytest.raises(AmbiguousFormatError) as caught:
        read(path)
    assert sums(read(path, caught.value.interpretations[-1].settings)) == {"Ada/import": sum(HOME)}


def test_a_running_total_of_net_energy_is_not_counted(tmp_path):
    totals = [sum(NET[: index + 1]) for index in range(COUNT)]
    columns = {"Zeit": times(), "Net kWh": kwh(NET), "Cumulative net kWh": kwh(totals)}
    assert sums(read(write(tmp_path, columns))) == NET_SUMS


def test_polish_columns_before_and_after_netting_are_one_meter(tmp_path):
    before, after = (
        f"Energia oddana do sieci {x} kWh" for x in ("przed bilansowaniem", "po bilansowaniu")
    )
    netted = [max(0, wh - 100) for wh in SUN]
    path = write(tmp_path, {"Data": times(), before: kwh(SUN), after: kwh(netted)})
    assert {"/export": sum(netted)} in list_results(path)
