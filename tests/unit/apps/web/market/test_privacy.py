"""No combination of the sums on a real community's market page describes one to four members."""

from collections import Counter
from itertools import product
from random import Random

import numpy as np
import pytest

from gridpact.apps.web.market import privacy
from gridpact.apps.web.market.auction import Auction
from gridpact.apps.web.market.day import hide_deviations
from gridpact.apps.web.market.grid import sum_streets
from gridpact.apps.web.market.privacy import ELSEWHERE, Quote, Step, group_by_street, merge_quotes
from gridpact.community.views.energy.day_table import DayTable, list_slots
from gridpact.community.views.energy.public_sums import sum_public_rows
from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.core.model import Side

SEEDS = range(300)


def slot(import_wh=0, export_wh=0, bought_wh=0, sold_wh=0):
    return Slot(0, 3600, import_wh, export_wh, bought_wh, sold_wh, 0, 0, 0, SlotQuality.MEASURED)


def publish(members):
    rows = {name: np.array(own[2:], dtype=np.int64)[:, None] for name, own in members.items()}
    return list_slots([(0, 3600)], sum_public_rows(DayTable([(0, 3600)], rows)))[0]


def invent_community(rng):
    """Return readings and streets. Each member's energy is a bit of its own, so sums name them."""
    members, streets = {}, {}
    sellers, sharing, covered = rng.choice([0, 0.1, 0.5]), rng.choice([0.8, 1]), rng.random()
    for number in range(rng.randint(3, 40)):
        energy_wh = (rng.random() < 0.9) * 2 << number
        shared_wh = (rng.random() < sharing) * energy_wh // (1 if rng.random() < covered else 2)
        is_seller = rng.random() < sellers
        energies = (0, energy_wh, 0, shared_wh) if is_seller else (energy_wh, 0, shared_wh, 0)
        members[f"m{number}"] = slot(*energies)
        if street := rng.choice(["A", "A", "B", "C", ""]):
            streets[f"m{number}"] = street
    return members, streets


def find_smallest_combination(members, streets):
    """Return the fewest members that any sum or difference of the published numbers depends on."""
    public = publish(members)
    places, smallest = sum_streets(public, members, streets).places, 5
    for metered, shared, power in (
        ("import_wh", "bought_wh", "import_w"),
        ("export_wh", "sold_wh", "export_w"),
    ):
        energies = np.array([getattr(own, metered) for own in members.values()])
        shown = [energies] if getattr(public, metered) else []
        if public.bought_wh:
            shown.append(np.array([getattr(own, shared) for own in members.values()]))
        for place in places:
            if (power_w := getattr(place, power)) is not None:
                shown.append(energies * [name in place.homes for name in members])
                assert shown[-1].sum() == power_w
        for signs in product((-1, 0, 1), repeat=len(shown)) if shown else ():
            smallest = min(smallest, np.count_nonzero(np.array(signs) @ shown) or 5)
    return smallest


def test_no_combination_of_street_sums_and_totals_covers_fewer_than_five():
    communities = [invent_community(Random(seed)) for seed in SEEDS]
    assert {find_smallest_combination(*community) for community in communities} == {5}
    places = (sum_streets(publish(own), own, streets).places for own, streets in communities)
    assert sum(any(place.import_w for place in own) for own in places) > 30


def test_the_search_for_combinations_finds_a_weaker_rule(monkeypatch):
    monkeypatch.setattr(privacy, "MEMBERS_MIN", 4)
    assert any(find_smallest_combination(*invent_community(Random(seed))) < 5 for seed in SEEDS)


def test_a_street_is_hidden_if_the_rest_would_be_one_home():
    streets = {
        f"{street}{n}": street
        for street, size in zip("ABC", (6, 5, 1), strict=True)
        for n in range(size)
    }
    groups = group_by_street(dict.fromkeys(streets, (10, 0)), streets)
    assert {street: len(members) for street, members in groups.items()} == {"A": 6, ELSEWHERE: 6}


def test_the_power_flow_of_a_real_community_does_not_depend_on_single_homes():
    streets = {f"m{number}": "AB"[number % 2] for number in range(12)}
    even = dict.fromkeys(streets, slot(100))
    uneven = even | {"m0": slot(0), "m2": slot(200)}
    first, second = (sum_streets(publish(own), own, streets) for own in (even, uneven))
    assert first == second
    assert first.loads_w["m0"] == (100, 0)
    one_seller = even | {"m0": slot(0, 900)}
    assert sum_streets(publish(one_seller), one_seller, streets).loads_w is None


def test_each_step_of_a_curve_and_their_traded_part_cover_five_members():
    shown = 0
    for rng in map(Random, SEEDS):
        # Each order has two bits, for its traded and its untraded energy. Members may have several.
        owners = [f"m{rng.randrange(14)}" for _ in range(rng.randint(1, 25))]
        cut, quotes = rng.randint(0, len(owners)), []
        for index, owner in enumerate(owners):
            traded_wh = (index <= cut) << 2 * index
            energy_wh = traded_wh + ((index >= cut) << 2 * index + 1)
            quotes.append(Quote(owner, 100_000 + 1_234 * index, energy_wh, traded_wh))
        steps = merge_quotes(quotes)
        for price, energy_wh in steps:
            members = {owner for index, owner in enumerate(owners) if energy_wh >> 2 * index & 3}
            assert len(members) >= 5
            assert price % 10_000 == 0
        ends = np.cumsum([step.energy_wh for step in steps]).tolist()
        assert not steps or sum(quote.traded_wh for quote in quotes) in ends
        shown += bool(steps)
    assert shown > 50


def test_a_step_has_the_mean_price_of_its_energy():
    quotes = [Quote(f"m{n}", 100_000, 100, 100) for n in range(4)] + [
        Quote("m4", 200_000, 600, 600)
    ]
    assert merge_quotes(quotes) == [Step(160_000, 1000)]
    assert merge_quotes(quotes[1:]) == []


@pytest.mark.parametrize(("short", "is_shown"), [(0, True), (1, False), (4, False), (5, True)])
def test_shared_energy_is_hidden_if_few_members_missed_their_contracts(short, is_shown):
    sellers = {f"s{n}": slot(0, 90, 0, 90 if n < short else 100) for n in range(6)}
    buyers = {f"b{n}": slot(500, 0, 100 - 2 * short) for n in range(5)}
    contracts = {
        Side.BID: Counter(dict.fromkeys(buyers, 100)),
        Side.OFFER: Counter(dict.fromkeys(sellers, 100)),
    }
    public = hide_deviations(
        slot(2500, 540, 500, 500), Auction({}, [], contracts), sellers | buyers
    )
    assert (public.import_wh, bool(public.bought_wh)) == (2500, is_shown)
