"""Daily contract volume of each pair of members, and the cap on its effect on scores.

A member that trades with itself under two names (wash trading) would gain credit for free.
Rejecting large volumes would also hit honest neighbours, so only the effect on scores is capped.
"""

from collections.abc import Mapping

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.units import ceil_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.settlement.scores import Delivery


class Partner(Wire, frozen=True):
    """A counterparty and the energy contracted with it, in both directions."""

    counterparty: Name
    energy_wh: Natural


class Partners(Wire, frozen=True):
    """A member's counterparties on one billing day, sorted by id."""

    partners: list[Partner]


def pairs_key(owner: str, market: str, billing_day: str) -> str:
    """Return the state key of a member's `Partners` for a billing day."""
    return f"pairs/{owner}/{market}/{billing_day}"


def pair_wh(draft: Draft, owner: str, other: str, market: str, billing_day: str) -> int:
    """Return the energy that two members have contracted with each other for a day."""
    return _read_totals(draft, pairs_key(owner, market, billing_day)).get(other, 0)


def _read_totals(draft: Draft, key: str) -> dict[str, int]:
    stored = draft.get(key, Partners)
    return (
        {}
        if stored is None
        else {partner.counterparty: partner.energy_wh for partner in stored.partners}
    )


def add_to_pair(
    draft: Draft, market: str, sides: tuple[str, str], energy_wh: Mapping[str, int]
) -> None:
    """Add a contract's Wh per billing day to both parties' pair totals; terminations subtract."""
    for owner, other in (sides, sides[::-1]):
        for day, wh in energy_wh.items():
            key = pairs_key(owner, market, day)
            totals = _read_totals(draft, key)
            totals[other] = totals.get(other, 0) + wh
            partners = [Partner(*item) for item in sorted(totals.items()) if item[1]]
            draft.put_or_delete(key, Partners(partners) if partners else None)


def end_pairs(draft: Draft, market: str, billing_day: str) -> None:
    """Delete the totals of all pairs for a billing day that has ended."""
    for key in draft.group(f"pairs/{market}/{billing_day}"):
        draft.delete(key)


def cap_for_scores(delivery: Delivery, contracted_wh: int, cap_wh: int) -> Delivery:
    """Return the part of a delivery that counts towards scores.

    Of the pair's daily volume `contracted_wh`, at most `cap_wh` counts. Above the cap, every
    contract and shortfall of the day is scaled down pro rata and rounded up, so that no default
    vanishes.
    """
    if contracted_wh <= cap_wh:
        return delivery

    def part(energy_wh: int) -> int:
        return ceil_divide(energy_wh * cap_wh, contracted_wh)

    counted_wh = part(delivery.contracted_wh)
    return delivery._replace(
        contracted_wh=counted_wh,
        given_wh=counted_wh - part(delivery.contracted_wh - delivery.given_wh),
        taken_wh=counted_wh - part(delivery.contracted_wh - delivery.taken_wh),
        seller_excess_wh=part(delivery.seller_excess_wh),
        buyer_excess_wh=part(delivery.buyer_excess_wh),
    )
