"""Partners see pending readings and notices, and decide them by command and in the web app."""

import re
import shutil
from contextlib import closing, contextmanager
from datetime import date

import pytest
from tests.support.community_folder import SUN
from tests.support.node_runs import advance, at
from tests.support.partner_copies import TABLE
from tests.support.site_client import connect
from tests.support.trading_community import admit, run
from tests.support.trading_invoices import write_day
from tests.support.witnessed_office import THIRD, WITNESS, Witnessed, found_witnessed
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import press, words_of

from gridpact.apps.cli.validators.oversight import print_pending
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.office.network_tasks import list_tasks
from gridpact.community.actions.governance.oversight import plan_release, release_readings
from gridpact.community.office import LEDGER, MARKET
from gridpact.community.witness.duty import WitnessRoster
from gridpact.core.errors import InputError
from gridpact.ledger.days.checks import Reason, Status
from gridpact.ledger.oversight.pending import (
    Cause,
    PendingDay,
    PendingMember,
    PendingPoint,
    list_pending_days,
)
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.health.office_conditions import check_office
from gridpact.node.health.stored_state import StoredState
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.operations.view import read_ledger

PAGE = "/network/approvals"
MEMBERS = ("m1", "m2", "m3", "m4")
NEWCOMER = "{};AT003000000000000000000000000009{};Erzeugung;03.12.2026;;;;;\n"


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """The office has imported 29 November, which is settled on 1 December, confirmed or not."""
    parent = tmp_path_factory.mktemp("original")
    net = found_witnessed(parent, "--term", "wait=1d")
    net.trade(30)
    net.report(29)
    return parent


@pytest.fixture
def net(original, tmp_path):
    return Witnessed(shutil.copytree(original, tmp_path / "net", symlinks=True))


def approval(command, folder, *arguments):
    return call("validator", "approval", command, folder, *arguments, "--json")


def list_causes(net):
    return {
        (day["day"][-2:], member["member"]): [point["cause"] for point in member["points"]]
        for day in approval("list", net.third).json["days"]
        for member in day["members"]
    }


def list_conditions(net):
    with read_ledger(net.third / LEDGER) as view:
        names = {item.name for item in check_office(net.third, StoredState(view.store))}
    return names - {"stale-copy", "no-deputy"}


def list_notices(net):
    return [notice["id"] for notice in approval("list", net.third).json["notices"]]


def admit_newcomers(net, *names):
    admit(net.office, TABLE + "".join(map(NEWCOMER.format, names, range(len(names)), strict=True)))


@contextmanager
def signed_in(folder, role=Role.OPERATOR):
    site = open_site(folder)
    with closing(site.accounts), connect(site) as client:
        invitation = site.accounts.invite(role.name.lower(), role, "", 0)
        account = passwords.find_invited(site.accounts, invitation, 0)
        client.cookies.set("session", site.accounts.begin_session(account, site.now_s()))
        yield client


def test_a_difference_is_reported_until_a_third_validator_releases_it(net):
    assert list_causes(net) == {("29", name): ["not_compared"] for name in MEMBERS}
    assert list_conditions(net) == set()
    net.confirm(29, differing={"m2": Reason.DIFFERENT, "m4": Reason.NOT_IN_FILES})
    assert list_causes(net) == {("29", "m2"): ["different"], ("29", "m4"): ["not_in_files"]}
    assert list_conditions(net) == {"readings-disputed"}
    assert re.search(r"m2 point-\w+: 12\.000 kWh", run("validator", "approval", "list", net.office))
    for folder in (net.office, net.witness):
        done = call("validator", "approval", "approve", folder, "2026-11-29")
        assert (done.code, THIRD in done.err) == (2, True)
    for name in ("2026-11-31", "2026-13", "2026-1", "2026-10", "2026-11-30"):
        assert approval("approve", net.third, name).code == 2
    assert approval("reject", net.third, "2026-11").code == 2
    shown = approval("list", net.third).json["days"]
    assert len(shown[0]["members"]) == 2
    assert approval("approve", net.third, "2026-11").json["released"] == shown
    assert (list_causes(net), list_conditions(net)) == ({}, set())


def test_only_the_witness_sees_its_own_value_and_the_real_metering_point(net, tmp_path):
    advance(net.office, at(30, 1), WitnessRoster(net.witness))
    run("community", "import", net.witness, write_day(tmp_path, 29, sun=1.25))
    advance(net.office, at(30, 2), WitnessRoster(net.witness))
    assert list_causes(net) == {("29", "m2"): ["different"]}
    own, other = (run("validator", "approval", "list", path) for path in (net.witness, net.third))
    assert re.search(rf"12\.000 kWh.*\n.*10\.000 kWh.*{SUN}", own)
    assert SUN not in other


def test_a_correction_does_not_end_the_alarm_once_slots_are_settled(net):
    net.trade(31, 1)
    assert list_conditions(net) == {"readings-disputed"}
    net.report(29, sun=1.0)
    net.confirm(29)
    (day,) = approval("list", net.third).json["days"]
    replaced = {"point": "", "cause": "replaced", "taken_wh": 0, "given_wh": 12_000}
    assert [(item["member"], item["points"]) for item in day["members"]] == [("m2", [replaced])]
    assert list_conditions(net) == {"readings-disputed"}
    run("validator", "approval", "approve", net.third, "2026-11-29")
    assert list_conditions(net) == set()

    net.catch_up(32, 1)  # 30 November is settled on estimates, since its file is late.
    assert list_causes(net) == {("30", name): ["not_on_ledger"] for name in MEMBERS}
    assert approval("list", net.third).json["days"][0]["members"][0]["points"][0]["taken_wh"] > 0
    assert list_conditions(net) == set()
    net.confirm(30, differing=dict.fromkeys(MEMBERS, Reason.NOT_ON_LEDGER))
    assert list_conditions(net) == set()


