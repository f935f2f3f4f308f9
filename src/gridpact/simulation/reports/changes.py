"""Changes to issued bills: corrected readings, contract penalties and premiums."""

from typing import TYPE_CHECKING

from gridpact.core.model import LineKind

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model import BillLine

PENALTIES = frozenset({LineKind.DAMAGES, LineKind.FINE, LineKind.FINE_SHARE})
"""Bill line kinds that result from unfulfilled bilateral contracts."""


def penalties_nano(lines: Iterable[BillLine]) -> int:
    """Add up damages and fines, + in the member's favour."""
    return sum(line.amount_nano for line in lines if line.kind in PENALTIES)
