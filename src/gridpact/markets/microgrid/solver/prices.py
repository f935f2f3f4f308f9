"""Pairwise flows and prices that are consistent with the bargained transfers.

Only each microgrid's total transfer is unique. Among the prices that pay it, these are the nearest
to a middle price. If no prices pay it, the remainder is a side payment.
"""

import numpy as np

from gridpact.core.quantize import FloatArray


def proportional_flows(net_sales_kwh: FloatArray) -> FloatArray:
    """Return pro-rata flows in kWh from seller (row) to buyer (column), shape (M, M).

    The result does not depend on names or order, and all traders form one connected graph.

    Args:
        net_sales_kwh: shape (M,), + sold, - purchased; its sum is 0 up to rounding.
    """
    sold, bought = np.maximum(net_sales_kwh, 0.0), np.maximum(-net_sales_kwh, 0.0)
    total = max(sold.sum(), bought.sum())
    if total == 0.0:
        return np.zeros((len(sold), len(sold)))
    flows: FloatArray = np.outer(sold, bought) / total
    return flows


def pair_prices(
    flows_kwh: FloatArray, transfers: FloatArray, middle: float
) -> tuple[FloatArray, FloatArray]:
    """Return pairwise prices and side payments that add up to the given transfers.

    Prices have the shape (M, M), are in currency per kWh, and are NaN where nothing flows. Side
    payments have the shape (M,).

    The prices minimise the sum of flow x (price - middle)^2. Each is middle + theta[seller] minus
    theta[buyer], where L theta is the amount that the middle price leaves unpaid and L is the
    Laplacian of the flows. If the transfers of a connected group do not sum to 0, no prices match
    them exactly, and the difference is a side payment. So is the whole transfer of a microgrid that
    does not trade.

    Args:
        flows_kwh: shape (M, M), >= 0, from row to column; nobody both sells and purchases.
        transfers: shape (M,), currency, + received.
        middle: the reference price, in currency per kWh.

    Ours: our copy of [AEPS22] does not say which of the many possible prices (18) means.
    """
    both = flows_kwh + flows_kwh.T
    trades = np.flatnonzero(both.sum(axis=1) > 0.0)
    net = flows_kwh.sum(axis=1) - flows_kwh.sum(axis=0)
    theta = np.zeros(len(net))
    if trades.size:
        part = both[np.ix_(trades, trades)]
        laplacian = np.diag(part.sum(axis=1)) - part
        unpaid = transfers[trades] - middle * net[trades]
        theta[trades] = np.linalg.lstsq(laplacian, unpaid, rcond=None)[0]
    prices = middle + theta[:, None] - theta[None, :]
    payments = np.where(flows_kwh > 0.0, flows_kwh * prices, 0.0)
    side = transfers - payments.sum(axis=1) + payments.sum(axis=0)
    return np.where(flows_kwh > 0.0, prices, np.nan), side
