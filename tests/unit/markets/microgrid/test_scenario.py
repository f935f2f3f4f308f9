"""Microgrids in scenario files: their keys, and two days on a network with carbon."""

from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import SCENARIO, write_scenario
from tests.unit.simulation.runner.small_day import BUSES, FEEDER

import gridpact
from gridpact.apps.api import choose_scenario
from gridpact.core.errors import InputError
from gridpact.core.model import RunResult, Scenario, Storage, Turbine
from gridpact.core.model.microgrids import SteppedBid
from gridpact.markets.microgrid.outcome import MicrogridOutcome
from gridpact.markets.microgrid.settings import (
    BargainSettings,
    Site,
    in_slot,
    meters_of,
    site_of,
    storage_of,
    turbine_of,
)
from gridpact.markets.microgrid.simulated.days import first_window
from gridpact.node import audit_ledger
from gridpact.simulation.reports.markdown import write_markdown
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import check_scenario, load_scenario

MARKET = """
[market]
mechanism = "microgrid"
price_max_micro_per_kwh = 500_000
"""
BATTERY = """
[battery]
capacity_wh = 4_000
charge_w = 1_000
discharge_w = 500
discharge_permille = 900
stored_initial_wh = 2_000
"""
OWN = """
[participant.microgrid]
green_permille = 500
shortage_micro_per_kwh = 60_000
turbine_w = 100
turbine_micro_per_kwh = 200_000
turbine_micro_per_kw2h = 300
"""
CARBON = """
[network]
reference = "csv:feeder"

[carbon]
import_mg_per_kwh = 400_000
generation_mg_per_kwh = 41_000
"""


def write(folder: Path, more: str = "", own: str = OWN, *, buses: bool = False) -> Path:
    """The small scenario as microgrids: two days, without the history that forecasts need."""
    text = SCENARIO.partition("[agents]")[0].replace("2024-03-09", "2024-03-01\ndays = 2")
    path = write_scenario(folder, text + MARKET + BATTERY + more)
    head, *participants = path.read_text(encoding="utf-8").split("[[participant]]")
    for place, participant in enumerate(participants):
        bus = f'bus = "{BUSES[place]}"\n' if buses else ""
        head += f"[[participant]]{participant.rstrip()}\n{bus}{own}\n"
    path.write_text(head, encoding="utf-8")
    return path


def test_keys_become_plants_of_one_slot(tmp_path: Path) -> None:
    scenario = load_scenario(write(tmp_path))
    assert scenario.mechanism == "microgrid"
    assert scenario.settings == BargainSettings(price_max_micro_per_kwh=500_000)
    member = scenario.members[0]
    turbine = Turbine(300, 200_000, 100)
    assert site_of(member) == Site(
        turbine=turbine, shortage_micro_per_kwh=60_000, green_permille=500
    )
    # 500 W is the smaller limit, and what is stored counts as it comes out: 90 %.
    assert storage_of(member, 3600) == Storage(500, 950, 900, 0, 3600 * 10**6, 1800 * 10**6, 0)
    assert meters_of(member) == ("home-0.plant", "home-0.meter")


STEPS = """
[[participant.microgrid.lower_step]]
green_permille = 200
shortage = 0.03
[[participant.microgrid.lower_step]]
green_permille = 100
shortage_micro_per_kwh = 10_000
"""


