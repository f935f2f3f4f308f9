"""Pending uploads, and what the system or a crash does to their temporary folder."""

import shutil
import tempfile
from pathlib import Path

import pytest
from litestar.exceptions import NotFoundException

from gridpact.apps.web.data.uploads import SETS_MAX, Uploads
from gridpact.core.errors import InputError


@pytest.fixture
def temporary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    folder = tmp_path / "temporary"
    folder.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    return folder


@pytest.fixture
def table(tmp_path: Path) -> Path:
    path = tmp_path / "members.csv"
    path.write_text("Rosa")
    return path


def test_uploads_work_after_the_temporary_folder_was_emptied(temporary: Path, table: Path) -> None:
    uploads = Uploads()
    expired = uploads.copy(table)
    for folder in temporary.iterdir():
        shutil.rmtree(folder)
    with pytest.raises(NotFoundException):
        uploads.paths(expired)
    assert [path.read_text() for path in uploads.paths(uploads.copy(table))] == ["Rosa"]


def test_a_start_deletes_only_the_uploads_of_a_killed_server(temporary: Path, table: Path) -> None:
    running = Uploads()
    (pending,) = running.paths(running.copy(table))
    # Like the folder of a killed process, a copy has no lock.
    shutil.copytree(pending.parent, temporary / pending.parent.name.replace("upload", "killed"))
    Uploads()
    assert list(temporary.iterdir()) == [pending.parent]


def test_displaced_rejected_and_last_uploads_leave_nothing(
    temporary: Path, table: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    uploads = Uploads()
    for _ in range(SETS_MAX + 1):
        uploads.copy(table)
    monkeypatch.setattr("gridpact.apps.web.data.uploads.FILE_BYTES_MAX", 1)
    with pytest.raises(InputError):
        uploads.copy(table)
    assert len(list(temporary.iterdir())) == SETS_MAX
    del uploads
    assert list(temporary.iterdir()) == []
