"""Grid operators' messages reach the inbox in pieces and in any order."""

import gzip
import io
import json
import shutil
import zipfile
import zlib
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta

import pytest
from tests.support import trading_community
from tests.support.community_folder import KEY, TODAY, join, new_office, take, unlock
from tests.support.contract_market import new_market, sign_contract
from tests.support.folder_templates import copy_office
from tests.support.mailbox_cases import COMMUNITY_ID, set_eda, set_table
from tests.support.node_runs import advance, at
from tests.support.operator_messages import (
    STEP,
    consumption_record,
    invent_day,
    list_deliveries,
    list_starts,
    mscons,
    sdat_e66,
    write_clean_table,
)
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance.close import close, preview
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.actions.readings.imports.inbox import process_inbox
from gridpact.community.actions.readings.imports.records import keep_findings
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.readings.cancellations import describe_cancelled
from gridpact.community.readings.checks.silent_plants import check_plants
from gridpact.community.readings.copies import erase_copies, list_remaining
from gridpact.community.readings.deliveries import ARCHIVE
from gridpact.community.readings.inbox import HELD, Reason, describe_held, describe_held_days
from gridpact.community.readings.message_log import read_logged_cancellations, read_logged_files
from gridpact.community.views.billing.checks import check_drafts
from gridpact.core.errors import InputError
from gridpact.core.text.translation import DayRange

ADA, BEN, SUN = (f"AT{number:031}" for number in (1, 2, 3))
POINTS = {ADA: False, BEN: False, SUN: True}
DAYS, CREATED = [date(2026, 11, 29), date(2026, 11, 30)], datetime(2026, 12, 1, 6, tzinfo=UTC)
TABLE = (
    "Name;Zählpunkt;Richtung;von;Straße;PLZ;Ort;IBAN\n"
    f"Ada;{ADA};Verbrauch;29.11.2026;Feldweg 1;4020;Linz;\n"
    f"Ben;{BEN};Verbrauch;29.11.2026;Feldweg 2;4020;Linz;\n"
    f"Sun;{SUN};Erzeugung;29.11.2026;Feldweg 3;4020;Linz;AT483200000012345864\n"
)


def deliver(folder, files):
    (folder / "inbox").mkdir(exist_ok=True)
    for name, data in files:
        (folder / "inbox" / name).write_bytes(data)
    return process_inbox(Office.open(folder), lambda: unlock(folder / KEY), 4_000_000_000)


def list_held(folder, *contents):
    files = [(f"{zlib.crc32(data)}.dat", data) for data in contents]
    return [held.reason for held in deliver(folder, files).held]


def import_by_hand(folder, *paths):
    """Import files despite their findings, and return the findings' codes."""
    office = Office.open(folder)
    plan = ImportReadings(paths).plan(office, TODAY)
    if plan.preview.tasks:
        office.write(plan.preview.tasks, unlock(folder / KEY))
    keep_findings(office, plan.preview)
    return [finding.code for finding in plan.findings]


def plan_close(folder):
    return ClosePeriod("2026-11").plan(Office.open(folder), TODAY)


def list_close_codes(folder):
    return [finding.code for finding in plan_close(folder).findings if finding.level == "confirm"]


def write_allocation(point, day, wh, created=CREATED, community=""):
    """Return a message that shares `wh` in each interval in which the plant feeds in."""
    sunny = invent_day(SUN, day, feeds_in=True)
    values, shared = (
        invent_day(point, day, feeds_in=POINTS[point]),
        {s: wh * bool(sunny[s]) for s in sunny},
    )
    return consumption_record(
        point, values, created, feeds_in=POINTS[point], shared=shared, community=community
    )


def found_contracts(parent, table):
    office = new_market(parent, table)
    sign_contract(office, "Ada", 50, 12, seller="Sun", first_day=DAYS[0])
    return office


def found_trading(parent, table):
    options = "--start", DAYS[0], "--term", "wait=1d"
    office = trading_community.found(parent, "auction", *options, table=table)
    advance(office.folder, at(32, 1), away_until_s=at(32))
    return office


