"""Agents forecast only from the past, and their quotes do not depend on other participants."""

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.errors import InvariantError
from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    AgentPolicy,
    Member,
    PlacedOrder,
    Profiles,
    Quoting,
    Side,
    Slot,
    SlotPrices,
)
from gridpact.simulation.agents import quotes, seasonal_path
from gridpact.simulation.scenario import builtin_scenario, load_profiles, slot_prices

PRICES = SlotPrices(
    retail_micro_per_kwh=320_000, feed_in_micro_per_kwh=80_000, network_fee_micro_per_kwh=50_000
)
SELLER, BUYER = 80_000, 270_000
SLOT = Slot(1_465_423_200, 900)


def member(name: str, quoting: Quoting = Quoting.SHADED, shade: int = 25) -> Member:
    return Member(
        participant_id=name,
        bus="",
        load_column="load",
        pv_column="",
        load_nominal_w=0,
        pv_nominal_w=0,
        account=AccountPolicy(AccountMode.PREPAID, 0, 0),
        agent=AgentPolicy(7, quoting, shade),
    )


# Forecasts


def profiles(history: int, slots: int) -> Profiles:
    """Three members; column c has load c, c + 1000, 0 and generation 0, 0, c."""
    columns = np.arange(history + slots, dtype=np.int64)
    nothing = np.zeros_like(columns)
    return Profiles(
        slots=tuple(Slot(i * 3600, 3600) for i in range(slots)),
        days=((0, slots),),
        history=history,
        load_wh=np.stack([columns, columns + 1000, nothing]),
        pv_wh=np.stack([nothing, nothing, columns]),
        sources=(),
    )


def test_forecast_is_the_net_energy_some_days_before() -> None:
    past = profiles(history=48, slots=24)
    assert seasonal_path(past, 24, [1, 1, 1], 5, 1).tolist() == [[-29], [-1029], [29]]
    assert seasonal_path(past, 24, [2, 1, 2], 5, 1).tolist() == [[-5], [-1029], [5]]


def test_forecast_does_not_use_the_slot_or_later_data() -> None:
    past = profiles(history=48, slots=24)
    hidden = replace(past, load_wh=past.load_wh.copy(), pv_wh=past.pv_wh.copy())
    hidden.load_wh[:, 48 + 5 :] = 10**9
    hidden.pv_wh[:, 48 + 5 :] = 10**9
    expected = seasonal_path(past, 24, [1, 1, 2], 5, 1).tolist()
    assert seasonal_path(hidden, 24, [1, 1, 2], 5, 1).tolist() == expected


@pytest.mark.parametrize(
    ("season_days", "index"), [([3, 1, 1], 5), ([0, 1, 1], 5), ([1, 1, 1], 24), ([1, 1, 1], -1)]
)
def test_forecast_outside_the_history_raises_invariant_error(
    season_days: list[int], index: int
) -> None:
    with pytest.raises(InvariantError):
        seasonal_path(profiles(history=48, slots=24), 24, season_days, index, 1)


# Quotes


def test_truthful_quote_is_the_outside_option() -> None:
    seller, buyer = member("a", Quoting.TRUTHFUL), member("b", Quoting.TRUTHFUL)
    offer, bid = quotes([seller, buyer], [120, -80], PRICES, SLOT, seed=1)
    assert (offer.side, offer.energy_wh) == (Side.OFFER, 120)
    assert (bid.side, bid.energy_wh) == (Side.BID, 80)
    assert offer.price_micro_per_kwh == offer.limit_micro_per_kwh == SELLER
    assert bid.price_micro_per_kwh == bid.limit_micro_per_kwh == BUYER


def test_zero_expected_energy_gives_no_quote() -> None:
    assert quotes([member("a"), member("b")], [0, 0], PRICES, SLOT, seed=1) == []


def test_quotes_are_sorted_by_id() -> None:
    members = [member(name) for name in ("c", "a", "b")]
    ids = [quote.participant_id for quote in quotes(members, [1, -1, 2], PRICES, SLOT, seed=1)]
    assert ids == ["a", "b", "c"]


def test_known_quote_is_stable() -> None:
    """A pinned value: any change here changes every golden result."""
    (quote,) = quotes([member("h0-a-017")], np.array([-93]), PRICES, SLOT, seed=20160609)
    assert quote == PlacedOrder("h0-a-017", Side.BID, 252_571, 93, BUYER, 1_465_422_532_951)
    # The submission window opens 15 minutes before the slot, at 1_465_422_300_000 ms.
    assert SLOT.start_s * 1000 - 900_000 <= quote.submitted_ms < SLOT.start_s * 1000


