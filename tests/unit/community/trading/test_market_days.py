"""Closing, correcting and paying the periods of a trading community."""

import email.policy
import re
import shutil
from datetime import UTC, date, datetime
from random import Random
from unittest import mock

import msgspec
import pytest
from facturx import get_xml_from_pdf
from polars import read_csv, read_excel
from pypdf import PdfReader
from tests.support.community_folder import ADA
from tests.support.document_rules import broken_rules
from tests.support.searches import cases
from tests.support.sepa_office import book_entries
from tests.support.trading_community import day, day_file, found, run
from tests.support.trading_invoices import (
    catch_up,
    close_december,
    find_pdf,
    list_documents,
    offer_premium,
    raise_line,
    report,
    sign_contract,
    start,
    trade,
)
from tests.unit.apps.cli.small_run import call

from gridpact.community import clock
from gridpact.community.actions.billing.issuance.close import preview
from gridpact.community.billing.daily_energy import read_days
from gridpact.community.billing.drafts import note_estimates
from gridpact.community.billing.mail import letters_of, send_letters
from gridpact.community.invoicing.labels import REHEARSAL
from gridpact.community.ledger_days import member_day
from gridpact.community.mail.server import Mailer
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.payments.balances import account_items
from gridpact.community.payments.batches import files_for_bank
from gridpact.community.settings import Mail
from gridpact.community.trading.market_days import explain_open_days, plan_day_billing
from gridpact.community.views.books.cash_report import compute_cash_report
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.core.model import Bill, LineKind
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel import Account, account_key
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

MEMBERS = ("m1", "m2", "m3", "m4")
SIGNS = {"invoice": -1, "self_billed": 1}


@pytest.fixture(scope="module")
def traded(tmp_path_factory):
    """Ben pays a premium for certificates. 30 November is final, but not billed yet."""
    parent = tmp_path_factory.mktemp("traded")
    folder = start(parent, "auction", "--carbon", 200, "--certificates", "granular")
    offer_premium(folder)
    trade(folder, 30, 12)
    report(folder, 29)
    trade(folder, 31)
    shutil.copytree(folder, parent / "unfinished")
    report(folder, 30)
    trade(folder, 31, 12)
    catch_up(folder, 33, 1)
    return folder


@pytest.fixture
def folder(traded, tmp_path):
    return shutil.copytree(traded, tmp_path / "c")


def read_text(folder, document):
    return " ".join(PdfReader(find_pdf(folder, document)).pages[0].extract_text().split())


def test_close_names_the_days_that_are_not_final_and_who_has_to_act(traded):
    folder = traded.parent / "unfinished"
    result = call("community", "close", folder, "2026-11")
    assert result.code == 2
    assert "Not final: 30\xa0November 2026. The metering operator has not reported" in result.err
    assert "Trading begins on 29\xa0November" in call("community", "close", folder, "2026-10").err
    assert not (folder / "documents").exists()


def test_close_says_when_imported_days_become_final(traded, tmp_path):
    folder = shutil.copytree(traded.parent / "unfinished", tmp_path / "c")
    report(folder, 30)
    text = " ".join(call("community", "close", folder, "2026-11").err.split())
    assert re.search(r"imported. The node has to run until \d December 2026, \d\d:00", text)


def test_close_does_not_ask_to_wait_for_a_deadline_that_has_passed(traded, tmp_path, monkeypatch):
    folder = shutil.copytree(traded.parent / "unfinished", tmp_path / "c")
    report(folder, 30)
    office = Office.open(folder)
    later_s = office.now_s() + 10 * 86_400
    monkeypatch.setattr(Office, "now_s", lambda _: later_s)
    (problem,) = explain_open_days(office, [date(2026, 11, 30)])
    assert "December" not in str(problem)
    assert str(folder) in str(problem)


def test_close_says_when_metered_days_become_final(traded, tmp_path):
    folder = shutil.copytree(traded.parent / "unfinished", tmp_path / "c")
    report(folder, 30)
    trade(folder, 31, 1)
    (problem,) = explain_open_days(Office.open(folder), [date(2026, 11, 30)])
    assert re.search(r"3\sDecember 2026, 00:00", str(problem))


def test_close_names_a_day_that_the_market_has_not_opened(traded):
    office = Office.open(traded)
    (problem,) = explain_open_days(office, [date(2026, 12, 20)])
    assert "price authority" in str(problem)


def test_a_day_with_estimates_gets_a_note(tmp_path):
    folder = start(tmp_path)
    trade(folder, 32, 1)
    run("community", "close", folder, "2026-11", "--accept", "market_estimates")
    office = Office.open(folder)
    _, notes = read_days(office, read_people(folder)[0], LineKind.PURCHASE, [date(2026, 11, 29)])
    assert notes == [note_estimates(1, 1)]


def test_status_counts_a_final_day_that_is_not_billed_yet(traded):
    assert "last settled day: 2026-12-01" in run("community", "status", traded)


