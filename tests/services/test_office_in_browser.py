"""Browser test of the office pages at phone size: import a meter file and close the month."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, time, timedelta
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page
from tests.support.community_folder import DAYS, FIRST, KEY, TODAY, day_file, new_office, unlock
from tests.support.served_site import serving

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.sites import open_site

pytestmark = pytest.mark.service
NOON_S = int(datetime.combine(TODAY, time(12), UTC).timestamp())


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Create a community without readings, before the browser starts."""
    return new_office(tmp_path).folder


@pytest.fixture
def november(tmp_path: Path) -> Path:
    """Write one meter file that covers the whole month."""
    days = [day_file(tmp_path, FIRST + timedelta(n)).read_text("utf-8") for n in range(DAYS)]
    head = days[0].splitlines(keepends=True)[0]
    path = tmp_path / "november.csv"
    path.write_text(head + "".join(day.removeprefix(head) for day in days), "utf-8")
    return path


@pytest.fixture
def phone(folder: Path, browser: Browser) -> Page:
    context = browser.new_context(locale="en-GB", viewport={"width": 390, "height": 844})
    yield context.new_page()
    context.close()


def fits_screen(page: Page) -> bool:
    """Return whether the page needs no horizontal scrolling."""
    return page.evaluate("document.documentElement.scrollWidth <= innerWidth")


def test_a_month_is_billed_on_a_phone(folder: Path, november: Path, phone: Page) -> None:
    site = replace(open_site(folder, unlock(folder / KEY)), now_s=lambda: NOON_S)
    invitation = site.accounts.invite("office", Role.OPERATOR, "", NOON_S)
    with serving(site) as served:
        phone.goto(f"{served.address}/invitation/{invitation}")
        phone.get_by_label("New password").fill("sonnenblume 17")
        phone.keyboard.press("Enter")
        phone.get_by_role("link", name="Upload readings").click()
        phone.get_by_label("Files of the grid operator").set_input_files(november)
        phone.get_by_role("button", name="Check").press("Enter")  # without a mouse
        assert "New readings for 30 days: November 2026" in phone.inner_text("main")
        phone.get_by_role("button", name="Apply").click()
        phone.get_by_role("link", name="Continue").click()  # appears when the import has finished
        phone.get_by_role("link", name="Overview").click()
        phone.get_by_role("link", name="Preview").click()
        assert "members pay €28.80" in phone.inner_text("main")
        assert fits_screen(phone)
        phone.get_by_role("button", name="Close").click()
        phone.get_by_role("link", name="Continue").click()
        assert "Invoice 2026-0001" in phone.inner_text("main")
        assert fits_screen(phone)
        phone.context.clear_cookies()
        ada = site.accounts.invited(site.accounts.invite("ada", Role.MEMBER, "m1", NOON_S), NOON_S)
        token = site.accounts.begin_session(ada, NOON_S)
        phone.context.add_cookies([{"name": "session", "value": token, "url": served.address}])
        phone.goto(f"{served.address}/me")
        assert "2026-0001" in phone.inner_text("main")
        document = phone.request.get(f"{served.address}/documents/2026-0001.pdf")
        assert document.body().startswith(b"%PDF")
    site.accounts.close()
