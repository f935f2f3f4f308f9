"""Running counts of each member's certificates, so that scoring need not scan all holdings.

A certificate counts for its holder, even while locked, or for the member that retired it.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence

from gridpact.core.model.certificates import Bundle, OwnCertificates
from gridpact.ledger.certificates.keys import own_key
from gridpact.ledger.kernel import Draft


def count_own(
    draft: Draft, owner: str, day: str, before: Sequence[Bundle], after: Sequence[Bundle]
) -> None:
    """Update a member's certificate count for scoring after its holding of one day changed.

    Do not call this for retirements, because retired certificates still count.
    """
    changes: Counter[str] = Counter()
    for bundle in after:
        changes[bundle.origin.zone] += sum(bundle.counts)
    for bundle in before:
        changes[bundle.origin.zone] -= sum(bundle.counts)
    for zone, change in sorted(changes.items()):
        if change:
            counts = list(own_counts(draft, owner, zone))
            index = bisect_left(counts, (day, 0))
            exists = index < len(counts) and counts[index][0] == day
            count = change + (counts.pop(index)[1] if exists else 0)
            # The count is negative if scoring dropped an expired day before its holdings were
            # removed.
            if count > 0:
                counts.insert(index, (day, count))
            put_own(draft, owner, zone, counts)


def own_counts(draft: Draft, owner: str, zone: str) -> list[tuple[str, int]]:
    """Return how many of a zone's certificates a member holds or retired, by production day."""
    stored = draft.get(own_key(owner, zone), OwnCertificates)
    return stored.counts if stored is not None else []


def put_own(draft: Draft, owner: str, zone: str, counts: list[tuple[str, int]]) -> None:
    """Store a member's daily certificate counts for a zone, or delete the entry if empty."""
    draft.put_or_delete(own_key(owner, zone), OwnCertificates(counts) if counts else None)
