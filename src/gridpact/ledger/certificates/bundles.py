"""Split and merge bundles of certificates. Pure arithmetic on runs of numbers."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest

from gridpact.core.codec import Hash, Name, Natural, Wire, encode, tagged_hash
from gridpact.core.model.certificates import FREE, NO_TRADE, Bundle, Origin

_TAG = b"gridpact/certificates/v1"


class _Identity(Wire, frozen=True):
    """What the lineage of a bundle covers."""

    parents: list[Hash]
    """Empty where the certificates were issued; two where bundles were merged."""
    device: Name
    firsts: list[Natural]
    counts: list[Natural]


def bundle_of(
    origin: Origin,
    firsts: list[int],
    counts: list[int],
    *,
    trades: Sequence[int] = (),
    parents: Sequence[bytes] = (),
    transfers: int = 0,
    locked_by: int = FREE,
) -> Bundle:
    """Return a bundle with these numbers, whose lineage chains that of its parents.

    Trades of slots without certificates are left out, so that equal bundles have equal bytes.
    """
    known = [trade if count else NO_TRADE for trade, count in zip(trades, counts, strict=False)]
    if all(trade == NO_TRADE for trade in known):
        known = []
    identity = _Identity(list(parents), origin.device, firsts, counts)
    lineage = tagged_hash(_TAG, encode(identity))
    return Bundle(origin, firsts, counts, known, transfers, locked_by, lineage)


def fitted(numbers: Sequence[int], slots: int) -> list[int]:
    """Return one number for each of so many slots: those that are missing are 0."""
    return [*numbers[:slots], *[0] * (slots - len(numbers))]


def first_come(most: int, numbers: Sequence[int]) -> list[int]:
    """Return the numbers cut from the end on, so that their sum is at most `most`.

    >>> first_come(5, [3, 1, 4])
    [3, 1, 1]
    """
    found = []
    for number in numbers:
        found.append(min(number, most))
        most -= found[-1]
    return found


def split(bundle: Bundle, counts: Sequence[int]) -> tuple[Bundle | None, Bundle | None]:
    """Take the first certificates of each slot out of a bundle.

    Args:
        counts: how many in each slot, at most what is there.
    Returns:
        What was taken and what is left; None for a part without certificates.
    """
    taken = fitted(counts, len(bundle.counts))
    if taken == bundle.counts:
        return bundle, None
    if not any(taken):
        return None, bundle
    left = [have - count for have, count in zip(bundle.counts, taken, strict=True)]
    moved = [first + count for first, count in zip(bundle.firsts, taken, strict=True)]
    return _child(bundle, bundle.firsts, taken), _child(bundle, moved, left)


def _child(bundle: Bundle, firsts: list[int], counts: list[int]) -> Bundle:
    return bundle_of(
        bundle.origin,
        firsts,
        counts,
        trades=bundle.trades,
        parents=[bundle.lineage],
        transfers=bundle.transfers,
        locked_by=bundle.locked_by,
    )


def take(
    bundles: Sequence[Bundle], device: str | None, counts: Sequence[int]
) -> tuple[list[Bundle], list[Bundle]]:
    """Take free certificates out of what a member holds, first come first.

    Args:
        device: of which; None for any.
        counts: how many in each slot; empty for all.
    Returns:
        Bundles taken, fewer than asked for where there are not enough, and bundles left.
    """
    wanted = list(counts)
    taken, left = [], []
    for bundle in bundles:
        if bundle.locked_by != FREE or device not in (None, bundle.origin.device):
            left.append(bundle)
            continue
        if counts:
            part = [min(pair) for pair in zip(wanted, bundle.counts, strict=False)]
            wanted = [want - got for want, got in zip_longest(wanted, part, fillvalue=0)]
        else:
            part = bundle.counts
        mine, rest = split(bundle, part)
        taken += [mine] if mine is not None else []
        left += [rest] if rest is not None else []
    return taken, left


def merged(bundles: Sequence[Bundle]) -> list[Bundle]:
    """Return the bundles with those joined whose numbers follow each other in every slot."""
    found: list[Bundle] = []
    for bundle in sorted(bundles, key=lambda each: (each.origin.device, each.firsts)):
        joined = _joined(found[-1], bundle) if found else None
        if joined is None:
            found.append(bundle)
        else:
            found[-1] = joined
    return found


def _joined(before: Bundle, after: Bundle) -> Bundle | None:
    """Return two bundles as one; None where anything but their numbers differs, or a gap is."""
    same = (
        before.origin == after.origin
        and before.transfers == after.transfers
        and before.locked_by == after.locked_by
        and len(before.counts) == len(after.counts)
    )
    if not same:
        return None
    trades = _joined_trades(before, after)
    if trades is None:
        return None
    firsts, counts = [], []
    for first, count, next_first, more in zip(
        before.firsts, before.counts, after.firsts, after.counts, strict=True
    ):
        if count and more and first + count != next_first:
            return None
        firsts.append(first if count or not more else next_first)
        counts.append(count + more)
    return bundle_of(
        before.origin,
        firsts,
        counts,
        trades=trades,
        parents=[before.lineage, after.lineage],
        transfers=before.transfers,
        locked_by=before.locked_by,
    )


def _joined_trades(before: Bundle, after: Bundle) -> list[int] | None:
    """Return the trades of two bundles in one list; None where a slot has two."""
    if not before.trades and not after.trades:
        return []
    none = [NO_TRADE] * len(before.counts)
    pairs = list(zip(before.trades or none, after.trades or none, strict=True))
    for (one, other), count, more in zip(pairs, before.counts, after.counts, strict=True):
        if count and more and one != other:
            return None
    return [max(pair) for pair in pairs]
