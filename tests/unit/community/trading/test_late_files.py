"""A trading community whose meter files arrive long after the readings deadline."""

import pytest
from tests.support.node_runs import advance, at, read_billed, read_phase
from tests.support.sepa_office import configure
from tests.support.trading_community import day, run
from tests.support.trading_invoices import JANUARY, catch_up, report, start, trade, write_day
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.office import LEDGER, Office
from gridpact.community.trading.terms import format_terms
from gridpact.core.errors import InputError
from gridpact.core.model import Phase
from gridpact.core.model.certificates import MeasuredDay
from gridpact.ledger.certificates.keys import measured_key
from gridpact.operations.certificates import plan_issuance
from gridpact.operations.overdue import overdue_work, read_overdue_work
from gridpact.operations.view import read_ledger


def plan_close(folder, *, waits):
    office = configure(Office.open(folder), wait_for_final_values=str(waits).lower())
    findings = ClosePeriod("2026-11").plan(office, JANUARY).findings
    return [finding for finding in findings if finding.code != "retail_without_vat"]


def test_the_markets_estimates_are_billed_only_on_purpose(tmp_path):
    folder = start(tmp_path)
    trade(folder, 30, 12)
    report(folder, 29)
    catch_up(folder, 32, 1)
    with pytest.raises(InputError) as stop:
        plan_close(folder, waits=True)
    assert {problem.code for problem in stop.value.problems} == {"provisional_values"}
    unread, *_ = plan_close(folder, waits=False)
    assert (unread.code, unread.values["first"]) == ("market_estimates", str(day(30)))
    late = ImportReadings([write_day(tmp_path, 30)]).plan(Office.open(folder), JANUARY)
    assert "after_deadline" in [item.code for item in late.findings]
    report(folder, 30)
    assert plan_close(folder, waits=True) == []


def test_a_day_waits_for_its_files_and_gets_its_certificates(tmp_path):
    folder = start(tmp_path, "auction", "--term", "wait=files", "--certificates", "granular")
    trade(folder, 30)
    catch_up(folder, 34, 1)
    assert read_phase(folder, at(29)) == Phase.DELIVERED
    assert read_overdue_work(folder) == []
    for number in (29, 30):
        report(folder, number)
    trade(folder, 34, 2)
    measured = Office.open(folder).value(measured_key("m2", str(day(29))), MeasuredDay)
    assert sum(measured.registers[0].certified_wh) == 8 * 1500
    assert plan_close(folder, waits=True) == []


def test_work_that_an_import_makes_possible_is_not_overdue_at_once(tmp_path, monkeypatch):
    options = ("--term=wait=files", "--certificates=granular", "--carbon=200", "--allowances=3")
    folder = start(tmp_path, "auction", *options)
    trade(folder, 30)
    catch_up(folder, 34, 1)
    # A stepped clock has no tolerance, since its commands complete all work that is due.
    monkeypatch.setattr("gridpact.operations.overdue._compute_tolerance_s", lambda _: 30)
    monkeypatch.setattr("gridpact.operations.certificates.plan_issuance", lambda *_: [])
    report(folder, 29)
    trade(folder, 34, 1)
    monkeypatch.setattr("gridpact.operations.certificates.plan_issuance", plan_issuance)
    with read_ledger(folder / LEDGER) as view:
        assert overdue_work(folder, view, at(34, 1) + 29) == []
        late = overdue_work(folder, view, at(34, 1) + 30)
    assert [item.responsible for item in late] == ["issuer"]


def test_files_that_never_come_are_overdue_and_then_estimated(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.operations.metering.FILES_OVERDUE_S", 4 * 86_400)
    monkeypatch.setattr("gridpact.ledger.days.derived_readings.FILES_WAIT_S", 5 * 86_400)
    folder = start(tmp_path, "auction", "--term", "wait=files")
    advance(folder, at(30))
    advance(folder, at(34, 23), away_until_s=at(34, 22))
    assert [item.responsible for item in read_overdue_work(folder)] == ["office"]
    assert read_billed(folder, "m1", at(29)) is None
    advance(folder, at(35, 1))
    assert (read_phase(folder, at(29)), read_phase(folder, at(30))) == (
        Phase.FINAL,
        Phase.DELIVERED,
    )


def test_a_new_market_waits_for_files_unless_it_bills_devices(tmp_path):
    folder = tmp_path / "c"
    options = ("--market", "auction", "--rehearsal", "stepped", "--unsealed")
    run("community", "init", folder, "--name", "Sonnfeld", *options)

    def change(term):
        code = call("community", "terms", folder, term).code
        terms = Office.open(folder).terms.terms[-1]
        return code, format_terms(terms)["wait"], terms.timetable.grace_s

    assert change("gate=10min") == (0, "files", 0)
    assert change("wait=3d") == (0, "3d", 3600)
    assert change("wait=files") == (0, "files", 0)
    assert change("readings=devices") == (0, "3d", 3600)
    assert change("wait=files") == (2, "3d", 3600)
