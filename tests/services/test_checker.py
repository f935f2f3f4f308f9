"""The invoice checker page in a real browser, compared with `gridpact verify`."""

import dataclasses
import re
import zlib
from base64 import b64encode
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import product
from multiprocessing import get_context
from pathlib import Path
from random import Random
from threading import Thread

import pytest
from msgspec.structs import replace
from playwright.sync_api import Browser, Page
from pypdf import PdfReader
from tests.released.recordings import list_recordings, unpack_recording
from tests.support import corrected_invoices, seller_invoices, witnessed_invoices
from tests.support import trading_invoices as trading
from tests.support.archived_community import archive_november
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, SUN, SUNS, TODAY, join, month, new_office
from tests.support.document_forgeries import FORGERIES, Sent, page_with
from tests.support.folder_templates import copy_office
from tests.support.questions import AnsweringCommunity
from tests.support.rehearsal_dates import date_rehearsals_by_wall_clock
from tests.support.tariff_settings import close_period, edit_settings, new_swiss_office, time_table
from tests.unit.apps.cli.small_run import call
from tests.unit.community.settings.test_billing_calendar import make_office, run_close, set_billing

from gridpact.apps.web.checker import checker_page
from gridpact.apps.web.checker.page import _script
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.billing.issue_log import DOCUMENTS, issued_documents, read_bills
from gridpact.community.contracts.pdf import render_contract
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.shown_rows import list_shown_rows
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.views.corrections.pending import list_differences
from gridpact.core.model import LineKind
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.proofs import ProofFile, proof_bytes
from gridpact.node.signer.keyfile import unlock
from gridpact.node.verification.prover import prove_states
from gridpact.operations.view import read_ledger

PERIOD, SEED = "2026-11", 17


@dataclass
class Invoices:
    """A community's November invoices; number 4 cancels number 1, and number 5 replaces it."""

    home: Path
    code: str

    def file(self, number: int) -> Path:
        return self.home / DOCUMENTS / PERIOD / f"2026-{number:04}.pdf"

    def sent(self) -> Sent:
        """Return Ada's invoice in a form that forgeries can modify."""
        return Sent.document(self.file(1).read_bytes(), self.code)


@pytest.fixture(scope="module")
def issued(tmp_path_factory: pytest.TempPathFactory) -> Invoices:
    """Bill Ada at 12 ct/kWh, then correct it to 10 ct/kWh; the monthly fee is 1.50 EUR."""
    office = new_office(tmp_path_factory.mktemp("sonnfeld"))
    path = office.folder / SETTINGS
    path.write_text(re.sub(r"(?m)^fee_per_month = .*", "fee_per_month = 1.5", path.read_text()))
    office = Office.open(office.folder)
    month(office)
    key = unlock(office.folder / KEY)
    close(office, PERIOD, key, TODAY)
    cancel(office, "2026-0001", key, TODAY)
    columns = "Name;Zählpunkt;Richtung;Preis ct/kWh"
    join(office, f"{columns}\nAda Moser;{ADA};Verbrauch;10\n{SUNS[:-1]}\n")
    close(office, PERIOD, key, TODAY)
    return Invoices(office.folder, read_bills(office, PERIOD)[0].documents[0].check_code)


@pytest.fixture(scope="module")
def page(issued: Invoices, browser: Browser) -> Iterator[Page]:
    """Open the checker as a local file, at the screen size of a phone."""
    path = issued.home / "check.html"
    assert call("ledger", "checker", path).code == 0
    context = browser.new_context(locale="en-GB", viewport={"width": 390, "height": 844})
    page = context.new_page()
    page.goto(path.as_uri())
    yield page
    context.close()


@pytest.fixture(scope="module")
def pool() -> Iterator[ProcessPoolExecutor]:
    """A process that runs markets, because the browser occupies this one's event loop."""
    with ProcessPoolExecutor(1, get_context("spawn")) as executor:
        yield executor


