"""A partner's checker page in a real browser, compared with `gridpact verify --validators`."""

import io
import json
import re
import shutil
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import replace
from datetime import date
from multiprocessing import get_context
from typing import NamedTuple
from urllib.parse import parse_qs, urlsplit

import msgspec
import pytest
from pypdf import PdfReader
from tests.support import community_folder, seller_invoices
from tests.support.clock import clock_at
from tests.support.contract_market import sign_contract
from tests.support.document_forgeries import XML, page_with
from tests.support.issued_documents import (
    ACCOUNT,
    OTHER_ACCOUNT,
    found_with_a_day,
    issue_by_contracts,
    issue_by_sharing,
    list_issued,
)
from tests.support.partner_check import PERIOD, print_invoices
from tests.support.served_site import serving
from tests.support.sharing_consortium import found_sharing
from tests.support.tariff_settings import edit_settings
from tests.support.trading_community import call, run
from tests.support.witnessed_office import Witnessed

from gridpact.apps.sites.folder import open_site
from gridpact.community.billing.recipients import RECIPIENT
from gridpact.community.invoicing import Document
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.invoicing.references import make_reference
from gridpact.community.settings import CONTRACTS
from gridpact.node.membership.community_accounts import COMMUNITY_ACCOUNTS

INVOICE, SET_OFF, CREDIT_NOTE, CANCELLATION, REPLACEMENT = (f"2026-000{n}" for n in range(1, 6))
DIRECT, THROUGH_ORGANISER = "2026-m1-0001", "2026-m5-0001"
PAY = "Pay this amount"
EXIT_CODES = {"confirmed": 0, "rejected": 1, "unconfirmed": 2}
"""The exit code of `verify` for each result of the page."""


class Result(NamedTuple):
    """The page's box, and the kinds of value that it names as unconfirmed below."""

    tone: str
    reason: str
    text: str
    unconfirmed: set[str]


class Checker:
    """The page of a partner, which must agree with `verify` on each file."""

    def __init__(self, page, partner):
        self.page = page
        self.partner = partner

    def show(self, data):
        self.page.set_input_files("#file", {"name": "x.pdf", "mimeType": "", "buffer": data})
        result = self.page.locator("#result:not([hidden])")
        box = result.locator(".verdict")
        tone = box.get_attribute("class").removeprefix("verdict ")
        notes = result.locator(".aside").evaluate_all("notes => notes.map(n => n.classList[1])")
        return Result(tone, result.get_attribute("data-reason"), box.inner_text(), set(notes))

    def check(self, data):
        result = self.show(data)
        path = self.partner.parent / "checked.pdf"
        path.write_bytes(data)
        done = call("verify", path, "--validators", self.partner, "--json")
        assert EXIT_CODES[result.tone] == done.code, (result, done.out, done.err)
        if done.code == 0 and PAY in result.text:
            confirmed = json.loads(done.out)["confirmed"]
            assert "due" in confirmed
            assert ("account" in confirmed) == ("account" not in result.unconfirmed)
        return result


@contextmanager
def open_checker(browser, partner):
    site = open_site(partner)
    with (
        closing(site.accounts),
        serving(site) as server,
        browser.new_context(locale="en-GB") as context,
    ):
        page = context.new_page()
        page.goto(server.address)
        page.click("main a[href='/check']")
        page.select_option("#language", "en")
        yield Checker(page, partner)


def read_pdfs(office):
    return {path.stem: path.read_bytes() for path in office.glob(f"documents/{PERIOD}/*.pdf")}


def read_files(pdf):
    return {name: data for name, (data,) in PdfReader(io.BytesIO(pdf)).attachments.items()}


@clock_at(community_folder.TODAY)  # It decides the year in the numbers.
def issue_documents(parent):
    """Bill November without a witness; return three partners' folders, and all PDFs by number.

    The community `sharing` has fees, VAT and set-offs. In its copy `corrected`, Ada's invoice has
    since been cancelled and replaced. In `contracts`, members sell in their own names.
    """
    for name in ("sharing", "contracts"):
        (parent / name).mkdir()
    sharing = found_sharing(parent / "sharing", witness="")
    office = edit_settings(sharing.open(), fee_per_month=2, netting="true", vat='"standard"')
    community_folder.month(office)
    contracts = found_sharing(
        parent / "contracts", CONTRACTS, table=seller_invoices.TABLE, witness=""
    )
    office, days = contracts.open(), seller_invoices.LAST_DAYS
    sign_contract(office, "Ben", 25, 9, **days)
    sign_contract(office, "Cyd", 12.5, 15, seller="Sol", through_organiser=True, **days)
    seller_invoices.import_all(office)
    for consortium in (sharing, contracts):
        run("community", "close", consortium.office, PERIOD)
        (consortium.third / COMMUNITY_ACCOUNTS).write_text(ACCOUNT)
    copy = shutil.copytree(parent / "sharing", parent / "corrected", symlinks=True)
    corrected = Witnessed(copy)
    run("community", "cancel", corrected.office, INVOICE)
    run("community", "close", corrected.office, PERIOD)
    partners = {
        "sharing": sharing.third,
        "corrected": corrected.third,
        "contracts": contracts.third,
    }
    return partners, read_pdfs(contracts.office) | read_pdfs(corrected.office)


