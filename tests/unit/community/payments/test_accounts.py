"""A member's account: set-offs, payouts that wait, write-offs and amounts carried forward."""

import shutil
from dataclasses import replace
from datetime import date, datetime, time, timedelta

import lxml.html
import pytest
from msgspec import UNSET
from tests.support.community_folder import day_file, statement, take
from tests.support.document_rules import broken_rules
from tests.support.folder_templates import copy_office
from tests.support.questions import AnsweringCommunity
from tests.support.sepa_office import (
    ADA_IBAN,
    SUN_IBAN,
    TABLE,
    Run,
    book_entries,
    build_office,
    close_month,
    configure,
    edit_members,
)
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse

from gridpact import Community
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.payments import bookings
from gridpact.community.actions.payments.bank import ConfirmRefunds, WriteOff
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.banking import BankRow, Payment
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.billing.mail import compose_body
from gridpact.community.database.connection import write_database
from gridpact.community.database.year_lock import save_locked_year
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.office import KEY, Office
from gridpact.community.payments import write_offs
from gridpact.community.payments.balances import account_items, unconfirmed_refunds
from gridpact.community.payments.batches import files_for_bank
from gridpact.community.payments.cash import record_cash_payment
from gridpact.community.views.books.accountant.bookings import list_bookings
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.books.statements import (
    compute_account_statements,
    compute_producer_statements,
)
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Money
from gridpact.core.units import NANO_PER_CENT
from gridpact.node.signer.keyfile import unlock

ADA, SUN, BEN = "m1", "m2", "m3"
LATE = date(2026, 9, 1)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """Ada pays by direct debit, and Ben and Sun by transfer."""
    table = TABLE.replace("M-3;11.01.2026", ";")
    return build_office(tmp_path_factory.mktemp("accounts"), table).folder


def copy_and_close(parent, folder, table_changes, settings):
    office = Office.open(shutil.copytree(folder, parent / "c"))
    if table_changes:
        edit_members(office, *table_changes)
    close_month(configure(office, language='"en"', **dict(settings)), 6)


