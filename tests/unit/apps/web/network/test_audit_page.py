"""The auditor's page: values to compare, the replay, and the ledger download."""

import io
import re
import sqlite3
from zipfile import ZipFile

import pytest
from tests.support.community_folder import KEY, new_office, unlock
from tests.support.waiting import HANG_S
from tests.unit.apps.web.conftest import join, sign_in
from tests.unit.apps.web.office_client import clicking, ended, words_of

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data.audits import AuditResult, AuditRunner
from gridpact.community.actions.members.erasure import forget
from gridpact.node.verification.audit import audit_ledger


@pytest.fixture
def auditor(visitor, site):
    join(site.accounts, "anna", Role.AUDITOR)
    assert sign_in(visitor, "anna").headers["location"] == "/record"
    return visitor


def test_the_codes_are_those_on_documents(auditor, folder):
    page = words_of(auditor.get("/record/details"))
    assert "The ledger has 4 blocks." in page
    (code,) = re.findall(r"November 2026 ([0-9a-f ]{39})", page)
    assert auditor.get("/network/search", params={"q": code}).url.path == "/network/blocks/2"
    report = audit_ledger(folder / "ledger", expected_root=code.replace(" ", ""))
    assert (report.ok, report.expected_height) == (True, 2)


def test_one_computer_has_records_without_validators(auditor):
    verified = ended(auditor, auditor.post("/record/replay"))
    for page in map(words_of, (verified, auditor.get("/network"))):
        assert re.search("Passed.*November 2026 [0-9a-f ]{39}", page)
        assert not re.search("(?i)validator|quorum", page)
    auditor.cookies.clear()
    page = words_of(auditor.get("/network"))
    assert "Passed" in page
    assert not re.search("November 2026 [0-9a-f ]{39}", page)
    assert not re.search("(?i)validator|quorum|block|ledger", words_of(auditor.get("/")))


def test_the_codes_stay_when_periods_change(auditor, folder):
    settings = folder / "community.toml"
    before = settings.read_text("utf-8")
    lengths = 'billing = {2026-01-01 = "month", 2027-01-01 = "quarter"}'
    settings.write_text(before.replace('billing = "month"', lengths), "utf-8")
    page = auditor.get("/record")
    settings.write_text(before, "utf-8")
    assert "<dt>November 2026</dt>" in page.text
    assert before.count('billing = "month"') == 1


def test_the_result_of_an_audit_is_shown_and_survives_a_restart(auditor, site, folder):
    page = ended(auditor, auditor.post("/record/replay", data={"details": "1"}))
    assert "checked 4 blocks with 103 transactions" in page.text
    assert "Last audit Passed" in words_of(auditor.get("/network/details"))
    last = AuditRunner(folder).last
    assert last is not None
    assert last.record in page.text


@pytest.mark.parametrize("path", ["/network", "/network/details", "/record/details"])
def test_the_first_audit_can_end_while_a_page_is_rendered(auditor, site, monkeypatch, path):
    site.folder.audits.cancel()
    results = iter([None])
    failed = AuditResult(5, 4, 103, "ab" * 32, ["Block 2 differs."])
    last = property(lambda _: next(results, failed))
    monkeypatch.setattr(AuditRunner, "start_if_due", lambda *_: None)
    monkeypatch.setattr(AuditRunner, "last", last, raising=False)
    assert auditor.get(path).status_code == 200


def test_a_changed_ledger_fails_the_audit(tmp_path):
    office = new_office(tmp_path)
    database = office.folder / "ledger" / "ledger.sqlite"
    with sqlite3.connect(database) as db:
        db.execute("UPDATE transactions SET verdict = 7 WHERE seq = 1")
    db.close()
    audits = AuditRunner(office.folder)
    audits.start(lambda: 5)
    audits.wait(HANG_S)
    assert audits.last is not None
    assert audits.last.ended_s == 5
    assert "transaction" in audits.last.violations[0]
    with clicking(office.folder) as client:
        assert "Last audit Failed" in words_of(client.get("/network/details"))
        assert 'role="alert"' in client.get("/network").text
        page = words_of(ended(client, client.get("/record/details")))
    assert audits.last.violations[0] in page
    assert "Debits equal credits" not in page


def test_the_page_says_which_blocks_cannot_be_replayed(tmp_path):
    office = new_office(tmp_path)
    with clicking(office.folder) as client:
        assert "A replay starts after" not in client.get("/record/details").text
        forget(office, "Sun GmbH", unlock(office.folder / KEY))
        page = words_of(ended(client, client.post("/record/replay", data={"details": "1"})))
    (blocks,) = re.findall("checked ([0-9]+) blocks", page)
    assert f"A replay starts after block {blocks}. Personal data were erased" in page
    assert f"It replayed only the blocks after {blocks}." in page


def test_the_downloaded_ledger_passes_an_audit_elsewhere(auditor, folder, tmp_path):
    answer = auditor.get("/record/ledger.zip")
    assert answer.headers["content-type"] == "application/zip"
    ZipFile(io.BytesIO(answer.content)).extractall(tmp_path)
    downloaded, own = (audit_ledger(place / "ledger") for place in (tmp_path, folder))
    assert downloaded.ok
    assert downloaded.record_hash == own.record_hash


def test_members_cannot_audit(ada):
    for path in ("/record", "/record/ledger.zip"):
        assert ada.get(path).status_code == 403
    assert ada.post("/record/replay").status_code == 403
