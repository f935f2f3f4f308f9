"""Table of the reasons that members read beside a correction."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection


def save_reason(db: Connection, periods: Iterable[str], reason: str) -> None:
    """Store why some invoiced periods are corrected on the next documents. It may be empty."""
    if reason:
        db.executemany(
            "INSERT INTO correction_reasons"
            " VALUES (NULL, ?, ?, (SELECT coalesce(max(id), 0) FROM bills))",
            ((period, reason) for period in periods),
        )


@cache_query
def read_pending_reasons(db: Connection) -> list[tuple[str, str]]:
    """Return each corrected period with its reason, if no period has been closed since.

    Closing a period bills the corrections, and its documents then hold their reasons.
    """
    rows = db.execute(
        "SELECT period, reason FROM correction_reasons WHERE NOT EXISTS"
        " (SELECT 1 FROM bills GROUP BY bills.period HAVING min(bills.id) > last_bill_id)"
        " ORDER BY id"
    )
    return [(period, reason) for period, reason in rows]
