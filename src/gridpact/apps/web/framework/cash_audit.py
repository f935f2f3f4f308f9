"""The office's pages that a cash auditor may read, and their display without the other controls."""

from __future__ import annotations

import re
from html import unescape
from typing import TYPE_CHECKING, Any
from urllib.parse import unquote, urljoin, urlsplit

from litestar.exceptions import HTTPException

if TYPE_CHECKING:
    from litestar import Request

COMPARISON = "/office/reports/readings"
"""The only route on which a cash auditor may send POST. It compares files, and stores nothing."""
READABLE = frozenset(
    {
        "/documents/{name}",
        "/office/closing",
        "/office/closing/{name}",
        "/office/closing/{name}/documents.zip",
        "/office/payments",
        "/office/payments/entries",
        "/office/payments/entries/{label}",
        "/office/payments/files",
        "/office/payments/files/{name}",
        "/office/payments/items/{reference}",
        "/office/payments/reminders/letters/{number}",
        "/office/reports",
        "/office/reports/accountant/{program}",
        "/office/reports/accountant/{program}/file",
        "/office/reports/accounts",
        "/office/reports/invoices",
        COMPARISON,
        "/office/reports/sales",
        "/office/reports/sales/{seller}/{name}",
        "/office/reports/shares",
        "/office/reports/{year}/{name}",
        "/office/reports/{year}/accounts/{name}",
        "/office/reports/{year}/producers/{name}",
        "/record/history",
    }
)
"""Routes on which a cash auditor may send GET. Each must write nothing, and show no secret."""
_OFFICE = re.compile(r"/(office|record|setup)(/|$)")
# Users' text is escaped, so it contains no tag, and neither forms nor links can be nested.
_FORM = re.compile(r"(<form\b[^>]*>).*?</form>", re.DOTALL)
_NAVIGATION = re.compile(r"<nav\b.*?</nav>", re.DOTALL)
_LINK = re.compile(r"(<a\b[^>]*>)(.*?)</a>", re.DOTALL)


def is_permitted(method: str, route: str) -> bool:
    """Return whether a cash auditor may use one of the office's routes."""
    return route in READABLE if method == "GET" else (method, route) == ("POST", COMPARISON)


def remove_closed_controls(page: str, request: Request[Any, Any, Any]) -> str:
    """Remove the controls that a cash auditor cannot use, and turn other closed links into text.

    This works on the finished page, so that no template has to know about the role.
    """

    def is_open(tag: str, attribute: str) -> bool:
        address = urljoin(request.url.path, unescape(_read_attribute(tag, attribute)))
        path = unquote(urlsplit(address).path)
        if not _OFFICE.match(path):
            return True
        try:
            *_, route = request.app.asgi_router.handle_routing(path, "GET")
        except HTTPException:
            return False
        return is_permitted(_read_attribute(tag, "method").upper() or "GET", route)

    def drop_link(link: re.Match[str]) -> str:
        return link[0] if is_open(link[1], "href") else ""

    def disarm_link(link: re.Match[str]) -> str:
        if is_open(link[1], "href"):
            return link[0]
        style = _read_attribute(link[1], "class")
        # A link that stands alone is a command such as "Cancel", unless it is a name or a number.
        before, after = link.string[link.start() - 1], link.string[link.end()]
        is_data = "name" in style.split() or link[2][:1].isdigit()
        is_command = before in ">\n" and after in "<\n" and not is_data
        return "" if is_command or "btn" in style else f'<span class="{style}">{link[2]}</span>'

    page = _FORM.sub(lambda form: form[0] if is_open(form[1], "action") else "", page)
    page = _NAVIGATION.sub(lambda navigation: _LINK.sub(drop_link, navigation[0]), page)
    return _LINK.sub(disarm_link, page)


def _read_attribute(tag: str, name: str) -> str:
    match = re.search(rf'\s{name}="([^"]*)"', tag)
    return match[1] if match else ""
