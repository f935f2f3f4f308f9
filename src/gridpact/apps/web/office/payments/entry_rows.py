"""Entries as the pages list them."""

from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.community.database.bank import PENDING, State
from gridpact.community.views.books.labels import name_booking
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.database.bank import Entry
    from gridpact.community.views.books.entries import EntryRow
    from gridpact.community.views.payments.finances import Finances, Subject

Group = Literal["unmatched", "members", "other", "excluded"]
_OTHER_LABELS = {
    "income": Message("Other income"),
    "cost": Message("Other costs"),
    "neutral": Message("Neutral"),
}


class ListedEntry(NamedTuple):
    """An entry with its booking. A positive amount was received."""

    voucher: str
    day: date
    cents: int
    text: str
    group: Group
    label: Message
    category: str = ""
    parts: tuple[tuple[Subject, int], ...] = ()
    """The documents that it pays, with the cents of each."""
    can_undo: bool = True

    @property
    def path(self) -> str:
        """The address of the entry's page."""
        return f"{PATH}/entries/{self.voucher}"

    @property
    def tone(self) -> str:
        """The tone of the label's chip."""
        return {"unmatched": "wait", "members": "ok"}.get(self.group, "")


def list_all_entries(finances: Finances) -> list[ListedEntry]:
    """Return the bank and cash entries, the unmatched ones and then the latest first."""
    entries = [describe_entry(finances, entry) for entry in finances.entries.values()]
    cash = (row for row in finances.other_entries.values() if row.voucher.startswith("C"))
    entries += map(describe_cash_entry, cash)
    return sorted(entries, key=lambda entry: (entry.group == "unmatched", entry.day))[::-1]


def describe_entry(finances: Finances, entry: Entry) -> ListedEntry:
    """Describe a stored or previewed entry."""
    row, other = entry.row, finances.other_entries.get(entry.label)
    # A payer can put any characters in a transfer, including those that reverse the text.
    text = "".join(character if character.isprintable() else " " for character in row.text)
    return ListedEntry(
        entry.label,
        row.day,
        row.cents,
        "" if entry.settles_without_money else text,
        *_classify(entry, other),
        category=other.category if other else "",
        parts=tuple((finances.subjects[name], cents) for name, cents in entry.payment.parts),
        can_undo=entry.state not in {*PENDING, State.VOID},
    )


def describe_cash_entry(row: EntryRow) -> ListedEntry:
    """Describe income or a cost that was entered by hand."""
    listed = ListedEntry(row.voucher, row.day, row.cents, row.text, "excluded", Message("Undone"))
    if row.state == "reversed":
        return listed._replace(can_undo=False)
    return listed._replace(group="other", label=_OTHER_LABELS[row.state], category=row.category)


def _classify(entry: Entry, other: EntryRow | None) -> tuple[Group, Message]:
    by_state: dict[State, tuple[Group, Message]] = {
        State.UNMATCHED: ("unmatched", Message("Unmatched")),
        State.UNDONE: ("unmatched", Message("Unmatched")),
        State.POSSIBLE_DUPLICATE: ("unmatched", Message("Possible duplicate")),
        State.DUPLICATE: ("excluded", Message("Duplicate")),
        State.VOID: ("excluded", Message("Undone")),
    }
    if entry.state in by_state:
        return by_state[entry.state]
    if not (entry.payment.parts or entry.settles_without_money):
        return "other", _OTHER_LABELS.get(other.state if other else "", Message("Bank charges"))
    return "members", name_booking(entry)