def list_released_checkers() -> list[Path]:
    """Return each different page once, since several releases have the same one."""
    paths = map(unpack_recording, list_recordings("checker.html"))
    return list({path.read_bytes(): path for path in paths}.values())


def check_file(page: Page, data: bytes, code: str) -> tuple[str, str]:
    """Submit a file and a check code; return the rejection reason and the displayed text."""
    page.set_input_files("#file", {"name": "x.pdf", "mimeType": "", "buffer": data})
    page.fill("#code", code)
    page.click("button")
    result = page.locator("#result:not([hidden])")
    return result.get_attribute("data-reason") or "", result.text_content() or ""


def forgeries(issued: Invoices) -> Iterator[tuple[str, bytes, str]]:
    """Yield the name, file and check code of each forgery."""
    for name, forge in FORGERIES.items():
        sent = issued.sent()
        forge(sent, Random(SEED))
        yield name, sent.file(), sent.code
    sent = issued.sent()
    charge = {"kind": LineKind.GRID_IMPORT, "amount_nano": -(10**9)}
    sale = {"kind": LineKind.SALE, "amount_nano": 10**9}  # keeps the bill's total
    sent.rewrite(lambda lines: [*lines, replace(lines[0], **charge), replace(lines[0], **sale)])
    yield "a_charge_that_the_invoice_lacks", sent.file(), sent.code


def beginning(message: str) -> str:
    """Return the part of a rejection message that precedes any library error text."""
    return message.partition(": ")[0]


def test_forgeries_are_refused_for_the_reason_that_verify_names(
    issued: Invoices, page: Page, tmp_path: Path
) -> None:
    for name, data, code in forgeries(issued):
        path = tmp_path / name
        path.write_bytes(data)
        result = call("verify", path, "--root", code)
        reason, _ = check_file(page, data, code)
        assert (name, result.code > 0, reason != "") == (name, True, True)
        if not page.locator(".prompt").count():  # It asks for another code.
            message = page.locator("#result dd").text_content() or "nothing"
            assert f": {beginning(message)}" in result.err, name


def test_a_photo_is_not_called_a_forgery(issued: Invoices, page: Page) -> None:
    assert check_file(page, b"\x89PNG\r\n\x1a\n", issued.code)[0] == "no-pdf"
    assert page.locator(".verdict.unconfirmed").count() == 1


def write_objects(objects: list[bytes]) -> bytes:
    """Return a PDF whose tree of attachments is object 1, the first of the given ones."""
    objects = [*objects, b"<</Names<</EmbeddedFiles 1 0 R>>>>"]
    data, table = b"%PDF-1.7\n", b"xref\n1 %d\n" % len(objects)
    for number, content in enumerate(objects, 1):
        table += b"%010d 00000 n \n" % len(data)
        data += b"%d 0 obj %s endobj\n" % (number, content)
    trailer = b"trailer<</Root %d 0 R>>\nstartxref\n%d\n%%%%EOF" % (len(objects), len(data))
    return data + table + trailer


def test_the_reader_ends_on_objects_that_refer_to_each_other(issued: Invoices, page: Page) -> None:
    circle = [b"<</Kids[2 0 R]>>", b"<</Kids[1 0 R]>>"]
    billions_of_paths = [b"<</Kids[%s]>>" % (b"%d 0 R " % child * 9) for child in range(2, 30)]
    zeros = zlib.compress(bytes(2**25))
    stream = b"<</Filter/FlateDecode/Length %d>>stream\n%s\nendstream" % (len(zeros), zeros)
    names = b"(1.proof.json)<</EF<</F 2 0 R>>>>"
    for objects in (
        circle,
        [*billions_of_paths, b"<<>>"],
        [b"<</Names[%s]>>" % (names * 900), stream],
        [b"<</Names[%s]>>" % (names * 2000), b"<</Length 0>>stream\nendstream"],
    ):
        assert check_file(page, write_objects(objects), issued.code)[0] == "damaged"
    assert check_file(page, write_objects([b"<<>>"]), issued.code)[0] == "no-proof"


