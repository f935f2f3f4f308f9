"""Splitting and merging of certificate bundles, as pure arithmetic on serial number ranges."""

from collections.abc import Sequence
from itertools import zip_longest

from gridpact.core.codec import Hash, Name, Natural, Wire, encode, tagged_hash
from gridpact.core.model.certificates import FREE, NO_TRADE, Bundle, Origin

_TAG = b"gridpact/certificates/v1"


class _Identity(Wire, frozen=True):
    """The fields of a certificate bundle that are hashed to identify it and its ancestry."""

    parents: list[Hash]
    """Lineage hashes of the parents: none after issuance, one after a split, two after a merge."""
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
    """Create a bundle whose lineage hash chains those of its parents.

    Trades of slots without certificates are dropped, so that equal bundles have equal bytes.
    """
    slot_trades = [
        trade if count else NO_TRADE for trade, count in zip(trades, counts, strict=False)
    ]
    if slot_trades.count(NO_TRADE) == len(slot_trades):
        slot_trades = []
    identity = _Identity(list(parents), origin.device, firsts, counts)
    lineage = tagged_hash(_TAG, encode(identity))
    return Bundle(origin, firsts, counts, slot_trades, transfers, locked_by, lineage)


def pad_to_slots(numbers: Sequence[int], slots: int) -> list[int]:
    """Truncate or zero-pad a list to the given number of slots."""
    return [*numbers[:slots], *[0] * (slots - len(numbers))]


def add_by_slot(left: Sequence[int], right: Sequence[int]) -> list[int]:
    """Add two lists of the same slots."""
    return [first + second for first, second in zip(left, right, strict=True)]


def count_by_slot(bundles: Sequence[Bundle], slots: int) -> list[int]:
    """Return the number of certificates that bundles have in each slot of their day."""
    counts = [0] * slots
    for bundle in bundles:
        counts = add_by_slot(counts, pad_to_slots(bundle.counts, slots))
    return counts


def first_come(limit: int, numbers: Sequence[int]) -> list[int]:
    """Allocate `limit` to the requested amounts in order, first come, first served.

    >>> first_come(5, [3, 1, 4])
    [3, 1, 1]
    """
    capped = []
    for number in numbers:
        capped.append(min(number, limit))
        limit -= capped[-1]
    return capped


def split(bundle: Bundle, counts: Sequence[int]) -> tuple[Bundle | None, Bundle | None]:
    """Split the lowest serial numbers of each slot off a bundle.

    Args:
        counts: number of certificates per slot, at most the number in the bundle.

    Returns:
        The taken part and the remainder; None for an empty part.
    """
    taken = pad_to_slots(counts, len(bundle.counts))
    if taken == bundle.counts:
        return bundle, None
    if not any(taken):
        return None, bundle
    left = [have - count for have, count in zip(bundle.counts, taken, strict=True)]
    moved = add_by_slot(bundle.firsts, taken)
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
    """Take unlocked certificates from a member's bundles, in order.

    Args:
        device: device that the certificates must come from; None for any.
        counts: number of certificates per slot; empty for all.

    Returns:
        The taken bundles, which may hold fewer certificates than requested, and the remaining ones.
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
        part_taken, rest = split(bundle, part)
        if part_taken is not None:
            taken.append(part_taken)
        if rest is not None:
            left.append(rest)
    return taken, left


def merge_bundles(bundles: Sequence[Bundle]) -> list[Bundle]:
    """Merge bundles whose serial numbers are contiguous in every slot."""
    result: list[Bundle] = []
    for bundle in sorted(bundles, key=lambda item: (item.origin.device, item.firsts)):
        joined = _merge_pair(result[-1], bundle) if result else None
        if joined is None:
            result.append(bundle)
        else:
            result[-1] = joined
    return result


def _merge_pair(before: Bundle, after: Bundle) -> Bundle | None:
    """Merge two bundles, or return None if their attributes differ or their ranges have a gap."""
    same = (
        before.origin == after.origin
        and before.transfers == after.transfers
        and before.locked_by == after.locked_by
        and len(before.counts) == len(after.counts)
    )
    if not same:
        return None
    trades = _merge_trades(before, after)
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


def _merge_trades(before: Bundle, after: Bundle) -> list[int] | None:
    """Merge two bundles' trade numbers per slot; None if a slot has two different trades."""
    if not before.trades and not after.trades:
        return []
    none = [NO_TRADE] * len(before.counts)
    pairs = list(zip(before.trades or none, after.trades or none, strict=True))
    for (trade, next_trade), count, more in zip(pairs, before.counts, after.counts, strict=True):
        if count and more and trade != next_trade:
            return None
    return [max(pair) for pair in pairs]
