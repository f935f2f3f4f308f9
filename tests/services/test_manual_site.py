"""The manual in a real browser, opened from the disk."""

from pathlib import Path

from playwright.sync_api import Browser
from tests.unit.apps.cli.small_run import call


def test_pages_are_searched_with_the_keyboard_alone(tmp_path: Path, browser: Browser) -> None:
    assert call("manual", "--site", tmp_path / "manual").code == 0
    page = browser.new_page(viewport={"width": 390, "height": 844})
    asked: list[str] = []
    page.on("request", lambda request: asked.append(request.url))
    page.goto((tmp_path / "manual" / "index.html").as_uri())
    page.keyboard.press("/")
    page.keyboard.type("treasurer passphrase computer fails replaced")
    page.get_by_role("link", name="Treasurer's handbook: The office and its computer").wait_for()
    page.keyboard.press("Enter")
    page.wait_for_url("**/community.html#the-office-and-its-computer")
    page.keyboard.press("/")
    page.keyboard.type("no such words anywhere")
    page.get_by_text("No page has all of these words.").wait_for()
    page.keyboard.press("Escape")
    assert page.locator("#found").is_hidden()
    assert all(url.startswith("file:") for url in asked)
    page.close()


def test_a_book_searches_other_books_only_as_a_last_resort(
    tmp_path: Path, browser: Browser
) -> None:
    assert call("manual", "--site", tmp_path / "manual").code == 0
    page = browser.new_page()

    def search(book: str, words: str) -> set[str]:
        page.goto((tmp_path / "manual" / f"{book}-book.html").as_uri())
        page.get_by_label("Search").fill(words)
        links = page.locator("#found a")
        links.first.wait_for()
        return {str(link.get_attribute("href")).partition(".")[0] for link in links.all()}

    assert "members" in search("community", "erase member")
    assert "members" not in search("hosting", "erase member")
    assert "community" in search("study", "treasurer passphrase computer fails replaced")
    page.close()
