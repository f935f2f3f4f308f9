"""Claims of [AEPS22] about its case study, on the stand-in day.

The paper's parameters are not in its text, so single amounts cannot match; each test states what it
compares. Expected amounts of the stand-in are those computed before this code existed. All runs are
seeded and give the same numbers everywhere.
"""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.core.model.microgrids import Column
from gridpact.lab.studies.microgrids.bargain import (
    bargain_of,
    misreport,
    null_player,
    split_in_two,
    whole,
    with_feed_in,
    without_green,
)
from gridpact.lab.studies.microgrids.claims import CALIBRATED_MICRO
from gridpact.lab.studies.microgrids.payments import (
    compensated,
    day_surpluses_nano,
    day_transfers_nano,
    delivery_costs,
    outside_tariffs,
    pairs_of,
    totals,
    widest_choice,
)
from gridpact.lab.studies.microgrids.penalties import played_of
from gridpact.lab.studies.microgrids.rolling_day import Day, rolling_day, unified_day
from gridpact.markets.microgrid.agents.sites import PERFECT, STAND_IN, ForecastError
from gridpact.markets.microgrid.io.window import MicrogridWindow, load_microgrids

CASE = Path(__file__).resolve().parents[2] / "src/gridpact/data/microgrids/aeps22.json"
MG1, MG2, MG3, MG4 = range(4)
SEEDS = 10
PERIODS = 24


@cache
def day() -> MicrogridWindow:
    return load_microgrids(CASE)


@cache
def rolling(error: ForecastError, seed: int) -> Day:
    return rolling_day(day(), error, seed)


@cache
def unified(error: ForecastError, seed: int) -> Day:
    return unified_day(day(), error, seed)


def dollars(nano: list[int]) -> list[float]:
    return [each / 1e9 for each in nano]


# The bargain


def test_bargain_is_the_one_computed_before() -> None:
    expected = json.loads(CASE.read_text())["expected"]
    found = bargain_of(whole(day()))
    assert found.alone == pytest.approx(expected["disagreement_cost_usd"], abs=0.001)
    assert found.surplus == pytest.approx(expected["total_surplus_usd"], abs=0.01)
    assert found.after == pytest.approx(expected["net_cost_usd"], abs=0.01)
    assert found.gains == pytest.approx([expected["gain_each_usd"]] * 4, abs=0.01)
    assert max(found.gains) - min(found.gains) < 4e-9
    assert sum(found.transfers) == pytest.approx(0, abs=1e-8)
    assert found.traded_kwh == pytest.approx(expected["traded_kwh"], abs=1)


def test_one_and_four_buy_two_and_three_sell() -> None:
    signs = [kwh > 0 for kwh in bargain_of(whole(day())).net_sales_kwh]
    assert signs == [False, True, True, False]


def test_green_attribute_brings_more_trade() -> None:
    found = bargain_of(whole(without_green(day())))
    assert found.traded_kwh == pytest.approx(75_932.7, abs=1)
    assert found.traded_kwh < bargain_of(whole(day())).traded_kwh


def test_calibrated_feed_in_gives_the_printed_gain() -> None:
    gains = bargain_of(whole(with_feed_in(day(), CALIBRATED_MICRO))).gains
    assert gains == pytest.approx([2133.0] * 4, abs=0.1)


def test_surplus_falls_as_feed_in_rises() -> None:
    prices = (0, 45_000, 60_000, 100_000)
    found = [bargain_of(whole(with_feed_in(day(), price))).surplus for price in prices]
    assert found == pytest.approx([12_007, 9_102, 8_114, 5_238], abs=1)


# Rolling against unified


def test_perfect_forecasts_make_rolling_and_unified_cost_the_same() -> None:
    again, once = rolling(PERFECT, 0), unified(PERFECT, 0)
    assert sum(dollars(again.costs_nano)) == pytest.approx(27_830.69, abs=0.01)
    assert sum(dollars(again.costs_nano)) == pytest.approx(sum(dollars(once.costs_nano)), abs=0.01)
    assert again.penalties_nano == once.penalties_nano == [0] * 4
    assert again.end_nano == once.end_nano == [0] * 4
    assert dollars(once.costs_nano) == pytest.approx(bargain_of(whole(day())).after, abs=0.01)


def test_rolling_cuts_penalties_in_nine_of_ten_seeds() -> None:
    """Of the documented errors, 5 % and 0.9 % for each hour more."""
    pairs = [
        (sum(rolling(STAND_IN, seed).penalties_nano), sum(unified(STAND_IN, seed).penalties_nano))
        for seed in range(SEEDS)
    ]
    assert sum(again < once for again, once in pairs) >= 9
    cut = 1 - sum(again for again, _ in pairs) / sum(once for _, once in pairs)
    assert 0.10 < cut < 0.25


