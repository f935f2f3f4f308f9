"""The manual's recipes in real Home Assistant and EMHASS. `make test-home` runs this file.

The market's clock is stepped, and the server is stopped while it moves.
"""

import re
from contextlib import ExitStack, contextmanager
from datetime import datetime, timedelta

import numpy as np
import pytest
from tests.home.programs import run_emhass, run_home_assistant
from tests.services.test_meter import broker  # noqa: F401 - a fixture
from tests.services.test_trading_meter import is_serving, start
from tests.support import spare_street, weak_feeder
from tests.support.battery_street import found_sunny_street
from tests.support.clock import use_system_clock
from tests.support.community_folder import new_office
from tests.support.home_battery import (
    CAPACITY_KWH,
    EFFICIENCY,
    POWER_KW,
    advance,
    expect_percent,
    found_microgrid,
    read_bid_percents,
    set_up_meter,
)
from tests.support.node_runs import wait_until
from tests.support.trading_community import run
from tests.unit.apps.web.member.member_client import browse

from gridpact.community.members.battery_reports import read_battery_report
from gridpact.community.office import MARKET, Office
from gridpact.community.views.energy_history.market_plan import find_mode_plan
from gridpact.core.model import Side
from gridpact.ledger.rules.grid_limits import find_limit_wh, list_limits
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.agents.controller import Mode, compute_setpoints_wh

BATTERY, SETPOINT = "number.battery_power", "sensor.gridpact_meter_battery_setpoint"
MODE = "sensor.gridpact_meter_battery_mode"


@pytest.fixture(autouse=True)
def _system_clock():
    """Home Assistant and EMHASS have the system's time."""
    use_system_clock()


@pytest.fixture
def port():
    return free_ports("127.0.0.1", 1)[0]


@contextmanager
def serve(folder, port):
    with start(folder.parent / "serve.log", "serve", folder, "--port", port):
        wait_until(lambda: is_serving(port))
        yield


def run_meter(settings):
    return start(settings.with_name("meter.log"), "meter", "run", settings)


def create_secrets(folder, member, port, **form):
    with browse(folder, member) as client:
        token = re.search(r'id="token">([^<]+)', client.post("/account/token", data=form).text)[1]
    return {"SERVER": f"http://127.0.0.1:{port}", "TOKEN": token}


def simulate_charging(home, folder, percent, hours):
    """Charge at the power that Home Assistant has set, until the server has the new state."""
    percent += 100 * home.read(BATTERY) * hours * EFFICIENCY / CAPACITY_KWH
    home.set_charge(round(percent, 1))
    wait_until(
        lambda: (
            (report := read_battery_report(folder, "m1"))
            and report.charge_permille == round(10 * percent)
        )
    )
    return percent


@pytest.mark.parametrize("has_own_key", [False, True], ids=["office", "meter"])
def test_a_battery_follows_mqtt_and_its_charge_changes_the_bid(tmp_path, broker, port, has_own_key):  # noqa: F811
    folder = found_microgrid(tmp_path)
    advance(folder, "09:55")
    settings = set_up_meter(folder, "m1", port, broker, has_own_key=has_own_key)
    with run_home_assistant(tmp_path / "ha", ["mqtt", "schedule", "charge"], broker=broker) as home:
        with run_meter(settings):
            with serve(folder, port):
                home.wait_for(SETPOINT, 0)
                home.wait_for("sensor.gridpact_meter_local_price", 0.225)
                home.wait_for("binary_sensor.gridpact_meter_surplus_now", "off")
            advance(folder, "10:20")
            with serve(folder, port):
                home.wait_for(BATTERY, POWER_KW)
                # The agent believes that the battery was empty at 10:00.
                percent = simulate_charging(home, folder, 30, 20 / 60)
            advance(folder, "10:55")
            with serve(folder, port):
                wait_until(lambda: 12 in read_bid_percents(folder))
        home.wait_for(SETPOINT, "unavailable")
        home.wait_for(BATTERY, 0)
    bids = read_bid_percents(folder)
    assert (bids[11], bids[12]) == (expect_percent(0, 1), expect_percent(percent, 40 / 60 + 1))


def test_a_battery_follows_http_and_its_charge_changes_the_bid(tmp_path, port):
    folder = found_microgrid(tmp_path)
    advance(folder, "10:20")
    secrets = create_secrets(folder, "m1", port, may_report="on")
    recipes = ["http", "schedule", "charge", "limits"]
    with ExitStack() as server:
        server.enter_context(serve(folder, port))
        with run_home_assistant(tmp_path / "ha", recipes, secrets=secrets) as home:
            home.wait_for(BATTERY, POWER_KW)
            percent = simulate_charging(home, folder, 30, 20 / 60)
            server.close()
            home.call("homeassistant.update_entity", entity_id=SETPOINT)
            home.wait_for(BATTERY, 0)
            assert home.read("number.inverter_export_limit") == 30
    advance(folder, "10:55")
    assert read_bid_percents(folder)[12] == expect_percent(percent, 40 / 60 + 1)


def check_controller(home, mode, battery_wh, net_wh):
    """Check that the recipe sets what gridpact's own controller would, up to the 10 kW it has."""
    for surplus_wh in (-100, 6000, -4000, 500, 20_000):
        home.set_surplus(surplus_wh / 1000)
        wanted_wh = compute_setpoints_wh(*np.array([mode, battery_wh, net_wh, surplus_wh]))
        home.wait_for(BATTERY, pytest.approx(min(10, wanted_wh / 1000), abs=0.2))


