"""Entry point of the demo's background processes, which `processes.run_village` starts."""

from __future__ import annotations

import os
import shutil
import sys
import time
from importlib import import_module
from pathlib import Path
from threading import Thread

from gridpact.core.startup import tune_process

CLEAN_UP_DELAY_S = 0.5
"""Time that the other processes get to end, before their files are deleted."""


def _exit_with_parent(part: str, folder: Path) -> None:
    os.read(sys.stdin.fileno(), 1)  # returns when the parent dies
    if part == "market":  # A parent that was killed has left the temporary folder behind.
        time.sleep(CLEAN_UP_DELAY_S)
        shutil.rmtree(folder.parent, ignore_errors=True)
    os._exit(0)  # the folder is thrown away, so nothing has to be finished


def _run(part: str, folder: Path, *arguments: str) -> None:
    Thread(target=_exit_with_parent, args=(part, folder), daemon=True).start()
    tune_process()
    import_module(f"gridpact.apps.demo.{part}").run(folder, *arguments)


if __name__ == "__main__":
    _run(sys.argv[1], Path(sys.argv[2]), *sys.argv[3:])
