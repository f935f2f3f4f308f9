"""Each number in a PDF's attachments is checked, or the verdict says nothing about it.

`gridpact verify` and the checker page get the same files, and must agree on each.
"""

import io
import json
import re
from base64 import b64encode
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from decimal import Decimal
from multiprocessing import get_context
from pathlib import Path
from typing import NamedTuple

import msgspec
import pytest
from pypdf import PdfReader
from tests.released.recordings import list_offices, unpack_recording
from tests.support import community_folder, corrected_invoices, trading_invoices
from tests.support.clock import clock_at
from tests.support.document_forgeries import PROOF, XML, page_with
from tests.support.issued_documents import issue_by_contracts, issue_by_sharing
from tests.support.tariff_settings import close_period
from tests.support.trading_community import run
from tests.unit.apps.cli.small_run import call

from gridpact.apps.web.checker import checker_page
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.office import Office
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.proofs import read_proof

XML_NUMBER = re.compile(r"<\w+:(\w+(?:Amount|Quantity|Percent))\b[^>]*>([^<]+)")
JSON_NUMBER = re.compile(r'(?:"(\w+)":|(?<=[\[,]))(-?\d+)(?=[,}\]])')
SUBMIT = """async ([content, code]) => {
  const [file, result] = ["file", "result"].map((id) => document.getElementById(id));
  const chosen = new DataTransfer();
  chosen.items.add(new File([Uint8Array.from(atob(content), (c) => c.charCodeAt(0))], "x.pdf"));
  file.files = chosen.files;
  document.getElementById("code").value = code;
  await new Promise((resolve) => {
    new MutationObserver(resolve).observe(result, { childList: true });
    file.form.requestSubmit();
  });
  const tone = result.querySelector(".verdict").classList[1];
  return [tone, result.querySelector(".open") !== null, result.textContent];
}"""


class Verdict(NamedTuple):
    tone: str
    """`proved`, `partly` or `refused`: how much of the document its proof shows."""
    output: str
    page_text: str


@pytest.fixture(scope="module")
def check(browser, tmp_path_factory):
    """Return a function that gives a PDF's attachments to both checkers."""
    folder = tmp_path_factory.mktemp("checker")
    (folder / "check.html").write_text(checker_page(), "utf-8")
    page = browser.new_page(locale="en-GB")
    page.goto((folder / "check.html").as_uri())

    def check_files(files, pdf=b""):
        pdf = pdf or page_with(files)
        code = record_hash(read_record(read_proof(files[PROOF]).record)).hex()
        (folder / "x.pdf").write_bytes(pdf)
        done = call("verify", folder / "x.pdf", "--root", code, "--json")
        result, has_open_part, text = page.evaluate(SUBMIT, [b64encode(pdf).decode(), code])
        expected = {"unconfirmed": (0, "not confirmed"), "rejected": (1, "rejected")}[result]
        assert (done.code, done.json["result"]) == expected, (text, done)
        if done.code:
            return Verdict("refused", "", text)
        assert not (has_open_part and done.json["complete"])
        tone = "proved" if done.json["complete"] else "partly"
        assert has_open_part or tone == "proved" or done.json["recipient"]["status"] != "confirmed"
        return Verdict(tone, done.json["text"], text)

    yield check_files
    page.close()


def read_files(pdf):
    return {name: data for name, (data,) in PdfReader(io.BytesIO(pdf)).attachments.items()}


def drop_stored_form(files):
    return {name: data for name, data in files.items() if name != STORED_FORM}


def issue_by_trading(parent):
    """Bill certificates, allowances and a fine with VAT, and then a correction of them."""
    options = "--certificates", "granular", "--carbon", 200
    folder = trading_invoices.start(parent, "auction", *options)
    terms = "--set", "per_day=2.5", "--set", "trading_days=1", "--set", "fine=100"
    run("community", "allowances", folder, *terms)
    trading_invoices.offer_premium(folder)
    run("community", "instruct", folder, "Sun GmbH", "--set", "sell_allowances_above=40")
    run("community", "instruct", folder, "Ben Kern", "--set", "buy_allowances_below=60")
    for number in (29, 30):
        trading_invoices.trade(folder, number + 1)
        trading_invoices.report(folder, number)
    trading_invoices.trade(folder, 33, 2)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    path = trading_invoices.write_day(parent, 29)
    path.write_text(path.read_text("utf-8").replace("00:00;1,000", "00:00;0,000", 1), "utf-8")
    run("community", "import", folder, path)
    trading_invoices.catch_up(folder, 35, 1)
    trading_invoices.close_december(folder)
    return folder


def issue(mode: str, parent: Path):
    """Return a community's documents, each with the attachments of its PDF."""
    if mode == "trading":
        folder = issue_by_trading(parent)
    elif mode == "correction":
        office = corrected_invoices.invoice_two_months(parent)
        close_period(corrected_invoices.correct_price_and_refund(office), "2026-12")
        folder = office.folder
    else:
        with clock_at(community_folder.TODAY):
            folder = (issue_by_sharing if mode == "sharing" else issue_by_contracts)(parent).office
    documents = [row.document for row in issued_documents(Office.open(folder))]
    paths = (trading_invoices.find_pdf(folder, document) for document in documents)
    return [
        (item, read_files(pdf.read_bytes())) for item, pdf in zip(documents, paths, strict=True)
    ]


@pytest.fixture(scope="module", params=["sharing", "correction", "contracts", "trading"])
def documents(request, tmp_path_factory):
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:  # The browser has this event loop.
        return pool.submit(issue, request.param, tmp_path_factory.mktemp("office")).result()


