"""Table of the prices that members pay to, and get from, their own suppliers."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from pathlib import Path
    from sqlite3 import Connection

    from gridpact.community.tariffs.prices import Comparison


class SupplierPrices(NamedTuple):
    """A member's own comparison prices, for all days. None stands for the community's price."""

    retail_micro_per_kwh: int | None = None
    """Price of energy from the supplier, with network charges and all taxes."""
    feed_in_micro_per_kwh: int | None = None
    """Price that the member gets for energy fed into the grid, without VAT."""

    def apply(self, prices: Comparison) -> Comparison:
        """Return the community's comparison prices with the member's own in their place."""
        retail, feed_in = self
        return prices._replace(
            retail=prices.retail if retail is None else retail,
            feed_in=prices.feed_in if feed_in is None else feed_in,
        )


@cache_query
def _read_all(db: Connection) -> dict[str, SupplierPrices]:
    rows = db.execute("SELECT * FROM supplier_prices")
    return {member: SupplierPrices(*prices) for member, *prices in rows}


def read_supplier_prices(folder: Path) -> defaultdict[str, SupplierPrices]:
    """Return the prices by member id; a member that has entered none has empty ones."""
    return defaultdict(SupplierPrices, _read_all(folder))


def save_supplier_prices(db: Connection, member: str, prices: SupplierPrices) -> None:
    """Replace a member's prices. Empty ones leave no row."""
    db.execute("DELETE FROM supplier_prices WHERE member_id = ?", (member,))
    if prices != SupplierPrices():
        db.execute("INSERT INTO supplier_prices VALUES (?, ?, ?)", (member, *prices))
