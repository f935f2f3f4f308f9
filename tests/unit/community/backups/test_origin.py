"""A folder that was copied with other tools does not repeat its original's work."""

import shutil
from datetime import date

import pytest
from tests.support.copied_office import list_stop_codes
from tests.support.sepa_office import build_office

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.mail.news import SaveNews
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.settings.edits import ConfirmRestore

NEWS, CLOSE = SaveNews(date(2026, 7, 1), "Hello"), ClosePeriod("2026-06")


@pytest.fixture
def folder(tmp_path):
    folder = build_office(tmp_path).folder
    Community(folder).apply(NEWS)
    return folder


@pytest.mark.parametrize("actions", [[CLOSE], [CLOSE, CreateBankFiles()]])
def test_an_older_copy_issues_nothing_until_it_is_confirmed(folder, tmp_path, actions):
    *earlier, action = actions
    for item in earlier:
        Community(folder).apply(item)
    copy = Community(shutil.copytree(folder, tmp_path / "copy"))
    copy.apply(NEWS)
    Community(folder).apply(action)
    assert list_stop_codes(copy.apply, action) == {"restore_unconfirmed"}
    copy.apply(ConfirmRestore())
    copy.apply(action, accept=["restored"])


def test_a_renamed_folder_and_a_current_copy_continue(folder, tmp_path):
    renamed = folder.rename(tmp_path / "renamed")
    Community(renamed).apply(CLOSE)
    current, older = (shutil.copytree(renamed, tmp_path / name) for name in ("current", "older"))
    for place in (current, renamed):
        Community(place).apply(CreateBankFiles())
    assert list_stop_codes(Community(older).apply, CreateBankFiles()) == {"restore_unconfirmed"}
