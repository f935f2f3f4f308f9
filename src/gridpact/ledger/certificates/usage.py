"""A member's daily usage statement: consumption, retired certificates and market-based carbon."""

from collections.abc import Sequence

from gridpact.core.model.certificates import DailyUse, UseLine
from gridpact.ledger.carbon.days import get_carbon_day
from gridpact.ledger.carbon.factors import get_grid_mg_per_kwh
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.settlement.carbon import covered_wh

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
            _compute_carbon_ug(draft, market, day, starts_s, used_wh, retired_wh),
            previous.lines + len(lines),
            frontier,
        ),
    )


def _compute_carbon_ug(
    draft: Draft,
    market: Market,
    day: str,
    starts_s: Sequence[int],
    used_wh: Sequence[int],
    retired_wh: Sequence[int],
) -> int:
    """Return a member's market-based carbon of a day; 0 if the market has no carbon rules."""
    if market.carbon is None:
        return 0
    record = get_carbon_day(draft, market.market, day)
    grid_mg_per_kwh = record.grid_mg_per_kwh if record else get_grid_mg_per_kwh(draft, market, day)
    # Energy from a fuel has no certificates, so its carbon is part of the uncovered consumption.
    mixes = dict(record.residual_mixes) if record else {}
    covered, _ = covered_wh(used_wh, retired_wh)
    return covered * market.carbon.generation_mg_per_kwh + sum(
        max(0, used - retired) * mixes.get(start_s, grid_mg_per_kwh)
        for start_s, used, retired in zip(starts_s, used_wh, retired_wh, strict=True)
    )
