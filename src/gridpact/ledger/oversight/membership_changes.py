"""The changes of a membership that give a metering point another price or another holder."""

from __future__ import annotations

from collections.abc import Iterator

from gridpact.ledger.days.types import Membership
from gridpact.ledger.kernel import Draft, owner_of


def list_price_changes(before: Membership, after: Membership) -> Iterator[tuple[int, int]]:
    """Yield each time from which a point has another own price, with that price or else 0."""
    for point, time_s in _list_steps(before, after):
        price = _get_own_price(after, point, time_s)
        if price != _get_own_price(before, point, time_s):
            yield time_s, price or 0


def list_handovers(
    earlier: Draft, market: str, member: str, before: Membership, after: Membership
) -> Iterator[int]:
    """Yield each time from which a member newly holds a point whose last holder was another."""
    gained = [step for step in _list_steps(before, after) if not _holds(before, *step)]
    for point, time_s in gained:
        # The witness ignores the rank in a pseudonym, so another rank is no other metering point.
        identity = point.rpartition("-")[2]
        holders = [
            (term.since_s, owner_of(key))
            for key in earlier.group(f"membership/{market}")
            for term in earlier.require(key, Membership).participations
            if term.since_s <= time_s and term.meter.rpartition("-")[2] == identity
        ]
        if holders and max(holders)[1] != member:
            yield time_s


def _list_steps(before: Membership, after: Membership) -> list[tuple[str, int]]:
    """Return the points and times at which a term begins or ends while `after` holds the point."""
    steps: set[tuple[str, int]] = set()
    for membership in (before, after):
        for term in membership.participations:
            steps |= {(term.meter, term.since_s), (term.meter, term.until_s)}
        for price in membership.prices:
            steps |= {(price.point, price.since_s), (price.point, price.until_s)}
    return [step for step in sorted(steps) if _holds(after, *step)]


def _holds(membership: Membership, point: str, time_s: int) -> bool:
    return any(
        term.meter == point and term.since_s <= time_s < term.until_s
        for term in membership.participations
    )


def _get_own_price(membership: Membership, point: str, time_s: int) -> int | None:
    for price in membership.prices if _holds(membership, point, time_s) else ():
        if price.point == point and price.since_s <= time_s < price.until_s:
            return price.price_micro_per_kwh
    return None
