"""A partner's checker page in a real browser, with honest and forged invoices."""

import io
import re
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from multiprocessing import get_context
from urllib.parse import parse_qs, urlsplit

from pypdf import PdfReader
from tests.support.document_forgeries import XML, page_with
from tests.support.partner_check import print_invoices
from tests.support.served_site import serving

from gridpact.apps.sites.folder import open_site
from gridpact.community.billing.recipients import RECIPIENT


def test_a_visitor_tells_a_true_invoice_from_forged_ones(browser, tmp_path):
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:  # The browser has this event loop.
        partner, honest, from_backup = pool.submit(print_invoices, tmp_path).result()
    files = {name: data for name, (data,) in PdfReader(io.BytesIO(honest)).attachments.items()}
    renamed = files | {XML: files[XML].replace(b"Ada Moser", b"Eva Moser")}
    stripped = {name: data for name, data in renamed.items() if name != RECIPIENT}
    site = open_site(partner)
    with closing(site.accounts), serving(site) as server, browser.new_context() as context:
        page, requests = context.new_page(), []
        page.goto(server.address)
        page.click("main a[href='/check']")
        page.wait_for_selector("#chosen:not(:empty)")
        page.on("request", lambda request: requests.append((request.url, request.post_data)))

        def check(data):
            page.set_input_files("#file", {"name": "x.pdf", "mimeType": "", "buffer": data})
            result = page.locator("#result:not([hidden])")
            tone = result.locator(".verdict").get_attribute("class").removeprefix("verdict ")
            return tone, result.get_attribute("data-reason")

        assert check(honest) == ("proved", "")
        assert "Ada Moser" in page.inner_text(".recipient")
        ((url, body),) = requests
        fields = {"ledger", "height", "block_hash", "time_s", "last_day", "bill", "last_line"}
        assert (body, set(parse_qs(urlsplit(url).query))) == (None, fields)
        assert not page.locator(".set-off").count()
        set_off = re.sub(rb"(<ram:DuePayableAmount>)[^<]+", rb"\g<1>1.23", files[XML])
        assert check(page_with(files | {XML: set_off})) == ("proved", "")
        assert "1.23" in page.inner_text(".set-off")
        assert check(from_backup) == ("refused", "other-block")
        assert check(page_with(renamed)) == ("refused", "other-recipient")
        assert check(page_with(stripped)) == ("partly", "")
        context.set_offline(True)
        assert check(honest) == ("unchecked", "no-answer")
