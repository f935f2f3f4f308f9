"""A market that bills devices shows which of them are silent, and since when."""

import shutil
import tomllib
from datetime import datetime

import lxml.html
import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.node_runs import HOUR_S, advance, at
from tests.support.trading_community import admit, day, day_file, found, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, switch_member

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.read_tokens import create_token
from gridpact.community.office import LEDGER, MARKET
from gridpact.core.model import Quality, Verdict
from gridpact.ledger.rules.transactions import BatchPayload, Kind, ReportBatch, SlotReading
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey


def connect(folder, member):
    """Give a member a new device."""
    path = folder.parent / f"{member}.toml"
    path.unlink(missing_ok=True)
    run("community", "meter", folder, member, "--server", "http://127.0.0.1:1", "-o", path)


def report(folder, member, first_s, hours, import_wh=1000):
    device = tomllib.loads((folder.parent / f"{member}.toml").read_text())
    author = Author(device["device"], SigningKey(bytes.fromhex(device["key"])).sign)
    body = ReportBatch(MARKET, first_s, member, device["device"])
    payload = BatchPayload(1, [SlotReading(Quality.MEASURED, import_wh, 0)] * hours)
    request = TransactionRequest(author, Kind.READING_BATCH, body, payload)
    assert send(folder / LEDGER, [request]) == [Verdict.ACCEPTED]


def skip_to(folder, number, hour):
    advance(folder, at(number, hour), away_until_s=at(number, hour - 2))


def read_silent(folder, field="since"):
    """Return the state and one of the times of each member that `status` lists."""
    result = call("community", "status", folder, "--json")
    assert result.code == 0
    return {
        row["member"]: (row["state"], datetime.fromisoformat(row[field]).timestamp())
        for row in result.json["silent_meters"]
    }


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    """At 10:00 on day 2, Ada (m1) has been silent since 5:00, and Sun (m2) has no device."""
    parent = tmp_path_factory.mktemp("silent")
    folder = found(parent, "auction", "--readings", "devices", "--term", "wait=1d").folder
    connect(folder, "m1")
    connect(folder, "m3")
    skip_to(folder, 2, 10)
    for member, hours in (("m1", 5), ("m3", 10)):
        report(folder, member, at(1), 24)
        report(folder, member, at(2), hours)
    return parent


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "copy") / "c"


def test_late_readings_count_before_their_day_is_final(folder):
    assert read_silent(folder) == {"m2": ("never", at(1)), "m1": ("silent", at(2, 5))}
    assert read_silent(folder, "deadline") == {"m2": ("never", at(3)), "m1": ("silent", at(4))}
    report(folder, "m1", at(2, 5), 3)
    assert read_silent(folder)["m1"] == ("silent", at(2, 8))
    connect(folder, "m1")
    assert read_silent(folder)["m1"] == ("silent", at(2, 8))
    report(folder, "m1", at(2, 8), 1)  # Only the slot that has just ended is still missing.
    assert "m1" not in read_silent(folder)


def test_silence_outlasts_final_days_and_files_but_the_search_is_limited(folder):
    run("community", "import", folder, day_file(folder.parent, day(1)))
    skip_to(folder, 5, 10)
    run("community", "import", folder, day_file(folder.parent, day(2)))
    run("community", "import", folder, day_file(folder.parent, day(3)))
    assert read_silent(folder)["m1"] == ("silent", at(2, 5))
    assert read_silent(folder)["m2"] == ("never", at(1))
    skip_to(folder, 10, 10)
    assert read_silent(folder)["m1"] == ("long-silent", at(3))


def test_a_whole_day_of_zeros_is_doubted(folder):
    skip_to(folder, 3, 9)
    report(folder, "m3", at(2, 10), 14, import_wh=0)
    report(folder, "m3", at(3), 9, import_wh=0)
    assert "m3" not in read_silent(folder)
    advance(folder, at(3, 11))
    report(folder, "m3", at(3, 9), 1, import_wh=0)
    assert read_silent(folder)["m3"] == ("zero", at(2, 10))
    report(folder, "m3", at(3, 10), 1, import_wh=1)
    assert "m3" not in read_silent(folder)


def test_only_the_days_of_a_membership_count(folder):
    admit(
        folder,
        "Name;Zählpunkt;Richtung;von;bis;Anlage (kWp)\n"
        f"Ada Moser;{ADA};Verbrauch;;{day(3)};\nSun GmbH;{SUN};Erzeugung;;;5\n"
        f"Ben Kern;{BEN};Verbrauch;;;\nCem Ay;{BEN[:-1]}9;Verbrauch;{day(4)};;\n",
    )
    assert set(read_silent(folder)) == {"m1", "m2"}
    skip_to(folder, 4, 10)
    silent = read_silent(folder)
    assert (set(silent), silent["m4"]) == ({"m2", "m3", "m4"}, ("never", at(4)))


def test_a_market_that_bills_files_has_no_silent_meters(tmp_path):
    folder = found(tmp_path).folder
    advance(folder, at(1) + 5 * HOUR_S)
    assert read_silent(folder) == {}


def test_members_see_their_own_meter_and_the_office_sees_all(folder):
    def list_states(path, element="silence"):
        response = client.get(path)
        assert response.status_code == 200
        return lxml.html.fromstring(response.text).xpath(f"//*[@id='{element}']//@data-state")

    with browse(folder, today=day(2)) as client:
        for member, states in (("m1", ["silent"]), ("m2", ["never"]), ("m3", [])):
            switch_member(client, member)
            assert list_states("/me") == list_states("/me/device") == states
        site = client.app.state.site
        account = site.accounts.guest("guest-m1", Role.MEMBER, "m1")
        token = create_token(site.accounts, account, site.now_s())
        home = client.get("/api/household", headers={"authorization": f"Bearer {token}"}).json()
        assert datetime.fromisoformat(home["silent_since"]).timestamp() == at(2, 5)
        assert home["today"]["is_estimated"]
        account = site.accounts.guest("office", Role.OPERATOR, "")
        client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
        assert list_states("/office/readings", "silent") == ["silent", "never"]
        assert list_states("/office/members/m1") == ["silent"]
        assert "/office/readings#silent" in client.get("/office").text
        listed = client.get("/office/members?filter=silent").text
        assert ("Ada Moser" in listed, "Ben Kern" in listed) == (True, False)
