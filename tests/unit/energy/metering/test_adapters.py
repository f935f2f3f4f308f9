"""NEM12, Green Button XML and Home Assistant: variants and malformed files."""

from pathlib import Path

import pytest

from gridpact.core.errors import InputError
from gridpact.energy.metering.adapters import dispatch
from gridpact.energy.metering.folders import describe_skipped, expand_folders
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import Flag, ReadOptions

SAMPLES = Path(__file__).parent / "samples"
ZONES = {"nem12.csv": "Australia/Brisbane", "green-button-xml.xml": "America/Los_Angeles"}


def read_edited(folder, sample, old="", new=""):
    """Read a sample in which the first occurrence of a text is replaced; return series by role."""
    text = (SAMPLES / sample).read_text(encoding="utf-8")
    assert old in text
    path = folder / sample
    path.write_text(text.replace(old, new, 1), encoding="utf-8")
    data = read_meter_files([path], ReadOptions(ZONES.get(sample, "Europe/Vienna")))
    return {series.role: series for series in data.series}


def write_history(folder, *changes):
    path = folder / "history.csv"
    rows = [f"sensor.meter_import,{state},2024-06-13T{time}.000Z\n" for time, state in changes]
    path.write_text("entity_id,state,last_changed\n" + "".join(rows))
    return path


def test_nem12_is_read_without_its_header_record(tmp_path):
    whole = read_edited(tmp_path, "nem12.csv")
    headless = read_edited(tmp_path, "nem12.csv", "100,NEM12,202406140500,MDPA,RETAILB\n", "")
    assert list(headless["import"].energy_wh) == list(whole["import"].energy_wh)


def test_nem12_null_intervals_are_missing(tmp_path):
    series = read_edited(tmp_path, "nem12.csv", "400,5,5,A", "400,5,5,N")
    assert series["import"].flags[4] == Flag.MISSING


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("KWH,30", "KWH,15", r"csv:3: .* does not have 96 values"),
        ("KWH,30", "KWH,60", r"csv:3: .* does not have 24 values"),
        ("KWH,30", "KWH,0", r"csv:2: .* interval length"),
        ("300,20240613", "300,20240631", r"csv:3: .*'20240631' is not a date"),
        ("WH,30,\n300,20240613,15", "WH,30,\n300,20240613,NaN", "'NaN' of interval 1 is not a"),
        ("400,7,48", "400,7,49", r"csv:8: .* the day has 48"),
        ("400,7,48", "400,8,48", "'V'"),
        ("\n900", "\n250,6099912345", "type '250' is not expected"),
        ("E2,E2", "N1,N1", "N1"),
    ],
)
def test_malformed_nem12_is_rejected(tmp_path, old, new, message):
    with pytest.raises(InputError, match=message):
        read_edited(tmp_path, "nem12.csv", old, new)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("<feed", '<!DOCTYPE feed [<!ENTITY a "b">]><feed', "declares a document type"),
        ("</feed>", "", "no element found"),
        ('"UTF-8"', '"UTF-99"', "unknown encoding"),
        ('"related" href="/ReadingType/1"', '"related" href="/x"', "does not link to one Reading"),
        ("<value>", "<value>x", "is not an integer"),
        ("Multiplier>-3", "Multiplier>999999999", "outside -12 to 12"),
        ("<flowDirection>1<", "<flowDirection>20<", "code 20"),
        ("<flowDirection>19<", "<flowDirection>1<", "forward and net readings, but no reverse"),
    ],
)
def test_malformed_green_button_xml_is_rejected(tmp_path, old, new, message):
    with pytest.raises(InputError, match=message):
        read_edited(tmp_path, "green-button-xml.xml", old, new)


def test_green_button_reverse_readings_may_be_negative(tmp_path):
    export_wh = read_edited(tmp_path, "green-button-xml.xml")["export"].energy_wh
    value = f"<value>{export_wh[12]}<"
    negated = read_edited(tmp_path, "green-button-xml.xml", value, value.replace(">", ">-"))
    assert list(negated["export"].energy_wh) == list(export_wh)


def test_green_button_gas_is_not_electricity(tmp_path):
    with pytest.raises(InputError):
        read_edited(tmp_path, "green-button-xml.xml", "<kind>0", "<kind>1")


def test_a_state_holds_until_it_changes_or_becomes_unavailable(tmp_path):
    path = write_history(
        tmp_path,
        ("07:59:10", "5.0"),
        ("08:31:00", "5.2"),
        ("08:50:00", "unavailable"),
        ("09:10:00", "5.9"),
        ("09:15:01", "6.0"),
    )
    (table,) = dispatch.open_meter_tables(path)
    assert [(time[11:16], state) for time, state in table.sample] == [
        ("08:00", "5.0"),
        ("08:15", "5.0"),
        ("08:30", "5.0"),
        ("08:45", "5.2"),
        ("09:00", ""),
        ("09:15", "5.9"),
    ]


def test_history_with_hourly_statistics_is_sampled_hourly(tmp_path):
    path = write_history(
        tmp_path, ("07:00:00", 1), ("08:00:00", 2), ("08:40:09", 3), ("09:05:00", 4)
    )
    (table,) = dispatch.open_meter_tables(path)
    assert [state for _, state in table.sample] == ["1", "2", "3"]


@pytest.mark.parametrize("state", ["120", "on"])
def test_history_of_other_sensors_is_rejected(tmp_path, state):
    path = write_history(tmp_path, ("08:00:05", "450"), ("08:20:00", state))
    with pytest.raises(InputError, match="not a meter reading that only rises"):
        dispatch.open_meter_tables(path)


def test_a_short_row_of_the_energy_dashboard_is_rejected(tmp_path):
    with pytest.raises(InputError, match="has 26 fields, the header has 27"):
        read_edited(tmp_path, "home-assistant-energy.csv", "kWh,0.02,", "kWh,")


@pytest.mark.parametrize(("limit", "unit"), [("BYTES_MAX", "bytes"), ("CELLS_MAX", "cells")])
def test_limits_apply_to_converted_files(monkeypatch, limit, unit):
    monkeypatch.setattr(dispatch, limit, 100)
    with pytest.raises(InputError, match=f"{unit}.*the limit is 100"):
        dispatch.open_meter_tables(SAMPLES / "nem12.csv")


def test_unknown_text_in_the_unnamed_column_of_wiener_netze_is_rejected(tmp_path):
    with pytest.raises(InputError, match="'49' is not a known quality code"):
        read_edited(tmp_path, "wiener-netze.csv", "0,049;;", "0;49;")


def test_other_xml_files_in_a_folder_are_named_and_skipped(tmp_path):
    read_edited(tmp_path, "green-button-xml.xml")
    (tmp_path / "statement.xml").write_text("<Document/>")
    assert [file.name for file in expand_folders([tmp_path])] == ["green-button-xml.xml"]
    assert list(map(str, describe_skipped([tmp_path]))) == [
        "statement.xml is skipped, because it is not a known kind of meter file"
    ]
