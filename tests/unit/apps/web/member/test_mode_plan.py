"""A battery plans for an auction: on the page, in the API, in its orders and on the bill."""

import copy
import shutil

import msgspec
import pytest
from tests.support.battery_street import SUNNY_DAY, Street, found_sunny_street
from tests.support.contract_days import instruct, list_orders
from tests.unit.apps.web.member.member_client import browse, read_form, switch_member
from tests.unit.apps.web.member.test_schedule import create_token

from gridpact.apps.client.outlook import Outlook
from gridpact.apps.meter.home_assistant import build_discovery
from gridpact.apps.web.api.member import _build_state
from gridpact.community.members.battery_reports import (
    expire_battery_reports,
    list_battery_reports,
)
from gridpact.community.office import LEDGER, Office
from gridpact.community.views.energy_history.market_plan import find_mode_plan
from gridpact.core.model import Side
from gridpact.operations.agents.battery import HomeBattery
from gridpact.operations.agents.contract import find_instructions
from gridpact.operations.view import read_ledger


@pytest.fixture(scope="module")
def dawn(tmp_path_factory):
    return found_sunny_street(tmp_path_factory.mktemp("street"))


@pytest.fixture
def street(dawn, tmp_path):
    own = copy.deepcopy(dawn)
    own.folder = shutil.copytree(dawn.folder, tmp_path / "c")
    return own


def find_plan(street, later_s=0):
    now_s = int(street.now.timestamp()) + later_s
    return find_mode_plan(street.folder, Office.open(street.folder).view, "m1", now_s)


def test_only_the_owner_gets_a_plan_which_expires_with_the_report(street):
    with browse(street.folder) as client:
        home = client.get("/api/household", headers=create_token(client)).json()
        assert 'id="battery-modes"' in client.get("/me/schedule").text
        switch_member(client, "m2")
        other = client.get("/api/household", headers=create_token(client)).json()
    assert (other["battery_plan"], other["now"]["battery_mode"]) == (None, "follow")
    now, outlook = home["now"], msgspec.convert(home, Outlook)
    # The meter showed nothing at this hour. Only the reports reveal the demand of 100 W.
    assert (now["battery_mode"], now["planned_export_kw"]) == ("discharge", 1)
    assert now["planned_battery_kw"] == pytest.approx(-1.1, abs=0.05)
    assert any("/battery_mode/" in topic for topic in build_discovery("meter", "EUR", outlook))
    last = outlook.battery_plan[23]
    assert last.mode == "discharge"
    assert outlook.find_setpoints(last.start.timestamp()).battery_mode == "follow"
    assert find_plan(street, later_s=3601) is None


def test_spare_energy_is_offered_and_lowers_both_bills(street):
    next_dawn_s = street.now.timestamp() + 86_400
    for hours in (SUNNY_DAY[7:], SUNNY_DAY[:6], SUNNY_DAY[6:], SUNNY_DAY[:1]):
        street.live(hours)
    orders = dict(list_orders(street.folder, "m1"))
    assert orders[next_dawn_s].side == Side.OFFER
    assert orders[next_dawn_s].submitted_ms == 1000 * (next_dawn_s - 900 - 3600)
    # Neighbours get 4.5 kWh more at night, and 2 kWh less while the battery refills.
    for home in (0, 1):
        assert street.read_cost(home, 6) < street.read_cost(home, 4) - 0.15


def test_the_plan_obeys_the_other_instructions(street):
    for change, sells in (("sell_above=25", False), ("sell_above=12", True), ("sell=false", False)):
        instruct(street.folder, "m1", change)
        assert any(slot.net_wh > 0 for slot in find_plan(street).slots.values()) == sells
    instruct(street.folder, "m1", "trade=false")
    assert find_plan(street) is None


def test_the_history_expires_without_new_reports(street):
    now_s = int(street.now.timestamp())
    expire_battery_reports(street.folder, now_s + 42 * 86_400)
    assert [report.at_s for report in list_battery_reports(street.folder, "m1")] == [now_s]


def test_the_form_stores_the_battery(street):
    with browse(street.folder, "m2") as client:
        form = read_form(client.get("/me/contracts"), "instructions")
        entered = {"capacity_kwh": "8", "power_kw": "3", "allow_grid_charging": "on"}
        in_watts = {"battery-1-capacity_kwh": "12000", "battery-1-power_kw": "5000"}
        assert client.post("/me/contracts", data=form | in_watts).is_client_error
        client.post("/me/contracts", data=form | {f"battery-1-{k}": v for k, v in entered.items()})
        assert 'id="battery-modes"' in client.get("/me/schedule").text
    stored = find_instructions(Office.open(street.folder).view, "m2").battery
    assert stored == HomeBattery(capacity_kwh=8, power_kw=3, allow_grid_charging=True)


def test_a_neighbours_withheld_readings_change_nothing_that_the_owner_gets(street, tmp_path):
    """The owner's meter shows nothing at night, so its own share is the same in both streets."""
    quiet_day = [SUNNY_DAY[0], *[(-100, -300)] * 5, *SUNNY_DAY[6:]]
    (tmp_path / "other").mkdir()
    other = Street(tmp_path / "other", "auction", 2, [0], wait="6d")
    other.live(quiet_day * 5)
    other.live(quiet_day[:7])
    results = []
    for folder in (street.folder, other.folder):
        with browse(folder) as client:
            client.post("/me/schedule", data={"spare_power": "on"})
            home = client.get("/api/household", headers=create_token(client)).json()
        with read_ledger(folder / LEDGER) as view:
            state = _build_state(folder, view, "m1")
        assert state.planned_net_wh
        assert home["spare_power"]
        results.append((home, state.planned_net_wh, state.coverage))
    assert results[0] == results[1]
