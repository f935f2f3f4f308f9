"""The reasons of corrections on new documents, their replacements and their recovery."""

from dataclasses import replace
from datetime import date

import lxml.html
import msgspec
import pytest
from msgspec import UNSET
from tests.support import corrected_invoices as corrected
from tests.support.community_folder import day_file, take
from tests.support.corrected_invoices import DECEMBER, PERIODS, REASON
from tests.support.document_rules import broken_rules
from tests.support.folder_templates import copy_office
from tests.support.tariff_settings import close_period
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import clicking

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.actions.billing.issuance.lost_documents import Sources
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.correction_reasons import read_pending_reasons
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.pdf import page_of, write_pdf
from gridpact.community.invoicing.received_pdf import read_pdf
from gridpact.community.office import KEY
from gridpact.core.codec import sha256
from gridpact.ledger.days.types import IssuedDocument
from gridpact.node.signer.keyfile import unlock

GENERAL_NOTE = "Correction: readings or prices of those days were changed later."
JANUARY = date(2027, 1, 3)


@pytest.fixture
def office(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    return copy_office(corrected.invoice_two_months, tmp_path)


def test_the_reason_is_on_the_corrected_documents_and_their_page_as_text(office):
    office = corrected.correct_price(office)
    invoice, *others = close_period(office, DECEMBER)
    assert (invoice.correction_reasons, GENERAL_NOTE in invoice.notes) == ((REASON,), False)
    assert [(other.layout, other.correction_reasons) for other in others] == [(UNSET, UNSET)] * 2
    assert (len(invoice.lines), broken_rules(write_xml(invoice))) == (2 + 2 * 33, [])
    with browse(office.folder, today=JANUARY) as client:
        page = lxml.html.fromstring(client.get(f"/me/invoices/{invoice.number}").text)
    (block,) = page.find_class("correction")
    assert [amount.text for amount in block.find_class("num")] == ["\N{MINUS SIGN}€40.44", "€35.82"]
    assert REASON in block.text_content()
    with clicking(office.folder, today=JANUARY) as client:
        page = lxml.html.fromstring(client.get(f"/office/closing/{DECEMBER}").text)
    assert page.text_content().count(REASON) == 1


def test_a_period_without_a_reason_keeps_the_general_note(office):
    corrected.give_reason(corrected.correct_readings(office), PERIODS[:1], "The meter was broken.")
    invoice = close_period(office, DECEMBER)[0]
    assert (invoice.correction_reasons, GENERAL_NOTE in invoice.notes) == (
        ("The meter was broken.",),
        True,
    )
    assert len(page_of(invoice, with_payment=False)["correction"]["rows"]) == 1


def test_a_replacement_repeats_its_reason_and_a_later_invoice_does_not(office):
    office = corrected.correct_price(office)
    invoice = close_period(office, DECEMBER)[0]
    assert read_pending_reasons(office.folder) == {}
    take(office, day_file(office.folder.parent, date(2026, 11, 5), sun=0.5))
    corrected.give_reason(office, PERIODS[1:], "The meter was broken.")
    cancel(office, invoice.number, unlock(office.folder / KEY), JANUARY)
    assert issued_documents(office)[-1].document.correction_reasons is UNSET
    (replacement,) = close_period(office, DECEMBER)
    assert (replacement.correction_reasons, replacement.notes) == ((REASON,), invoice.notes)
    assert close_period(office, "2027-01")[0].correction_reasons == ("The meter was broken.",)


def test_a_replacement_states_the_reason_of_a_row_that_it_adds(office):
    corrected.apply(office, AddManualRow("m1", -120, "Refund", PERIODS[0]))
    corrected.give_reason(office, PERIODS[:1], REASON)
    *_, invoice = (item.document for item in issued_documents(office) if item.member == "m1")
    cancel(office, invoice.number, unlock(office.folder / KEY), date(2026, 12, 3))
    assert close_period(office, PERIODS[1])[0].correction_reasons == (REASON,)


def test_a_lost_document_gets_its_daily_lines_reason_and_arrears_back_from_its_pdf(office):
    office = corrected.correct_price_and_refund(office)
    original = replace(close_period(office, DECEMBER)[0], earlier_cents=1234)
    entry = IssuedDocument(sha256(msgspec.json.encode(original)), total_nano(original))
    # The restored records have another fee, and neither the reason nor the statements.
    lines = (
        replace(line, price_micro=10**6, net_cents=100) if line.is_fee else line
        for line in original.lines
    )
    draft = replace(
        original,
        lines=tuple(lines),
        notes=(GENERAL_NOTE, *original.notes),
        correction_reasons=UNSET,
        earlier_cents=UNSET,
    )
    assert Sources([]).prove(entry, draft, []) is None
    assert Sources([read_pdf("x.pdf", write_pdf(original))]).prove(entry, draft, []) == original
