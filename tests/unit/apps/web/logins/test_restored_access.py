"""A restore revives no session, link or code, and tells the office what it cannot know."""

import json
from contextlib import closing
from datetime import UTC, datetime
from io import BytesIO
from zipfile import ZipFile

import pytest
from tests.support.community_folder import KEY, unlock
from tests.support.site_client import connect
from tests.unit.apps.web.conftest import PASSWORD, sign_in
from typer.testing import CliRunner

from gridpact.apps.cli import app as cli
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import passwords, read_tokens
from gridpact.apps.web.credentials.restored_accounts import open_accounts
from gridpact.apps.web.credentials.second_factors import (
    create_backup_codes,
    read_secret,
    use_backup_code,
)
from gridpact.community.actions.backups.archives import stream_archive
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.backups.schedule import Schedule, save_schedule
from gridpact.community.backups.restore import LOST_DECISIONS, MARK, finish_restore
from gridpact.community.office import Office

NOW = datetime(2026, 12, 3, tzinfo=UTC)
BACKUPS = "/office/settings/backups"


def run(*arguments):
    result = CliRunner().invoke(cli, ["community", *map(str, arguments)])
    assert result.exit_code == 0, result.output
    return result.stdout


def issue_credentials(accounts):
    """Return a function that tells which of five new credentials work in a folder."""
    ada = accounts.find_named("ada")
    session, token = accounts.begin_session(ada, 0), read_tokens.create_token(accounts, ada, 0)
    links = accounts.invite("ada", ada.role, "m1", 0), passwords.begin_reset(accounts, ada, 0)
    codes = create_backup_codes(accounts, ada)

    def try_all(folder):
        with closing(open_accounts(folder)) as opened:
            assert passwords.authenticate(opened, "ada", PASSWORD) == ada
            return {
                opened.session(session, 0) == ada,
                read_tokens.find_token_holder(opened, token) == ada,
                *(passwords.find_invited(opened, link, 0) == ada for link in links),
                use_backup_code(opened, ada, codes.pop()),
            }

    return try_all


@pytest.mark.parametrize("kind", ["folder", "archive", "earlier release", "unmarked"])
def test_a_restore_ends_the_credentials_of_the_backup_once(browser, tmp_path, kind):
    try_old = issue_credentials(browser.accounts)
    copy, _ = back_up(browser.folder, tmp_path / "usb", NOW)
    if kind == "archive":
        ZipFile(BytesIO(b"".join(stream_archive(copy)))).extractall(tmp_path)
        copy = tmp_path / copy.name
    elif kind == "earlier release":
        (copy / MARK).write_text(json.dumps([{"made": NOW.isoformat()}]))
    elif kind == "unmarked":
        (copy / MARK).unlink()
        run("confirm-restore", copy)
    assert (try_old(browser.folder), try_old(copy)) == ({True}, {False})

    with closing(open_accounts(copy)) as accounts:
        try_new = issue_credentials(accounts)
    second, _ = back_up(copy, tmp_path / "stick", NOW)
    if kind != "unmarked":
        run("confirm-restore", copy)
    assert (try_new(copy), try_new(second)) == ({True}, {False})


def test_the_office_gets_back_in_and_is_reminded_until_it_has_checked(browser, tmp_path):
    browser.sign_in("tina")
    assert "restored from a backup" not in browser.get("/office").text
    copy, _ = back_up(browser.folder, tmp_path / "usb", NOW)
    link = run("invite", copy, "olga", "--role", "office").partition("/invitation/")[2].split()[0]
    site = open_site(copy, unlock(copy / KEY))
    with closing(site.accounts), connect(site) as client:
        client.headers["accept-language"] = "en"
        client.cookies["session"] = browser.client.cookies["session"]
        assert client.get("/office").url.path == "/sign-in"
        client.cookies.clear()
        assert client.get(f"/invitation/{link}").status_code == 200
        sign_in(client, "tina")
        assert client.post(f"{BACKUPS}/restore-checked").status_code == 422

        findings = json.loads(run("confirm-restore", copy, "--json"))["findings"]
        assert [item["code"] for item in findings].count("repeat_decisions") == len(LOST_DECISIONS)
        finish_restore(Office.open(copy))  # as the next SEPA file does
        assert client.get("/office").text.count("restored from a backup") == 1
        assert 'id="restore"' in client.get(BACKUPS).text
        page = client.post(f"{BACKUPS}/restore-checked")
        assert (page.status_code, 'id="restore"' in page.text) == (200, False)
        assert "restored from a backup" not in client.get("/office").text


def test_a_downloaded_backup_has_no_second_factor_of_another_user(browser, tmp_path):
    for name in ("olga", "tina"):
        browser.sign_in(name)
        browser.enrol(name)
    save_schedule(browser.folder, Schedule(str(tmp_path / "usb")))
    copy, _ = back_up(browser.folder, tmp_path / "usb", NOW)
    archive = ZipFile(BytesIO(browser.get(f"{BACKUPS}/stored/{copy.name}").content))
    assert browser.secrets["olga"] not in archive.read(f"{copy.name}/accounts.sqlite")
    archive.extractall(tmp_path)
    with closing(open_accounts(tmp_path / copy.name)) as accounts:
        assert read_secret(accounts, accounts.find_named("tina")) == browser.secrets["tina"]
        assert read_secret(accounts, accounts.find_named("olga"))  # A password is not enough.
