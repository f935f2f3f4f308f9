"""Temporary storage of uploads that await confirmation. They are deleted on shutdown."""

import re
import shutil
import weakref
from pathlib import Path
from secrets import token_urlsafe
from typing import IO, TYPE_CHECKING, Any, NamedTuple

from litestar.concurrency import sync_to_thread
from litestar.datastructures import UploadFile
from litestar.exceptions import ClientException, NotFoundException

from gridpact.core.errors import InputError, Problem
from gridpact.core.scratch import (
    choose_temporary_folder,
    make_scratch_folder,
    remove_abandoned_folders,
    remove_scratch_folder,
)
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from litestar import Request

FILE_BYTES_MAX = 50 * 2**20
REQUEST_BYTES_MAX = 10 * FILE_BYTES_MAX
FILES_MAX = 5000
"""Maximum number of parts of a form: enough for a month of daily files from 160 meters."""
SETS_MAX = 5
"""Maximum number of pending uploads; older ones are removed."""
NAME_BYTES_MAX = 200


class _FileSet(NamedTuple):
    paths: list[Path]
    delete: Callable[[], object]


class Uploads:
    """Sets of uploaded files, each in a scratch folder of its own and with a random key."""

    def __init__(self) -> None:
        self._sets: dict[str, _FileSet] = {}
        # The members' data in a killed server's uploads should not wait for the next upload.
        remove_abandoned_folders(choose_temporary_folder())

    async def receive(self, request: Request[Any, Any, Any]) -> str:
        """Store the files of the form field `files` and return their key.

        Raises:
            InputError: no file was sent, too many were, or one is too large.
        """
        try:
            fields = await request.form()
        except ClientException as error:
            # Litestar tells the limit of parts from a malformed body only by this text.
            if (error.status_code, error.detail) != (400, "Request Entity Too Large"):
                raise
            message = Message(
                "Upload at most {limit} files at once, and the rest afterwards.", limit=FILES_MAX
            )
            raise InputError([Problem("", message)]) from error
        sent = [upload for upload in fields.getall("files", []) if _is_file(upload)]
        if not sent:
            raise InputError([Problem("", Message("Choose a file first."))])
        return await sync_to_thread(self._keep, [(file.filename, file.file) for file in sent])

    def copy(self, path: Path) -> str:
        """Store a copy of a file on the server as if it had been uploaded, and return its key."""
        with path.open("rb") as file:
            return self._keep([(path.name, file)])

    def paths(self, key: str) -> list[Path]:
        """Return the paths of an upload.

        Raises:
            NotFoundException: the upload was removed, or the server has restarted.
        """
        files = self._sets.get(key)
        # Not every program that cleans the temporary folder respects locks.
        if files is None or not all(map(Path.exists, files.paths)):
            raise NotFoundException
        return files.paths

    def remove(self, key: str) -> None:
        """Delete an upload."""
        if files := self._sets.pop(key, None):
            files.delete()

    def _keep(self, sent: Sequence[tuple[str, IO[bytes]]]) -> str:
        key = token_urlsafe(12)
        folder = make_scratch_folder("upload-")
        delete = weakref.finalize(self, remove_scratch_folder, folder)
        try:
            self._sets[key] = _FileSet(_write_files(sent, folder), delete)
        except BaseException:
            delete()
            raise
        while len(self._sets) > SETS_MAX:
            self.remove(next(iter(self._sets)))
        return key


def _write_files(sent: Sequence[tuple[str, IO[bytes]]], folder: Path) -> list[Path]:
    paths: list[Path] = []
    for number, (sent_name, content) in enumerate(sent, start=1):
        name = file_name(sent_name)
        path = folder / name
        if path.exists():  # The name may identify the meter, so it stays.
            path = folder / f".{number}" / name
            path.parent.mkdir()
        with path.open("wb") as file:
            shutil.copyfileobj(content, file)
        if path.stat().st_size > FILE_BYTES_MAX:
            message = Message(
                "{name} is larger than {limit} MB. Split it into several files.",
                name=name,
                limit=FILE_BYTES_MAX // 2**20,
            )
            raise InputError([Problem("", message)])
        paths.append(path)
    return paths


def file_name(sent: str) -> str:
    r"""Return the base name of an uploaded file, without non-printable characters.

    >>> file_name("../2026-11.csv"), file_name(r"C:\Daten\Zähler 1.xlsx"), file_name("..")
    ('2026-11.csv', 'Zähler 1.xlsx', 'file')
    """
    name = re.split(r"[/\\]", sent)[-1]
    name = "".join(sign for sign in name if sign.isprintable())
    return name.encode()[-NAME_BYTES_MAX:].decode(errors="ignore").strip(". ") or "file"


def _is_file(sent: object) -> bool:
    return isinstance(sent, UploadFile) and bool(sent.filename)
