"""Decrypting the files of a copy into a folder."""

import os
from collections.abc import Callable, Iterable
from itertools import groupby
from pathlib import Path

from gridpact.core.errors import StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder


def write_files(
    pieces: Iterable[tuple[str, bytes]], folder: Path, is_allowed: Callable[[str], bool]
) -> None:
    """Write the pieces of `read_copy` durably into a new folder.

    Raises:
        DamagedCopyError: a part is missing or damaged.
        StoreError: the copy has a file that is not allowed, or the disk failed.
    """
    try:
        for name, own in groupby(pieces, lambda piece: piece[0]):
            # The office may have been hostile, or have run a later release.
            if not is_allowed(name):
                raise StoreError(f"the copy has the unknown file {name!r}; upgrade gridpact")
            path = folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch(OWNER_ONLY, exist_ok=False)
            with path.open("wb") as file:
                file.writelines(content for _, content in own)
                file.flush()
                os.fsync(file.fileno())
        for path in (folder, *filter(Path.is_dir, folder.rglob("*"))):
            sync_folder(path)
    except OSError as error:
        raise StoreError(f"{folder}: {error.strerror}; the copy was not decrypted") from error
