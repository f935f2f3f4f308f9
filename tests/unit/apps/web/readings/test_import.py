"""The readings pages: completeness, previews, estimates and the inbox.

The community has readings up to 1 December, and today is 3 December.
"""

import asyncio
import re
from datetime import date, datetime, timedelta
from html import unescape

from tests.support.community_folder import ADA, KEY, SUN, day_file, take, unlock
from tests.support.operator_messages import (
    STEP,
    list_starts,
    mscons_message,
    mscons_quantity,
    sdat_e66,
)
from tests.unit.apps.cli.office.readings.test_import import ambiguous_file
from tests.unit.apps.web.office_client import (
    clicking,
    ended,
    import_anyway,
    press,
    send_files,
    words_of,
)

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.data import uploads
from gridpact.apps.web.office.readings.tasks import list_tasks
from gridpact.apps.web.office.readings.watcher import InboxWatcher
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.office import Office
from gridpact.community.views.snapshot import CommunitySource

PATH, DAY, LATER_S = "/office/readings", date(2026, 12, 2), 4_000_000_000
IMPORT = "Import readings"


def create_watcher(folder):
    (folder / "inbox").mkdir(exist_ok=True)
    return InboxWatcher(open_site(folder, unlock(folder / KEY)).folder.community)


def consumption_wh(folder, day=DAY):
    energy = energy_of(Office.open(folder), "m1", day)
    return energy and sum(energy.points[0].taken_wh)


def list_titles(folder, day):
    now = datetime.fromisoformat(f"{day}T12:00+01:00")
    return [str(task.title) for task in list_tasks(CommunitySource(folder).read(), now)]


def test_a_gap_is_shown_and_filled_with_estimates(own, office, tmp_path):
    path = day_file(tmp_path, DAY)  # Sun's column is removed.
    path.write_text(re.sub(r"(?m);[^;\n]*$", "", path.read_text()).replace(",000", ""))
    take(Office.open(own), path)
    assert list_titles(own, DAY + timedelta(2)) == ["1 meter has gaps", "New readings are due"]
    text = words_of(office.get(PATH))
    assert "Complete days 1 of 2" in text
    assert "2 December · 1 meter missing 1 of 2 measured" in text
    assert text.index("Sun GmbH Gaps") < text.index("Ada Moser Complete")
    preview = office.get(f"{PATH}/estimates?month=2026-12")
    assert "Feed-in 16.0 kWh From 1 meter Days that become complete 1" in words_of(preview)
    assert settled_day(Office.open(own), DAY) is None
    assert "Sun GmbH Partly estimated" in words_of(press(office, preview, "Save estimates"))
    assert settled_day(Office.open(own), DAY) is not None
    assert list_titles(own, DAY + timedelta(1)) == []
    assert "Nothing to estimate" in office.get(f"{PATH}/estimates").text


def test_a_day_may_be_uploaded_in_two_parts(own, office, tmp_path):
    path = day_file(tmp_path, DAY)
    header, *rows = path.read_text().splitlines()
    for part, expected_wh in ((rows[12:], None), (rows[:12], 24_000)):
        path.write_text("\n".join([header, *part]))
        press(office, send_files(office, PATH, path), IMPORT)
        assert consumption_wh(own) == expected_wh


def test_an_unusual_part_raises_a_question_before_it_is_estimated(own, office, tmp_path):
    path = day_file(tmp_path, DAY)
    path.write_text("\n".join(path.read_text().replace(";1,000", ";4,000").splitlines()[:-1]))
    import_anyway(office, send_files(office, PATH, path))
    preview = office.get(f"{PATH}/estimates?month=2026-12")
    assert 'data-finding="unusual_amount"' in preview.text
    press(office, preview, "Save estimates")
    assert consumption_wh(own) == 23 * 4000 + 1000


def test_an_uploaded_message_is_not_replaced_by_an_older_one(own, office, tmp_path):
    starts, path = list_starts(DAY), tmp_path / "message.xml"
    for wh, created in ((250, starts[-1]), (200, starts[0])):
        path.write_bytes(sdat_e66(ADA, dict.fromkeys(starts, wh), created))
        preview = send_files(office, PATH, path)
        assert preview.status_code == 200
        if wh == 250:
            press(office, preview, IMPORT)
    take(Office.open(own), path)
    assert consumption_wh(own) == 96 * 250


def test_a_day_is_uploaded_in_two_messages(own, office, tmp_path):
    starts, path = list_starts(DAY), tmp_path / "message.xml"
    for piece in (starts[:40], starts[40:]):
        path.write_bytes(sdat_e66(ADA, dict.fromkeys(piece, 250), starts[-1]))
        press(office, send_files(office, PATH, path), IMPORT)
    assert consumption_wh(own) == 96 * 250


