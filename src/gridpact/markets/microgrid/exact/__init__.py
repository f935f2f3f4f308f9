"""Certified microgrid clearing in integers: validation, repair, proof and surplus sharing.

This package is independent of the solver and of the microgrids' identities.
"""

from gridpact.markets.microgrid.exact.account import Solution, account_of
from gridpact.markets.microgrid.exact.bargain import bargain_of, flows_wh
from gridpact.markets.microgrid.exact.certificate import (
    GAP_PPB_DEFAULT,
    certificate_of,
    plan_of,
    verify,
)
from gridpact.markets.microgrid.exact.exposure import bid_fits, exposure_nano
from gridpact.markets.microgrid.exact.rounding import repair
from gridpact.markets.microgrid.exact.verdicts import ClearingVerdict
from gridpact.markets.microgrid.exact.window import Window, window_of, without_trade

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
