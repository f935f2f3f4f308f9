"""A day's energy is billed to the member who held the metering point on that day.

Ada's metering point gets 8 shared kWh a day, which cost 96 cents.
"""

from datetime import date

import pytest
from tests.support.community_folder import ADA, BEN, SUN, TODAY, day_file, join, take

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.registration.update import update_of
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.ledger_days import energy_of
from gridpact.community.members.directory import read_people, write_people
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.readings.staleness import find_stale_days
from gridpact.core.errors import InputError
from gridpact.core.model import Bill
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

DAYS = date(2026, 11, 29), date(2026, 11, 30)
HEAD = f"Name;Zählpunkt;Richtung;von;bis;Faktor\nSun GmbH;{SUN};Erzeugung;29.11.2026;;\n"
BEFORE = HEAD + f"Ada Moser;{ADA};Verbrauch;29.11.2026;;\n"
HANDOVER = HEAD + (
    f"Ada Moser;{ADA};Verbrauch;29.11.2026;29.11.2026;\nEva;{ADA};Verbrauch;30.11.2026;;\n"
)


def import_days(office, **options):
    take(office, *(day_file(office.folder.parent, day, **options) for day in DAYS))


def close_november(office):
    return close(office, "2026-11", unlock(office.folder / KEY), TODAY)


def sum_cents(office):
    """Return what each member owes over all periods, and check that nothing is stale."""
    people = read_people(office.folder)
    assert find_stale_days(office, people) == {}
    assert audit_ledger(office.folder / LEDGER).ok
    return {
        person.member.name: -sum(
            entry.value.total_nano
            for key, entry in office.entries.items()
            if isinstance(entry.value, Bill) and key.split("/")[1] == person.id
        )
        // 10**7
        for person in people
    }


@pytest.mark.parametrize("position", range(3))
def test_a_handover_has_the_same_result_whenever_it_is_entered(office, position):
    join(office, BEFORE)
    steps = [import_days, close_november]
    steps.insert(position, lambda office: join(office, HANDOVER))
    for step in steps:
        step(office)
    import_days(office)
    assert sum_cents(office) == {"Ada Moser": 96, "Eva": 96, "Sun GmbH": -160}
    former = energy_of(office, "m1", DAYS[1])
    assert former is None or former.points == []


def test_a_handover_in_two_steps_keeps_the_readings_and_can_be_taken_back(office):
    join(office, BEFORE)
    import_days(office)
    join(office, HANDOVER.rpartition("Eva")[0])
    assert sum_cents(office) == {"Ada Moser": 96, "Sun GmbH": -80}
    join(office, HANDOVER)
    assert sum_cents(office) == {"Ada Moser": 96, "Eva": 96, "Sun GmbH": -160}
    join(office, BEFORE + f"Eva;{BEN};Verbrauch;01.01.2027;;\n")
    assert sum_cents(office) == {"Ada Moser": 192, "Eva": 0, "Sun GmbH": -160}


@pytest.mark.parametrize("block_size", [5000, 1])
def test_two_members_swap_their_metering_points(office, monkeypatch, block_size):
    """With one transaction per block, the command is killed after every block and run again."""
    table = HEAD + "Ada Moser;{};Verbrauch;29.11.2026;;\nBen;{};Verbrauch;29.11.2026;;\n"
    join(office, table.format(ADA, BEN))
    path = day_file(office.folder.parent, DAYS[0], sun=9, ben=True)
    path.write_text(path.read_text().replace(";1,000\n", ";3,000\n"))
    take(office, path)
    assert sum_cents(office) == {"Ada Moser": 96, "Ben": 288, "Sun GmbH": -320}
    write = Office._write

    def write_and_die(self, tasks, author):
        write(self, tasks, author)
        if tasks[0].kind != Kind.MEMBERSHIP:
            raise KeyboardInterrupt

    monkeypatch.setattr("gridpact.community.office.AT_ONCE", block_size)
    monkeypatch.setattr(Office, "_write", write_and_die)
    for _ in range(10):
        try:
            join(office, table.format(BEN, ADA))
            break
        except KeyboardInterrupt:
            office.read()
    assert sum_cents(office) == {"Ada Moser": 288, "Ben": 96, "Sun GmbH": -320}


@pytest.mark.parametrize("table", [HANDOVER, BEFORE.removesuffix("\n") + "50\n"])
@pytest.mark.parametrize(("has_terms", "imports"), [(False, False), (True, False), (False, True)])
def test_an_interrupted_change_is_completed_without_the_table(office, table, has_terms, imports):
    join(office, BEFORE)
    import_days(office)
    path = office.folder.parent / "changed.csv"
    path.write_text(table, "utf-8")
    update = update_of(office, path)
    write_people(office.folder, update.people)
    if has_terms:
        terms = [task for task in update.tasks if not hasattr(task.body, "day")]
        office.write(terms, unlock(office.folder / KEY))
    if imports:
        import_days(office)
        assert not find_stale_days(office, update.people)
    nonce = office.nonce
    plan = ClosePeriod("2026-11").plan(office, date(2026, 12, 5))
    assert Office.open(office.folder).nonce == nonce
    assert ("days_settled_again" in {finding.code for finding in plan.findings}) != imports
    close_november(office)
    assert [row.document.lines for row in issued_documents(office)] == [
        document.lines for bill in plan.preview for document in bill.documents
    ]
    assert sum_cents(office)["Ada Moser"] == 96


def test_close_refuses_while_a_settled_day_lacks_a_new_members_readings(office):
    join(office, BEFORE)
    import_days(office)
    join(office, BEFORE + f"Ben;{BEN};Verbrauch;29.11.2026;;\n")
    with pytest.raises(InputError, match=r"2 days from 29.* without the readings of Ben"):
        close_november(office)
    import_days(office, ben=True)
    close_november(office)
    assert sum_cents(office) == {"Ada Moser": 192, "Ben": 192, "Sun GmbH": -320}


def test_a_waiting_day_is_settled_when_the_missing_member_joins_later(office):
    join(office, BEFORE + f"Ben;{BEN};Verbrauch;29.11.2026;;\n")
    import_days(office)
    assert office.open_days() == []
    join(office, BEFORE + f"Ben;{BEN};Verbrauch;01.12.2026;;\n")
    assert office.open_days() == list(DAYS)


def test_readings_of_the_wrong_direction_are_not_billed(office):
    join(office, BEFORE)
    import_days(office)
    join(office, BEFORE.replace("Verbrauch", "Erzeugung"))
    stale = find_stale_days(office, read_people(office.folder))
    assert stale == {day: ["Ada Moser"] for day in DAYS}
