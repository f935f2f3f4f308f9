"""Table of the metering points with which members' ended days were settled and billed.

The ledger drops a day's readings when it ends, and keeps only each member's present terms. A member
gets a record here just before a change would hide how its ended days were settled.
"""

from datetime import date
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.cache import cache_query
from gridpact.community.member_types import Holding

if TYPE_CHECKING:
    from collections.abc import Mapping
    from sqlite3 import Connection


class EndedHoldings(msgspec.Struct, frozen=True):
    """A member's metering points up to a last day. The member table has those of later days."""

    last_day: date
    settled: tuple[Holding, ...]
    """As the ledger's bill lines have them, with the price of a tariff as an own price."""
    billed: tuple[Holding, ...]
    """As the documents have them, or will once they bill the corrections so far."""


@cache_query
def read_ended_holdings(db: Connection) -> dict[str, EndedHoldings]:
    """Return the records by member id."""
    rows = db.execute("SELECT * FROM ended_holdings")
    return {member: msgspec.json.decode(content, type=EndedHoldings) for member, content in rows}


def save_ended_holdings(db: Connection, records: Mapping[str, EndedHoldings]) -> None:
    """Store or replace the records of some members."""
    rows = ((member, msgspec.json.encode(item).decode()) for member, item in records.items())
    db.executemany("INSERT OR REPLACE INTO ended_holdings VALUES (?, ?)", rows)
