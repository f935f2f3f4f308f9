"""A silent device is estimated an hour after its slot, by a duty key that can choose nothing."""

import shutil

import pytest
from tests.support.device_readings import connect_device, send_imports
from tests.support.node_runs import HOUR_S, advance, at, count_verdicts, read_billed, read_phase
from tests.support.trading_community import day, day_file, run
from tests.support.two_seats import STANDBY, found_stepped_consortium, sign_as

from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, Office
from gridpact.community.views.energy.public_days import read_public_day
from gridpact.core.model import Phase, Quality, Verdict
from gridpact.core.text.times import zone_of
from gridpact.ledger.days.overrides import OverrideDevices
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    Kind,
    MovePhase,
    ReportBatch,
    SlotReading,
)
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations import metering, roles
from gridpact.operations.overdue import read_overdue_work
from gridpact.operations.view import read_ledger

DEADLINE_S = at(2, 3)
OPTIONS = ("--readings=devices", "--term=wait=3h", "--term=opening=2h")
ZERO = SlotReading(Quality.SUBSTITUTED, 0, 0)


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    """A consortium whose first slot has just been delivered, and Ada's (m1) device."""
    folder = found_stepped_consortium(tmp_path_factory.mktemp("silent"), "auction", *OPTIONS)
    device = connect_device(folder, "m1")
    assert advance(folder, at(1, 1)) == []
    return folder, device


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template[0], tmp_path / "c")


@pytest.fixture
def device(template):
    return template[1]


def send_estimates(folder, first_s, readings, version=1):
    body = ReportBatch(MARKET, first_s, "m1", "m1-meter1")
    return sign_as(folder, STANDBY, (Kind.READING_BATCH, body, BatchPayload(version, readings)))[0]


def read_imports(folder):
    """Return the energy with which Ada's first day was settled, and whether it is estimated."""
    traded = Office.open(folder).value(traded_key("m1", MARKET, str(day(1))), TradedDay)
    return [(slot.import_wh, slot.estimated) for slot in traded.slots]


def count_learned_slots(folder):
    """Return the number of the first day's slots from which default quotes learn."""
    with read_ledger(folder / LEDGER) as view:
        return len(read_public_day(view.store, str(day(1)), zone_of("Europe/Vienna"))[0])


def import_file(folder):
    run("community", "import", folder, day_file(folder.parent))


def test_a_slot_settles_an_hour_after_its_end(folder, device):
    send_imports(folder, device, at(1), [300])
    advance(folder, at(1, 2) - 1)
    assert read_phase(folder, at(1)) == Phase.DELIVERED
    advance(folder, at(1, 2))
    assert [read_phase(folder, at(1, hour)) for hour in (0, 1)] == [Phase.SETTLED, Phase.DELIVERED]
    qualities = [read_billed(folder, member, at(1)).quality for member in ("m1", "m3")]
    assert qualities == [Quality.MEASURED, Quality.SUBSTITUTED]
    assert read_overdue_work(folder) == []


def test_a_duty_key_estimates_only_gaps_that_are_due(folder, device, monkeypatch):
    monkeypatch.setattr(roles, "report_readings", lambda _: ())
    advance(folder, at(1, 4))
    send_imports(folder, device, at(1, 1), [300])
    for first_s, readings, version in (
        (at(1, 3), [ZERO], 1),
        (at(1, 2), [ZERO] * 2, 1),
        (at(1), [ZERO] * 2, 1),
        (at(1), [ZERO], 2),
        (at(1), [SlotReading(Quality.SUBSTITUTED, 1, 0)], 1),
        (at(1), [SlotReading(Quality.MEASURED, 0, 0)], 1),
    ):
        assert send_estimates(folder, first_s, readings, version) == Verdict.NOT_DERIVED
    assert [read_billed(folder, "m1", at(1, hour)) for hour in (0, 2, 3)] == [None] * 3
    assert send_estimates(folder, at(1, 2), [ZERO]) == Verdict.ACCEPTED


