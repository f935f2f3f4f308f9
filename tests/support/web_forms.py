"""Submission of a page's form with the values that it shows, as a browser does."""

import re
from html import unescape
from html.parser import HTMLParser

from httpx import Client, Response


class _Controls(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.values: dict[str, list[str]] = {}
        self.action = self._select = self._textarea = ""

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {name: value or "" for name, value in attrs}
        name = given.get("name", "")
        if tag == "form":
            self.action = given["action"]
        elif tag == "input" and name:
            if given["type"] not in {"checkbox", "radio"}:
                self.values[name] = [given.get("value", "")]
            elif "checked" in given:
                self.values.setdefault(name, []).append(given.get("value", "on"))
        elif tag == "select":
            self._select = name
        elif tag == "option" and ("selected" in given or self._select not in self.values):
            self.values[self._select] = [given["value"]]
        elif tag == "textarea":
            self._textarea = name

    def handle_data(self, data: str) -> None:
        if self._textarea:
            self.values[self._textarea] = [data.removeprefix("\n").replace("\n", "\r\n")]
            self._textarea = ""


def read_form(page: Response, button: str) -> tuple[str, dict[str, list[str]]]:
    """Return the action and the values of the first form with a button."""
    forms = re.findall(r"(?s)<form.*?</form>", page.text)
    controls = _Controls()
    controls.feed(next(form for form in forms if f">{button}</button>" in form))
    return controls.action, controls.values


def submit(client: Client, page: Response, button: str, /, **changes: str | list[str]) -> Response:
    """Change fields, press a button, and wait for the job that it starts. `[]` unticks a box."""
    action, values = read_form(page, button)
    page = client.post(action, data=values | changes)
    while "refresh" in page.headers:
        page = client.get(str(page.url))
    return page


def read_errors(page: Response) -> dict[str, str]:
    """Return the error that is shown at each field."""
    pairs = re.findall(r'(?s)<div id="([^"]+)-help">\s*<p class="error">(.*?)</p>', page.text)
    return {name: unescape(text) for name, text in pairs}
