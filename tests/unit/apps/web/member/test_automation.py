"""Spare power in every kind of community, and a battery's plan in a sharing community."""

import re
import shutil
from datetime import timedelta

import msgspec
import pytest
from tests.support import contract_market
from tests.support.clock import clock_at
from tests.support.community_folder import FIRST, TODAY, new_office
from tests.support.sharing_consortium import found_sharing
from tests.support.spare_street import TABLE, import_days, list_hours
from tests.support.trading_community import found, run
from tests.unit.apps.web.member.member_client import browse, fill_window, read_form, switch_member

from gridpact.apps.client.outlook import GridLimit, Outlook
from gridpact.apps.meter.home_assistant import build_discovery
from gridpact.apps.web.data.spare_power import forecast_spare_power
from gridpact.community.actions.trading.battery_reports import report_battery
from gridpact.community.members.battery_reports import list_battery_reports
from gridpact.community.members.preferences import read_all_preferences
from gridpact.community.office import Office

PAGE = "/me/schedule"
SPARE = {"spare_power": "on"}
BATTERY = {"battery-1-capacity_kwh": "10", "battery-1-power_kw": "5"}


@pytest.fixture(autouse=True)
def _after_the_readings():
    with clock_at(TODAY):
        yield


@pytest.fixture(scope="module")
def empty(tmp_path_factory):
    return new_office(tmp_path_factory.mktemp("street"), TABLE).folder


@pytest.fixture
def folder(empty, tmp_path):
    return shutil.copytree(empty, tmp_path / "c")


def choose(client, member, form):
    switch_member(client, member)
    assert client.post(PAGE, data=form).is_success


def read_outlook(client, percent=None):
    """Return the signed-in member's outlook, after reporting any state of charge."""
    page = client.post("/account/token", data={"may_report": "on"}).text
    headers = {"authorization": "Bearer " + re.search(r'id="token">([^<]+)', page)[1]}
    if percent is not None:
        report = {"percent": percent}
        assert client.post("/api/household/battery", json=report, headers=headers).is_success
    return msgspec.convert(client.get("/api/household", headers=headers).json(), Outlook)


def read_spare_kw(client):
    """Return the spare power at noon and at midnight."""
    by_hour = {slot.start.hour: slot.power_kw for slot in read_outlook(client).spare_power}
    return by_hour[12], by_hour[0]


@pytest.mark.parametrize("kind", ["sharing", "validators", "auction"])
def test_the_members_who_ask_divide_the_surplus(tmp_path, kind):
    if kind == "sharing":
        folder = new_office(tmp_path, TABLE).folder
    elif kind == "validators":
        consortium = found_sharing(tmp_path, table=TABLE)
        folder = consortium.office
    else:
        folder = found(tmp_path, kind, "--start", FIRST, "--term", "wait=6d", table=TABLE).folder
        run("community", "advance", folder, f"{FIRST + timedelta(3)}T12:00")
    import_days(folder, FIRST, 3)
    if kind == "validators":
        consortium.confirm(1, 2, 3)
    elif kind == "auction":
        run("community", "advance", folder, f"{FIRST + timedelta(3)}T12:30")
    with browse(folder) as client:
        assert read_outlook(client).spare_power is None
        choose(client, "m1", SPARE)
        assert read_spare_kw(client) == (5.5, 0)
        choose(client, "m2", SPARE)
        assert read_spare_kw(client) == (3, 0)
        assert 'id="spare"' in client.get(PAGE).text
        choose(client, "m1", {})
        assert read_outlook(client).spare_power is None
        switch_member(client, "m2")
        assert read_spare_kw(client) == (5.5, 0)


def test_contracts_give_only_what_they_have_delivered(tmp_path):
    office = contract_market.new_market(tmp_path)
    contract_market.sign_contract(office, "Ben", 30, 12)
    contract_market.import_days(office, count=3)
    with browse(office.folder) as client:
        for name, noon_kw in (("Ben", 1.2), ("Ada", 0)):
            choose(client, contract_market.person(office, name).id, SPARE | BATTERY)
            assert read_spare_kw(client) == (noon_kw, 0)
            assert read_outlook(client).battery_plan is None


def test_spare_power_keeps_within_the_import_limit_and_goes_stale(folder):
    with browse(folder) as client:
        choose(client, "m1", SPARE)
        assert read_outlook(client).spare_power == []
        import_days(folder, FIRST, 3)
        outlook = read_outlook(client)
        now = outlook.time
        span = now, now + timedelta(hours=1)
        limits = [GridLimit(*span, "export", 1), GridLimit(*span, "import", 2)]
        slots = forecast_spare_power(client.app.state.site.folder, "m1", now, limits).slots
    assert {(slot.start.hour, slot.power_kw) for slot in slots[:8]} == {(12, 2), (13, 5.5)}
    assert any("/spare_power_kw/" in topic for topic in build_discovery("meter", "EUR", outlook))
    assert outlook.find_setpoints(now.timestamp() + 3600).spare_power_kw == 5.5
    assert outlook.find_setpoints(now.timestamp() + 3601).spare_power_kw == 0


