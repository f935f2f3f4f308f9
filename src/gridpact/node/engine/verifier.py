"""Signature verification in a separate process, in parallel with execution.

The worker is the script `signature_worker.py`, which imports nothing of ours and starts fast.
"""

import asyncio
import contextlib
import sys
from collections import deque
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple, cast

from gridpact.node.engine import signature_worker

INLINE_CHECKS = 300
"""Number of signatures checked in this process. Starting a worker takes longer than these."""
PIPE_BYTES = 2**20
"""Pipe capacity, which keeps the worker busy while this process executes a block."""

Check = tuple[bytes, bytes, bytes]
"""(public key, digest, signature)."""


class _Batch(NamedTuple):
    """A batch of checks that awaits the worker's response."""

    frame: bytes
    checks: int
    answer: asyncio.Future[bytes]
    """Future of one byte per check, which is 1 for a valid signature."""


class VerifierProcess(asyncio.SubprocessProtocol):
    """A worker that checks signatures, and the pipe to it."""

    def __init__(self, inline_checks: int = 0) -> None:
        """Prepare the worker, which starts with the first batch beyond `inline_checks` checks."""
        self._inline_checks = inline_checks
        """Number of checks that this process may still do itself."""
        self._batches: deque[_Batch] = deque()
        """Outstanding batches, in the order in which the worker answers them."""
        self._answers = bytearray()
        self._starting: asyncio.Task[None] | None = None
        self._worker: asyncio.SubprocessTransport | None = None
        self._ended = asyncio.Event()
        self._deaths = 0
        """Number of consecutive workers that exited without responding."""

    async def verify(self, checks: Sequence[Check]) -> list[bool]:
        """Check signatures; return the verdicts in order."""
        return [good == 1 for good in await self.ask(checks)] if checks else []

    def ask(self, checks: Sequence[Check]) -> asyncio.Future[bytes]:
        """Send a batch immediately; the result has a 1 for each valid signature.

        Results arrive in request order. If the worker dies, it is replaced and the batches are
        resent once; a second failure raises BrokenPipeError.
        """
        answer: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self._inline_checks -= len(checks)
        if self._inline_checks >= 0:  # No batch has gone to the worker yet, so the order holds.
            answer.set_result(bytes(signature_worker.verify_signature(*check) for check in checks))
            return answer
        parts = [part for check in checks for part in check]
        frame = signature_worker.HEADER.pack(len(checks)) + b"".join(parts)
        self._batches.append(_Batch(frame, len(checks), answer))
        if self._worker is not None:
            self._stdin().write(frame)
        elif self._starting is None:
            self._starting = asyncio.create_task(self._start())
        return answer

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Send the outstanding batches to a newly started worker."""
        self._worker = cast(asyncio.SubprocessTransport, transport)
        with contextlib.suppress(ImportError, AttributeError, OSError):  # only Linux has it
            import fcntl

            pipe = self._stdin().get_extra_info("pipe")
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        for batch in self._batches:
            self._stdin().write(batch.frame)

    def pipe_data_received(self, fd: int, data: bytes) -> None:
        """Resolve the batches whose results have arrived."""
        answers = self._answers
        answers += data
        while self._batches and len(answers) >= self._batches[0].checks:
            _, count, answer = self._batches.popleft()
            if not answer.done():  # the caller may have been cancelled
                answer.set_result(bytes(answers[:count]))
            del answers[:count]
            self._deaths = 0

    def connection_lost(self, exc: Exception | None) -> None:
        """Replace a worker that exited with batches outstanding."""
        if self._worker is not None:
            self._worker.close()
        self._worker, self._starting = None, None
        self._answers.clear()
        self._ended.set()
        if self._batches:
            self._deaths += 1
            if self._deaths > 1:
                self._fail(
                    BrokenPipeError(
                        "signatures cannot be checked: the worker process exits immediately"
                    )
                )
            else:
                self._starting = asyncio.create_task(self._start())

    async def close(self) -> None:
        """End the worker."""
        for batch in self._batches:
            batch.answer.cancel()
        self._batches.clear()
        if self._starting is not None:
            await self._starting
        if self._worker is not None:
            self._stdin().close()
            await self._ended.wait()

    async def _start(self) -> None:
        self._ended.clear()
        try:
            await asyncio.get_running_loop().subprocess_exec(
                lambda: self,
                sys.executable,
                "-I",
                str(Path(signature_worker.__file__)),
                stderr=None,
                process_group=0,  # Ctrl-C is for this process, which then closes the worker's input
            )
        except OSError as error:
            self._fail(error)

    def _stdin(self) -> asyncio.WriteTransport:
        worker = cast(asyncio.SubprocessTransport, self._worker)
        return cast(asyncio.WriteTransport, worker.get_pipe_transport(0))

    def _fail(self, error: OSError) -> None:
        while self._batches:
            answer = self._batches.popleft().answer
            if not answer.done():
                answer.set_exception(error)
