"""A target that is a folder on another disk."""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from gridpact.community.backups.targets.types import FullError, TargetError
from gridpact.core.files import OWNER_ONLY, PARTIAL, beside, sync_folder, write_durably
from gridpact.core.text.translation import Message


class FolderStorage:
    """The files under a folder; see `Storage`."""

    def __init__(self, root: Path) -> None:
        self._root = root

    def list_names(self, folder: str) -> list[str] | None:
        """Return the names in a folder, or None if there is no such folder."""
        with self._explain_errors():
            path = self._root / folder
            return os.listdir(path) if path.is_dir() else None  # noqa: PTH208 - faster

    def make_folder(self, folder: str) -> None:
        """Create a folder in an existing one, unless it exists."""
        with self._explain_errors():
            (self._root / folder).mkdir(0o700, exist_ok=True)
        self.sync(f"{folder or '.'}/..")

    def read(self, path: str) -> bytes | None:
        """Return the content of a file, or None if there is no such file."""
        with self._explain_errors():
            file = self._root / path
            return file.read_bytes() if file.is_file() else None

    def write(self, path: str, data: bytes) -> None:
        """Create a file."""
        with self._explain_errors():
            # Half a head would look like a damaged newest generation.
            temporary = beside(self._root / path, PARTIAL)
            try:
                write_durably(temporary, data, OWNER_ONLY)
                temporary.replace(self._root / path)
            finally:
                temporary.unlink(missing_ok=True)

    def sync(self, folder: str) -> None:
        """Make the names of a folder's new files durable."""
        with self._explain_errors():
            try:
                sync_folder(self._root / folder)
            except OSError as error:
                if error.errno != errno.EINVAL:  # Network drives cannot sync a folder.
                    raise

    def delete(self, path: str) -> None:
        """Delete a file, if it exists."""
        with self._explain_errors():
            (self._root / path).unlink(missing_ok=True)

    def close(self) -> None:
        """Do nothing, since no file stays open."""

    @contextmanager
    def _explain_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            if error.errno in {errno.ENOSPC, errno.EDQUOT}:
                raise FullError(
                    Message("The copy destination is full. Free some space there.")
                ) from error
            if error.errno == errno.ENOENT:
                text = Message("The folder is missing. Attach its disk, or choose another one.")
            else:
                text = Message(
                    "The folder cannot be used ({reason}). Check its disk and its permissions.",
                    reason=str(error.strerror),
                )
            raise TargetError(text) from error