def test_an_uploaded_total_that_differs_becomes_a_task(own, office, tmp_path):
    starts, path = list_starts(DAY - timedelta(1)), tmp_path / "total.txt"
    quantity = mscons_quantity("1.9.0", 900_000, starts[0], starts[-1] + STEP)
    path.write_bytes(mscons_message(13019, ADA, starts[-1], quantity))
    press(office, send_files(office, PATH, path), IMPORT)
    assert "totals:m1:2026-12" in office.get("/office").text


def test_days_that_are_not_over_are_not_estimated(own, office):
    days = {"first": "2026-12-02", "last": "2026-12-03"}
    assert "Choose days that are over" in office.get(f"{PATH}/estimates", params=days).text
    assert ended(office, office.post(f"{PATH}/estimates", data=days)).status_code == 422
    assert consumption_wh(own) is None
    for query in ("month=x", "month=9999-12", "month=0001-01&page=99999999999999", "q=nobody"):
        assert office.get(f"{PATH}?{query}").status_code == 200


def test_the_preview_shows_energy_per_meter_with_outliers_first(own, office, tmp_path):
    text = words_of(send_files(office, PATH, day_file(tmp_path, DAY, sun=20, ben=True)))
    text = text.replace(" \N{EN DASH}", "")
    assert f"Sun GmbH Unusual 1 160.0 16.0 {SUN} Ada Moser 1 24.0 24.0 {ADA}" in text
    assert "24 kWh is skipped, because it belongs to no member" in text
    assert consumption_wh(own) is None


def test_a_correction_is_shown_before_it_is_made(own, office, tmp_path):
    before, path = Office.open(own).entries, day_file(tmp_path, date(2026, 11, 3), sun=0.5)
    page = send_files(office, PATH, path)
    assert "Ada Moser Receives €0.48 On 3 November 2026 The next invoice" in words_of(page)
    assert Office.open(own).entries == before
    assert "Readings imported." in press(office, page, IMPORT).text
    assert "no new readings" in words_of(send_files(office, PATH, path))


def test_a_day_that_a_file_skips_is_estimated_on_request(own, office, tmp_path):
    page = send_files(office, PATH, day_file(tmp_path, date(2026, 12, 3)))
    assert "still lack readings: 2 December 2026: Ada Moser, Sun GmbH" in words_of(page)
    page = office.get(unescape(re.findall(r'href="([^"]*estimates=true)"', page.text)[0]))
    assert "are estimated: 2 December 2026" in words_of(page)
    assert "2 days are complete" in press(office, page, IMPORT).text


def test_bad_files_change_nothing(own, office, tmp_path, monkeypatch):
    before, bad = Office.open(own).entries, tmp_path / "<i>notes.csv"
    bad.write_text("hello\n")
    page = send_files(office, PATH, bad)
    assert (page.status_code, "<i>" in page.text) == (422, False)
    later = day_file(tmp_path, date(2027, 11, 3))
    page = send_files(office, PATH, later)
    assert "which is in the future" in words_of(page)
    assert "which is in the future" in words_of(ended(office, office.post(str(page.url))))
    assert "Choose a file first" in words_of(office.post(PATH, files={"x": b"1"}))
    monkeypatch.setattr(uploads, "FILE_BYTES_MAX", 100)
    assert "larger than 0 MB" in words_of(send_files(office, PATH, later))
    assert Office.open(own).entries == before


def test_many_files_are_taken_and_the_limit_is_named(office):
    def upload(count):
        files = [("files", ("\N{SUN WITH FACE}" * 100 + ".csv", b"x"))] * count
        return office.post(PATH, files=files, follow_redirects=False)

    assert upload(1188).status_code == 303
    assert "at most 5,000 files" in upload(uploads.FILES_MAX + 1).text


def test_a_newly_stated_zone_is_a_choice_without_totals(office, tmp_path):
    path = day_file(tmp_path, DAY)
    press(office, send_files(office, PATH, path), IMPORT)
    path = day_file(tmp_path, DAY - timedelta(1))
    path.write_text("Zeitzone: UTC\n" + path.read_text())
    options = re.findall(r'<div class="grow"><b>(.*?)</b>', send_files(office, PATH, path).text)
    assert [("UTC" in text, "kWh" in text) for text in options] == [(True, False), (False, False)]


