"""Closing a period: nothing changes before all PDFs exist, and damaged folders recover."""

import shutil
from contextlib import nullcontext
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from threading import Event
from unittest import mock

import pytest
from msgspec import structs
from pypdf import PdfReader
from tests.support import community_folder
from tests.support.clock import move_clock
from tests.support.community_folder import (
    ADA,
    SUN,
    TODAY,
    day_file,
    days_file,
    join,
    month,
    new_office,
    take,
)
from tests.support.folder_templates import copy_office
from tests.support.tariff_settings import init

from gridpact.community import clock
from gridpact.community.actions.billing.issuance import issue
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close, preview_closed_bills
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.billing import pdf_files
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.billing.mail import compose_body, letters_of
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.settings import example
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

PERIOD = "2026-11"
NO_FONT = "\U0010fffd"
"""A private-use character, which no installed font has."""


def build_november(parent):
    month(new_office(parent))


@pytest.fixture
def office(tmp_path):
    move_clock(community_folder.BOOKED)
    return copy_office(build_november, tmp_path)


def run_close(office, **options):
    return close(office, PERIOD, unlock(office.folder / KEY), TODAY, **options)


def read_files(folder):
    paths = (path for path in folder.rglob("*") if not path.name.endswith(("-shm", "-wal")))
    return {path: path.is_file() and path.read_bytes() for path in paths}


def edit_settings(office, old, new):
    path = office.folder / SETTINGS
    path.write_text(path.read_text("utf-8").replace(old, new), "utf-8")
    return Office.open(office.folder)


def set_town(office, town):
    rows = f"Ada Moser;{ADA};Verbrauch;\nSun GmbH;{SUN};Erzeugung;{town}\n"
    # The font was still installed when the table was read.
    with mock.patch("gridpact.community.members.cells.is_printable", return_value=True):
        join(office, f"Name;Zählpunkt;Richtung;Ort\n{rows}")


def read_text(path):
    return PdfReader(path).pages[0].extract_text()


@pytest.mark.parametrize(
    ("old", "new", "where"),
    [
        ("[sender]  ", '[sender]\nbic = "ABC"', r"\[sender\] bic: 'ABC' is not a BIC"),
        ("Hauptplatz", NO_FONT, r"\[sender\] street: No installed font"),
        ("notes = []", f'notes = ["{NO_FONT}"]', "notes: No installed font"),
    ],
)
def test_a_wrong_setting_is_named_and_changes_nothing(office, old, new, where):
    office = edit_settings(office, old, new)
    before = read_files(office.folder)
    with pytest.raises(InputError, match=f"{SETTINGS}, {where}"):
        run_close(office)
    assert read_files(office.folder) == before


def test_a_member_without_a_font_is_named_and_changes_nothing(office):
    set_town(office, NO_FONT)
    before = read_files(office.folder)
    with pytest.raises(InputError, match="Sun GmbH, town: No installed font"):
        run_close(office)
    assert read_files(office.folder) == before
    set_town(office, "Graz")
    assert [path.stem for path in run_close(office)] == ["2026-0001", "2026-0002"]


def test_a_table_with_line_breaks_and_long_or_foreign_names_can_be_closed(office):
    rows = f'"Ada\nȘtefan\ufeff";{ADA};Verbrauch\n{"Sun " * 40};{SUN};Erzeugung\n'
    join(office, f"Name;Zählpunkt;Richtung\n{rows}")
    assert len(run_close(office)) == 2
    assert issued_documents(office)[0].document.buyer.name == "Ada Ștefan"


@pytest.mark.parametrize(
    ("details", "is_complete"),
    [
        ("Landwirt;Weg 1;Linz;12 345/6789", True),
        ("Landwirt;Weg 1;Linz;", False),
        ("Landwirt;;Linz;12 345/6789", False),
        ("Unternehmer;Weg 1;Linz;12 345/6789", False),
    ],
)
def test_members_names_the_missing_details_at_which_close_stops(office, details, is_complete):
    rows = f"Ada Moser;{ADA};Verbrauch;;;;\nSun GmbH;{SUN};Erzeugung;{details}\n"
    join(office, f"Name;Zählpunkt;Richtung;USt-Status;Straße;Ort;Steuernummer\n{rows}")
    plan = ImportMembers(office.folder.parent / "members.csv").plan(office, TODAY)
    assert ("member_incomplete" in [item.code for item in plan.findings]) != is_complete
    with nullcontext() if is_complete else pytest.raises(InputError):
        preview_closed_bills(office, PERIOD, TODAY)


