"""The result of one window by microgrid, for `gridpact market clear` and `gridpact.clear`."""

from typing import TYPE_CHECKING

import numpy as np
import polars as pl

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.markets.microgrid.solver import MicrogridClearing


def _tabulate(labels: dict[str, object], **amounts: np.ndarray) -> pl.DataFrame:
    """Round to the ledger's billionth, so that a solver's -8.8e-15 is 0, without a sign."""
    rounded = {name: values.ravel().round(9) + 0.0 for name, values in amounts.items()}
    return pl.DataFrame(labels | rounded)


def tabulate_members(ids: Sequence[str | int], cleared: MicrogridClearing) -> pl.DataFrame:
    """Return each microgrid's totals of the window, with money in currency."""
    net_kwh = cleared.together.net_sales_kwh
    return _tabulate(
        {"participant": ids},
        alone=cleared.disagreement_costs,
        together=cleared.net_costs,
        gain=cleared.gains,
        transfer=cleared.transfers.sum(axis=1),
        sold_kwh=net_kwh.clip(0).sum(axis=1),
        bought_kwh=(-net_kwh).clip(0).sum(axis=1),
    )


def tabulate_periods(ids: Sequence[str | int], cleared: MicrogridClearing) -> pl.DataFrame:
    """Return one row per microgrid and period, with money in currency."""
    periods = cleared.transfers.shape[1]
    names = [name for name in ids for _ in range(periods)]
    return _tabulate(
        {"participant": names, "period": np.tile(np.arange(periods), len(ids))},
        alone=cleared.alone.costs,
        together=cleared.together.costs - cleared.transfers,
        transfer=cleared.transfers,
        net_sales_kwh=cleared.together.net_sales_kwh,
    )