@pytest.mark.parametrize("link", ["mqtt", "http"])
def test_a_battery_follows_its_plan_in_an_auction(tmp_path, broker, port, link):  # noqa: F811
    street = found_sunny_street(tmp_path)
    folder, now_s = street.folder, int(street.now.timestamp())
    planned = find_mode_plan(folder, Office.open(folder).view, "m1", now_s).slots[now_s]
    secrets = create_secrets(folder, "m1", port, may_report="on")
    recipes = [link, "plan", "charge"]
    with ExitStack() as programs:
        if link == "mqtt":
            programs.enter_context(run_meter(set_up_meter(folder, "m1", port, broker)))
        programs.enter_context(serve(folder, port))
        with run_home_assistant(tmp_path / "ha", recipes, broker=broker, secrets=secrets) as home:
            home.wait_for(MODE, "discharge")
            check_controller(home, *planned[:3])
            simulate_charging(home, folder, 12.3, 0)
            programs.close()
            home.call("homeassistant.update_entity", entity_id=MODE)
            home.wait_for(MODE, "unavailable")
            check_controller(home, Mode.FOLLOW, 0, 0)


def test_a_battery_holds_and_charges_like_the_controller(tmp_path):
    with run_home_assistant(tmp_path / "ha", ["plan"]) as home:
        check_controller(home, Mode.FOLLOW, 0, 0)
        for mode, battery_wh in ((Mode.HOLD, -200), (Mode.CHARGE, 800)):
            attributes = {"planned_battery_kw": battery_wh / 1000, "planned_export_kw": -1}
            state = {"state": mode.name.lower(), "attributes": attributes}
            home.http.post(f"/api/states/{MODE}", json=state).raise_for_status()
            check_controller(home, mode, battery_wh, -1000)


def test_a_battery_gets_only_noticeable_changes(tmp_path):
    with run_home_assistant(tmp_path / "ha", ["plan"]) as home:
        for surplus_kw, battery_kw in ((1, 1), (1.15, 1), (1.25, 1.25), (0.1, 0.1), (0, 0)):
            home.set_surplus(surplus_kw)
            home.wait_for("sensor.home_surplus", surplus_kw)
            home.run_automation("follow_the_plan")
            home.wait_for(BATTERY, battery_kw)


@pytest.mark.parametrize("link", ["mqtt", "http"])
def test_a_heat_pump_follows_the_spare_power(tmp_path, broker, port, link):  # noqa: F811
    boost = "switch.heat_pump_boost"
    spare = "sensor.gridpact_meter_spare_power"
    folder = new_office(tmp_path, spare_street.TABLE).folder
    # A sharing community has the system's time, so all hours are equal.
    first = datetime.now(spare_street.ZONE).date() - timedelta(4)
    spare_street.import_days(folder, first, 3, [spare_street.NOON_WH] * 24)
    with browse(folder) as client:
        client.post("/me/schedule", data={"spare_power": "on"})
        device = client.post("/me/device").text
    secrets = create_secrets(folder, "m1", port)
    recipes = [link, "spare", "heat_pump"]
    with ExitStack() as programs:
        if link == "mqtt":
            programs.enter_context(
                run_meter(set_up_meter(folder, "m1", port, broker, device=device))
            )
        programs.enter_context(serve(folder, port))
        with run_home_assistant(tmp_path / "ha", recipes, broker=broker, secrets=secrets) as home:
            home.wait_for(spare, 5.5)
            # A battery that is not known to be empty would supply the heat pump.
            for percent, state in ((5, "on"), (60, "off"), (5, "on"), (-1, "off"), (5, "on")):
                home.set_charge(percent)
                home.wait_for(boost, state)
            home.set_surplus(-4)
            home.wait_for(boost, "off")
            home.call("input_number.set_value", entity_id="input_number.heat_pump", value=2)
            home.wait_for(boost, "on")
            programs.close()
            home.call("homeassistant.update_entity", entity_id=spare)
            home.wait_for(boost, "off")
            home.set_surplus(1)
            home.wait_for(boost, "on")


def test_emhass_stores_the_surplus_that_exceeds_the_export_limit(tmp_path, broker, port):  # noqa: F811
    folder = weak_feeder.found_on_feeder(tmp_path)
    run("community", "advance", folder, f"{weak_feeder.FIRST}T12:00")
    noon = weak_feeder.locate_hour(weak_feeder.FIRST, 12)
    limits = list_limits(Office.open(folder).view, MARKET, "m8")
    limit_kw = find_limit_wh(limits, noon, Side.OFFER) / 1000
    assert limit_kw < 4.5
    battery = {
        "set_use_pv": True,
        "set_use_battery": True,
        "number_of_deferrable_loads": 0,
        "battery_nominal_energy_capacity": 100_000,
        "battery_charge_power_max": 8000,
        "battery_discharge_power_max": 8000,
        "battery_target_state_of_charge": 0.4,
        "lp_solver_mip_rel_gap": 0,
        "set_nodischarge_to_grid": False,
    }
    (emhass_port,) = free_ports("127.0.0.1", 1)
    secrets, recipes = {"EMHASS": f"http://127.0.0.1:{emhass_port}"}, ["mqtt", "limits", "emhass"]
    with (
        run_home_assistant(tmp_path / "ha", recipes, broker=broker, secrets=secrets) as home,
        run_emhass(tmp_path / "emhass", emhass_port, home, battery),
    ):
        home.set_charge(40)
        with run_meter(set_up_meter(folder, "m8", port, broker)), serve(folder, port):
            home.wait_for("number.inverter_export_limit", limit_kw)
            # The home has 4.5 kW to spare, and storing more than necessary only adds losses.
            home.wait_for(BATTERY, pytest.approx(4.5 - limit_kw, abs=0.01))
            assert home.read("sensor.unit_load_cost") == 0.32
            assert home.read("sensor.unit_prod_price") == 0.08
        home.wait_for(BATTERY, 0)
        home.wait_for("number.inverter_export_limit", 30)
