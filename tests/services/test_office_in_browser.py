"""Browser test of the office pages at phone size: unknown columns, a logo and an issue date."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page
from tests.support import sepa_office
from tests.support.community_folder import ADA, DAYS, FIRST, KEY, SUN, day_file, new_office, unlock
from tests.support.served_site import serving
from tests.support.waiting import HANG_S

from gridpact import Community
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions.members.change_requests import RequestChange
from gridpact.community.database.connection import read_database
from gridpact.community.database.other_entries import select_vouchers

NOON_S = int(datetime(2027, 1, 5, 12, tzinfo=UTC).timestamp())
LONG_NAME = "Donaudampfschifffahrtselektrizitätenhauptbetriebswerk"
LIST_SPLIT_WORDS = r"""table => {
  const texts = document.createTreeWalker(table, NodeFilter.SHOW_TEXT), split = [];
  while (texts.nextNode()) {
    for (const word of texts.currentNode.data.matchAll(/\p{L}+/gu)) {
      const range = new Range();
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      if (range.getClientRects().length > 1) split.push(word[0]);
    }
  }
  return split;
}"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Create a community without readings, before the browser starts."""
    return new_office(tmp_path).folder


@pytest.fixture
def november(tmp_path: Path) -> Path:
    """Write one meter file that covers the whole month and names no metering point."""
    days = [day_file(tmp_path, FIRST + timedelta(n)).read_text("utf-8") for n in range(DAYS)]
    head = days[0].splitlines(keepends=True)[0]
    path = tmp_path / "november.csv"
    path.write_text("Zeit;K1;K2\n" + "".join(day.removeprefix(head) for day in days), "utf-8")
    return path


