"""A cash auditor compares the grid operator's files with the billed readings."""

import shutil
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from tempfile import mkdtemp

import pytest
from lxml import html
from msgspec import structs
from tests.support import trading_community
from tests.support.community_folder import (
    ADA,
    BEN,
    FIRST,
    KEY,
    SUN,
    TABLE,
    day_file,
    days_file,
    join,
    new_office,
    take,
    unlock,
)
from tests.support.node_runs import advance, at
from tests.support.operator_messages import consumption_record, list_starts
from tests.unit.apps.web.office_client import clicking, send_files

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data import uploads
from gridpact.apps.web.framework.cash_audit import COMPARISON
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.billing.day_endings import plan_endings
from gridpact.community.office import Office
from gridpact.community.readings.formats import remember_formats
from gridpact.community.views.readings.audit.files import audit_readings
from gridpact.energy.metering.profile import ColumnRule
from gridpact.energy.metering.profile import Role as Quantity
from gridpact.ledger.rules.transactions import Kind

DAYS = [FIRST + timedelta(days=n) for n in range(4)]


def edit(path, old, new):
    text = path.read_text("utf-8")
    assert old in text
    path.write_text(text.replace(old, new), "utf-8")
    return path


def audit(office, *files, stored=False):
    """Return the outcomes by metering point and day of the month."""
    result = audit_readings(Office.open(office.folder), files, {}, stored_formats=stored)
    return {(row.point, row.day.day): row.outcome for row in result.results}


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    parent = tmp_path_factory.mktemp("audited")
    office = new_office(parent)
    take(office, days_file(parent / "billed.csv", DAYS[:3]))
    return office.folder


@pytest.fixture
def billed(template, tmp_path):
    """A community that has settled three days."""
    return Office.open(shutil.copytree(template, tmp_path / "c"))


def invent_producer(office):
    """Add a plant that feeds in on the third day, and raise Sun's feed-in on it."""
    join(office, f"{TABLE}Hydro <b>;{BEN};Erzeugung;03.11.2026\n")
    take(office, day_file(office.folder.parent, DAYS[2], sun=2.5, ben=True))


def test_an_auditor_finds_an_invented_producer_on_a_locked_server(billed, tmp_path, monkeypatch):
    invent_producer(billed)
    genuine = days_file(tmp_path / "genuine.csv", DAYS)
    with clicking(billed.folder, can_write=False) as client:
        site = client.app.state.site
        token = site.accounts.invite("k", Role.CASH_AUDITOR, "", 0)
        account = passwords.find_invited(site.accounts, token, 0)
        client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
        assert f'action="{COMPARISON}"' in client.get(COMPARISON).text
        files = [path for path in billed.folder.iterdir() if path.is_file()]
        before = [path.read_bytes() for path in files], Office.open(billed.folder).entries.block
        monkeypatch.setattr(uploads, "make_scratch_folder", lambda _: Path(mkdtemp(dir=kept)))
        (kept := tmp_path / "uploads").mkdir()
        page = send_files(client, COMPARISON, genuine)
        assert not list(tmp_path.glob("uploads/*/*"))
        after = [path.read_bytes() for path in files], Office.open(billed.folder).entries.block
        assert after == before
        monkeypatch.undo()
        rows = html.fromstring(page.text).xpath("//li[@data-outcome]")
        assert [(row.get("data-outcome"), row.findtext("code")) for row in rows] == [
            ("not_in_files", BEN),
            ("different", SUN),
            ("equal", ADA),
            ("equal", SUN),
        ]
        assert {"20.000", "16.000"} <= set(" ".join(rows[1].itertext()).split())
        assert "Hydro <b>" in rows[0].text_content()
        (skipped,) = html.fromstring(page.text).xpath("//*[@data-finding='not_compared']")
        assert skipped.text_content().split()[-3:] == ["4", "November", "2026"]

        lines = [f"02.11.2026;{hour:02}:00;{hour % 5 + 10};{hour % 3 + 20}" for hour in range(24)]
        unclear = [("files", ("a.csv", "\n".join([f"Datum;Uhrzeit;{ADA};{SUN}", *lines])))]
        assert 'name="choice"' in client.post(COMPARISON, files=unclear).text
        chosen = client.post(COMPARISON, files=unclear, data={"choice": "0"})
        assert 'data-outcome="different"' in chosen.text
        assert client.post(COMPARISON, files=[("files", ("a.csv", b"\xff"))]).status_code == 422
        assert client.post(COMPARISON, files=unclear, data={"profile": "../x"}).status_code == 422
        monkeypatch.setattr(uploads, "FILE_BYTES_MAX", 100)
        assert send_files(client, COMPARISON, genuine).status_code == 422


