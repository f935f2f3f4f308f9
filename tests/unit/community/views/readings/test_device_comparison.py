"""Members' own devices are compared with the billed readings, and a lasting difference is shown."""

import sqlite3
import tomllib
from contextlib import closing
from datetime import UTC, timedelta

import pytest
from tests.support import contract_market, trading_community
from tests.support.community_folder import (
    FIRST,
    TODAY,
    day_file,
    days_file,
    new_office,
    take,
)
from tests.support.node_runs import advance, at
from tests.unit.apps.web.office_client import clicking, press, words_of
from tests.unit.apps.web.test_devices import Device, hand_in

from gridpact import Community
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.passwords import find_invited
from gridpact.apps.web.data.device_store import Devices
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.community.views.members.export import export_member
from gridpact.community.views.readings.devices.comparison import compare_device, compare_devices
from gridpact.community.views.readings.devices.readings import FILE
from gridpact.core.model import Quality, Verdict
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.days.types import MarkedPoint
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    Kind,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey

DAYS = [FIRST + timedelta(days=n) for n in range(14)]
SPANS = {day: range(midnight_s(day, UTC), midnight_s(day, UTC) + 86_400) for day in DAYS}
START_S = SPANS[FIRST].start
FLAT = [1000] * 24


def point(taken_wh=FLAT, given_wh=(), estimated=()):
    return MarkedPoint("p", list(taken_wh), list(given_wh), [], [], list(estimated), [], [])


