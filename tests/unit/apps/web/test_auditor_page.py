"""The auditor's page: values to compare, the replay, and the ledger download."""

from __future__ import annotations

import io
import re
import sqlite3
from zipfile import ZipFile

import pytest
from tests.support.community_folder import KEY, new_office, unlock
from tests.support.waiting import HANG_S
from tests.unit.apps.web.conftest import join, sign_in
from tests.unit.apps.web.office_client import clicking

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.network.replays import Replays
from gridpact.community.membership.erasure import forget
from gridpact.node.verification.audit import audit_ledger


@pytest.fixture
def auditor(visitor, site):
    join(site.accounts, "anna", Role.AUDITOR)
    assert sign_in(visitor, "anna").headers["location"] == "/record"
    return visitor


def test_the_codes_are_those_on_documents(auditor, folder):
    page = auditor.get("/record").text
    assert "Blocks: 4, with readings since 1\N{NO-BREAK SPACE}November 2026." in page
    (code,) = re.findall(r"<span>November 2026</span><code>([0-9a-f ]{39})</code>", page)
    report = audit_ledger(folder / "ledger", expected_root=code.replace(" ", ""))
    assert (report.ok, report.expected_height) == (True, 2)


def test_the_codes_stay_when_periods_change(auditor, folder):
    settings = folder / "community.toml"
    before = settings.read_text("utf-8")
    lengths = 'billing = {2026-01-01 = "month", 2027-01-01 = "quarter"}'
    settings.write_text(before.replace('billing = "month"', lengths), "utf-8")
    page = auditor.get("/record")
    settings.write_text(before, "utf-8")
    assert "<span>November 2026</span>" in page.text
    assert before.count('billing = "month"') == 1


def test_a_replay_says_what_it_found_also_after_a_new_start(auditor, site, folder):
    page = auditor.post("/record/replay")  # leads back to the page
    while "refresh" in page.headers:
        page = auditor.get("/record")
    assert "everything is right. Blocks: 4, transactions: 103." in page.text
    last = Replays(folder).last
    assert last is not None
    assert last.record in page.text


def test_a_replay_names_what_is_wrong(tmp_path):
    office = new_office(tmp_path)
    database = office.folder / "ledger" / "ledger.sqlite"
    with sqlite3.connect(database) as db:
        db.execute("UPDATE transactions SET verdict = 7 WHERE seq = 1")
    db.close()
    replays = Replays(office.folder)
    replays.begin(lambda: 5)
    replays.wait(HANG_S)
    assert replays.last is not None
    assert replays.last.ended_s == 5
    assert "transaction" in replays.last.violations[0]


def test_the_page_says_which_blocks_cannot_be_replayed(tmp_path):
    office = new_office(tmp_path)
    with clicking(office.folder) as client:
        assert "is checked from the first day on." in client.get("/record").text
        forget(office, "Sun GmbH", unlock(office.folder / KEY))
        page = client.post("/record/replay")
        while "refresh" in page.headers:
            page = client.get("/record")
    (blocks,) = re.findall("no differences. Blocks: ([0-9]+), ", page.text)
    begin = f"from block {int(blocks) + 1} on."
    assert f"is checked {begin} Data were removed from earlier" in page.text
    assert "only the public parts are checked" in page.text
    assert "from the first day" not in page.text
    assert f"recalculated only {begin}" in page.text


def test_the_downloaded_ledger_passes_an_audit_elsewhere(auditor, folder, tmp_path):
    answer = auditor.get("/record/ledger.zip")
    assert answer.headers["content-type"] == "application/zip"
    ZipFile(io.BytesIO(answer.content)).extractall(tmp_path)
    found, own = (audit_ledger(place / "ledger") for place in (tmp_path, folder))
    assert found.ok
    assert found.record_hash == own.record_hash


def test_members_see_no_record(ada):
    for path in ("/record", "/record/ledger.zip"):
        assert ada.get(path).status_code == 403
    assert ada.post("/record/replay").status_code == 403
