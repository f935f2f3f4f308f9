"""The actions that write, edit and delete the office's news."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.json_lists import write_list
from gridpact.community.views.mail.news import FILE, TEXT_MAX, NewsItem, list_news
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


@dataclass(frozen=True)
class SaveNews(Action[list[NewsItem], NewsItem]):
    """Add an item, or replace the one with an id."""

    day: date
    text: str
    id: str = ""
    name = "save-news"
    title = Message("News")

    def plan(self, office: Office, today: date) -> Plan[list[NewsItem]]:
        """Check the item, and return the others."""
        if not 0 < len(self.text.strip()) <= TEXT_MAX:
            text = Message("Enter a text of at most {limit} characters.", limit=TEXT_MAX)
            raise InputError([Problem("text", text)])
        if not FIRST_DATE < self.day < LAST_DATE:
            raise InputError([Problem("day", Message("Enter a date such as 2027-01-31."))])
        others = _list_others(office, self.id) if self.id else list_news(office.folder)
        return Plan(others, needs_key=False)

    def apply(self, session: Session, preview: list[NewsItem]) -> ActionOutcome[NewsItem]:
        """Store the item."""
        # A counter would give a deleted item's id to a new one, which an old form could replace.
        new_id = compute_digest((session.now, self.day, self.text, preview))[:12]
        item = NewsItem(self.id or new_id, self.day, self.text.strip())
        write_list(session.office.folder / FILE, [item, *preview])
        return ActionOutcome(item, Message("The news item of {day} is saved.", day=self.day))


@dataclass(frozen=True)
class DeleteNews(Action[list[NewsItem], None]):
    """Delete an item."""

    id: str
    name = "delete-news"
    title = Message("News")

    def plan(self, office: Office, today: date) -> Plan[list[NewsItem]]:
        """Return the items that remain."""
        return Plan(_list_others(office, self.id), needs_key=False)

    def apply(self, session: Session, preview: list[NewsItem]) -> ActionOutcome[None]:
        """Store the remaining items."""
        write_list(session.office.folder / FILE, preview)
        return ActionOutcome(None, Message("The news item is deleted."))


def _list_others(office: Office, item_id: str) -> list[NewsItem]:
    items = list_news(office.folder)
    others = [item for item in items if item.id != item_id]
    if len(others) == len(items):
        text = Message("This news item no longer exists. Write a new one if you need it.")
        raise InputError([Problem("", text)])
    return others
