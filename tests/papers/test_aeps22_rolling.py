"""Claims of [AEPS22] about its case study, on the stand-in day.

Our copy lacks the paper's parameters, so single amounts cannot match; each test states what it
compares. Expected amounts of the stand-in are those computed before this code existed. All runs are
seeded and give the same numbers everywhere.
"""

import json
from dataclasses import replace
from functools import cache
from pathlib import Path

import msgspec
import numpy as np
import pytest
from tests.support.searches import cases
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.core.model.microgrids import Column
from gridpact.markets.microgrid.exact import plan_of
from gridpact.markets.microgrid.io.window import MicrogridWindow, load_microgrids
from gridpact.markets.microgrid.simulated.sites import PERFECT, STAND_IN, ForecastError
from gridpact.papers.aeps22.byzantine.alterations import with_chosen_plans
from gridpact.papers.aeps22.byzantine.clearing import market_of
from gridpact.papers.aeps22.microgrids.bargain import (
    bargain_of,
    clear_window,
    misreport,
    null_player,
    split_in_two,
    without_green,
)
from gridpact.papers.aeps22.microgrids.claims import compute_rolling_gains
from gridpact.papers.aeps22.microgrids.payments import (
    compute_compensation,
    day_surpluses_nano,
    day_transfers_nano,
    delivery_costs,
    outside_tariffs,
    pairs_of,
    totals,
    widest_choice,
)
from gridpact.papers.aeps22.microgrids.penalties import summarise_days
from gridpact.papers.aeps22.microgrids.rolling_day import (
    Day,
    alone_day,
    clear,
    rolling_day,
    unified_day,
)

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
def run_unified_day(error: ForecastError, seed: int) -> Day:
    return unified_day(day(), error, seed)


def dollars(nano: list[int]) -> list[float]:
    return [amount / 1e9 for amount in nano]


# The bargain


def test_bargain_is_the_one_computed_before() -> None:
    expected = json.loads(CASE.read_text())["expected"]
    bargain = bargain_of(clear_window(day()))
    assert bargain.alone == pytest.approx(expected["disagreement_cost_usd"], abs=0.001)
    assert bargain.surplus == pytest.approx(expected["total_surplus_usd"], abs=0.01)
    assert bargain.after == pytest.approx(expected["net_cost_usd"], abs=0.01)
    assert bargain.gains == pytest.approx([expected["gain_each_usd"]] * 4, abs=0.01)
    assert max(bargain.gains) - min(bargain.gains) < 4e-9
    assert sum(bargain.transfers) == pytest.approx(0, abs=1e-8)
    assert bargain.traded_kwh == pytest.approx(expected["traded_kwh"], abs=1)


def test_one_and_four_buy_two_and_three_sell() -> None:
    signs = [kwh > 0 for kwh in bargain_of(clear_window(day())).net_sales_kwh]
    assert signs == [False, True, True, False]


def test_green_attribute_brings_more_trade() -> None:
    bargain = bargain_of(clear_window(without_green(day())))
    assert bargain.traded_kwh == pytest.approx(75_932.7, abs=1)
    assert bargain.traded_kwh < bargain_of(clear_window(day())).traded_kwh


def with_feed_in(window: MicrogridWindow, micro_per_kwh: int) -> MicrogridWindow:
    terms = msgspec.structs.replace(window.terms, feed_in_micro_per_kwh=[micro_per_kwh] * 24)
    return MicrogridWindow(window.ids, terms, window.bids)


def test_surplus_falls_as_feed_in_rises() -> None:
    prices = (0, 45_000, 60_000, 100_000)
    surpluses = [bargain_of(clear_window(with_feed_in(day(), price))).surplus for price in prices]
    assert surpluses == pytest.approx([12_007, 9_102, 8_114, 5_238], abs=1)


# Rolling against unified


def test_perfect_forecasts_make_rolling_and_unified_cost_the_same() -> None:
    again, once = rolling(PERFECT, 0), run_unified_day(PERFECT, 0)
    assert sum(dollars(again.costs_nano)) == pytest.approx(27_830.69, abs=0.01)
    assert sum(dollars(again.costs_nano)) == pytest.approx(sum(dollars(once.costs_nano)), abs=0.01)
    assert again.penalties_nano == once.penalties_nano == [0] * 4
    assert again.end_nano == once.end_nano == [0] * 4
    assert dollars(once.costs_nano) == pytest.approx(
        bargain_of(clear_window(day())).after, abs=0.01
    )


