"""Sums by street and steps of order curves, none of which describes fewer than five members.

A visitor can add and subtract all numbers on a page. Each function therefore splits its members
into disjoint groups that are large enough, so that every combination of them is large enough too.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.community.views.energy.types import Slot
from gridpact.core.units import MICRO_PER_CENT

ELSEWHERE = ""
"""Name of the group of all members whose street has no sum of its own."""
_HOUSE_NUMBER = re.compile(r"^\d+\w?,?\s+|[\s,]+\d+(?!\d*\.).*$")


class Step(NamedTuple):
    """A step of a supply or demand curve."""

    price_micro_per_kwh: int
    energy_wh: int


class Quote(NamedTuple):
    """An order of a cleared slot."""

    member: str
    price_micro_per_kwh: int
    energy_wh: int
    traded_wh: int
    second_stage_wh: int = 0
    """The part of `traded_wh` from the auction's second stage."""


def find_street(address: str) -> str:
    """Return an address without its house number.

    >>> [find_street(text) for text in ("Am Bach 4a/2", "12 High Street", "Platz des 8. Mai 1")]
    ['Am Bach', 'High Street', 'Platz des 8. Mai']
    """
    return _HOUSE_NUMBER.sub("", " ".join(address.split()))


def is_anonymous(members: Collection[object]) -> bool:
    """Return whether a sum over these members is empty or has enough of them."""
    return not 0 < len(members) < MEMBERS_MIN


def has_anonymous_fuels(with_fuel: Collection[str], sellers: Collection[str]) -> bool:
    """Return whether the carbon of the members' feed-in may be shown.

    Beside the public feed-in, it gives the output of the plants with a fuel, and that of the rest.
    """
    burning = [member for member in sellers if member in with_fuel]
    others = [member for member in sellers if member not in with_fuel]
    # Few plants with a fuel hide all slots, or the gaps would show when they run.
    is_split_anonymous = is_anonymous(burning) and is_anonymous(others)
    return is_anonymous(with_fuel) and (not burning or is_split_anonymous)


def group_by_street(
    amounts: Mapping[str, tuple[int, int]], streets: Mapping[str, str]
) -> dict[str, list[str]] | None:
    """Split the members that have energy in one direction into groups whose sums may be shown.

    Args:
        amounts: each member's energy in that direction, and the part of it that was shared.
        streets: street by member.

    Returns:
        Members by street or `ELSEWHERE`; None if not even their total may be shown.
    """

    def is_large(members: Collection[str]) -> bool:
        # The community's shared energy is public, and can be subtracted from any of the sums.
        sharing = [member for member in members if amounts[member][1]]
        with_rest = [member for member in members if amounts[member][0] > amounts[member][1]]
        return is_anonymous(members) and is_anonymous(sharing) and is_anonymous(with_rest)

    groups: dict[str, list[str]] = defaultdict(list)
    for member, (energy_wh, _) in amounts.items():
        if energy_wh:
            groups[streets.get(member, ELSEWHERE)].append(member)
    rest = groups.pop(ELSEWHERE, [])
    for street in [street for street, members in groups.items() if not is_large(members)]:
        rest += groups.pop(street)
    # The total minus the streets is the rest, so streets join it until it is large enough.
    while groups and not is_large(rest):
        rest += groups.pop(min(groups, key=lambda street: (len(groups[street]), street)))
    return {**groups, ELSEWHERE: rest} if is_large(rest) else None


def has_anonymous_rest(public: Iterable[Slot], members: Mapping[int, Mapping[str, Slot]]) -> bool:
    """Return whether a rounded figure of a whole day may be shown beside its public slots.

    Their difference describes the hidden slots. These need enough members, unless their energy is
    lost in the rounding, as that of the first plants at dawn is.
    """
    shown_wh = {slot.start_s: slot.bought_wh for slot in public if slot.bought_wh}
    hidden = [pair for s, slots in members.items() if s not in shown_wh for pair in slots.items()]
    if 100 * sum(slot.bought_wh for _, slot in hidden) <= sum(shown_wh.values()):
        return True
    buyers = {member for member, slot in hidden if slot.bought_wh}
    sellers = {member for member, slot in hidden if slot.sold_wh}
    return is_anonymous(buyers) and is_anonymous(sellers)


def merge_quotes(quotes: Iterable[Quote], *, by_stage: bool = False) -> list[Step]:
    """Merge one side's orders, best first, into steps; empty if one to four members traded.

    Traded and untraded energy never share a step, because the traded total is public and would cut
    a piece off it. With `by_stage`, the same holds for the auction's stages. Untraded energy of too
    few members is left out.
    """
    traded, second, untraded = [], [], []
    for member, price, energy_wh, traded_wh, second_stage_wh in quotes:
        second_wh = second_stage_wh if by_stage else 0
        traded.append((member, Step(price, traded_wh - second_wh)))
        second.append((member, Step(price, second_wh)))
        untraded.append((member, Step(price, energy_wh - traded_wh)))
    steps = _merge_parts(traded)
    if not steps and any(part.energy_wh for _, part in traded):
        return []
    return steps + _merge_parts(second) + _merge_parts(untraded)


def _merge_parts(parts: Iterable[tuple[str, Step]]) -> list[Step]:
    groups: list[list[Step]] = [[]]
    members: set[str] = set()
    for member, part in parts:
        if part.energy_wh > 0:
            groups[-1].append(part)
            members.add(member)
        if len(members) == MEMBERS_MIN:
            groups.append([])
            members.clear()
    remainder = groups.pop()
    if groups:
        groups[-1] += remainder
    steps = []
    for group in groups:
        energy_wh = sum(part.energy_wh for part in group)
        value = sum(part.energy_wh * part.price_micro_per_kwh for part in group)
        # Whole cents, because exact means would show single prices when compared with the turnover.
        steps.append(Step(round(value / energy_wh / MICRO_PER_CENT) * MICRO_PER_CENT, energy_wh))
    return steps
