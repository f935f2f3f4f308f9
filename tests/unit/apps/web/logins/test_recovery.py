"""The recovery code in the browser."""

from unittest.mock import patch

import pytest
from lxml import html
from tests.support import trading_invoices
from tests.unit.apps.web.office_client import clicking

from gridpact.apps.web.credentials.rate_limit import FREE
from gridpact.apps.web.duties import build_roster
from gridpact.community.actions.backups import office_key
from gridpact.community.office import KEY, Office
from gridpact.community.trading import agents
from gridpact.core.errors import StoreError
from gridpact.node.signer.keyfile import public_key, unlock

PATH, NEW = "/office/unlock/recover", "a new passphrase"


@pytest.fixture
def code(browser):
    browser.sign_in("tina")
    return office_key.new_code(browser.folder / KEY, None)


def recover(browser, code, passphrase=NEW, again=NEW):
    return browser.post(PATH, code=code, passphrase=passphrase, passphrase_again=again)


def test_an_interrupted_recovery_is_repeated_and_the_server_goes_on(browser, code):
    folder, jobs = browser.folder, browser.site.folder.community.jobs
    old = public_key(folder / KEY)
    with patch.object(office_key, "write_people", side_effect=StoreError("the disk is full")):
        assert recover(browser, code).status_code == 422
    new_code = html.fromstring(recover(browser, code.lower()).text).findtext(".//pre")
    key = unlock(folder / KEY, NEW.encode()).public
    assert old != key == Office.open(folder).public_key == jobs.require_key().public
    assert office_key.decrypt_with_recovery_code(folder, new_code).public == key
    with jobs.open_locked():
        assert new_code in browser.get(PATH).text
    browser.post(f"{PATH}/done")
    assert new_code not in browser.get(PATH).text
    assert recover(browser, code).status_code == 422


def test_bad_input_changes_nothing_and_wrong_codes_are_delayed(browser, code):
    before = (browser.folder / KEY).read_bytes()
    attempts = [(code, "short", "short"), (code, NEW, f"{NEW}!"), *[("wrong",)] * FREE, (code,)]
    assert {recover(browser, *attempt).status_code for attempt in attempts} == {422}
    assert (browser.folder / KEY).read_bytes() == before


def test_the_offices_agents_go_on_with_the_new_key(tmp_path):
    folder = trading_invoices.start(tmp_path)
    code = office_key.new_code(folder / KEY, None)
    with clicking(folder) as client:
        roster = build_roster(client.app.state.site.folder.community)
        assert roster(Office.open(folder).view)
        client.post(PATH, data={"code": code, "passphrase": NEW, "passphrase_again": NEW})
        target = "gridpact.community.actions.trading.roster.open_author"
        with patch(target, wraps=agents.open_author) as open_author:
            assert roster(Office.open(folder).view)
    assert open_author.call_args.args[1].public == unlock(folder / KEY, NEW.encode()).public
