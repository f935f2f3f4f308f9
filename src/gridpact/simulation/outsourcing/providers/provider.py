"""The grid operator's handle to a provider process, which handles one task at a time."""

import asyncio
import contextlib
import sys
from collections.abc import Sequence

from gridpact.node.runtime.frames import FrameError, read_frame
from gridpact.simulation.outsourcing.providers.protocol import FRAME_BYTES_MAX, Task, encode_frame

HONEST = (sys.executable, "-m", "gridpact.simulation.outsourcing.providers")
"""Command that starts an honest provider."""


class Provider:
    """A provider process, started for its first task and restarted after a failure.

    Args:
        command: starts the process, which reads tasks from its standard input.
        timeout_s: time limit per task; by default, the limit in the job's terms.
    """

    def __init__(
        self, name: str, command: Sequence[str] = HONEST, *, timeout_s: float | None = None
    ) -> None:
        self.name = name
        self._timeout_s = timeout_s
        self._command = tuple(command)
        self._process: asyncio.subprocess.Process | None = None

    async def ask(self, task: Task, timeout_s: float) -> bytes | None:
        """Return the answer to a task, or None if it times out or the process ends.

        A process that does not answer is killed, so that its late answer cannot be mistaken for the
        answer to the next task.
        """
        try:
            async with asyncio.timeout(timeout_s if self._timeout_s is None else self._timeout_s):
                return await self._exchange(encode_frame(task))
        except TimeoutError, ConnectionError, asyncio.IncompleteReadError, FrameError:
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
        # Drain the remaining output and close the pipes.
        with contextlib.suppress(ConnectionError):
            await process.communicate()

    async def _exchange(self, data: bytes) -> bytes:
        if self._process is None:
            self._process = await asyncio.create_subprocess_exec(
                *self._command,
                stdin=asyncio.subprocess.PIPE,
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.DEVNULL,
                process_group=0,  # Only the parent gets Ctrl-C, and it stops its providers.
            )
        stdin, stdout = self._process.stdin, self._process.stdout
        if stdin is None or stdout is None:
            raise ConnectionError
        stdin.write(data)
        await stdin.drain()
        return await read_frame(stdout, FRAME_BYTES_MAX)