def test_only_sellers_pay_and_both_save() -> None:
    again = [dollars(rolling(STAND_IN, seed).penalties_nano) for seed in range(SEEDS)]
    once = [dollars(unified(STAND_IN, seed).penalties_nano) for seed in range(SEEDS)]
    for number in (MG2, MG3):
        assert sum(each[number] for each in again) < sum(each[number] for each in once)
    for number in (MG1, MG4):
        assert sum(each[number] for each in (*again, *once)) == 0


def test_errors_that_grow_faster_leave_more_to_save() -> None:
    fast = ForecastError(0.05, 0.018)
    seeds = range(3)
    again = sum(sum(rolling(fast, seed).penalties_nano) for seed in seeds)
    once = sum(sum(unified(fast, seed).penalties_nano) for seed in seeds)
    assert 1 - again / once > 0.25


def test_errors_that_do_not_grow_leave_nothing_to_save() -> None:
    """Only the storages differ then, as the two ways wait or do not wait for better news."""
    constant = ForecastError(0.05, 0.0)
    again = sum(dollars(rolling(constant, 0).penalties_nano))
    once = sum(dollars(unified(constant, 0).penalties_nano))
    assert again == pytest.approx(once, rel=0.02)


def test_everything_delivered_or_compensated_balances() -> None:
    """Money between microgrids cancels: what sellers owe is what buyers are told they get."""
    found = rolling(STAND_IN, 0)
    paid = compensated(day(), found)
    assert sum(each.compensation for each in paid) == pytest.approx(
        sum(dollars(found.penalties_nano)), abs=1e-3
    )
    assert [each.who for each in paid if each.missing_kwh] == ["MG1", "MG4"]
    for each in paid:
        assert 0.05 * each.missing_kwh <= each.over <= 0.3 * each.missing_kwh
    for slot in found.slots:
        assert sum(one.transfer_nano for one in slot.agreements) == 0


def test_storages_stay_within_their_limits_in_both() -> None:
    for found in (rolling(STAND_IN, 1), unified(STAND_IN, 1)):
        for slot in found.slots:
            for bid, content in zip(day().bids, slot.content_uwh, strict=True):
                assert bid.storage.content_min_uwh <= content <= bid.storage.content_max_uwh


# What the bargain does not protect against


@pytest.mark.parametrize(
    ("number", "permille", "gain"),
    [
        (MG1, 300, 3012),
        (MG1, 800, 2486),
        (MG1, 1300, 1274),
        (MG1, 0, 3117),
        (MG4, 300, 3121),
    ],
)
def test_buyers_gain_by_telling_less(number: int, permille: int, gain: float) -> None:
    found = misreport(day(), number, permille)
    assert found.honest == pytest.approx(2275.5, abs=0.1)
    assert found.gain == pytest.approx(gain, abs=1)


@pytest.mark.parametrize("number", [MG2, MG3])
@pytest.mark.parametrize("permille", [300, 800, 1300])
def test_sellers_lose_by_any_lie(number: int, permille: int) -> None:
    found = misreport(day(), number, permille)
    assert found.gain < found.honest


def test_truth_is_no_lie() -> None:
    found = misreport(day(), MG1, 1000)
    assert found.gain == pytest.approx(found.honest, abs=1e-6)
    assert found.change == pytest.approx(0, abs=1e-9)


def test_a_microgrid_with_nothing_gains_too() -> None:
    assert null_player(day(), MG4) == pytest.approx(1253, abs=1)
    joins = null_player(day(), None)
    assert joins == pytest.approx(9102.1 / 5, abs=0.1)


def test_who_splits_gains() -> None:
    assert split_in_two(day(), MG4) == pytest.approx(3641, abs=1)


# How to pay


def test_first_periods_can_leave_a_loss_to_share() -> None:
    negative = played_of(rolling(PERFECT, 0), unified(PERFECT, 0)).negative_slots
    assert negative == [21, 22]


def test_savings_left_add_up_to_the_days_bargain() -> None:
    """The paper's first periods do not, by hundreds of dollars."""
    found = rolling(PERFECT, 0)
    by_left = totals(day_transfers_nano(found))
    assert by_left == pytest.approx(bargain_of(whole(day())).transfers, abs=0.001)
    assert sum(day_surpluses_nano(found)) / 1e9 == pytest.approx(9102.13, abs=0.01)
    by_first = totals([[one.transfer_nano for one in slot.agreements] for slot in found.slots])
    apart = [abs(a - b) for a, b in zip(by_first, by_left, strict=True)]
    assert min(apart) > 300
    for shared in day_transfers_nano(found):
        assert sum(shared) == 0


def test_a_slot_without_a_clearing_moves_no_savings() -> None:
    found = rolling(PERFECT, 0)
    holed = Day(found.slots, [*found.windows[:5], None, *found.windows[6:]], found.end_nano)
    shared = day_transfers_nano(holed)
    assert shared[5] == [0] * 4
    assert totals(shared) == pytest.approx(totals(day_transfers_nano(found)), abs=1e-6)


def test_proposer_may_choose_what_a_slot_costs_somebody_alone() -> None:
    found = widest_choice(day(), rolling(PERFECT, 0), MG1)
    assert found.who == "MG1"
    assert found.most - found.least > 100


