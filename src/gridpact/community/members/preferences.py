"""The choices that members make themselves, and which need no approval by the office."""

from datetime import datetime
from pathlib import Path

import msgspec

from gridpact.community.backups.restore import Restore
from gridpact.community.members.side_tables import SELF_SERVICE_FILE, SideTable
from gridpact.operations.agents.battery import HomeBattery

_TABLE = SideTable(
    SELF_SERVICE_FILE,
    "preferences",
    """
    CREATE TABLE IF NOT EXISTS preferences (
        member_id TEXT PRIMARY KEY,
        choices TEXT NOT NULL               -- JSON, without the choices that have their default
    ) STRICT;
    """,
)


class Automation(msgspec.Struct, frozen=True):
    """The additional values that a member wants for its home automation."""

    spare_power: bool = False
    """Whether the member takes a part of the expected surplus."""
    battery: HomeBattery | None = None
    """A battery that plans in a sharing community. In a market, the standing instructions count."""


class Preferences(msgspec.Struct, frozen=True, omit_defaults=True):
    """A member's choices."""

    invoices_by_email: bool = True
    """Whether invoices, credit notes and reminders are e-mailed; otherwise they go on paper."""
    letters_by_email: bool = True
    """Whether the office's letters to all members are e-mailed."""
    totals_consent: datetime | None = None
    """When the member agreed to totals over fewer than five members; None without consent."""
    consent_restore: int = 0
    """Number of the folder's latest restore at the time of that consent."""
    automation: Automation = Automation()

    def get_valid_consent(self, restore: Restore) -> datetime | None:
        """Return the time of the consent, unless a restore since then may have lost its end."""
        return self.totals_consent if self.consent_restore == restore.number else None


def read_preferences(folder: Path, member_id: str) -> Preferences:
    """Return a member's choices, which are the defaults until the member makes one."""
    rows = _TABLE.select(folder, "SELECT choices FROM preferences WHERE member_id = ?", member_id)
    return msgspec.json.decode(rows[0]["choices"], type=Preferences) if rows else Preferences()


def read_all_preferences(folder: Path) -> dict[str, Preferences]:
    """Return the choices of the members who have made any, by member id."""
    return {
        row["member_id"]: msgspec.json.decode(row["choices"], type=Preferences)
        for row in _TABLE.select(folder, "SELECT * FROM preferences")
    }


def save_preferences(folder: Path, member_id: str, preferences: Preferences) -> None:
    """Replace a member's choices."""
    choices = msgspec.json.encode(preferences).decode()
    with _TABLE.write(folder) as db:
        db.execute("REPLACE INTO preferences VALUES (?, ?)", (member_id, choices))


def erase_preferences(folder: Path, member_id: str) -> None:
    """Delete the choices of a member who is being erased."""
    _TABLE.erase(folder, "member_id = ?", member_id)
