"""The result of one window by microgrid, for `gridpact market clear` and `gridpact.clear`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
import polars as pl

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.markets.microgrid.solver import MicrogridClearing

_WITHOUT_NOISE = pl.col(pl.Float64).round(9).replace(-0.0, 0.0)
"""Amounts to the ledger's billionth, so that a solver's -8.8e-15 is 0, without a sign."""


def tabulate_members(ids: Sequence[str | int], cleared: MicrogridClearing) -> pl.DataFrame:
    """Return each microgrid's totals of the window, with money in currency."""
    net_kwh = cleared.together.net_sales_kwh
    return pl.DataFrame(
        {
            "participant": ids,
            "alone": cleared.disagreement_costs,
            "together": cleared.net_costs,
            "gain": cleared.gains,
            "transfer": cleared.transfers.sum(axis=1),
            "sold_kwh": net_kwh.clip(0).sum(axis=1),
            "bought_kwh": (-net_kwh).clip(0).sum(axis=1),
        }
    ).with_columns(_WITHOUT_NOISE)


def tabulate_periods(ids: Sequence[str | int], cleared: MicrogridClearing) -> pl.DataFrame:
    """Return one row per microgrid and period, with money in currency."""
    periods = cleared.transfers.shape[1]
    return pl.DataFrame(
        {
            "participant": [name for name in ids for _ in range(periods)],
            "period": np.tile(np.arange(periods), len(ids)),
            "alone": cleared.alone.costs.ravel(),
            "together": (cleared.together.costs - cleared.transfers).ravel(),
            "transfer": cleared.transfers.ravel(),
            "net_sales_kwh": cleared.together.net_sales_kwh.ravel(),
        }
    ).with_columns(_WITHOUT_NOISE)
