"""Grid operators' messages reach the inbox in pieces and in any order."""

from __future__ import annotations

import re
from datetime import UTC, date, datetime, timedelta

from facturx import get_xml_from_pdf
from tests.support.community_folder import KEY, TODAY, new_office, take, unlock
from tests.support.operator_messages import (
    consumption_record,
    invent_day,
    list_deliveries,
    write_clean_table,
)

from gridpact.community.actions.imports.inbox import process_inbox
from gridpact.community.actions.issuance.close import close
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.office import Office
from gridpact.community.readings.inbox import Reason

POINTS = {f"AT00300000000000000000000000000{n:02}": n == 3 for n in (1, 2, 3)}
DAYS = [date(2026, 10, 1) + timedelta(n) for n in range(31)]


def deliver(folder, files):
    (folder / "inbox").mkdir(exist_ok=True)
    for name, data in files:
        (folder / "inbox" / name).write_bytes(data)
    return process_inbox(Office.open(folder), lambda: unlock(folder / KEY), 4_000_000_000)


def found(folder):
    folder.mkdir(exist_ok=True)
    rows = [
        f"{name};{point};{'Erzeugung' if feeds_in else 'Verbrauch'}"
        for name, (point, feeds_in) in zip(("Ada", "Ben", "Sun"), POINTS.items(), strict=True)
    ]
    return new_office(folder, "\n".join(["Name;Zählpunkt;Richtung", *rows])).folder


def list_invoices(folder):
    """Close October, and return the quantities and amounts on each electronic invoice."""
    close(Office.open(folder), "2026-10", unlock(folder / KEY), TODAY)
    return [
        re.findall(
            r"(?:Amount|Quantity)[^>]*>([-0-9.]+)<",
            get_xml_from_pdf(path.read_bytes(), check_xsd=False)[1].decode(),
        )
        for path in sorted(folder.glob("documents/**/*.pdf"))
    ]


def test_a_disorderly_month_gives_the_bills_of_one_clean_file(tmp_path):
    clean, pieces = found(tmp_path / "clean"), found(tmp_path / "pieces")
    take(Office.open(clean), write_clean_table(tmp_path / "clean.csv", POINTS, DAYS))
    files = list_deliveries(POINTS, DAYS)
    for run in range(4):
        assert deliver(pieces, files[run::4]).held == []
    assert [path.name for path in (pieces / "inbox").iterdir()] == ["imported"]
    expected = list_invoices(clean)
    assert len(expected) == 3
    assert all(expected)
    assert list_invoices(pieces) == expected


def test_only_the_messages_that_are_not_ours_are_held(tmp_path):
    folder, created = found(tmp_path), datetime(2026, 11, 1, tzinfo=UTC)

    def write(point, day, community="OURS"):
        feeds_in = POINTS.get(point, False)
        values = invent_day(point, day, feeds_in=feeds_in)
        shared = dict.fromkeys(values, 0)
        return consumption_record(
            point, values, created, feeds_in=feeds_in, shared=shared, community=community
        )

    ada, ben, sun = POINTS
    snowy = DAYS[9]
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
