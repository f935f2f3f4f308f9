"""Entry point of the demo's background processes, which `processes.run_village` starts."""

import os
import shutil
import sys
import time
from pathlib import Path
from threading import Thread

from gridpact.apps.demo.processes import HEAD_START_S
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
    # These wait their turn, because the agents' first orders keep the validators busy too.
    if part == "history":
        time.sleep(3 * HEAD_START_S)
    # Each process imports only its own code.
    if part == "market":
        from gridpact.apps.demo.market import run_market

        run_market(folder, *arguments)
    elif part == "validator":
        from gridpact.apps.demo.validator import run_validator

        run_validator(folder, Path(arguments[0]))
    elif part == "parent_chain":
        from gridpact.apps.demo.parent_chain import run_parent_chain

        run_parent_chain(folder, *map(int, arguments))
    else:
        from gridpact.apps.demo.history import complete_village

        complete_village(folder)


if __name__ == "__main__":
    _run(sys.argv[1], Path(sys.argv[2]), *sys.argv[3:])
