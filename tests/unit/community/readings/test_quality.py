"""The grid operator's substitute (L2) and provisional (L3) values, from import to invoice."""

from contextlib import closing
from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st
from pypdf import PdfReader
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, SUN, TODAY, bill, join, new_office, take
from tests.support.exchange_report import ALLOCATED, GIVEN, SURPLUS, TAKEN
from tests.unit.apps.web.office_client import clicking, send_files, words_of
from typer.testing import CliRunner
from xlsxwriter import Workbook

from gridpact.apps.cli import app
from gridpact.apps.sites.folder import open_site
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.ledger_days import energy_of
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.readings.day_merging import keep_final_values
from gridpact.core.errors import InputError
from gridpact.ledger.days.types import MarkedPoint
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

DAY = date(2026, 11, 30)
HEAD = "Name;Zählpunkt;Richtung;von;bis\n"
SUNS_ROW = f"Sun GmbH;{SUN};Erzeugung;{DAY};\n"
PROVISIONAL = "30 November 2026 has provisional values for Ada Moser."


@pytest.fixture
def office(tmp_path):
    """A new community whose members take part from the last day of November."""
    move_clock(TODAY)
    return new_office(tmp_path, f"{HEAD}Ada Moser;{ADA};Verbrauch;{DAY};\n{SUNS_ROW}")


def write_day(office, codes, kwh=1):
    """Write a report in which Ada gets `kwh` of Sun's 3 kWh each hour, with her codes by hour."""
    rows = [
        f"MeteringpointID;{ADA};MM;{ADA};MM;{SUN};MM;{SUN};MM",
        f"Metercode;{TAKEN};;{ALLOCATED};;{GIVEN};;{SURPLUS};",
    ]
    for hour in range(24):
        code = codes.get(hour, "L1")
        rows.append(f"{DAY} {hour:02}:00;{kwh};{code};{kwh};{code};3;L1;{3 - kwh};L1")
    path = office.folder.parent / "report.csv"
    path.write_text("\n".join(rows), "utf-8")
    return path


def edit_settings(office, old, new):
    path = office.folder / SETTINGS
    assert old in path.read_text("utf-8")
    path.write_text(path.read_text("utf-8").replace(old, new), "utf-8")
    return Office.open(office.folder)


def close_november(office):
    """Return the text of Ada's invoice and of Sun's credit note."""
    paths = close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    return [" ".join(PdfReader(path).pages[0].extract_text().split()) for path in paths]


def run(command, office, *arguments):
    result = CliRunner().invoke(app, ["community", command, *map(str, (office.folder, *arguments))])
    return " ".join(result.output.replace("\N{NO-BREAK SPACE}", " ").split())


def test_close_waits_until_final_values_arrive_even_with_equal_numbers(office):
    take(office, write_day(office, {5: "L3"}))
    before = Office.open(office.folder).entries
    with pytest.raises(InputError, match=r"(?s)provisional values for Ada Moser.*= false in comm"):
        close_november(office)
    assert Office.open(office.folder).entries == before
    assert take(office, write_day(office, {})) == [DAY]
    assert not [key for key in office.entries if key.startswith("marks/")]
    assert "Ersatzwerte" not in close_november(office)[0]
    assert bill(office, "m1").bought_wh == 24_000
    assert audit_ledger(office.folder / LEDGER).ok


def test_substitute_values_are_final_and_noted_on_the_members_own_invoice(office):
    take(office, write_day(office, {5: "L2"}))
    invoice, credit_note = close_november(office)
    assert "An 1 von 1 Tagen enthalten die Messwerte Ersatzwerte des Netzbetreibers" in invoice
    assert "Ersatzwerte" not in credit_note


def test_without_the_setting_provisional_values_are_billed_and_corrected_later(office):
    office = edit_settings(office, "wait_for_final_values = true", "")
    office = edit_settings(office, 'language = "de"', 'language = "en"')
    assert PROVISIONAL in run("import", office, write_day(office, dict.fromkeys(range(24), "L3")))
    assert PROVISIONAL in run("status", office)
    assert PROVISIONAL in run("close", office, "2026-11")
    office.read()
    assert "the grid operator's provisional values" in close_november(office)[0]
    (ada, _) = import_of(office, [write_day(office, {}, kwh=2)], {}, estimates=False).changes
    assert ada.amount_nano == -24 * 120_000_000


