"""After a return, a member is asked for a transfer exactly if no SEPA file collects the amount."""

from datetime import date

import pytest
from tests.support.folder_templates import copy_office
from tests.support.sepa_office import (
    ADA_IBAN,
    NEW_IBAN,
    Run,
    book_entries,
    build_office,
    close_month,
    edit_members,
)
from tests.support.web_forms import submit
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.member.test_invoice_pages import list_copied
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.member.payment_state import sum_open_amounts
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.payments.returned_debits import explain_reason
from gridpact.community.views.snapshot import CommunitySource

INVOICE, BANK, TODAY = "/me/invoices/2026-0001", "/me/details/bank", date(2026, 7, 27)


@pytest.fixture
def office(tmp_path):
    office = copy_office(build_office, tmp_path)
    close_month(office, 6)
    return office


def return_debit(office, reason):
    debits = Run(office, 7, 10).entries()
    book_entries(office, "2026-07-17", debits)
    book_entries(office, "2026-07-20", debits[:1], reason)


def sum_open(office):
    sums = sum_open_amounts(CommunitySource(office.folder).read(), "m1")
    return sums.transfer_cents, sums.returned_cents


@pytest.mark.parametrize(
    ("reason", "is_payable", "is_debited"),
    [("AC04", True, False), ("MD06", True, False), ("AM04", False, True), ("XX99", False, False)],
)
def test_the_page_has_the_reason_and_one_way_to_pay(office, reason, is_payable, is_debited):
    return_debit(office, reason)
    with browse(office.folder, today=TODAY) as client:
        page = client.get(INVOICE)
    assert str(explain_reason(reason)) in words_of(page)
    assert BANK in page.text
    assert (len(list_copied(page)), 'class="qr"' in page.text) == (2 * is_payable, is_payable)
    assert sum_open(office) == ((96, 0) if is_payable else (0, 96))
    assert bool(Run(office, 7, 27).entries()) == is_debited


def test_a_later_invoice_is_payable_if_the_account_is_closed(office):
    close_month(office, 7)
    return_debit(office, "AC04")
    assert sum_open(office) == (192, 0)


def test_a_requested_mandate_ends_the_offer_to_transfer(office):
    return_debit(office, "AC04")
    with browse(office.folder, today=TODAY) as client:
        submit(client, client.get(BANK), "Send request", iban=NEW_IBAN, consent="on")
        assert list_copied(client.get(INVOICE)) == []
    assert sum_open(office) == (0, 96)


@pytest.mark.parametrize(("reason", "is_asked"), [("AC04", True), ("AM04", False)])
def test_a_debit_from_a_new_account_asks_for_a_current_statement(office, reason, is_asked):
    def needs_statement(day):
        findings = CreateBankFiles().plan(office, day).findings
        return "statement_needed" in {finding.code for finding in findings}

    return_debit(office, reason)
    edit_members(office, (ADA_IBAN, NEW_IBAN))
    assert sum_open(office) == (0, 96)
    assert (needs_statement(date(2026, 7, 21)), needs_statement(TODAY)) == (False, is_asked)