def raise_numbers(files, name, pattern):
    """Yield the field and the attachments for each number of one attachment, raised by one."""
    text = files.get(name, b"").decode()
    for match in pattern.finditer(text):
        changed = f"{text[: match.start(2)]}{Decimal(match[2]) + 1}{text[match.end(2) :]}"
        yield match[1], files | {name: changed.encode()}


def test_each_number_of_the_e_invoice_is_checked(documents, check):
    for document, files in documents:
        honest = check(files)
        assert honest.tone == "proved", document.number
        for field, changed in raise_numbers(files, XML, XML_NUMBER):
            verdict = check(changed)
            if verdict.tone != "refused":
                # The price of a few Wh can change without changing their amount by a cent.
                assert (field, verdict) == ("ChargeAmount", honest), document.number
                assert any(abs(line.quantity_milli) <= 20 for line in document.lines)


@pytest.mark.parametrize("documents", ["sharing"], indirect=True)
def test_each_number_of_the_stored_form_is_checked_or_not_in_the_verdict(documents, check):
    rejected, ignored = set(), set()
    for document, files in documents:
        # The other days of the chart would only repeat the first.
        short = msgspec.json.encode(replace(document, days=document.days[:1]))
        honest = check(files)
        for field, changed in raise_numbers(files | {STORED_FORM: short}, STORED_FORM, JSON_NUMBER):
            verdict = check(changed)
            assert verdict.tone == "refused" or verdict == honest, field
            (ignored if verdict == honest else rejected).add(field)
    lines = {"quantity_milli", "price_micro", "net_cents", "rate_permille"}
    settled = {"paid_cents", "sent_cents", "account_cents"}
    assert lines | settled <= rejected - ignored


def test_a_forged_row_that_adds_up_is_proved_only_if_the_ledger_lacks_its_kind(documents, check):
    for document, files in documents:
        for position, line in enumerate(document.lines):
            if 0 < position < len(document.lines) - 2:  # A correction has a line for each day.
                continue
            free = replace(line, quantity_milli=1000, price_micro=0, net_cents=0)
            dear = replace(free, price_micro=10**6, net_cents=100)
            for added, is_provable in ((free, line.unit in ("kWh", "kg")), (dear, True)):
                xml = write_xml(replace(document, lines=(*document.lines, added)))
                verdict = check(drop_stored_form(files) | {XML: xml})
                if line.is_on_ledger and is_provable:
                    assert verdict.tone != "proved", (document.number, added)


@pytest.mark.parametrize("documents", ["sharing"], indirect=True)
def test_an_invented_debt_is_rejected_or_not_confirmed(documents, check):
    document, files = documents[0]
    files = files | {XML: write_xml(replace(document, account_cents=-90_000))}
    assert check(files).tone == "refused"
    assert check(drop_stored_form(files)).output.startswith("not confirmed")


@pytest.mark.parametrize("documents", ["sharing"], indirect=True)
def test_json_names_what_the_text_leaves_unchecked(documents, tmp_path):
    document, files = documents[0]
    # An amount that is brought forward also raises the amount due above the total.
    xml = write_xml(replace(document, account_cents=-1000))
    (tmp_path / "x.pdf").write_bytes(page_with(drop_stored_form(files) | {XML: xml}))
    words = "verify", tmp_path / "x.pdf", "--root", document.check_code
    facts = call(*words, "--json").json
    assert {"fees", "vat_rates", "due", "ledger", "page"} <= set(facts["unchecked"])
    assert facts["text"] == call(*words).out.rstrip()


@pytest.mark.parametrize("documents", ["sharing"], indirect=True)
def test_json_says_that_a_pretended_replacement_is_incomplete(documents, tmp_path):
    document, files = documents[0]
    files = drop_stored_form(files)
    more = replace(document.lines[0], quantity_milli=10**6, price_micro=0, net_cents=0)
    forged = replace(document, lines=(*document.lines, more), replaces="2026-0099")
    for xml, is_complete in ((files[XML], True), (write_xml(forged), False)):
        (tmp_path / "x.pdf").write_bytes(page_with(files | {XML: xml}))
        done = call("verify", tmp_path / "x.pdf", "--root", document.check_code, "--json")
        assert json.loads(done.out)["complete"] == is_complete


@pytest.mark.parametrize("documents", ["sharing"], indirect=True)
def test_empty_rows_do_not_widen_the_tolerance_for_rounding(documents, check):
    document, files = documents[0]
    files = drop_stored_form(files)
    cent = replace(document.lines[0], quantity_milli=0, net_cents=1)
    empty = replace(cent, net_cents=0)
    forged = replace(document, lines=(*document.lines, *[cent, empty] * 20))
    assert check(files | {XML: write_xml(forged)}).tone == "refused"


@pytest.mark.parametrize("documents", ["sharing"], indirect=True)
def test_an_added_contract_does_not_replace_the_check_of_an_invoice(documents, check):
    _, files = documents[0]
    assert check(files | {"1.contract.json": b"{}"}) == check(files)


def test_documents_of_every_release_are_accepted(check):
    offices = map(unpack_recording, list_offices())
    paths = sorted(path for office in offices for path in office.glob("sonnfeld/documents/*/*.pdf"))
    assert paths
    for path in (path for path in paths if path.read_bytes() != b"%PDF"):  # Some are placeholders.
        files = read_files(path.read_bytes())
        verdict = check(files, path.read_bytes())
        is_replacement = b"InvoiceReferencedDocument" in files[XML]
        assert verdict.tone == "proved" or (is_replacement and verdict.tone == "partly"), path
