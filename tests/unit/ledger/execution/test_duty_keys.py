"""A consortium's nodes run its market under rules 7, and their keys can choose nothing."""

import shutil

import pytest
from tests.support.community_folder import ADA
from tests.support.governance import admission, adopt, changes
from tests.support.ledger_harness import LENGTH_S, SLOT, TARIFF, Bench, decided_by
from tests.support.ledger_harness import MARKET as BENCH_MARKET
from tests.support.lifecycle_cases import pass_barrier
from tests.support.node_runs import HOUR_S, advance, at, count_verdicts, read_billed, read_phase
from tests.support.trading_community import day, day_file, run
from tests.support.two_seats import STANDBY, act_as, found_stepped_consortium, sign_as
from tests.unit.ledger.governance.test_proposals import consortium
from tests.unit.operations.test_carbon import read_issued, read_statement
from tests.unit.operations.test_duties import report

from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.core.model import MemberCarbon, Phase, Quality, Role, Verdict
from gridpact.ledger.certificates.transactions import (
    Ceilings,
    IssueCertificates,
    IssuePayload,
    StateCeilings,
)
from gridpact.ledger.days.derived_readings import list_meter_days
from gridpact.ledger.governance.types import RoleChange
from gridpact.ledger.rules.timetable import list_plans
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    Kind,
    ReportBatch,
    SetDayTariff,
    SlotReading,
)
from gridpact.node import SimulatedKeys
from gridpact.operations import roles
from gridpact.operations.carbon import NOT_TRACED, build_allotment, mix_carbon

OPTIONS = ("--carbon", 200, "--certificates", "granular", "--term", "wait=1d")
DEADLINE_S = at(3)
ACCEPTED, NOT_DERIVED = [Verdict.ACCEPTED], [Verdict.NOT_DERIVED]


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    """A consortium whose first day is delivered; its readings are awaited for one more day."""
    folder = found_stepped_consortium(tmp_path_factory.mktemp("keys"), "auction", *OPTIONS)
    assert advance(folder, at(2)) == []
    return folder


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def send_batch(folder, payload, first_s=None):
    body = ReportBatch(MARKET, first_s or at(1), "m1", "m1-meter1")
    return sign_as(folder, STANDBY, (Kind.READING_BATCH, body, payload))


def build_batch(version, energy_wh, quality=Quality.MEASURED, slots=24):
    return BatchPayload(version, [SlotReading(quality, energy_wh, 0)] * slots)


def pause(monkeypatch, duty):
    """Keep the honest node from performing a duty, so that the test's transaction comes first."""
    monkeypatch.setattr(roles, duty, lambda *_: ())


def test_the_standby_alone_takes_days_from_a_file_and_from_estimates_to_the_end(folder):
    run("community", "import", folder, day_file(folder.parent, sun=1.0))
    act_as(folder, STANDBY)
    assert advance(folder, at(4, 1)) == []
    assert [read_phase(folder, at(number)) for number in (1, 2)] == [Phase.FINAL] * 2
    assert [read_statement(folder, "m1", number).load_wh for number in (1, 2)] == [24_000] * 2
    assert [read_issued(folder, number) for number in (1, 2)] == [(8_000, 8_000), (8_000, 0)]
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    # The second day's output is an estimate.
    plants = [key.rpartition("/")[2] for key in Office.open(folder).view.keys("device/m2/")]
    for devices in (plants, []):
        body, payload = IssueCertificates(MARKET, str(day(2)), 0), IssuePayload(devices, 8_000)
        assert sign_as(folder, STANDBY, (Kind.ISSUE_CERTIFICATES, body, payload)) == NOT_DERIVED
    run("ledger", "audit", folder / LEDGER)


def test_a_duty_key_states_no_ceilings_for_a_plant_without_a_battery(folder):
    body, ceilings = StateCeilings(MARKET, str(day(1)), 0), Ceilings("m2", at(1), [0] * 24)
    assert sign_as(folder, STANDBY, (Kind.CERTIFICATE_CEILINGS, body, ceilings)) == NOT_DERIVED


def test_only_the_whole_file_is_accepted_with_its_own_values_and_version(folder):
    assert send_batch(folder, build_batch(4, 1_000)) == NOT_DERIVED
    report(folder, "m1", ADA, 1, [1_000] * 24)
    for payload in (
        build_batch(4, 1_001),
        build_batch(2**31 - 1, 1_000),
        build_batch(4, 1_000, Quality.ESTIMATED),
        build_batch(4, 1_000, slots=23),
    ):
        assert send_batch(folder, payload) == NOT_DERIVED
    assert send_batch(folder, build_batch(4, 1_000, slots=1), at(1, 23)) == NOT_DERIVED
    assert read_billed(folder, "m1", at(1)) is None
    assert send_batch(folder, build_batch(4, 1_000)) == ACCEPTED
    report(folder, "m1", ADA, 1, [700] * 24, version=2)
    assert send_batch(folder, build_batch(6, 1_000)) == NOT_DERIVED
    assert send_batch(folder, build_batch(6, 700)) == ACCEPTED


