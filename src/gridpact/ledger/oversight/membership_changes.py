"""The changes of a membership that give a metering point another price or another holder."""

from collections import defaultdict
from collections.abc import Iterator

from gridpact.ledger.days.types import Membership
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.interfaces import DeferredContext


def list_price_changes(before: Membership, after: Membership) -> Iterator[tuple[int, int]]:
    """Yield each time from which a point has another own price, with that price or else 0."""
    for point, time_s in _list_steps(before, after):
        price = get_own_price(after, point, time_s)
        if price != get_own_price(before, point, time_s):
            yield time_s, price or 0


def list_handovers(
    claimed: DeferredContext, market: str, member: str, before: Membership, after: Membership
) -> Iterator[int]:
    """Yield each time from which a member newly holds a point whose last holder was another."""
    gained = [step for step in _list_steps(before, after) if not holds(before, *step)]
    for point, time_s in gained:
        terms = _index_holders(claimed, market).get(get_identity(point), ())
        holders = [(since_s, holder) for since_s, holder in terms if since_s <= time_s]
        if holders and max(holders)[1] != member:
            yield time_s


def _index_holders(claimed: DeferredContext, market: str) -> dict[str, list[tuple[int, str]]]:
    """Return each point's holders with their first times, as they were before the barrier."""
    name = f"holders/{market}"
    holders: dict[str, list[tuple[int, str]]] | None = claimed.cache.get(name)
    if holders is None:
        holders = claimed.cache[name] = defaultdict(list)
        earlier = claimed.draft.state.draft(claimed.draft.phase)
        for key in earlier.group(f"membership/{market}"):
            for term in earlier.require(key, Membership).participations:
                holders[get_identity(term.meter)].append((term.since_s, owner_of(key)))
    return holders


def get_identity(point: str) -> str:
    """Return a pseudonym without its rank, which the witness ignores too."""
    return point.rpartition("-")[2]


def _list_steps(before: Membership, after: Membership) -> list[tuple[str, int]]:
    """Return the points and times at which a term begins or ends while `after` holds the point."""
    steps: set[tuple[str, int]] = set()
    for membership in (before, after):
        for term in membership.participations:
            steps |= {(term.meter, term.since_s), (term.meter, term.until_s)}
        for price in membership.prices:
            steps |= {(price.point, price.since_s), (price.point, price.until_s)}
    return [step for step in sorted(steps) if holds(after, *step)]


def holds(membership: Membership, point: str, time_s: int) -> bool:
    """Return whether a metering point takes part under a membership at a time."""
    return any(
        term.meter == point and term.since_s <= time_s < term.until_s
        for term in membership.participations
    )


def get_own_price(membership: Membership, point: str, time_s: int) -> int | None:
    """Return the own price of a held metering point at a time, or None."""
    for price in membership.prices if holds(membership, point, time_s) else ():
        if price.point == point and price.since_s <= time_s < price.until_s:
            return price.price_micro_per_kwh
    return None
