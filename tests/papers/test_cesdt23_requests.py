"""Claims of [CESDT23], 4.2, about a community that trades by requests, and about its price."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.node.engine.identity import MEMORY
from gridpact.papers.cesdt23.community import study
from gridpact.papers.cesdt23.community.days import (
    ALL,
    CONSUMERS,
    GENERATORS,
    Day,
    cost_share,
    per_home_kwh,
    simulate_day,
)
from gridpact.papers.cesdt23.community.homes import PEAK_HOURS, build_neighbourhood, close_market
from gridpact.papers.cesdt23.community.price import (
    SUPPLY_WH,
    price_path,
    requests_by_minute,
    staggered_requests_by_minute,
)
from gridpact.papers.cesdt23.paper import PAPER, list_headlines
from gridpact.papers.claims import Verdict
from gridpact.papers.page import Study, percent
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario

HOMES = 10


def draw(generators: int, *, trading: bool = True, seed: int = 1):
    scenario = build_neighbourhood(HOMES, 100 * generators // HOMES, seed)
    return scenario if trading else close_market(scenario)


@pytest.fixture(scope="module")
def days() -> dict[tuple[int, bool], Day]:
    """Ten homes of which 3 or 7 generate, with the market and without."""
    return {
        (generators, trading): simulate_day(draw(generators, trading=trading))
        for generators in (3, 7)
        for trading in (True, False)
    }


def test_consumers_pay_less_where_more_generate(days: dict[tuple[int, bool], Day]) -> None:
    """Our loads are stand-ins, so only the trend is tested. Source: 4.2, figure 10."""
    few, many = (cost_share([days[generators, True]], CONSUMERS) for generators in (3, 7))
    assert many < few < 1
    assert cost_share([days[3, False]], CONSUMERS) == pytest.approx(1)


def test_every_headline_changes_without_the_market(days) -> None:
    def list_ours(*, trading: bool) -> list[str]:
        by_share = {share: [days[3, trading]] for share in study.SHARES}
        result = Study("community", "", "", [], {"with_market": by_share})
        return [row.ours for row in list_headlines({"community": result})]

    trading, alone = list_ours(trading=True), list_ours(trading=False)
    assert alone[0].startswith(percent(1))
    assert all(ours != control for ours, control in zip(trading, alone, strict=True))


def test_only_the_same_seed_gives_the_same_day(days) -> None:
    assert simulate_day(draw(3)) == days[3, True] != simulate_day(draw(3, seed=2))


def test_trades_only_move_money_between_the_groups(days) -> None:
    """Without the feed-in price, all homes together pay just what they import from the grid."""
    day = days[3, True]
    retail = [0.131] * 7 + [0.213] * 7 + [0.525] * 6 + [0.213] * 2 + [0.131] * 2
    imported = sum(wh * price for wh, price in zip(day.grid_wh, retail, strict=True)) / 1000
    assert day.cost_without_feed_in[ALL] == pytest.approx(imported)
    assert day.cost_without_feed_in[CONSUMERS] == day.cost[CONSUMERS]
    assert day.cost_less_stored[GENERATORS] <= day.cost[GENERATORS]


def test_a_generator_earns_less_where_more_generate(days: dict[tuple[int, bool], Day]) -> None:
    """More generators share the same demand."""
    few, many = (
        cost_share([days[generators, False]], GENERATORS)
        - cost_share([days[generators, True]], GENERATORS)
        for generators in (3, 7)
    )
    assert few > many > 0


def test_neighbours_take_load_off_the_grid_at_its_peak(days: dict[tuple[int, bool], Day]) -> None:
    """Batteries offer unsold energy again, and so cover the peak hours of our tariff."""
    alone, trading = (
        sum(per_home_kwh([days[7, with_market]], "grid_wh")[hour] for hour in PEAK_HOURS)
        for with_market in (False, True)
    )
    assert trading == 0 < alone


@pytest.mark.parametrize("generators", [1, 7])
def test_the_paired_run_equals_the_studys_day_without_a_market(generators: int) -> None:
    """Homes plan by the prices that they expect from the market, but not in the paired run."""
    scenarios = (draw(generators, trading=trading) for trading in (True, False))
    trading, alone = (
        accounts_of(run_scenario(scenario, Path(), engine=MEMORY)) for scenario in scenarios
    )
    paired_nano = [account.baseline_nano + account.final_energy_nano for account in trading]
    assert paired_nano == [account.total_nano for account in alone]


def test_random_intervals_spread_requests_less_than_staggering_does() -> None:
    """On the hour 60 homes would send 60 requests in one minute. Source: 4.1, (14)."""
    random, staggered = requests_by_minute(60), staggered_requests_by_minute(60)
    assert max(staggered) < max(random) < 60 / 2
    assert sum(random) > sum(staggered) == sum(requests_by_minute(60, gates=1))


@pytest.mark.parametrize(
    ("scarcity_percent", "spare", "scarce"), [(0, 0.080, 0.181), (25, 0.080, 0.264)]
)
def test_the_price_rises_in_a_shortage_only_with_the_scarcity_term(
    scarcity_percent: int, spare: float, scarce: float
) -> None:
    """Demand is half the supply, then twice the supply. The middle of the price band is 0.175.

    Source: 3.3.1, (5) and (6). Ours: the energy term as a ratio, and the default without it.
    """
    assert round(price_path(scarcity_percent, SUPPLY_WH // 2)[-1] / 1e6, 3) == spare
    assert round(price_path(scarcity_percent, 2 * SUPPLY_WH)[-1] / 1e6, 3) == scarce


def test_the_study_writes_its_days_and_plots(
    days: dict[tuple[int, bool], Day], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(study, "simulate_day", lambda _: days[3, True])
    done = call("lab", "study", "community", "--out", tmp_path / "out", "--json")
    assert done.code == 0, done.err
    assert list(done.json["with_market"]) == [str(share) for share in study.SHARES]
    assert "Cost of homes without PV" in (tmp_path / "out" / "index.html").read_text("utf-8")


@pytest.mark.parametrize("generators", [3, 7])
def test_stand_in_data_decide_no_amount_and_refute_no_trend(
    days: dict[tuple[int, bool], Day], generators: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Every simulated day is the same here, so each of the paper's trends fails its test."""
    monkeypatch.setattr(study, "simulate_day", lambda _: days[generators, False])
    claims = PAPER.evaluate({"community": study.run_study(seeds=1)})
    assert not {claim.verdict for claim in claims} & {Verdict.REPRODUCED, Verdict.NOT}
    amounts = [claim for claim in claims if claim.theirs.endswith("%")]
    assert [claim.verdict for claim in amounts] == [Verdict.UNKNOWN] * 6
    assert not any(character.isdigit() for claim in amounts for character in claim.gap)