def run_elsewhere(function, *arguments):
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:  # The browser has this event loop.
        return pool.submit(function, *arguments).result()


@pytest.fixture(scope="module")
def issued(tmp_path_factory):
    return run_elsewhere(issue_documents, tmp_path_factory.mktemp("partners"))


def reprint(pdf, change):
    """Yield a changed document with its old `document.json`, with a matching one, and with none."""
    files = read_files(pdf)
    document = change(msgspec.json.decode(files.pop(STORED_FORM), type=Document))
    files[XML] = write_xml(document)
    yield page_with(read_files(pdf) | files)
    yield page_with(files | {STORED_FORM: msgspec.json.encode(document)})
    yield page_with(files)


def raise_fee(document):
    *others, fee = document.lines
    return replace(
        document, lines=(*others, replace(fee, price_micro=902 * 10**6, net_cents=90_200))
    )


def invent_debt(document):
    return replace(document, account_cents=-50_000)


def renumber(document):
    return replace(document, number="2026-0099", reference=make_reference("2026-0099"))


def redirect(document):
    return replace(document, seller=replace(document.seller, iban=OTHER_ACCOUNT))


def test_a_visitor_tells_a_true_invoice_from_forged_ones(browser, tmp_path):
    partner, honest, from_backup = run_elsewhere(print_invoices, tmp_path)
    files = read_files(honest)
    renamed = files | {XML: files[XML].replace(b"Ada Moser", b"Eva Moser")}
    stripped = {name: data for name, data in files.items() if name != RECIPIENT}
    with open_checker(browser, partner) as checker:
        page, requests = checker.page, []
        page.on("request", lambda request: requests.append((request.url, request.post_data)))
        result = checker.check(honest)
        assert result.tone == "confirmed"
        assert "kWh" not in result.text  # A witness has confirmed the readings.
        assert "Ada Moser" in page.text_content(".recipient")
        ((url, body),) = requests
        fields = {"ledger", "height", "block_hash", "time_s", "last_day", "bill", "last_line"}
        fields |= {"total_nano", "currency", "number", "due", "document_hash", "account"}
        assert (body, set(parse_qs(urlsplit(url).query))) == (None, fields)
        _, credit_note = max(read_pdfs(partner.parents[1] / "c").items())
        result = checker.check(credit_note)
        assert ("You receive" in result.text, PAY in result.text) == (True, False)
        assert checker.check(from_backup)[:2] == ("rejected", "other-block")
        assert checker.check(page_with(renamed))[:2] == ("rejected", "other-recipient")
        assert checker.check(page_with(stripped))[:2] == ("unconfirmed", "no-recipient")
        assert checker.check(b"\xff\xd8\xff\xe0 a photo")[:2] == ("unconfirmed", "no-pdf")
        page.context.set_offline(True)
        assert checker.show(honest)[:2] == ("unconfirmed", "no-answer")


def test_only_an_invoice_whose_total_is_due_says_pay(browser, issued):
    partners, pdfs = issued
    with open_checker(browser, partners["sharing"]) as checker:
        invoice, set_off, credit_note = (
            checker.check(pdfs[number]) for number in (INVOICE, SET_OFF, CREDIT_NOTE)
        )
        # The partner has never seen these, as if a restored backup of the office had printed them.
        for number in (CANCELLATION, REPLACEMENT):
            assert checker.check(pdfs[number])[:2] == ("unconfirmed", "not-yet")
    # 240 kWh at 12 ct and a fee of 2, with 20 % VAT.
    for value in (PAY, "36.96", ACCOUNT, make_reference(INVOICE), "240kWh", "Ada Moser"):
        assert re.sub(r"\s", "", value) in re.sub(r"\s", "", invoice.text)
    assert (invoice.tone, invoice.unconfirmed) == ("confirmed", set())
    for result in (set_off, credit_note):
        assert (result.tone, result.unconfirmed) == ("confirmed", {"set-off"})
        assert (PAY in result.text, ACCOUNT[:4] in result.text) == (False, False)
    with open_checker(browser, partners["corrected"]) as checker:
        cancelled, cancellation, replacement = (
            checker.check(pdfs[number]) for number in (INVOICE, CANCELLATION, REPLACEMENT)
        )
    assert (cancelled[:2], PAY in cancelled.text) == (("unconfirmed", "cancelled"), False)
    assert (cancellation.tone, PAY in cancellation.text) == ("confirmed", False)
    assert (replacement.tone, PAY in replacement.text) == ("confirmed", True)


@clock_at(community_folder.TODAY)
def list_documents(issue, parent):
    consortium = issue(parent)
    return consortium.third, list_issued(consortium)


