"""Netting and later payouts: documents, bank files and books agree on what is paid."""

import shutil
from dataclasses import replace
from datetime import date

import msgspec
import pytest
from facturx import get_xml_from_pdf
from tests.support.document_cases import COMMUNITY, INVOICE, MANDATE, SELF_BILLED, SMALL, lines
from tests.support.document_rules import broken_rules
from tests.support.sepa_office import (
    SUN_IBAN,
    TABLE,
    Run,
    book_entries,
    build_office,
    close_month,
    configure,
)

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.billing.payment_terms import apply_payment_terms
from gridpact.community.database.journal import Account
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.invoicing.types import SetOff
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.payments.balances import account_items, unconfirmed_refunds
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.statements import compute_producer_statements
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """Sun earns 1.60 EUR in June, and its invoice has only the monthly fee."""
    table = TABLE.replace(f"{SUN_IBAN};;", f"{SUN_IBAN};M-2;10.01.2026")
    return build_office(tmp_path_factory.mktemp("terms"), table).folder


@pytest.fixture
def close_june(folder, tmp_path):
    def close(fee, **settings):
        office = Office.open(shutil.copytree(folder, tmp_path / "c"))
        office = configure(office, language='"en"', fee_per_month=fee, **settings)
        close_month(office, 6)
        return office

    return close


def list_suns(office):
    return [issued.document for issued in issued_documents(office) if issued.member == "m2"]


def list_suns_transactions(run):
    return [row for kind in run.roots for row in run.entries(kind) if row[2] == SUN_IBAN]


def check_books(office):
    journal = read_records(office).journal
    assert sum(row.change_of(Account.SET_OFFS) for row in journal) == 0
    for item in account_items(office):
        rows = [row for row in journal if row.reference == item.reference]
        assert sum(row.change_of(Account.MEMBERS) for row in rows) == item.open_cents


def test_both_documents_are_paid_in_full_by_default(close_june):
    run = Run(close_june(0.6), 7, 3)
    assert [cents for cents, _, _ in list_suns_transactions(run)] == [60, -160]


@pytest.mark.parametrize(
    ("fee", "sums", "cents"),
    [(0.6, ["€0.00", "€1.00"], [-100]), (2, ["€0.40", "€0.00"], [40]), (1.6, ["€0.00"] * 2, [])],
)
def test_one_payment_of_the_difference_settles_both_documents(close_june, fee, sums, cents):
    office = close_june(fee, netting="true")
    invoice, credit_note = documents = list_suns(office)
    assert (invoice.total_cents, credit_note.total_cents) == (round(100 * fee), 160)
    pages = [page_of(document) for document in documents]
    assert [page["sum"] for page in pages] == sums
    assert [page["payment"] is None for page in pages] == [text == "€0.00" for text in sums]
    assert pages[0]["due"].startswith(f"Set off against credit note {credit_note.number}")
    for document in documents:
        pdf = office.folder / f"documents/2026-06/{document.number}.pdf"
        assert broken_rules(get_xml_from_pdf(pdf.read_bytes())[1]) == []
    run = Run(office, 7, 3)
    assert [row[0] for row in list_suns_transactions(run)] == cents
    book_entries(office, "2026-07-17", run.entries() + run.entries("payout"))
    assert not any(item.open_cents for item in account_items(office))
    check_books(office)
    (statement,) = compute_producer_statements(read_records(office), 2026)
    assert (statement.paid_cents + statement.set_off_cents, statement.closing_cents) == (160, 0)
    assert audit_ledger(office.folder / LEDGER).ok


def test_a_set_off_counts_once_towards_a_replacement(close_june):
    office = close_june(0.6, netting="true")
    cancel(office, list_suns(office)[0].number, unlock(office.folder / KEY), date(2026, 7, 3))
    office = configure(office, fee_per_month=1)
    close_month(office, 6)
    assert page_of(list_suns(office)[-1])["sum"] == "€0.40"
    assert [row[0] for row in list_suns_transactions(Run(office, 7, 3))] == [40, -100]
    check_books(office)


