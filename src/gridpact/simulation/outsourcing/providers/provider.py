"""A provider as the grid company sees it: a process of its own, one task at a time."""

from __future__ import annotations

import asyncio
import contextlib
import sys
from collections.abc import Sequence

from gridpact.node.runtime.frames import FrameError, read_frame
from gridpact.simulation.outsourcing.providers.protocol import FRAME_BYTES_MAX, Task, framed

HONEST = (sys.executable, "-m", "gridpact.simulation.outsourcing.providers")
"""The command of a provider that does what it should."""


class Provider:
    """A provider's process; it is started at its first task, and again after it failed.

    Args:
        command: starts it; it reads tasks on its standard input.
        timeout_s: how long it may work on a task; by default what the terms of the job allow.
    """

    def __init__(
        self, name: str, command: Sequence[str] = HONEST, *, timeout_s: float | None = None
    ) -> None:
        self.name = name
        self._timeout_s = timeout_s
        self._command = tuple(command)
        self._process: asyncio.subprocess.Process | None = None

    async def ask(self, task: Task, timeout_s: float) -> bytes | None:
        """Return the answer to a task; None when none came in time or the process ended.

        A process that did not answer is killed, so that a late answer cannot be taken for that to
        the next task.
        """
        try:
            async with asyncio.timeout(timeout_s if self._timeout_s is None else self._timeout_s):
                return await self._exchange(framed(task))
        except (TimeoutError, ConnectionError, asyncio.IncompleteReadError, FrameError):
            await self.close()
            return None

    async def close(self) -> None:
        """End the process."""
        process, self._process = self._process, None
        if process is None:
            return
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                process.kill()
        # Reads what is left and closes the pipes as well.
        with contextlib.suppress(ConnectionError):
            await process.communicate()

    async def _exchange(self, data: bytes) -> bytes:
        if self._process is None:
            self._process = await asyncio.create_subprocess_exec(
                *self._command,
                stdin=asyncio.subprocess.PIPE,
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.DEVNULL,
                process_group=0,  # Ctrl-C is for the grid company, which ends its providers
            )
        stdin, stdout = self._process.stdin, self._process.stdout
        if stdin is None or stdout is None:
            raise ConnectionError
        stdin.write(data)
        await stdin.drain()
        return await read_frame(stdout, FRAME_BYTES_MAX)
