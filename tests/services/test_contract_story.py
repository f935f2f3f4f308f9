"""The story of an organiser's market, in a browser and with the keyboard alone."""

from playwright.sync_api import Browser
from tests.services.test_checker import check_file
from tests.support import contract_story
from tests.support.contract_story import (
    INVOICES,
    Server,
    User,
    double_energy,
    run_story,
)
from tests.support.keyboard_user import KeyboardUser
from tests.support.searches import search
from tests.support.served_site import serving
from tests.unit.apps.cli.small_run import call

server = contract_story.server


@search
def test_one_roof_supplies_three_buyers_in_a_browser(server: Server, browser: Browser) -> None:
    def open_browser(name: str) -> User:
        size = {"width": 1280 if name == "office" else 390, "height": 844}
        return KeyboardUser(browser.new_page(locale="en-US", viewport=size), server.home / name)

    with serving(server.app) as served:
        files = run_story(server, served.address, open_browser)

    assert call("ledger", "checker", server.home / "check.html").code == 0
    checker = browser.new_page(locale="en-US", offline=True)
    checker.goto((server.home / "check.html").as_uri())
    for invoice, (path, code) in zip(INVOICES, files, strict=True):
        reason, text = check_file(checker, path.read_bytes(), code)
        assert reason == "", text
        assert invoice.number in text
        assert f"Total{invoice.total}" in text
    for path, code in files[:6]:
        assert check_file(checker, double_energy(path, code).read_bytes(), code)[0], path
