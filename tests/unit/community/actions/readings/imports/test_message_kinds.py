"""Every message of a grid operator is billed, recorded or set aside, and totals are checked."""

import io
import zipfile
from datetime import UTC, date, datetime, timedelta
from hashlib import sha256

import pytest
from tests.support.community_folder import KEY, TODAY, new_office, unlock
from tests.support.folder_templates import copy_office
from tests.support.monthly_run import open_session
from tests.support.operator_messages import (
    STEP,
    add_community,
    consumption_record,
    invent_day,
    list_starts,
    mscons,
    mscons_message,
    mscons_quantity,
    sdat_e31,
    sdat_e66,
)
from tests.support.questions import perform
from tests.unit.community.actions.readings.imports.test_deliveries import (
    ADA,
    BEN,
    CREATED,
    DAYS,
    POINTS,
    SUN,
    TABLE,
    deliver,
    import_by_hand,
    list_close_codes,
    list_held,
    plan_close,
)

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.actions.requests import Request
from gridpact.community.database.answers import LEAVE, Answer, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.database.operator_totals import read_operator_totals
from gridpact.community.ledger_days import energy_of
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.readings.cancellations import describe_cancelled
from gridpact.community.readings.copies import list_remaining
from gridpact.community.readings.deliveries import archive_cancellation
from gridpact.community.readings.inbox import INBOX, UNKNOWN
from gridpact.community.readings.message_log import log_cancellations
from gridpact.community.views.members.export import export_member
from gridpact.community.views.questions import list_questions
from gridpact.energy.metering.messages.types import Cancellation

MONTH = [date(2026, 11, day) for day in range(1, 31)]
WHOLE, SHARED, REST = "8716867000030", "2404050010123", "2404050010124"
VALUES = invent_day(ADA, DAYS[0])
START, END, DAY_WH = min(VALUES), max(VALUES) + STEP, sum(VALUES.values())
ANSWER = b"<CMRevoke><MarketParticipantDirectory/></CMRevoke>"
MASTER_DATA = b"<MasterData><MarketParticipantDirectory/></MasterData>"


@pytest.fixture
def folder(tmp_path):
    return copy_office(new_office, tmp_path, TABLE).folder


def ask(folder):
    """Return the open questions about messages."""
    codes = {"total_differs", "unknown_message"}
    return [item for item in list_questions(Office.open(folder)) if item.finding.code in codes]


def write_total(wh, created=CREATED, point=ADA, document="D1"):
    quantity = mscons_quantity("1.9.0", wh, START, END)
    return mscons_message(13019, point, created, quantity, document=document)


def write_german_month():
    """Return daily load profiles with a wrong day, then the totals and registers, then its fix."""
    profiles, checks = [], []
    start, end = list_starts(MONTH[0])[0], list_starts(MONTH[-1])[-1] + STEP
    for point, feeds_in in POINTS.items():
        days, side = [invent_day(point, day, feeds_in=feeds_in) for day in MONTH], 1 + feeds_in
        wh = sum(sum(values.values()) for values in days)
        if point == ADA:
            fix = mscons(point, days[4], CREATED)
            days[4] = {time: value + 40 for time, value in days[4].items()}
        profiles += [mscons(point, v, max(v) + 20 * STEP, feeds_in=feeds_in) for v in days]
        total = mscons_quantity(f"{side}.9.0", round(wh, -3), start, end)
        checks.append(mscons_message(13019, point, CREATED, total))
        for time, high_wh, low_wh in ((start, 7000, 5000), (end, 7000 + wh - 900, 5900)):
            high = mscons_quantity(f"{side}.8.1", high_wh, time)
            low = mscons_quantity(f"{side}.8.2", low_wh, time)
            checks.append(mscons_message(13017, point, CREATED, "RFF+MG:M1", high, low))
    return profiles, checks, [fix]