def test_invoices_in_sellers_names_are_proved_and_a_changed_gift_is_not(
    page: Page, tmp_path: Path
) -> None:
    office = seller_invoices.make_market(tmp_path)
    paths = {path.stem: path for path in close(office, PERIOD, unlock(office.folder / KEY), TODAY)}
    code = read_bills(office, PERIOD)[-1].documents[0].check_code
    assert len(paths) == 4
    for path in paths.values():
        assert check_file(page, path.read_bytes(), code)[0] == ""
    for old, new, expected in (
        (">8.000<", ">8.001<", "other-quantity"),
        ("-m1-", "-m5-", "forged"),
    ):
        gift = Sent.document(paths["2026-m1-0003"].read_bytes(), code)
        gift.xml = gift.xml.replace(old, new)
        assert check_file(page, gift.file(), code)[0] == expected
    contract = render_contract(office, list_contracts(office)[0], read_people(office.folder))
    reason, text = check_file(page, contract, code)
    assert (reason, "before you pay" in text) == ("supply-contract", False)
    assert "community" not in page.inner_text("body")


def test_the_page_checks_who_confirmed_the_readings(page, browser, pool, issued, tmp_path) -> None:
    path, code = pool.submit(witnessed_invoices.invoice_november, tmp_path).result()
    assert check_file(page, path.read_bytes(), code)[0] == ""
    confirmed, released = page.locator("#result .readings").all_text_contents()
    assert ("validator-2" in confirmed, "validator-3" in released) == (True, True)
    for data, reason in witnessed_invoices.list_forgeries(path):
        assert check_file(page, data, code)[0] == reason
    check_file(page, issued.file(1).read_bytes(), issued.code)
    assert "but the office" in page.text_content("#result .readings")
    with browser.new_context() as context:
        saved = context.new_page()
        for checker in list_released_checkers():
            saved.goto(checker.as_uri())
            assert check_file(saved, path.read_bytes(), code)[0] == ""


def correct_november(home: Path, mode: str) -> list[tuple[Path, str]]:
    """Correct an invoiced month's price, fee and VAT; return the later PDFs and their codes."""
    if mode == "trading":
        folder = trading.invoice_november(home)
        trading.trade(folder, 33, 1)
    else:
        office = seller_invoices.make_market(home) if mode == "contracts" else new_office(home)
        if mode == "sharing":
            month(office)
        close(office, PERIOD, unlock(office.folder / KEY), TODAY)
        folder = office.folder
    community, before = AnsweringCommunity(folder), issued_documents(Office.open(folder))
    status = "small_business" if mode == "trading" else "standard"
    prices = {"shared": 14} if mode == "sharing" else {}
    office = edit_settings(Office.open(folder), fee_per_month=2, vat=f'"{status}"', **prices)
    if mode == "contracts":
        join(office, seller_invoices.TABLE.replace("standard", "small_business"))
    elif mode == "sharing":
        table = f"Name;Zählpunkt;Richtung;bis\nAda Moser;{ADA};Verbrauch;30.11.2026\n"
        join(office, f"{table}Sun GmbH;{SUN};Erzeugung;30.11.2026\n")
    with clock_at(trading.JANUARY), date_rehearsals_by_wall_clock():
        facts = [item.fact for item in list_differences(Office.open(folder), PERIOD)]
        community.apply(CorrectPeriod(PERIOD, facts))
        community.apply(AddManualRow("m1", -120, "Refund", PERIOD), accept=["correction_pending"])
        community.apply(CancelDocument(before[-1].document.number))
        accept = ["market_estimates"] if mode == "trading" else []
        community.apply(ClosePeriod(PERIOD), accept=accept)
        community.apply(ClosePeriod("2026-12"), accept=accept)
    later = [row.document for row in issued_documents(Office.open(folder)) if row not in before]
    kinds = {line.adjustment.kind for item in later for line in item.lines if line.adjustment}
    assert kinds == {"fee", "vat", "manual"}
    return [(trading.find_pdf(folder, item), item.check_code) for item in later]


