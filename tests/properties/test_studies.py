"""The array path of a study gives exactly the results of the engine `memory`."""

from collections import Counter
from dataclasses import fields, replace
from datetime import date
from random import Random

import numpy as np
import polars as pl
import pytest
from tests.support import searches

from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    AgentPolicy,
    FeePayer,
    MeteringPolicy,
    Quality,
    Quoting,
    Settlement,
    SlotPrices,
    Tariff,
    TariffWindow,
    TieRule,
)
from gridpact.core.model.grid import CurtailmentRule
from gridpact.core.model.preferences import NO_PREFERENCE, Preference
from gridpact.core.model.routes import RoutingMethod
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import builtin_scenario, load_profiles
from gridpact.simulation.study import ARRAYS, run_study, summarize_run

VILLAGE = builtin_scenario()
BATTERY_HOME = next(member.home for member in VILLAGE.members if member.home)
DAYS = (date(2016, 3, 27), date(2016, 10, 30), date(2016, 6, 9))
"""Days of 23, 25 and 24 hours."""
ACCOUNTS = (
    AccountPolicy(AccountMode.PREPAID, 0, 50_000_000),
    AccountPolicy(AccountMode.PREPAID, 0, 900_000),
    AccountPolicy(AccountMode.CREDIT_LIMIT, 1_500_000, 0),
    AccountPolicy(AccountMode.POSTPAID, 0, 0),
)


def draw_member(rng, member):
    return replace(
        member,
        participant_id=member.participant_id[-rng.randint(5, 8) :].lstrip("-"),
        account=rng.choice(ACCOUNTS),
        agent=AgentPolicy(rng.choice((1, 7)), rng.choice(list(Quoting)), rng.choice((0, 35, 100))),
        home=rng.choice((None, None, BATTERY_HOME)),
        registers=rng.random() < 0.5,
        preference=rng.choice((NO_PREFERENCE, Preference("north", 1, 0), Preference("west", 0, 0))),
    )


def draw_prices(rng, settlement):
    """Draw odd prices; under metered settlement, also negative ones and some without a band."""
    lowest = -60_000 if settlement is Settlement.METERED else 0
    feed_in, fee = rng.randint(lowest, 90_000), rng.choice((0, rng.randint(1, 70_000)))
    return SlotPrices(max(0, feed_in + fee + rng.randint(lowest + 1, 250_000)), feed_in, fee)


