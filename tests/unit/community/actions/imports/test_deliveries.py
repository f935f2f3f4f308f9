"""Grid operators' messages reach the inbox in pieces and in any order."""

from __future__ import annotations

import gzip
import shutil
import zlib
from dataclasses import replace
from datetime import UTC, date, datetime

import pytest
from tests.support import trading_community
from tests.support.community_folder import KEY, TODAY, join, new_office, take, unlock
from tests.support.contract_market import new_market, sign_contract
from tests.support.node_runs import advance, at
from tests.support.operator_messages import (
    STEP,
    consumption_record,
    invent_day,
    list_deliveries,
    mscons,
    sdat_e66,
    write_clean_table,
)

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing import ClosePeriod
from gridpact.community.actions.imports.importer import import_of
from gridpact.community.actions.imports.inbox import process_inbox
from gridpact.community.actions.issuance.close import close
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.office import Office
from gridpact.community.readings.cancellations import describe_cancelled
from gridpact.community.readings.inbox import Reason
from gridpact.community.restore import confirm_restore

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


def plan_close(folder):
    return ClosePeriod("2026-11").plan(Office.open(folder), TODAY)


def found_contracts(parent, table):
    office = new_market(parent, table)
    sign_contract(office, "Ada", 50, 12, seller="Sun", first_day=DAYS[0])
    return office


def found_trading(parent, table):
    options = "--start", DAYS[0], "--term", "wait=1d"
    office = trading_community.found(parent, "auction", *options, table=table)
    advance(office.folder, at(32, 1))
    return office


@pytest.mark.parametrize("found", [new_office, found_contracts, found_trading])
def test_pieces_are_billed_and_corrected_like_a_table_even_after_a_restore(
    tmp_path, monkeypatch, found
):
    monkeypatch.setattr("gridpact.community.periods.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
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
    office, paths = new_office(tmp_path, TABLE), []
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
    folder, values = new_office(tmp_path, TABLE).folder, invent_day(ADA, DAYS[0])
    cancellation = gzip.compress(write(ADA, values, CREATED).replace(old, new))
    assert [held.name for held in deliver(folder, [("x.gz", cancellation)]).held] == ["x.gz"]
    (folder / "inbox/x.gz").unlink()
    deliver(folder, list_deliveries(POINTS, DAYS, writers=[write]))
    items = list(values.items())
    for piece in (items[:1], items[1:]):
        (finding,) = (item for item in plan_close(folder).findings if "cancelled" in item.code)
        assert (finding.code, finding.level) == ("cancelled_readings", "confirm")
        assert finding.values["point"] == ADA
        assert list_held(folder, write(ADA, dict(piece), CREATED + STEP)) == []
    assert "cancelled_readings" not in [item.code for item in plan_close(folder).findings]


def test_a_cancellation_without_a_time_counts_for_all_earlier_values(tmp_path):
    folder = new_office(tmp_path, TABLE).folder
    head = mscons(ADA, {}, CREATED).replace(b"BGM+7+1+9", b"BGM+7+1+1")
    deliver(folder, [("x.txt", head), *list_deliveries({ADA: False}, DAYS[:1])])
    office = Office.open(folder)
    assert [len(list(describe_cancelled(office, day, day))) for day in DAYS] == [1, 0]


def test_only_the_messages_that_are_not_ours_are_held(tmp_path):
    folder = new_office(tmp_path, TABLE).folder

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
        "test.xml": Reason.UNREADABLE,
        "other.xml": Reason.DOUBT,
        "stranger.xml": Reason.DOUBT,
    }
    for batch in (files.items(), ()):
        assert {held.name: held.reason for held in deliver(folder, batch).held} == expected
    office = Office.open(folder)
    assert settled_day(office, snowy) is not None
    assert [energy_of(office, member, DAYS[0]) for member in ("m1", "m2")] == [None, None]