def test_an_ambiguous_file_offers_a_choice_that_is_remembered(own, office, tmp_path):
    page = send_files(office, PATH, ambiguous_file(tmp_path, DAY))
    assert "Which interpretation is right?" in office.get(f"{page.url}?choice=9").text
    options = re.findall(r'(?s)<b>Consumption ([0-9.]+).*?href="([^"]*)"', page.text)
    [(_, in_wh), _] = sorted(options, key=lambda option: float(option[0]))
    import_anyway(office, office.get(unescape(in_wh)))
    assert consumption_wh(own) == 288
    assert (
        "Preview of" in send_files(office, PATH, ambiguous_file(tmp_path, date(2026, 12, 3))).text
    )
    page = office.get(PATH)
    assert f"{ADA} · As in the member's data · Wh" in words_of(page)
    assert "confirmed-1" not in press(office, page, "Delete").text


def test_a_confirmed_format_asks_once_about_a_zone_above_the_header(own, office, tmp_path):
    path = day_file(tmp_path, DAY)
    path.write_text("# times are in UTC\n" + path.read_text().replace("+01:00", ""))
    page = send_files(office, PATH, path)
    _, as_usual = re.findall(r'href="([^"]*choice=[^"]*)"', page.text)
    assert consumption_wh(own) is None
    press(office, office.get(unescape(as_usual)), IMPORT)
    assert settled_day(Office.open(own), DAY) is not None
    assert "choice=" not in send_files(office, PATH, path).text


def test_reading_options_apply_but_name_no_file_on_the_server(own, office, tmp_path):
    path = day_file(tmp_path, DAY)
    path.write_text(path.read_text() + "02.12.2026 23:00;3,000;0,000\n")
    page = send_files(office, PATH, path)
    assert page.status_code == 422
    rejected = office.get(f"{page.url}?profile={own / 'community.toml'}")
    assert "Correct the marked reading options" in rejected.text
    press(office, office.get(f"{page.url}?duplicates=last"), IMPORT)
    assert consumption_wh(own) == 26_000


def test_a_held_file_is_confirmed_on_the_page_and_the_next_one_follows_unattended(own, office):
    watcher = create_watcher(own)
    first, second = (day_file(own / "inbox", day) for day in (DAY, date(2026, 12, 3)))
    asyncio.run(watcher.poll(LATER_S))
    assert "2 files wait in the inbox" in list_titles(own, DAY)
    page = office.get(PATH)
    assert f"{first.name} Its format has not been confirmed yet." in words_of(page)
    assert first.name not in words_of(press(office, press(office, page, "Review"), IMPORT))
    asyncio.run(watcher.poll(LATER_S))
    assert (consumption_wh(own, date(2026, 12, 3)), second.exists()) == (24_000, False)


def test_a_held_statement_opens_in_the_preview_of_statements(own, office):
    watcher = create_watcher(own)
    (own / "inbox" / "bank.csv").write_text("Datum;Betrag\n02.12.2026;1,23\n02.12.2026;-4,56\n")
    asyncio.run(watcher.poll(LATER_S))
    assert "1 bank statement waits in the inbox" in list_titles(own, DAY)
    preview = press(office, office.get(PATH), "Review")
    assert preview.url.path.startswith("/office/payments/statements/")
    press(office, preview, "Book the statement")
    assert "bank.csv" not in office.get(PATH).text
    asyncio.run(watcher.poll(LATER_S))
    assert (own / "inbox" / "statements" / "bank.csv").exists()


def test_a_statement_that_is_uploaded_as_readings_opens_as_a_statement(office, tmp_path):
    path = tmp_path / "bank.csv"
    path.write_text("Buchungstag;Betrag\n02.12.2026;1,23\n")
    assert send_files(office, PATH, path).url.path.startswith("/office/payments/statements/")


def test_a_held_file_can_be_rejected(own, office):
    watcher = create_watcher(own)
    (own / "inbox" / "<b>.csv").write_text("nonsense")
    asyncio.run(watcher.poll(LATER_S))
    page = office.get(PATH)
    assert "&lt;b&gt;.csv" in page.text
    page = press(office, page, "Do not import")
    assert "waiting in the inbox" not in page.text
    assert (own / "inbox" / "rejected" / "<b>.csv").exists()
    assert "Inbox checked. Imported: 0." in press(office, page, "Check now").text


def test_a_read_only_server_previews_but_imports_nothing(own, tmp_path):
    with clicking(own, can_write=False) as office:
        page = send_files(office, PATH, day_file(tmp_path, DAY))
        assert press(office, page, IMPORT).status_code == 422
    assert consumption_wh(own) is None
