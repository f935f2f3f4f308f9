"""Default quotes that follow scarcity, for real and simulated members of an order-book market.

Energy that is not traded is shared anyway, near the middle of the price band, as far as neighbours
have or need any. A default agent quotes the price that it thus expects without a trade. Ours.
"""

from collections import defaultdict
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.core.model import Side
from gridpact.core.units import PERMILLE, SECONDS_PER_DAY

if TYPE_CHECKING:
    from numpy.typing import NDArray

MEMBERS_MIN = 5
"""Smallest number of members whose energy a public sum may describe."""
PAST_DAYS = 14
"""Number of settled days from which the coverage is estimated."""
AGE_MIN_DAYS = 3
"""Age of the latest of those days. Daily files of that age have arrived before a day opens, so a
member that orders late quotes the same price as the others, and gets the same share of the trades.
"""
_QUARTER_S = 900


class PublicSum(NamedTuple):
    """The energy of all members in a past slot."""

    start_s: int
    end_s: int
    import_wh: int
    export_wh: int
    shared_wh: int
    """Energy that members supplied to members; 0 if the slot's sums are withheld."""


class Coverage(NamedTuple):
    """The usual balance of local supply and demand at a time of day."""

    covered_permille: int
    """Share of the demand that neighbours meet."""
    sold_permille: int
    """Share of the supply that neighbours take."""


BALANCED = Coverage(PERMILLE, PERMILLE)
"""The assumption for a slot without public sums: both sides quote the middle of the band."""
UNSHARED = Coverage(0, 0)
"""The assumption that only trades avoid the grid: each side quotes its end of the band."""


def quote_by_scarcity(
    side: Side, band: tuple[int, int], coverage: Coverage, own_band: tuple[int, int] | None = None
) -> int:
    """Return the default quote in a price band. All prices are in micro-currency per kWh.

    Without own prices, a bid is never below an offer, so default orders always match.

    Args:
        own_band: the band at the prices of the member's own supplier, which takes or delivers the
            energy that neighbours do not. If it excludes all of `band`, so does the quote.

    >>> dusk = Coverage(covered_permille=200, sold_permille=1000)
    >>> [quote_by_scarcity(side, (80_000, 270_000), dusk) for side in (Side.BID, Side.OFFER)]
    [251000, 175000]
    >>> quote_by_scarcity(Side.BID, (80_000, 270_000), dusk, own_band=(80_000, 200_000))
    195000
    """
    lowest, highest = band
    own_lowest, own_highest = own_band or band
    middle = (lowest + highest) // 2
    if side == Side.BID:
        quote = own_highest - (own_highest - middle) * coverage.covered_permille // PERMILLE
    else:
        quote = own_lowest + (middle - own_lowest) * coverage.sold_permille // PERMILLE
    if own_band is not None:
        is_bid = side == Side.BID
        quote = min(quote, own_highest, highest) if is_bid else max(quote, own_lowest, lowest)
    return max(0, quote)  # A feed-in price can be negative, but an order's price cannot.


def may_publish_shared(sharing: NDArray[Any], with_rest: NDArray[Any]) -> NDArray[Any]:
    """Return for each slot whether one direction's shared energy describes enough members.

    Args:
        sharing: the number of members that shared energy in that direction.
        with_rest: the number that also used the grid, whose sum a visitor could work out.
    """
    is_rest_safe = (with_rest == 0) | (with_rest >= MEMBERS_MIN)
    is_public: NDArray[Any] = (sharing >= MEMBERS_MIN) & is_rest_safe
    return is_public


def estimate_coverage(
    past: Iterable[PublicSum], starts_s: Iterable[int], length_s: int
) -> dict[int, Coverage]:
    """Return the coverage by slot start, except for times of day without any public sums."""
    by_quarter = defaultdict(list)
    for sums in past:
        if sums.shared_wh:
            for quarter in _list_quarters(sums.start_s, sums.end_s):
                by_quarter[quarter].append(sums)
    coverage = {}
    for start_s in starts_s:
        quarters = _list_quarters(start_s, start_s + length_s)
        similar = [sums for quarter in quarters for sums in by_quarter[quarter]]
        if shared_wh := sum(sums.shared_wh for sums in similar):
            # A grid operator's allocation may exceed the readings by its rounding.
            coverage[start_s] = Coverage(
                PERMILLE * shared_wh // max(shared_wh, sum(sums.import_wh for sums in similar)),
                PERMILLE * shared_wh // max(shared_wh, sum(sums.export_wh for sums in similar)),
            )
    return coverage


def _list_quarters(start_s: int, end_s: int) -> list[int]:
    """Return the quarter hours of the day in an interval; in UTC, as the sun has no summer time."""
    return [at_s % SECONDS_PER_DAY // _QUARTER_S for at_s in range(start_s, end_s, _QUARTER_S)]
