"""One process that runs `gridpact` commands in turn, because most of a command's time is imports.

It reads a JSON line with a log file and arguments for each command, and prints the exit code.
"""

import asyncio
import json
import os
import runpy
import subprocess
import sys
import traceback
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from gridpact.lab.faults.rehearsal.consortium import TIMEOUT_S, Consortium, RehearsalError

_END_WITH_PARENT = ("setpriv", "--pdeathsig", "KILL")


class LocalConsortium(Consortium):
    """A consortium on this machine's loopback interface, whose commands share a process."""

    def __init__(self, folder: Path, engine: str, show: Callable[[str], None]) -> None:
        super().__init__(folder, lambda _, command: [*_END_WITH_PARENT, *command], engine, show)
        self._turn = asyncio.Lock()
        self._shell = subprocess.Popen(  # noqa: S603 - this program
            [*_END_WITH_PARENT, sys.executable, "-m", __name__],
            cwd=folder,
            env=self._environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )

    async def run(self, name: str, *arguments: object) -> str:
        """Run a command after those that are waiting, and return its output."""
        async with self._turn:
            return await super().run(name, *arguments)

    async def _execute(self, name: str, log: Path, arguments: Sequence[object]) -> int:
        requests, replies = self._shell.stdin, self._shell.stdout
        if requests and replies:
            with suppress(BrokenPipeError, TimeoutError):
                line = json.dumps([str(log), *map(str, arguments)]) + "\n"
                os.write(requests.fileno(), line.encode())
                if code := await asyncio.wait_for(asyncio.to_thread(replies.readline), TIMEOUT_S):
                    return int(code)
        raise RehearsalError(f"{name}'s command `{arguments[0]}` hung or crashed; see {log}")

    def close(self) -> None:
        """Kill all nodes and the process of the commands."""
        super().close()
        with self._shell:
            self._shell.kill()


def _run_commands() -> None:
    replies = os.dup(sys.stdout.fileno())
    for line in sys.stdin:
        log, *sys.argv[1:] = json.loads(line)
        with Path(log).open("ab") as file:
            for stream in (sys.stdout, sys.stderr):
                os.dup2(file.fileno(), stream.fileno())
        code: object = 0
        try:
            runpy.run_module("gridpact", run_name="__main__")
        except SystemExit as end:
            code = end.code or 0
        except Exception:  # noqa: BLE001 - the command would have ended with it
            traceback.print_exc()
            code = 1
        sys.stdout.flush()
        os.write(replies, f"{code}\n".encode())


if __name__ == "__main__":
    _run_commands()