def test_a_preview_counts_days_once_if_they_are_billed_meanwhile(folder):
    def list_lines(office):
        bills = preview(office, "2026-11", date(2026, 12, 3))
        return [document.lines for bill in bills for document in bill.documents]

    reader, writer = Office.open(folder), Office.open(folder)
    expected = list_lines(reader)
    tasks = plan_day_billing(writer)
    assert tasks
    writer.write(tasks, unlock(folder / KEY))
    assert list_lines(reader) == expected


def test_the_invoices_are_as_previewed_and_verify_offline(folder):
    drafts = preview(Office.open(folder), "2026-11", date(2026, 12, 3))
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    documents = [document for member in MEMBERS for document in list_documents(folder, member)]
    assert [item.lines for item in documents] == [d.lines for b in drafts for d in b.documents]
    _, _, credit_note, invoice, _ = documents
    assert (invoice.issued, invoice.energy_wh) == (date(2026, 12, 3), 16_000)
    premiums = [(item.lines[-1].item, item.lines[-1].net_cents) for item in (invoice, credit_note)]
    assert premiums == [("certificates", 8), ("certificates", 4)]
    assert {line.vat.category for line in invoice.lines} == {"S"}
    assert {line.vat.category for line in credit_note.lines} == {"O"}
    text = read_text(folder, invoice)
    assert "from your own supplier 32 kWh" in text
    # The terms' 32 and 5 cents bound the net prices, so the comparison adds the same 20 % VAT.
    assert invoice.elsewhere_cents == round(16 * (32 - 5) * 1.2)
    assert "Green certificates retired: 16 kWh of 48 kWh." in text
    assert "CO2 of your consumption" in text
    for document in (invoice, credit_note):
        path = find_pdf(folder, document)
        assert broken_rules(get_xml_from_pdf(path.read_bytes())[1]) == []
        assert "fits the check code" in run("verify", path, "--root", document.check_code)
    for line, part in ((invoice.lines[0], "the energy"), (invoice.lines[-1], "market charges")):
        (path := folder / "changed.pdf").write_bytes(raise_line(folder, invoice, line))
        assert f"{part} on 2026-0004 is" in call("verify", path, "--root", invoice.check_code).err


def test_nothing_from_a_rehearsal_asks_for_money_but_its_books_balance(folder):
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    office, invoice = Office.open(folder), list_documents(folder, "m1")[0]
    text, xml = read_text(folder, invoice), get_xml_from_pdf(find_pdf(folder, invoice).read_bytes())
    assert ("Rehearsal: Invoice 2026-0001" in text, "Direct debit" in text) == (True, False)
    assert (b"This is a rehearsal" in xml[1], b"PaymentMeans" in xml[1]) == (True, False)
    letter = letters_of(office, "2026-11")[0]._replace(address="ada@example.org")
    mail_settings = Mail(server="localhost", sender="office@example.org")
    mailing = office.with_settings(msgspec.structs.replace(office.settings, mail=mail_settings))
    with mock.patch.object(Mailer, "_transmit", return_value=None) as transmit:
        list(send_letters(mailing, "2026-11", [letter], "", datetime(2026, 12, 4, tzinfo=UTC)))
    mail = email.message_from_bytes(transmit.call_args.args[1], policy=email.policy.default)
    assert (
        mail["Subject"].strip()
        == "Rehearsal: Sonnfeld: Invoice 2026-0001, Credit note (self-billing) 2026-0002"
    )
    assert mail.get_body().get_content().startswith("This is a rehearsal.")
    refusal = call("community", "bank", "sepa", folder).err
    assert f"would now collect €{invoice.total_cents / 100:.2f}" in refusal
    assert not list(folder.rglob("*.xml"))

    batches = files_for_bank(office, clock.now(office)).batches
    items = [item for batch in batches for item in batch.items]
    book_entries(office, "2026-12-01", [(i.cents, i.reference, i.iban) for i in items])
    assert [item.member.name for item in account_items(office) if item.open_cents] == [
        "Ben Kern",
        "Old Mill",
    ]
    result = compute_result(read_records(office), 2026)
    assert sum(row.closing_cents for row in result.balances) == 0
    assert abs(result.result_cents) <= 3  # the community only passes money on
    cash = compute_cash_report(office, read_records(office), 2026)
    assert cash.income_cents - cash.expenses_cents == sum(item.cents for item in items)
    assert cash.closing_cents == sum(item.cents for item in items)
    run("community", "books", folder, 2026, "--out", folder.parent / "books")
    report_text = PdfReader(folder.parent / "books/result.pdf").pages[0].extract_text()
    assert "Rehearsal: Annual accounts" in report_text
    tables = list(
        read_excel(folder.parent / "books/books.xlsx", sheet_id=0, raise_if_empty=False).values()
    )
    tables += [read_csv(path) for path in folder.parent.glob("books/*.csv")]
    marks = [set(table["Rehearsal"]) for table in tables]
    assert (len(marks), set().union(*marks)) == (11, {str(REHEARSAL)})