def test_a_bic_with_spaces_is_compacted(office):
    office = edit_settings(office, "[sender]  ", '[sender]\nbic = "abcd AT WW"')
    files = PdfReader(run_close(office)[0]).trailer["/Root"]["/AF"]
    assert issued_documents(office)[0].document.seller.bic == "ABCDATWW"
    assert "/Alternative" in [file.get_object()["/AFRelationship"] for file in files]


def test_a_failed_cancellation_uses_no_number(office, monkeypatch):
    run_close(office)
    before = read_files(office.folder)
    monkeypatch.setattr(pdf_files, "write_pdf", lambda *_, **__: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        cancel(office, "2026-0001", unlock(office.folder / KEY), TODAY)
    assert read_files(office.folder) == before


def test_a_failure_in_a_rendering_thread_issues_nothing(office, monkeypatch):
    before = read_files(office.folder)

    def write_first_only(document, *_, **__):
        return b"%PDF" if document.number == "2026-0001" else 1 / 0

    monkeypatch.setattr(pdf_files, "write_pdf", write_first_only)
    with pytest.raises(ZeroDivisionError):
        run_close(office)
    assert read_files(office.folder) == before


def test_a_failure_waits_for_the_threads_that_still_write(monkeypatch):
    started, stopping, written = Event(), Event(), []

    class Pool(pdf_files.ThreadPoolExecutor):
        def shutdown(self, **options):
            stopping.set()
            super().shutdown(**options)

    def write_late():
        started.set()
        written.append(stopping.wait())

    monkeypatch.setattr(pdf_files, "ThreadPoolExecutor", Pool)
    with pytest.raises(ZeroDivisionError):
        list(pdf_files._run_in_threads([tuple, lambda: started.wait() / 0, write_late]))
    assert written == [True]


@pytest.mark.parametrize(
    "step",
    [
        "actions.billing.issuance.issue._make_task",
        "actions.billing.issuance.issue.write_list",
        "billing.pdf_files._move_files",
    ],
)
def test_an_interrupted_close_is_completed_with_its_first_date(office, monkeypatch, step):
    with monkeypatch.context() as patch:
        patch.setattr(f"gridpact.community.{step}", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            run_close(office, issue_date=date(2026, 12, 1))
    office = Office.open(office.folder)
    assert [path.exists() for path in run_close(office)] == [True, True]
    assert [row.document.issued.day for row in issued_documents(office)] == [1, 1]


def test_missing_files_are_written_again_and_each_pdf_is_rendered_once(office, monkeypatch):
    rendered, write_pdf = [], pdf_files.write_pdf
    monkeypatch.setattr(
        pdf_files,
        "write_pdf",
        lambda *args, **options: rendered.append(1) or write_pdf(*args, **options),
    )
    paths = run_close(office)
    assert (run_close(office), len(rendered)) == (paths, 2)
    listing = paths[0].with_name("issued.json")
    before = listing.read_bytes(), list(map(read_text, paths))
    shutil.rmtree(listing.parent)
    assert run_close(Office.open(office.folder)) == paths
    assert (listing.read_bytes(), list(map(read_text, paths))) == before


def test_documents_that_were_issued_without_a_pdf_recover(office, monkeypatch):
    """Version 0.1 numbered documents with a malformed BIC or a text that no font has."""
    set_town(office, NO_FONT)
    first, second = preview_closed_bills(office, PERIOD, TODAY)
    (invoice,) = first.documents
    invoice = replace(invoice, seller=replace(invoice.seller, bic="ABCD AT WW"))
    bills = [structs.replace(first, documents=[invoice]), second]
    with monkeypatch.context() as patch:
        patch.setattr(pdf_files, "_render", lambda *_: b"")
        paths = issue.issue_bills(office, PERIOD, bills, unlock(office.folder / KEY))
    shutil.rmtree(paths[0].parent)
    with pytest.raises(InputError, match="Sun GmbH, town"):
        run_close(office)
    set_town(office, "Graz")
    assert run_close(office) == paths
    assert "Graz" in read_text(paths[1])
    letter = letters_of(office, PERIOD)[0]
    assert "2026-0001" in compose_body(office, letter.name, letter.documents, "")
    assert cancel(office, "2026-0002", unlock(office.folder / KEY), TODAY)[0].exists()


def test_dates_in_the_future_or_before_the_previous_document_are_rejected(office):
    with pytest.raises(InputError, match=r"--date: 4\sDecember 2026 is in the future"):
        run_close(office, issue_date=TODAY + timedelta(1))
    assert not issued_documents(office)
    run_close(office, issue_date=date(2026, 12, 1))
    cancel(office, "2026-0001", unlock(office.folder / KEY), TODAY)
    with pytest.raises(InputError, match="before the date of the previous document, 2026-0003"):
        run_close(office, issue_date=date(2026, 12, 2))
    assert len(issued_documents(office)) == 3


def test_a_period_can_be_closed_from_the_day_after_its_end(office):
    for today, code in (
        (date(2026, 11, 30), "period_not_over"),
        (date(2026, 11, 29), "date_in_future"),
    ):
        with pytest.raises(InputError) as caught:
            preview_closed_bills(office, PERIOD, today, date(2026, 11, 30))
        assert [problem.code for problem in caught.value.problems] == [code]
    first = date(2026, 12, 1)
    assert [bill.documents[0].issued for bill in preview_closed_bills(office, PERIOD, first)] == [
        first
    ] * 2


def test_an_earlier_future_date_does_not_block_later_documents(office):
    key = unlock(office.folder / KEY)
    close(office, PERIOD, key, date(2062, 12, 3))
    cancel(office, "2062-0001", key, TODAY)
    assert run_close(office)[-1].stem == "2026-0004"


def test_today_is_the_date_in_the_time_zone_of_the_community(tmp_path):
    office, now_s = new_office(tmp_path), datetime(2026, 6, 30, 22, 30, tzinfo=UTC).timestamp()
    for zone, expected in (("Europe/Vienna", date(2026, 7, 1)), ("UTC", date(2026, 6, 30))):
        (office.folder / SETTINGS).write_text(example("Sonnfeld", zone, "en"), "utf-8")
        assert clock.today(Office.open(office.folder), now_s) == expected


@pytest.mark.parametrize("late_days", [[15], range(1, 31)])
def test_a_month_that_is_closed_after_a_later_one_bills_all_its_days(tmp_path, late_days):
    office = community_folder.new_office(tmp_path)
    key, september = unlock(office.folder / KEY), [date(2026, 9, day) for day in range(1, 31)]

    def import_days(days):
        if days := list(days):
            take(office, days_file(tmp_path / "september.csv", days))

    community_folder.month(office)
    import_days(day for day in september if day.day not in late_days)
    close(office, "2026-11", key, date(2026, 12, 3))
    import_days(day for day in september if day.day in late_days)
    close(office, "2026-09", key, date(2026, 12, 3))
    billed_wh = [row.document.energy_wh for row in issued_documents(office) if row.member == "m1"]
    assert billed_wh == [30 * 8000] * 2
    assert "2026-12" not in {key.name for key in office.entries.bills}


def test_a_period_that_holds_only_corrections_cannot_be_skipped(office):
    rows = f"Ada Moser;{ADA};Verbrauch;2026-11-30\nSun GmbH;{SUN};Erzeugung;2026-11-30\n"
    join(office, f"Name;Zählpunkt;Richtung;bis\n{rows}")
    run_close(office)
    take(office, day_file(office.folder.parent, date(2026, 11, 2), sun=0.5))
    key, today = unlock(office.folder / KEY), date(2027, 2, 1)
    with pytest.raises(InputError, match="2026-12: It has corrections"):
        close(office, "2027-01", key, today)
    assert len(close(office, "2026-12", key, today)) == 2
    assert close(office, "2027-01", key, today) == []


def test_a_community_without_members_has_nothing_to_close(tmp_path):
    assert init(tmp_path / "empty").exit_code == 0
    with pytest.raises(InputError) as caught:
        preview_closed_bills(Office.open(tmp_path / "empty"), PERIOD, TODAY)
    assert caught.value.problems[0].code == "no_members"
