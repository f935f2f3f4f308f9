"""`gridpact.market.integer.microgrids` of version 0.1: certified clearing of microgrids."""

from __future__ import annotations

from dataclasses import dataclass, field, fields
from typing import TYPE_CHECKING

import numpy as np

from gridpact.markets.microgrid import exact
from gridpact.markets.microgrid.exact import (
    GAP_PPB_DEFAULT,
    ClearingVerdict,
    Solution,
    account_of,
    bargain_of,
    bid_fits,
    certificate_of,
    exposure_nano,
    flows_wh,
    plan_of,
    repair,
    verify,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.microgrids import MicrogridBid, MicrogridTerms
    from gridpact.core.quantize import IntArray

__all__ = [
    "GAP_PPB_DEFAULT",
    "ClearingVerdict",
    "Solution",
    "Window",
    "account_of",
    "bargain_of",
    "bid_fits",
    "certificate_of",
    "exposure_nano",
    "flows_wh",
    "plan_of",
    "repair",
    "verify",
    "window_of",
    "without_trade",
]


def _make_empty_steps() -> IntArray:
    return np.zeros((0, 1, 1), np.int64)  # Broadcasts to any number of microgrids and periods.


@dataclass(frozen=True, slots=True, eq=False)
class Window(exact.Window):
    """A window with the constructor of version 0.1, in which green demand had no steps."""

    step_wh: IntArray = field(default_factory=_make_empty_steps, kw_only=True)
    step_pico: IntArray = field(default_factory=_make_empty_steps, kw_only=True)


def window_of(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> Window:
    """Return terms and bids as arrays, or raise InputError with all their problems."""
    return _convert_window(exact.window_of(terms, bids))


def without_trade(window: Window) -> Window:
    """Return the same window with nothing to sell and nothing to purchase."""
    return _convert_window(exact.without_trade(window))


def _convert_window(window: exact.Window) -> Window:
    return Window(**{column.name: getattr(window, column.name) for column in fields(window)})
