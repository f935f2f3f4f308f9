"""The composite scores of a chain that elects delegates, updated in each settlement round.

Source: [WANG24], 3.3.2, step 3. `ledger.settlement.composite_score` has the formulas.
"""

from collections.abc import Iterable

from gridpact.core.units import floor_divide
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.keys import composite_key, round_energy_key
from gridpact.ledger.settlement.composite_score import (
    NO_ENERGY,
    CompositeParts,
    RoundEnergy,
    composite_micro,
    rate_round,
)
from gridpact.ledger.settlement.scores import Delivery

DELEGATED = "delegates"
"""Name of the voting policy that needs composite scores."""
COMPOSITE_SINCE = 6
"""First version of the rules in which the composite score elects, instead of that of [XIONG23]."""


def has_composite_scores(rules: Rules, draft: Draft) -> bool:
    """Return whether the chain elects its delegates by composite score."""
    return rules.genesis.voting == DELEGATED and rules_version(rules, draft) >= COMPOSITE_SINCE


def add_round_energy(draft: Draft, market: str, day: str, deliveries: Iterable[Delivery]) -> None:
    """Add final deliveries to their sellers' and buyers' totals of a billing day."""
    totals: dict[str, RoundEnergy] = {}
    for delivery in deliveries:
        for owner, metered_wh in (
            (delivery.seller, delivery.given_wh + delivery.seller_excess_wh),
            (delivery.buyer, delivery.taken_wh + delivery.buyer_excess_wh),
        ):
            key = round_energy_key(owner, market, day)
            total = totals.get(key) or draft.get(key, RoundEnergy) or NO_ENERGY
            totals[key] = total.add(delivery.contracted_wh, metered_wh)
    for key, total in totals.items():
        draft.put(key, total)


def update_composite_scores(draft: Draft, market: str, day: str) -> None:
    """Replace a market's composite scores by those of a billing day, and delete its totals.

    A day without any contract changes no score, so it does not unseat the delegates.
    """
    keys = sorted(draft.group(f"round-energy/{market}/{day}"))
    rated = rate_round({owner_of(key): draft.require(key, RoundEnergy) for key in keys})
    for key in keys:
        draft.delete(key)
    if not rated:
        return
    for key in sorted(draft.group(f"composite/{market}")):
        if owner_of(key) not in rated:
            draft.delete(key)
    for member, parts in rated.items():
        draft.put(composite_key(member, market), parts)


def get_composite_score(rules: Rules, draft: Draft, party: str) -> int:
    """Return a party's composite score: the mean over the markets in which it has one, or 0."""
    scores = [
        composite_micro(parts)
        for market in rules.markets
        if (parts := draft.get(composite_key(party, market), CompositeParts)) is not None
    ]
    return floor_divide(sum(scores), len(scores)) if scores else 0
