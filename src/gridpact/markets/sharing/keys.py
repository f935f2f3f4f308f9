"""Allocation keys that split one interval's feed-in among the consuming meters.

All energies are integer Wh. Rounding uses the largest-remainder method with ties in the given
order, so callers sort meters by id. No meter is allocated more than it consumes, and the total
never exceeds the feed-in.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.supply.types import WHOLE_PPM


class PairShare[MeterId](NamedTuple):
    """A consuming meter's share of one plant."""

    plant: MeterId
    meter: MeterId
    share_ppm: int


def dynamic(available_wh: int, taken_wh: Sequence[int]) -> list[int]:
    """Split energy in proportion to each meter's consumption.

    >>> dynamic(10_000, [6_000, 3_000, 1_000]), dynamic(10_001, [7_000, 7_000, 7_000])
    ([6000, 3000, 1000], [3334, 3334, 3333])
    """
    return split_by_largest_remainder(min(available_wh, sum(taken_wh)), taken_wh)


def static(available_wh: int, taken_wh: Sequence[int], shares_ppm: Sequence[int]) -> list[int]:
    """Split energy by fixed shares that sum to at most a million; unused shares lapse.

    >>> static(10_000, [6_000, 3_000, 1_000], [500_000, 300_000, 200_000])
    [5000, 3000, 1000]
    """
    parts = _by_shares(available_wh, shares_ppm)
    return [min(part, taken) for part, taken in zip(parts, taken_wh, strict=True)]


def static_then_dynamic(
    available_wh: int, taken_wh: Sequence[int], shares_ppm: Sequence[int]
) -> list[int]:
    """Split by fixed shares, then split the remainder in proportion to unmet consumption.

    >>> static_then_dynamic(10_000, [6_000, 3_000, 1_000], [500_000, 300_000, 200_000])
    [6000, 3000, 1000]
    """
    first = static(available_wh, taken_wh, shares_ppm)
    needed = [taken - part for taken, part in zip(taken_wh, first, strict=True)]
    rest = dynamic(available_wh - sum(first), needed)
    return [part + more for part, more in zip(first, rest, strict=True)]


def by_priority(available_wh: int, taken_wh: Sequence[int], priorities: Sequence[int]) -> list[int]:
    """Serve groups by ascending priority, in proportion to consumption within each group.

    >>> by_priority(7_000, [6_000, 3_000, 1_000], [2, 1, 2])
    [3429, 3000, 571]
    """
    allocated = [0] * len(taken_wh)
    for priority in sorted(set(priorities)):
        rows = [row for row, other in enumerate(priorities) if other == priority]
        parts = dynamic(available_wh - sum(allocated), [taken_wh[row] for row in rows])
        for row, part in zip(rows, parts, strict=True):
            allocated[row] = part
    return allocated


def by_pair(
    fed_in_wh: Sequence[int], taken_wh: Sequence[int], shares_ppm: Sequence[Sequence[int]]
) -> list[list[int]]:
    """Split each plant's energy by that plant's own shares.

    If a meter's shares exceed its consumption, they are all reduced pro rata. `shares_ppm` and the
    result are by plant, then by meter; a plant's shares sum to a million at most.

    >>> by_pair([6_000, 3_000], [4_000, 5_000], [[500_000, 500_000], [1_000_000, 0]])
    [[2000, 3000], [2000, 0]]
    """
    shares = [
        PairShare(plant, meter, share_ppm)
        for plant, row in enumerate(shares_ppm)
        for meter, share_ppm in enumerate(row)
        if share_ppm
    ]
    parts = by_pair_shares(dict(enumerate(fed_in_wh)), dict(enumerate(taken_wh)), shares)
    given = [[0] * len(taken_wh) for _ in fed_in_wh]
    for share, part in zip(shares, parts, strict=True):
        given[share.plant][share.meter] = part
    return given


def by_pair_shares[MeterId](
    fed_in_wh: Mapping[MeterId, int],
    taken_wh: Mapping[MeterId, int],
    shares: Sequence[PairShare[MeterId]],
) -> list[int]:
    """Split as `by_pair` does, for a list of shares; return the energy of each share."""
    parts = offer_pair_shares(fed_in_wh, shares)
    for meter, rows in group_rows([share.meter for share in shares]).items():
        offers = [parts[row] for row in rows]
        used = split_by_largest_remainder(min(sum(offers), taken_wh[meter]), offers)
        for row, part in zip(rows, used, strict=True):
            parts[row] = part
    return parts


def offer_pair_shares[MeterId](
    fed_in_wh: Mapping[MeterId, int], shares: Sequence[PairShare[MeterId]]
) -> list[int]:
    """Return the energy that each share entitles its meter to, before capping at consumption."""
    offers = [0] * len(shares)
    for plant, rows in group_rows([share.plant for share in shares]).items():
        parts = _by_shares(fed_in_wh[plant], [shares[row].share_ppm for row in rows])
        for row, part in zip(rows, parts, strict=True):
            offers[row] = part
    return offers


def group_rows[MeterId](meters: Sequence[MeterId]) -> dict[MeterId, list[int]]:
    """Return, for each distinct meter id, its indices in `meters`."""
    rows = defaultdict(list)
    for row, meter in enumerate(meters):
        rows[meter].append(row)
    return rows


def _by_shares(available_wh: int, shares_ppm: Sequence[int]) -> list[int]:
    """Split energy by shares in ppm; the part that no share covers is not allocated."""
    unshared_ppm = WHOLE_PPM - sum(shares_ppm)
    return split_by_largest_remainder(available_wh, [*shares_ppm, unshared_ppm])[:-1]
