"""A home reads its schedule and prices, and its state of charge reaches the office's agent."""

import re
import shutil
import tomllib
from datetime import datetime, timedelta
from functools import partial

import lxml.html
import pytest
from tests.support import community_folder, weak_feeder
from tests.support.contract_days import DAY, found_market, instruct
from tests.support.home_battery import advance, expect_percent, found_microgrid, read_bid_percents
from tests.support.node_runs import at
from tests.support.trading_community import found, run
from tests.unit.apps.web.member.member_client import browse, switch_member

from gridpact.apps.client.messages import compute_request_digest
from gridpact.apps.web.framework.templating import build_environment
from gridpact.apps.web.words import Words
from gridpact.community.members.battery_reports import (
    extend_battery_history,
    list_battery_reports,
    read_battery_report,
    save_battery_report,
)
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.community.views.members.export import export_member
from gridpact.ledger.rules.grid_limits import list_limits
from gridpact.markets.microgrid.agents.battery_plan import read_battery_plan
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.view import read_ledger

BATTERY = "/api/household/battery"


@pytest.fixture(scope="module")
def morning(tmp_path_factory):
    """At 10:20, the battery charges, and the bid for 11:00 is placed but not cleared."""
    folder = found_microgrid(tmp_path_factory.mktemp("microgrid"))
    server = ("--server", "http://127.0.0.1:1")
    run("community", "meter", folder, "m1", *server, "-o", folder.parent / "device.toml")
    advance(folder, "10:20")
    return folder


@pytest.fixture
def own(morning, tmp_path):
    return shutil.copytree(morning, tmp_path / "c")


def create_token(client, **form):
    token = re.search(r'id="token">([^<]+)', client.post("/account/token", data=form).text)[1]
    return {"authorization": f"Bearer {token}"}


def report(folder, percent):
    # A server without the office's key takes reports too.
    with browse(folder, can_write=False) as client:
        headers = create_token(client, may_report="on")
        return client.post(BATTERY, json={"percent": percent}, headers=headers)


def test_the_api_and_the_page_give_the_schedule_and_the_prices(own):
    report(own, 40)
    with browse(own) as client:
        home = client.get("/api/household", headers=create_token(client)).json()
        page = client.get("/me/schedule").text
        assert 'href="/me/schedule"' in client.get("/me").text
    assert home["now"] == {
        "spare_power_kw": 0,
        "battery_kw": 3,
        "load_kw": 0,
        "generator_kw": 0,
        "import_limit_kw": None,
        "export_limit_kw": None,
        "import_price": 0.32,
        "local_price": 0.225,
        "export_price": 0.08,
        "battery_mode": "charge",
        "planned_battery_kw": 3,
        "planned_export_kw": -4,
    }
    assert [(entry["start"], entry["action"], entry["power_kw"]) for entry in home["schedule"]] == [
        ("2026-11-30T10:00:00+01:00", "buy", 4),
        ("2026-11-30T10:00:00+01:00", "charge", 3),
    ]
    assert (len(home["prices"]), home["forecast"], home["limits"]) == (24, [], None)
    assert home["state_of_charge"] == {"time": "2026-11-30T10:20:00+01:00", "percent": 40}
    assert all(f'id="{name}"' in page for name in ("schedule", "battery", "charge", "prices"))
    assert 'id="grid-limits"' not in page


@pytest.mark.parametrize(
    ("percent", "expected"),
    [(None, expect_percent(0, 2)), (40, expect_percent(40, 40 / 60 + 1)), (99, 100)],
)
def test_the_next_bid_starts_from_the_report_and_the_rest_of_the_schedule(own, percent, expected):
    if percent is not None:
        assert report(own, percent).status_code == 200
    advance(own, "10:55")
    assert read_bid_percents(own)[12] == expected


def read_plan(folder, member, battery_report=None):
    with read_ledger(folder / LEDGER) as view:
        return read_battery_plan(view, member, Office.open(folder).now_s(), battery_report)


