"""Market comparison: each row equals the result of running that market alone.

Method: a small day runs through three markets in this process, one of which rejects it. The same
markets are then run individually.
"""

from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from tests.unit.apps.cli.small_run import SCENARIO, write_scenario

import gridpact
from gridpact.apps.api import comparison
from gridpact.apps.api.runs import choose_scenario
from gridpact.core.errors import InputError
from gridpact.simulation.comparison.metrics import TARIFFS, Comparison, MarketDay
from gridpact.simulation.comparison.summary import comparison_json
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.scenario.profiles import load_profiles

WASHING = """
[[participant.deferrable]]
name = "dishwasher"
energy_wh = 1_200
power_w = 2_000
from = "20:00"
to = "06:00"
"""
"""Which microgrids do not plan."""


class Here(Executor):
    """Does everything in this process, at once."""

    def submit(self, work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        done: Future[Any] = Future()
        done.set_result(work(*args, **kwargs))
        return done


@contextmanager
def here(workers: int | None = None, context: object = None) -> Iterator[Executor]:
    yield Here()


@pytest.fixture(scope="module")
def day(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = write_scenario(tmp_path_factory.mktemp("day"))
    text = path.read_text(encoding="utf-8").replace('pv = "pv_0"\n', "")
    path.write_text(text + WASHING, encoding="utf-8")
    return path


@pytest.fixture(scope="module")
def compared(day: Path) -> Iterator[Comparison]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(comparison, "worker_pool", here)
        yield comparison.compare_markets(day, markets=["sharing", "microgrid", "auction"])


def test_selecting_only_markets_that_reject_the_scenario_is_an_error(
    day: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(comparison, "worker_pool", here)
    with pytest.raises(InputError) as error:
        comparison.compare_markets(day, markets=["microgrid"])
    assert [problem.where for problem in error.value.problems] == ["microgrid"]


def of(compared: Comparison, market: str) -> MarketDay:
    (compared_day,) = (candidate for candidate in compared.days if candidate.market == market)
    return compared_day


@pytest.mark.parametrize("market", ["auction", "sharing"])
def test_figures_are_those_of_a_run_of_that_market(
    compared: Comparison, day: Path, market: str
) -> None:
    reported = comparison_json(compared)["markets"][market]  # type: ignore[index]
    with gridpact.run(day, market=market) as run:
        alone: dict[str, Any] = run_json(run.result, None)
        members = run.members
        slots, gains = run.slots, run.result.gains
        owners = {
            member.participant_id for member in run.result.scenario.members if member.pv_column
        }
    assert reported["gains_nano"] == dict(
        zip(members["participant"], members["difference_nano"], strict=True)
    )
    assert reported["gain_nano"] == members["difference_nano"].sum()
    assert reported["engine"] == {"auction": "arrays", "sharing": "memory"}[market]
    assert len(owners) == 3
    assert reported["plant_gain_nano"] == sum(reported["gains_nano"][name] for name in owners)
    contracted_wh = reported["traded_wh"] if market == "sharing" else slots["contracted_wh"].sum()
    assert reported["shared_later_wh"] == reported["traded_wh"] - contracted_wh
    assert reported["worst_off"]["gain_nano"] == members["difference_nano"].min()
    assert (reported["paid_nano"], reported["received_nano"]) == (
        gains.buyer_cost_nano,
        gains.seller_income_nano,
    )
    assert reported["traded_wh"] == alone["traded_wh"] > 0
    assert reported["grid_import_wh"] == slots["grid_import_wh"].sum()
    assert reported["import_peak_w"] == -slots["metered_net_wh"].min()
    assert reported["transactions"] == alone["ledger"]["transactions"]
    assert reported["transaction_bytes"] == alone["bytes"]["envelopes"] + alone["bytes"]["payloads"]


def test_without_a_market_bills_are_the_tariffs_alone(compared: Comparison, day: Path) -> None:
    alone = compared.days[0]
    with gridpact.run(day) as run:
        gains = run.result.gains
    assert alone.market == TARIFFS
    assert set(alone.gains_nano.values()) == {0}
    assert alone.traded_wh == 0
    assert alone.paid_nano == gains.buyer_baseline_nano
    assert alone.received_nano == gains.seller_baseline_nano
    assert alone.net_wh == of(compared, "auction").net_wh


def test_a_market_that_the_day_does_not_fit_is_named_with_the_reason(
    compared: Comparison,
) -> None:
    assert [market_day.market for market_day in compared.days] == [TARIFFS, "auction", "sharing"]
    assert list(compared.refused) == ["microgrid"]
    (reason,) = compared.refused["microgrid"]
    assert "microgrids do not plan" in reason


def test_a_market_whose_extra_is_missing_is_left_out_with_the_remedy(
    day: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def lacking(*_: object, **__: object) -> None:
        raise ModuleNotFoundError("No module named 'scipy'", name="scipy.sparse")

    monkeypatch.setattr(comparison, "study_scenario", lacking)
    (reason,) = comparison._run_one("microgrid", comparison.choose_scenario(day, days=1, seed=None))
    assert reason.startswith("it needs scipy; install it: ")
    assert ".[microgrid]" in reason


def test_the_day_is_the_first_with_the_history_that_most_markets_need(day: Path) -> None:
    base = comparison.choose_scenario(day, days=1, seed=None)
    begin = replace(base, mechanism="sharing", first_day=base.first_day - timedelta(days=8))
    assert comparison._with_history(begin).first_day == begin.first_day + timedelta(days=2)
    late = replace(base, mechanism="sharing")
    assert comparison._with_history(late) == late


def test_shading_is_the_difference_of_two_runs_in_which_one_member_quotes_otherwise(
    compared: Comparison, day: Path
) -> None:
    gains_nano = []
    home = f'id = "{compared.shading}"'
    for quoting in ('"truthful"', '"shaded"\nshade_max_percent = 20'):
        path = day.with_name("quoting.toml")
        text = day.read_text(encoding="utf-8")
        path.write_text(text.replace(home, f"{home}\nquoting = {quoting}"), encoding="utf-8")
        with gridpact.run(path) as run:
            members = run.members
            names = members["participant"].to_list()
            gains_nano.append(members["difference_nano"][names.index(compared.shading)])
    honest, shaded = gains_nano
    assert of(compared, "auction").shading_gain_nano == shaded - honest != 0
    assert of(compared, "sharing").shading_gain_nano is None


def test_settings_of_one_market_are_named_as_such(day: Path) -> None:
    path = day.with_name("own.toml")
    text = day.read_text(encoding="utf-8").replace('quoting = "shaded"\nshade_max_percent = 60', "")
    text = text.replace("season_days = 2", "")
    for keys, own in (("", False), ("price_micro_per_kwh = 100_000", True)):
        market = f'[market]\nmechanism = "sharing"\n{keys}\n\n[tariff]'
        path.write_text(text.replace("[tariff]", market), encoding="utf-8")
        scenario = comparison.choose_scenario(path, days=None, seed=None)
        assert comparison._has_own_settings(scenario) is own


def test_wrong_data_are_one_error_and_no_list_of_markets(tmp_path: Path) -> None:
    path = write_scenario(tmp_path, SCENARIO.replace("2024-03-09", "2024-05-09"))
    with pytest.raises(InputError) as caught:
        comparison.compare_markets(path)
    assert "2024-05-09" in str(caught.value)


def test_a_microgrid_day_is_rejected_by_a_market_that_needs_history():
    day = replace(choose_scenario("aeps22", days=None, seed=None), mechanism="auction")
    with pytest.raises(InputError) as error:
        load_profiles(day)
    assert [problem.where for problem in error.value.problems] == ["market"]


@pytest.mark.parametrize(
    ("keys", "is_known"),
    [
        ('load = "load_1"\npv = "pv_1"', True),
        ('import = "load_1"', True),
        ('export = "pv_1"', True),
        ('import = "load_1"\nexport = "pv_1"', False),
    ],
)
def test_self_sufficiency_is_empty_if_registers_hide_consumption(
    tmp_path, monkeypatch, keys, is_known
):
    path = write_scenario(tmp_path)
    text = path.read_text(encoding="utf-8")
    path.write_text(text.replace('load = "load_1"\npv = "pv_1"', keys), encoding="utf-8")
    monkeypatch.setattr(comparison, "worker_pool", here)
    compared = comparison_json(comparison.compare_markets(path, markets=["sharing"]))
    shares = [row["self_sufficiency_permille"] for row in compared["markets"].values()]
    assert [share is not None for share in shares] == [is_known, is_known]
