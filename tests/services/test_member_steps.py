"""Follow the member tutorial in a browser, on the community that the office tutorial creates."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page
from tests.support.served_site import serving
from tests.support.tutorials import follow, runner, steps
from tests.unit.simulation.live.stepped_clock import Clocks, SteppedClock

from gridpact.apps.web.demo.scenario_site import live_site
from gridpact.apps.web.sites import open_site
from gridpact.community.office import Office
from gridpact.community.periods.issue_log import read_bills
from gridpact.simulation.live.demo import demo_scenario

pytestmark = [pytest.mark.service, pytest.mark.slow]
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


def perform_steps(phone: Page, actions: Iterable[tuple[str, str, str]], code: str = "") -> None:
    """Perform a section's steps; `code` replaces the check code, which differs in each run."""
    for label, text, expected in actions:
        if expected:
            phone.get_by_text(expected).first.wait_for()
        elif text:
            phone.get_by_label(label).fill(code or text)
        else:
            roles = ("link", "button")
            link, button = (phone.get_by_role(role, name=label, exact=True) for role in roles)
            link.or_(button).first.click()


def test_a_member_sees_its_energy_and_checks_its_invoice(sonnfeld: Path, phone: Page) -> None:
    code = read_bills(Office.open(sonnfeld), "2024-06")[0].documents[0].check_code
    invited = runner(sonnfeld.parent)("gridpact community invite sonnfeld Ada")
    site = open_site(sonnfeld)
    with serving(site) as served:
        phone.goto(served.address + re.findall(r"/invitation/\S+", invited)[0])
        perform_steps(phone, steps(PAGE, "See yesterday"))
        perform_steps(phone, steps(PAGE, "Check your invoice"), code)
    site.accounts.close()


def test_a_guest_sells_above_a_price_in_the_demo(tmp_path: Path, phone: Page) -> None:
    """The village keeps only PV owners and every fifth household, so it reaches 08:00 sooner."""
    clocks: Clocks = asyncio.Queue()

    def clock_at(start_s: int) -> SteppedClock:
        clocks.put_nowait(clock := SteppedClock(start_s))
        return clock

    village = demo_scenario()
    homes = [
        member for index, member in enumerate(village.members) if member.pv_column or index % 5 == 0
    ]
    site = live_site(tmp_path, replace(village, members=homes), clock_at, 8)
    with serving(site) as served:
        phone.goto(served.address)
        *actions, (_, _, expected) = steps(PAGE, "Sell above a price")
        perform_steps(phone, actions)
        clock = served.call(clocks.get())
        served.call(clock.go_to(clock.now_s + 3600))
        phone.get_by_text(expected).first.wait_for()
    site.accounts.close()
