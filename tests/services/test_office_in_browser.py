"""Browser test of the office pages at phone size: from unknown columns to corrected invoices."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page
from tests.support.community_folder import ADA, DAYS, FIRST, KEY, SUN, day_file, new_office, unlock
from tests.support.served_site import serving
from tests.support.waiting import HANG_S

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.sites import open_site

pytestmark = pytest.mark.service
NOON_S = int(datetime(2027, 1, 5, 12, tzinfo=UTC).timestamp())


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


def upload(page: Page, path: Path) -> None:
    page.get_by_label("Files of the grid operator").set_input_files(path)
    page.get_by_role("button", name="Show preview").press("Enter")  # without a mouse


def open_billing(page: Page) -> None:
    page.get_by_label("Main navigation").get_by_role("link", name="Billing").click()


def issue_invoices(page: Page, previewed: str, day: str) -> None:
    open_billing(page)
    page.get_by_role("link", name="Issue invoices").click()
    page.get_by_role("heading", name="Drafts").wait_for()
    page.get_by_label("Issue date").press("Enter")  # This only updates the preview.
    page.wait_for_url(lambda url: "&date=" in url)
    page.get_by_label("Issue date").fill(day)
    page.get_by_role("button", name="Issue 2 documents").click()
    check_page(page, "confirm again")
    check_page(page, previewed)
    page.get_by_role("button", name="Issue 2 documents").press("Enter")
    check_page(page, "2 documents issued")


def test_two_months_with_a_correction_are_billed(folder: Path, november: Path, phone: Page) -> None:
    site = replace(open_site(folder, unlock(folder / KEY)), now_s=lambda: NOON_S)
    invitation = site.accounts.invite("office", Role.OPERATOR, "", NOON_S)
    with serving(site) as served:
        phone.goto(f"{served.address}/invitation/{invitation}")
        phone.get_by_label("New password").fill("sonnenblume 17")
        phone.keyboard.press("Enter")
        phone.get_by_role("link", name="Upload readings").first.click()
        upload(phone, november)
        phone.get_by_role("button", name="Map columns").click()
        phone.get_by_label("Unit").select_option("kwh")
        phone.get_by_label("Meter: K1").select_option(ADA)
        phone.get_by_label("Meter: K2").select_option(SUN)
        check_page(phone, "Map columns")
        phone.get_by_role("button", name="Show preview").click()
        check_page(phone, "720.0")
        phone.get_by_role("button", name="Import readings").click()
        check_page(phone, "30 days are complete")

        open_billing(phone)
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
        issue_invoices(phone, "€28.80", "2027-01-03")
        check_page(phone, "Invoice 2027-0001")

        phone.get_by_role("link", name="Readings").first.click()
        upload(phone, day_file(november.parent, FIRST, sun=0.5))
        check_page(phone, "Receives €0.48")
        phone.get_by_role("button", name="Import readings").click()
        phone.get_by_text("Readings imported").wait_for()
        phone.get_by_role("link", name="December 2026").click()
        phone.get_by_role("link", name="Fill gaps").click()
        phone.get_by_role("button", name="Save estimates").click()
        check_page(phone, "31 days are complete")
        issue_invoices(phone, "Receives €0.48", "2027-01-04")

        phone.context.clear_cookies()
        ada = site.accounts.find_invited(
            site.accounts.invite("ada", Role.MEMBER, "m1", NOON_S), NOON_S
        )
        token = site.accounts.begin_session(ada, NOON_S)
        phone.context.add_cookies([{"name": "session", "value": token, "url": served.address}])
        phone.goto(f"{served.address}/me/invoices")
        assert "2027-0001" in phone.inner_text("main")
        document = phone.request.get(f"{served.address}/documents/2027-0001.pdf")
        assert document.body().startswith(b"%PDF")
    site.accounts.close()
