"""Billing periods in the browser: corrections, cancellation, delivery and rejections."""

import re
from datetime import date
from threading import Thread

import pytest
from tests.support import sepa_office
from tests.support.community_folder import KEY, TODAY, day_file, set_email, take, unlock
from tests.support.mail_server import MailServer
from tests.unit.apps.web.office_client import clicking, ended, press, words_of

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.billing.design import Design, save_design
from gridpact.community.billing.issue_log import DOCUMENTS, read_bills
from gridpact.community.office import SETTINGS, Office
from gridpact.community.payments.balances import dues

PATH = "/office/closing"
NOVEMBER, DECEMBER = f"{PATH}/2026-11", f"{PATH}/2026-12"


@pytest.fixture
def mail(own):
    """A mail server that the settings name; only Ada has an address."""
    server, path = MailServer(), own / SETTINGS
    text = path.read_text(encoding="utf-8").replace('email = ""', 'email = "o@example.org"')
    text = text.replace('server = ""', 'server = "127.0.0.1"')
    path.write_text(text.replace("port = 587", f"port = {server.server_address[1]}"), "utf-8")
    set_email(own, "m1", "ada@example.org")
    Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def test_a_correction_can_be_followed_from_either_period(own, tmp_path):
    take(Office.open(own), day_file(tmp_path, date(2026, 11, 3), sun=0.5))
    with clicking(own, today=date(2027, 1, 5)) as office:
        estimates = office.get("/office/readings/estimates")
        edited = press(office, estimates, "Save estimates", last="2026-12-30")
        assert "confirm again" in edited.text
        press(office, estimates, "Save estimates")
        for day in ("2027-01-06", "2026-12-31", "soon"):
            page = office.get(f"{DECEMBER}/preview?date={day}")
            assert (page.status_code, "Issue 2" in page.text) == (422, False)
        page = press(
            office, office.get(f"{DECEMBER}/preview"), "Issue 2 documents", date="2027-01-02"
        )
        assert "confirm again" in page.text  # An edited date is previewed first.
        text = words_of(page).replace("\N{MINUS SIGN}", "-").replace(" \N{EN DASH}", "")
        assert "Ada Moser · Invoice · 3 November 2026 · 4.000 kWh Receives €0.48" in text
        assert "Invoice Correction 248.0 €29.76 -€0.48 €29.28" in text
        assert 'data-finding="estimated_values"' in page.text
        assert "Issued on 2 January 2027" in words_of(press(office, page, "Issue 2 documents"))
        assert "credit notes of December 2026" in words_of(office.get(NOVEMBER))


def test_months_without_readings_are_one_row(own):
    with clicking(own, today=date(2028, 6, 1)) as office:
        assert "1 December 2026 to 31 May 2028 Readings missing" in words_of(office.get(PATH))


def test_a_cancelled_document_is_replaced(office):
    page = office.get("/office/documents/2026-0001/cancel")
    assert "Ada Moser Period November 2026 Total €28.80" in words_of(page)
    page = press(office, page, "Confirm the cancellation")
    assert "2026-0001 is cancelled by 2026-0003" in page.text
    named = "2026-0001 (Ada Moser) is cancelled"
    assert named in words_of(page)
    assert named in words_of(office.get(PATH))
    page = press(office, office.get(f"{NOVEMBER}/preview"), "Issue 1 document")
    assert "Members pay €28.80 1 invoice" in words_of(page)
    assert "Total of 4 documents €4.80" in words_of(page)
    assert "Total of 1 document " in words_of(office.get(f"{NOVEMBER}?q=sun"))
    assert "Confirm the cancellation" not in office.get("/office/documents/2026-0003/cancel").text
    assert office.get("/office/documents/2026-0099/cancel").status_code == 404