def test_the_battery_plan_continues_the_agreement_with_the_members_part_of_the_clearing(own):
    plan = read_plan(own, "m1")
    stored_wh = dict(plan.levels)
    assert (plan.capacity_wh, plan.agreed_until_s) == (20_000, at(DAY, 11))
    # 3 kW store 2.85 kWh an hour, from 10 to 12 o'clock. The evening uses all of it.
    assert plan.levels[0] == (at(DAY, 10) + 1200, 950)
    assert [stored_wh[at(DAY, hour)] for hour in (11, 12)] == [2_850, 5_700]
    assert plan.levels[-1] == (at(DAY, 24), pytest.approx(0, abs=2))
    assert read_plan(own, "m3") is None
    advance(own, "11:20")
    later = read_plan(own, "m1")
    assert (later.agreed_until_s, dict(later.levels)[at(DAY, 12)]) == (at(DAY, 12), 5_700)


def test_each_member_gets_the_plan_of_its_own_battery(own):
    instruct(own, "m3", "load_kw=[1]", "battery={capacity_kwh=5, power_kw=1, midnight_percent=80}")
    advance(own, "12:20")
    assert [read_plan(own, member).levels[-1] for member in ("m1", "m3")] == [
        (at(DAY, 24), pytest.approx(stored_wh, abs=2)) for stored_wh in (0, 4_000)
    ]


def test_the_battery_plan_starts_from_a_report(morning):
    plan = read_plan(morning, "m1", BatteryReport(at(DAY, 10), 900))
    assert plan.levels[0].stored_wh == 18_950
    assert max(level.stored_wh for level in plan.levels) == 20_000


def test_a_block_is_drawn_without_a_battery(tmp_path):
    folder = found_market(tmp_path, "blocks")
    instruct(folder, "m1", 'blocks=[{power_kw=0.5, minutes=120, start="06:00", end="18:00"}]')
    instruct(folder, "m2", "plant_kw=30")
    advance(folder, "05:00")
    with browse(folder) as client:
        page = client.get("/me/schedule").text
        assert ('id="devices"' in page, 'id="battery"' in page) == (True, False)
        switch_member(client, "m3")
        assert 'id="devices"' not in client.get("/me/schedule").text


def test_a_sharing_community_has_only_prices_and_only_for_the_members_direction(tmp_path):
    with browse(community_folder.new_office(tmp_path).folder) as client:
        for member, side in (("m1", "buy"), ("m2", "sell")):
            switch_member(client, member)
            assert 'href="/me/schedule"' in client.get("/me").text
            page = client.get("/me/schedule").text
            assert re.findall(r'class="stack tight (buy|sell)"', page) == [side]
            assert 'id="schedule"' not in page


def test_an_old_report_is_ignored_and_none_starts_below_the_reserve(own):
    battery = "battery={capacity_kwh=20, power_kw=3, reserve_percent=50, midnight_percent=50}"
    run("community", "instruct", own, "m1", "--set", battery)
    report(own, 0)
    advance(own, "11:55")
    assert read_bid_percents(own)[12] == 50
    save_battery_report(own, "m1", BatteryReport(Office.open(own).now_s() - 3600, 1000))
    advance(own, "12:55")
    assert read_bid_percents(own)[14] == 50


def test_a_report_needs_its_own_token_a_percentage_and_a_battery(own):
    with browse(own) as client:
        replaced = create_token(client, may_report="on")
        read_only = create_token(client)
        for headers, status in (({}, 401), (replaced, 401), (read_only, 403)):
            assert client.post(BATTERY, json={"percent": 5}, headers=headers).status_code == status
        headers = create_token(client, may_report="on")
        for value, status in ((-1, 422), (100.1, 422), ("unknown", 400), (None, 400)):
            response = client.post(BATTERY, json={"percent": value}, headers=headers)
            assert response.status_code == status
        assert "may_report" in client.get("/account").text
        switch_member(client, "m3")
        assert "may_report" not in client.get("/account").text
        headers = create_token(client, may_report="on")
        assert client.post(BATTERY, json={"percent": 5}, headers=headers).status_code == 422
    assert not (own / "batteries.sqlite").exists()


