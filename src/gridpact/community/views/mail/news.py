"""The office's news for its members."""

from datetime import date
from pathlib import Path

import msgspec

from gridpact.community.json_lists import read_list

FILE = "news.json"
TEXT_MAX = 1000


class NewsItem(msgspec.Struct, frozen=True):
    """A short plain text, which members see from its day on."""

    id: str
    day: date
    text: str


def list_news(folder: Path) -> list[NewsItem]:
    """Return all items, the latest first."""
    return sorted(read_list(folder / FILE, NewsItem), key=lambda item: item.day, reverse=True)