def write_swiss_day(day, created, error_wh=0):
    """Return three products of each point and a copy of the feed-in, and the six sums."""
    whole = {point: invent_day(point, day, feeds_in=side) for point, side in POINTS.items()}
    shared = {
        point: {t: 30 * (1 + side) * bool(wh) for t, wh in whole[SUN].items()}
        for point, side in POINTS.items()
    }

    def split(points, more_wh=0):
        values = {t: more_wh + sum(whole[point][t] for point in points) for t in whole[SUN]}
        part = {t: sum(shared[point][t] for point in points) for t in values}
        return {WHOLE: values, SHARED: part, REST: {t: values[t] - part[t] for t in values}}.items()

    profiles = [
        sdat_e66(point, values, created, feeds_in=side, product=product)
        for point, side in POINTS.items()
        for product, values in split([point], error_wh * (point == ADA))
    ]
    profiles.append(sdat_e66(BEN, whole[SUN], created, feeds_in=True))
    sums = [
        sdat_e31(values, created, flow, product)
        for flow, points in (("E17", [ADA, BEN]), ("E18", [SUN]))
        for product, values in split(points)
    ]
    return list(map(add_community, profiles)), sums


def write_swiss_month():
    profiles, checks = [], [b'<ESLBillingData><Meter factoryNo="1"/></ESLBillingData>']
    for day in MONTH:
        created = datetime.combine(day + timedelta(1), datetime.min.time(), UTC)
        own, sums = write_swiss_day(day, created, 40 * (day == MONTH[4]))
        profiles += own
        checks += sums
    return profiles, checks, write_swiss_day(MONTH[4], CREATED)[0][:3]


@pytest.mark.parametrize(("write", "member"), [(write_german_month, "m1"), (write_swiss_month, "")])
def test_a_month_with_totals_and_a_correction_closes_without_a_decision(
    tmp_path, monkeypatch, write, member
):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    folder = new_office(tmp_path, TABLE.replace("29.11.", "01.11.")).folder
    profiles, checks, correction = write()
    # Totals that arrive before some of their readings contradict nothing.
    assert list_held(folder, *checks, *profiles[5:]) == []
    assert [item.member for item in ask(folder)] == ([] if member else [""])
    assert list_held(folder, *profiles[:5]) == []
    (question,) = ask(folder)
    assert question.member == member
    assert question.finding.values["count"] == 2
    assert "total_differs" in list_close_codes(folder)
    assert list_held(folder, *correction) == []
    assert ask(folder) == []
    assert not any(path.is_file() for path in (folder / "inbox").iterdir())
    assert {finding.level for finding in plan_close(folder).findings} <= {"note"}
    assert close(Office.open(folder), "2026-11", unlock(folder / KEY), TODAY)


def test_each_of_the_six_swiss_sums_is_checked_unless_it_is_another_communitys(folder):
    profiles, sums = write_swiss_day(DAYS[0], CREATED)
    wrong = [data.replace(b"<Volume>0.", b"<Volume>9.", 1) for data in sums]
    list_held(folder, *profiles, *(data.replace(b">LEG<", b">OTHER<") for data in wrong))
    assert ask(folder) == []
    list_held(folder, *wrong)
    assert [item.finding.values["count"] for item in ask(folder)] == [6]
    assert Office.open(folder).settings.name not in str(ask(folder)[0].finding)


def leave(folder):
    (question,) = ask(folder)
    perform(LeaveAsItIs(question.id), open_session(folder, TODAY), Request("python", "test"))


def test_an_answer_covers_the_totals_that_remain_after_one_is_corrected(folder):
    second = invent_day(ADA, DAYS[1])

    def write_second_total(wh, created):
        quantity = mscons_quantity("1.9.0", wh, min(second), max(second) + STEP)
        return mscons_message(13019, ADA, created, quantity)

    totals = write_total(DAY_WH + 2000), write_second_total(900_000, CREATED)
    list_held(folder, mscons(ADA, VALUES | second, CREATED), *totals)
    assert ask(folder)[0].finding.values["count"] == 2
    leave(folder)
    list_held(folder, write_second_total(sum(second.values()), CREATED + STEP))
    assert ask(folder) == []