def plan_full_battery(folder, noon_wh, night_wh):
    """Return the outlook of m1, whose battery was full for five days beside the given homes."""
    day = [[4000, *noon_wh] if 8 <= hour < 16 else [0, *night_wh] for hour in range(24)]
    import_days(folder, FIRST, 5, day)
    with browse(folder) as client:
        choose(client, "m1", SPARE | BATTERY)
        assert "may_report" in client.get("/account").text
        view = Office.open(folder).view
        for start in list_hours(FIRST, 6):
            report_battery(folder, view, "m1", 100, int(start.timestamp()))
        assert read_outlook(client).battery_plan == []
        outlook = read_outlook(client, 100)
        assert 'id="battery-modes"' in client.get(PAGE).text
    return outlook


@pytest.mark.parametrize(("cents", "sells"), [(10, True), (1, False)])
def test_a_battery_sells_at_night_if_the_agreed_price_pays(folder, cents, sells):
    settings = folder / "community.toml"
    settings.write_text(settings.read_text().replace("delivered = 10", f"delivered = {cents}"))
    plan = plan_full_battery(folder, [-100] * 9, [-300] * 9).battery_plan
    night = [slot for slot in plan if not 8 <= slot.start.hour < 16]
    assert len(night) == 16
    assert (sum(slot.export_kw for slot in night) > 5) == sells
    assert max(slot.export_kw for slot in night) <= 2.7


def test_a_battery_keeps_its_energy_for_the_dear_hours_of_the_members_supplier(folder):
    day = [[4000 if 8 <= hour < 16 else -1500, *[-100] * 9] for hour in range(24)]
    import_days(folder, FIRST, 5, day)
    with browse(folder) as client:
        choose(client, "m1", BATTERY)
        view = Office.open(folder).view
        for start in list_hours(FIRST, 6):
            report_battery(folder, view, "m1", 100, int(start.timestamp()))
        for hours, dear in (("17:00-20:00", (17, 18, 19)), ("04:00-07:00", (4, 5, 6))):
            prices = {"retail": "20", **fill_window(*hours.split("-"), 60)}
            assert client.post("/me/supplier", data=prices).is_success
            outlook = read_outlook(client, 100)
            night = {
                h.start.hour: h.import_price for h in outlook.prices if h.start.hour in (5, 19)
            }
            assert night == {hour: 0.6 if hour in dear else 0.2 for hour in (5, 19)}
            # Following the meter all night would empty the battery before the morning.
            modes = {slot.start.hour: slot.mode for slot in outlook.battery_plan}
            assert {modes[hour] for hour in dear} == {"follow"}
            waits = any(modes[hour] != "follow" for hour in range(24) if not 8 <= hour < 16)
            assert waits == (5 in dear)
            charge = {slot.start.hour: slot.percent for slot in outlook.battery_plan}
            assert charge[dear[0] - 1] - charge[dear[-1]] > 40


def test_a_plan_does_not_depend_on_withheld_demand(empty, tmp_path):
    outlooks = [
        plan_full_battery(
            shutil.copytree(empty, tmp_path / str(wh)), [-100] * 9, [wh] * 4 + [0] * 5
        )
        for wh in (-100, -900)
    ]
    assert outlooks[0].battery_plan == outlooks[1].battery_plan != []


def test_spare_power_does_not_depend_on_what_the_public_sums_withhold(empty, tmp_path):
    def read_series(secret_wh):
        few_plants = [-500] * 6 + [2000] * 3 + [secret_wh]
        few_buyers = [-500, -secret_wh] + [2000] * 8
        same_sum = [-500, -secret_wh, -500, -500, secret_wh - 3000] + [2000] * 5
        folder = shutil.copytree(empty, tmp_path / str(secret_wh))
        import_days(folder, FIRST, 3, [few_plants, few_buyers, same_sum] * 8)
        with browse(folder) as client:
            choose(client, "m2", SPARE)
            choose(client, "m1", SPARE)
            return [slot.power_kw for slot in read_outlook(client).spare_power]

    series = read_series(100)
    assert min(series) > 0
    assert series == read_series(2900)


def test_the_choices_are_validated_exported_and_erased(folder):
    with browse(folder) as client:
        in_watts = SPARE | BATTERY | {"battery-1-power_kw": "5000"}
        assert client.post(PAGE, data=in_watts).status_code == 422
        assert not read_all_preferences(folder)
        choose(client, "m1", SPARE | BATTERY)
        choose(client, "m1", read_form(client.get(PAGE), "automation"))
        client.post("/me/consent", data={"answer": "agree"})
        read_outlook(client, 40)
        exported = client.get("/me/export").json()
        choose(client, "m2", BATTERY)
        choose(client, "m2", {})
        assert read_outlook(client).battery_plan is None
    choices = exported["preferences"]["automation"]
    assert (choices["spare_power"], choices["battery"]["capacity_kwh"]) == (True, 10)
    assert len(exported["battery_history"]) == 1
    run("community", "forget", folder, "m1", "--accept", "erasure_final")
    assert "m1" not in read_all_preferences(folder)
    assert not list_battery_reports(folder, "m1")


def test_the_choices_survive_a_move(folder):
    with browse(folder) as client:
        choose(client, "m1", SPARE | BATTERY)
    before = read_all_preferences(folder)
    run("community", "move", folder, "--market", "auction")
    assert read_all_preferences(folder) == before
    with browse(folder) as client:
        assert read_outlook(client).spare_power == []