def test_green_demand_in_steps_is_part_of_the_bid(tmp_path: Path) -> None:
    """Of 500 permille 200 and 100 are worth less."""
    scenario = load_scenario(write(tmp_path, own=OWN + STEPS))
    _, (bid, *_) = first_window(scenario)
    assert isinstance(bid, SteppedBid)
    assert [step.shortage_micro_per_kwh for step in bid.lower_steps] == [30_000, 10_000]
    for permille, step in zip((200, 100), bid.lower_steps, strict=True):
        assert step.energy_wh == [wh * permille // 1000 for wh in bid.load_wh]


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("= 10_000", "= 30_000", "lower_step[2].shortage_micro_per_kwh: 30000 is not below the"),
        ("permille = 100", "permille = 301", "lower_step[2].green_permille: 301 exceeds the"),
        ("permille = 100", "permille = 0", "lower_step[2].green_permille: 0 is not allowed"),
        ("= 10_000", "= 10_000\n" + STEPS, "microgrid.lower_step: has 4 steps; allowed: up to 3"),
        ("= 10_000", "= 10_000\nlack = 1", "lower_step[2].lack: is not a known"),
    ],
)
def test_steps_that_do_not_fit_are_named(old: str, new: str, words: str, tmp_path: Path) -> None:
    assert old in STEPS
    path = write(tmp_path, own=OWN + STEPS.replace(old, new))
    assert any(words in str(problem) for problem in check_scenario(path).problems)


def test_members_bid_and_clear_in_steps(tmp_path: Path) -> None:
    """Their forecasts are wrong, and the parts of a demand still fit it in every slot."""
    text = write(tmp_path, own=OWN + STEPS).read_text(encoding="utf-8")
    (tmp_path / "day.toml").write_text(text.replace("days = 2", "days = 1"), encoding="utf-8")
    result = run_scenario(load_scenario(tmp_path / "day.toml"), tmp_path / "ledger")
    assert isinstance(result.own, MicrogridOutcome)
    assert [slot.refused for slot in result.own.slots] == [""] * 24
    assert audit_ledger(tmp_path / "ledger").ok


def test_a_short_slot_has_room_for_less() -> None:
    """Half the time: half the energy, at the same cost of the same power."""
    whole, store = turbine_of(1000, 200_000, 300, 3600), Storage(500, 950, 900, 0, 10**9, 0, 0)
    half, less = in_slot(whole, store, 1800, 3600)
    assert half == turbine_of(1000, 200_000, 300, 1800)
    assert (less.energy_max_wh, less.content_max_uwh) == (250, 10**9)
    assert in_slot(whole, store, 3600, 3600) == (whole, store)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ('mechanism = "microgrid"', 'mechanism = "barter"', "market.mechanism: 'barter' is not"),
        ("price_max_micro", 'tie = "time"\nprice_max_micro', "market.tie: has no meaning here"),
        ("[battery]", '[agents]\nquoting = "shaded"\n[battery]', "agents.quoting: has no meaning"),
        ("green_permille = 500", "green_permille = 1001", "microgrid.green_permille: 1001 is not"),
        ("shortage_micro_per_kwh = 60_000", "lack = 1", "microgrid.lack: is not a known"),
        (
            "= 60_000",
            "= 600_000",
            "home-0: microgrid: its shortage cost or marginal turbine cost",
        ),
        ("slot_length_s = 3600", "slot_length_s = 300", "slot_length_s: 300 gives 300 slots"),
        ('id = "home-1"', 'id = "home-0.plant"', "is the name of a meter of participant home-0"),
    ],
)
def test_invalid_settings_are_reported(old: str, new: str, words: str, tmp_path: Path) -> None:
    path = write(tmp_path)
    text = path.read_text(encoding="utf-8")
    assert old in text
    path.write_text(text.replace(old, new), encoding="utf-8")
    assert any(words in str(problem) for problem in check_scenario(path).problems)


def test_homes_of_another_market_bargain_with_their_batteries(tmp_path: Path) -> None:
    village = choose_scenario(None, days=None, seed=None)
    with pytest.raises(InputError, match=r"9900 member-slots for .* supports at most 2500"):
        choose_scenario(village, days=None, seed=None, market="microgrid")
    homes = replace(village, members=village.members[-25:])
    assert choose_scenario(homes, days=None, seed=None, market="microgrid").settings is None
    (owner, *_) = (member for member in homes.members if member.home is not None)
    assert storage_of(owner, homes.slot_length_s).energy_max_wh == 1250
    load = '[[participant.flexible]]\nname = "heat"\npower_nominal_w = 9\ndisutility_micro_per_kw2h'
    path = write(tmp_path, own=f"{load} = 1\n")
    text = path.read_text(encoding="utf-8").replace(MARKET, "[agents]\nseason_days = 2\n")
    path.write_text(text.replace("2024-03-01", "2024-03-03"), encoding="utf-8")
    assert check_scenario(path).problems == ()
    with pytest.raises(InputError, match="which microgrids do not plan"):
        choose_scenario(path, days=None, seed=None, market="microgrid")


