"""Statements, matching, cash, SEPA files and reminders in the browser."""

import io
import re
from dataclasses import replace
from datetime import date
from html import unescape
from threading import Thread

import pytest
from pypdf import PdfReader
from tests.support.community_folder import set_email
from tests.support.mail_server import MailServer
from tests.support.sepa_office import BEN_IBAN, Run, book_entries, close_month, configure
from tests.unit.apps.web.office_client import clicking, ended, press, send_files, words_of
from tests.unit.apps.web.payments.conftest import TODAY, read_journal, sum_account, write_statement
from tests.unit.community.banking.test_sepa import checked
from tests.unit.community.views.billing.test_checks import load

from gridpact.apps.web.office.payments import listing
from gridpact.community.actions.billing.issuance.close import end_days
from gridpact.community.actions.members.erasure import forget
from gridpact.community.database.journal import Account
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import account_items, booked_until
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.ledger.kernel import Account as LedgerAccount
from gridpact.ledger.kernel import account_key
from gridpact.node.signer.keyfile import unlock

PATH = "/office/payments"
STATEMENTS, REMINDERS = f"{PATH}/statements", f"{PATH}/reminders"
OUTDATED = "The payments have changed since this page was shown"
ROWS = ("2026-0001", "+0,96"), (f"<i>Kern {BEN_IBAN}", "+3,00"), ("Insurance", "-18,80")


def import_rows(office, folder, *rows):
    preview = send_files(office, STATEMENTS, write_statement(folder, *rows))
    return press(office, preview, "Book the statement")


def open_item(office, folder, number):
    (item,) = (item for item in account_items(Office.open(folder)) if number in item.documents)
    return office.get(f"{PATH}/items/{item.reference}")


def list_open(folder):
    return [item.open_cents for item in account_items(Office.open(folder))]


def find_letters(page):
    return re.findall(r'name="letter" value="(\w+)" checked', page.text)


def test_open_amounts_are_searched_filtered_and_paged(office, monkeypatch):
    page = office.get(PATH)
    assert "Members owe €1.92 and receive €1.60" in words_of(page)
    assert "Ben &lt;b&gt;Kern" in page.text
    assert "1 of 1 · Members owe €0.00 and receive €1.60" in words_of(
        office.get(f"{PATH}?q=1,60+SUN")
    )
    assert "Sun GmbH" not in words_of(office.get(f"{PATH}?filter=overdue"))
    assert "Nothing found" in words_of(office.get(f"{PATH}?q=nobody&filter=x&page=-1"))
    monkeypatch.setattr(listing, "PAGE_ROWS", 2)
    last = words_of(office.get(f"{PATH}?page=99"))
    assert "3 of 3 · Members owe €1.92" in last
    assert "Sun GmbH" in last


def test_a_statement_is_booked_once_after_its_preview_and_can_be_undone(office, june, tmp_path):
    before = read_journal(june)
    preview = send_files(office, STATEMENTS, write_statement(tmp_path, *ROWS))
    assert "Will be booked 1 In total: €0.96 Unmatched 2" in words_of(preview)
    assert "&lt;i&gt;Kern" in preview.text
    assert read_journal(june) == before

    booked = press(office, preview, "Book the statement")
    assert "Bank statement imported. 2 payments need matching." in booked.text
    journal = read_journal(june)
    assert "booked already" in press(office, preview, "Book the statement", request_id="new").text
    again = send_files(office, STATEMENTS, tmp_path / "bank.csv")
    assert "nothing new to book" in words_of(again)
    assert (read_journal(june), list_open(june)) == (journal, [0, -160, 96])

    assert "3 rows are no longer in the books" in press(office, booked, "Undo").text
    assert (sum_account(june, Account.BANK), list_open(june)) == (0, [96, -160, 96])
    assert "2 payments need matching" in import_rows(office, tmp_path, *ROWS).text
    assert "already undone" in press(office, booked, "Undo", request_id="new").text
    assert (sum_account(june, Account.BANK), list_open(june)) == (-1484, [0, -160, 96])