def test_only_a_day_that_agrees_in_every_interval_is_equal(billed, tmp_path):
    file = days_file(tmp_path / "genuine.csv", DAYS)
    edit(file, "01.11.2026 03:00;1,000", "01.11.2026 03:00;1,500")
    edit(file, "01.11.2026 12:00;1,000", "01.11.2026 12:00;0,500")
    edit(file, "02.11.2026 05:00;1,000", "02.11.2026 05:00;")
    expected = {(point, day): "equal" for point in (ADA, SUN) for day in (1, 2, 3)}
    assert audit(billed, file) == expected | {(ADA, 1): "same_sums", (ADA, 2): "incomplete"}


def test_readings_that_were_stored_but_not_settled_do_not_hide_the_billed_ones(billed, tmp_path):
    genuine = day_file(tmp_path, FIRST, sun=1.0)
    tasks = import_of(billed, [genuine], {}, estimates=False).tasks
    billed.write([t for t in tasks if t.kind == Kind.DAY_ENERGY], unlock(billed.folder / KEY))
    assert audit(billed, genuine) == {(ADA, 1): "equal", (SUN, 1): "different"}


def test_a_stored_format_that_swaps_meters_applies_only_on_request(billed, tmp_path):
    genuine = day_file(tmp_path, FIRST)
    (detected,) = import_of(billed, [genuine], {}, estimates=False).formats
    rules = (
        ColumnRule(ADA, Quantity.EXPORT, "kwh", meter=SUN),
        ColumnRule(SUN, Quantity.IMPORT, "kwh", meter=ADA),
    )
    remember_formats(
        billed.folder, [replace(detected, profile=structs.replace(detected.profile, columns=rules))]
    )
    take(billed, genuine)
    assert set(audit(billed, genuine).values()) == {"different"}
    trusting = audit_readings(billed, [genuine], {}, stored_formats=True)
    assert trusting.uses_stored_format
    assert [(ADA in item.origin, item.point) for item in trusting.sources if item.feeds_in] == [
        (True, SUN)
    ]


def test_an_ended_day_is_compared_by_its_sums(billed, tmp_path):
    invent_producer(billed)
    billed.write(plan_endings(DAYS[:3]), unlock(billed.folder / KEY))
    file = days_file(tmp_path / "genuine.csv", DAYS)
    edit(file, "02.11.2026 03:00;1,000", "02.11.2026 03:00;1,001")
    assert audit(billed, file) == {
        ("", 1): "equal",
        ("", 2): "different",
        ("", 3): "different",
        (BEN, 3): "not_in_files",
    }


def test_messages_are_compared_with_their_allocation(billed, tmp_path):
    def write(name, shared_wh):
        paths, starts = [], list_starts(DAYS[3])
        for point in ADA, SUN:
            values, shared = dict.fromkeys(starts, 250), dict.fromkeys(starts, shared_wh)
            created = datetime(2026, 11, 6, tzinfo=UTC)
            data = consumption_record(point, values, created, feeds_in=point == SUN, shared=shared)
            paths.append(tmp_path / f"{name}-{point}.xml")
            paths[-1].write_bytes(data)
        return paths

    take(billed, *write("billed", 200))
    assert audit(billed, *write("same", 200)) == {(ADA, 4): "equal", (SUN, 4): "equal"}
    assert set(audit(billed, *write("other", 100)).values()) == {"same_sums"}


def test_a_market_is_compared_on_its_billed_days(tmp_path):
    office = trading_community.found(tmp_path, "auction", "--term", "wait=1d")
    advance(office.folder, at(3, 2), away_until_s=at(3, 1))
    genuine = [trading_community.day_file(tmp_path, day) for day in DAYS[:2]]
    trading_community.run("community", "import", office.folder, *genuine)
    assert audit(office, *genuine) == {(point, 1): "equal" for point in (ADA, SUN, BEN)}
    assert audit(office, trading_community.day_file(tmp_path, sun=1.0))[SUN, 1] == "different"
