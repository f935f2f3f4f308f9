"""A user without a browser, who takes the steps of `KeyboardUser` through an HTTP client."""

from http.cookiejar import CookieJar
from pathlib import Path

import lxml.html
from httpx import Client, Response
from lxml.html import HtmlElement

_BLOCKS = ("td", "th", "dt", "dd", "p", "div", "span", "li", "b", "h1", "h2")
"""Elements that a browser lays out apart from their neighbours."""


def _read_text(element: HtmlElement) -> str:
    return " ".join(element.text_content().split())


class HttpUser:
    """Finds controls by their labels, and keeps its own cookies in a client that users share."""

    def __init__(self, client: Client, downloads: Path) -> None:
        self._client, self._downloads, self._cookies = client, downloads, CookieJar()
        downloads.mkdir(exist_ok=True)

    def open(self, address: str, expected: str) -> None:
        self._show(self._request("GET", address), expected)

    def see(self, expected: str) -> None:
        assert expected in self.read("body"), self._page.base_url

    def press(self, name: str, expected: str, within: HtmlElement | None = None) -> None:
        """Submit the first button, or else follow the first link, whose name starts so."""
        scope = self._page if within is None else within
        control = self._find(name, [*scope.iter("button"), *scope.iter("a")])
        if control.tag == "a":
            self.open(control.get("href"), expected)
            return
        form = self._find_form(control)
        values: dict[str, list[str]] = {}
        pressed = [(control.get("name"), control.get("value"))] if control.get("name") else []
        outside = self._page.xpath("//input[@form = $id]", id=form.get("id", "-"))
        for key, value in [*form.form_values(), *((f.name, f.value) for f in outside), *pressed]:
            values.setdefault(key, []).append(value)
        action = control.get("formaction", form.action)
        if control.get("formmethod", form.method).upper() == "GET":
            self._show(self._request("GET", action, params=values), expected)
        else:
            self._show(self._request("POST", action, data=values, files=self._files), expected)

    def navigate(self, name: str, expected: str) -> None:
        self.press(name, expected, self._page.xpath("//*[@aria-label = 'Main navigation']")[0])

    def save(self, name: str) -> Path:
        address = self._find(name, self._page.iter("a")).get("href")
        path = self._downloads / address.rpartition("/")[2]
        path.write_bytes(self._request("GET", address).content)
        return path

    def type(self, texts: dict[str, str]) -> None:
        """Fill in fields. Dates are typed as in an American browser, such as 05/31/2026."""
        for label, text in texts.items():
            field = self._find_field(label)
            if field.tag == "select":
                field.value = self._find(text, field.iter("option")).get("value")
            elif field.get("type") == "date":
                field.value = "{2}-{0}-{1}".format(*text.split("/"))
            else:
                field.value = text

    def tick(self, label: str) -> None:
        self._find_field(label).checked = True

    def choose(self, label: str) -> None:
        radio = self._find_field(label)
        self._find_form(radio).inputs[radio.name].value = radio.get("value")

    def expand(self, summary: str) -> None:
        self._find(summary, self._page.iter("summary"))

    def attach(self, label: str, path: Path) -> None:
        self._files[self._find_field(label).name] = path.name, path.read_bytes()

    def read_row(self, text: str) -> str:
        return next(row for row in map(_read_text, self._page.iter("tr")) if text in row)

    def read(self, selector: str = "main") -> str:
        return _read_text(next(self._page.iter(selector)))

    def _request(self, method: str, address: str, **options: object) -> Response:
        self._client.cookies = self._cookies
        response = self._client.request(method, address, **options)
        while "refresh" in response.headers:  # a job is running
            response = self._client.get(str(response.url))
        return response

    def _show(self, response: Response, expected: str) -> None:
        self._page = lxml.html.fromstring(response.text, base_url=str(response.url))
        self._page.make_links_absolute()
        for element in self._page.iter(*_BLOCKS):
            element.text, element.tail = f" {element.text or ''}", f" {element.tail or ''}"
        self._files: dict[str, tuple[str, bytes]] = {}
        self.see(expected)

    def _find(self, name: str, elements: object) -> HtmlElement:
        matches = [element for element in elements if _read_text(element).startswith(name)]
        assert matches, f"{self._page.base_url} has no {name}: {self.read()}"
        return matches[0]

    def _find_field(self, text: str) -> HtmlElement:
        label = self._find(text, self._page.iter("label"))
        return label.for_element if label.get("for") else label.find(".//input")

    def _find_form(self, control: HtmlElement) -> HtmlElement:
        if control.get("form"):
            return self._page.get_element_by_id(control.get("form"))
        return next(control.iterancestors("form"))
