"""Erasure leaves nothing of a member in the office's records but its id and number."""

import gzip
import io
import zipfile
from contextlib import nullcontext
from functools import partial

import pytest
from tests.support.community_folder import ADA, BEN, FIRST, TABLE, day_file, join
from tests.support.erasure_cases import find_files

from gridpact import Community
from gridpact.community.actions.backups.before_update import locate_update_backup
from gridpact.community.actions.mail.news import SaveNews
from gridpact.community.actions.members.edits import EraseMember
from gridpact.community.actions.members.erasure import forget
from gridpact.community.database.connection import write_database
from gridpact.community.database.correction_reasons import read_pending_reasons, save_reason
from gridpact.community.database.json_files import ARCHIVE, MEMBERS
from gridpact.community.database.versions import DATABASE
from gridpact.community.json_lists import write_list
from gridpact.community.members.circulars import Circular, insert_circular, read_circulars
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY
from gridpact.community.readings.copies import list_remaining
from gridpact.community.readings.formats import load_formats, remember_formats
from gridpact.community.readings.inbox import reject_file
from gridpact.community.readings.meter_files import PointFinder
from gridpact.community.readings.operator_points import OperatorPoints, keep_points, latest_points
from gridpact.community.views.mail.news import list_news
from gridpact.community.views.members.erasure import describe_erasures
from gridpact.core.errors import InputError
from gridpact.core.files import PARTIAL, beside
from gridpact.energy.metering.reader import read_with_gaps
from gridpact.energy.metering.types import ReadOptions
from gridpact.node.signer.keyfile import unlock

HEAD = TABLE.replace(";von\n", ";von;Straße;IBAN;Mandatsdatum;Kontoinhaber\n").replace(
    ";\n", ";;;;;\n"
)
IBANS = "AT741904300000000001", "AT471904300000000002"


def test_no_bytes_of_an_erased_member_stay_in_the_database_or_the_archive(office):
    for iban in IBANS:
        join(office, f"{HEAD}Ben Kern;{BEN};Verbrauch;;Kernweg 9;{iban};10.01.2026;Hof Kern\n")
    people = read_people(office.folder)
    write_list(office.folder / ARCHIVE / MEMBERS, people)
    (backup := locate_update_backup(office.folder) / "0.4.0").mkdir(parents=True)
    forget(office, "3", unlock(office.folder / KEY))
    assert not backup.exists()
    for path in (office.folder / DATABASE, office.folder / ARCHIVE / MEMBERS):
        data = path.read_bytes().decode("latin-1")
        assert "Ada Moser" in data
        secrets = ("Kern", BEN, BEN.lower(), *IBANS, people[2].sealed_key, people[2].public_key)
        assert [text for text in secrets if text in data] == []
    erased = read_people(office.folder)[2]
    assert (erased.is_forgotten, erased.member.party.id) == (True, "3")


def test_namesakes_are_erased_by_number_only(office):
    numbered = TABLE.replace("Name", "Mitgliedsnummer;Name").replace("Sun", "2;Sun")
    join(office, numbered.replace("Ada", "1;Ada") + f"3;Ada Moser;{BEN};Verbrauch;\n")
    with pytest.raises(InputError, match=r"m1 \(member number 1\), m3 \(member number 3\)"):
        forget(office, "Ada Moser", unlock(office.folder / KEY))
    assert not any(person.is_forgotten for person in read_people(office.folder))


def test_the_members_own_files_are_deleted_and_shared_ones_are_listed(office):
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    inbox = office.folder / "inbox"
    (archive := inbox / "imported").mkdir(parents=True)
    day_file(archive, FIRST, ben=True).rename(archive / "all.csv")
    day_file(archive, FIRST).rename(archive / "others.csv")
    rows = "".join(f"01.11.2026 {hour:02}:00;1,25\n" for hour in range(24))
    for path in (archive / "ben.csv", inbox / "waiting.csv"):
        path.write_text(f"Zeit;{BEN} Verbrauch (kWh)\n{rows}")
    (inbox / "unreadable.txt").write_text(f"about {BEN}", "utf-16")
    (inbox / "unrelated.txt").write_text("a note")
    forget(office, "Ben Kern", unlock(office.folder / KEY))

    def list_named():
        return [str(line).partition(" ")[0] for line in describe_erasures(office)]

    assert sorted(path.name for path in archive.iterdir()) == ["all.csv", "others.csv"]
    assert list_named() == ["inbox/imported/all.csv", "inbox/unreadable.txt", "inbox/waiting.csv"]
    day_file(archive, FIRST).replace(archive / "all.csv")
    (inbox / "unreadable.txt").unlink()
    reject_file(office.folder, "waiting.csv")
    forget(office, "m3", unlock(office.folder / KEY))
    assert list_named() == ["inbox/rejected/waiting.csv"]


