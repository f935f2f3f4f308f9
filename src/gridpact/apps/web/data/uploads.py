"""Temporary storage of uploads that await confirmation. They are deleted on shutdown."""

from __future__ import annotations

import re
import shutil
import weakref
from pathlib import Path
from secrets import token_urlsafe
from tempfile import mkdtemp
from typing import IO, TYPE_CHECKING, Any

from litestar.concurrency import sync_to_thread
from litestar.datastructures import UploadFile
from litestar.exceptions import NotFoundException

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from litestar import Request

FILE_BYTES_MAX = 50 * 2**20
REQUEST_BYTES_MAX = 10 * FILE_BYTES_MAX
SETS_MAX = 5
"""Maximum number of pending uploads; older ones are removed."""
NAME_LETTERS = 100


class Uploads:
    """Sets of uploaded files, each identified by a random key."""

    def __init__(self) -> None:
        self._folder = Path(mkdtemp(prefix="gridpact-"))  # only this user can read it
        self._sets: dict[str, list[Path]] = {}
        weakref.finalize(self, shutil.rmtree, self._folder, ignore_errors=True)

    async def receive(self, request: Request[Any, Any, Any]) -> str:
        """Store the files of the form field `files` and return their key.

        Raises:
            InputError: no file was sent, or one is too large.
        """
        sent = [upload for upload in (await request.form()).getall("files", []) if _is_file(upload)]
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
        if key not in self._sets:
            raise NotFoundException
        return self._sets[key]

    def remove(self, key: str) -> None:
        """Delete a set."""
        self._sets.pop(key, None)
        shutil.rmtree(self._folder / key, ignore_errors=True)

    def _keep(self, sent: Sequence[tuple[str, IO[bytes]]]) -> str:
        key = token_urlsafe(12)
        folder = self._folder / key
        folder.mkdir()
        paths: list[Path] = []
        for sent_name, content in sent:
            name = file_name(sent_name)
            path = folder / name
            while path in paths:
                name = f"2-{name}"
                path = folder / name
            with path.open("wb") as file:
                shutil.copyfileobj(content, file)
            if path.stat().st_size > FILE_BYTES_MAX:
                shutil.rmtree(folder)
                message = Message(
                    "{name} is larger than {limit} MB. Split it into several files.",
                    name=name,
                    limit=FILE_BYTES_MAX // 2**20,
                )
                raise InputError([Problem("", message)])
            paths.append(path)
        self._sets[key] = paths
        while len(self._sets) > SETS_MAX:
            self.remove(next(iter(self._sets)))
        return key


def file_name(sent: str) -> str:
    r"""Return the base name of an uploaded file, without non-printable characters.

    >>> file_name("../2026-11.csv"), file_name(r"C:\Daten\Zähler 1.xlsx"), file_name("..")
    ('2026-11.csv', 'Zähler 1.xlsx', 'file')
    """
    name = re.split(r"[/\\]", sent)[-1]
    name = "".join(sign for sign in name if sign.isprintable())[-NAME_LETTERS:].strip(". ")
    return name or "file"


def _is_file(sent: object) -> bool:
    return isinstance(sent, UploadFile) and bool(sent.filename)
