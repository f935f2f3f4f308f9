"""The duties of price authority, operator and metering operator on the embedded engine."""

import asyncio
import shutil
from datetime import date

import pytest
from tests.support.community_folder import ADA, SUN
from tests.support.node_runs import (
    HOUR_S,
    advance,
    at,
    count_verdicts,
    read_billed,
    read_phase,
    read_value,
)
from tests.support.trading_community import day, found

from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, Office
from gridpact.core.codec import decode
from gridpact.core.model import Phase, Quality, SlotState, Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint, ReportDay
from gridpact.ledger.kernel import State
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.timetable import Lapse, Schedule, lapse_key, schedule_key
from gridpact.ledger.rules.transactions import Kind, MovePhase, SetDayTariff
from gridpact.node.client.submission import open_embedded, send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import open_duty_author
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations import metering, roles
from gridpact.operations.overdue import read_overdue_work
from gridpact.operations.view import EntriesView, StateView, read_ledger

ONLY_ACCEPTED = {Verdict.ACCEPTED}


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    """A community whose first day is delivered; its readings are awaited for one more day."""
    folder = found(tmp_path_factory.mktemp("duties"), "auction", "--term", "wait=1d").folder
    assert advance(folder, at(2)) == []
    return folder


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def report(folder, member, point, number, taken_wh, *, version=1, provisional=()):
    """Put a day of a consumption point on the ledger, as an import does."""
    point = Office.open(folder).pseudonyms.hide(point.lower())
    points = [MarkedPoint(point, taken_wh, [], [], [], [], [], list(provisional))]
    body = ReportDay(MARKET, member, day(number).isoformat(), version)
    office = Author(OFFICE, unlock_with(folder / KEY).sign)
    written = TransactionRequest(
        office, Kind.MARKED_DAY_ENERGY, body, MarkedEnergy(version, points)
    )
    assert send(folder / LEDGER, [written]) == [Verdict.ACCEPTED]


def test_days_return_to_midnight_after_one_that_was_priced_too_short(folder):
    author = open_duty_author(folder, Office.open(folder).entries)
    tariff = Office.open(folder).terms.terms[0].build_tariff(str(day(3)))
    body = SetDayTariff(MARKET, at(3), 21, HOUR_S, tariff, 0)
    assert send(folder / LEDGER, [TransactionRequest(author, Kind.DAY_TARIFF, body, None)]) == [
        Verdict.ACCEPTED
    ]
    assert advance(folder, at(4, 12)) == []
    days = read_value(folder, schedule_key(MARKET), Schedule).days
    assert [item.end_s for item in days[-3:]] == [at(3, 21), at(4, 23), at(6)]


def hold_final(monkeypatch):
    """Keep days from becoming final, which would remove their readings from the state."""
    move_phases = roles.move_phases

    def move(context):
        steps = move_phases(context)
        return [s for s in steps if getattr(getattr(s, "body", 0), "phase", 0) != Phase.FINAL]

    monkeypatch.setattr(roles, "move_phases", move)


def test_slots_follow_the_timetable_without_a_rejection(folder):
    assert read_phase(folder, at(1, 23)) == Phase.DELIVERED
    assert read_phase(folder, at(2)) == Phase.CLEARED
    assert read_phase(folder, at(2, 1)) == Phase.OPEN
    assert read_phase(folder, at(3)) == 0
    tariff = read_value(folder, slot_key(MARKET, at(2)), SlotState).tariff
    assert (tariff.retail_micro_per_kwh, tariff.billing_day) == (320_000, "2026-11-02")
    assert read_value(folder, lapse_key(MARKET, at(1, 12)), Lapse) is None
    assert set(count_verdicts(folder)) == ONLY_ACCEPTED
    assert read_overdue_work(folder) == []


def test_a_second_run_sends_nothing(folder):
    before = count_verdicts(folder)
    advance(folder, at(2))
    assert count_verdicts(folder) == before


def test_a_day_on_which_the_clocks_go_back_has_25_slots(tmp_path):
    folder = found(tmp_path, "auction", "--start", date(2026, 10, 25)).folder
    advance(folder, at(-6))
    [first] = read_value(folder, schedule_key(MARKET), Schedule).days
    assert (first.day, first.slots, first.end_s) == ("2026-10-25", 25, at(-5))


def test_a_file_is_summed_into_slots_and_a_later_version_replaces_it(folder):
    report(folder, "m1", ADA, 1, list(range(96)))
    advance(folder, at(2))
    reading = read_billed(folder, "m1", at(1, 1))
    assert (reading.quality, reading.import_wh) == (Quality.MEASURED, 4 + 5 + 6 + 7)
    assert read_phase(folder, at(1)) == Phase.DELIVERED  # the others have not reported
    report(folder, "m1", ADA, 1, [500] * 24, version=2)
    advance(folder, at(2))
    assert read_billed(folder, "m1", at(1, 1)).import_wh == 500
    assert set(count_verdicts(folder)) == ONLY_ACCEPTED


