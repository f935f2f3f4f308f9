"""The demo village on a stepped clock: its addresses, its market, its guests and its history."""

import asyncio
import shutil
import socket
from collections import Counter
from datetime import date, datetime, timedelta
from itertools import pairwise

import pytest
from tests.support.searches import search
from tests.support.site_client import connect
from tests.support.small_village import FAULT_PATHS, HOMES, found_village, shrink_village
from tests.support.trading_community import run

from gridpact.apps.demo.processes import Village
from gridpact.apps.demo.server import open_village_site
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.members.registration.admission import plan_approval, propose_fields
from gridpact.community.actions.payments.bookings import list_unmatched
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.mail.server import send_text
from gridpact.community.members.applications import list_pending
from gridpact.community.members.directory import read_people
from gridpact.community.office import MARKET, SETTINGS, Office
from gridpact.community.payments.balances import dues
from gridpact.community.views.energy_history.market_plan import find_mode_plan
from gridpact.community.views.trading.certificates import read_certificates
from gridpact.core.errors import InputError
from gridpact.core.model import Phase, SlotState
from gridpact.lab.demo_village.device_log import list_device_slots
from gridpact.lab.demo_village.history import write_history
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY, TRADING_DAY, ZONE, list_households
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.rules.grid_limits import has_grid_limits
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.timetable import schedule_key
from gridpact.operations.agents.controller import Mode
from gridpact.operations.certificates import find_last_final_day
from gridpact.operations.view import read_ledger
from gridpact.simulation.scenario import simbench

SELLER = "m3"
BATTERY = "m14"


def at(hour, minute=0):
    return int(datetime(2026, 6, 30, tzinfo=ZONE).timestamp()) + 3600 * hour + 60 * minute


def list_slots(folder, member, day=TRADING_DAY):
    return Office.open(folder).value(traded_key(member, MARKET, str(day)), TradedDay).slots


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    """The village's node, and a copy of its folder at 8 o'clock."""
    parent = tmp_path_factory.mktemp("demo")
    with shrink_village():
        node = found_village(parent / "running", 8)
        yield node, shutil.copytree(parent / "running", parent / "copy")


@pytest.fixture(scope="module")
def folder(founded):
    return founded[1]


@pytest.fixture(scope="module")
def site(folder):
    site = open_village_site(Village(folder, is_preparing=lambda: True))
    yield site
    site.accounts.close()


@pytest.fixture(scope="module")
def client(site):
    with connect(site) as client:
        yield client


def test_house_numbers_rise_along_each_cable():
    homes, lines = list_households.__wrapped__(), simbench.lines_of_bus()
    assert (len({home.address for home in homes}), len({home.name for home in homes})) == (99, 99)
    assert sum(home.plant is not None for home in homes) == 8
    for home, following in pairwise(homes):
        if following.street == home.street:
            assert following.house_number == home.house_number + 1
            assert following.load.bus in {home.load.bus, *(bus for _, bus in lines[home.load.bus])}


def test_the_morning_is_traded_and_measured_when_the_pages_open(folder, site):
    slots = site.folder.history.read_community_slots(TRADING_DAY)
    assert (len(slots), slots[-1].start_s, slots[-1].sold_wh > 0) == (32, at(7, 45), True)
    assert Office.open(folder).value(slot_key(MARKET, at(7, 45)), SlotState).phase < Phase.METERED
    assert Office.open(folder).value(slot_key(MARKET, at(8)), SlotState).trades > HOMES / 5


def test_the_night_that_the_founding_skips_is_no_pause_of_trading(client):
    page = client.get("/")
    assert (page.status_code, "data-lapsed" in page.text) == (200, False)


def test_the_application_can_be_approved_as_it_is(folder):
    (application,) = list_pending(folder)
    edit = plan_approval(Office.open(folder), application, propose_fields(application))
    assert edit.update.joined == ["Marta Sommer"]


@pytest.mark.parametrize(
    ("path", "role", "member"),
    [
        ("/homes/m3", Role.MEMBER, "m3"),
        (f"/homes/{list_households()[2].load.name}", Role.MEMBER, "m3"),
        ("/demo/office", Role.OPERATOR, ""),
        ("/demo/auditor", Role.AUDITOR, ""),
    ],
)
def test_a_guest_takes_a_role_without_a_password(site, client, path, role, member):
    token = client.post(path, follow_redirects=False).cookies["session"]
    account = site.accounts.session(token, site.now_s())
    assert (account.role, account.member) == (role, member)
    page = client.get("/demo").text
    assert (page.count("Move into ") == 2, "still being entered" in page) == (True, True)


@pytest.mark.parametrize("path", ["/homes/m100", "/homes/office", "/demo/member"])
def test_other_names_sign_nobody_in(client, path):
    response = client.post(path)
    assert (response.status_code, "session" in response.cookies) == (404, False)


def test_the_same_folder_has_no_guests_if_it_is_served_as_a_community(folder):
    site = open_site(folder)
    with connect(site) as client:
        assert {client.post(path).status_code for path in ("/demo/office", "/homes/m3")} == {404}
    site.accounts.close()


