"""Search, filters and pages of a long table."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from urllib.parse import quote, urlencode

from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.core.text.translation import Message

PAGE_ROWS = 50


@dataclass(frozen=True, slots=True)
class Listing[Row]:
    """The rows that match a request's `q` and `filter`, and the `page` of them that is shown."""

    path: str
    query: str
    filter: str
    matches: Sequence[Row]
    page: int
    counts: list[tuple[str, Message, int]]
    """Name, label and number of matches of each filter."""
    kept: Mapping[str, str]
    """Other parameters of the page, which its links and its search keep."""

    @property
    def start(self) -> int:
        """Number of matches on earlier pages."""
        return (self.page - 1) * PAGE_ROWS

    @property
    def rows(self) -> Sequence[Row]:
        """The matches on this page."""
        return self.matches[self.start : self.start + PAGE_ROWS]

    @property
    def tabs(self) -> list[tuple[Message, str, int]]:
        """The filters for `ui.tabs`; those without matches are left out."""
        return [
            (label, self.link(filter_name=name), count)
            for name, label, count in self.counts
            if count or name in {"", self.filter}
        ]

    def link(self, page: int = 1, filter_name: str | None = None) -> str:
        """Return the address of another page or filter, with the same search."""
        name = self.filter if filter_name is None else filter_name
        values = {**self.kept, "q": self.query, "filter": name, "page": page if page > 1 else ""}
        query = urlencode({key: value for key, value in values.items() if value}, quote_via=quote)
        return f"{self.path}?{query}" if query else self.path


def build_listing[Row](
    request: WebRequest,
    rows: Sequence[Row],
    list_texts: Callable[[Row], Iterable[str]] = lambda _: (),
    filters: Mapping[str, tuple[Message, Callable[[Row], bool]]] | None = None,
    kept: Mapping[str, str] | None = None,
) -> Listing[Row]:
    """Select the rows whose texts have every word of the search. Invalid parameters are ignored."""
    parameters, filters = request.query_params, filters or {}
    query = parameters.get("q", "").strip()
    if words := query.casefold().split():
        texts = (" ".join(list_texts(row)).casefold() for row in rows)
        rows = [row for row, text in zip(rows, texts, strict=True) if all(w in text for w in words)]
    groups = {name: list(filter(accepts, rows)) for name, (_, accepts) in filters.items()}
    counts = [(name, filters[name][0], len(group)) for name, group in groups.items()]
    name = parameters.get("filter", "")
    name = name if name in groups else ""
    matches = groups.get(name, rows)
    text = parameters.get("page", "")
    page = int(text) if text.isdecimal() and len(text) < 9 else 1
    page = max(1, min(page, -(-len(matches) // PAGE_ROWS)))
    counts.insert(0, ("", Message("All"), len(rows)))
    return Listing(request.url.path, query, name, matches, page, counts, kept or {})


def spell_amount(cents: int) -> str:
    """Return the ways in which somebody may search for an amount.

    >>> spell_amount(-1205)
    '12.05 12,05'
    """
    whole, rest = divmod(abs(cents), 100)
    return f"{whole}.{rest:02} {whole},{rest:02}"