def test_provisional_values_wait_for_the_deadline_and_are_marked(folder, monkeypatch):
    hold_final(monkeypatch)
    report(folder, "m1", ADA, 1, [700] * 24, provisional=[5])
    advance(folder, at(3) - 1)
    assert read_billed(folder, "m1", at(1, 4)) is None
    advance(folder, at(3))
    readings = [read_billed(folder, "m1", at(1, hour)) for hour in (4, 5)]
    assert [(r.quality, r.import_wh) for r in readings] == [
        (Quality.MEASURED, 700),
        (Quality.ESTIMATED, 700),
    ]


def test_a_dead_meter_is_reported_and_then_estimated_from_an_earlier_day(folder, monkeypatch):
    hold_final(monkeypatch)
    report(folder, "m1", ADA, 1, [700] * 24)
    advance(folder, at(2, 13))
    assert read_overdue_work(folder) == [("import the readings of 2026-11-01", at(2, 12), "office")]
    advance(folder, at(4))
    readings = [read_billed(folder, member, at(2, 9)) for member in ("m1", "m3")]
    assert [(r.quality, r.import_wh) for r in readings] == [
        (Quality.SUBSTITUTED, 700),
        (Quality.SUBSTITUTED, 0),
    ]
    assert read_phase(folder, at(2, 9)) == Phase.SETTLED


def test_values_of_a_point_that_the_member_does_not_hold_are_not_reported(folder):
    report(folder, "m1", SUN, 1, [700] * 24)
    advance(folder, at(2))
    assert read_billed(folder, "m1", at(1)) is None


def test_silent_devices_make_nothing_overdue_and_their_day_becomes_final(tmp_path):
    folder = found(tmp_path, "auction", "--term", "readings=devices", "--term", "wait=12h").folder
    advance(folder, at(2, 11))
    assert read_overdue_work(folder) == []
    assert read_phase(folder, at(1)) == Phase.SETTLED
    advance(folder, at(2, 12))
    assert read_phase(folder, at(1)) == Phase.FINAL


def test_an_operator_that_was_away_for_days_is_overdue_and_then_catches_up(folder):
    async def let_time_pass():
        engine = await open_embedded(folder / LEDGER)
        engine.jump_to(at(6, 1))
        await engine.close()

    asyncio.run(let_time_pass())
    overdue = {(item.what, item.responsible): item.since_s for item in read_overdue_work(folder)}
    assert overdue["set the tariff of 2026-11-03", "price authority"] == at(2, 12)
    assert overdue["close the gate for 2026-11-02", "operator"] < at(2, 1)
    assert overdue["estimate the readings of m1-meter1 for 2026-11-01", "metering operator"]

    assert advance(folder, at(6, 1)) == []
    assert read_value(folder, lapse_key(MARKET, at(4)), Lapse) is not None
    assert read_phase(folder, at(6, 3)) == Phase.OPEN
    # Meters could not report while the operator was away, so their deadline starts only now.
    assert read_phase(folder, at(1)) == Phase.FINAL
    assert read_phase(folder, at(3)) == Phase.DELIVERED
    advance(folder, at(6, 1) + 23 * HOUR_S)
    assert read_phase(folder, at(5)) == Phase.FINAL
    assert set(count_verdicts(folder)) == ONLY_ACCEPTED


def test_a_broken_duty_is_listed_and_the_gates_go_on(folder, monkeypatch):
    monkeypatch.setattr(metering, "list_owners", lambda *_: 1 / 0)
    [failure] = advance(folder, at(2, 3))
    assert failure.what == "readings of community: ZeroDivisionError: division by zero"
    assert read_phase(folder, at(2, 3)) == Phase.CLEARED
    assert any("ZeroDivisionError" in item.what for item in read_overdue_work(folder))


def test_a_day_of_short_slots_is_settled_in_several_blocks(tmp_path):
    folder = found(tmp_path, "auction", "--slot-minutes", 10, "--term", "wait=10min").folder
    advance(folder, at(2))
    assert advance(folder, at(2) + 600) == []
    with read_ledger(folder / LEDGER) as view:
        store = view.store
        blocks = [store.transactions(height) for height in range(1, store.height() + 1)]
    moves = [
        (height, decode(MovePhase, envelope.public))
        for height, block in enumerate(blocks)
        for envelope in (decode(Envelope, entry.envelope) for entry in block)
        if envelope.kind == Kind.PHASE
    ]
    settled = {height: move.slots for height, move in moves if move.phase == Phase.SETTLED}
    assert list(settled.values()) == [100, 44]
    assert read_phase(folder, at(1)) == Phase.FINAL
    assert set(count_verdicts(folder)) == ONLY_ACCEPTED


def test_the_index_of_zones_gives_the_same_keys_as_a_scan():
    state = State(LEAVES.values())
    for key in ("zone/a/y", "zone/a/x", "zone/ab/x"):
        state.put(key, None)
    indexed, scanned = StateView(None, state), EntriesView(None, state.entries)
    for prefix in ("zone", "zone/", "zone/a", "zone/a/", "zone/a/x", "zone/a/x/", "zone/b/"):
        assert indexed.keys(prefix) == scanned.keys(prefix)