def test_after_an_outage_devices_get_half_an_hour_and_one_estimate_each(folder):
    advance(folder, at(1, 9), away_until_s=at(1, 9))
    assert [read_phase(folder, at(1, hour)) for hour in (0, 1)] == [Phase.SETTLED, Phase.DELIVERED]
    assert send_estimates(folder, at(1, 1), [ZERO]) == Verdict.NOT_DERIVED
    before = count_verdicts(folder).total()
    advance(folder, at(1, 9) + HOUR_S // 2)
    assert [read_phase(folder, at(1, hour)) for hour in (7, 8)] == [Phase.SETTLED, Phase.DELIVERED]
    assert count_verdicts(folder).total() - before == 3 + 2  # with `metered` and `settled`


def test_a_rejected_estimate_holds_up_no_other(folder, monkeypatch):
    build_report = metering.build_report

    def spoil_first_member(meter, first_s, *details):
        return build_report(meter, first_s + (meter.owner == "m1"), *details)

    monkeypatch.setattr(metering, "build_report", spoil_first_member)
    assert advance(folder, at(1, 3))
    assert read_billed(folder, "m1", at(1)) is None
    assert read_billed(folder, "m3", at(1, 1)).quality == Quality.SUBSTITUTED


def test_rules_9_wait_for_the_deadline(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.ledger.rules.timetable.EARLY_ESTIMATES_SINCE", 99)
    folder = found_stepped_consortium(tmp_path, "auction", *OPTIONS)
    advance(folder, at(1, 1))
    advance(folder, at(1, 5), away_until_s=at(1, 4))
    assert read_phase(folder, at(1)) == Phase.DELIVERED
    assert send_estimates(folder, at(1), [ZERO]) == Verdict.NOT_DERIVED


def test_a_file_replaces_only_the_estimates_that_remain_at_the_deadline(
    folder, device, monkeypatch
):
    send_imports(folder, device, at(1), [0])
    advance(folder, at(2, 1), away_until_s=at(2))
    assert count_learned_slots(folder) == 0
    import_file(folder)
    advance(folder, DEADLINE_S - HOUR_S)
    assert read_imports(folder) == [(0, 0)] + [(0, 1)] * 23
    # The device revises a frozen value, and sends two of the slots that were estimated.
    send_imports(folder, device, at(1), [100], Quality.ESTIMATED, version=2)
    send_imports(folder, device, at(1, 1), [200])
    send_imports(folder, device, at(1, 2), [300], Quality.SUBSTITUTED)
    with monkeypatch.context() as paused:
        paused.setattr(roles, "report_readings", lambda _: ())
        assert advance(folder, DEADLINE_S) == []
    number = Office.open(folder).view.phase + 1
    final = MovePhase(MARKET, number, Phase.FINAL, at(1), 24, DEADLINE_S)
    assert sign_as(folder, STANDBY, (Kind.PHASE, final, None)) == [Verdict.NOT_DERIVED]
    assert advance(folder, DEADLINE_S) == []
    assert read_phase(folder, at(1)) == Phase.FINAL
    assert read_imports(folder) == [(100, 1), (200, 0), (300, 1)] + [(1_000, 0)] * 21
    assert count_learned_slots(folder) == 24
    run("ledger", "audit", folder / LEDGER)


def test_an_overridden_device_loses_to_the_file_also_with_a_later_reading(folder, device):
    advance(folder, at(2), away_until_s=at(2))
    send_imports(folder, device, at(1), [7] * 20)
    import_file(folder)
    office = Author(OFFICE, unlock_with(folder / KEY).sign)
    body = OverrideDevices(MARKET, "m1", str(day(1)), 1)
    request = TransactionRequest(office, Kind.OVERRIDE_DEVICES, body, None)
    assert send(folder / LEDGER, [request]) == [Verdict.ACCEPTED]
    assert advance(folder, at(2, 1)) == []
    assert read_billed(folder, "m1", at(1)).import_wh == 1_000
    assert send_imports(folder, device, at(1), [9] * 24, version=99) == Verdict.ACCEPTED
    assert advance(folder, DEADLINE_S) == []
    assert read_imports(folder) == [(1_000, 0)] * 24
