"""Cooperative shares: their collection and repayment, the books, and the list of holders."""

import json
import shutil
from dataclasses import astuple
from datetime import date

import pytest
from tests.support.community_folder import day_file, new_office, take
from tests.support.document_rules import broken_rules
from tests.support.sales_market import market
from tests.support.sepa_office import (
    ADA_IBAN,
    TABLE,
    Run,
    book_entries,
    close_month,
    configure,
)
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import clicking, press, words_of
from tests.unit.community.payments.test_accounts import set_opening

from gridpact import Community
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.payments import bookings
from gridpact.community.actions.payments.bank import WriteOff
from gridpact.community.actions.payments.reminder_letters import issue_reminders
from gridpact.community.actions.payments.shares import SetShares
from gridpact.community.billing.issue_log import list_own_documents
from gridpact.community.database.journal import Account
from gridpact.community.database.shares import make_share_reference
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import dues, entries_of
from gridpact.community.payments.cash import record_cash_payment
from gridpact.community.views.books.accountant.bookings import list_bookings
from gridpact.community.views.books.accountant.numbering import number_bookings
from gridpact.community.views.books.accountant.table import parse_table, read_chart
from gridpact.community.views.books.cash_report import compute_cash_report
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.books.shares import list_holders
from gridpact.community.views.books.statements import compute_account_statements
from gridpact.community.views.members.erasure import list_obstacles
from gridpact.community.views.members.export import export_member
from gridpact.community.views.payments.reminders import plan_reminders
from gridpact.community.views.questions import list_plain_questions
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

__all__ = ["market"]
ADA, SUN, DAY = "m1", "m2", date(2026, 7, 3)


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    """Ada's 8 kWh of June cost 12.00 and 20 % VAT."""
    parent = tmp_path_factory.mktemp("shares")
    values = {"language": '"en"', "vat": '"standard"', "creditor_id": '"AT61ZZZ01234567890"'}
    office = configure(new_office(parent, TABLE), shared=150, retail=200, **values)
    for day in (date(2026, 6, 30), date(2026, 7, 1)):
        take(office, day_file(parent, day, ben=True))
    return office.folder


