"""Table of the reasons that members read beside a correction."""

from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from sqlite3 import Connection


def save_reason(db: Connection, places: Iterable[tuple[str, str]], reason: str) -> None:
    """Store why the next documents correct some pairs of member and period. It may be empty."""
    if reason:
        db.executemany(
            "INSERT INTO correction_reasons"
            " VALUES (NULL, ?, ?, ?, (SELECT coalesce(max(id), 0) FROM bills))",
            ((member, period, reason) for member, period in places),
        )


def edit_reasons(db: Connection, edit: Callable[[str], str]) -> None:
    """Replace every stored reason. Issued documents keep theirs."""
    db.create_function("edit", 1, edit)
    db.execute("UPDATE correction_reasons SET reason = edit(reason)")


@cache_query
def read_pending_reasons(db: Connection) -> dict[str, tuple[tuple[str, str], ...]]:
    """Return by member each corrected period with its reason, if no period has been closed since.

    Closing a period bills the corrections, and its documents then hold their reasons.
    """
    rows = db.execute(
        "SELECT member_id, period, reason FROM correction_reasons WHERE NOT EXISTS"
        " (SELECT 1 FROM bills GROUP BY bills.period HAVING min(bills.id) > last_bill_id)"
        " ORDER BY member_id, id"
    )
    return {
        member: tuple((period, reason) for _, period, reason in own)
        for member, own in groupby(rows, itemgetter(0))
    }