def test_an_answer_covers_the_unknown_messages_that_remain(folder):
    (unknown := folder / INBOX / UNKNOWN).mkdir(parents=True, exist_ok=True)
    for name in "ab":
        (unknown / name).write_bytes(MASTER_DATA)
    released = sha256(b"ab").hexdigest()[:32]
    with write_database(folder) as db:
        insert_answers(db, [Answer("unknown-messages", "", released, LEAVE, "0.5.0", TODAY)])
    assert ask(folder) == []
    (unknown / "c").write_bytes(MASTER_DATA)
    leave(folder)
    (unknown / "a").unlink()
    assert ask(folder) == []


def test_a_contradiction_lasts_until_it_is_answered_corrected_or_withdrawn(folder, tmp_path):
    list_held(folder, mscons(ADA, VALUES, CREATED), write_total(DAY_WH + 2000))
    (question,) = ask(folder)
    assert question.finding.values["stated"]["energy_wh"] == DAY_WH + 2000
    perform(LeaveAsItIs(question.id), open_session(folder, TODAY), Request("python", "test"))
    assert ask(folder) == []
    list_held(folder, write_total(DAY_WH + 3000, CREATED + STEP))
    assert len(ask(folder)) == 1
    (path := tmp_path / "total.txt").write_bytes(write_total(DAY_WH, CREATED + 3 * STEP))
    import_by_hand(folder, path)
    list_held(folder, write_total(DAY_WH + 3000, CREATED + 2 * STEP))
    assert ask(folder) == []
    list_held(folder, write_total(DAY_WH + 4000, CREATED + 4 * STEP, document="D2"))
    assert len(ask(folder)) == 1
    withdrawal = mscons_message(13006, ADA, CREATED + 5 * STEP, function=1)
    assert list_held(folder, withdrawal.replace(b"UNS+D", b"RFF+ACW:D2'UNS+D")) == []
    assert ask(folder) == []
    assert not list(describe_cancelled(Office.open(folder), *DAYS))


@pytest.mark.parametrize("is_early", [False, True])
def test_a_withdrawal_without_a_point_cancels_the_message_that_it_names(folder, is_early):
    def withdraw(document):
        data = mscons_message(13006, "", CREATED + STEP, function=1).replace(b"172+", b"172")
        data = data.replace(b"UNS+D", b"RFF+ACW:%s'UNS+D" % document)
        return [str(item) for item in deliver(folder, [("w.txt", data)]).warnings]

    if is_early:
        withdraw(b"D1")
    list_held(folder, mscons(ADA, VALUES, CREATED), write_total(DAY_WH + 2000))
    without_effect = withdraw(b"D9")
    assert len(ask(folder)) == (0 if is_early else 1)
    assert withdraw(b"D1") != without_effect
    assert ask(folder) == []


def test_each_reason_to_set_a_message_aside_is_reported_from_a_zip_with_readings(folder):
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        archive.writestr("master.xml", MASTER_DATA)
        for product in (WHOLE, REST, "8716867000047"):
            archive.writestr(product, sdat_e66(ADA, VALUES, CREATED, product=product))
    report = deliver(folder, [("all.zip", packed.getvalue())])
    assert list(report.imported) == ["all.zip"]
    assert [item.code for item in report.warnings] == ["message_not_billed"] * 3


def test_a_withdrawal_that_an_earlier_release_logged_cancels_no_readings(folder, tmp_path):
    list_held(folder, mscons(ADA, VALUES, CREATED - STEP))
    log_cancellations(
        folder, [Cancellation(ADA, None, CREATED.timestamp(), 0, CREATED.timestamp())]
    )
    assert list(describe_cancelled(Office.open(folder), *DAYS))
    (path := tmp_path / "old.txt").write_bytes(mscons_message(13006, ADA, CREATED, function=1))
    archive_cancellation(folder, path)
    assert not list(describe_cancelled(Office.open(folder), *DAYS))


def test_only_the_readings_of_the_same_meter_bound_a_period(folder):
    def write(meter, wh, time):
        quantity = mscons_quantity("1.8.0", wh, time)
        return mscons_message(13017, ADA, CREATED, f"RFF+MG:{meter}", quantity)

    list_held(folder, mscons(ADA, VALUES, CREATED), write("A", 5, START), write("B", 7, END))
    assert ask(folder) == []
    list_held(folder, write("A", 7, END))
    assert len(ask(folder)) == 1