@pytest.mark.parametrize("mode", ["sharing", "trading", "contracts"])
def test_corrected_invoices_verify_with_released_checkers(mode, browser, pool, tmp_path) -> None:
    documents = pool.submit(correct_november, tmp_path, mode).result()
    with browser.new_context() as context:
        page = context.new_page()
        for checker in list_released_checkers():
            page.goto(checker.as_uri())
            for path, code in documents:
                assert (path.name, check_file(page, path.read_bytes(), code)[0]) == (path.name, "")
    for path, code in documents:
        assert call("verify", path, "--root", code).code == 0


@pytest.mark.parametrize(
    ("correct", "rows"),
    [
        (corrected_invoices.correct_price, [2]),
        (corrected_invoices.correct_readings, [1, 1]),
        (corrected_invoices.hand_over, [1, 2]),  # Ben also owes November's fee.
        (corrected_invoices.correct_price_and_refund, [3]),
    ],
)
def test_every_checker_proves_all_energy_of_a_short_correction(
    correct, rows, browser, tmp_path
) -> None:
    office = correct(copy_office(corrected_invoices.invoice_two_months, tmp_path))
    documents = [item for item in close_period(office, "2026-12") if item.layout]
    assert [sum(bool(row.label) for row in list_shown_rows(item)) for item in documents] == rows
    (present := tmp_path / "check.html").write_text(checker_page(), "utf-8")
    assert {"0.2.0/checker.html", "0.3.2/checker.html"} <= set(list_recordings("checker.html"))
    with browser.new_context(locale="en-GB") as context:
        page = context.new_page()
        for checker, document in product((*list_released_checkers(), present), documents):
            page.goto(checker.as_uri())
            data = trading.find_pdf(office.folder, document).read_bytes()
            assert check_file(page, data, document.check_code)[0] == ""
            parts = 1 + any(not document.is_correction(line) for line in document.lines)
            assert (page.locator(".yes").count(), page.locator(".open").count()) == (parts, 0)
        # The same page notices a correction that the ledger does not have.
        first, *others = sorted(
            document.lines, key=lambda line: not (line.is_energy and document.is_correction(line))
        )
        raised = dataclasses.replace(first, quantity_milli=50_000, net_cents=1000)
        forged = Sent.document(data, document.check_code)
        forged.xml = write_xml(dataclasses.replace(document, lines=(raised, *others))).decode()
        check_file(page, forged.file(), document.check_code)
        assert page.locator(".rejected, .open").count() > 0


def test_an_invoice_in_francs_with_prices_by_time_of_day_is_proved(
    page: Page, tmp_path: Path
) -> None:
    office = edit_settings(new_swiss_office(tmp_path), time_table())
    month(office)
    invoice = close_period(office, PERIOD)[0]
    path = office.folder / DOCUMENTS / PERIOD / f"{invoice.number}.pdf"
    reason, text = check_file(page, path.read_bytes(), invoice.check_code)
    assert (reason, "CHF/kWh" in text, "€" in text) == ("", True, False)
    assert "28.11" in text  # 120 kWh at 0.12 and at 0.08, a fee of 2, and 8.1 % VAT


def test_the_items_of_a_market_are_proved_and_cannot_be_changed(
    page: Page, pool: ProcessPoolExecutor, tmp_path: Path
) -> None:
    folder = pool.submit(trading.invoice_november, tmp_path).result()
    for member in ("m2", "m3"):
        (document,) = trading.list_documents(folder, member)
        code = document.check_code
        reason, text = check_file(page, trading.find_pdf(folder, document).read_bytes(), code)
        assert (reason, "certificates, fees and penalties" in text) == ("", True)
        changed = trading.raise_line(folder, document, document.lines[-1])
        assert check_file(page, changed, code)[0] == "other-charges"