def test_outdated_previews_and_undo_buttons_change_nothing(office, june, tmp_path):
    preview = send_files(office, STATEMENTS, write_statement(tmp_path, ROWS[0]))
    files = office.get(f"{PATH}/files")
    press(
        office, open_item(office, june, "2026-0001"), "Record cash payment", amount="0.5", day=TODAY
    )
    journal = read_journal(june)
    assert OUTDATED in words_of(press(office, preview, "Book the statement"))
    assert OUTDATED in words_of(press(office, files, "Create SEPA files"))
    assert read_journal(june) == journal
    assert not list(june.glob("payments/*"))

    first = import_rows(office, tmp_path, ROWS[1])
    import_rows(office, tmp_path, *ROWS[1:])
    journal = read_journal(june)
    assert "Another statement was imported since" in words_of(press(office, first, "Undo"))
    assert read_journal(june) == journal


def test_columns_are_mapped_once_and_can_be_changed(office, june, tmp_path):
    path = tmp_path / "x.csv"
    path.write_text("Zqa;<i>Zqb;Zqc\n01.02.2026;5,00;\n02.02.2026;;7,00\n")
    question = send_files(office, STATEMENTS, path)
    assert "<i>Zqb" not in question.text
    assert re.findall(r'<option value="(\d)" selected', question.text) == ["1"]
    choices = {"column-date": "1", "column-debit": "2", "column-credit": "3"}
    press(office, office.get(question.url, params=choices), "Book the statement")
    assert sum_account(june, Account.BANK) == 200

    path.write_text("Zqa;<i>Zqb;Zqc\n03.02.2026;1,00;\n")
    preview = send_files(office, STATEMENTS, path)
    link = unescape(re.search(r'href="([^"]*columns=[^"]*)"', preview.text)[1])
    assert re.findall(r'<option value="(\d)" selected', office.get(link).text) == ["1", "2", "3"]
    press(office, preview, "Book the statement")
    assert sum_account(june, Account.BANK) == 100

    swapped = choices | {"column-debit": "3", "column-credit": "2"}
    preview = office.get(send_files(office, STATEMENTS, path).url, params=swapped)
    codes = set(re.findall(r'data-finding="(\w+)"', preview.text))
    assert codes == {"columns_read", "columns_changed", "entries_misread"}
    press(office, preview, "Book the statement")
    assert sum_account(june, Account.BANK) == 300


def test_a_whole_amount_beside_a_balance_is_asked_about(office, june, tmp_path):
    path = tmp_path / "x.csv"
    path.write_text("01.02.2026;Fee 1;12;1012,37\n01.02.2026;Fee 2;12;1024,37\n")
    question = send_files(office, STATEMENTS, path)
    assert re.findall(r'<option value="(\d)" selected', question.text) == ["1"]
    choices = {"column-date": "1", "column-amount": "3", "column-balance": "4"}
    press(office, office.get(question.url, params=choices), "Book the statement")
    assert sum_account(june, Account.BANK) == 2400


def test_an_ambiguous_file_gets_a_question_and_a_broken_one_an_error(office, june, tmp_path):
    path = tmp_path / "x.csv"
    path.write_text("Date,Text,Amount\n01/02/2026,Grant,-5.00\n")
    question = send_files(office, STATEMENTS, path)
    assert re.findall(r'type="radio" name="(\w+)"', question.text) == ["date_order"] * 3
    assert "In which order" in words_of(office.get(question.url, params={"date_order": "x"}))
    press(office, office.get(question.url, params={"date_order": "mdy"}), "Book the statement")
    assert str(read_journal(june)[0].day) == "2026-01-02"

    office.headers["accept-language"] = "de"
    broken = send_files(office, STATEMENTS, write_statement(tmp_path, ("a", "fünf")))
    assert broken.status_code == 422
    assert "bank.csv:2: 'fünf' ist kein Betrag" in words_of(broken)
    assert office.post(STATEMENTS, files={"other": ("x", b"")}).status_code == 422