def test_pair_prices_pay_the_transfers() -> None:
    found = rolling(PERFECT, 0)
    for period, slot in enumerate(found.slots):
        pairs = pairs_of(day(), slot, period)
        assert pairs.side == pytest.approx([0.0] * 4, abs=1e-6)
    outside, every = outside_tariffs(day(), found)
    assert every == 4 * PERIODS
    assert 0 < outside < every


def test_paying_for_deliveries_pays_buyers_twice() -> None:
    costs = delivery_costs(day(), rolling(PERFECT, 0), 12, MG1)
    full, none = costs[-1], costs[0]
    assert full.delivered_share == pytest.approx(1.0)
    assert none.delivered_share == pytest.approx(0.0)
    assert full.paid_by_contract == full.paid_by_delivery
    assert none.paid_by_delivery < 0 < full.paid_by_delivery
    falls = [each.paid_by_delivery for each in costs]
    assert falls == sorted(falls)


def test_paying_for_contracts_makes_buyers_more_than_whole_by_known_amounts() -> None:
    """The network fee that is not paid, and the loss of green energy beyond the green demand."""
    window = day()
    found = rolling(PERFECT, 0)
    costs = delivery_costs(window, found, 12, MG1)
    bought_wh = sum(flow.energy_wh for flow in found.slots[12].agreements[MG1].purchases)
    bid = window.bids[MG1]
    beyond_wh = found.slots[12].agreements[MG1].green_wh - bid.green_demand_wh[12]
    assert beyond_wh > 0
    fee = bought_wh * window.terms.fee_per_side_micro_per_kwh / 1e9
    green = beyond_wh * bid.shortage_micro_per_kwh / 1e9
    saved = costs[-1].paid_by_contract - costs[0].paid_by_contract
    assert saved == pytest.approx(fee + green, rel=0.02)


# The study


def test_study_writes_a_page_with_its_plots_and_numbers(tmp_path: Path) -> None:
    out = tmp_path / "study"
    arguments = ["study", "microgrids", "--seeds", "2", "--day", str(CASE), "--out", str(out)]
    done = CliRunner().invoke(app, [*arguments, "--json"])
    assert done.exit_code == 0, done.output
    numbers = json.loads((out / "numbers.json").read_text())
    assert json.loads(done.stdout)["claims"] == numbers["claims"]
    assert numbers["numbers"]["seeds"] == 2
    page = (out / "index.html").read_text()
    for claim in numbers["claims"]:
        assert {"name", "theirs", "ours", "gap"} == set(claim)
    assert page.count('id="plot-') == 8


def test_study_of_an_unknown_name_is_refused() -> None:
    done = CliRunner().invoke(app, ["study", "weather"])
    assert done.exit_code != 0


def test_day_that_cannot_be_read_is_refused(tmp_path: Path) -> None:
    done = CliRunner().invoke(app, ["study", "microgrids", "--day", str(tmp_path / "none.json")])
    assert done.exit_code != 0


def test_penalties_count_missing_energy_at_retail_and_green_loss() -> None:
    """Equation (19), worked out from what was sold and what was sent."""
    window, found = day(), rolling(STAND_IN, 0)
    for period, slot in enumerate(found.slots):
        retail = window.terms.retail_micro_per_kwh[period]
        for number, agreement in enumerate(slot.agreements):
            owed = 0
            for flow, sent_wh in zip(agreement.sales, slot.sent_wh[number], strict=True):
                buyer = window.bids[window.ids.index(flow.counterparty)]
                price = retail + buyer.shortage_micro_per_kwh
                owed += price * (flow.energy_wh - sent_wh)
            assert slot.penalty_nano[number] == owed


@pytest.mark.parametrize("seed", [0, 4])
def test_unified_plan_is_followed_as_far_as_storages_allow(seed: int) -> None:
    """With forecasts that are far off; in seed 4 a storage would otherwise run over."""
    found = unified(ForecastError(3.0, 0.0), seed)
    planned = found.windows[0]
    assert planned is not None
    given = np.array([[one.discharge_wh for one in slot.agreements] for slot in found.slots])
    wanted = planned.plan[Column.DISCHARGE].T
    assert (given <= wanted).all()
    assert (given < wanted).any()
    for slot in found.slots:
        for bid, content in zip(day().bids, slot.content_uwh, strict=True):
            assert bid.storage.content_min_uwh <= content <= bid.storage.content_max_uwh


def test_stored_energy_that_is_missing_after_the_day_is_paid_for() -> None:
    found = unified(ForecastError(3.0, 0.0), 0)
    for number, bid in enumerate(day().bids):
        missing_uwh = max(0, bid.storage.content_end_uwh - found.slots[-1].content_uwh[number])
        owed = missing_uwh // 10**6 * day().terms.end_micro_per_kwh
        assert found.end_nano[number] == owed
        spent = sum(slot.cost_nano[number] for slot in found.slots)
        assert found.costs_nano[number] == spent + owed
    assert sum(found.end_nano) > 0
