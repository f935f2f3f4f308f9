"""Transactions of archiving, and the namespaces whose entries they move."""

from gridpact.core.codec import Name, Natural, Wire
from gridpact.ledger.days.types import GRID_PRICES, Day

PERIOD_NAMESPACES = ("bill", "issued")
"""Archived namespaces with keys `<namespace>/<owner>/<period>`."""
DAY_NAMESPACES = ("day", "timed-prices", GRID_PRICES, "intensities", "carbon-day")
"""Archived namespaces with keys `<namespace>/<market>/<day>`."""
TRADING_DAY_NAMESPACES = (
    *("bill", "credit", "carbon", "corrected-carbon"),
    *("measured", "certificates", "use", "zone-day"),
)
"""Archived namespaces with keys `<namespace>/<owner or zone>/<day>`."""
SLOT_NAMESPACES = ("slot", "shared", "slot-carbon", "lapse", "call", "proposal", "outcome")
"""Archived namespaces with keys `<namespace>/<market>/<start>`."""
ARCHIVED_NAMESPACES = frozenset(
    (
        *PERIOD_NAMESPACES,
        *DAY_NAMESPACES,
        *TRADING_DAY_NAMESPACES,
        *SLOT_NAMESPACES,
        "final-slots",
        "goods-trades",
    )
)


class ArchivePeriod(Wire, frozen=True):
    """Opens the archive of an invoiced period with its bills and the records of their documents."""

    market: Name
    period: Name
    submitted_ms: Natural


class ArchiveDay(Wire, frozen=True):
    """Adds the totals, slots and daily statements of an ended day to a period's archive."""

    market: Name
    day: Day
    period: Name
    submitted_ms: Natural
