"""Days of microgrids on the embedded engine, seen from inside."""

from dataclasses import replace
from pathlib import Path

import pytest

from gridpact.core.model import Profiles, RunResult, Scenario
from gridpact.core.model.assets import utc_text
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.markets.microgrid.io.days import microgrid_scenario
from gridpact.markets.microgrid.outcome import MicrogridOutcome
from gridpact.markets.microgrid.settings import bargaining_of, site_of
from gridpact.markets.microgrid.solver import proposal
from gridpact.node import audit_ledger
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario


def cut(scenario: Scenario, first: int, end: int) -> Scenario:
    """Some hours of a day, with the seed that the tests rest on."""
    profiles = scenario.profiles
    assert isinstance(profiles, Profiles)
    hours = slice(first, end)
    with_history = slice(first, profiles.history + end)
    members = tuple(
        replace(
            member,
            settings=replace(site_of(member), green_wh=site_of(member).green_wh[hours]),
        )
        for member in scenario.members
    )
    shorter = replace(
        profiles,
        slots=profiles.slots[hours],
        days=((0, end - first),),
        load_wh=profiles.load_wh[:, with_history],
        pv_wh=profiles.pv_wh[:, with_history],
        prices=profiles.prices[hours],
    )
    return replace(scenario, seed=3, profiles=shorter, members=members)


def run(scenario: Scenario, folder: Path) -> tuple[RunResult, MicrogridOutcome]:
    result = run_scenario(scenario, folder)
    assert isinstance(result.own, MicrogridOutcome)
    assert (result.energy_residual_wh, result.money_residual_nano) == (0, 0)
    assert audit_ledger(folder).ok
    gains_nano = {
        account.participant_id: account.difference_nano for account in accounts_of(result)
    }
    assert gains_nano == market_report(result).gains_nano()
    return result, result.own


def test_with_perfect_forecasts_the_day_costs_the_same_as_one_plan(tmp_path: Path) -> None:
    day = microgrid_scenario(None)
    perfect = replace(bargaining_of(day), forecast_error_permille=0, forecast_news_permille=0)
    _, result = run(replace(day, settings=perfect), tmp_path / "ledger")
    total = sum(sum(slot.cost_nano) for slot in result.slots)
    assert total / NANO_PER_CURRENCY == pytest.approx(27_830.691, abs=0.01)
    assert not any(any(slot.missing_wh) or any(slot.penalty_nano) for slot in result.slots)
    gained = sum(map(sum, result.alone_cost_nano)) - total
    assert gained / NANO_PER_CURRENCY == pytest.approx(9102.126, abs=0.02)
    assert sum(slot.first_surplus_nano < 0 for slot in result.slots) == 2
    for slot in result.slots:
        assert sum(agreement.transfer_nano for agreement in slot.agreements) == 0


def test_a_short_seller_pays_and_the_totals_balance(tmp_path: Path) -> None:
    result, outcome = run(cut(microgrid_scenario(None), 8, 16), tmp_path / "ledger")
    missing = [sum(slot.missing_wh[i] for slot in outcome.slots) for i in range(4)]
    assert missing[0] == missing[3] == 0, "MG1 and MG4 only buy"
    assert min(missing[1:3]) > 0
    assert all(
        (slot.penalty_nano[i] > 0) == (slot.missing_wh[i] > 0)
        for slot in outcome.slots
        for i in range(4)
    )
    for slot, slot_result in zip(result.slots, outcome.slots, strict=True):
        assert sum(slot_result.sent_wh) == sum(slot_result.received_wh)
        assert sum(slot_result.sent_wh) + sum(slot_result.missing_wh) == slot.state.traded_wh


def test_small_microgrids_clear_in_whole_wh(tmp_path: Path) -> None:
    day = cut(microgrid_scenario(Path("rural-quarters")), 9, 15)
    result, outcome = run(day, tmp_path / "ledger")
    assert [slot.refused for slot in outcome.slots] == [""] * 6
    assert sum(slot.state.traded_wh for slot in result.slots) > 10_000


def test_without_a_solution_nobody_trades_and_the_day_goes_on(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    sound = proposal.propose

    def fails_once(*arguments):  # type: ignore[no-untyped-def]
        if len(arguments[0].retail_micro_per_kwh) == 3:
            raise proposal.RepairError("no plan in whole Wh")
        return sound(*arguments)

    monkeypatch.setattr(proposal, "propose", fails_once)
    result, outcome = run(cut(microgrid_scenario(None), 10, 14), tmp_path / "ledger")
    assert [slot.refused for slot in outcome.slots] == ["", "no plan in whole Wh", "", ""]
    without, state = outcome.slots[1], result.slots[1].state
    assert (without.agreements, state.trades, state.traded_wh) == ((), 0, 0)
    assert without.content_uwh == outcome.slots[0].content_uwh, "storages rest"
    traded = [slot.state.traded_wh > 0 for slot in result.slots]
    assert traded == [True, False, True, True]
    start_s = result.slots[1].slot.start_s
    assert result.remarks == (
        f"nobody traded in the slot of {utc_text(start_s)}: no plan in whole Wh",
    )


def test_storages_go_on_from_one_day_to_the_next(tmp_path: Path) -> None:
    """With the same profile twice, the second day starts from the first day's final content."""
    day = cut(microgrid_scenario(None), 9, 17)
    assert isinstance(day.profiles, Profiles)
    halves = replace(day.profiles, days=((0, 4), (4, 8)))
    result, outcome = run(replace(day, profiles=halves, days=2), tmp_path / "ledger")
    assert {bill.day for bill in result.bills} == {"2024-06-01", "2024-06-02"}
    assert outcome.slots[3].content_uwh != tuple(
        site_of(member).storage.content_start_uwh  # type: ignore[union-attr]
        for member in day.members
    )
    for before, after in zip(outcome.slots, outcome.slots[1:], strict=False):
        for number, member in enumerate(day.members):
            store = site_of(member).storage
            agreed = after.agreements[number]
            gained = after.content_uwh[number] - before.content_uwh[number]
            assert store is not None
            most = store.charge_permille * store.discharge_permille * agreed.charge_wh
            assert -(10**6) * agreed.discharge_wh <= gained <= most


def test_a_microgrid_without_funds_does_not_bid_and_the_others_clear(tmp_path: Path) -> None:
    day = cut(microgrid_scenario(None), 10, 12)
    poor = replace(day.members[1], account=replace(day.members[1].account, deposit_micro=0))
    members = (day.members[0], poor, *day.members[2:])
    result, outcome = run(replace(day, members=members), tmp_path / "ledger")
    assert result.receipts["INSUFFICIENT_FUNDS"] == 2
    (remark,) = result.remarks
    assert remark.startswith(f"{poor.participant_id}: 2 bids were rejected because its ")
    assert [slot.refused for slot in outcome.slots] == ["", ""]
    for slot in outcome.slots:
        assert (slot.sent_wh[1], slot.received_wh[1]) == (0, 0)
        assert sum(slot.sent_wh) > 0
