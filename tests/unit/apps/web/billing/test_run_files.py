"""The monthly run's page when the records, the bank or a restore contradict a SEPA file."""

import re
from html import unescape

import pytest
from tests.support import monthly_run as support
from tests.support.community_folder import join, statement
from tests.support.monthly_run import AUGUST_3, JULY, JULY_3, JUNE, NUMBERS, list_amounts
from tests.support.sepa_office import (
    ADA_IBAN,
    HEADER,
    NEW_IBAN,
    ROWS,
    Run,
    book_entries,
    edit_members,
)
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.billing.test_monthly_run import (
    NEXT_RUN,
    RUN,
    change,
    do,
    read_states,
)
from tests.unit.apps.web.office_client import clicking, press, words_of
from tests.unit.community.payments.test_unexecuted import book_row

from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.members.change_requests import RequestChange
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.payments.bank_files import WithdrawBankFile
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.billing.run_log import read_runs
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.payments.balances import batches_of
from gridpact.community.views.payments.bank_files import check_files

FILES = "/office/payments/files"


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return support.build_community(tmp_path_factory.mktemp("files"))


@pytest.fixture
def own(original, tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    with support.serve_mail() as server:
        yield support.copy_community(original, tmp_path, server, payout_after_collection="true")


def list_codes(page):
    return set(re.findall(r'data-finding="(\w+)"', page.text))


def follow(client, page, ending):
    return client.get(unescape(re.search(rf'href="([^"]*/{ending}\?[^"]*)"', page.text)[1]))


def list_debits(folder):
    items = batches_of(Office.open(folder))[0].items
    return [(item.cents, item.end_to_end_id, item.iban) for item in items]


def test_the_run_leads_to_a_debit_that_the_bank_left_out(own):
    do(own, ApproveRun(JUNE))
    ada, ben = list_debits(own)
    book_entries(Office.open(own), "2026-07-17", [ada])
    with clicking(own, today=AUGUST_3) as office:
        item = f"/office/payments/items/{ben[1]}"
        assert f'href="{item}"' in office.get("/office").text
        for path in (item, NEXT_RUN, RUN):
            question = follow(office, office.get(path), "not-executed")
        assert list_codes(question) == {"not_executed"}
        page = press(office, question, "Mark as not executed")
        assert (page.url.path, "missed" in read_states(page)) == (RUN, False)
        assert re.findall(r'data-unpaid="(\w+)"', page.text) == ["late"]
        assert "statement_needed" not in list_codes(office.get(NEXT_RUN))
        page = press(office, page, "Create SEPA files")
        assert re.findall(r'data-unpaid="(\w+)"', page.text) == ["awaited"]
    assert (len(list_amounts(own)), list_amounts(own, "payout")) == (3, ["1.60"])


def test_an_outdated_file_is_withdrawn_instead_of_offered(own):
    do(own, ApproveRun(JUNE))
    with clicking(own, today=JULY_3) as office:
        before = office.get(RUN)
        edit_members(Office.open(own), (ADA_IBAN, NEW_IBAN), ("M-3;11.01.2026", ";"))
        do(own, CancelDocument(NUMBERS[2]))
        assert "plan_outdated" in press(office, before, "Download debit file").text
        for path in (FILES, RUN):
            page = office.get(path)
            assert {"account_changed", "mandate_ended", "payment_cancelled"} <= list_codes(page)
            assert not re.search("(?i)upload (the file|it) once|no money moves", words_of(page))
        assert read_states(page)["debits"] == "bad"
        tasks = words_of(office.get("/office"))
        assert ("needs a check" in tasks, "not downloaded" in tasks) == (True, False)
        assert "bank withdraw" in call("community", "status", own).out
        assert ADA_IBAN in press(office, page, "Download anyway").text
        page = press(office, follow(office, page, "lost"), "Withdraw the file")
        page = press(office, page, "Create SEPA files")
        assert re.findall("<IBAN>(.*)</", press(office, page, "Download debit file").text)[1:] == [
            NEW_IBAN
        ]


def test_an_early_payment_and_a_pending_request_outdate_a_file(own):
    do(own, ApproveRun(JUNE))
    assert check_files(Office.open(own)) == {}
    path = statement(own.parent, (list_debits(own)[0][1], "0,96"))
    path.write_text(path.read_text().replace("10.12.2026", "03.07.2026"))
    do(own, BookPayments([path]))
    ben = next(person for person in read_people(own) if person.member.name == "Ben Kern")
    do(own, RequestChange(ben.id, "bank", {"iban": NEW_IBAN}))
    (findings,) = check_files(Office.open(own)).values()
    assert [finding.code for finding in findings] == ["payment_settled", "change_request_pending"]


def test_a_file_from_before_a_restore_keeps_its_warning(own, tmp_path):
    change(own, payout_after_collection="false")
    do(own, ApproveRun(JUNE))
    (copy,) = tmp_path.glob("backups/c-*")
    debits, payouts = batches_of(Office.open(copy))
    with clicking(copy, today=JULY_3) as office:
        page = office.get(RUN)
        assert ("file_restored" in list_codes(page), "/download" in page.text) == (True, False)
        assert "restore_unconfirmed" in office.get(f"{FILES}/{debits.file}").text
        refused = office.post(f"{RUN}/download", data={"batch": debits.id})
        assert "restore_unconfirmed" in refused.text
    confirm_restore(Office.open(copy))
    do(copy, WithdrawBankFile(payouts.file))
    assert Run(Office.open(copy), 7, 3).written
    assert list(check_files(Office.open(copy))) == [debits.file]


def test_a_download_under_payments_is_ticked_off(own):
    do(own, ApproveRun(JUNE))
    with clicking(own, today=JULY_3) as office:
        assert b"<InstdAmt" in press(office, office.get(FILES), "Download").content
        assert read_states(office.get(RUN))["debits"] == "ok"


def test_no_retry_is_promised_for_a_replacement(own):
    with support.serve_mail() as gone:
        change(own, port=gone.server_address[1])
    do(own, ApproveRun(JUNE))
    assert read_runs(own)[JUNE].pending == ("send",)
    with clicking(own, today=JULY_3) as office:
        for numbers, is_promised in ((NUMBERS[:1], True), (NUMBERS[1:], False)):
            for number in numbers:
                do(own, CancelDocument(number))
            do(own, ClosePeriod(JUNE))
            page = office.get(RUN)
            assert (read_states(page)["send"], "data-retry" in page.text) == ("bad", is_promised)


def test_a_negative_balance_is_a_warning_only_when_it_is_new(own):
    def find_levels(period, day):
        findings = ApproveRun(period).plan(Office.open(own), day).findings
        return [finding.level for finding in findings if finding.code == "negative_balance"]

    assert find_levels(JUNE, JULY_3) == []
    rows = (
        f"{line};standard;ATU13585627;Weg 1;Graz" if "Sun" in line else f"{line};;;;"
        for line in ROWS
    )
    join(Office.open(own), "\n".join([f"{HEADER};USt-Status;UID;Straße;Ort", *rows]))
    assert find_levels(JUNE, JULY_3) == []  # The VAT takes the whole margin, but no more.
    do(own, AddManualRow("2", -50, "Bonus"))
    assert find_levels(JUNE, JULY_3) == ["warning"]
    do(own, ClosePeriod(JUNE))
    do(own, AddManualRow("2", -50, "Bonus"))
    assert find_levels(JULY, AUGUST_3) == ["note"]
    with clicking(own, today=AUGUST_3) as office:
        assert "nothing unusual" not in words_of(office.get(NEXT_RUN))


def test_the_sum_of_a_withdrawn_file_is_matched_and_outdates_the_replacement(own):
    do(own, ApproveRun(JUNE))
    books = Office.open(own)
    (old,) = batches_of(books)
    do(own, WithdrawBankFile(old.file))
    Run(books, 7, 6)
    book_row(books, 28, "Sammler", "1,92")
    with clicking(own, today=AUGUST_3) as office:
        page = office.get("/office/payments/entries/E1")
        assert "Withdrawn" in words_of(page)
        press(office, page, "Match", target=old.id)
        for path in (FILES, RUN):
            page = office.get(path)
            assert "payment_settled" in list_codes(page)
            assert words_of(page).count("Withdraw and replace") == 1