def test_nobody_quotes_where_no_price_serves_both_sides() -> None:
    tight = replace(PRICES, feed_in_micro_per_kwh=BUYER)
    assert quotes([member("a")], [1], tight, SLOT, seed=1) == []


def test_negative_feed_in_tariff_gives_a_limit_of_zero() -> None:
    costly = replace(PRICES, feed_in_micro_per_kwh=-20_000)
    (quote,) = quotes([member("a")], [1], costly, SLOT, seed=1)
    assert quote.limit_micro_per_kwh == 0 <= quote.price_micro_per_kwh


NETS = st.integers(-(2**31) + 1, 2**31 - 1)


@given(
    nets=st.dictionaries(st.from_regex(r"[a-z0-9]{1,6}", fullmatch=True), NETS, max_size=8),
    seed=st.integers(0, 2**63 - 1),
    shade=st.integers(0, 100),
    retail=st.integers(2, 2**31 - 1),
    data=st.data(),
)
def test_quotes_stay_within_the_band(
    nets: dict[str, int], seed: int, shade: int, retail: int, data: st.DataObject
) -> None:
    feed_in = data.draw(st.integers(0, retail - 1))
    fee = data.draw(st.integers(0, retail - feed_in - 1))
    prices = SlotPrices(retail, feed_in, fee)
    members = [member(name, shade=shade) for name in nets]
    band = retail - fee - feed_in
    orders = quotes(members, list(nets.values()), prices, SLOT, seed)
    assert {quote.participant_id for quote in orders} == {name for name in nets if nets[name]}
    for quote in orders:
        net = nets[quote.participant_id]
        limit = feed_in if net > 0 else retail - fee
        shaded = quote.price_micro_per_kwh - limit if net > 0 else limit - quote.price_micro_per_kwh
        assert quote.limit_micro_per_kwh == limit
        assert 0 <= shaded * 100 <= band * shade
        assert quote.energy_wh == abs(net)
        assert (SLOT.start_s - SLOT.length_s) * 1000 <= quote.submitted_ms < SLOT.start_s * 1000


@given(
    st.lists(st.sampled_from("abcdefgh"), unique=True, min_size=1),
    st.randoms(use_true_random=False),
    st.integers(0, 2**63 - 1),
)
def test_quotes_do_not_depend_on_the_others_or_on_order(
    names: list[str], random: object, seed: int
) -> None:
    members = [member(name) for name in names]
    alone = [quote for quoter in members for quote in quotes([quoter], [7], PRICES, SLOT, seed)]
    shuffled = list(members)
    random.shuffle(shuffled)  # type: ignore[attr-defined]
    together = quotes(shuffled, [7] * len(members), PRICES, SLOT, seed)
    assert together == sorted(alone, key=lambda quote: quote.participant_id)


def test_quote_depends_on_seed_member_and_slot() -> None:
    def price(name: str = "a", slot: Slot = SLOT, seed: int = 1) -> int:
        return quotes([member(name)], [7], PRICES, slot, seed)[0].price_micro_per_kwh

    later = Slot(SLOT.end_s, 900)
    assert len({price(), price(name="b"), price(slot=later), price(seed=2)}) == 4


def test_shading_spreads_evenly() -> None:
    """Mean of 4,000 uniform shares of 0..25 %: 12.5 % of the band, +-0.5 % is 4.4 sigma."""
    members = [member(f"m{i}") for i in range(4000)]
    orders = quotes(members, [1] * len(members), PRICES, SLOT, seed=3)
    mean = sum(quote.price_micro_per_kwh - SELLER for quote in orders) / len(orders)
    assert abs(mean / (BUYER - SELLER) - 0.125) < 0.005


def test_nearly_all_members_of_the_village_quote_in_every_slot() -> None:
    scenario = builtin_scenario()
    past = load_profiles(scenario)
    season_days = [entry.agent.season_days for entry in scenario.members]
    total = 0
    for index, slot in enumerate(past.slots):
        net_wh = seasonal_path(past, 96, season_days, index, 1)[:, 0]
        prices = slot_prices(scenario.tariff, scenario.time_zone, slot)
        total += len(quotes(scenario.members, net_wh, prices, slot, scenario.seed))
    assert total > 9_000