@pytest.fixture
def close_june(folder, tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")

    def close(*table_changes, **settings):
        return copy_office(copy_and_close, tmp_path, folder, table_changes, tuple(settings.items()))

    return close


def list_documents(office, member):
    return [issued.document for issued in issued_documents(office) if issued.member == member]


def list_open(office, member):
    references = {document.reference for document in list_documents(office, member)}
    return [item.open_cents for item in account_items(office) if item.reference in references]


def plan(office, member, today):
    """Return a member's cents in the next SEPA files, and the codes of all that is left out."""
    references = {document.reference for document in list_documents(office, member)}
    files = files_for_bank(office, datetime.combine(today, time()))
    items = (item for batch in files.batches for item in batch.items)
    cents = [item.cents for item in items if item.reference in references]
    return cents, [problem.code for problem in files.left_out if problem.code]


def pay(office, member, cents, day="2026-07-10"):
    """Book a transfer that names the member's first invoice."""
    document = list_documents(office, member)[0]
    book_entries(office, day, [(cents, f"For {document.reference}", document.member.iban)])


def take_back_june(office):
    """Correct the consumption to nothing, so that July's invoices refund 0.96 each."""
    for day in (date(2026, 6, 30), date(2026, 7, 1)):
        take(office, day_file(office.folder.parent, day, ben=True, sun=0))
    close_month(office, 7)


def write_off(office, document):
    return write_offs.write_off(office, [document.number], unlock(office.folder / KEY), LATE)


def pay_cash(office, number, cents, day=date(2026, 7, 5)):
    return record_cash_payment(office, number, cents, day, "", unlock(office.folder / KEY))


def euros(cents):
    return Money(cents * NANO_PER_CENT, "EUR")


def list_problems(problems):
    """Return the location of each problem and the values in its message."""
    return [(problem.where, problem.message_source.parameters) for problem in problems]


def test_a_payment_with_an_old_reference_pays_the_next_invoice(close_june):
    close_month(office := close_june(), 7)
    pay(office, BEN, 96)
    pay(office, BEN, 96, "2026-08-10")
    assert (list_open(office, BEN), unconfirmed_refunds(office)) == ([0, 0], {})
    assert Remind().plan(office, LATE).preview.letters == []
    bookings.undo(office, ["E2"], unlock(office.folder / KEY), LATE)
    assert list_open(office, BEN) == [0, 96]


def test_only_the_excess_over_all_invoices_waits_for_a_refund(close_june):
    close_month(office := close_june(), 7)
    pay(office, BEN, 200)
    assert list(unconfirmed_refunds(office).values()) == [8]
    bookings.confirm_refunds(office, list(unconfirmed_refunds(office)))
    assert plan(office, BEN, LATE)[0] == [-8]


def test_the_next_invoice_announces_the_set_off_and_no_more_is_ever_debited(close_june):
    pay(office := close_june(), ADA, 126)
    close_month(office, 7)
    july = list_documents(office, ADA)[1]
    assert (july.total_cents, page_of(july)["sum"]) == (96, "€0.66")
    assert broken_rules(write_xml(july)) == []
    assert plan(office, ADA, date(2026, 8, 5)) == ([66], [])
    book_entries(
        office, "2026-08-04", [(126, list_documents(office, ADA)[0].reference, ADA_IBAN)], "AM04"
    )
    assert plan(office, ADA, date(2026, 8, 5)) == ([96, 66], ["debit_not_announced"])


def test_a_correction_lowers_an_unpaid_invoice_instead_of_being_paid_out(close_june):
    pay(office := close_june(), BEN, 30)
    take_back_june(office)
    assert [list_open(office, member) for member in (ADA, BEN)] == [[0, 0], [0, -30]]
    assert [document.due_cents for document in list_documents(office, BEN)] == [96, -30]
    assert [plan(office, member, LATE)[0] for member in (ADA, BEN)] == [[], [-30]]


def test_cancelling_the_unpaid_invoice_does_not_release_the_correction(close_june):
    take_back_june(office := close_june())
    cancel(office, list_documents(office, BEN)[0].number, unlock(office.folder / KEY), LATE)
    assert plan(office, BEN, LATE) == ([], ["payout_held"])


def test_a_payout_waits_for_an_overdue_invoice_until_a_person_releases_it(close_june):
    office = close_june(fee_per_month=0.6)
    assert plan(office, SUN, date(2026, 7, 17)) == ([-160], [])
    assert plan(office, SUN, date(2026, 7, 18)) == ([], ["payout_held"])
    assert "payout_held" in {item.code for item in CreateBankFiles().plan(office, LATE).findings}
    bookings.confirm_refunds(office, [list_documents(office, SUN)[1].number])
    assert plan(office, SUN, LATE) == ([-160], [])


def test_the_next_credit_note_is_set_off_against_an_overdue_invoice(close_june):
    office = close_june(fee_per_month=0.6)
    book_entries(office, "2026-07-17", Run(office, 7, 3).entries("payout"))
    close_month(office, 7)
    assert list_open(office, SUN) == [0, 0, 60, -100]
    assert list_documents(office, SUN)[-1].due_cents == 100
    (statement,) = compute_producer_statements(read_records(office), 2026)
    assert (statement.set_off_cents, statement.closing_cents) == (60, 100)


@pytest.mark.parametrize(
    ("member", "row"),
    [
        (SUN, ";Sun GmbH Strom Juni;-1,60"),
        (SUN, f"{SUN_IBAN};Strom;5,00"),
        (ADA, ";Ada Moser;0,90"),
    ],
)
def test_no_money_moves_for_a_member_whom_an_unmatched_entry_suggests(close_june, member, row):
    office, today = close_june(), date(2026, 7, 10)
    path, key = office.folder.parent / "bank.csv", unlock(office.folder / KEY)
    path.write_text(f"Buchungstag;IBAN;Verwendungszweck;Betrag\n05.07.2026;{row}\n")
    bookings.book(office, [path], key, today)
    assert plan(office, member, today) == ([], ["member_has_unmatched_entry"])
    assert plan(office, ADA if member == SUN else SUN, today)[0]
    bookings.book(office, [], key, today, ignored=["E1"])
    assert plan(office, member, today)[0]


def test_a_write_off_takes_back_its_vat_until_it_is_undone(close_june):
    office = close_june(vat='"standard"', fee_per_month=9.04)
    invoice, before = list_documents(office, BEN)[0], compute_result(read_records(office), 2026)
    pay(office, BEN, 300)
    assert [f.code for f in WriteOff([invoice.number]).plan(office, LATE).findings] == [
        "large_write_off"
    ]
    (entry,) = write_off(office, invoice)
    assert (invoice.total_cents, entry.row.cents, list_open(office, BEN)) == (1200, 900, [0])
    after = compute_result(records := read_records(office), 2026)
    assert before.vat[0].net_cents - after.vat[0].net_cents == 750
    assert before.vat_payable_cents - after.vat_payable_cents == 150
    assert before.result_cents - after.result_cents == 750
    assert [item.amount for item in list_bookings(records, LATE, LATE)] == [
        (750, 150, "sales_20", 200)
    ]
    bookings.undo(office, [entry.label], unlock(office.folder / KEY), LATE)
    undone = compute_result(records := read_records(office), 2026)
    assert (undone.vat, undone.result_cents) == (before.vat, before.result_cents)
    assert list_bookings(records, LATE, LATE) == []


def test_a_cancellation_undoes_a_write_off(close_june):
    office = close_june(vat='"standard"', fee_per_month=9.04)
    invoice, before = list_documents(office, BEN)[0], compute_result(read_records(office), 2026)
    write_off(office, invoice)
    findings = CancelDocument(invoice.number).plan(office, LATE).findings
    assert [finding.code for finding in findings] == ["write_off_undone"]
    cancel(office, invoice.number, key := unlock(office.folder / KEY), LATE)
    assert not any(list_open(office, BEN))
    close(office, "2026-06", key, LATE)
    after = compute_result(read_records(office), 2026)
    assert (list_open(office, BEN), after.vat) == ([1200], before.vat)


def test_a_write_off_of_a_locked_year_is_reversed_in_the_open_year(close_june):
    office, today = close_june(vat='"standard"', fee_per_month=9.04), date(2027, 1, 20)
    write_off(office, invoice := list_documents(office, BEN)[0])
    before = compute_result(read_records(office), 2026)
    with write_database(office.folder) as db:
        save_locked_year(db, 2026)
    cancel(office, invoice.number, unlock(office.folder / KEY), today)
    records = read_records(office)
    assert compute_result(records, 2026).vat == before.vat
    # The reversal and the cancellation have the same VAT, in opposite directions.
    assert compute_result(records, 2027).vat_payable_cents == 0
    for day, sign in ((LATE, 1), (today, -1)):
        amounts = [b.amount for b in list_bookings(records, day, day) if b.account == "write_offs"]
        assert amounts == [(sign * 1000, sign * 200, "sales_20", 200)]


@pytest.mark.parametrize(("fee", "is_reported"), [(0.04, False), (0.05, True)])
def test_an_overpayment_of_another_invoice_may_pay_a_written_off_debt(close_june, fee, is_reported):
    close_month(office := close_june(fee_per_month=fee), 7)
    june, july = list_documents(office, BEN)
    write_off(office, july)
    pay(office, BEN, 2 * june.total_cents, "2026-09-01")
    pay(office, ADA, 500, "2026-09-02")
    for name in ("Ben Kern", "Ada Moser"):
        Community(office.folder).apply(AddManualRow(name, 200, "Service"))
    refunds = ConfirmRefunds([june.number, list_documents(office, ADA)[0].number])
    for action in (refunds, ClosePeriod("2026-08")):
        codes = [item.code for item in action.plan(office, date(2026, 9, 3)).findings]
        assert codes.count("paid_after_write_off") == is_reported


def test_an_erased_member_pays_a_debt_that_was_written_off(close_june):
    office = close_june(vat='"standard"', fee_per_month=9.04)
    close_month(office, 7)
    before = compute_result(read_records(office), 2026)
    entries = [write_off(office, document)[0] for document in list_documents(office, BEN)]
    end_days(office, key := unlock(office.folder / KEY), date(2026, 12, 1))
    forget(office, BEN, key)
    pay(office, BEN, 1000, "2026-09-02")
    refund, today = ConfirmRefunds([list_documents(office, BEN)[0].number]), date(2026, 12, 3)
    findings = refund.plan(office, today).findings
    assert [finding.code for finding in findings] == ["paid_after_write_off", "member_erased"]
    accept = "--accept", "paid_after_write_off"
    done = call("community", "bank", "refund", office.folder, *refund.invoices, *accept)
    assert (done.code, "bank sepa" in done.out) == (0, False)
    bookings.undo(office, [entry.label for entry in entries], key, today)
    assert list_open(office, BEN) == [200, 1200]
    assert plan(office, BEN, today) == ([], ["member_erased"] * 2)
    assert compute_result(read_records(office), 2026).vat == before.vat


def test_a_row_without_vat_is_no_exempt_sale(close_june):
    office = close_june(vat='"standard"')
    Community(office.folder).apply(AddManualRow(BEN, 350, "Bank fee", has_vat=False))
    close_month(office := Office.open(office.folder), 7)
    records = read_records(office)
    sales = {
        row.category: row.net_cents
        for row in compute_result(records, 2026).vat
        if row.side == "sales"
    }
    assert (sales.keys(), sales["O"]) == ({"S", "O"}, 350)
    amounts = [item.amount for item in list_bookings(records, date(2026, 1, 1), LATE)]
    assert (-350, 0, "", 0) in amounts


def test_a_member_whose_debt_was_written_off_gets_no_refund_for_it(close_june):
    office = close_june(fee_per_month=0.1)
    write_off(office, list_documents(office, BEN)[0])
    take_back_june(office)
    assert list_open(office, BEN) == [0, 10]  # July's fee
    assert plan(office, BEN, LATE) == ([], [])


def set_opening(office, text, day=date(2026, 5, 31), accept=()):
    AnsweringCommunity(office.folder).apply(SetOpeningBalances(text, day), accept=accept)
    return Office.open(office.folder)


def test_opening_balances_are_collected_with_an_invoice_or_set_off(close_june):
    office = set_opening(close_june(), "Name;Saldo\nAda Moser;7\n3\t-0,50\n")
    assert (plan(office, ADA, date(2026, 7, 5))[0], list_open(office, BEN)) == ([96], [46])
    book_entries(office, "2026-07-17", Run(office, 7, 3).entries())
    close_month(office := set_opening(office, "Ada Moser;5.00"), 7)
    july = list_documents(office, ADA)[1]
    assert (page_of(july)["sum"], broken_rules(write_xml(july))) == ("€5.96", [])
    run = Run(office, 8, 5)
    assert [cents for cents, _, _ in run.entries()] == [596]
    book_entries(office, "2026-08-17", run.entries())
    assert not any(item.open_cents for item in account_items(office) if item.member.id == "1")
    assert office.entries[f"account/{ADA}"].value.available_nano == 0
    records = read_records(office)
    first = compute_account_statements(records, 2026)[ADA].lines[0]
    assert (first.kind, first.cents) == ("opening_balance", 500)
    assert compute_result(records, 2026).result_cents == 4 * 96 - 2 * 160
    assert len(list_bookings(records, date(2026, 5, 1), date(2026, 5, 31))) == 2


@pytest.mark.parametrize(
    "text", ["", "Ada Moser;1.250", "Ada Moser,1,25", "Ada Moser;1\nNobody;2", "Ada Moser;1\nm1;2"]
)
def test_a_doubtful_list_of_opening_balances_is_rejected(folder, text):
    with pytest.raises(InputError):
        SetOpeningBalances(text, LATE).plan(Office.open(folder), LATE)


def test_a_small_amount_is_paid_with_the_next_document_even_if_that_is_replaced(close_june):
    office = close_june(minimum_amount=5)
    assert [page_of(list_documents(office, m)[0])["payment"] for m in (ADA, BEN)] == [None, None]
    assert broken_rules(write_xml(list_documents(office, ADA)[0])) == []
    assert files_for_bank(office, datetime.combine(LATE, time())).batches == ()
    assert Remind().plan(office, LATE).preview.letters == []
    close_month(office, 7)  # All members leave in July, so nothing is carried further.
    assert [list_documents(office, m)[1].due_cents for m in (ADA, SUN, BEN)] == [192, 320, 192]
    cancel(
        office, list_documents(office, ADA)[1].number, unlock(office.folder / KEY), date(2026, 8, 3)
    )
    close_month(office, 7)
    assert list_documents(office, ADA)[-1].due_cents == 192
    assert [plan(office, m, date(2026, 8, 5)) for m in (ADA, SUN)] == [([192], []), ([-320], [])]


def test_a_payout_does_not_wait_for_a_debit_that_the_office_sends_late(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    table = TABLE.replace(f"{SUN_IBAN};;", f"{SUN_IBAN};M-2;11.01.2026")
    close_month(office := configure(build_office(tmp_path, table), fee_per_month=0.6), 6)
    cents, codes = plan(office, SUN, date(2026, 7, 20))
    assert (sorted(cents), codes) == ([-160, 60], [])


def test_cash_is_booked_from_one_cent_up_to_the_open_amount(close_june):
    Run(office := close_june(), 7, 3)  # Only the other members' amounts are in these files.
    invoice, key = list_documents(office, BEN)[0], unlock(office.folder / KEY)
    for cents in (0, 97):
        with pytest.raises(InputError) as error:
            record_cash_payment(office, invoice.number, cents, LATE, "", key)
        assert list_problems(error.value.problems) == [("amount", {"amount": euros(96)})]
    for cents in (1, 94, 1):
        entry = record_cash_payment(office, invoice.number, cents, LATE, "Receipt 7", key)
        row, parts = BankRow(LATE, cents, "Receipt 7"), ((invoice.reference, cents),)
        assert (entry.payment, entry.is_cash) == (Payment(row, parts), True)
    assert list_open(office, BEN) == [0]


def test_no_cash_is_booked_on_an_amount_at_the_bank_or_on_a_cancelled_invoice(close_june):
    Run(office := close_june(), 7, 3)
    pay(office, BEN, 96)
    cancel(office, "2026-0003", key := unlock(office.folder / KEY), LATE)
    for number, reason in (
        ("2026-0001", {"day": date(2026, 7, 17)}),
        ("2026-0003", {"period": "2026-06"}),
    ):
        with pytest.raises(InputError) as error:
            record_cash_payment(office, number, 96, LATE, "", key)
        assert list_problems(error.value.problems) == [(number, reason)]
    assert [list_open(office, member) for member in (ADA, BEN)] == [[96], [-96]]


def test_a_carried_amount_falls_due_when_a_departure_is_entered_late(close_june):
    office = close_june(minimum_amount=5)
    edit_members(office, ("30.06.2026;01.07.2026", "30.06.2026;30.06.2026"))
    assert plan(office, ADA, LATE) == ([], ["debit_not_announced"] * 2)
    assert plan(office, SUN, LATE)[0] == [-160]
    assert [letter.cents for letter in Remind().plan(office, LATE).preview.letters] == [96, 96]


def test_an_amount_that_has_waited_too_long_is_due_until_an_invoice_takes_it(
    close_june, monkeypatch
):
    office = close_june(minimum_amount=5)
    monkeypatch.setattr("gridpact.community.payments.balances.CARRY_MAX", timedelta(days=-1))
    assert plan(office, SUN, LATE) == ([-160], ["debit_not_announced"] * 2)
    close_month(office, 7)
    assert plan(office, ADA, LATE) == ([192], [])


def list_correction_codes(office):
    findings = (
        CorrectPeriod("2026-06", ["fees"]).plan(configure(office, fee_per_month=0), LATE).findings
    )
    return [finding.code for finding in findings]


def test_a_write_off_includes_the_documents_that_were_brought_forward(close_june):
    office = close_june(minimum_amount=5, fee_per_month=1)
    close_month(office, 7)
    june, july = list_documents(office, BEN)
    write_off(office, july)
    assert "corrects_write_off" in list_correction_codes(office)
    cancel(office, june.number, unlock(office.folder / KEY), LATE)
    assert sum(list_open(office, BEN)) == july.total_cents


def test_a_correction_names_the_documents_of_an_erased_member(close_june):
    office = close_june(fee_per_month=1)
    close_month(office, 7)
    for document in list_documents(office, BEN):
        write_off(office, document)
    end_days(office, key := unlock(office.folder / KEY), date(2026, 12, 1))
    forget(office, BEN, key)
    assert list_correction_codes(office).count("erased_not_corrected") == 1


def test_a_written_off_opening_balance_is_neither_changed_nor_paid_in_cash(close_june):
    office = close_june()
    community, key = AnsweringCommunity(office.folder), unlock(office.folder / KEY)
    community.apply(SetOpeningBalances("Ben Kern;100", LATE), accept=["opening_after_invoice"])
    community.apply(WriteOff(["opening-m3"]), accept=["large_write_off"])
    before = account_items(office := Office.open(office.folder))
    with pytest.raises(InputError) as changed:
        community.apply(SetOpeningBalances("Ben Kern;10", LATE))
    with pytest.raises(InputError) as paid:
        record_cash_payment(office, "opening-m3", 100, LATE, "", key)
    assert [error.value.problems[0].code for error in (changed, paid)] == ["written_off"] * 2
    assert account_items(office) == before


def test_an_invoice_states_arrears_and_still_asks_only_for_its_own_amount(close_june):
    office = close_june()
    pay(office, BEN, 30, "2026-07-20")
    close_month(office, 7)
    july = list_documents(office, BEN)[-1]
    plain = replace(july, earlier_cents=UNSET)
    assert (july.earlier_cents, july.due_cents) == (66, 96)
    assert page_of(july)["payment"] == page_of(plain)["payment"]
    assert [amount for _, amount in page_of(july)["account"]["rows"]] == ["€0.96", "€0.66", "€1.62"]
    xml = write_xml(july)
    assert (b"DuePayableAmount>0.96<" in xml, b"0.66" in xml, broken_rules(xml)) == (True, True, [])
    assert "€0.66" in compose_body(office, "Ben", [july], "")
    assert list_documents(office, SUN)[-1].earlier_cents is UNSET
    with browse(office.folder, BEN, today=LATE) as client:

        def read_balance():
            page = lxml.html.fromstring(client.get(f"/me/invoices/{july.number}").text)
            return page.xpath("//*[@id='balance']//*[@class='num' or @class='value small']/text()")

        assert read_balance() == ["€1.62", "€0.96", "€0.66"]
        pay(office, BEN, 66, "2026-08-05")
        assert read_balance() == []


@pytest.mark.parametrize("doubt", ["no statement", "debit under way", "unmatched transfer"])
def test_an_amount_that_may_be_paid_is_not_called_arrears(close_june, doubt):
    office, member = close_june(), ADA if doubt == "debit under way" else BEN
    if doubt == "debit under way":
        Run(office, 7, 10)
    if doubt != "no statement":
        pay(office, BEN, 30, "2026-07-20")
    if doubt == "unmatched transfer":
        path = statement(office.folder.parent, ("Ben Kern", "0,50"))
        assert bookings.book(
            office, [path], unlock(office.folder / KEY), date(2026, 12, 17)
        ).unmatched
    close_month(office, 7)
    assert list_documents(office, member)[-1].earlier_cents is UNSET


def test_an_invoice_states_the_credit_that_its_set_off_leaves(close_june):
    office = close_june()
    pay(office, BEN, 96 + 96 + 50)
    close_month(office, 7)
    july = list_documents(office, BEN)[-1]
    assert (july.due_cents, july.earlier_cents) == (0, -50)