def test_rolling_gains_are_the_difference_to_independent_days_without_trade() -> None:
    traded = rolling(PERFECT, 0)
    summary = summarise_days(traded, run_unified_day(PERFECT, 0))
    gains = compute_rolling_gains(bargain_of(clear_window(day())), summary)
    alone_nano = [
        rolling_day(MicrogridWindow((name,), day().terms, (bid,)), PERFECT, 0).costs_nano[0]
        for name, bid in zip(day().ids, day().bids, strict=True)
    ]
    assert gains == pytest.approx(np.subtract(alone_nano, traded.costs_nano) / 1e9, abs=0.01)
    assert gains == pytest.approx([1_910, 2_689, 2_667, 1_837], abs=1)


def test_rolling_gains_are_equal_without_storage() -> None:
    change = msgspec.structs.replace
    bids = tuple(change(bid, storage=change(bid.storage, energy_max_wh=0)) for bid in day().bids)
    window = MicrogridWindow(day().ids, day().terms, bids)
    summary = summarise_days(rolling_day(window, PERFECT, 0), unified_day(window, PERFECT, 0))
    gains = compute_rolling_gains(bargain_of(clear_window(window)), summary)
    assert gains == pytest.approx([2_127.13] * 4, abs=0.01)


def test_a_leaders_choice_in_one_hour_raises_its_gain_over_the_day(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    honest = rolling(PERFECT, 0)
    market = market_of(day())
    proof = with_chosen_plans(market, market.solve(), "mg2").certificate
    first = replace(honest.windows[0], certificate=proof, plan=plan_of(proof, 4, PERIODS))
    monkeypatch.setattr(
        "gridpact.papers.aeps22.microgrids.rolling_day.clear",
        lambda terms, bids: first if terms == day().terms else clear(terms, bids),
    )
    chosen = rolling_day(day(), PERFECT, 0)
    saved = np.subtract(honest.costs_nano, chosen.costs_nano) / 1e9
    assert saved[MG2] == pytest.approx(47, abs=1)
    assert sum(saved) == pytest.approx(0, abs=0.01)


def test_a_day_without_trade_costs_what_the_bargain_assumes() -> None:
    alone = alone_day(day(), PERFECT, 0)
    assumed = rolling(PERFECT, 0).windows[0].certificate.alone_cost_nano
    assert alone.costs_nano == pytest.approx(assumed, abs=10**7)
    assert not any(
        own.sales or own.transfer_nano for slot in alone.slots for own in slot.agreements
    )


def test_every_hour_lowers_all_costs_equally() -> None:
    for clearing in rolling(PERFECT, 0).windows:
        share = clearing.first_surplus_nano / 4
        assert clearing.first_gains_nano == pytest.approx([share] * 4, abs=3)


def test_rolling_cuts_penalties_in_nine_of_ten_seeds() -> None:
    """Uses the documented forecast errors: 5 %, plus 0.9 % for each hour of lead time."""
    pairs = [
        (
            sum(rolling(STAND_IN, seed).penalties_nano),
            sum(run_unified_day(STAND_IN, seed).penalties_nano),
        )
        for seed in range(SEEDS)
    ]
    assert sum(again < once for again, once in pairs) >= 9
    cut = 1 - sum(again for again, _ in pairs) / sum(once for _, once in pairs)
    assert 0.10 < cut < 0.25


@cases("count", [3], [SEEDS])
def test_only_sellers_pay_and_both_save(count: int) -> None:
    again = [dollars(rolling(STAND_IN, seed).penalties_nano) for seed in range(count)]
    once = [dollars(run_unified_day(STAND_IN, seed).penalties_nano) for seed in range(count)]
    for number in (MG2, MG3):
        assert sum(penalties[number] for penalties in again) < sum(
            penalties[number] for penalties in once
        )
    for number in (MG1, MG4):
        assert sum(penalties[number] for penalties in (*again, *once)) == 0


def test_errors_that_grow_faster_leave_more_to_save() -> None:
    fast = ForecastError(0.05, 0.018)
    seeds = range(3)
    again = sum(sum(rolling(fast, seed).penalties_nano) for seed in seeds)
    once = sum(sum(run_unified_day(fast, seed).penalties_nano) for seed in seeds)
    assert 1 - again / once > 0.25


def test_errors_that_do_not_grow_leave_nothing_to_save() -> None:
    """Rolling and unified clearing then differ only in their use of storage."""
    constant = ForecastError(0.05, 0.0)
    again = sum(dollars(rolling(constant, 0).penalties_nano))
    once = sum(dollars(run_unified_day(constant, 0).penalties_nano))
    assert again == pytest.approx(once, rel=0.02)


def test_everything_delivered_or_compensated_balances() -> None:
    """Payments between microgrids cancel: the sellers' penalties equal the compensation."""
    result = rolling(STAND_IN, 0)
    paid = compute_compensation(day(), result)
    assert sum(buyer.compensation for buyer in paid) == pytest.approx(
        sum(dollars(result.penalties_nano)), abs=1e-3
    )
    assert [buyer.who for buyer in paid if buyer.missing_kwh] == ["MG1", "MG4"]
    for buyer in paid:
        assert 0.05 * buyer.missing_kwh <= buyer.over <= 0.3 * buyer.missing_kwh
    for slot in result.slots:
        assert sum(agreement.transfer_nano for agreement in slot.agreements) == 0


def test_storages_stay_within_their_limits_in_both() -> None:
    for result in (rolling(STAND_IN, 1), run_unified_day(STAND_IN, 1)):
        for slot in result.slots:
            for bid, content in zip(day().bids, slot.content_uwh, strict=True):
                assert bid.storage.content_min_uwh <= content <= bid.storage.content_max_uwh


# Manipulations that the bargain does not prevent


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
def test_buyers_gain_by_underreporting(number: int, permille: int, gain: float) -> None:
    outcome = misreport(day(), number, permille)
    assert outcome.honest == pytest.approx(2275.5, abs=0.1)
    assert outcome.gain == pytest.approx(gain, abs=1)


@pytest.mark.parametrize("number", [MG2, MG3])
@pytest.mark.parametrize("permille", [300, 800, 1300])
def test_sellers_lose_by_any_misreport(number: int, permille: int) -> None:
    outcome = misreport(day(), number, permille)
    assert outcome.gain < outcome.honest


def test_a_truthful_report_leaves_the_gain_unchanged() -> None:
    outcome = misreport(day(), MG1, 1000)
    assert outcome.gain == pytest.approx(outcome.honest, abs=1e-6)
    assert outcome.change == pytest.approx(0, abs=1e-9)


def test_a_microgrid_with_nothing_gains_too() -> None:
    assert null_player(day(), MG4) == pytest.approx(1253, abs=1)
    joins = null_player(day(), None)
    assert joins == pytest.approx(9102.1 / 5, abs=0.1)


def test_splitting_a_microgrid_increases_its_gain() -> None:
    assert split_in_two(day(), MG4) == pytest.approx(3641, abs=1)


# Payment rules


def test_first_periods_can_leave_a_loss_to_share() -> None:
    negative = summarise_days(rolling(PERFECT, 0), run_unified_day(PERFECT, 0)).negative_slots
    assert negative == [21, 22]


def test_savings_left_add_up_to_the_days_bargain() -> None:
    """Transfers by the paper's first-period rule miss it by hundreds of dollars."""
    result = rolling(PERFECT, 0)
    by_left = totals(day_transfers_nano(result))
    assert by_left == pytest.approx(bargain_of(clear_window(day())).transfers, abs=0.001)
    assert sum(day_surpluses_nano(result)) / 1e9 == pytest.approx(9102.13, abs=0.01)
    by_first = totals(
        [[agreement.transfer_nano for agreement in slot.agreements] for slot in result.slots]
    )
    differences = [abs(a - b) for a, b in zip(by_first, by_left, strict=True)]
    assert min(differences) > 300
    for shared in day_transfers_nano(result):
        assert sum(shared) == 0


def test_a_slot_without_a_clearing_moves_no_savings() -> None:
    result = rolling(PERFECT, 0)
    holed = Day(result.slots, [*result.windows[:5], None, *result.windows[6:]], result.end_nano)
    shared = day_transfers_nano(holed)
    assert shared[5] == [0] * 4
    assert totals(shared) == pytest.approx(totals(day_transfers_nano(result)), abs=1e-6)


def test_proposer_can_choose_the_no_trade_cost_of_a_slot() -> None:
    choice = widest_choice(day(), rolling(PERFECT, 0), MG1)
    assert choice.who == "MG1"
    assert choice.most - choice.least > 100


def test_pair_prices_pay_the_transfers() -> None:
    result = rolling(PERFECT, 0)
    for period, slot in enumerate(result.slots):
        pairs = pairs_of(day(), slot, period)
        assert pairs.side == pytest.approx([0.0] * 4, abs=1e-6)
    outside, total = outside_tariffs(day(), result)
    assert total == 4 * PERIODS
    assert 0 < outside < total


def test_paying_for_deliveries_pays_buyers_twice() -> None:
    costs = delivery_costs(day(), rolling(PERFECT, 0), 12, MG1)
    full, none = costs[-1], costs[0]
    assert full.delivered_share == pytest.approx(1.0)
    assert none.delivered_share == pytest.approx(0.0)
    assert full.paid_by_contract == full.paid_by_delivery
    assert none.paid_by_delivery < 0 < full.paid_by_delivery
    falls = [cost.paid_by_delivery for cost in costs]
    assert falls == sorted(falls)


def test_paying_for_contracts_makes_buyers_more_than_whole_by_known_amounts() -> None:
    """The excess is the unpaid network fee plus the green loss on energy beyond green demand."""
    window = day()
    result = rolling(PERFECT, 0)
    costs = delivery_costs(window, result, 12, MG1)
    bought_wh = sum(flow.energy_wh for flow in result.slots[12].agreements[MG1].purchases)
    bid = window.bids[MG1]
    beyond_wh = result.slots[12].agreements[MG1].green_wh - bid.green_demand_wh[12]
    assert beyond_wh > 0
    fee = bought_wh * window.terms.fee_per_side_micro_per_kwh / 1e9
    green = beyond_wh * bid.shortage_micro_per_kwh / 1e9
    saved = costs[-1].paid_by_contract - costs[0].paid_by_contract
    assert saved == pytest.approx(fee + green, rel=0.02)


# The study


def test_study_of_an_unknown_name_is_refused() -> None:
    done = CliRunner().invoke(app, ["lab", "study", "weather"])
    assert done.exit_code != 0


def test_day_that_cannot_be_read_is_refused(tmp_path: Path) -> None:
    done = CliRunner().invoke(
        app, ["lab", "study", "microgrids", "--day", str(tmp_path / "none.json")]
    )
    assert done.exit_code != 0


def test_penalties_count_missing_energy_at_retail_and_green_loss() -> None:
    """Equation (19), computed from the contracted and the delivered energy."""
    window, result = day(), rolling(STAND_IN, 0)
    for period, slot in enumerate(result.slots):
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
    """Uses very large forecast errors; in seed 4 a storage would otherwise overflow."""
    result = run_unified_day(ForecastError(3.0, 0.0), seed)
    planned = result.windows[0]
    assert planned is not None
    discharged = np.array(
        [[agreement.discharge_wh for agreement in slot.agreements] for slot in result.slots]
    )
    wanted = planned.plan[Column.DISCHARGE].T
    assert (discharged <= wanted).all()
    assert (discharged < wanted).any()
    for slot in result.slots:
        for bid, content in zip(day().bids, slot.content_uwh, strict=True):
            assert bid.storage.content_min_uwh <= content <= bid.storage.content_max_uwh


def test_stored_energy_that_is_missing_after_the_day_is_paid_for() -> None:
    result = run_unified_day(ForecastError(3.0, 0.0), 0)
    for number, bid in enumerate(day().bids):
        missing_uwh = max(0, bid.storage.content_end_uwh - result.slots[-1].content_uwh[number])
        owed = missing_uwh // 10**6 * day().terms.end_micro_per_kwh
        assert result.end_nano[number] == owed
        spent = sum(slot.cost_nano[number] for slot in result.slots)
        assert result.costs_nano[number] == spent + owed
    assert sum(result.end_nano) > 0