def test_no_refund_or_cancellation_is_offered_for_an_erased_member(office, june, tmp_path):
    close_month(Office.open(june), 7)
    import_rows(office, tmp_path, ("2026-0003", "+0,96"), ("2026-0006", "+0,96"))
    end_days(records := Office.open(june), key := unlock(june / KEY), date(2026, 12, 1))
    forget(records, "Ben <b>Kern", key)
    press(office, import_rows(office, tmp_path, ("2026-0003", "+5,00")), "Match")
    page = open_item(office, june, "2026-0003").text
    assert ('data-finding="member_erased"' in page, '/refund"' in page) == (True, False)
    for number, is_offered in (("2026-0001", True), ("2026-0003", False)):
        path = f"/office/documents/{number}/cancel"
        assert (f'action="{path}"' in office.get(path).raise_for_status().text) == is_offered


def test_unmatched_entries_are_assigned_refunded_categorized_and_undone(office, june, tmp_path):
    page = import_rows(office, tmp_path, *ROWS)
    assert "IBAN matches Name is similar The member is then owed €2.04" in words_of(page)
    reminders = office.get(REMINDERS)
    assert "May have paid" in words_of(reminders)
    assert not find_letters(reminders)
    assert "Entry E2 was matched" in press(office, page, "Match").text
    press(office, page, "Match")
    moved = office.post(f"{PATH}/entries/E2/assign", data={"target": "2026-0001"})
    assert OUTDATED in words_of(moved)
    assert list_open(june) == [0, -160, -204]
    refund = press(office, open_item(office, june, "2026-0003"), "Confirm the refund")
    assert "refunds €2.04." in refund.text
    assert "To pay out €3.64" in words_of(office.get(f"{PATH}/files"))

    entry = office.get(f"{PATH}/entries/E3")
    assert press(office, entry, "Book as a cost", category=" ").status_code == 422
    assert "Every payment is matched" in words_of(
        press(office, entry, "Book as a cost", category="Cover")
    )
    assert sum_account(june, Account.OTHER_COSTS) == 1880
    undone = press(office, office.get(f"{PATH}/entries?q=cover"), "Undo")
    assert "E3 was undone, and is unmatched now" in undone.text
    assert sum_account(june, Account.OTHER_COSTS) == 0


def test_one_entry_pays_several_invoices_only_if_they_add_up(office, june, tmp_path):
    import_rows(office, tmp_path, ("Family", "+1,92"))
    page = office.get(f"{PATH}/entries/E1")
    targets = re.findall(r'type="checkbox" name="target" value="(\w+)"', page.text)
    for wrong in ([], [*targets, "2026-0002"], ["nothing"]):
        assert press(office, page, "Match with the selection", target=wrong).status_code == 422
    assert list_open(june) == [96, -160, 96]
    press(office, page, "Match with the selection", target=targets)
    assert list_open(june) == [0, -160, 0]


def test_a_transfer_is_booked_on_a_members_account_and_settles_its_invoice(office, june, tmp_path):
    import_rows(office, tmp_path, ("Advance", "+5,00"))
    page = office.get(f"{PATH}/entries/E1?q=kern")
    *_, account = re.findall(r'type="checkbox" name="target" value="(\w+)"', page.text)
    press(office, page, "Match with the selection", target=[account])
    assert list_open(june) == [-404, 96, -160, 0]
    for path in (PATH, f"{PATH}/entries/E1", "/office", "/office/members/m3", "/office/reports"):
        assert office.get(path).status_code == 200
    press(office, office.get(f"{PATH}/items/{account}"), "Pay out anyway")
    assert "€5.64" in words_of(office.get(f"{PATH}/files"))