def test_a_release_covers_only_the_readings_that_were_shown(net):
    net.confirm(29, differing={"m2": Reason.DIFFERENT})
    key = unlock_with(net.third / DUTY_KEY)
    plan = plan_release(net.third, key, "2026-11")
    with signed_in(net.third) as client:
        page = client.get(PAGE)
        net.report(29, sun=1.6)
        with pytest.raises(InputError):
            release_readings(net.third, key, plan)
        page = press(client, page, "Accept the readings")
        assert list_causes(net) == {("29", "m2"): ["not_compared"]}
        press(client, page, "Accept the readings")
        assert list_causes(net) == {}
        assert "accepted by a partner" in words_of(client.get("/network"))


def test_only_a_third_validators_operator_can_release_in_the_web_app(net):
    net.confirm(29, differing={"m2": Reason.DIFFERENT})
    assert [task.path for task in list_tasks(open_site(net.third).folder)] == [PAGE]
    shown = plan_release(net.third, unlock_with(net.third / DUTY_KEY), "2026-11").fingerprint
    for user in ((net.office,), (net.witness,), (net.third, Role.AUDITOR)):
        with signed_in(*user) as client:
            page = client.get(PAGE).text
            assert 'data-cause="different"' in page
            assert f'action="{PAGE}' not in page
            client.post(f"{PAGE}/2026-11", data={"answer": "approve", "shown": shown})
            client.cookies.pop("session")
            public = client.get("/network")
            assert f'data-witness="{WITNESS}"' in public.text
            assert "m2" not in words_of(public)
            assert "data-cause" not in client.get(PAGE).text
    assert list_causes(net) == {("29", "m2"): ["different"]}


def test_notices_are_reported_until_a_partner_acknowledges_them(net):
    admit_newcomers(net, "Otto", "Pia", "Rolf")
    first, *others = list_notices(net)
    assert (len(others), list_conditions(net)) == (2, {"notices-open"})
    audit = call("ledger", "audit", net.third, "--json").json
    assert (audit["ok"], audit["unusual_bookings"]) == (True, [])
    assert [item["member"] for item in audit["open_notices"]] == ["m5", "m6", "m7"]
    assert approval("approve", net.office, first).code == 2
    assert approval("approve", net.witness, first).code == 0
    assert approval("approve", net.witness, first).code == 2
    assert list_notices(net) == others
    with signed_in(net.third) as client:
        page = client.get(PAGE)
        admit_newcomers(net, "Otto", "Pia", "Rolf", "Sara")
        press(client, page, "Acknowledge all")
    assert [item["member"] for item in approval("list", net.third).json["notices"]] == ["m8"]
    run("validator", "approval", "approve", net.third, "notices")
    assert list_conditions(net) == set()


def test_days_that_were_billed_before_the_witness_wait_only_if_they_change(net):
    net.adopt("--no-witness")
    net.report(30)
    net.catch_up(32, 1)
    run("community", "close", net.office, "2026-11")
    assert approval("approve", net.third, "2026-11").code == 2
    net.adopt("--witness", WITNESS)
    net.confirm(29, differing={"m2": Reason.NOT_IN_FILES})
    assert (list_causes(net), list_conditions(net)) == ({}, set())
    with read_ledger(net.third / LEDGER) as view:
        assert len(list_pending_days(view, MARKET, ["2026-11-29", "2026-11-30"])) == 2
    net.confirm(29, differing={"m2": Reason.DIFFERENT})
    assert list_causes(net) == {("29", "m2"): ["different"]}
    assert list_conditions(net) == {"readings-disputed"}
    net.report(30, sun=1.4)
    assert {name for day, name in list_causes(net) if day == "30"} == set(MEMBERS)


def test_a_witness_that_has_taken_the_office_over_is_reported(net):
    net.adopt("--deputy", f"{WITNESS}={SigningKey(bytes(32)).public.hex()}")
    assert list_conditions(net) == set()
    net.adopt("--hand-over")
    assert list_conditions(net) == {"witness-ineligible"}


def test_a_silent_month_takes_few_lines_but_hides_no_difference(tmp_path, capsys):
    def build_member(number, cause):
        points = [PendingPoint(f"point-{number}", cause, number, 0)]
        return PendingMember(f"m{number}", b"", Status.WAITING, points, False, [])

    late = [build_member(number, Cause.NOT_COMPARED) for number in range(10, 1010)]
    days = [PendingDay(str(date(2026, 11, day)), late[30 - day :]) for day in range(1, 31)]
    print_pending(tmp_path, days, [THIRD])
    assert len(capsys.readouterr().out.splitlines()) < 10
    days[14].members.extend(build_member(number, Cause.DIFFERENT) for number in range(1, 10))
    print_pending(tmp_path, days, [THIRD])
    assert len(re.findall(r"m\d point-\d:", capsys.readouterr().out)) == 9