@pytest.fixture(scope="module")
def archived(
    pool: ProcessPoolExecutor, tmp_path_factory: pytest.TempPathFactory
) -> list[ProofFile]:
    """Return the proofs of all archived bills of a trading community."""
    _, folder = pool.submit(archive_november, tmp_path_factory.mktemp("archive")).result()
    with read_ledger(folder / LEDGER) as view:
        keys = [row.key for row in view.store.read_archive() if row.key.startswith("bill/")]
        return prove_states(view.store, keys)


def archived_cases(proofs: list[ProofFile]) -> Iterator[tuple[bytes, str, str]]:
    """Yield the file, check code and expected rejection of genuine and forged proofs."""
    code = record_hash(read_record(proofs[0].record)).hex()
    for proof in proofs:
        yield proof_bytes(proof), code, ""
    claim, link = proof.state, proof.state.archive
    for forged in (
        replace(claim, key="bill/m1/2026-10"),
        replace(claim, value=None),
        replace(claim, archive=replace(link, period="2026-10")),
        replace(claim, archive=replace(link, index=link.index - 1)),
        replace(claim, archive=replace(link, siblings=link.siblings[:-1])),
    ):
        yield proof_bytes(replace(proof, state=forged)), code, "forged"


def test_archived_bills_are_proved_and_cannot_be_changed(
    page: Page, archived: list[ProofFile]
) -> None:
    for data, code, reason in archived_cases(archived):
        assert check_file(page, data, code)[0] == reason


MUTATIONS = {
    "siblings[0] === null": "false",
    "sibling && same(sibling, EMPTY)": "false",
    "other ? null : sha256": "sha256",
    "same(own, other.keyHash)": "false",
    "return same(node, root)": "return true",
    '(kind === "negative" ? -number : number) >= least': "true",
    "number <= HIGHEST": "true",
    "reader.at === data.length": "true",
}
"""Mutations for the checks that do not call `must`: original code and its replacement."""
KEEP = """sent => {
  const bytes = (file) => Uint8Array.from(atob(file), (letter) => letter.charCodeAt(0));
  globalThis.cases = sent.map(([file, code]) => [bytes(file), code]);
}"""
RUN = """async ([source, expected]) => {
  const check = new Function(`${source}; return modules["check.js"].check`)();
  const found = [];
  for (const [place, [data, code]] of cases.entries()) {
    found.push(await check(data, code).then(() => "proved", (error) => error.message));
    if (expected && found[place] !== expected[place]) break;
  }
  return found;
}"""


def without_a_check(script: str) -> Iterator[tuple[str, str]]:
    """Yield each check of a script with a mutant of the script that lacks it."""
    for old, new in MUTATIONS.items():
        assert script.count(old) == 1, old
        yield old, script.replace(old, new)
    for module in ("check.js", "proof.js", "document.js", "xml.js", "sums.js"):
        start = script.index(f'modules["{module}"] =')
        source = script[start:].partition("\nmodules[")[0]
        for match in re.finditer(r"(?<=  )(?:must|readable)\(", source):
            at, stop, depth = start + match.start(), start + match.end(), 1
            while depth:
                depth += {"(": 1, ")": -1}.get(script[stop], 0)
                stop += 1
            yield script[at:stop], script[:at] + "void 0" + script[stop:]