@pytest.mark.parametrize("found", [new_office, found_contracts, found_trading])
def test_pieces_are_billed_and_corrected_like_a_table_even_after_a_restore(
    tmp_path, monkeypatch, found
):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    clean, files = found(tmp_path, TABLE).folder, list_deliveries(POINTS, DAYS)
    lost = shutil.copytree(clean, tmp_path / "lost")
    table = write_clean_table(tmp_path / "clean.csv", POINTS, DAYS)
    take(Office.open(clean), table)
    assert deliver(lost, files[::2]).held == []
    folder = back_up(lost, tmp_path / "usb", CREATED)[0]
    confirm_restore(Office.open(folder))
    assert deliver(folder, files[1::2]).held == []
    expected, actual = (
        [replace(item, check_code="") for bill in plan.preview for item in bill.documents]
        for plan in map(plan_close, (clean, folder))
    )
    assert expected
    assert actual == expected

    close(Office.open(folder), "2026-11", unlock(folder / KEY), TODAY)
    start, wh = list(invent_day(ADA, DAYS[0]).items())[48]
    assert list_held(folder, mscons(ADA, {start: wh + 900}, CREATED)) == [Reason.INVOICED]
    row = f"{start.isoformat()},"
    table.write_text(table.read_text().replace(f"{row}{wh},", f"{row}{wh + 900},"))
    expected, actual = (
        import_of(Office.open(folder), paths, {}, estimates=False).changes
        for paths in ([table], list(folder.glob("inbox/*.dat")))
    )
    assert expected
    assert actual == expected


def test_an_allocation_is_compared_with_the_key_only_if_all_points_are_there(tmp_path):
    office, paths = copy_office(new_office, tmp_path, TABLE), []
    for point, feeds_in in POINTS.items():
        values = invent_day(point, DAYS[0], feeds_in=feeds_in)
        shared = {start: min(wh, 5) for start, wh in values.items()}
        paths.append(tmp_path / f"{point}.xml")
        paths[-1].write_bytes(
            consumption_record(point, values, CREATED, feeds_in=feeds_in, shared=shared)
        )
    assert not import_of(office, paths[:2], {}, estimates=False).differences
    assert import_of(office, paths, {}, estimates=False).differences


def test_a_direction_that_arrives_late_is_missing_and_not_zero(tmp_path):
    folder = new_office(tmp_path, f"Name;Zählpunkt;Richtung\nAda;{ADA};both\n").folder
    taken, given = (
        [mscons(ADA, invent_day(ADA, day, feeds_in=side), CREATED, feeds_in=side) for day in DAYS]
        for side in (False, True)
    )
    # The member table may be wrong as long as the point has never fed in.
    assert list_held(folder, taken[0]) == [Reason.DOUBT]
    assert list_held(folder, given[0]) == []
    assert list_held(folder, taken[1]) == []
    assert list(Office.open(folder).entries.days) == DAYS[:1]
    assert list_held(folder, given[1]) == []
    assert list(Office.open(folder).entries.days) == DAYS


def test_a_direction_is_needed_only_from_the_day_on_which_the_table_has_it(tmp_path):
    office = new_office(tmp_path, f"Name;Zählpunkt\nAda;{ADA}\n")
    assert list_held(office.folder, mscons(ADA, invent_day(ADA, DAYS[0]), CREATED)) == [
        Reason.DOUBT
    ]
    rows = f"Ada;{ADA};Verbrauch;;29.11.2026\nAda;{ADA};both;30.11.2026;\n"
    join(office, f"Name;Zählpunkt;Richtung;von;bis\n{rows}")
    values = invent_day(ADA, DAYS[0]) | invent_day(ADA, DAYS[1])
    given = mscons(ADA, invent_day(ADA, DAYS[1], feeds_in=True), CREATED, feeds_in=True)
    assert list_held(office.folder, mscons(ADA, values, CREATED), given) == []
    assert list(Office.open(office.folder).entries.days) == DAYS