def test_cash_and_write_offs_settle_an_invoice_without_the_bank(office, june):
    def read_balance_nano():
        return Office.open(june).value(account_key("m3"), LedgerAccount).available_nano

    page, owed_nano = open_item(office, june, "2026-0003"), read_balance_nano()
    wrong_days = ("0.9", "2026-07-21"), ("0.9", "0026-07-20")
    for amount, day in (("0.97", TODAY), ("0", TODAY), ("0.900", TODAY), *wrong_days):
        rejected = press(office, page, "Record cash payment", amount=amount, day=day)
        assert rejected.status_code == 422
        assert f'value="{amount}"' in rejected.text
    paid = press(office, page, "Record cash payment", amount="0,40", day=TODAY)
    assert OUTDATED in words_of(
        press(office, page, "Record cash payment", amount="0,40", day=TODAY, request_id="new")
    )
    reloaded = open_item(office, june, "2026-0003")
    again = press(office, reloaded, "Record cash payment", amount="0,40", day=TODAY)
    assert 'data-finding="cash_repeated"' in again.text
    assert OUTDATED in words_of(press(office, page, "Write off"))
    assert (sum_account(june, Account.CASH), sum_account(june, Account.BANK)) == (40, 0)
    assert read_balance_nano() == owed_nano + 400_000_000
    assert booked_until(Office.open(june)) is None

    rest = open_item(office, june, "2026-0003")
    written_off = press(office, rest, "Write off")
    press(office, rest, "Write off")
    assert (sum_account(june, Account.WRITE_OFFS), list_open(june)[2]) == (56, 0)
    press(office, written_off, "Undo")
    assert "Unmatched" not in words_of(press(office, paid, "Undo")).partition("Reminders")[2]
    assert (sum_account(june, Account.CASH), read_balance_nano()) == (0, owed_nano)

    form = office.get(f"{PATH}/cash")
    fields = {"kind": "cost", "amount": "12.50", "day": TODAY, "category": "Postage"}
    added = press(office, form, "Add cash entry", **fields)
    assert press(office, form, "Add cash entry", request_id="new", **fields).status_code == 422
    assert sum_account(june, Account.CASH) == -1250
    assert "Postage" in words_of(added)
    press(office, added, "Undo")
    assert sum_account(june, Account.CASH) == 0


def test_sepa_files_are_created_once_and_can_be_withdrawn(office, june):
    preview, cash = office.get(f"{PATH}/files"), open_item(office, june, "2026-0001")
    assert "To collect €0.96 1 direct debit To pay out €1.60 1 payout" in words_of(preview)
    assert "2 bank files were created" in press(office, preview, "Create SEPA files").text
    assert OUTDATED in words_of(press(office, preview, "Create SEPA files", request_id="new"))
    assert len(list(june.glob("payments/*"))) == 2
    rejected = press(office, cash, "Record cash payment", amount="0.96", day=TODAY)
    assert (rejected.status_code, sum_account(june, Account.CASH)) == (422, 0)

    file = f"{PATH}/files/2026-07-20-1200-collection.xml"
    assert checked(office.get(file).content).findtext(".//{*}InstdAmt") == "0.96"
    withdrawn = words_of(press(office, office.get(f"{file}/lost"), "Withdraw the file"))
    assert "collection.xml Withdrawn" in withdrawn
    assert "To collect €0.96" in withdrawn
    assert 'data-finding="file_replaced"' in office.get(f"{PATH}/files").text
    for path in (f"{file}/lost", f"{PATH}/files/office.sqlite", f"{PATH}/entries/E9"):
        assert office.get(path).status_code == 404


def test_a_return_without_a_reason_is_a_question_until_it_is_answered(june, tmp_path):
    book_entries(Office.open(june), "2026-07-17", Run(Office.open(june), 7, 3).entries())
    question = 'data-finding="return_reason_unknown"'
    with clicking(june, today=TODAY) as office:
        import_rows(office, tmp_path, ("2026-0001", "-0,96"))
        files = office.get(f"{PATH}/files").text
        assert question in files
        entry = office.get(re.search(r'href="([^"]+)#reason"', files)[1])
        assert press(office, entry, "Save the reason").status_code == 422
        answered = press(office, entry, "Save the reason", reason="AM04")
        assert question not in answered.text
        assert "To collect €0.96" in words_of(answered)