def test_an_austrian_daily_value_is_a_total(folder):
    daily = consumption_record(ADA, {START: DAY_WH + 2000}, CREATED).replace(
        b"29T00:15", b"30T00:00"
    )
    assert list_held(folder, daily, consumption_record(ADA, VALUES, CREATED)) == []
    assert len(ask(folder)) == 1


@pytest.mark.parametrize("way", ["inbox", "zip", "folder"])
def test_no_kind_of_message_rejects_its_neighbours(folder, tmp_path, way):
    profile = mscons(ADA, VALUES, CREATED)
    other = mscons(ADA, dict.fromkeys(VALUES, 1), CREATED + STEP)
    unknown = other.replace(b"UNS+D", b"RFF+Z13:13999'UNS+D")
    message = unknown[unknown.index(b"UNH") : unknown.index(b"UNZ")]
    contents = [
        profile.replace(b"UNZ+1", message + b"UNZ+2"),
        other.replace(b"UNS+D", b"RFF+Z13:13003'UNS+D"),
        other.replace(b"++TL", b"++TL++++1"),
        sdat_e66(ADA, VALUES, CREATED + STEP, product="1"),
        mscons(BEN, invent_day(BEN, DAYS[0]), CREATED),
        mscons(BEN, {}, CREATED).replace(b"BGM+7+1+9", b"BGM+7+1+1"),
        write_total(DAY_WH + 2000),
        MASTER_DATA,
    ]
    files = [(f"{number}.dat", data) for number, data in enumerate(contents)]
    if way == "zip":
        with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
            for name, data in (("answer.xml", ANSWER), *files, ("letter.pdf", b"%PDF")):
                archive.writestr(name, data)
        files = [("all.zip", packed.getvalue())]
    if way == "folder":
        (tmp_path / "files").mkdir()
        for name, data in files:
            (tmp_path / "files" / name).write_bytes(data)
        codes = import_by_hand(folder, tmp_path / "files")
    else:
        codes = [finding.code for finding in deliver(folder, files).warnings]
    assert codes.count("unknown_message") == (4 if way == "zip" else 2)
    lasting = [item.finding.code for item in ask(folder)]
    assert lasting == ["total_differs", "unknown_message"][: 1 if way == "folder" else 2]
    office = Office.open(folder)
    assert energy_of(office, "m1", DAYS[0]).points[0].taken_wh == list(VALUES.values())
    assert [text.parameters["point"] for text in describe_cancelled(office, *DAYS)] == [BEN]


def test_a_direction_that_the_table_excludes_is_skipped_without_a_warning(folder):
    files = [(str(side), mscons(ADA, VALUES, CREATED, feeds_in=side)) for side in (False, True)]
    report = deliver(folder, files)
    assert (report.held, report.warnings) == ([], [])
    assert [plan.fed_in_wh for plan in report.imported.values()] == [0]


def test_shared_energy_in_an_excluded_direction_is_a_question(folder):
    def write(point, day, wh, *, feeds_in=False):
        values = dict.fromkeys(list_starts(day), 50)
        shared = dict.fromkeys(values, wh)
        return consumption_record(point, values, CREATED, feeds_in=feeds_in, shared=shared)

    for day in DAYS:
        plants = write(SUN, day, 20, feeds_in=True), write(BEN, day, 10, feeds_in=True)
        list_held(folder, write(ADA, day, 30), write(BEN, day, 0), *plants)
    assert "allocation_unbalanced" in list_close_codes(folder)


def test_totals_are_exported_and_erased_with_their_member(folder):
    totals = [write_total(1000, point=point) for point in (ADA, BEN, "STRANGER")]
    list_held(folder, *totals, write_swiss_day(DAYS[0], CREATED)[1][0])
    office = Office.open(folder)
    exported = export_member(office, read_people(folder)[1])["operator_totals"]
    assert [row["subject"] for row in exported] == [BEN]
    forget(office, "Ben", unlock(folder / KEY))
    assert {row.subject for row in read_operator_totals(folder)} == {ADA, "LEG"}
    assert not any(BEN.encode() in path.read_bytes() for path in folder.glob("inbox/*/*"))
    assert list_remaining(folder) == []
