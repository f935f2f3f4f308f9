"""What a community agrees on: its key, who takes part how far and how long, who has what share.

A genesis file fixes it for a market on the ledger; `gridpact clear sharing` reads it from a file.
"""

from __future__ import annotations

from collections import defaultdict
from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, Quantity, Text, Wire
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.rules.genesis import Market
from gridpact.markets.sharing.keys import WHOLE_PPM

ALWAYS_S = 2**40
"""End of what has no end."""
WHOLE_PERCENT = 100
MIDDLE = -1
"""As a price: halfway between feed-in and retail less the network fee."""


class SharingKey(IntEnum):
    """How the energy that plants feed in is split."""

    DYNAMIC = 1
    """in proportion to what each meter takes."""
    STATIC = 2
    """by shares agreed in advance."""
    STATIC_THEN_DYNAMIC = 3
    """by shares, and what is left in proportion to what each meter still needs."""
    PRIORITY = 4
    """group after group, each in proportion."""
    PAIRS = 5
    """each plant by shares of its own."""


class Participation(Wire, frozen=True):
    """How a meter takes part from one moment up to another."""

    meter: Name
    since_s: Natural
    until_s: Natural
    percent: Annotated[int, Meta(ge=1, le=WHOLE_PERCENT)]
    """Of what it feeds in and takes; the community has nothing to do with the rest."""
    priority: Quantity
    """Of key PRIORITY: the smallest number is served first."""


class Share(Wire, frozen=True):
    """What part of the energy that is fed in belongs to a meter."""

    meter: Name
    plant: Text
    """Meter whose energy it is, of key PAIRS; empty with other keys, which split the sum."""
    since_s: Natural
    until_s: Natural
    share_ppm: Annotated[int, Meta(ge=0, le=WHOLE_PPM)]


class SharingRules(Wire, frozen=True):
    """Rules of a market in which members place no orders."""

    key: SharingKey
    price_micro_per_kwh: Annotated[int, Meta(ge=MIDDLE, le=QUANTITY_MAX)]
    """Of shared energy, moved into the band where it lies outside; or `MIDDLE`."""
    participations: list[Participation]
    """Meters without any always take part with everything, and have the last priority."""
    shares: list[Share]


KEYS = {key.name.lower().replace("_", "-"): key for key in SharingKey}
"""By name, as files and the command line have it."""
WITH_SHARES = (SharingKey.STATIC, SharingKey.STATIC_THEN_DYNAMIC, SharingKey.PAIRS)
"""Keys that split by shares."""


def sharing_rules(market: Market) -> SharingRules:
    """Return the market's rules of sharing."""
    if not isinstance(market.rules, SharingRules):
        raise TypeError(market.market)
    return market.rules


def market_problems(market: Market) -> list[str]:
    """Return what does not fit together in a market's rules of sharing."""
    return [f"market {market.market}: {each}" for each in rule_problems(sharing_rules(market))]


def rule_problems(rules: SharingRules) -> list[str]:
    """Return what does not fit together: times that overlap, shares above the whole."""
    spans: dict[str, list[tuple[int, int]]] = defaultdict(list)
    for one in rules.participations:
        spans[f"participation of {one.meter}"].append((one.since_s, one.until_s))
    by_plant: dict[str, list[Share]] = defaultdict(list)
    for share in rules.shares:
        of = f" of {share.plant}" if share.plant else ""
        spans[f"share of {share.meter}{of}"].append((share.since_s, share.until_s))
        by_plant[share.plant].append(share)
    found = [
        f"{what} is given twice for the same time; end one before the next begins"
        for what, times in spans.items()
        if _overlap(times)
    ]
    of_pairs = rules.key is SharingKey.PAIRS
    if any(bool(plant) != of_pairs for plant in by_plant):
        found.append(
            "shares of single plants are for key pairs, which has no others; change the key or "
            + ("name the plant of each share" if of_pairs else "leave the plants out")
        )
    for plant, shares in by_plant.items():
        most_ppm = _highest_sum(shares)
        if most_ppm > WHOLE_PPM:
            what = f"shares of {plant}" if plant else "shares"
            found.append(f"{what} sum to {most_ppm} ppm; allowed: up to {WHOLE_PPM}; lower some")
    return found


def _overlap(times: list[tuple[int, int]]) -> bool:
    """Tell whether two spans have a moment in common, or one ends before it begins."""
    ordered = sorted(times)
    ends = [0, *(until_s for _, until_s in ordered)]
    return any(
        since_s < before_s or until_s <= since_s
        for before_s, (since_s, until_s) in zip(ends, ordered, strict=False)
    )


def _highest_sum(shares: list[Share]) -> int:
    """Return the most that shares sum to at any moment."""
    steps = [(share.since_s, share.share_ppm) for share in shares]
    steps += [(share.until_s, -share.share_ppm) for share in shares]
    total = most = 0
    for _, step in sorted(steps):  # at equal times what ends comes first
        total += step
        most = max(most, total)
    return most