def test_an_estimate_waits_for_the_deadline_and_fills_only_gaps(folder, monkeypatch):
    pause(monkeypatch, "report_readings")
    zeros = build_batch(1, 0, Quality.SUBSTITUTED)
    advance(folder, DEADLINE_S - HOUR_S)
    assert send_batch(folder, zeros) == NOT_DERIVED
    advance(folder, DEADLINE_S + HOUR_S)
    assert send_batch(folder, build_batch(1, 5_000, Quality.SUBSTITUTED)) == NOT_DERIVED
    assert send_batch(folder, build_batch(1, 0)) == NOT_DERIVED
    assert send_batch(folder, zeros) == ACCEPTED
    body = ReportBatch(MARKET, at(1), "m1", "m1-meter1")
    assert sign_as(folder, "operator", (Kind.READING_BATCH, body, zeros)) == NOT_DERIVED


def test_no_estimate_ends_the_wait_for_monthly_files(tmp_path):
    folder = found_stepped_consortium(tmp_path, "auction", "--term", "wait=files")
    office = Office.open(folder)
    advance(folder, at(2) + office.terms.terms[0].timetable.readings_s + HOUR_S)
    view = Office.open(folder).view
    [meter] = list_meter_days(view, list_plans(view, office.market)[0], ["m1"])
    [(_, estimates)] = meter.list_estimates()
    assert send_batch(folder, estimates) == NOT_DERIVED


def test_carbon_waits_for_the_readings_and_has_the_agreed_factor(folder, monkeypatch):
    def allot(factor_mg_per_kwh):
        parts = [MemberCarbon(load_wh, 0, 0, 0, 0, 0, 0) for load_wh in (1_000, 0, 1_000)]
        allocations, members = [mix_carbon(factor_mg_per_kwh, parts, [0] * 3)], ["m1", "m2", "m3"]
        requests = build_allotment(MARKET, at(1), members, allocations, NOT_TRACED)
        return sign_as(folder, STANDBY, *(request[:3] for request in requests))

    pause(monkeypatch, "allocate_carbon")
    run("community", "import", folder, day_file(folder.parent))
    advance(folder, DEADLINE_S - HOUR_S)
    assert read_phase(folder, at(1)) == Phase.SETTLED
    assert allot(200_000) == NOT_DERIVED * 4
    advance(folder, DEADLINE_S + HOUR_S)
    assert allot(1) == ACCEPTED * 3 + NOT_DERIVED
    assert allot(200_000) == ACCEPTED * 4


def test_days_cannot_drift_from_midnight_and_a_short_one_does_not_stop_new_terms(folder):
    def price(number, start_s, hours):
        tariff = Office.open(folder).terms.on(str(day(number))).build_tariff(str(day(number)))
        body = SetDayTariff(MARKET, start_s, hours, HOUR_S, tariff, 0)
        return sign_as(folder, STANDBY, (Kind.DAY_TARIFF, body, None))

    run("validator", "proposal", "new", folder, "--term", "network_fee=4", "--from", day(5))
    run("validator", "proposal", "approve", folder, 1, "--key", folder / f"{STANDBY}.json")
    assert price(3, at(3), 22) == ACCEPTED
    assert advance(folder, at(2, 13)) == []
    assert price(4, at(3, 22), 23) == NOT_DERIVED
    assert price(4, at(3, 22), 24) == ACCEPTED
    assert advance(folder, at(5)) == []
    days = list_plans(Office.open(folder).view, Office.open(folder).market)
    assert (days[-1].day.start_s, days[-1].day.end_s) == (at(4, 22), at(6))


def test_no_granted_role_frees_a_duty_key_where_nothing_can_be_checked():
    bench = consortium()
    bench.open()
    adopt(bench, changes(admit=[admission(bench, "e")]))
    wanted = (Role.OPERATOR, Role.PRICE_AUTHORITY)
    adopt(bench, changes(roles=[RoleChange(n, int(role), 1) for n in "ae" for role in wanted]))
    tariff = SetDayTariff(BENCH_MARKET, SLOT + LENGTH_S, 96, LENGTH_S, TARIFF, 0)
    for name in "ae":  # one is active, the other is joining
        bench.refuse(bench.deposit("ann", 1, sender=name), Verdict.DUTY_KEY_FORBIDDEN)
        bench.refuse(bench.phase(Phase.CLOSED, sender=name), Verdict.NOT_DERIVED)
        bench.refuse(bench.write(name, Kind.DAY_TARIFF, tariff), Verdict.NOT_DERIVED)


def test_a_validator_that_is_removed_with_the_upgrade_leaves_no_registration_behind():
    bench = Bench(decided_by("abcd", SimulatedKeys(7)), rules=6, engine="pbft")
    adopt(bench, changes(roles=[RoleChange("d", int(Role.OPERATOR), 1)]))
    bench.accept(bench.register("zoe", sender="d"))
    adopt(bench, changes(remove=["d"], rules=7))
    pass_barrier(bench)
    assert list(bench.events.values()) == [Verdict.DUTY_KEY_FORBIDDEN]
    assert bench.application.party("zoe") is None
