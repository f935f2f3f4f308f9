"""Rules of a sharing community: allocation key, price, participations and shares.

A genesis file sets them for a market on the ledger; `gridpact market clear sharing` reads them from
a file.
"""

from collections import defaultdict
from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Wire
from gridpact.core.text.translation import Message, Plain
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.days.membership_index import has_overlap
from gridpact.ledger.days.types import Participation, Share
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.supply.types import WHOLE_PPM

ALWAYS_S = 2**40
"""End time of an open-ended period."""
MIDDLE = -1
"""Sentinel price: the midpoint of the feed-in tariff and retail minus the network fee."""


class SharingKey(IntEnum):
    """Allocation key for the energy that plants feed in."""

    DYNAMIC = 1
    """Allocate in proportion to each meter's consumption."""
    STATIC = 2
    """Allocate by fixed shares agreed in advance."""
    STATIC_THEN_DYNAMIC = 3
    """Allocate by fixed shares, then the remainder in proportion to the unmet consumption."""
    PRIORITY = 4
    """Allocate by priority group, and in proportion to consumption within each group."""
    PAIRS = 5
    """Allocate by separate fixed shares for each plant."""
    CONTRACTS = 6
    """As PAIRS, with the shares and prices of members' supply contracts. It settles only days."""


class SharingRules(Wire, frozen=True):
    """Rules of a market in which members place no orders."""

    key: SharingKey
    price_micro_per_kwh: Annotated[int, Meta(ge=MIDDLE, le=QUANTITY_MAX)]
    """Price of shared energy, clamped to the price band; or `MIDDLE`."""
    participations: list[Participation]
    """Meters without an entry always participate fully, with the lowest priority."""
    shares: list[Share]


KEYS = {
    key.name.lower().replace("_", "-"): key for key in SharingKey if key is not SharingKey.CONTRACTS
}
"""Allocation keys by their names in files and on the command line."""
WITH_SHARES = (SharingKey.STATIC, SharingKey.STATIC_THEN_DYNAMIC, SharingKey.PAIRS)
"""Allocation keys that split the feed-in by the meters' fixed shares."""


def sharing_rules(market: Market) -> SharingRules:
    """Return the rules of a sharing market."""
    if not isinstance(market.rules, SharingRules):
        raise TypeError(market.market)
    return market.rules


def has_supply_contracts(market: Market) -> bool:
    """Return whether a market allocates energy by its members' supply contracts."""
    return isinstance(market.rules, SharingRules) and market.rules.key is SharingKey.CONTRACTS


def market_problems(market: Market) -> list[str]:
    """Return the inconsistencies in a market's sharing rules."""
    return [
        f"market {market.market}: {problem}" for problem in rule_problems(sharing_rules(market))
    ]


def rule_problems(rules: SharingRules) -> list[str | Message]:
    """Return the inconsistencies in sharing rules, such as overlaps or shares above 100 %."""
    days: dict[str, list[tuple[int, int]]] = defaultdict(list)
    for participation in rules.participations:
        days[participation.meter].append((participation.since_s, participation.until_s))
    spans: dict[tuple[str, str], list[tuple[int, int]]] = defaultdict(list)
    by_plant: dict[str, list[Share]] = defaultdict(list)
    for share in rules.shares:
        spans[share.meter, share.plant].append((share.since_s, share.until_s))
        by_plant[share.plant].append(share)
    subjects = [
        Message("participation of {meter}", meter=meter)
        for meter, times in days.items()
        if has_overlap(times)
    ]
    subjects += (
        Message("share of {meter} of {plant}", meter=meter, plant=plant)
        if plant
        else Message("share of {meter}", meter=meter)
        for (meter, plant), times in spans.items()
        if has_overlap(times)
    )
    problems: list[str | Message] = [
        Message(
            "{subject} is given twice for the same time; end one before the next begins",
            subject=subject,
        )
        for subject in subjects
    ]
    of_pairs = rules.key is SharingKey.PAIRS
    if any(bool(plant) != of_pairs for plant in by_plant):
        problems.append(
            "the key pairs requires shares per plant, and no other key accepts them; change the "
            "key or " + ("name the plant of each share" if of_pairs else "leave the plants out")
        )
    for plant, shares in by_plant.items():
        peak_ppm = _highest_sum(shares)
        if peak_ppm > WHOLE_PPM:
            subject = Message("shares of {plant}", plant=plant) if plant else Message("shares")
            problems.append(
                Message(
                    "{shares} sum to {total} ppm; allowed: up to {limit}; lower some",
                    shares=subject,
                    total=Plain(peak_ppm),
                    limit=Plain(WHOLE_PPM),
                )
            )
    return problems


def _highest_sum(shares: list[Share]) -> int:
    """Return the highest total, in ppm, of the shares that are in force at the same time."""
    steps = [(share.since_s, share.share_ppm) for share in shares]
    steps += [(share.until_s, -share.share_ppm) for share in shares]
    total = peak = 0
    # At equal times, a share that ends is sorted before one that begins.
    for _, step in sorted(steps):
        total += step
        peak = max(peak, total)
    return peak
