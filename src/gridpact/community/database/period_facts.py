"""The fees and VAT statuses with which each period was invoiced.

Documents are corrected towards these facts, so a later edit of the settings leaves the past alone.
Prices need no such record, because the ledger has them for each day.
"""

from datetime import date
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.cache import cache_query
from gridpact.community.member_types import GroupSteps
from gridpact.community.tariffs.fees import Fee
from gridpact.markets.sharing.days.pricing import CommonPrices

if TYPE_CHECKING:
    from collections.abc import Mapping
    from sqlite3 import Connection


class FeeSchedule(msgspec.Struct, frozen=True):
    """The fees of the settings."""

    label: str
    """The text of `per_month` on invoices."""
    per_month: float | dict[date, float]
    others: dict[str, Fee]


class CancelledState(msgspec.Struct, frozen=True):
    """The state of a period when a document was cancelled. Later edits are corrections."""

    earlier_edits: dict[str, str]
    """The value of each setting that already differed from the invoiced one, by fact."""
    prices: str
    """The prices that had been invoiced."""

    @property
    def earlier_prices(self) -> str | None:
        """The settings' prices, if they already differed."""
        return self.earlier_edits.get("prices")


class PeriodFacts(msgspec.Struct, frozen=True):
    """The facts of an invoiced period."""

    first_day: date
    """The first billed day, which is later than the period's if a market began in it."""
    fees: FeeSchedule
    statuses: dict[str, str | dict[date, str]]
    """The VAT status of the community under "", and those of members by id if they are known."""
    corrected_sellers: frozenset[str] = frozenset()
    """The keys of `statuses` that replace the VAT on the period's documents."""
    accepted: frozenset[str] = frozenset()
    """Members whose fees differed from these facts at an upgrade, and stay as invoiced."""
    are_fees_final: bool = False
    """Whether fees have stopped following the member table, as the period's energy has."""
    cancelled: CancelledState | None = None
    """Set from a cancellation until its replacement."""
    replaced_statuses: dict[date, str | dict[date, str]] = {}
    """The community's earlier VAT statuses, by the day on which a correction replaced them."""
    closed_on: date | None = None
    """The day of the close or of its latest replacement, whatever date the documents have."""
    ended_prices: dict[date, CommonPrices] = {}
    """The common prices of the days that were corrected after they had ended on the ledger."""
    groups: dict[str, GroupSteps] = {}
    """The members' fee groups by id, if a fee names a group."""

    def get_own_status(self, day: date) -> str | dict[date, str]:
        """Return the community's VAT status in this period, as it was recorded on a day."""
        later = [end for end in self.replaced_statuses if day < end]
        return self.replaced_statuses[min(later)] if later else self.statuses[""]


@cache_query
def read_period_facts(db: Connection) -> dict[str, PeriodFacts]:
    """Return the stored facts by period. Version 0.2 closed periods without storing any."""
    rows = db.execute("SELECT period, content FROM period_facts")
    return {period: msgspec.json.decode(content, type=PeriodFacts) for period, content in rows}


def save_period_facts(db: Connection, facts: Mapping[str, PeriodFacts]) -> None:
    """Store or replace the facts of some periods."""
    rows = ((name, msgspec.json.encode(item)) for name, item in facts.items())
    db.executemany("INSERT OR REPLACE INTO period_facts VALUES (?, ?)", rows)
