"""An organiser's market that bills the allocation in the grid operator's report."""

from datetime import datetime

from tests.support.community_folder import FIRST, bill
from tests.support.contract_market import POINTS, new_market, person, sign_contract
from tests.support.exchange_report import ALLOCATED, GIVEN, SURPLUS, TAKEN, write_report

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.contracts.operator_allocation import describe_uncovered
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY
from gridpact.node.signer.keyfile import unlock


def test_the_report_is_billed_and_energy_without_a_contract_is_reported(tmp_path):
    office = new_market(tmp_path)
    sign_contract(office, "Ada", 25, 10)
    noon_kwh = {
        ("Rosa", GIVEN): 2.0,
        ("Rosa", SURPLUS): 0.9,
        ("Ada", TAKEN): 1.0,
        ("Ada", ALLOCATED): 0.8,  # her share would be 0.5
        ("Ben", TAKEN): 1.0,
        ("Ben", ALLOCATED): 0.3,
    }
    columns = {
        (POINTS[name], name, code): [kwh * (index == 48) for index in range(96)]
        for (name, code), kwh in noon_kwh.items()
    }
    path = write_report(tmp_path / "report.xlsx", columns, datetime.fromisoformat(str(FIRST)))
    plan = import_of(office, [path], {}, estimates=False)
    office.write(plan.tasks, unlock(office.folder / KEY))

    name = f"2026-11.from-{person(office, 'Rosa').id}"
    assert bill(office, person(office, "Ada").id, name).total_nano == -80_000_000
    assert [row[1:] for row in plan.differences] == [
        (POINTS["Ada"], 800, 500),
        (POINTS["Ben"], 300, 0),
    ]
    (warning,) = (text for text in plan.left_out if "no contract covers" in text)
    assert "0.3" in warning
    assert "Ben" in warning

    sign_contract(office, "Ben", 25, 10, today=FIRST)
    assert bill(office, person(office, "Ben").id, name).total_nano == -30_000_000
    assert not list(describe_uncovered(office.entries, read_people(office.folder), [FIRST]))
