"""The demo's background processes, which `processes.run_village` starts."""

from __future__ import annotations

import asyncio
import os
import sys
from pathlib import Path
from threading import Thread


def _exit_with_parent() -> None:
    os.read(sys.stdin.fileno(), 1)  # returns when the parent closes the pipe, or dies
    os._exit(0)  # the folder is thrown away, so nothing has to be finished


def _run(part: str, folder: str, *numbers: str) -> None:
    Thread(target=_exit_with_parent, daemon=True).start()
    if part == "market":
        from gridpact.lab.demo_village.founding import found_village

        service = found_village(Path(folder), *map(int, numbers))
        print("founded", flush=True)  # noqa: T201 - read by the parent
        asyncio.run(service.run_forever())
    else:
        from gridpact.lab.demo_village.history import write_history

        os.nice(10)  # the market and the pages come first
        write_history(Path(folder))


if __name__ == "__main__":
    _run(*sys.argv[1:])
