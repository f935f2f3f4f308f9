"""Separate selling and buying prices of simulated members: [CESDT23], (5) and (6).

Each price adds a weighted term for the member's energy to the mean of its side's earlier prices.
That much our copy of the paper shows, but it has lost the layout and gives no weights. Ours: the
energy terms are ratios, which scale half the price band, and the means have the weight 1.
"""

from collections import deque
from collections.abc import Mapping
from statistics import fmean


def compute_selling_price(
    mean: int, band: range, weight_percent: int, surplus_wh: int, requested_wh: int
) -> int:
    """Return a seller's price, which is below the mean if its surplus exceeds all requests.

    >>> compute_selling_price(200_000, range(100_000, 300_001), 20, 3_000, 1_000)
    190000
    """
    ratio = (requested_wh - surplus_wh) / (requested_wh + surplus_wh)
    return _add_energy_term(mean, band, weight_percent, ratio)


class BuyingPrices:
    """The prices of requests, which rise from the mean of the last gates' requests."""

    def __init__(self, weight_percent: int, recent_gates: int) -> None:
        self._weight_percent = weight_percent
        self._means: deque[float] = deque(maxlen=recent_gates)
        self._supplied_wh = 0

    def compute_price(self, band: range, demand_wh: int) -> int:
        """Return a buyer's price, which rises with its demand relative to the last supply."""
        mean = fmean(self._means or (band[0], band[-1]))
        ratio = demand_wh / (demand_wh + self._supplied_wh)
        return _add_energy_term(mean, band, self._weight_percent, ratio)

    def record_gate(self, requests: Mapping[int, tuple[int, int]], supplied_wh: int) -> None:
        """Record a gate's requests, as (Wh, price) by member, and the energy that they got."""
        self._means.append(fmean(price for _, price in requests.values()))
        self._supplied_wh = supplied_wh


def _add_energy_term(mean: float, band: range, weight_percent: int, ratio: float) -> int:
    price = round(mean + weight_percent / 100 * (band[-1] - band[0]) / 2 * ratio)
    return min(max(price, band[0]), band[-1])