@pytest.mark.parametrize("path", FAULT_PATHS)
def test_a_demo_without_validators_has_nothing_to_break(client, path):
    assert client.post(path).status_code == 404


def test_the_first_day_is_final_with_certificates_and_carbon(folder):
    view = Office.open(folder).view
    assert find_last_final_day(view.value(schedule_key(MARKET))) == str(FIRST_TRADING_DAY)
    accounts = [read_certificates(view, f"m{n}", "2026-06") for n in range(1, HOMES + 1)]
    assert sum(account.matched_wh > 0 for account in accounts) > HOMES / 2
    assert not any(slot.by_device for slot in list_slots(folder, SELLER, FIRST_TRADING_DAY))
    assert has_grid_limits(view, MARKET)
    assert view.keys("carbon/")


def test_a_battery_plans_from_the_days_that_were_shared_before_trading(folder):
    with read_ledger(folder / "ledger") as view:
        plan = find_mode_plan(folder, view, BATTERY, at(8))
    assert Mode.DISCHARGE in {slot.mode for slot in plan.slots.values()}


@pytest.mark.parametrize("member", [SELLER, BATTERY])
def test_a_meter_shows_the_sum_of_its_readings(site, client, member):
    slots = site.folder.history.read_slots(member, TRADING_DAY)
    assert client.get(f"/api/homes/{member}/meter").json() == {
        "time_s": at(8),
        "import_wh": sum(slot.import_wh for slot in slots),
        "export_wh": sum(slot.export_wh for slot in slots),
    }


def test_the_demo_sends_no_mail_and_makes_no_backup(folder, tmp_path):
    copy = shutil.copytree(folder, tmp_path / "copy")
    member, now = read_people(copy)[0].member.party, datetime.fromtimestamp(at(8), ZONE)
    with socket.create_server(("127.0.0.1", 0)) as server:
        with (copy / SETTINGS).open("a", encoding="utf-8") as file:
            file.write(f'[mail]\nserver = "127.0.0.1"\nport = {server.getsockname()[1]}\n')
        with pytest.raises(InputError, match="The demo sends no e-mail"):
            send_text(Office.open(copy), member, "Subject", "Text", "", now)
    with pytest.raises(InputError, match="makes no backups"):
        back_up(copy, tmp_path / "backups", now)
    assert not (tmp_path / "backups").exists()


@search
def test_a_guests_limit_trades_and_is_invoiced_after_the_history(founded):
    node, _ = founded
    folder = node.folder
    write_history(folder)
    office = Office.open(folder)
    assert office.issued_periods() == {"2026-04"}
    assert Counter(due.item.due for due in dues(office)) == {date(2026, 5, 18): 4}
    assert len(list_unmatched(office)) == 1

    run("community", "instruct", folder, SELLER, "--set", "sell_above=8.5")
    run("community", "instruct", folder, "m1", "--set", "buy_below=8")
    run("community", "meter", folder, "m2", "--revoke")
    run("community", "instruct", folder, "m5", "--set", "buy_certificates_below=5")
    asyncio.run(node.run_until(at(9, 10)))
    assert read_certificates(Office.open(folder).view, "m5", "2026-06").trades
    site = open_site(folder, is_demo=True)
    site.accounts.close()
    # The silent meter delays the others' slots by one.
    live = site.folder.history.read_community_slots(TRADING_DAY)
    assert live[-1].start_s == at(8, 30)
    asyncio.run(node.run_until(at(29)))
    # The battery's plan sells stored energy, which following the meter would never do. In the whole
    # village, all hours of the night have one price, and it sells just before sunrise.
    night = site.folder.history.read_slots(BATTERY, TRADING_DAY + timedelta(1))
    sales = {(BATTERY, s.start_s) for s in (*list_slots(folder, BATTERY), *night) if s.sold_wh}
    devices = list_device_slots(folder, at(8), at(29))
    assert sales & {(f"m{slot.number}", slot.start_s) for slot in devices if slot.battery_wh < 0}
    # The file has settled the day as the devices had shown it, and has the silent meter's values.
    settled = site.folder.history.read_community_slots(TRADING_DAY)
    assert (len(settled), settled[31].sold_wh) == (96, live[31].sold_wh)
    assert settled[31].earned_nano == pytest.approx(live[31].earned_nano, rel=0.05)
    assert not any(slot.estimated or slot.by_device for slot in list_slots(folder, "m2"))
    assert not any(slot.bought_wh for slot in list_slots(folder, "m1") if slot.start_s > at(8, 15))
    slots = [*list_slots(folder, SELLER, FIRST_TRADING_DAY), *list_slots(folder, SELLER)]
    sold_wh = sum(slot.sold_wh for slot in slots)

    for period in ("2026-05", "2026-06"):
        run("community", "close", folder, period)
    traded = [
        line
        for period, member, document in issued_documents(Office.open(folder))
        for line in document.lines
        if (period, member) == ("2026-06", SELLER) and line.what == "Energy sold, from your orders"
    ]
    assert [line.quantity_milli for line in traded] == [sold_wh]
    run("ledger", "audit", folder)