def test_the_temporary_files_of_a_killed_import_are_deleted(office):
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    names = (
        *("operator-points.json", "differences/partial-days.json", "formats/grid.toml"),
        *("operator-messages/a.xml", "operator-messages/cancellations/b.xml", "inbox/imported/c"),
    )
    for name in names:
        (office.folder / name).parent.mkdir(parents=True, exist_ok=True)
        beside(office.folder / name, PARTIAL).write_text(f"{BEN} 12")
    (in_use := beside(office.folder / "consensus.wal", PARTIAL)).touch()
    forget(office, "Ben Kern", unlock(office.folder / KEY))
    assert list(office.folder.rglob(f"*{PARTIAL}")) == [in_use]
    assert list_remaining(office.folder) == []


def test_the_history_does_not_keep_the_name_of_a_remaining_file(office):
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    (inbox := office.folder / "inbox").mkdir(exist_ok=True)
    day_file(inbox, FIRST, ben=True).rename(inbox / f"{BEN}.csv")
    receipt = Community(office.folder).apply(EraseMember("Ben Kern"), accept=["erasure_final"])
    assert any(BEN in str(finding) for finding in receipt.findings)
    assert BEN.encode() not in (office.folder / "requests.sqlite").read_bytes()


def test_comparisons_with_the_grid_operator_lose_only_the_members_rows(office):
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    keep_points(office.folder, OperatorPoints(FIRST, FIRST, dict.fromkeys((ADA, BEN))))
    (path := office.folder / "differences/2026-11-01.csv").parent.mkdir()
    rows = ["start,point,operator_wh,computed_wh", f"2026-11-01 08:00,{ADA},5,9"]
    path.write_text("\n".join([*rows, f"2026-11-01 08:00,{BEN},7,2"]))
    forget(office, "Ben Kern", unlock(office.folder / KEY))
    assert path.read_text("utf-8-sig").splitlines() == rows
    assert list(latest_points(office.folder).energy) == [ADA]


def test_confirmed_formats_lose_the_members_column_and_keep_the_others(office, tmp_path):
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    shared, own = day_file(tmp_path, FIRST, ben=True), tmp_path / "ben.csv"
    rows = "".join(f"01.11.2026 {hour:02}:00;1,25\n" for hour in range(24))
    own.write_text(f"Zeit;{BEN} Verbrauch (kWh)\n{rows}")
    for path in (shared, own):
        assert remember_formats(office.folder, read_formats(office, path))
    forget(office, "Ben Kern", unlock(office.folder / KEY))
    (kept,) = (office.folder / "formats").iterdir()
    assert BEN not in kept.read_text()
    assert [item.basis for item in read_formats(office, day_file(tmp_path, FIRST))] == ["confirmed"]


def read_formats(office, path):
    finder = PointFinder([person.member for person in read_people(office.folder)])
    known = list(load_formats(office.folder).values())
    options = ReadOptions(office.settings.time_zone, {}, known, meter_of=finder.identify_column)
    return read_with_gaps([path], options).formats


def write_record(point):
    return f"<c:Record xmlns:c='c'><c:MeteringPoint>{point}</c:MeteringPoint></c:Record>".encode()


def write_sdat(*points):
    record = "<MeteringData><VSENationalID a='b'>{0}</VSENationalID><V>{0:.33}</V></MeteringData>"
    return f"<?xml version='1.0'?><E66>{''.join(map(record.format, points))}</E66>".encode()


def write_mscons(*messages):
    """Return an interchange whose messages each have a list of metering points."""
    text = "UNA:+.? 'UNB+UNOC:3+1+2+261101:0500+R'"
    for points in messages:
        groups = "".join(f"\nNAD+DP'LOC+172+{point}'QTY+220:1?'5'" for point in points)
        text += f"UNH+1+MSCONS'NAD+MS+1'UNS+D'{groups}UNT+{4 + 3 * len(points)}+1'"
    return f"{text}UNZ+{len(messages)}+R'".encode()


