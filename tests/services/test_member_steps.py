"""Follow the member tutorial in a browser, on the community that the office tutorial creates."""

import os
import re
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, time
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect
from tests.support.served_site import serving
from tests.support.small_village import found_village
from tests.support.tutorials import follow, runner, steps

from gridpact.apps.sites.folder import open_site
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.office import KEY, Office
from gridpact.lab.demo_village.village import TRADING_DAY, ZONE
from gridpact.node.signer.keyfile import PASSPHRASE, unlock

PAGE = "tutorials/first-steps-for-members.md"


@pytest.fixture
def sonnfeld(tmp_path: Path, quick_keys: None) -> Path:
    """Create the community by following the office tutorial."""
    follow("tutorials/first-invoices.md", tmp_path, runner(tmp_path))
    return tmp_path / "sonnfeld"


@pytest.fixture
def phone(browser: Browser) -> Iterator[Page]:
    context = browser.new_context(locale="en-GB", viewport={"width": 390, "height": 844})
    yield context.new_page()
    context.close()


def perform_steps(phone: Page, actions: Iterable[tuple[str, str, str]]) -> None:
    """Perform a section's steps."""
    for label, text, expected in actions:
        if expected:
            phone.get_by_text(expected).first.wait_for()
        elif text:
            phone.get_by_label(label).fill(text)
        else:
            button = phone.get_by_role("button", name=label, exact=True)
            link, summary = phone.get_by_role("link", name=label), phone.locator("summary")
            button.or_(link).or_(summary.filter(has_text=label)).first.click()


def test_a_member_sees_its_energy_and_checks_its_invoice(sonnfeld: Path, phone: Page) -> None:
    invoice = read_bills(Office.open(sonnfeld), "2024-06")[0].documents[0]
    invited = runner(sonnfeld.parent)("gridpact community invite sonnfeld Ada")
    site = open_site(sonnfeld, unlock(sonnfeld / KEY, os.environ[PASSPHRASE].encode()))
    phone.context.grant_permissions(["clipboard-read", "clipboard-write"])
    with serving(site) as served:
        phone.goto(served.address + re.findall(r"/invitation/\S+", invited)[0])
        perform_steps(phone, steps(PAGE, "See your energy"))
        perform_steps(phone, steps(PAGE, "Pay your invoice"))
        expect(phone.get_by_label("Copy reference")).to_have_text("Copied")
        assert phone.evaluate("navigator.clipboard.readText()") == invoice.reference
        perform_steps(phone, steps(PAGE, "Get your statements"))
        perform_steps(phone, steps(PAGE, "Change your details"))
        perform_steps(phone, steps(PAGE, "Check your invoice"))
    site.accounts.close()


def test_a_guest_sells_above_a_price_in_the_demo(tmp_path: Path, phone: Page) -> None:
    with ThreadPoolExecutor(1) as pool:  # The browser occupies this thread's event loop.
        node = pool.submit(found_village, tmp_path / "village", 8).result()
    site = open_site(node.folder, unlock(node.folder / KEY), is_demo=True)
    with serving(site) as served:
        phone.goto(served.address)
        *limit, link, (_, _, expected) = steps(PAGE, "Sell above a price")
        perform_steps(phone, [*limit, ("", "", "Your price limits are saved."), link])
        nine = datetime.combine(TRADING_DAY, time(9), ZONE)
        served.call(node.run_until(int(nine.timestamp())))
        # The page refreshes itself.
        phone.locator("#trades li", has_text="Sold").filter(has_text=expected).first.wait_for()
    site.accounts.close()