def test_penalties_have_their_own_document_without_vat(tmp_path):
    folder = start(tmp_path, "bilateral")
    trade(folder, 28, 13)
    sign_contract(folder, 29, 12, 4000)
    trade(folder, 30, 1)
    report(folder, 29)
    catch_up(folder, 32, 1)
    accept = "--accept", "market_estimates", "--accept", "retail_without_vat"
    run("community", "close", folder, "2026-11", *accept)
    invoice, penalties = list_documents(folder, "m1")
    assert {line.vat.category for line in invoice.lines} == {"S"}
    assert [(line.item, line.vat.category) for line in penalties.lines] == [("penalty", "O")]
    assert penalties.lines[0].vat.reason
    assert "Statement of penalties" in read_text(folder, penalties)
    for command in (("invoices", folder), ("account", folder, "m1", penalties.issued.year)):
        lines = run("community", *command).splitlines()
        assert "Penalties" in next(line for line in lines if penalties.number in line)
    path, code = find_pdf(folder, penalties), penalties.check_code
    assert broken_rules(get_xml_from_pdf(path.read_bytes())[1]) == []
    for document in (invoice, penalties):
        run("verify", find_pdf(folder, document), "--root", code)
    (path := tmp_path / "changed.pdf").write_bytes(
        raise_line(folder, penalties, penalties.lines[0])
    )
    assert "market charges" in call("verify", path, "--root", code).err

    run("community", "cancel", folder, penalties.number)
    assert "statement of penalties" in run("community", "close", folder, "2026-11", "--dry-run")
    run("community", "close", folder, "2026-11", "--accept", "market_estimates")
    *_, cancellation, replacement = list_documents(folder, "m1")
    assert replacement.lines == penalties.lines
    for document in (cancellation, replacement):
        assert f"statement {penalties.number}" in read_text(folder, document)
    records = read_records(Office.open(folder))
    documents = (item.document for item in records.documents.values())
    net_cents = sum(item.owed_cents for item in documents if item.purpose == "penalties")
    result = compute_result(records, 2026)
    assert sum(row.cents for row in result.rows if row.category == "Penalties") == net_cents
    postings = (row for row in records.journal if row.voucher == penalties.number)
    assert [(row.credit, row.cents) for row in postings] == [("other_income", penalties.net_cents)]


@cases("seed", [1], [2, 3])
def test_the_invoices_of_a_member_add_up_to_its_ledger_bills(folder, seed):
    rng = Random(seed)

    def correct():
        for number in rng.sample([29, 30, 31], 2):
            report(folder, number, sun=rng.randrange(3000) / 1000)

    correct()
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    correct()
    run("community", "cancel", folder, list_documents(folder, rng.choice(MEMBERS))[0].number)
    run("community", "close", folder, "2026-11")
    correct()
    close_december(folder)

    office = Office.open(folder)
    for member in MEMBERS:
        documents = list_documents(folder, member)
        void = {document.cancels for document in documents}
        valid = [item for item in documents if not item.cancels and item.number not in void]
        days = filter(None, (member_day(office, member, day) for day in office.open_days()))
        lines = [line for day in days for line in day.lines]
        energy = (line for line in lines if line.kind in {LineKind.PURCHASE, LineKind.SALE})
        assert sum(item.energy_wh for item in valid) == sum(line.energy_wh for line in energy)
        error_nano = sum(SIGNS[item.kind] * item.net_cents for item in valid) * NANO_PER_CENT
        error_nano -= sum(line.amount_nano for line in lines)
        assert abs(error_nano) < sum(len(item.lines) for item in valid) * NANO_PER_CENT
        total_nano = sum(SIGNS[item.kind] * item.total_cents for item in valid) * NANO_PER_CENT
        bills = (key for key in office.entries if key.startswith(f"issued/{member}/"))
        totals = filter(None, (office.value(key.replace("issued", "bill"), Bill) for key in bills))
        assert sum(bill.total_nano for bill in totals) == total_nano
        assert office.value(account_key(member), Account).available_nano == total_nano
        run("verify", find_pdf(folder, valid[-1]), "--root", valid[-1].check_code)
    text = read_text(folder, list_documents(folder, "m2")[-1])
    assert "Correction of November 2026" in text
    assert "can affect every member's share" in text
    assert audit_ledger(folder / LEDGER).ok


def test_an_import_says_why_it_skips_days_before_all_memberships(tmp_path):
    table = f"Name;Zählpunkt;Richtung;ab\nAda;{ADA};Verbrauch;01.11.2026\n"
    folder = found(tmp_path, table=table).folder
    output = run("community", "import", folder, day_file(tmp_path, day(0)))
    assert "2026-10-31 are skipped" in output
