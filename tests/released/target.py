"""Recorder of a community's encrypted copy, with the folder `usb` as its target."""

import io
import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from tests.released.community import run_office

TARGET = "usb"


@contextmanager
def record_target(folder: Path) -> Iterator[Path]:
    """Yield an empty target, and move it into the recording afterwards."""
    # The community stores the absolute path, through which a test could change the recording.
    with TemporaryDirectory() as scratch:
        (target := Path(scratch, TARGET)).mkdir()
        yield target
        shutil.move(target, folder)


def attach_target(folder: Path) -> None:
    """Point a copy of a recording to its own target, and keep the recorded key and index."""
    path = folder / "sonnfeld/target-copy/target.json"
    choice = json.loads(path.read_bytes())
    choice["target"]["address"] = str(folder / TARGET)
    path.write_text(json.dumps(choice))


def restore_from_target(folder: Path, recovery_code: str) -> None:
    """Delete the community's folder, and restore the newest generation in its place."""
    shutil.rmtree(folder / "sonnfeld")
    with patch("sys.stdin", io.StringIO(recovery_code)):
        run_office(folder, "restore", TARGET, "--nothing-later")