def test_a_cancellation_without_replacement_is_finished_before_the_next_period(tmp_path):
    def count_warnings(period):
        findings = ClosePeriod(period).plan(Office.open(office.folder), TODAY).findings
        return [finding.code for finding in findings].count("replacement_missing")

    office = sepa_office.build_office(tmp_path)
    sepa_office.close_month(office, 6)
    sepa_office.book_entries(office, "2026-07-17", sepa_office.Run(office, 7, 10).entries())
    cancel(office, "2026-0003", unlock(office.folder / KEY), TODAY)
    assert count_warnings("2026-07") == 0
    ben = sepa_office.ROWS[2]
    sepa_office.edit_members(office, (ben, ben.replace("30.06.2026", "01.07.2026")))
    assert (count_warnings("2026-06"), count_warnings("2026-07")) == (0, 1)
    with clicking(office.folder) as client:
        press(client, client.get(f"{PATH}/2026-06/preview"), "Finish without replacement")
        assert 'name="seen"' not in client.get(f"{PATH}/2026-06/preview").text
    (refund,) = (due for due in dues(Office.open(office.folder)) if due.item.member.id == "3")
    assert (refund.cents, refund.waits_for, count_warnings("2026-07")) == (-96, "", 0)


def test_the_totals_of_payments_leave_out_the_refund_of_a_pending_debit(tmp_path):
    office = sepa_office.build_office(tmp_path)
    sepa_office.close_month(office, 6)
    sepa_office.Run(office, 7, 10)
    cancel(office, "2026-0003", unlock(office.folder / KEY), TODAY)
    with clicking(office.folder) as client:
        text = words_of(client.get("/office/payments"))
    assert re.findall(r"(?:owe|receive) €([\d.]+)", text) == ["0.96", "1.60"] * 2


@pytest.mark.parametrize("change", ["readings", "design"])
def test_only_what_was_previewed_is_issued(own, office, tmp_path, change):
    cancel(Office.open(own), "2026-0001", unlock(own / KEY), TODAY)
    page = office.get(f"{NOVEMBER}/preview")
    if change == "readings":
        take(Office.open(own), day_file(tmp_path, date(2026, 11, 3), sun=0.5))
    else:
        save_design(own, Design(closing="Thank you."))
    before = Office.open(own).entries
    assert "changed since your preview" in words_of(press(office, page, "Issue 1 document"))
    assert Office.open(own).entries == before


def test_a_period_that_cannot_be_billed_says_why(own, office):
    page = office.get(f"{DECEMBER}/preview")
    assert (page.status_code, "The period ends on 31" in words_of(page)) == (422, True)
    assert "The period ends on 31" in words_of(ended(office, office.post(DECEMBER)))
    assert office.get(DECEMBER).url.path == PATH
    assert office.get(f"{PATH}/x/preview").status_code == 422
    assert read_bills(Office.open(own), "2026-12") == []


def test_an_interrupted_close_is_continued(own, office):
    lost = own / DOCUMENTS / "2026-11" / "2026-0002.pdf"
    lost.unlink()
    assert "Billing November 2026 was interrupted" in words_of(office.get(PATH))
    assert "interrupted" not in words_of(press(office, office.get(NOVEMBER), "Continue"))
    assert lost.exists()


def test_documents_in_one_file(office):
    assert office.get(f"{NOVEMBER}/documents.zip").content.startswith(b"PK")
    assert office.get(f"{NOVEMBER}/print.pdf?paper=true").content.startswith(b"%PDF")
    for name in ("2026-12", "2026-10", "..", "x"):
        assert office.get(f"{PATH}/{name}/print.pdf").status_code == 404


def test_documents_go_by_mail_once_and_the_rest_on_paper(own, mail, office):
    save_design(own, Design(mail_text="See you at the {party}."))
    assert "1 document is not sent yet" in words_of(office.get(PATH))
    page = office.get(NOVEMBER)
    assert "To send ada@example.org" in words_of(page)
    assert "On paper: Sun GmbH" in words_of(page)
    assert "1 e-mail sent" in press(office, page, "Send e-mails").text
    assert "nothing to send" in press(office, page, "Send e-mails", request_id="new").text
    assert len(mail.taken) == 1
    assert b"2026-0001.pdf" in mail.taken[0]
    assert b"See you at the {party}." in mail.taken[0]
    page = press(office, office.get(NOVEMBER), "Send again")
    assert len(mail.taken) == 2
    assert "Next steps" not in press(office, page, "Mark as delivered").text
    assert "Next steps" not in office.get(PATH).text