def test_removing_any_check_changes_the_result_for_a_forgery(
    issued: Invoices, archived: list[ProofFile], browser: Browser, tmp_path: Path
) -> None:
    """Each mutant accepts a forgery, or rejects it for a different reason."""
    page = browser.new_page()
    (blank := tmp_path / "blank.html").touch()
    page.goto(blank.as_uri())  # A page without an address has no Web Crypto.
    cases = [[b64encode(data).decode(), code] for _, data, code in forgeries(issued)]
    cases += [
        [b64encode(data).decode(), code] for data, code, why in archived_cases(archived) if why
    ]
    cases.append([b64encode(page_with({"1.contract.json": b"{}"})).decode(), cases[0][1]])
    office = seller_invoices.make_market(tmp_path)
    paths = {path.stem: path for path in close(office, PERIOD, unlock(office.folder / KEY), TODAY)}
    code = read_bills(office, PERIOD)[-1].documents[0].check_code
    for old, new in ((">8.000<", ">8.001<"), ("-m1-", "-m5-")):
        gift = Sent.document(paths["2026-m1-0003"].read_bytes(), code)
        gift.xml = gift.xml.replace(old, new)
        cases.append([b64encode(gift.file()).decode(), code])
    page.evaluate(KEEP, cases)
    script = _script("check.js")
    expected = page.evaluate(RUN, [script, None])
    assert "proved" not in expected
    mutants = dict(without_a_check(script))
    assert len(mutants) > 30
    survivors = [
        check
        for check, mutant in mutants.items()
        if page.evaluate(RUN, [mutant, expected]) == expected
    ]
    page.close()
    assert survivors == []


SHOWN = {
    1: ["Invoice 2026-0001", "30.30\N{NO-BREAK SPACE}€"],
    2: ["Invoice 2026-0002", "Sun GmbH", "1.50"],
    3: ["Credit note 2026-0003", "Sun GmbH", "24.00"],
    4: ["takes back 2026-0001 in full", "Cancellation 2026-0004", "Ada Moser", "in the records"],
    5: ["in place of 2026-0001", "records: 28.80", "proof: -4.80"],
}
"""Expected English text for each invoice number."""


def test_documents_are_proved_in_words(issued: Invoices, page: Page) -> None:
    """Each amount that `verify` prints is on the page."""
    for number, words in SHOWN.items():
        result = call("verify", issued.file(number), "--root", issued.code)
        reason, text = check_file(page, issued.file(number).read_bytes(), issued.code)
        assert (result.code, reason, page.locator(".unconfirmed").count()) == (0, "", 1)
        figures = re.findall(r"-?\d+\.\d\d\b|\d+(?=\.000 kWh)", result.out)
        wanted = [*words, "November 2026", *figures]
        assert [word for word in wanted if word not in text] == []


def test_a_verdict_belongs_to_its_code_which_may_have_dashes(issued: Invoices, page: Page) -> None:
    file, code = issued.file(next(iter(SHOWN))), issued.code.replace(" ", "-")
    assert call("verify", file, "--root", code).code == 0
    assert check_file(page, file.read_bytes(), code)[0] == ""
    page.press("#code", "Backspace")
    assert page.is_hidden("#result")


def test_an_invoice_shows_only_consumption_lines(issued: Invoices, page: Page) -> None:
    """Sales are left out, because they appear on the member's credit note."""
    sent = issued.sent()
    more = [(LineKind.SALE, 10**9), (LineKind.GRID_EXPORT, -(10**9))]
    sent.rewrite(
        lambda lines: [
            *lines,
            *(replace(lines[0], kind=kind, amount_nano=amount) for kind, amount in more),
        ]
    )
    reason, text = check_file(page, sent.file(), sent.code)
    assert (reason, "See all 30 lines" in text, "to members" in text) == ("", True, False)


def test_a_saved_proof_reads_as_verify_prints_it(
    issued: Invoices, page: Page, tmp_path: Path
) -> None:
    """This includes a proof that a member has no bill."""
    for name in ("bill/m2/2026-11", "bill/m9/2026-11"):
        path = tmp_path / "bill.proof"
        proved = call("ledger", "prove", issued.home / LEDGER, "--state", name, "-o", path)
        root = proved.out.split("--root ")[1].split()[0]
        result = call("verify", path, "--root", root)
        reason, text = check_file(page, path.read_bytes(), root)
        assert (result.code, reason) == (0, "")
        if "m9" in name:
            assert "There is no bill of m9 for 2026-11" in text
        else:
            assert "you get 22.50 EUR" in result.out
            assert "You get22.50\N{NO-BREAK SPACE}€" in text
            assert "fees, taxes and rounding" in text


