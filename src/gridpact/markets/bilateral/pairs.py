"""What two members contract with each other in a billing day, and how much of it moves scores.

Who sells to itself under two names gains credit without a trade. Refusing such contracts would also
refuse those of honest members who trade much with one neighbour, so only scores are bounded.
"""

from __future__ import annotations

from collections.abc import Mapping

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.units import ceil_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.settlement.scores import Delivery


class Partner(Wire, frozen=True):
    """Another member with what was contracted, in both directions."""

    counterparty: Name
    energy_wh: Natural


class Partners(Wire, frozen=True):
    """All with whom a member has contracts for a day, by id."""

    partners: list[Partner]


def pairs_key(owner: str, market: str, billing_day: str) -> str:
    """Return the key of a member's partners of a billing day, kept until it is over."""
    return f"pairs/{owner}/{market}/{billing_day}"


def pair_wh(draft: Draft, owner: str, other: str, market: str, billing_day: str) -> int:
    """Return what two members have contracted with each other for a day."""
    return _known(draft, pairs_key(owner, market, billing_day)).get(other, 0)


def _known(draft: Draft, key: str) -> dict[str, int]:
    held = draft.get(key, Partners)
    return {} if held is None else {one.counterparty: one.energy_wh for one in held.partners}


def add_to_pair(
    draft: Draft, market: str, sides: tuple[str, str], energy_wh: Mapping[str, int]
) -> None:
    """Note with both sides of a contract what it adds to each billing day; its end takes it off."""
    for owner, other in (sides, sides[::-1]):
        for day, wh in energy_wh.items():
            key = pairs_key(owner, market, day)
            known = _known(draft, key)
            known[other] = known.get(other, 0) + wh
            partners = [Partner(*one) for one in sorted(known.items()) if one[1]]
            draft.put_or_delete(key, Partners(partners) if partners else None)


def end_pairs(draft: Draft, market: str, billing_day: str) -> None:
    """Remove the sums of a day that is over."""
    for key in draft.group(f"pairs/{market}/{billing_day}"):
        draft.delete(key)


def scored(delivery: Delivery, contracted_wh: int, most_wh: int) -> Delivery:
    """Return the part of a delivery that moves scores.

    Of two who contract more than they may count all contracts of the day count in proportion, also
    what is missing. Parts are rounded up, so no default vanishes. `contracted_wh` is between these
    two on that day, and `most_wh` of it counts.
    """
    if contracted_wh <= most_wh:
        return delivery

    def part(energy_wh: int) -> int:
        return ceil_divide(energy_wh * most_wh, contracted_wh)

    whole = part(delivery.contracted_wh)
    return delivery._replace(
        contracted_wh=whole,
        given_wh=whole - part(delivery.contracted_wh - delivery.given_wh),
        taken_wh=whole - part(delivery.contracted_wh - delivery.taken_wh),
    )
