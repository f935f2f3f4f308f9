"""Documents say who confirmed their readings, and `verify` checks that against their proofs."""

import json
import shutil
from dataclasses import replace
from datetime import date

import msgspec
import pytest
from pypdf import PdfReader
from tests.support import trading_invoices
from tests.support.community_folder import TODAY, month, new_office
from tests.support.document_rules import broken_rules
from tests.support.restored_office import back_up, do, restore
from tests.support.trading_community import run
from tests.support.trading_invoices import close_december, find_pdf, list_documents
from tests.support.witnessed_invoices import (
    PERIOD,
    PROVENANCE,
    list_forgeries,
    prepare_november,
    read_attachments,
)
from tests.support.witnessed_office import THIRD, WITNESS, Witnessed
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.backups.unrecorded import RecoverDocuments
from gridpact.community.actions.billing.documents import ClosePeriod, hash_documents
from gridpact.community.actions.billing.issuance.close import close, preview
from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.actions.billing.issuance.lost_documents import Sources
from gridpact.community.billing.issue_log import issued_documents, read_bills
from gridpact.community.invoicing import pdf
from gridpact.community.invoicing.readings_claim import ReadingsClaim
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.trading.market_days import plan_day_billing
from gridpact.community.views.proofs.verification import verify_document
from gridpact.core.codec import sha256
from gridpact.ledger.days.types import IssuedDocument
from gridpact.node.signer.keyfile import unlock

MIXED = ReadingsClaim(1, 1, 0, (WITNESS,))
CLOSING_DAY = date(2026, 12, 5)


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    parent = tmp_path_factory.mktemp("witnessed")
    prepare_november(parent)
    return parent


@pytest.fixture
def consortium(prepared, tmp_path):
    return Witnessed(shutil.copytree(prepared, tmp_path / "copy", symlinks=True))


@pytest.fixture(autouse=True)
def _typeset_only_adas(monkeypatch):
    def write_pdf(document, attachments, **options):
        is_adas = document.member.name == "Ada Moser"
        return pdf.write_pdf(document, attachments, **options) if is_adas else b"%PDF"

    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", write_pdf)


def verify(folder, document):
    """Return what `verify` finds about a document's readings."""
    path = find_pdf(folder, document)
    return json.loads(run("verify", path, "--root", document.check_code, "--json"))["readings"]


def verify_all(folder, *periods):
    office = Office.open(folder)
    with office.ledger() as store:
        for bill in (bill for period in periods for bill in read_bills(office, period)):
            for document in bill.documents:
                verify_document(store, bill, document)


def test_an_invoice_equals_its_preview_and_proves_its_claim(consortium):
    folder = consortium.office
    assert plan_day_billing(consortium.open())  # So the preview has to project the days.
    planned = ClosePeriod(PERIOD).plan(consortium.open(), CLOSING_DAY).preview
    run("community", "close", folder, PERIOD)
    issued = [item.document for item in issued_documents(consortium.open())]
    assert hash_documents(issued) == hash_documents([d for b in planned for d in b.documents])
    assert {document.readings for document in issued} == {MIXED}
    path = find_pdf(folder, issued[0])
    assert WITNESS in "".join(page.extract_text() for page in PdfReader(path).pages)
    assert verify(folder, issued[0]) == {
        "confirmed_days": 1,
        "released_days": 1,
        "unconfirmed_days": 0,
        "witnesses": [WITNESS],
        "releasers": [THIRD],
    }
    attachments = read_attachments(path)
    assert broken_rules(attachments[pdf.XML_NAME]) == []
    path.unlink()
    run("community", "close", folder, PERIOD)
    assert read_attachments(path) == attachments
    for data, reason in list_forgeries(path):
        (forged := folder.parent / "forged.pdf").write_bytes(data)
        outcome = call("verify", forged, "--root", issued[0].check_code)
        assert (outcome.code, "claims more" in outcome.err) == (1, reason == "other-readings")


