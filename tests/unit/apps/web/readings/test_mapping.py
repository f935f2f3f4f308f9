"""Mapping the columns of meter files that name no known metering point."""

import re
from datetime import date
from html import unescape

from tests.support.community_folder import ADA, SUN
from tests.unit.apps.web.office_client import import_anyway, press, send_files, words_of

from gridpact.community.ledger_days import energy_of
from gridpact.community.office import Office
from gridpact.community.readings.formats import load_formats

PATH, DAY, IMPORT = "/office/readings", date(2026, 12, 2), "Import readings"


def write_file(folder, name, header, *rows, day=DAY):
    """Write a file in which each hour has the given rows."""
    lines = [f"{day} {hour:02}:00;{row}" for hour in range(24) for row in rows]
    (folder / name).write_text("\n".join([header, *lines]) + "\n")
    return folder / name


def open_mapping(office, path):
    return office.get(f"{send_files(office, PATH, path).url}/mapping")


def submit(office, page, fields):
    """Send the form as a browser would, with some lists changed."""
    values = dict(re.findall(r'type="hidden" name="([^"]*)" value="([^"]*)"', page.text))
    for name, options in re.findall(r'(?s)<select [^>]*name="([^"]*)"(.*?)</select>', page.text):
        selected = re.search(r'value="([^"]*)" selected', options)
        values[name] = unescape((selected or re.search(r'value="([^"]*)"', options))[1])
    return office.post(str(page.url), data=values | fields)


def read_wh(folder, member):
    (point,) = energy_of(Office.open(folder), member, DAY).points
    return sum(point.taken_wh or point.given_wh)


def test_columns_are_mapped_and_remembered(own, office, tmp_path):
    header, row = "when;K1;K2;<i>temp", "900;-5;21"
    page = open_mapping(office, write_file(tmp_path, "a.csv", header, row))
    assert "when K1 K2 <i>temp 2026-12-02 00:00 900 -5 21" in words_of(page)
    fields = {"meter-1": ADA, "meter-2": SUN, "direction-2": "-export", "unit": "wh"}
    preview = submit(office, page, fields)
    assert "not used: <i>temp" in words_of(preview)
    assert load_formats(own) == {}
    press(office, preview, IMPORT)
    assert (read_wh(own, "m1"), read_wh(own, "m2")) == (21_600, 120)
    later = write_file(tmp_path, "b.csv", header, row, day=date(2026, 12, 3))
    assert "Consumption 21.6 kWh" in words_of(send_files(office, PATH, later))


def test_the_time_zone_and_the_end_of_intervals_shift_the_day(office, tmp_path):
    page = open_mapping(office, write_file(tmp_path, "a.csv", "when;K1", "1"))
    fields = {"meter-1": ADA, "unit": "kwh", "time_zone": "UTC"}
    assert "incomplete in the files" in submit(office, page, fields).text
    assert "Consumption 24.0 kWh" in words_of(submit(office, page, fields | {"label": "end"}))


def test_one_members_mapping_does_not_claim_another_file(office, tmp_path):
    page = open_mapping(office, write_file(tmp_path, "north.csv", "time;kWh", "1,5"))
    press(office, submit(office, page, {"meter-1": ADA}), IMPORT)
    other = send_files(office, PATH, write_file(tmp_path, "south.csv", "time;kWh", "2,5"))
    assert other.status_code == 422


def test_a_unit_that_contradicts_the_file_is_not_remembered(own, office, tmp_path):
    page = open_mapping(office, write_file(tmp_path, "a.csv", "time;K1 [kWh]", "900"))
    press(office, submit(office, page, {"meter-1": ADA, "unit": "wh"}), IMPORT)
    assert (read_wh(own, "m1"), load_formats(own)) == (21_600, {})


def test_names_in_a_meter_column_are_mapped(own, office, tmp_path):
    rows = ("north;1,5", f"{SUN};0,5", "west;7")
    page = open_mapping(office, write_file(tmp_path, "a.csv", "time;x;kWh", *rows))
    page = submit(office, page, {"meter_column": "x", "meter-2": "*", "names_of": ""})
    assert "Now choose a meter for each name" in page.text
    import_anyway(office, submit(office, page, {"name-0": ADA}))  # The plant runs at night.
    assert (read_wh(own, "m1"), read_wh(own, "m2")) == (36_000, 12_000)


def test_mistakes_are_shown_at_their_fields(office, tmp_path):
    page = open_mapping(office, write_file(tmp_path, "a.csv", "when;K1", "12"))
    for fields, error in (
        ({}, "Choose a meter for at least one column"),
        ({"meter-1": ADA, "unit": ""}, "does not state its unit"),
        ({"meter-1": "nobody"}, "No member has this metering point"),
        ({"meter-1": ADA, "direction-1": "export"}, "registered for consumption only"),
        ({"meter-1": "*"}, "a column names the meter"),
        ({"clock": "when"}, "Choose different columns"),
        ({"time": "none", "time_zone": "../x", "direction-1": "x"}, "Choose one of the options"),
    ):
        answer = submit(office, page, fields)
        assert (answer.status_code, error in answer.text) == (422, True), error
    assert office.get(f"{page.url}?file=-1").status_code == 404


def test_the_form_starts_from_what_is_detected_and_answered(office, tmp_path):
    lines = [f"02.12.2026;{hour:02}:00;{hour % 5 + 10};{hour % 3 + 20}" for hour in range(24)]
    (tmp_path / "a.csv").write_text("\n".join([f"Datum;Uhrzeit;{ADA};{SUN}", *lines]) + "\n")
    question = send_files(office, PATH, tmp_path / "a.csv")
    assert "Which interpretation is right?" in question.text
    selected = [
        set(re.findall(r'value="([^"]*)" selected', office.get(f"{question.url}/{path}").text))
        for path in ("mapping", "mapping?choice=0")
    ]
    assert "Uhrzeit" in selected[0] & selected[1]
    assert [bool({"kwh", "wh"} & values) for values in selected] == [False, True]
