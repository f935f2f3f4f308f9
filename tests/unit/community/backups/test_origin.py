"""A folder that was copied with other tools does not repeat its original's work."""

import shutil
from datetime import date

import pytest
from tests.support.copied_office import list_stop_codes
from tests.support.questions import AnsweringCommunity, apply_after_stop
from tests.support.sepa_office import build_office

from gridpact import Community
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.mail.news import SaveNews
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.settings.edits import ConfirmRestore
from gridpact.community.backups.origin import ORIGIN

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
    copy = AnsweringCommunity(shutil.copytree(folder, tmp_path / "copy"))
    copy.apply(NEWS)
    Community(folder).apply(action)
    assert list_stop_codes(copy.apply, action) == {"restore_unconfirmed"}
    copy.apply(ConfirmRestore())
    copy.apply(action, accept=["restored"])


def list_questions(folder, action):
    return [question.code for question in Community(folder).plan(action).questions]


def replace_folder(saved, folder):
    shutil.rmtree(folder)
    return shutil.copytree(saved, folder)


def restore_elsewhere(saved, folder):
    shutil.rmtree(folder)
    return saved


def restore_changed_files(saved, folder):
    for path in [path for path in folder.rglob("*") if path.is_file()]:
        old = saved / path.relative_to(folder)
        if not old.exists():
            path.unlink()
        elif old.read_bytes() != path.read_bytes():
            shutil.copy2(old, path)
    return folder


@pytest.mark.parametrize("put_back", [replace_folder, restore_elsewhere, restore_changed_files])
def test_a_folder_that_was_put_back_asks_until_the_restore_is_confirmed(folder, tmp_path, put_back):
    first, second, *_ = Community(folder).apply(CLOSE).result.new
    saved = shutil.copytree(folder, tmp_path / "saved")
    lost = Community(folder).apply(CancelDocument(first)).result.path.stem
    folder = put_back(saved, folder)
    Community(folder).apply(NEWS)  # It issues nothing, so it neither asks nor ends the doubt.
    cancel = CancelDocument(second)
    for action in (cancel, CreateBankFiles()):
        assert "folder_put_back" in list_stop_codes(Community(folder).apply, action)
    Community(folder).apply(ConfirmRestore(lost))
    assert Community(folder).apply(cancel).result.path.stem > lost


def test_a_folder_with_the_latest_state_asks_once(folder, tmp_path):
    replace_folder(shutil.copytree(folder, tmp_path / "saved"), folder)
    apply_after_stop(folder, CLOSE, "folder_put_back")
    assert list_questions(folder, CreateBankFiles()) == []


def test_a_folder_without_the_stamp_asks_nothing(folder, tmp_path):
    (folder / ORIGIN).write_bytes(bytes(folder))
    replace_folder(shutil.copytree(folder, tmp_path / "saved"), folder)
    assert list_questions(folder, CLOSE) == []


def test_a_renamed_folder_and_a_current_copy_continue(folder, tmp_path):
    renamed = folder.rename(tmp_path / "renamed")
    Community(renamed).apply(CLOSE)
    current, older = (shutil.copytree(renamed, tmp_path / name) for name in ("current", "older"))
    for place in (current, renamed):
        Community(place).apply(CreateBankFiles())
    assert list_stop_codes(Community(older).apply, CreateBankFiles()) == {"restore_unconfirmed"}