@pytest.mark.parametrize("issue", [issue_by_sharing, issue_by_contracts])
def test_honest_documents_are_confirmed_unless_they_are_cancelled(browser, tmp_path, issue):
    partner, documents = run_elsewhere(list_documents, issue, tmp_path)
    cancelled = {document.cancels for document, _ in documents}
    with open_checker(browser, partner) as checker:
        for document, pdf in documents:
            result = checker.check(pdf.read_bytes())
            is_cancelled = document.number in cancelled
            assert result.reason == ("cancelled" if is_cancelled else ""), document.number
            is_own_invoice = document.kind == "invoice" and not document.organiser
            is_due = document.due_cents == document.total_cents and not document.carried_forward
            assert (PAY in result.text) == (is_own_invoice and is_due and not is_cancelled)


def erase_invoiced_member(parent):
    """Return a partner's folder, and the invoice of a member whom the office has since erased."""
    with clock_at(community_folder.TODAY):
        consortium = found_with_a_day(parent)
        run("community", "close", consortium.office, "2026-10")
    document, pdf = list_issued(consortium)[0]
    data = pdf.read_bytes()
    with clock_at(date(2027, 6, 1)):
        run(
            "community",
            "bank",
            "write-off",
            consortium.office,
            document.number,
            "--accept",
            "large_write_off",
        )
        run("community", "forget", consortium.office, "Ada Moser", "--accept", "erasure_final")
    return consortium.third, data


def test_an_erased_member_is_not_told_to_try_again(browser, tmp_path):
    partner, pdf = run_elsewhere(erase_invoiced_member, tmp_path)
    with open_checker(browser, partner) as checker:
        assert checker.check(pdf)[:2] == ("unconfirmed", "erased")


def test_no_reprint_of_an_invoice_is_confirmed(browser, issued):
    partners, pdfs = issued
    unlisted = ["contradiction", "other-content", "no-attachment"]
    with open_checker(browser, partners["sharing"]) as checker:
        for change, reasons in (
            (raise_fee, ["contradiction", "never-issued", "never-issued"]),
            (invent_debt, unlisted),
            (renumber, unlisted),
            (redirect, unlisted),
            (lambda document: document, ["", "", "no-attachment"]),
        ):
            assert [checker.check(pdf).reason for pdf in reprint(pdfs[INVOICE], change)] == reasons


def test_the_account_is_in_the_box_only_if_the_partner_states_it(browser, issued, tmp_path):
    partners, pdfs = issued
    folders = partners["sharing"].parents[1]
    copy = shutil.copytree(folders, tmp_path / "copy", symlinks=True)
    partner = copy / partners["sharing"].relative_to(folders)
    with open_checker(browser, partner) as checker:
        (partner / COMMUNITY_ACCOUNTS).write_text(OTHER_ACCOUNT)
        assert checker.check(pdfs[INVOICE])[:2] == ("unconfirmed", "other-account")
        (partner / COMMUNITY_ACCOUNTS).unlink()
        result = checker.check(pdfs[INVOICE])
    assert (result.tone, result.unconfirmed) == ("confirmed", {"account"})
    assert (PAY in result.text, ACCOUNT[:4] in result.text) == (True, False)


def change_one_value(files):
    """Yield a name and the attachments for each change of one value that a payment depends on."""
    xml = files[XML].decode()
    elements = (
        "ID|IssuerAssignedID|TypeCode|PaymentReference|IBANID|InvoiceCurrencyCode|Name|"
        r"RateApplicablePercent|BilledQuantity|DateTimeString|\w+Amount"
    )
    for match in re.finditer(rf"<\w+:({elements})\b[^>]*>([^<]+)", xml):
        name, value = match.groups()
        # Changing the last digit keeps most values well-formed.
        changed = value[:-1] + ("2" if value[-1] == "1" else "1")
        changed = {"InvoiceCurrencyCode": "CHF", "IBANID": OTHER_ACCOUNT}.get(name, changed)
        forged = xml[: match.start(2)] + changed + xml[match.end(2) :]
        yield (name, value), files | {XML: forged.encode()}
    stored = files.get(STORED_FORM, b"")
    for match in re.finditer(rb'"(number|reference|iban|\w+_cents|rate_permille)":"?\w', stored):
        forged = stored[: match.end()] + b"1" + stored[match.end() :]
        yield match[0], files | {STORED_FORM: forged}


@pytest.mark.parametrize(
    ("community", "number"),
    [
        ("sharing", INVOICE),
        ("sharing", SET_OFF),
        ("sharing", CREDIT_NOTE),
        ("corrected", CANCELLATION),
        ("corrected", REPLACEMENT),
        ("contracts", DIRECT),
        ("contracts", THROUGH_ORGANISER),
    ],
)
def test_a_change_that_is_not_rejected_leaves_the_green_box(browser, issued, community, number):
    partners, pdfs = issued
    with open_checker(browser, partners[community]) as checker:
        honest = checker.check(pdfs[number])
        assert (honest.tone, "account" in honest.unconfirmed) == ("confirmed", False)
        assert ("number" in honest.unconfirmed) == (community == "contracts")
        tones = set()
        for change, files in change_one_value(read_files(pdfs[number])):
            result = checker.check(page_with(files))
            tones.add(result.tone)
            assert result.tone != "confirmed" or result.text == honest.text, change
    assert {"confirmed", "rejected"} <= tones