def send_as_device(client, device, path, signed=None):
    """Send a request that a device has signed, and return the status."""
    genesis = client.get("/api/market").json()["genesis"]
    challenge = client.post("/api/member/challenge").json()["challenge"]
    digest = compute_request_digest(genesis, signed or path, device["device"], challenge)
    signature = SigningKey(bytes.fromhex(device["key"])).sign(digest).hex()
    body = {"member": device["device"], "challenge": challenge, "signature": signature}
    status = client.post(path, json=body).status_code
    assert client.post(path, json=body).status_code == 403  # The challenge is used.
    return status


def test_a_sharing_communitys_device_reads_until_it_is_disconnected(tmp_path):
    with browse(community_folder.new_office(tmp_path).folder) as client:
        send = partial(send_as_device, client, tomllib.loads(client.post("/me/device").text))
        assert send("/api/device/outlook?owner=m1") == 200
        assert send("/api/device/outlook?owner=m2") == 403
        client.post("/me/device/end")
        assert send("/api/device/outlook?owner=m1") == 403


def test_a_device_speaks_only_for_its_owner_and_signs_its_value(own, morning):
    device = tomllib.loads((morning.parent / "device.toml").read_text())
    path = "/api/device/battery?owner=m1&percent="
    with browse(own) as client:
        send = partial(send_as_device, client, device)
        assert send("/api/device/outlook?owner=m1") == 200
        assert send("/api/device/outlook?owner=m2") == 403
        assert send(f"{path}90", signed=f"{path}10") == 403
        assert send(f"{path}nan") in {400, 422}
        assert read_battery_report(own, "m1") is None
        assert send(f"{path}10") == 200
    assert read_battery_report(own, "m1").charge_permille == 100


def read_shown_limits_kw(client):
    card = lxml.html.fromstring(client.get("/me/schedule").text).get_element_by_id("grid-limits")
    return [float(text) for text in card.xpath(".//td[last()]/text()")]


def test_the_api_and_the_page_give_the_grid_limits(tmp_path):
    folder = weak_feeder.found_on_feeder(tmp_path)
    run("community", "advance", folder, f"{weak_feeder.FIRST - timedelta(days=1)}T13:00")
    limits = list_limits(Office.open(folder).view, MARKET, "m8")
    with browse(folder, "m8") as client:
        home = client.get("/api/household", headers=create_token(client)).json()
        shown = read_shown_limits_kw(client)
        switch_member(client, "m1")
        consumers_shown = read_shown_limits_kw(client)
    assert limits
    assert shown == pytest.approx([limit.limit_w / 1000 for limit in limits], abs=0.006)
    # The ledger limits the export of m1 too, although it has no meter for that.
    assert list_limits(Office.open(folder).view, MARKET, "m1")
    assert consumers_shown == []
    assert [
        (datetime.fromisoformat(item["start"]).timestamp(), item["direction"], item["power_kw"])
        for item in home["limits"]
    ] == [(limit.start_s, "export", limit.limit_w / 1000) for limit in limits]
    assert (home["schedule"], home["now"]["export_limit_kw"]) == (None, None)


def test_a_whole_day_is_not_shown_as_an_empty_span():
    template = build_environment(Words("en", "AT", "EUR")).from_string("{{ ui.time_span(a, b) }}")
    start = datetime.fromisoformat("2026-11-30T00:00+01:00")
    assert template.render(a=start, b=start + timedelta(hours=24)) == "All day"
    assert "23:00" in template.render(a=start, b=start + timedelta(hours=23))


def test_a_report_is_exported_and_erased(tmp_path):
    table = "Name;Zählpunkt;Richtung\nAda Moser;;\n"
    office = found(tmp_path, table=table)
    save_battery_report(office.folder, "m1", BatteryReport(5, 400))
    for at_s in (5, 65):
        extend_battery_history(office.folder, "m1", BatteryReport(at_s, 400), slot_start_s=0)
    exported = export_member(office, read_people(office.folder)[0])
    assert exported["battery_report"] == {"at_s": 5, "charge_permille": 400}
    assert exported["battery_history"] == [exported["battery_report"]]
    run("community", "forget", office.folder, "m1", "--accept", "erasure_final")
    assert list_battery_reports(office.folder, "m1") == []
    assert read_battery_report(office.folder, "m1") is None