@pytest.fixture
def office(template, tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    return Office.open(shutil.copytree(template, tmp_path / "c"))


def set_shares(office, text, kind="new", day=DAY):
    Community(office.folder).apply(SetShares(text, day, kind))
    office.read()


def read_row(office, member=ADA, year=2026):
    """Return the subscribed, paid, being repaid, repaid and held cents."""
    holders = list_holders(office, read_records(office), year)
    return next((astuple(item)[3:] for item in holders if item.member == member), None)


def list_stops(action, office):
    with pytest.raises(InputError) as caught:
        action.plan(office, date(2026, 12, 20))
    return [problem.code for problem in caught.value.problems]


def list_ada(run, kind="collection"):
    return [entry for entry in run.entries(kind) if entry[2] == ADA_IBAN]


def list_questions(office):
    return [item.id for item in list_plain_questions(office) if item.id.startswith("share:")]


def pay_cash(office, name, cents, day=date(2026, 7, 5)):
    return record_cash_payment(office, name, cents, day, "", unlock(office.folder / KEY))


def test_a_share_is_collected_with_the_invoice_is_no_income_and_is_repaid(office):
    set_shares(office, "Ada Moser;100")
    close_month(office, 6)
    [(_, _, invoice)] = list_own_documents(office, ADA)
    assert (invoice.total_cents, invoice.due_cents) == (1440, 11_440)
    assert (page_of(invoice)["totals"][-2][1], broken_rules(write_xml(invoice))) == ("€100.00", [])
    [debit] = list_ada(Run(office, 7, 5))
    assert (debit[0], read_row(office)) == (11_440, (10_000, 0, 0, 0, 10_000))
    book_entries(office, "2026-07-17", [debit])
    records = read_records(office)
    result, cash = compute_result(records, 2026), compute_cash_report(office, records, 2026)
    # Ben has the same invoice, which he has not paid.
    assert [row.cents for row in result.rows if row.cents > 0] == [2 * 1200]
    assert [(row.net_cents, row.vat_cents) for row in result.vat[:1]] == [(2 * 1200, 2 * 240)]
    assert {row.purpose: row.cents for row in cash.income} == {"invoices": 1440, "shares": 10_000}
    assert {row.account: row.closing_cents for row in result.balances}[Account.SHARES] == -10_000
    assert (read_row(office), list_questions(office)) == ((10_000, 10_000, 0, 0, 10_000), [])

    close_month(office, 7)  # Ada's last day is in July.
    book_entries(office, "2026-08-17", list_ada(Run(office, 8, 5)))
    ada = read_people(office.folder)[0]
    obstacles = len(list(list_obstacles(office, ada)))
    assert (list_questions(office), list_ada(Run(office, 9, 1), "payout")) == (["share:m1"], [])
    set_shares(office, "Ada Moser;100", "repaid", date(2026, 9, 2))
    assert (read_row(office), list_questions(office)) == ((10_000, 10_000, 10_000, 0, 0), [])
    [payout] = list_ada(Run(office, 9, 2), "payout")
    assert list_stops(SetShares("m1;0", DAY, "repaid"), office) == ["share_amount_invalid"]
    book_entries(office, "2026-09-04", [payout])
    assert (payout[0], read_row(office)) == (-10_000, (10_000, 10_000, 0, 10_000, 0))
    assert office.entries[f"account/{ADA}"].value.available_nano == 0
    assert len(list(list_obstacles(office, ada))) == obstacles - 1
    records = read_records(office)
    expenses = compute_cash_report(office, records, 2026).expenses
    assert [(row.purpose, row.cents) for row in expenses] == [("repayments", 10_000)]
    kinds = [line.kind for line in compute_account_statements(records, 2026)[ADA].lines]
    assert (kinds[0], kinds[-2:]) == ("share", ["repayment", "payout"])


def test_a_returned_share_is_unpaid_and_is_lowered_instead_of_written_off(office):
    set_shares(office, "Ada Moser;100")
    close_month(office, 6)
    debits, number = list_ada(Run(office, 7, 5)), list_own_documents(office, ADA)[0].document.number
    assert list_stops(SetShares("m1;0", DAY), office)  # It is with the bank.
    book_entries(office, "2026-07-17", debits)
    book_entries(office, "2026-07-20", debits, reason="MD01")
    assert read_row(office)[1] == 0
    entry = pay_cash(office, number, 5440, date(2026, 7, 21))
    assert read_row(office)[1] == 4000
    assert list_stops(SetShares("m1;40", DAY, "repaid"), office) == ["share_amount_invalid"]
    assert list_stops(WriteOff([number]), office) == ["share_not_written_off"]
    findings = SetShares("m1;39", DAY).plan(office, DAY).findings
    assert [item.code for item in findings] == ["paid_share_lowered"]
    bookings.undo(office, [entry.label], unlock(office.folder / KEY), date(2026, 7, 22))
    set_shares(office, "Ada Moser;0", day=date(2026, 7, 22))
    assert read_row(office) is None
    assert [item.open_cents for item in WriteOff([number]).plan(office, DAY).preview] == [1440]


@pytest.mark.parametrize(
    ("cents", "expected"),
    [
        (12_140, {"invoices": 1440, "members": 700, "shares": 10_000}),
        (1640, {"invoices": 1440, "members": 200}),
    ],
)
def test_an_opening_debt_that_an_invoice_collects_is_no_energy_income(office, cents, expected):
    set_shares(office, "Ada Moser;100")
    close_month(office := set_opening(office, "Ada Moser;7"), 6)
    pay_cash(office, list_own_documents(office, ADA)[0].document.number, cents)
    income = compute_cash_report(office, read_records(office), 2026).income
    assert {row.purpose: row.cents for row in income} == expected


def test_a_replacement_still_collects_the_share(office):
    set_shares(office, "Ada Moser;100")
    close_month(office, 6)
    number = list_own_documents(office, ADA)[0].document.number
    cancel(office, number, unlock(office.folder / KEY), DAY)
    close_month(office, 6)
    assert ([debit[0] for debit in list_ada(Run(office, 7, 5))], read_row(office)[1]) == (
        [11_440],
        0,
    )


def test_a_credit_note_deducts_a_producers_share(office):
    set_shares(office, "Sun GmbH;1")
    close_month(office, 6)
    [(_, _, note)] = list_own_documents(office, SUN)
    assert (note.total_cents - note.due_cents, read_row(office, SUN)[1]) == (100, 100)


def test_an_earlier_share_is_equity_and_is_not_collected(office):
    set_shares(office, "Name;Anteil\nAda Moser;200", "earlier", date(2025, 12, 31))
    assert (dues(office), entries_of(office)) == ([], {})
    set_shares(office, "Ada Moser;50")
    assert read_row(office, year=2025) == (20_000, 20_000, 0, 0, 20_000)
    assert read_row(office) == (25_000, 20_000, 0, 0, 25_000)
    assert export_member(office, read_people(office.folder)[0])["shares"]["held_cents"] == 25_000
    bookings = list_bookings(read_records(office), date(2025, 1, 1), DAY)
    for program, chart, equity, opening in (
        ("datev", "skr03", "0810", "9008"),
        ("bmd", "ekr", "9000", "9800"),
    ):
        rows = number_bookings(bookings, parse_table(read_chart(program, chart), program), "")
        assert [
            (row.booking.voucher, row.account, row.booking.amount.gross_cents) for row in rows
        ] == [
            ("opening-share-m1", equity, -20_000),
            ("opening-share-m1", opening, 20_000),
            ("share-m1", equity, -5000),
        ]
        assert {row.key for row in rows} == {None}


def test_wrong_amounts_are_rejected(office):
    set_shares(office, "m1;100", "earlier")
    set_shares(office, "m1;60", "repaid")
    for text, kind in (
        ("m1;-5", "new"),
        ("m1;100.01", "repaid"),
        ("m3;1", "repaid"),
        ("m1;59", "earlier"),
    ):
        assert list_stops(SetShares(text, DAY, kind), office) == ["share_amount_invalid"]
    assert list_stops(SetShares("m1;5", DAY, "gift"), office)


def test_without_an_invoice_of_the_organiser_a_share_is_transferred_or_reminded(market):
    reference, today = make_share_reference("m3"), date(2026, 12, 20)
    set_shares(market, "m3;100", day=date(2026, 12, 1))
    with browse(market.folder, "m3", today=today) as client:
        assert reference in words_of(client.get("/me/invoices"))
    records = read_records(market)
    letters = plan_reminders(market, records, today, 14).reminders
    issue_reminders(market, records, [item for item in letters if item.member == "m3"])
    skipped = plan_reminders(market, records, today, 14).skipped
    assert ("share-m3", "deadline_running") in [(row.number, reason) for row, reason in skipped]
    book_entries(market, "2026-12-19", [(10_000, f"For {reference}", ADA_IBAN)], today=today)
    assert read_row(market, "m3") == (10_000, 10_000, 0, 0, 10_000)


def test_the_command_and_the_page_enter_and_list_shares(office):
    (table := office.folder.parent / "shares.csv").write_text("Ada Moser;100\n")
    call("community", "opening", office.folder, table, "--date", DAY, "--shares", "earlier")
    with clicking(office.folder) as client:
        page = client.get("/office/reports/shares?repay=m1")
        fields = {"kind": "repaid", "text": "m1;100.00", "day": str(DAY)}
        assert fields["text"] in page.text
        press(client, client.post("/office/reports/shares", data=fields), "Save", **fields)
        assert "€100.00 €100.00 €100.00 €0.00 €0.00" in words_of(
            client.get("/office/reports/shares?year=2026")
        )
        assert "Ada Moser" in client.get("/office/reports/2026/shares.csv").text
        for path in ("", "/payments", f"/payments/items/{make_share_reference(ADA, 'repaid')}"):
            assert client.get(f"/office{path}").status_code == 200
    output = call("community", "books", office.folder, 2026, "--json").out
    assert json.loads(output)["shares"][0]["repaying_cents"] == 10_000
