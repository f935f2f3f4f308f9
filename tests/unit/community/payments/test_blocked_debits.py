"""Invoices of members whose mandates cannot be debited."""

from datetime import date

import pytest
from tests.support.sepa_office import ADA_IBAN, NEW_IBAN, Run, book_entries, edit_members
from tests.unit.community.payments.test_mandates import return_adas_debit

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.banking import BankRow
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.node.signer.keyfile import unlock


def plan_july(office):
    """Return whether Ada's and Ben's invoices announce a debit, and the warnings about that."""
    plan = ClosePeriod("2026-07").plan(office, date(2026, 8, 3))
    invoices = [item for bill in plan.preview for item in bill.documents if item.kind == "invoice"]
    codes = [item.code for item in plan.findings if item.code in {"mandate_ended", "debit_blocked"}]
    return [bool(invoice.mandate) for invoice in invoices], codes


@pytest.mark.parametrize(
    ("reason", "announces", "codes"),
    [("AC04", False, ["mandate_ended"]), ("999", True, ["debit_blocked"]), ("MD06", True, [])],
)
def test_a_return_decides_how_the_next_invoice_is_paid(june, reason, announces, codes):
    return_adas_debit(june, reason)
    assert plan_july(june) == ([announces, True], codes)
    edit_members(june, (ADA_IBAN, NEW_IBAN))
    assert plan_july(june) == ([True, True], [])


def test_closing_warns_of_an_expired_mandate(june):
    edit_members(june, ("M-1;10.01.2026", "M-1;10.01.2020"))
    assert plan_july(june) == ([True, True], ["debit_blocked"])


@pytest.mark.parametrize(("reason", "is_debited"), [("AC04", False), ("AM04", True)])
def test_a_replacement_is_debited_only_if_it_announces_that(june, reason, is_debited):
    return_adas_debit(june, reason)
    key, today = unlock(june.folder / KEY), date(2026, 7, 27)
    cancel(june, "2026-0001", key, today)
    close(june, "2026-06", key, today)
    (replacement,) = (item for _, _, item in issued_documents(june) if item.replaces)
    assert bool(replacement.mandate) == is_debited
    edit_members(june, (ADA_IBAN, NEW_IBAN))
    assert (NEW_IBAN in Run(june, 8, 3).texts("DbtrAcct/Id/IBAN")) == is_debited


@pytest.mark.parametrize(
    ("reason", "is_retried", "codes"),
    [
        ("AC04", False, ["mandate_ended"]),
        ("MD06", False, []),
        ("AM04", True, []),
        ("", False, ["debit_blocked"]),
    ],
)
def test_a_return_counts_although_its_file_is_lost(june, reason, is_retried, codes):
    reference = issued_documents(june)[0].document.reference
    book_entries(june, "2026-07-17", [(96, reference, ADA_IBAN)])
    book_entries(june, "2026-07-20", [(96 if reason else -96, reference, ADA_IBAN)], reason)
    assert plan_july(june)[1] == codes
    assert (ADA_IBAN in Run(june, 7, 27).texts("DbtrAcct/Id/IBAN")) == is_retried
    edit_members(june, (ADA_IBAN, NEW_IBAN))
    assert (NEW_IBAN in Run(june, 7, 28).texts("DbtrAcct/Id/IBAN")) != is_retried


def test_a_return_with_a_lost_reference_suggests_the_paid_invoice(june):
    reference = issued_documents(june)[0].document.reference
    book_entries(june, "2026-07-17", [(96, reference, ADA_IBAN)])
    row = BankRow(date(2026, 7, 20), -396, f"Return {ADA_IBAN}", reason="AC04")
    assert [item.reference for item in Reconciliation(june).matcher.suggest(row)] == [reference]
