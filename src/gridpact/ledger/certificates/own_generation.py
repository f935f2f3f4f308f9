"""Count the certificates that are a member's own, so that scores need not look at every day.

A certificate counts for who holds it, also while it is locked, and for who has retired it.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence

from gridpact.core.model.certificates import Bundle, OwnCertificates
from gridpact.ledger.certificates.keys import own_key
from gridpact.ledger.kernel import Draft


def count_own(
    draft: Draft, owner: str, day: str, before: Sequence[Bundle], after: Sequence[Bundle]
) -> None:
    """Count what a member's holding of a day of production has gained or lost.

    Retiring is no loss, so it must not be counted here.
    """
    changes: Counter[str] = Counter()
    for bundle in after:
        changes[bundle.origin.zone] += sum(bundle.counts)
    for bundle in before:
        changes[bundle.origin.zone] -= sum(bundle.counts)
    for zone, change in sorted(changes.items()):
        if change:
            counts = list(own_counts(draft, owner, zone))
            place = bisect_left(counts, (day, 0))
            is_there = place < len(counts) and counts[place][0] == day
            count = change + (counts.pop(place)[1] if is_there else 0)
            # Below 0 where the day has expired: scores leave it out before its holdings go.
            if count > 0:
                counts.insert(place, (day, count))
            put_own(draft, owner, zone, counts)


def own_counts(draft: Draft, owner: str, zone: str) -> list[tuple[str, int]]:
    """Return a member's own certificates of a zone, by day of production."""
    held = draft.get(own_key(owner, zone), OwnCertificates)
    return held.counts if held is not None else []


def put_own(draft: Draft, owner: str, zone: str, counts: list[tuple[str, int]]) -> None:
    """Write a member's own certificates of a zone, by day; without any there is no entry."""
    draft.put_or_delete(own_key(owner, zone), OwnCertificates(counts) if counts else None)