@contextmanager
def server(pages: dict[str, bytes]) -> Iterator[tuple[str, list[str]]]:
    """Serve pages on the loopback interface; yield the address and the requested paths."""
    requested: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            requested.append(self.path)
            body = pages.get(self.path.partition("?")[0])
            self.send_response(404 if body is None else 200)
            kind = "text/html" if self.path.startswith("/check") else "application/pdf"
            self.send_header("Content-Type", kind)
            self.end_headers()
            self.wfile.write(body or b"")

        def log_message(self, *_: object) -> None:
            """Suppress request logging."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as httpd:
        Thread(target=httpd.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{httpd.server_port}", requested
        httpd.shutdown()


def test_only_the_page_of_a_server_connects_and_only_to_it(
    issued: Invoices, page: Page, browser: Browser
) -> None:
    """The served page preloads the invoice, but never takes the check code from the URL."""
    pdf = issued.file(1).read_bytes()
    pages = {"/check": checker_page("documents/").encode(), "/documents/2026-0001.pdf": pdf}
    with server(pages) as (address, asked):
        fetched = "address => fetch(address).then(() => true, () => false)"
        assert page.evaluate(fetched, f"{address}/documents/2026-0001.pdf") is False
        assert asked == []
        served = browser.new_page(locale="de-AT")
        served.goto(f"{address}/check?document=2026-0001&code=1")
        served.locator("#drop.filled").wait_for()
        assert served.locator("#chosen").text_content() == "2026-0001.pdf"
        served.keyboard.type(issued.code.replace(" ", ""))
        assert served.input_value("#code") == issued.code
        served.keyboard.press("Enter")
        assert "Nicht bestätigt" in served.inner_text("#result:not([hidden])")
        with server({}) as (elsewhere, others):
            assert served.evaluate(fetched, elsewhere) is False
            assert others == []
        served.goto(f"{address}/check?document=../2026-0002")
        assert "Dieses Dokument ist hier nicht" in served.inner_text("#result:not([hidden])")
        served.close()
    assert asked[-1] == "/documents/..%2F2026-0002.pdf"


def test_the_checker_gives_no_verdict_without_web_crypto(
    issued: Invoices, browser: Browser, tmp_path: Path
) -> None:
    """Browsers provide `crypto.subtle` only in secure contexts."""
    context = browser.new_context(locale="fr-FR")
    context.add_init_script("Object.defineProperty(Crypto.prototype, 'subtle', {value: undefined})")
    page = context.new_page()
    (path := tmp_path / "check.html").write_text(checker_page(), "utf-8")
    page.goto(path.as_uri())
    assert page.evaluate("crypto.subtle === undefined")
    data = issued.file(1).read_bytes()
    assert check_file(page, data, issued.code)[0] == "no-crypto"
    assert page.locator("#result .prompt").count() == 1
    page.select_option("#language", "de")
    assert "als Datei" in page.inner_text("#result")
    context.close()


def test_both_checkers_prove_days_from_bills_of_a_former_period_length(page, tmp_path):
    office = set_billing(make_office(tmp_path, '"month"'), '"quarter"')
    run_close(office, "2026-q3")
    path = office.folder / DOCUMENTS / "2026-q3" / "2027-0001.pdf"
    files = {name: data[0] for name, data in PdfReader(path).attachments.items()}
    *_, last = read_bills(office, "2026-q3")
    code, july, august = last.documents[0].check_code, "1.source-bill.json", "2.source-bill.json"
    for changes, reason in (
        ({}, ""),
        ({august: files[july]}, "other-energy"),
        ({august: last.source_proofs[1]}, "forged"),
    ):
        path.write_bytes(page_with(files | changes))
        assert check_file(page, path.read_bytes(), code)[0] == reason
        assert call("verify", path, "--root", code).code == bool(reason)