@pytest.fixture(scope="module")
def bank_request(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a community in which a member with a mandate has asked for another account."""
    folder = sepa_office.build_office(tmp_path_factory.mktemp("request")).folder
    fields = {"iban": sepa_office.NEW_IBAN, "holder": LONG_NAME, "signed": "", "mandate": ""}
    Community(folder).apply(RequestChange("m1", "bank", fields, ""))
    return folder


@pytest.fixture
def phone(folder: Path, browser: Browser) -> Page:
    context = browser.new_context(locale="en-GB", viewport={"width": 390, "height": 844})
    context.set_default_timeout(HANG_S * 1000)
    yield context.new_page()
    context.close()


def check_page(page: Page, text: str) -> None:
    """Wait for a text, and check that its page needs no horizontal scrolling."""
    page.get_by_text(text).first.wait_for()
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")


def test_a_mapped_file_is_billed_with_a_logo(folder: Path, november: Path, phone: Page) -> None:
    site = replace(open_site(folder, unlock(folder / KEY)), now_s=lambda: NOON_S)
    invitation = site.accounts.invite("office", Role.OPERATOR, "", NOON_S)
    with serving(site) as served:
        phone.goto(f"{served.address}/invitation/{invitation}")
        phone.get_by_label("New password").fill("sonnenblume 17")
        phone.keyboard.press("Enter")
        phone.get_by_role("link", name="Upload readings").first.click()
        phone.get_by_label("Files of the grid operator").set_input_files(november)
        phone.get_by_role("button", name="Show preview").click()
        phone.get_by_role("button", name="Map columns").click()
        phone.get_by_label("Unit").select_option("kwh")
        phone.get_by_label("Meter: K1").select_option(ADA)
        phone.get_by_label("Meter: K2").select_option(SUN)
        check_page(phone, "Map columns")
        phone.get_by_role("button", name="Show preview").click()
        check_page(phone, "720.0")
        phone.get_by_role("button", name="Import readings").click()
        check_page(phone, "30 days are complete")

        phone.get_by_role("button", name="Menu").click()
        phone.get_by_label("Main navigation").get_by_role("link", name="Billing").click()
        phone.get_by_role("link", name="Logo and texts").click()
        logo = {
            "name": "logo.jpg",
            "mimeType": "image/jpeg",
            "buffer": phone.screenshot(type="jpeg"),
        }
        phone.get_by_label("Logo", exact=True).set_input_files(logo)
        phone.get_by_role("button", name="Save").click()
        check_page(phone, "Remove the logo")
        phone.get_by_label("Closing text").fill("Thank you.")
        phone.get_by_role("button", name="Save").click()  # without a file, the logo stays
        check_page(phone, "Saved.")
        assert phone.get_by_label("Remove the logo").is_visible()

        phone.get_by_role("button", name="Menu").click()
        phone.get_by_label("Main navigation").get_by_role("link", name="Billing").click()
        phone.get_by_role("link", name="Review and approve").click()
        check_page(phone, "Your approval starts these steps")
        phone.get_by_role("link", name="Show full preview").click()
        phone.get_by_label("Issue date").press("Enter")  # This only updates the preview.
        phone.wait_for_url(lambda url: "&date=" in url)
        phone.get_by_label("Issue date").fill("2027-01-03")
        phone.get_by_role("button", name="Issue 2 documents").click()
        check_page(phone, "confirm again")
        phone.get_by_role("button", name="Issue 2 documents").press("Enter")
        check_page(phone, "2 documents issued")
    site.accounts.close()


def test_a_table_without_signs_is_booked_as_money_paid(folder: Path, phone: Page) -> None:
    site = replace(open_site(folder, unlock(folder / KEY)), now_s=lambda: NOON_S)
    invitation = site.accounts.invite("office", Role.OPERATOR, "", NOON_S)
    rows = b"Datum;Name;Verwendungszweck;Betrag\n15.12.2026;Druckerei;Toner;18,00\n"
    table = {"name": "costs.csv", "mimeType": "text/csv", "buffer": rows}
    with serving(site) as served:
        phone.goto(f"{served.address}/invitation/{invitation}")
        phone.get_by_label("New password").fill("sonnenblume 17")
        phone.keyboard.press("Enter")
        phone.get_by_role("link", name="Upload readings").first.wait_for()
        phone.goto(f"{served.address}/office/payments/statements")
        phone.get_by_label("Statements from your online banking").set_input_files(table)
        phone.get_by_role("button", name="Show preview").click()
        check_page(phone, "Read as money paid")
        phone.get_by_role("link", name="Read as money paid").click()
        phone.wait_for_url(lambda url: "direction=out" in url)
        phone.get_by_role("button", name="Book the statement").click()
        phone.wait_for_url(lambda url: "/unmatched" in url)
    site.accounts.close()
    with read_database(folder) as db:
        assert [entry.cents for entry in select_vouchers(db).values()] == [-1800]


@pytest.mark.parametrize("language", ["en", "de"])
def test_only_an_overlong_word_is_split(
    bank_request: Path, browser: Browser, language: str
) -> None:
    site = replace(open_site(bank_request, unlock(bank_request / KEY)), now_s=lambda: NOON_S)
    token = site.accounts.begin_session(site.accounts.guest("office", Role.OPERATOR, ""), NOON_S)
    page = browser.new_page(locale=language, viewport={"width": 390, "height": 844})

    def check_table() -> None:
        table = page.locator(".scroll").first
        assert set(table.evaluate(LIST_SPLIT_WORDS)) == {LONG_NAME}
        assert table.evaluate("table => table.scrollWidth <= table.clientWidth")

    with serving(site) as served:
        page.context.add_cookies([{"name": "session", "value": token, "url": served.address}])
        page.goto(f"{served.address}/office/members/m1/edit")
        page.fill("[name=name]", LONG_NAME)
        page.fill("[name=to-0]", "2026-09-30")
        with page.expect_navigation():
            page.press("[name=name]", "Enter")
        check_table()
        page.goto(f"{served.address}/office/members/changes/1")
        check_table()
    page.close()
    site.accounts.close()
