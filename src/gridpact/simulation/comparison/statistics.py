"""Statistics of gains: their inequality among members, and confidence intervals over seeds."""

from functools import cache
from math import cos, pi, sin, sqrt, tan
from typing import TYPE_CHECKING

from gridpact.core.text.formatting import round_money

if TYPE_CHECKING:
    from collections.abc import Sequence

CONFIDENCE = 0.95
COIN_DIGITS = 2
"""A loss counts if it rounds to at least one cent, as in the report of a run."""
ALL_MEMBERS = "all members"
"""Name of the group of all members. Users' group names have no spaces, so they cannot clash."""
SHARE_MAX = {"losing_percent": 100, "gini": 1}
"""Upper limits of the metrics that are shares; their lower limit is 0."""
_BISECTIONS = 60
"""Enough halvings of an angle to reach the precision of a float."""


def compute_gini(gains: Sequence[int]) -> float | None:
    """Return the Gini coefficient of gains that may be negative; None if all are zero.

    The mean absolute difference of all pairs is divided by twice the mean of the absolute gains.
    The usual divisor, twice the mean, gives values above 1 or below 0 when some members lose. The
    normalization is that of Raffinetti, Siletti and Vernizzi, Stat. Methods Appl. 24 (2015). Ours:
    it is not rescaled to reach 1, so that without losses it is the usual coefficient.

    >>> compute_gini([5, 5, 5]), compute_gini([0, 0, 0, 8]), compute_gini([-4, 0, 0, 4])
    (0.0, 0.75, 0.75)
    """
    count, total = len(gains), sum(map(abs, gains))
    if total == 0:
        return None
    weighted = sum((2 * rank - count - 1) * gain for rank, gain in enumerate(sorted(gains), 1))
    return weighted / (count * total)


def describe_gains(gains_nano: Sequence[int]) -> dict[str, float | None]:
    """Return the distribution of some members' gains in one run, by column name."""
    count = len(gains_nano)
    losing = sum(round_money(gain, COIN_DIGITS) < 0 for gain in gains_nano if gain < 0)
    return {
        "members": count,
        "gain_mean_nano": sum(gains_nano) / count,
        "gain_min_nano": min(gains_nano),
        "losing_percent": 100 * losing / count,
        "gini": compute_gini(gains_nano),
    }


def compute_share_interval(mean: float, margin: float, limit: float) -> tuple[float, float]:
    """Return the confidence interval of a mean of shares, which stays between 0 and `limit`.

    This is Wilson's score interval, with the sample size at which a binomial share would have the
    variance observed between the seeds. It tends to the mean ± `margin` as the margin shrinks.

    Args:
        margin: half-width of the interval by Student's t.

    >>> [round(end, 1) for end in compute_share_interval(5, 10, 100)]
    [0.8, 24.8]
    """
    if margin == 0 or not 0 < mean < limit:
        return mean, mean
    # The ends x solve (x - mean)^2 = weight * x * (limit - x).
    weight = margin**2 / (mean * (limit - mean))
    centre = mean + weight * limit / 2
    half = sqrt(margin**2 + (weight * limit / 2) ** 2)
    low, high = (centre - half) / (1 + weight), (centre + half) / (1 + weight)
    return max(0, min(mean, low)), min(limit, max(mean, high))  # against rounding errors


@cache
def compute_margin_factor(count: int) -> float | None:
    """Return the half-width of the confidence interval of a mean, in sample standard deviations.

    This is Student's t quantile divided by the root of `count`. A single value has no interval.

    >>> compute_margin_factor(1), round(compute_margin_factor(4), 3)
    (None, 1.591)
    """
    if count < 2:
        return None
    low, high = 0.0, pi / 2
    for _ in range(_BISECTIONS):
        middle = (low + high) / 2
        if _compute_coverage(middle, count - 1) < CONFIDENCE:
            low = middle
        else:
            high = middle
    return sqrt((count - 1) / count) * tan(low)


def _compute_coverage(angle: float, freedom: int) -> float:
    """Return P(|T| < sqrt(freedom) x tan(angle)) of Student's t, by its finite series in cosines.

    scipy has this function, but a sweep does not depend on scipy and would wait for its import.
    """
    is_odd = freedom % 2
    total, term = 0.0, cos(angle) if is_odd else 1.0
    for power in range(is_odd, freedom - 1, 2):
        total += term
        term *= cos(angle) ** 2 * (power + 1) / (power + 2)
    return 2 / pi * (angle + sin(angle) * total) if is_odd else sin(angle) * total
