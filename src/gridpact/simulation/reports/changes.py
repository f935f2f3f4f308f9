"""What changed bills after they had been issued: readings, contracts not kept, premiums."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.model import LineKind

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model import BillLine

PENALTIES = frozenset({LineKind.DAMAGES, LineKind.FINE, LineKind.FINE_SHARE})
"""Lines for contracts between two members that were not kept."""


def penalties_nano(lines: Iterable[BillLine]) -> int:
    """Add up damages and fines, + in the member's favour."""
    return sum(line.amount_nano for line in lines if line.kind in PENALTIES)
