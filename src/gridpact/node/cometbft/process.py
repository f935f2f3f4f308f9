"""The CometBFT program: where it is, and running it beside our application."""

from __future__ import annotations

import asyncio
import contextlib
import os
import shutil
import signal
import sys
from collections.abc import Awaitable, Callable
from pathlib import Path

import structlog

from gridpact.core.errors import InputError, Problem

PROGRAM = "cometbft"
VERSION = "v0.38.25"
"""What `make cometbft` builds and the tests run against."""
SETTING = "GRIDPACT_COMETBFT"
"""Environment variable that names the program."""
STOP_WAITS_S = 10.0
PAUSE_S = 0.5
"""Before CometBFT is started again; twice as long each time, until it has been steady."""
PAUSE_MAX_S = 60.0
STEADY_S = 10.0
"""How long CometBFT answers before its next end counts as the first."""
LAST_WORDS_BYTES = 2**16
"""How much of its log is read for the reason why it ended."""

_log = structlog.get_logger(__name__)


def find_program() -> Path:
    """Find CometBFT: as the environment names it, beside this Python, or on the search path.

    Raises:
        InputError: nowhere; says how to build it.
    """
    named = os.environ.get(SETTING)
    beside = Path(sys.executable).parent / PROGRAM
    found = named or (str(beside) if beside.is_file() else shutil.which(PROGRAM))
    if found is None or not Path(found).is_file():
        text = f"not found; `make cometbft` builds {VERSION}, or name one with {SETTING}"
        raise InputError([Problem(found or PROGRAM, text)])
    return Path(found)


class CometbftProcess:
    """Keeps CometBFT running until told to stop; it ends by itself when we do not answer it."""

    def __init__(
        self,
        program: Path,
        home: Path,
        app_socket: Path,
        signer_socket: Path,
        *,
        starts: Callable[[], None],
        answers: Callable[[], Awaitable[None]],
    ) -> None:
        """Prepare; nothing runs before `start`.

        Args:
            home: folder of CometBFT.
            app_socket: where our application listens.
            signer_socket: where CometBFT is to listen for its signer.
            starts: called before each start; CometBFT begins with an empty mempool.
            answers: returns once the CometBFT that was started takes transactions.
        """
        self._program, self._home = program, home
        self._app_socket, self._signer_socket = app_socket, signer_socket
        self._starts, self._answers = starts, answers
        self._process: asyncio.subprocess.Process | None = None
        self._task: asyncio.Task[None] | None = None
        self._ends = 0
        """How often it has ended since it was steady."""
        self.trouble = "CometBFT is starting"
        """Why it takes no transactions; empty while it does."""

    def start(self) -> None:
        """Begin; its output goes to `cometbft.log`."""
        self._task = asyncio.create_task(self._keep_running())

    @property
    def pid(self) -> int | None:
        """Of the running program."""
        return None if self._process is None else self._process.pid

    async def stop(self) -> None:
        """Ask CometBFT to end, and kill it when it does not."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
        process = self._process
        if process is None or process.returncode is not None:
            return
        with contextlib.suppress(ProcessLookupError):
            process.send_signal(signal.SIGTERM)
        try:
            await asyncio.wait_for(process.wait(), STOP_WAITS_S)
        except TimeoutError:
            process.kill()
            await process.wait()
        self._signer_socket.unlink(missing_ok=True)

    async def _keep_running(self) -> None:
        while True:
            self._starts()
            self.trouble = await self._run()
            pause_s = pause_after(self._ends)
            self._ends += 1
            _log.warning("CometBFT is away", reason=self.trouble, pause_s=pause_s)
            await asyncio.sleep(pause_s)

    async def _run(self) -> str:
        """Run the program until it ends; return why it did."""
        log = self._home / "cometbft.log"
        try:
            said_before = log.stat().st_size if log.exists() else 0
            self._process = await self._begin(log)
        except OSError as error:
            return f"CometBFT cannot be started: {error}"
        watch = asyncio.create_task(self._watch())
        try:
            code = await self._process.wait()
        finally:
            watch.cancel()
        reason = last_words(log, said_before) or "it gave no reason"
        return f"CometBFT ended with code {code}: {reason}; see {log}"

    async def _begin(self, log: Path) -> asyncio.subprocess.Process:
        # CometBFT does not listen where a killed one has left its socket
        self._signer_socket.unlink(missing_ok=True)
        with log.open("ab") as output:
            return await asyncio.create_subprocess_exec(
                str(self._program.absolute()),
                "start",
                "--home",
                str(self._home.absolute()),
                # Not left to config.toml: the folder may have been moved since it was made, and
                # older ones name a TCP port, which others might reach. Relative, since the address
                # of a Unix socket must be short.
                "--proxy_app",
                f"unix://{self._beside(self._app_socket)}",
                "--priv_validator_laddr",
                f"unix://{self._beside(self._signer_socket)}",
                cwd=self._home,
                stdin=asyncio.subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def _beside(self, socket: Path) -> str:
        return os.path.relpath(socket, self._home)

    async def _watch(self) -> None:
        """Note when CometBFT answers, and when it has done so for long enough."""
        await self._answers()
        self.trouble = ""
        await asyncio.sleep(STEADY_S)
        self._ends = 0


def pause_after(ends: int) -> float:
    """Return the seconds until the next start, after so many ends before this one."""
    return min(PAUSE_S * 2.0 ** min(ends, 10), PAUSE_MAX_S)


def last_words(log: Path, start: int) -> str:
    """Return why CometBFT ended, from its log: what it calls an error, or its last line.

    Args:
        start: size of the log when it was started.
    """
    try:
        size = log.stat().st_size
        with log.open("rb") as file:
            # A log that was cut meanwhile is read from its beginning
            file.seek(max(start if start <= size else 0, size - LAST_WORDS_BYTES))
            lines = [line.strip() for line in file.read().decode(errors="replace").splitlines()]
    except OSError:
        return ""  # it was taken away; CometBFT is started again all the same
    fatal = [line for line in lines if line.startswith(("ERROR: ", "panic: "))]
    return next(iter(fatal or [line for line in reversed(lines) if line]), "")
