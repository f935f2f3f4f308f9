"""A member's daily usage statement: consumption, retired certificates and market-based carbon."""

from __future__ import annotations

from collections.abc import Sequence

from gridpact.core.model.certificates import DailyUse, UseLine
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.settlement.carbon import contractual_ug, covered_wh

NO_USE = DailyUse([], [], [], 0, 0, [])
"""The empty usage statement of a day that has no final slot yet."""


def write_use(
    draft: Draft,
    market: Market,
    owner: str,
    day: str,
    *,
    starts_s: Sequence[int],
    used_wh: Sequence[int],
    retired_wh: Sequence[int],
    lines: Sequence[UseLine] = (),
) -> None:
    """Write a member's daily consumption and retired certificates, and append `lines`."""
    key = use_key(owner, day)
    previous = draft.get(key, DailyUse) or NO_USE
    frontier = draft.extend(owner, key, previous.lines, previous.frontier, lines)
    draft.put(
        key,
        DailyUse(
            list(starts_s),
            list(used_wh),
            list(retired_wh),
            carbon_of_use_ug(market, used_wh, retired_wh),
            previous.lines + len(lines),
            frontier,
        ),
    )


def carbon_of_use_ug(market: Market, used_wh: Sequence[int], retired_wh: Sequence[int]) -> int:
    """Return a member's market-based carbon of a day; 0 if the market has no carbon rules."""
    if market.carbon is None:
        return 0
    return sum(contractual_ug(*covered_wh(used_wh, retired_wh), market.carbon))