def write_zip(**files):
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for name, data in files.items():
            archive.writestr(zipfile.ZipInfo(name), data, zipfile.ZIP_DEFLATED)
    return buffer.getvalue()


def test_archived_messages_lose_the_members_parts_also_when_compressed(office):
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    pack, ada, ben = partial(gzip.compress, mtime=0), write_record(ADA), write_record(BEN)
    unchanged = {
        "imported/ada.xml.gz": pack(ada),
        "imported/cut.gz": pack(ben)[:-9],
        "imported/cut.txt": write_mscons([ADA], [BEN])[:-20],
        "rejected/entity.xml": b"<!DOCTYPE a [<!ENTITY b 'c'>]>" + ben,
        "waiting.xml.gz": pack(ben),
    }
    deleted = {
        "imported/ben.xml": ben,
        "imported/ben.zip": write_zip(a=pack(ben), b=write_mscons([BEN])),
        "rejected/ben.txt.gz": pack(write_mscons([BEN], [BEN])),
    }
    edited = {
        "imported/all.xml.gz": (pack(write_sdat(BEN, ADA, BEN)), pack(write_sdat(ADA))),
        "imported/all.txt": (write_mscons([BEN, ADA, BEN], [BEN]), write_mscons([ADA])),
        "imported/all.zip": (write_zip(a=ada, b=ben), write_zip(a=ada)),
    }
    inbox = office.folder / "inbox"
    for name, data in (
        unchanged | deleted | {name: old for name, (old, _) in edited.items()}
    ).items():
        (inbox / name).parent.mkdir(parents=True, exist_ok=True)
        (inbox / name).write_bytes(data)
    forget(office, "Ben Kern", unlock(office.folder / KEY))
    files = {path.relative_to(inbox).as_posix(): path.read_bytes() for path in inbox.rglob("*.*")}
    assert files == unchanged | {name: new for name, (_, new) in edited.items()}
    listed = [item.path.removeprefix("inbox/") for item in list_remaining(office.folder)]
    assert listed == list(unchanged)[1:]


@pytest.mark.parametrize(("state", "is_stopped"), [("abgelehnt", True), ("aktiv", False)])
def test_the_row_of_an_erased_member_without_invoices_is_not_imported(office, state, is_stopped):
    head = TABLE.replace("\n", ";aktiv\n").replace("von;aktiv", "von;Status")
    join(office, f"{head}Ben Kern;{BEN};Verbrauch;;abgelehnt\n")
    forget(office, "Ben Kern", unlock(office.folder / KEY))
    with pytest.raises(InputError) if is_stopped else nullcontext():
        join(office, f"{head}Ben Kern;{BEN};Verbrauch;;{state}\n")
    assert len(read_people(office.folder)) == (3 if is_stopped else 4)


@pytest.mark.parametrize("has_namesake", [False, True])
def test_the_offices_texts_lose_the_members_name(office, has_namesake):
    table = TABLE.replace("Ada Moser", "Ben Kern jun.") if has_namesake else TABLE
    join(office, table)
    join(office, f"{table}Ben Kern;{BEN};Verbrauch;\n")
    folder, text = office.folder, "Thanks to Ben  Kern and Ben Kerner."
    Community(folder).apply(SaveNews(FIRST, text))
    insert_circular(folder, Circular(1, FIRST, text, text, {}))
    with write_database(folder) as db:
        save_reason(db, [("m1", "2026-11")], text)
    forget(office, "m3", unlock(folder / KEY))
    (circular,) = read_circulars(folder)
    ((_, reason),) = read_pending_reasons(folder)["m1"]
    texts = {list_news(folder)[0].text, circular.subject, circular.text, reason}
    assert texts == {text if has_namesake else "Thanks to … and Ben Kerner."}
    assert bool(find_files(folder, [b"Ben  Kern"])) == has_namesake


def test_a_rejected_statement_with_the_members_account_is_listed(office):
    join(office, f"{HEAD}Ben Kern;{BEN};Verbrauch;;Kernweg 9;{IBANS[0]};10.01.2026;\n")
    (rejected := office.folder / "inbox/rejected").mkdir(parents=True)
    for iban in IBANS:
        (rejected / f"{iban[-1]}.xml").write_text(f"<Document><IBAN>{iban}</IBAN></Document>")
    forget(office, "Ben Kern", unlock(office.folder / KEY))
    assert [item.path for item in list_remaining(office.folder)] == ["inbox/rejected/1.xml"]