def draw_profiles(rng, scenario):
    profiles, numbers = load_profiles(scenario), np.random.default_rng(scenario.seed)
    shape, step_wh = profiles.load_wh.shape, rng.choice((1, 1000))  # Round energies give ties.
    # Some members never use energy, and get no bill.
    is_active = numbers.random((shape[0], 1)) < 0.9
    load_wh, pv_wh = (
        numbers.integers(0, most_wh // step_wh, shape) * step_wh * (numbers.random(shape) < share)
        for most_wh, share in ((6_000, 0.8), (20_000, 0.4))
    )
    load_wh[1:3], pv_wh[1:3] = load_wh[0], 0  # Equal members have equal remainders.
    prices = [draw_prices(rng, scenario.settlement) for _ in range(4)]
    return replace(
        profiles,
        load_wh=load_wh * is_active,
        pv_wh=pv_wh * is_active,
        stated_plant_wh=None,
        stated_quality=numbers.choice(list(Quality), shape, p=(0.9, 0.05, 0.05)).astype(np.uint8),
        prices=tuple(prices[index // 2 % 4] for index in range(len(profiles.slots))),
    )


def draw_scenario(seed, slot_lengths_s):
    """Draw a scenario; consecutive seeds go through the markets, days and kinds of settlement."""
    rng = Random(seed)
    payer = rng.choice((FeePayer.BUYER, FeePayer.SELLER, FeePayer.SHARED))
    members = rng.sample(VILLAGE.members, rng.randint(4, 7))
    limits = replace(VILLAGE.network.limits, loading_max_percent=rng.choice((1, 2, 100)))
    rule = None if seed % 8 == 5 else CurtailmentRule.PRO_RATA
    routing = rng.choice((None, *RoutingMethod))
    network = replace(VILLAGE.network, rule=rule, limits=limits, routing=routing)
    has_grid = seed % 4 in {1, 2}
    scenario = replace(
        VILLAGE,
        seed=seed,
        first_day=DAYS[seed % 3],
        days=rng.choice((1, 2)),
        slot_length_s=rng.choice(slot_lengths_s),
        mechanism=BUILT_IN_ORDER_BOOKS[seed // 2 % len(BUILT_IN_ORDER_BOOKS)],
        gates=1,
        tie=rng.choice(list(TieRule)),
        settlement=(Settlement.METERED, Settlement.FIRM)[seed % 2],
        fee_payer=payer,
        members=tuple(draw_member(rng, m) for m in members),
        metering=MeteringPolicy(late_permille=rng.choice((0, 100, 400))),
        network=network if has_grid else None,
        carbon=VILLAGE.carbon if has_grid and rng.random() < 0.8 else None,
    )
    return replace(scenario, profiles=draw_profiles(rng, scenario))


def compare_paths(scenario, folder):
    """Assert that both paths agree in everything, and count the cases that the scenario has."""
    result = run_scenario(scenario, folder, engine="memory")
    study, expected = run_study(scenario), summarize_run(result)
    assert (study.engine, study.reasons) == (ARRAYS, ())
    for name in {field.name for field in fields(study)} - {"scenario", "engine", "elapsed_s"}:
        value, wanted = getattr(study, name), getattr(expected, name)
        is_equal = value.equals(wanted) if isinstance(value, pl.DataFrame) else value == wanted
        assert is_equal, f"seed {scenario.seed}: {name}: {value} != {wanted}"
    assert study.sum_tables().equals(expected.sum_tables())
    kind = scenario.settlement.name.lower()
    days = study.slots.group_by("billing_day").agg(pl.sum("length_s"))["length_s"]
    assert len(study.accounts) == len(scenario.members)
    billed = {bill.participant_id for bill in result.bills}
    return Counter(
        {
            f"{kind} curtailment": study.slots["curtailed_wh"].sum(),
            f"{kind} correction": sum(bool(note.note.change.total_nano) for note in result.credits),
            f"{kind} carbon": study.carbon.contractual_bought_wh if study.carbon else 0,
            "rejected order": result.receipts.get("INSUFFICIENT_FUNDS", 0),
            "member without a bill": len(study.accounts) - len(billed),
            "battery": study.homes["discharged_wh"].sum(),
            **{f"{length_s // 3600} hours": 1 for length_s in days},
        }
    )


CASES = {"23 hours", "24 hours", "25 hours", "rejected order", "member without a bill", "battery"}
CASES |= {
    f"{kind} {case}"
    for kind in ("metered", "firm")
    for case in ("curtailment", "correction", "carbon")
}


@pytest.mark.parametrize("version", [1, 2])
@searches.cases(
    ("seeds", "slot_lengths_s"),
    [(range(12), (3 * 3600, 4 * 3600))],
    [(range(12, 36), (3600, 7200, 86_400))],
)
def test_every_bill_and_figure_equals_that_of_the_engine_memory(
    seeds, slot_lengths_s, version, tmp_path
):
    cases = Counter()
    for seed in seeds:
        cases += compare_paths(
            replace(draw_scenario(seed, slot_lengths_s), version=version), tmp_path
        )
    assert set(cases) == CASES


def draw_tariff(rng):
    """Draw own prices inside and outside the band, of which the evening has others."""
    usual, evening = ((rng.randint(0, 350_000), rng.randint(-20_000, 200_000)) for _ in range(2))
    window = TariffWindow(frozenset(range(7)), 12 * 60, 24 * 60, *evening)
    inherited = rng.choice(((), (), ("retail",), ("feed_in",)))
    return Tariff("", *usual, 0, rng.choice(((), (window,))), inherited=inherited)


@searches.cases("seeds", [range(6)], [range(6, 40)])
def test_both_paths_agree_if_members_have_tariffs_of_their_own(seeds, tmp_path):
    for seed in seeds:
        scenario, rng = draw_scenario(seed, (3 * 3600, 4 * 3600)), Random(seed)
        first, *others = scenario.members
        members = (first, *(replace(member, tariff=draw_tariff(rng)) for member in others))
        compare_paths(replace(scenario, members=members), tmp_path)


@pytest.mark.parametrize(
    ("account", "orders"),
    [
        pytest.param(AccountPolicy(AccountMode.PREPAID, 0, 300_000), 1, id="exact deposit"),
        pytest.param(AccountPolicy(AccountMode.PREPAID, 0, 299_999), 0, id="small deposit"),
        pytest.param(AccountPolicy(AccountMode.PREPAID, 300_000, 0), 0, id="unread limit"),
    ],
)
def test_both_paths_accept_an_order_up_to_the_same_funds(account, orders, tmp_path):
    member = replace(VILLAGE.members[0], account=account, home=None)
    scenario = replace(
        VILLAGE, days=1, slot_length_s=86_400, members=(member,), network=None, carbon=None
    )
    profiles = load_profiles(scenario)
    load_wh, prices = np.full_like(profiles.load_wh, 1000), (SlotPrices(300_000, 80_000, 0),)
    profiles = replace(profiles, load_wh=load_wh, pv_wh=0 * load_wh, prices=prices)
    scenario = replace(scenario, profiles=profiles)
    compare_paths(scenario, tmp_path)
    assert run_study(scenario).slots["orders"].sum() == orders


def test_the_built_in_village_is_covered_with_late_readings(tmp_path):
    village = replace(VILLAGE, metering=replace(VILLAGE.metering, late_permille=10))
    assert compare_paths(village, tmp_path)["metered correction"]