def measure(days_wh, shift_s=0):
    """Return the quarter-hours of a device that has measured these hourly values of each day."""
    hours_wh = [wh for day_wh in days_wh for wh in day_wh]
    quarters = range(4 * len(hours_wh))
    return {START_S + shift_s + 900 * n: (hours_wh[n // 4] // 4, 0) for n in quarters}


def list_lasting(points, measured):
    """Return the numbers of the days of a lasting difference, given each day's points."""
    result = compare_device(dict(zip(DAYS, points, strict=False)), SPANS, measured, 900)
    assert result.days
    return [item.day.day for item in result.lasting]


@pytest.mark.parametrize(
    ("raised", "lasting"),
    [((1, 2), []), ((1, 4, 7), [1, 4, 7]), ((1, 4, 8), []), ((2, 3, 4, 14), [2, 3, 4])],
)
def test_a_difference_lasts_on_three_of_seven_days(raised, lasting):
    points = [[point([1100] * 24 if day.day in raised else FLAT)] for day in DAYS]
    assert list_lasting(points, measure([FLAT] * 14)) == lasting


@pytest.mark.parametrize(
    ("device_wh", "billed_wh", "differs"),
    [
        (1000, 1050, False),
        (1000, 1056, True),
        (1000, 944, True),
        (100, 141, False),
        (100, 146, True),
    ],
)
def test_a_day_differs_beyond_both_tolerances(device_wh, billed_wh, differs):
    points = [[point([billed_wh] * 24)]] * 5
    assert bool(list_lasting(points, measure([[device_wh] * 24] * 5))) == differs


@pytest.mark.parametrize("shift_s", [-7200, 900, 3600])
def test_a_wrong_clock_is_no_difference(shift_s):
    days_wh = [[11_000 * (n % 2), *[200] * 22, 7000 * (n % 3)] for n in range(7)]
    assert not list_lasting([[point(wh)] for wh in days_wh], measure(days_wh, shift_s))
    raised = [[point([value + 200 for value in wh])] for wh in days_wh]
    assert list_lasting(raised, measure(days_wh, shift_s))


def test_only_intervals_that_both_sides_have_measured_count():
    def drop_mornings(hours):
        items = measure([FLAT] * 7).items()
        return {start_s: wh for start_s, wh in items if start_s % 86_400 >= hours * 3600}

    assert not list_lasting([[point()]] * 7, drop_mornings(8))
    assert list_lasting([[point([2000] * 24)]] * 7, drop_mornings(8))
    points = dict.fromkeys(DAYS[:7], (point([2000] * 24),))
    assert compare_device(points, SPANS, drop_mornings(13), 900).days == []
    estimate = point([9000, *FLAT[1:]], estimated=[0])
    assert not list_lasting([[estimate]] * 7, measure([FLAT] * 7))


def test_a_device_may_read_only_one_meter_or_one_register():
    points = [[point(), point([3000] * 24), point((), FLAT)]] * 3
    for hour_wh, differs in (1000, False), (3000, False), (4000, False), (2000, True):
        assert bool(list_lasting(points, measure([[hour_wh] * 24] * 3))) == differs


def store_readings(office, member, days, hour_wh, quality=Quality.MEASURED):
    """Store the readings of whole days, as the server does when a device sends them."""
    with closing(Devices(office.folder / FILE, "", b"", lambda: 0)) as devices:
        devices.connect(member)
    starts = (midnight_s(day, office.settings.zone) + 900 * n for day in days for n in range(96))
    rows = [(member, start_s, hour_wh // 4, quality) for start_s in starts]
    with closing(sqlite3.connect(office.folder / FILE)) as db, db:
        db.executemany("REPLACE INTO readings VALUES (?, ?, 1, ?, 0, ?)", rows)


def list_ids(folder):
    return [q.id for q in Community(folder).list_questions() if q.finding.code == "device_differs"]


def read_as_member(client, member, path):
    site, session = client.app.state.site, client.cookies["session"]
    known = site.accounts.find_named(member)
    account = known or find_invited(
        site.accounts, site.accounts.invite(member, Role.MEMBER, member, 0), 0
    )
    client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
    page = client.get(path)
    client.cookies["session"] = session
    assert page.status_code == 200
    return page


def test_the_member_and_the_office_see_a_difference_until_it_is_answered(tmp_path):
    office, mark = new_office(tmp_path), 'data-finding="device_differs"'
    take(office, days_file(tmp_path / "week.csv", DAYS[:4]))
    store_readings(office, "m1", DAYS[:3], 800, Quality.ESTIMATED)
    assert list_ids(office.folder) == []
    store_readings(office, "m1", DAYS[:3], 800)
    (question,) = Community(office.folder).list_questions()
    sums = [question.finding.values[name]["energy_wh"] for name in ("billed", "measured")]
    assert (question.id, sums) == ("device:m1", [72_000, 57_600])
    with clicking(office.folder) as client:
        page = read_as_member(client, "m1", "/me")
        assert mark in page.text
        assert {"72", "57.6"} <= set(words_of(page).split())
        assert mark not in read_as_member(client, "m2", "/me").text
        press(client, client.get("/office"), "Leave it as it is")
        assert mark not in read_as_member(client, "m1", "/me").text
        assert mark in read_as_member(client, "m1", "/me/device").text
    store_readings(office, "m1", DAYS[3:4], 760)
    assert list_ids(office.folder) == []
    store_readings(office, "m1", DAYS[3:4], 100)
    assert list_ids(office.folder) == ["device:m1"]
    exported = export_member(Office.open(office.folder), read_people(office.folder)[0])
    assert len(exported["device_readings"]) == 4 * 96


def test_the_right_file_ends_the_question_in_a_market_of_contracts(tmp_path):
    office = contract_market.new_market(tmp_path)
    contract_market.import_days(office, count=3)
    store_readings(office, "m2", DAYS[:3], 800)
    assert list_ids(office.folder) == ["device:m2"]
    contract_market.import_days(office, FIRST, 1, contract_market.HOURLY_KWH | {"Ada": 0.8})
    assert list_ids(office.folder) == []


def test_a_file_of_an_earlier_version_keeps_its_readings_and_gets_the_quality(tmp_path):
    office = new_office(tmp_path)
    take(office, day_file(tmp_path, FIRST))
    store_readings(office, "m1", [FIRST], 800)
    with closing(sqlite3.connect(office.folder / FILE)) as db:
        db.execute("ALTER TABLE readings DROP COLUMN quality")
    assert compare_devices(office, ["m1"])["m1"].days == []
    now_s = midnight_s(TODAY, UTC)
    with closing(Devices(office.folder / FILE, "", office.genesis_hash, lambda: now_s)) as devices:
        assert len(devices.list_readings("m1", 0)) == 96
        device = Device(devices.connect("m1"), office.genesis_hash)
        for number in range(48):
            assert (
                hand_in(devices, device.reading(at(1) + 900 * number, version=2))
                == Verdict.ACCEPTED
            )
    (day,) = compare_devices(office, ["m1"])["m1"].days
    assert (day.billed_wh, day.device_wh) == (12_000, 12_000)


def test_a_market_compares_its_devices_also_after_the_days_are_final(tmp_path):
    office = trading_community.found(tmp_path, "auction", "--term", "wait=files")
    folder, file = office.folder, tmp_path / "device.toml"
    trading_community.run("community", "meter", folder, "m1", "--server", "http://x", "-o", file)
    key = SigningKey(bytes.fromhex(tomllib.loads(file.read_text("utf-8"))["key"]))
    advance(folder, at(4, 1), away_until_s=at(4))
    author, readings = Author("m1-meter1", key.sign), [SlotReading(Quality.MEASURED, 800, 0)] * 24
    batches = [ReportBatch(MARKET, at(n), "m1", "m1-meter1") for n in (1, 2, 3)]
    sent = [
        TransactionRequest(author, Kind.READING_BATCH, b, BatchPayload(1, readings))
        for b in batches
    ]
    estimate = ReadingPayload(2, Quality.ESTIMATED, 5000, 0)
    body = ReportReading(MARKET, at(2, 5), "m1", "m1-meter1")
    sent.append(TransactionRequest(author, Kind.READING, body, estimate))
    assert set(send(folder / LEDGER, sent)) == {Verdict.ACCEPTED}
    files = [trading_community.day_file(tmp_path, day) for day in DAYS[:3]]
    trading_community.run("community", "import", folder, *files)
    advance(folder, at(7, 2), away_until_s=at(7, 1))
    office = Office.open(folder)
    assert office.entries.count("unbilled") == 0
    (comparison,) = compare_devices(office, ["m1", "m2", "m3"]).values()
    sums = [(day.billed_wh, day.device_wh) for day in comparison.lasting]
    assert sums == [(24_000, 19_200), (23_000, 18_400), (24_000, 19_200)]
    assert list_ids(folder) == ["device:m1"]
    with clicking(folder) as client:
        assert 'data-finding="device_differs"' in read_as_member(client, "m1", "/me").text
