"""The inbox imports unremarkable files unattended and holds all others."""

import os
import shutil
from datetime import timedelta

import pytest
from tests.support.community_folder import (
    BEN,
    FIRST,
    KEY,
    TABLE,
    TODAY,
    day_file,
    join,
    month,
    new_office,
    take,
    unlock,
)

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.readings.imports import importer
from gridpact.community.actions.readings.imports.inbox import process_inbox
from gridpact.community.actions.readings.imports.records import keep_findings
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.office import Office
from gridpact.community.readings.formats import forget_format
from gridpact.community.readings.inbox import Reason, list_held, read_file_state

LATER_S = 4_000_000_000
"""A time at which every file is old enough and every day is past."""
DAY = FIRST + timedelta(30)


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    """A community whose November is invoiced, and whose file format is confirmed."""
    office = new_office(tmp_path_factory.mktemp("inbox"))
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    confirm(office, day_file(office.folder.parent, FIRST))
    (office.folder / "inbox").mkdir()
    return office.folder


@pytest.fixture
def office(prepared, tmp_path):
    return Office.open(shutil.copytree(prepared, tmp_path / "c"))


@pytest.fixture
def inbox(office):
    return office.folder / "inbox"


def confirm(office, path):
    """Import a file as a person does."""
    result = importer.import_of(office, [path], {}, estimates=False)
    office.write(result.tasks, unlock(office.folder / KEY))
    keep_findings(office, result)


def process(office, now_s=LATER_S):
    return process_inbox(office, lambda: unlock(office.folder / KEY), now_s)


def feed_in_wh(office):
    return sum(energy_of(office, "m2", DAY).points[0].given_wh)


def test_an_ordinary_file_is_imported_and_archived(office, inbox):
    path = day_file(inbox, DAY)
    assert list(process(office).imported) == [path.name]
    assert settled_day(office, DAY) is not None
    assert (path.exists(), (inbox / "imported" / path.name).exists()) == (False, True)


def test_a_repeated_file_does_not_undo_a_correction(office, inbox):
    for sun in (2, 1.5):
        day_file(inbox, DAY, sun=sun)
        assert process(office).imported
    before = Office.open(office.folder).entries
    day_file(inbox, DAY, sun=2).rename(inbox / "again.csv")
    assert process(office).repeated == ["again.csv"]
    assert (Office.open(office.folder).entries, feed_in_wh(office)) == (before, 12_000)
    assert len(list((inbox / "imported").iterdir())) == 3


def test_files_are_imported_in_the_order_of_their_age(office, inbox):
    for name, sun, modified_s in (("a.csv", 1.5, 2000), ("b.csv", 2, 1000)):
        os.utime(day_file(inbox, DAY, sun=sun).rename(inbox / name), (modified_s, modified_s))
    assert (list(process(office).imported), feed_in_wh(office)) == (["b.csv", "a.csv"], 12_000)


def write_oversized(inbox):
    with (inbox / "sparse.csv").open("wb") as file:
        file.truncate(10**12)


def cut_off(inbox):
    """Repeat a stored day, but end in the middle of the value 2,000."""
    path = day_file(inbox, FIRST)
    path.write_text("".join(path.read_text().splitlines(keepends=True)[:15])[:-6] + "0")


def forget(inbox):
    day_file(inbox, DAY)
    forget_format(inbox.parent, "confirmed-1")


@pytest.mark.parametrize(
    ("deliver", "reason"),
    [
        (lambda inbox: day_file(inbox, DAY, sun=20), Reason.OUTLIER),
        (lambda inbox: day_file(inbox, FIRST, sun=1.5), Reason.INVOICED),
        (lambda inbox: (inbox / "letter.pdf").write_bytes(b"%PDF-1.7\0"), Reason.UNREADABLE),
        (lambda inbox: (inbox / "empty.csv").touch(), Reason.UNREADABLE),
        (write_oversized, Reason.UNREADABLE),
        (cut_off, Reason.GAPS),
        (forget, Reason.FORMAT),
    ],
)
def test_an_unusual_file_is_held_and_changes_nothing(office, inbox, deliver, reason):
    before = office.entries
    deliver(inbox)
    [held] = process(office).held
    assert (held.reason, list_held(office.folder)) == (reason, [held])
    assert (inbox / held.name).exists()
    assert Office.open(office.folder).entries == before


def test_a_file_with_an_unknown_point_waits_until_its_member_has_joined(office, inbox, tmp_path):
    confirm(office, day_file(tmp_path, FIRST, ben=True))
    day_file(inbox, DAY, ben=True)
    [held] = process(office).held
    assert (held.reason, BEN in held.details[0]) == (Reason.DOUBT, True)
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;{DAY}\n")
    assert process(office).imported
    assert list_held(office.folder) == []


def test_a_held_file_never_replaces_readings_that_overtook_it(office, inbox, tmp_path):
    forget(inbox)
    process(office)
    confirm(office, day_file(tmp_path, DAY, sun=1.5))
    [held] = process(office).held
    assert (held.reason, feed_in_wh(office)) == (Reason.OVERTAKEN, 12_000)


def test_a_held_file_that_a_person_imports_is_archived(office, inbox):
    path = day_file(inbox, DAY, sun=20)
    process(office)
    confirm(office, path)
    assert list_held(office.folder) == []
    assert process(office).repeated == [path.name]


def test_files_that_are_being_written_are_left_alone(office, inbox):
    path = day_file(inbox, DAY)
    os.utime(path, (1000, 1000))  # as a copy that preserves the time of its original
    shutil.copy(path, inbox / "next.csv.part")
    changed_s = read_file_state(path).changed_ns / 1e9
    assert process(office, changed_s + 59) == ({}, [], [], [path.name], [], {}, [])


def test_a_file_that_changes_while_it_is_read_is_not_imported(office, inbox, monkeypatch):
    path, read = day_file(inbox, DAY), importer.import_of

    def read_and_append(*arguments, **options):
        result = read(*arguments, **options)
        path.write_text(path.read_text() + "02.12.2026 00:00;1,0")
        return result

    monkeypatch.setattr(importer, "import_of", read_and_append)
    assert (process(office).arriving, settled_day(office, DAY)) == ([path.name], None)


def test_an_interrupted_settlement_is_completed(office, inbox, tmp_path):
    path = day_file(inbox, DAY)
    readings = importer.import_of(office, [path], {}, estimates=False).tasks[:-1]
    office.write(readings, unlock(office.folder / KEY))
    assert settled_day(office, DAY) is None
    process(office)
    assert take(office, day_file(tmp_path, DAY)) == []
    assert (settled_day(office, DAY) is not None, energy_of(office, "m2", DAY).version) == (True, 1)
