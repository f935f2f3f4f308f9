"""The office's checker page in a real browser, which confirms only the files that it issued."""

import io
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from dataclasses import replace
from multiprocessing import get_context

import msgspec
import pytest
from pypdf import PdfWriter
from tests.support import community_folder
from tests.support.clock import clock_at
from tests.support.document_forgeries import XML, page_with
from tests.support.issued_documents import ACCOUNT, OTHER_ACCOUNT, found_with_a_day, list_issued
from tests.support.sepa_office import configure
from tests.support.served_site import serving
from tests.support.trading_community import call, run
from tests.support.witnessed_invoices import read_attachments

from gridpact.apps.sites.folder import open_site
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.office import LEDGER

PERIOD = "2026-10"


@clock_at(community_folder.TODAY)
def bill_a_day(parent):
    """Return an office with partners, and its documents and PDFs; the second is cancelled."""
    consortium = found_with_a_day(parent)
    configure(consortium.open(), minimum_amount=0)  # The invoice then names the account.
    run("community", "close", consortium.office, PERIOD)
    run("community", "cancel", consortium.office, list_issued(consortium)[1][0].number)
    return consortium.office, list_issued(consortium)


@pytest.fixture(scope="module")
def villages(tmp_path_factory):
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:  # The browser has this event loop.
        return list(pool.map(bill_a_day, map(tmp_path_factory.mktemp, ("own", "other"))))


@pytest.fixture(scope="module")
def page(browser, villages):
    site = open_site(villages[0][0])
    with closing(site.accounts), serving(site) as server, browser.new_context() as context:
        page = context.new_page()
        page.goto(f"{server.address}/check")
        yield page


def read_result(page):
    result = page.locator("#result:not([hidden])")
    tone = result.locator(".verdict").get_attribute("class").removeprefix("verdict ")
    return tone, result.get_attribute("data-reason")


def check(page, data):
    page.set_input_files("#file", {"name": "x.pdf", "mimeType": "", "buffer": data})
    return read_result(page)


def raise_fee(document):
    *others, fee = document.lines
    dearer = replace(fee, price_micro=101_500_000, net_cents=10_150)
    return replace(document, lines=(*others, dearer))


def test_an_issued_invoice_is_confirmed_until_it_is_cancelled(page, villages):
    (document, invoice), (_, cancelled), *_ = villages[0][1]
    assert check(page, invoice.read_bytes()) == ("confirmed", "")
    assert f"{document.total_cents / 100:.2f}" in page.inner_text(".verdict")
    assert check(page, cancelled.read_bytes()) == ("unconfirmed", "cancelled")


def test_a_file_that_agrees_with_itself_is_not_confirmed_unless_it_was_issued(page, villages):
    (document, invoice), (_, foreign) = (documents[0] for _, documents in villages)
    dearer = raise_fee(document)
    changes = {XML: write_xml(dearer), STORED_FORM: msgspec.json.encode(dearer)}
    writer, reprinted = PdfWriter(clone_from=invoice), io.BytesIO()
    writer.pages[0].replace_contents(None)
    writer.write(reprinted)
    forged = page_with(read_attachments(invoice) | changes)
    for data in (forged, foreign.read_bytes(), reprinted.getvalue()):
        assert check(page, data) == ("unconfirmed", "not-issued")


def test_attachments_that_contradict_each_other_are_rejected(page, villages, tmp_path):
    document, invoice = villages[0][1][0]
    files, path = read_attachments(invoice), tmp_path / "changed.pdf"
    xml = files[XML].decode()
    account = f"<ram:IBANID>{ACCOUNT}</ram:IBANID>"
    replacements = [
        (document.buyer.name, "Eve Other"),
        (document.seller.name, "Other Energy"),
        (document.seller.street, "Other Street 1"),
        (f"{document.due:%Y%m%d}", "20300101"),
        (ACCOUNT, OTHER_ACCOUNT),
        (account, account + account.replace(ACCOUNT, OTHER_ACCOUNT)),
    ]
    forgeries = [xml.replace(old, new).encode() for old, new in replacements]
    for changed in (write_xml(raise_fee(document)), *forgeries):
        path.write_bytes(page_with(files | {XML: changed}))
        assert check(page, path.read_bytes())[0] == "rejected"
        done = call("verify", path, "--root", document.check_code, "--json")
        assert (done.code, done.json["result"]) == (1, "rejected")


def test_a_saved_proof_is_confirmed_only_from_the_offices_own_ledger(page, villages, tmp_path):
    expected = ("confirmed", ""), ("unconfirmed", "not-issued")
    for (office, _), result in zip(villages, expected, strict=True):
        path = tmp_path / f"{result[0]}.proof"
        run("ledger", "prove", office / LEDGER, "--state", f"bill/m1/{PERIOD}", "-o", path)
        assert check(page, path.read_bytes()) == result


def test_other_json_is_no_proof(page):
    assert check(page, b'{"name": "Ada"}') == ("unconfirmed", "no-pdf")


def test_a_code_is_read_without_its_label_and_must_fit(page, villages):
    (document, invoice), (foreign, _) = (documents[0] for _, documents in villages)
    check(page, invoice.read_bytes())
    for label, code, tone in (
        ("Check code ", document.check_code, "confirmed"),
        ("Prüfcode:\n", foreign.check_code, "rejected"),
    ):
        page.fill("#code", label + code)
        page.click("button")
        assert (page.input_value("#code"), read_result(page)[0]) == (code, tone)
    page.fill("#code", "")