@dataclass(frozen=True)
class FeederRun:
    """Two days on a feeder, with carbon."""

    scenario: Scenario
    ledger: Path
    result: RunResult
    own: MicrogridOutcome


@pytest.fixture(scope="module")
def traded(tmp_path_factory: pytest.TempPathFactory) -> FeederRun:
    folder = tmp_path_factory.mktemp("microgrids")
    (folder / "feeder").mkdir()
    for name, text in FEEDER.items():
        (folder / "feeder" / name).write_text(text.format(ampere=0.2, r=0.2), encoding="utf-8")
    scenario = load_scenario(write(folder, CARBON, buses=True))
    scenario = replace(scenario, metering=replace(scenario.metering, late_permille=100))
    result = run_scenario(scenario, folder / "ledger")
    assert isinstance(result.own, MicrogridOutcome)
    return FeederRun(scenario, folder / "ledger", result, result.own)


def test_two_days_on_a_network_add_up(traded: FeederRun) -> None:
    result = traded.result
    assert (result.energy_residual_wh, result.money_residual_nano) == (0, 0)
    assert len(result.slots) == 48
    assert {bill.day for bill in result.bills} == {"2024-03-01", "2024-03-02"}
    assert result.credits, "late readings are corrected"
    assert sum(slot.state.traded_wh for slot in result.slots) > 0
    assert result.grid is not None
    for slot in result.slots:
        assert slot.grid is not None
        assert slot.grid.losses_wh is not None
        assert slot.grid.from_outside_wh == pytest.approx(
            slot.grid.losses_wh - slot.metered_net_wh, abs=0.01
        )
    assert audit_ledger(traded.ledger).ok


def test_power_flows_follow_readings_and_agreements(traded: FeederRun) -> None:
    for slot, own in zip(traded.result.slots, traded.own.slots, strict=True):
        turbines = sum(agreement.turbine_wh for agreement in own.agreements)
        assert slot.metered_net_wh == slot.pv_wh + turbines - slot.load_wh - slot.stored_wh
    assert any(slot.stored_wh > 0 for slot in traded.result.slots)
    assert any(slot.stored_wh < 0 for slot in traded.result.slots)


def test_carbon_is_traced_through_storages_and_turbines(traded: FeederRun) -> None:
    carbon = traded.result.carbon
    assert carbon is not None
    assert (carbon.residual_ug, carbon.untraced) == (0, ())
    for slot, result in zip(traded.result.slots, carbon.slots, strict=True):
        assert result is not None
        assert result.load_wh == slot.load_wh
        assert result.charged_wh - result.discharged_wh == slot.stored_wh
        assert result.generated_wh >= slot.pv_wh
    assert max(carbon.held_ug.values()) > 0


def test_every_page_has_both_markets_parts(traded: FeederRun, tmp_path: Path) -> None:
    write_report(traded.result, tmp_path / "report.html")
    write_markdown(traded.result, tmp_path / "report.md")
    page = (tmp_path / "report.html").read_text(encoding="utf-8")
    for part in ("microgrids", "storage", "grid", "carbon", "corrections"):
        assert f'<section id="{part}"' in page
    assert "48 of 48 slots cleared with proof" in (tmp_path / "report.md").read_text()


def test_python_runs_them_as_any_other_market(tmp_path: Path) -> None:
    with gridpact.run(write(tmp_path), days=1) as result:
        assert result.bills["participant"].to_list() == [f"home-{i}" for i in range(4)]
        assert (result.slots.height, result.orders.height) == (24, 0)
        assert result.bill_lines.filter(kind="transfer")["amount_nano"].sum() == 0
        assert result.audit().ok
