"""Search and paging of a long table, which `office/table_page.html` lays out."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from urllib.parse import urlencode

from gridpact.apps.web.framework.request_context import WebRequest

PAGE_ROWS = 50


@dataclass(frozen=True, slots=True)
class TablePage[Row]:
    """The rows that match a search, and the part of them that is shown."""

    query: str
    matches: Sequence[Row]
    start: int
    previous_path: str
    next_path: str

    @property
    def rows(self) -> Sequence[Row]:
        """The rows on this page."""
        return self.matches[self.start : self.start + PAGE_ROWS]


def select_page[Row](
    request: WebRequest, rows: Sequence[Row], describe: Callable[[Row], str]
) -> TablePage[Row]:
    """Apply the request's parameters `q` and `page`; `describe` returns a row's searchable text."""
    query, text = request.query_params.get("q", "").strip(), request.query_params.get("page", "")
    words = query.casefold().split()
    matches = [row for row in rows if all(word in describe(row).casefold() for word in words)]
    last = max(1, -(-len(matches) // PAGE_ROWS))
    page = min(max(1, int(text[:9]) if text.isdecimal() else 1), last)
    others = [pair for pair in request.query_params.multi_items() if pair[0] != "page"]

    def link(number: int) -> str:
        return f"?{urlencode([*others, ('page', number)])}#table" if 1 <= number <= last else ""

    return TablePage(query, matches, (page - 1) * PAGE_ROWS, link(page - 1), link(page + 1))