def test_an_older_report_does_not_replace_final_values(office):
    take(office, write_day(office, {5: "L2", 6: "L3"}))
    older = write_day(office, dict.fromkeys(range(24), "L3"), kwh=2)
    assert "already has definitive readings for Ada Moser" in run("import", office, older)
    office.read()
    (point,) = energy_of(office, "m1", DAY).points
    assert point.taken_wh == point.allocated_wh == [1000] * 6 + [2000] + [1000] * 17
    assert (point.substitute, point.provisional) == ([5], [6])
    assert import_of(office, [older], {}, estimates=False).tasks == []


def make_point(codes, wh):
    marks = ([index for index, code in enumerate(codes) if code == mark] for mark in "ESP")
    return MarkedPoint("point", [wh] * len(codes), [], [], [], *marks)


@given(st.lists(st.tuples(st.sampled_from("MESP"), st.sampled_from("MESP")), min_size=1))
def test_each_interval_keeps_its_final_value_or_takes_the_imported_one(pairs):
    """The codes stand for measured, estimated, substitute and provisional."""
    stored, imported = zip(*pairs, strict=True)
    merged = keep_final_values(make_point(stored, 1), make_point(imported, 2))
    expected = [(old, 1) if new == "P" and old in "MS" else (new, 2) for old, new in pairs]
    codes, energies_wh = zip(*expected, strict=True)
    marks = make_point(codes, 0)
    assert merged.taken_wh == list(energies_wh)
    assert (merged.estimated, merged.substitute, merged.provisional) == (
        marks.estimated,
        marks.substitute,
        marks.provisional,
    )


def test_days_with_other_intervals_are_not_merged():
    imported = make_point("MPMM", 2)
    assert keep_final_values(make_point("MP", 1), imported) == make_point("MP", 1)
    assert keep_final_values(make_point("EP", 1), imported) == imported


def test_marks_move_with_the_readings_to_a_new_holder(office):
    take(office, write_day(office, {5: "L3"}))
    ada = f"Ada Moser;{ADA};Verbrauch;2026-11-29;2026-11-29\n"
    join(office, f"{HEAD}{ada}{SUNS_ROW}Ben Kern;{ADA};Verbrauch;{DAY};\n")
    assert [key for key in office.entries if key.startswith("marks/")] == [
        f"marks/m3/community/{DAY}"
    ]
    assert energy_of(office, "m3", DAY).points[0].provisional == [5]


def test_marks_of_a_metering_point_without_a_holder_do_not_delay_closing(office):
    take(office, write_day(office, {5: "L3"}))
    join(office, f"{HEAD}Ada Moser;{ADA};Verbrauch;2026-12-01;\n{SUNS_ROW}")
    assert "provisional" not in run("status", office)


def test_the_member_sees_the_marked_intervals(office):
    take(office, write_day(office, {5: "L2", 6: "L3", 7: "L3"}))
    site = open_site(office.folder)
    with closing(site.accounts), closing(site.folder.history) as history:
        qualities = [slot.quality.name for slot in history.read_slots("m1", DAY)[4:8]]
        assert qualities == ["MEASURED", "SUBSTITUTE", "PROVISIONAL", "PROVISIONAL"]
        assert history.sum_member("m1", DAY, DAY).estimated_days == 1


def test_the_web_office_waits_for_final_values(office):
    report = write_day(office, {5: "L3"})
    with clicking(office.folder) as client:
        preview = send_files(client, "/office/readings", report)
        assert "has provisional values for Ada Moser" in words_of(preview)
        take(office, report)
        assert "November 2026 waits for definitive readings" in words_of(client.get("/office"))
        periods = client.get("/office/closing")
        assert "turn off waiting for definitive readings" in words_of(periods)
        assert "/2026-11/preview" not in periods.text


def test_final_corrections_count_beside_a_red_value_of_eegfaktura(office):
    take(office, write_day(office, {}))
    path = office.folder.parent / "export.xlsx"
    with Workbook(path) as book:
        sheet, red = book.add_worksheet("Energiedaten"), book.add_format({"bg_color": "#FF5429"})
        sheet.write_row(1, 0, ["MeteringpointID", ADA, ADA, SUN, SUN])
        sheet.write_row(6, 0, ["Metercode", TAKEN, ALLOCATED, GIVEN, SURPLUS])
        for hour in range(24):
            sheet.write(10 + hour, 0, f"{DAY} {hour:02}:00")
            sheet.write_row(10 + hour, 1, [2, 2, 3, 1], red if hour == 5 else None)
    take(office, path)
    close_november(office)
    assert bill(office, "m1").bought_wh == 23 * 2000 + 1000
