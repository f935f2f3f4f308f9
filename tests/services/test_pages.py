"""Browser tests at phone size: accessibility, and a price in a live scenario."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page
from tests.support.community_folder import KEY, TODAY, month, new_office, unlock
from tests.support.keyboard_user import list_barriers
from tests.support.served_site import serving
from tests.unit.simulation.live.stepped_clock import SteppedClock
from tests.unit.simulation.runner.small_day import run, scenario_in, with_feeder

from gridpact.apps.sites.folder import open_site
from gridpact.apps.sites.scenario import live_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions.billing.issuance.close import close
from gridpact.simulation.reports.page.report import write_report

HOUR_S = 3600


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a community that has billed November."""
    office = new_office(tmp_path_factory.mktemp("served"))
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    return office.folder


@pytest.fixture(scope="module")
def report(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Write the report of a small run, before the browser starts."""
    out = tmp_path_factory.mktemp("report")
    write_report(run(scenario_in(out), out).result, out / "report.html")
    return out / "report.html"


@pytest.fixture
def scenario(tmp_path: Path):
    """Create a scenario of four households on a feeder, before the browser starts."""
    return with_feeder(scenario_in(tmp_path), tmp_path, ampere=200)


@pytest.fixture
def phone(scenario, folder, browser: Browser) -> Page:
    context = browser.new_context(locale="en-GB", viewport={"width": 390, "height": 844})
    yield context.new_page()
    context.close()


def fits_screen(page: Page) -> bool:
    """Return whether the page needs no horizontal scrolling."""
    return page.evaluate("document.documentElement.scrollWidth <= innerWidth")


def test_the_main_pages_are_accessible(folder: Path, phone: Page) -> None:
    site = open_site(folder)
    visits = {
        None: ("/", "/sign-in"),
        (Role.OPERATOR, ""): ("/office", "/office/members"),
        (Role.MEMBER, "m1"): ("/me", "/me/schedule", "/me/invoices/2026-0001"),
    }
    with serving(site) as served:
        for identity, paths in visits.items():
            if identity:
                account = site.accounts.guest(identity[0].value, *identity)
                token = site.accounts.begin_session(account, site.now_s())
                cookie = {"name": "session", "value": token, "url": served.address}
                phone.context.add_cookies([cookie])
            for path in paths:
                assert phone.goto(served.address + path).ok
                assert (phone.url, list_barriers(phone)) == (served.address + path, [])
                assert fits_screen(phone)
        phone.evaluate("document.querySelector('main').append(document.createElement('input'))")
        assert list_barriers(phone) == ["label: <input>"]
    site.accounts.close()


def test_the_report_of_a_run_is_accessible(report: Path, browser: Browser) -> None:
    page = browser.new_page()
    page.goto(report.as_uri())
    page.locator(".modebar-btn").first.wait_for(state="attached")
    for width in (390, 1280):
        page.set_viewport_size({"width": width, "height": 800})
        assert list_barriers(page) == []
    page.close()


def test_a_guest_sets_a_price_and_sees_it_trade(tmp_path: Path, scenario, phone: Page) -> None:
    clocks: list[SteppedClock] = []

    def clock_at(start_s: int) -> SteppedClock:
        clocks.append(SteppedClock(start_s))
        return clocks[0]

    site = live_site(tmp_path / "live", scenario, clock_at)
    with serving(site) as served:
        phone.goto(served.address)
        phone.get_by_role("link", name="Try it yourself").click()
        phone.get_by_role("button", name="home-1").click()
        phone.get_by_role("link", name="Your trading").click()
        phone.get_by_label("Offer from").fill("12.5")
        phone.get_by_role("button", name="Save price limits").click()
        phone.get_by_text("Orders and trades").click()
        served.call(clocks[0].go_to(clocks[0].now_s + 5 * HOUR_S))
        phone.get_by_text("from 12.5 ct/kWh").first.wait_for()  # the page updates itself
        assert fits_screen(phone)

        phone.goto(f"{served.address}/me/schedule")
        phone.get_by_text("Selling").first.click()
        phone.locator("#show-sell").blur()
        served.call(clocks[0].go_to(clocks[0].now_s + HOUR_S))
        # The choice of selling outlasts the refresh that brings the next hour.
        phone.get_by_role("img", name="without VAT: 13:00").wait_for()
        assert not phone.get_by_role("img", name="any VAT").count()

        phone.get_by_role("link", name="Market").click()
        grid_map = phone.get_by_role("img", name="Schematic map of the grid")
        assert "13:00" in grid_map.get_attribute("aria-label")
        assert grid_map.evaluate("map => 12 * map.getScreenCTM().a") >= 11  # its text, in pixels
        assert fits_screen(phone)
        served.call(clocks[0].go_to(clocks[0].now_s + HOUR_S))
        phone.get_by_role("img", name="14:00\N{EN DASH}15:00").wait_for()
    site.accounts.close()


def test_a_live_page_goes_on_under_the_focus_and_says_when_it_cannot(folder, phone: Page) -> None:
    def refresh(state: str) -> None:
        def has_state() -> bool:
            phone.clock.run_for(3000)
            return phone.get_attribute("body", "data-freshness") == state

        assert any(has_state() for _ in range(500))
        assert phone.is_visible("#freshness") == (state != "live")

    site = open_site(folder)
    phone.clock.install()
    with serving(site) as served:
        address = f"{served.address}/network"
        phone.goto(address)
        link = phone.locator("#latest-blocks h3 a").first
        link.evaluate("link => { link.removeAttribute('id'); link.focus(); }")
        refresh("live")
        assert link.evaluate("link => link.id !== '' && link === document.activeElement")

        link.evaluate(
            "link => link.parentNode.appendChild(document.createElement('input')).focus()"
        )
        refresh("held")
        phone.evaluate("document.activeElement.blur()")

        phone.route(address, lambda route: route.abort())
        refresh("lost")
        assert phone.is_hidden("#verdict")
        phone.route(address, lambda route: route.fulfill(status=403))
        refresh("ended")
        phone.unroute(address)
        refresh("live")
        assert phone.is_visible("#verdict")
    site.accounts.close()