def test_reminders_are_previewed_printed_and_sent_once_but_not_in_the_demo(june):
    with MailServer() as server:
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        settings = {"server": '"127.0.0.1"', "port": server.server_address[1]}
        configure(Office.open(june), email='"o@example.org"', **settings)
        set_email(june, "m3", "ben@example.org")
        load(Office.open(june), "07-17", 0, 0)
        with clicking(june, today=TODAY) as office:
            page, site = office.get(REMINDERS), office.app.state.site
            assert "2026-0001 · The next SEPA file collects it" in words_of(page)
            assert office.get(f"{REMINDERS}/drafts/m3").content.startswith(b"%PDF")
            letters = find_letters(page)
            for wrong in ({"days": "91", "letter": letters}, {"days": "7"}):
                assert office.post(REMINDERS, data=wrong).status_code == 422
            assert not (june / "reminders").exists()

            office.app.state.site = replace(site, folder=replace(site.folder, is_demo=True))
            form = {"days": "7", "letter": letters, "send": "yes"}
            assert (
                "1 reminder is ready to print"
                in ended(office, office.post(REMINDERS, data=form)).text
            )
            assert office.post(f"{REMINDERS}/send", data={"id": "1"}).status_code == 404
            assert not server.taken
            pdf = PdfReader(io.BytesIO(office.get(f"{REMINDERS}/print.pdf").content))
            assert "2026-0003" in pdf.pages[0].extract_text()

            office.app.state.site = site
            assert OUTDATED in words_of(ended(office, office.post(REMINDERS, data=form)))
            page = office.get(REMINDERS)
            sent = press(office, page, "E-mail them now")
            press(office, page, "E-mail them now")
            assert "27 July 2026 E-mailed €0.96" in words_of(sent)
            assert len(server.taken) == 1
        load(Office.open(june), "07-27", 0, 0)
        with clicking(june, today=TODAY.replace(day=28)) as office:
            form["letter"] = find_letters(office.get(REMINDERS))
            sent = ended(office, office.post(REMINDERS, data=form))
            assert "Second reminder" in unescape(sent.text)
            assert len(server.taken) == 2
        server.shutdown()


def test_a_read_only_server_shows_previews_but_books_nothing(june, tmp_path):
    before = read_journal(june)
    with clicking(june, today=TODAY, can_write=False) as office:
        assert import_rows(office, tmp_path, *ROWS).status_code == 422
        assert office.get("/office/reports/2026/journal.csv").status_code == 200
    assert read_journal(june) == before


@pytest.mark.parametrize(
    ("amount", "paid"), [("+0,50", [50, 0]), ("+1,00", [96, 4]), ("+90,00", [96, 8904])]
)
def test_a_members_invoices_are_paid_oldest_first(june, tmp_path, amount, paid):
    close_month(Office.open(june), 7)
    with clicking(june, today=date(2026, 8, 20)) as office:
        import_rows(office, tmp_path, ("Family", amount))
        targets = ["2026-0004", "2026-0001"]
        press(office, office.get(f"{PATH}/entries/E1"), "Match with the selection", target=targets)
    items = {item.documents[-1]: item for item in account_items(Office.open(june))}
    assert [items[number].paid_cents for number in sorted(targets)] == paid


def test_matching_an_entry_adds_no_turnover_to_the_bank_account(office, june, tmp_path):
    import_rows(office, tmp_path, ("Grant", "+1200,00"))
    office.post(f"{PATH}/entries/E1/assign", data={"target": "-"})
    balances = compute_result(read_records(Office.open(june)), 2026).balances
    (bank,) = [row for row in balances if row.account is Account.BANK]
    assert (bank.debit_cents, bank.credit_cents) == (120_000, 0)
    assert sum_account(june, Account.OTHER_INCOME) == -120_000