def test_paying_an_invoice_that_was_set_off_is_an_overpayment(close_june):
    office = close_june(0.6, netting="true")
    reference = list_suns(office)[0].reference
    book_entries(office, "2026-07-10", [(60, reference, SUN_IBAN)])
    assert unconfirmed_refunds(office) == {reference: 60}


def test_a_payout_that_waits_for_the_debits_is_promised_a_week_later(close_june):
    documents = list_suns(close_june(0.6, payout_after_collection="true"))
    assert [document.due for document in documents] == [date(2026, 7, 17), date(2026, 7, 24)]


@pytest.mark.parametrize("together", [True, False])
def test_a_replacement_names_the_valid_document_of_its_set_off(close_june, together):
    office = close_june(0.6, netting="true")
    key, (invoice, credit_note) = unlock(office.folder / KEY), list_suns(office)
    cancel(office, credit_note.number, key, date(2026, 7, 3))
    if not together:
        close_month(office, 6)
    cancel(office, invoice.number, key, date(2026, 7, 3))
    close_month(office, 6)
    new = {document.replaces: document for document in list_suns(office)}
    assert new[invoice.number].set_off.number == new[credit_note.number].number
    valid_invoice = new[invoice.number] if together else invoice
    assert new[credit_note.number].set_off.number == valid_invoice.number
    check_books(office)


def charge(document, cents, **changes):
    return replace(document, lines=lines(("Fee", 1000 * cents, "piece", 10_000, SMALL)), **changes)


def apply_terms(folder, *documents, **changes):
    settings = msgspec.structs.replace(Office.open(folder).settings, **changes)
    return apply_payment_terms(documents, settings)


@pytest.mark.parametrize(
    ("owed", "earned", "cents"), [(1, 5, 1), (7, 5, 5), (0, 5, 0), (-3, 5, 0), (5, -3, 0)]
)
def test_only_amounts_in_opposite_directions_are_set_off(folder, owed, earned, cents):
    documents = charge(INVOICE, owed), charge(SELF_BILLED, earned), charge(INVOICE, 9)
    set_offs = [item.set_off or None for item in apply_terms(folder, *documents, netting=True)]
    pair = [SetOff(item.number, cents) if cents else None for item in (SELF_BILLED, INVOICE)]
    assert set_offs == [*pair, None]


@pytest.mark.parametrize(
    ("document", "day", "delayed_day"),
    [
        (charge(INVOICE, 1), 12, 12),
        (charge(INVOICE, 1, mandate=MANDATE), 14, 14),
        (charge(INVOICE, 0, mandate=MANDATE), 12, 12),
        (charge(INVOICE, -1), 14, 21),
        (charge(INVOICE, -1, organiser=COMMUNITY), 12, 12),
        (charge(SELF_BILLED, 1), 14, 21),
        (charge(SELF_BILLED, 0), 12, 12),
        (charge(SELF_BILLED, -1), 12, 12),
        (charge(SELF_BILLED, 1, non_sepa_currency="CHF"), 12, 19),
    ],
)
def test_only_payments_in_a_sepa_file_move_from_saturday_to_monday(
    folder, document, day, delayed_day
):
    document = replace(document, issued=date(2026, 12, 1), due=date(2026, 12, 12))
    for waits, expected in ((False, day), (True, delayed_day)):
        (result,) = apply_terms(folder, document, payout_after_collection=waits)
        assert result == replace(document, due=date(2026, 12, expected))


def test_a_payout_can_be_due_on_the_day_of_issue_but_a_direct_debit_cannot(folder):
    documents = (
        replace(item, due=item.issued)
        for item in (charge(INVOICE, 1, mandate=MANDATE), SELF_BILLED)
    )
    debit, payout = apply_terms(folder, *documents)
    assert debit.due > payout.due == INVOICE.issued
