"""Tables of payment reminders."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from sqlite3 import Connection

MailState = Literal["unsent", "unconfirmed", "sent"]
"""`unconfirmed`: the letter was handed to the mail server, which did not confirm it."""


@dataclass(frozen=True, slots=True)
class ReminderItem:
    """An overdue invoice on a reminder."""

    number: str
    level: int
    """1 for the invoice's first reminder."""
    cents: int


@dataclass(frozen=True, slots=True)
class Reminder:
    """One letter to one member."""

    id: int
    member: str
    day: date
    due: date
    items: list[ReminderItem]
    mail: MailState = "unsent"

    @property
    def level(self) -> int:
        """The highest level among its invoices."""
        return max(item.level for item in self.items)

    @property
    def cents(self) -> int:
        """The total that it asks for."""
        return sum(item.cents for item in self.items)


def select_reminders(db: Connection) -> list[Reminder]:
    """Return all reminders, the oldest first."""
    items = defaultdict(list)
    for reminder_id, *item in db.execute("SELECT * FROM reminder_items ORDER BY rowid"):
        items[reminder_id].append(ReminderItem(*item))
    return [
        Reminder(key, member, date.fromisoformat(day), date.fromisoformat(due), items[key], mail)
        for key, member, day, due, mail in db.execute("SELECT * FROM reminders ORDER BY id")
    ]


def insert_reminder(db: Connection, reminder: Reminder) -> None:
    """Store a reminder with its items."""
    db.execute(
        "INSERT INTO reminders VALUES (?, ?, ?, ?, ?)",
        (reminder.id, reminder.member, str(reminder.day), str(reminder.due), reminder.mail),
    )
    db.executemany(
        "INSERT INTO reminder_items VALUES (?, ?, ?, ?)",
        [(reminder.id, item.number, item.level, item.cents) for item in reminder.items],
    )


def update_mail_state(db: Connection, reminder_id: int, state: MailState) -> None:
    """Store the delivery state of a reminder's e-mail."""
    db.execute("UPDATE reminders SET mail = ? WHERE id = ?", (state, reminder_id))
