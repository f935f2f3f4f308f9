"""A browser user who has no mouse, and who checks the accessibility of the pages.

Both are slow. CI therefore runs axe-core and tabs through a page only if it has a kind of element
that is new at this screen width. At full size every page gets both, and leaves a screenshot.
"""

import re
from pathlib import Path

from axe_playwright_python.base import AXE_SCRIPT
from playwright.sync_api import Locator, Page
from tests.support.chart_labels import list_label_faults
from tests.support.searches import IS_FULL

TAB_STOPS_MAX = 150
LIST_ELEMENT_KINDS = """[...document.querySelectorAll('body *')].map(element => [
    innerWidth, element.parentNode.tagName, element.tagName, element.getAttribute('class'),
    element.getAttribute('name'), element.getAttributeNames()].join())"""
# The rest of axe-core's report is large, and Playwright is slow to transfer it.
LIST_VIOLATIONS = "axe.run({resultTypes: ['violations']}).then(report => report.violations)"

_checked_kinds: set[str] = set()


def list_barriers(page: Page) -> list[str]:
    """Return axe-core's serious and critical findings, each with the markup that causes it."""
    page.evaluate(AXE_SCRIPT)
    return [
        f"{violation['id']}: {node['html'][:200]}"
        for violation in page.evaluate(LIST_VIOLATIONS)
        if violation["impact"] in {"serious", "critical"}
        for node in violation["nodes"]
    ]


class KeyboardUser:
    """Reaches controls with Tab, by the names that a screen reader announces."""

    def __init__(self, page: Page, screenshots: Path) -> None:
        self.page, self._screenshots = page, screenshots
        self._is_new_page = True
        screenshots.mkdir(exist_ok=True)

    def open(self, address: str, expected: str) -> None:
        """Open an address that the user was given."""
        self.page.goto(address)
        self.see(expected)

    def see(self, expected: str) -> None:
        """Wait for a text, and check that its page is accessible and fits the screen's width."""
        self.page.get_by_text(expected).filter(visible=True).first.wait_for()
        self.page.wait_for_load_state()
        if IS_FULL:
            number = len(list(self._screenshots.iterdir())) + 1
            name = re.sub(r"\W+", "-", expected)[:40]
            self.page.screenshot(path=self._screenshots / f"{number:02}-{name}.png", full_page=True)
        kinds = set(self.page.evaluate(LIST_ELEMENT_KINDS))
        self._is_new_page = IS_FULL or not kinds <= _checked_kinds
        if self._is_new_page:
            assert list_barriers(self.page) == [], self.page.url
            if self.page.locator(".plot").count():
                assert list_label_faults(self.page) == [], self.page.url
            _checked_kinds.update(kinds)
        assert self.page.evaluate("document.documentElement.scrollWidth <= innerWidth")

    def press(self, name: str, expected: str, within: Locator | None = None) -> None:
        """Activate the first button or link whose name starts so, and wait for the next page."""
        self._tab_to(self._find(name, within))
        with self.page.expect_navigation():
            self.page.keyboard.press("Enter")
        self.see(expected)

    def navigate(self, name: str, expected: str) -> None:
        """Follow a link of the main navigation, which narrow office pages keep in a menu."""
        if (menu := self._find("Menu", None)).count():
            self._tab_to(menu)
            self.page.keyboard.press("Enter")
        self.press(name, expected, self.page.get_by_label("Main navigation"))

    def download(self, name: str) -> Path:
        """Activate a link, and return the file that it downloads."""
        self._tab_to(self._find(name, None))
        with self.page.expect_download() as download:
            self.page.keyboard.press("Enter")
        return download.value.path()

    def save(self, name: str) -> Path:
        """Save the target of a link, also one that the browser would only display."""
        link = self._find(name, None)
        self._tab_to(link)
        address = link.first.evaluate("link => link.href")
        path = self._screenshots / address.rpartition("/")[2]
        path.write_bytes(self.page.request.get(address).body())
        return path

    def type(self, texts: dict[str, str]) -> None:
        """Type into fields by their labels. In a list, typing selects the option."""
        for label, text in texts.items():
            self._tab_to(self._find_field(label))  # Tab also selects the field's old text.
            self.page.keyboard.type(text)

    def tick(self, label: str) -> None:
        """Tick a checkbox with Space."""
        checkbox = self._find_field(label)
        self._tab_to(checkbox)
        self.page.keyboard.press("Space")
        assert checkbox.is_checked()

    def choose(self, label: str) -> None:
        """Select a radio button with the arrow keys, since Tab only reaches the selected one."""
        radio = self._find_field(label)
        group = self.page.locator(f"[name={radio.get_attribute('name')}]")
        self._tab_to(group.and_(self.page.locator(":checked")))
        for _ in range(group.count()):
            if not radio.is_checked():
                self.page.keyboard.press("ArrowDown")
        assert radio.is_checked()

    def expand(self, summary: str) -> None:
        """Open a collapsed section with Enter."""
        self._tab_to(self.page.locator("summary", has_text=summary))
        self.page.keyboard.press("Enter")

    def attach(self, label: str, path: Path) -> None:
        """Open a field's file chooser with Space, and choose a file."""
        with self.page.expect_file_chooser() as chooser:
            self._tab_to(self._find_field(label))
            self.page.keyboard.press("Space")
        chooser.value.set_files(path)

    def read_row(self, text: str) -> str:
        """Return the first table row that has a text, with single spaces."""
        return " ".join(self.page.locator("tr", has_text=text).first.inner_text().split())

    def read(self, selector: str = "main") -> str:
        """Return the text of the first element with a tag name, with single spaces."""
        return " ".join(self.page.locator(selector).first.inner_text().split())

    def _find(self, name: str, within: Locator | None) -> Locator:
        scope, start = within or self.page, re.compile(f"^{re.escape(name)}")
        return scope.get_by_role("button", name=start).or_(scope.get_by_role("link", name=start))

    def _find_field(self, label: str) -> Locator:
        fields = self.page.locator("input, select, textarea")
        return fields.and_(self.page.get_by_label(re.compile(f"^{re.escape(label)}")))

    def _tab_to(self, controls: Locator) -> None:
        assert controls.count(), f"{self.page.url} has no {controls}"
        control = controls.first.element_handle()
        if not self._is_new_page:  # Start from the previous tab stop.
            control.focus()
            self.page.keyboard.press("Shift+Tab")
        for _ in range(TAB_STOPS_MAX):
            if control.evaluate("control => control === document.activeElement"):
                return
            self.page.keyboard.press("Tab")
        raise AssertionError(f"Tab does not reach {controls} on {self.page.url}")