@pytest.mark.parametrize(
    ("write", "old", "new"),
    [(sdat_e66, b"<Status>9", b"<Status>1"), (mscons, b"BGM+7+1+9", b"BGM+7+1+1")],
)
def test_close_asks_about_cancelled_readings_until_they_are_replaced(tmp_path, write, old, new):
    folder, values = copy_office(new_office, tmp_path, TABLE).folder, invent_day(ADA, DAYS[0])
    cancellation = gzip.compress(write(ADA, values, CREATED).replace(old, new))
    assert [held.reason for held in deliver(folder, [("x.gz", cancellation)]).held] == [
        Reason.CANCELLATION
    ]
    (folder / "inbox/x.gz").unlink()
    deliver(folder, list_deliveries(POINTS, DAYS, writers=[write]))
    items = list(values.items())
    for piece in (items[:1], items[1:]):
        (finding,) = (item for item in plan_close(folder).findings if "cancelled" in item.code)
        assert (finding.code, finding.level) == ("cancelled_readings", "confirm")
        assert finding.values["point"] == ADA
        assert list_held(folder, write(ADA, dict(piece), CREATED + STEP)) == []
    assert "cancelled_readings" not in [item.code for item in plan_close(folder).findings]


def test_a_cancellation_of_another_community_does_not_count(tmp_path):
    folder, values = copy_office(new_office, tmp_path, TABLE).folder, invent_day(ADA, DAYS[0])
    ours = sdat_e66(ADA, values, CREATED)
    theirs = ours.replace(b"<Status>9", b"<Status>1").replace(
        b"<Product>", b"<Community><CommunityID>X</CommunityID></Community><Product>"
    )
    assert list_held(folder, ours, theirs) == [Reason.CANCELLATION]  # Our id is not known yet.
    set_eda(folder, 25, "office")
    assert list_held(folder) == [Reason.FOREIGN]
    assert not list(describe_cancelled(Office.open(folder), *DAYS))