@pytest.mark.parametrize(
    ("accept", "claim", "december"),
    [
        ("confirm", MIXED, ReadingsClaim(2, 0, 0, (WITNESS,))),
        ("release", ReadingsClaim(0, 2), ReadingsClaim(1, 1, 0, (WITNESS,))),
        (None, ReadingsClaim(0, 1, 1), ReadingsClaim(1, 0, 1, (WITNESS,))),
    ],
)
def test_a_correction_counts_with_those_who_accepted_it(consortium, accept, claim, december):
    folder = consortium.office
    run("community", "close", folder, PERIOD)
    run("community", "cancel", folder, "2026-0001")
    if accept is None:
        consortium.adopt("--no-witness")
    consortium.report(29, sun=1.0)
    if accept:
        getattr(consortium, accept)(29)
    run("community", "close", folder, PERIOD)
    original, cancellation, replacement = list_documents(folder, "m1")
    assert (cancellation.readings, replacement.readings) == (msgspec.UNSET, claim)
    assert replacement.total_cents != original.total_cents
    # Both carry the original's proofs, which know nothing of the correction.
    assert verify(folder, cancellation) == verify(folder, replacement) == verify(folder, original)
    close_december(folder)
    assert list_documents(folder, "m3")[-1].readings == december
    verify_all(folder, PERIOD, "2026-12")


def test_a_longer_period_proves_the_days_of_its_source_bills(consortium):
    folder, key = consortium.office, unlock(consortium.office / KEY)
    office = consortium.open()
    office.write(plan_day_billing(office), key)
    path = folder / SETTINGS
    path.write_text(path.read_text("utf-8").replace('"month"', '"quarter"', 1), "utf-8")
    close(consortium.open(), "2026-q4", key, trading_invoices.JANUARY)
    [invoice] = list_documents(folder, "m1")
    assert invoice.readings == ReadingsClaim(2, 1, 0, (WITNESS,))
    assert "1.source-bill.json" in read_attachments(find_pdf(folder, invoice))
    assert verify(folder, invoice)["confirmed_days"] == 2


def test_a_lost_invoice_is_drafted_again_with_its_claim_and_proof(consortium):
    folder = consortium.office
    backup = back_up(folder)
    run("community", "close", folder, PERIOD)
    [invoice] = list_documents(folder, "m1")
    restored = restore(backup, folder)
    do(restored, RecoverDocuments())
    [recovered] = list_documents(restored, "m1")
    assert replace(recovered, check_code="") == replace(invoice, check_code="")
    assert verify(restored, recovered)["released_days"] == 1


def test_a_lost_invoice_of_an_earlier_version_keeps_its_hash(consortium):
    draft = preview(consortium.open(), PERIOD, CLOSING_DAY)[0].documents[0]
    original = replace(draft, readings=msgspec.UNSET)
    form = msgspec.json.encode(original)
    assert b'"readings"' not in form
    entry = IssuedDocument(sha256(form), total_nano(original))
    assert Sources([]).prove(entry, draft, []) == original


def test_one_computer_claims_and_attaches_nothing_more(tmp_path):
    office = new_office(tmp_path)
    month(office)
    path = close(office, PERIOD, unlock(office.folder / KEY), TODAY)[0]
    [invoice] = list_documents(office.folder, "m1")
    assert invoice.readings == ReadingsClaim(unconfirmed_days=30)
    assert invoice.readings.describe().translate("de") in pdf.page_of(invoice)["notes"]
    assert PROVENANCE not in read_attachments(path)
    assert verify(office.folder, invoice)["unconfirmed_days"] == 30


def test_a_market_that_bills_devices_says_so(tmp_path):
    folder = trading_invoices.start(tmp_path, "auction", "--readings", "devices")
    trading_invoices.trade(folder, 30, 12)
    trading_invoices.report(folder, 29)
    trading_invoices.catch_up(folder, 32, 2)
    bills = preview(Office.open(folder), PERIOD, CLOSING_DAY)
    assert {document.readings.has_devices for bill in bills for document in bill.documents} == {
        True
    }