def test_a_cancellation_without_a_time_counts_for_all_earlier_values(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    head = mscons(ADA, {}, CREATED).replace(b"BGM+7+1+9", b"BGM+7+1+1")
    deliver(folder, [("x.txt", head), *list_deliveries({ADA: False}, DAYS[:1])])
    office = Office.open(folder)
    assert [len(list(describe_cancelled(office, day, day))) for day in DAYS] == [1, 0]


def test_only_the_messages_that_are_not_ours_are_held(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder

    def write(point, day, community="OURS"):
        feeds_in = POINTS.get(point, False)
        values = invent_day(point, day, feeds_in=feeds_in)
        shared = dict.fromkeys(values, 0)
        return consumption_record(
            point, values, CREATED, feeds_in=feeds_in, shared=shared, community=community
        )

    ada, ben, sun = POINTS
    snowy = DAYS[1]
    assert deliver(folder, [("sun.xml", write(sun, snowy))]).held == []
    files = {
        "ada.xml": write(ada, snowy),
        "ben.xml": write(ben, snowy),
        "test.xml": write(ada, DAYS[0]).replace(b"PROD", b"SIMU"),
        "other.xml": write(ben, DAYS[0], "THEIRS"),
        "stranger.xml": write("AT0099", DAYS[0]),
    }
    expected = {
        "test.xml": Reason.TEST,
        "other.xml": Reason.FOREIGN,
        "stranger.xml": Reason.DOUBT,
    }
    for batch in (files.items(), ()):
        assert {held.name: held.reason for held in deliver(folder, batch).held} == expected
    office = Office.open(folder)
    assert settled_day(office, snowy) is not None
    assert [energy_of(office, member, DAYS[0]) for member in ("m1", "m2")] == [None, None]


def test_a_message_waits_if_the_archive_lacks_the_readings_that_it_changes(tmp_path):
    folder, values = copy_office(new_office, tmp_path, TABLE).folder, invent_day(ADA, DAYS[0])
    old, new, newest = ({start: wh + more for start, wh in values.items()} for more in range(3))
    assert list_held(folder, mscons(ADA, new, CREATED + STEP)) == []
    shutil.rmtree(folder / "inbox")
    assert list_held(folder, mscons(ADA, old, CREATED)) == []
    assert list_held(folder, mscons(ADA, newest, CREATED + 2 * STEP)) == []
    shutil.rmtree(folder / ARCHIVE)
    # The first piece is archived, but says nothing about the age of the stored readings.
    pieces = [mscons(ADA, dict(list(old.items())[half::2]), CREATED) for half in (0, 1)]
    assert [list_held(folder, piece) for piece in pieces] == [[], [Reason.OVERTAKEN]]
    office = Office.open(folder)
    assert energy_of(office, "m1", DAYS[0]).points[0].taken_wh == list(newest.values())
    plan = ImportReadings(list(folder.glob("inbox/*.dat"))).plan(office, TODAY)
    assert "unknown_age" in [finding.code for finding in plan.findings]


def test_a_deleted_archive_hides_neither_a_newer_version_nor_a_cancellation(tmp_path):
    folder, values = copy_office(new_office, tmp_path, TABLE).folder, invent_day(ADA, DAYS[0])
    other = {start: wh + 1 for start, wh in values.items()}
    first, second, third, fourth = (
        mscons(ADA, version, CREATED + age * STEP)
        for age, version in enumerate((values, other, values, other))
    )
    list_held(folder, third, third.replace(b"BGM+7+1+9", b"BGM+7+1+1"))
    for name in (ARCHIVE, "inbox"):
        shutil.rmtree(folder / name)
    assert list(describe_cancelled(Office.open(folder), *DAYS))
    assert [list_held(folder, data) for data in (first, second)] == [[], [Reason.OVERTAKEN]]
    assert list_held(folder, fourth) == []
    assert not list(describe_cancelled(Office.open(folder), *DAYS))


def test_the_archive_of_a_lost_folder_brings_its_cancellations(tmp_path):
    folder, message = (
        copy_office(new_office, tmp_path, TABLE).folder,
        mscons(ADA, invent_day(ADA, DAYS[0]), CREATED),
    )
    lost = shutil.copytree(folder, tmp_path / "lost")
    list_held(lost, message, message.replace(b"BGM+7+1+9", b"BGM+7+1+1"))
    import_by_hand(folder, lost / ARCHIVE)
    assert list(describe_cancelled(Office.open(folder), *DAYS))
    assert ADA in call("community", "status", folder).out


def test_a_repeated_message_is_imported_for_a_member_who_was_added_since(tmp_path):
    table = f"Name;Zählpunkt;Richtung\nAda;{ADA};Verbrauch\n"
    folder, path = new_office(tmp_path, table).folder, tmp_path / "all.zip"
    with zipfile.ZipFile(path, "w") as archive:
        for point in (ADA, BEN):
            archive.writestr(point, mscons(point, invent_day(point, DAYS[0]), CREATED))
    import_by_hand(folder, path)
    files = [("again.zip", path.read_bytes())]
    assert deliver(folder, files).repeated == ["again.zip"]
    join(Office.open(folder), f"{table}Ben;{BEN};Verbrauch\n")
    assert deliver(folder, files).imported["again.zip"].settled == DAYS[:1]
    assert deliver(folder, files).repeated == ["again.zip"]


def test_messages_that_are_held_together_get_one_remedy_that_works(tmp_path):
    folder, values = copy_office(new_office, tmp_path, TABLE).folder, invent_day(ADA, DAYS[0])
    versions = values, dict.fromkeys(values, 70)
    files = [(f"{n}.txt", mscons(ADA, item, CREATED)) for n, item in enumerate(versions)]
    lines = list(describe_held(folder, deliver(folder, files).held))
    assert sum(line.startswith("!") for line in lines) == 1
    assert not any("community import" in line for line in lines)


def test_a_direction_completes_a_held_file_that_has_further_points(tmp_path):
    table = f"Name;Zählpunkt;Richtung\nAda;{ADA};both\nBen;{BEN};Verbrauch\n"
    folder, packed = new_office(tmp_path, table).folder, io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for point in (ADA, BEN):
            archive.writestr(point, mscons(point, invent_day(point, DAYS[0]), CREATED))
    assert list_held(folder, packed.getvalue()) == [Reason.DOUBT]
    given = mscons(ADA, invent_day(ADA, DAYS[0], feeds_in=True), CREATED, feeds_in=True)
    assert list_held(folder, given) == []


def test_only_a_part_of_a_members_day_awaits_later_messages(tmp_path):
    office, path = copy_office(new_office, tmp_path, TABLE), tmp_path / "a.xml"
    values = invent_day(ADA, DAYS[0])
    half = dict(list(values.items())[:48])
    for point, own, expected in ((ADA, half, True), (ADA, values, False), ("AT99", half, False)):
        path.write_bytes(consumption_record(point, own, CREATED, shared=own))
        assert import_of(office, [path], {}, estimates=False).awaits_rest is expected


def test_messages_are_never_taken_for_gross_values(tmp_path):
    folder = new_office(tmp_path, f"Name;Zählpunkt;Richtung\nAda;{ADA};both\n").folder
    files = [
        (str(side), mscons(ADA, invent_day(ADA, DAYS[0], feeds_in=side), CREATED, feeds_in=side))
        for side in (False, True)
    ]
    report = deliver(folder, files)
    assert report.imported
    assert report.warnings == []


def test_an_allocation_above_the_consumption_waits_for_its_correction(tmp_path):
    folder, values = copy_office(new_office, tmp_path, TABLE).folder, invent_day(ADA, DAYS[0])

    def write(shared, created):
        return consumption_record(ADA, values, created, shared=values | shared)

    noon = list(values)[48]
    assert list_held(folder, write({noon: values[noon] + 2}, CREATED)) == [Reason.DOUBT]
    # Rounding explains one Wh.
    assert list_held(folder, write({noon: values[noon] + 1}, CREATED + STEP)) == []


def test_an_erasure_names_no_message_of_the_next_holder(tmp_path):
    rows = f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026\nBen;{ADA};Verbrauch;30.11.2026;\n"
    office = new_office(tmp_path, f"Name;Zählpunkt;Richtung;von;bis\n{rows}")
    list_held(office.folder, *(mscons(ADA, invent_day(ADA, day), CREATED) for day in DAYS))
    people = read_people(office.folder)
    erase_copies(Office.open(office.folder), people[0], people)
    [remaining] = list_remaining(office.folder)
    assert str(DAYS[0]) in remaining.path


def test_an_erasure_reaches_the_archive(tmp_path):
    office = copy_office(new_office, tmp_path, TABLE)
    cancellation = mscons(BEN, {}, CREATED).replace(b"BGM+7+1+9", b"BGM+7+1+1")
    before = DAYS[0] - timedelta(1)
    list_held(
        office.folder, cancellation, mscons(BEN, dict.fromkeys(list_starts(before), 0), CREATED)
    )
    assert len(list((office.folder / ARCHIVE).rglob("*.dat"))) == 2
    forget(Office.open(office.folder), "Ben", unlock(office.folder / KEY))
    assert list((office.folder / ARCHIVE).rglob("*.dat")) == []
    assert read_logged_files(office.folder) == read_logged_cancellations(office.folder) == []


@pytest.mark.parametrize("found", [new_office, found_contracts, found_trading])
def test_close_asks_about_an_unbalanced_allocation_and_about_held_files(tmp_path, found):
    folder, ours = found(tmp_path, TABLE).folder, {"allocation_unbalanced", "held_files"}
    shares = {ADA: 20, BEN: 0, SUN: 21}  # Rounding explains this difference.
    files = [write_allocation(point, day, wh) for point, wh in shares.items() for day in DAYS]
    test = files[0].replace(b"PROD", b"SIMU")
    december = mscons("DE99", invent_day(ADA, date(2026, 12, 1)), CREATED)
    assert sorted(list_held(folder, *files, test, december)) == [Reason.TEST, Reason.UNREADABLE]
    assert ours.isdisjoint(list_close_codes(folder))
    stranger = mscons("DE98", invent_day(ADA, DAYS[1]), CREATED)
    list_held(folder, write_allocation(SUN, DAYS[0], 30, CREATED + STEP), stranger)
    assert ours <= set(list_close_codes(folder))


def test_a_one_sided_correction_of_an_invoiced_day_is_reported(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    table = TABLE.replace(";von;", ";von;bis;").replace("29.11.2026;", "29.11.2026;30.11.2026;")
    folder, january = new_office(tmp_path, table).folder, date(2027, 1, 5)
    shares = {ADA: 20, BEN: 0, SUN: 20}
    list_held(folder, *(write_allocation(p, day, wh) for p, wh in shares.items() for day in DAYS))
    close(Office.open(folder), "2026-11", unlock(folder / KEY), TODAY)
    files = [(point, write_allocation(point, DAYS[0], 40, CREATED + STEP)) for point in (ADA, SUN)]
    paths = [folder / "inbox" / name for name, _ in files]
    lines = describe_held(folder, deliver(folder, files).held)
    [command] = [line for line in lines if "community import" in line]
    assert all(str(path) in command for path in paths)
    office = Office.open(folder)
    assert not import_of(office, paths, {}, estimates=False).imbalance
    plan = ImportReadings(paths[:1]).plan(office, TODAY)
    assert "allocation_unbalanced" in [item.code for item in plan.findings]
    office.write(plan.preview.tasks, unlock(folder / KEY))
    bills = preview(Office.open(folder), "2026-12", january)
    findings = check_drafts(Office.open(folder), "2026-12", bills, january)
    assert "allocation_unbalanced" in [item.code for item in findings]


def test_a_held_file_whose_days_are_unknown_concerns_every_period(tmp_path):
    (tmp_path / "inbox").mkdir()
    (tmp_path / "inbox/a.csv").touch()
    stored = {"name": "a.csv", "sha256": "0", "reason": "outlier", "details": []}  # as in 0.2.0
    (tmp_path / HELD).write_text(json.dumps([stored]))
    assert len(list(describe_held_days(tmp_path, DayRange(*DAYS)))) == 1


def test_the_setting_decides_which_community_is_ours(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    set_eda(folder, 25, "office")
    theirs, ours = (
        write_allocation(ADA, DAYS[0], 5, community=name) for name in ("X", COMMUNITY_ID)
    )
    assert list_held(folder, theirs) == [Reason.FOREIGN]
    assert list_held(folder, ours) == [Reason.FOREIGN]
    assert energy_of(Office.open(folder), "m1", DAYS[0])
    answer = b"<CMRevoke><MarketParticipantDirectory/></CMRevoke>"
    assert Reason.EDA in list_held(folder, answer)


def test_several_community_ids_are_imported_but_not_for_one_point_at_once(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    set_table(folder, "eda", community_id=["A", "B"])
    first, second = (
        write_allocation(ADA, day, 5, community=name) for day, name in zip(DAYS, "AB", strict=True)
    )
    assert list_held(folder, first, second) == []
    assert all(energy_of(Office.open(folder), "m1", day) for day in DAYS)
    both = write_allocation(ADA, DAYS[0], 9, CREATED + STEP, "B")
    assert list_held(folder, both) == [Reason.UNREADABLE]
    assert max(energy_of(Office.open(folder), "m1", DAYS[0]).points[0].allocated_wh) == 5


def test_our_message_replaces_a_newer_one_of_another_community(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    set_eda(folder, 25, "office")
    theirs, ours = tmp_path / "theirs.xml", tmp_path / "ours.xml"
    theirs.write_bytes(write_allocation(ADA, DAYS[0], 9, CREATED + STEP, "X"))
    ours.write_bytes(write_allocation(ADA, DAYS[0], 5, CREATED, COMMUNITY_ID))
    assert "other_community" in import_by_hand(folder, theirs)
    assert "unknown_age" in import_by_hand(folder, ours)
    assert max(energy_of(Office.open(folder), "m1", DAYS[0]).points[0].allocated_wh) == 5


def test_a_silent_plant_is_held_and_then_reported_until_it_feeds_in_again(tmp_path):
    folder = new_office(tmp_path, f"Name;Zählpunkt;Richtung\nSun;{SUN};Erzeugung\n").folder
    days = [DAYS[0] - timedelta(back) for back in range(14, -1, -1)]
    zeros = {start: 0 for day in days[:-1] for start in list_starts(day)}
    assert list_held(folder, mscons(SUN, zeros, CREATED, feeds_in=True)) == [Reason.OUTLIER]
    assert not Office.open(folder).entries.list_days("energy")
    [path] = (folder / "inbox").glob("*.dat")
    assert "silent_plant" in import_by_hand(folder, path.rename(tmp_path / "zeros.txt"))
    [standing] = check_plants(Office.open(folder), read_people(folder))
    assert standing.code == "silent_plant"
    sunny = invent_day(SUN, days[-1], feeds_in=True)
    assert list_held(folder, mscons(SUN, sunny, CREATED, feeds_in=True)) == []
    assert check_plants(Office.open(folder), read_people(folder)) == []


def test_a_table_with_the_wrong_direction_is_rejected_for_that_reason(tmp_path):
    table = write_clean_table(tmp_path / "swapped.csv", {ADA: True}, DAYS[:1])
    with pytest.raises(InputError) as caught:
        import_of(copy_office(new_office, tmp_path, TABLE), [table], {}, estimates=False)
    assert caught.value.problems[0].message_source.parameters["point"] == ADA
