"""Locating the CometBFT executable and supervising it as a child process."""

import asyncio
import contextlib
import os
import shutil
import signal
import sys
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path

from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.log import get_logger
from gridpact.node.cometbft.release import VERSION, describe_vulnerability

PROGRAM = "cometbft"
SETTING = "GRIDPACT_COMETBFT"
"""Environment variable that names the program."""
STOP_WAITS_S = 10.0
PAUSE_S = 0.5
"""Initial restart backoff, which doubles until CometBFT has run stably."""
PAUSE_MAX_S = 60.0
STEADY_S = 10.0
"""Uptime after which the restart backoff is reset."""
LAST_WORDS_BYTES = 2**16
"""Length of the log tail that is searched for the cause of an exit."""
_GO_DEFAULTS = {"GOMAXPROCS": "1"}
"""With more threads, each timer wakes a second one to look for work, which costs when idle."""

_log = get_logger(__name__)


def find_program() -> Path:
    """Find CometBFT through the environment, beside this interpreter or on the search path.

    Raises:
        InputError: it is not found; the message says how to build it.
    """
    configured = os.environ.get(SETTING)
    beside = Path(sys.executable).parent / PROGRAM
    path = configured or (str(beside) if beside.is_file() else shutil.which(PROGRAM))
    if path is None or not Path(path).is_file():
        text = f"not found; `make cometbft` builds {VERSION}, or name one with {SETTING}"
        raise InputError([Problem(path or PROGRAM, text)])
    return Path(path)


class CometbftProcess:
    """Runs CometBFT and restarts it until stopped; it exits if the application stops responding."""

    def __init__(
        self,
        program: Path,
        home: Path,
        app_socket: Path,
        signer_socket: Path,
        *,
        prepare: Callable[[], Awaitable[Mapping[str, str]]],
        answers: Callable[[], Awaitable[None]],
    ) -> None:
        """Prepare the supervisor, which runs only after `start`.

        Args:
            home: CometBFT's home folder.
            app_socket: the socket on which the application listens.
            signer_socket: the socket on which CometBFT listens for its signer.
            prepare: awaited before each start; returns the settings that override `config.toml`,
                by keys such as `p2p.laddr`.
            answers: returns once the started CometBFT accepts transactions.
        """
        self._program, self._home = program, home
        self._app_socket, self._signer_socket = app_socket, signer_socket
        self._prepare, self._answers = prepare, answers
        self._process: asyncio.subprocess.Process | None = None
        self._task: asyncio.Task[None] | None = None
        self._restart = asyncio.Event()
        self._ends = 0
        """Number of exits since CometBFT last ran stably."""
        self.trouble = "CometBFT is starting"
        """Reason why CometBFT is unavailable; empty while it accepts transactions."""
        self.vulnerability = ""
        """Warning about the executable that was started last; empty if it has all known fixes."""

    def start(self) -> None:
        """Start CometBFT, with its output appended to `cometbft.log`."""
        self._task = asyncio.create_task(self._keep_running())

    @property
    def pid(self) -> int | None:
        """Process ID of CometBFT, if it was started."""
        return None if self._process is None else self._process.pid

    def restart(self) -> None:
        """Stop CometBFT if it is running, and start it again with new settings."""
        self._restart.set()

    async def stop(self) -> None:
        """Stop CometBFT without restarting it."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
        await self._terminate()

    async def _terminate(self) -> None:
        """Send SIGTERM to CometBFT, and kill it after `STOP_WAITS_S`."""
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
            self.trouble = await self._run()
            if self._restart.is_set():
                continue
            pause_s = pause_after(self._ends)
            self._ends += 1
            _log.warning("CometBFT is unavailable", reason=self.trouble, pause_s=pause_s)
            await asyncio.sleep(pause_s)

    async def _run(self) -> str:
        """Run CometBFT until it exits and return the reason."""
        log = self._home / "cometbft.log"
        try:
            # CometBFT can hang while it shuts down after its node was killed, and then keeps its
            # databases locked. No other node can be using it, because we hold the ledger's lock.
            await asyncio.to_thread(kill_leftovers, self._home)
            await self._check_release()
            overrides = await self._prepare()
            self._restart.clear()
            log_offset = log.stat().st_size if log.exists() else 0
            self._process = await self._spawn(log, overrides)
        except (OSError, GridpactError) as error:
            self._restart.clear()
            return f"CometBFT cannot be started: {error}"
        watch = asyncio.create_task(self._watch())
        interrupt = asyncio.create_task(self._terminate_on_restart())
        try:
            code = await self._process.wait()
        finally:
            watch.cancel()
            interrupt.cancel()
        if self._restart.is_set():
            return "CometBFT is restarting"
        reason = read_exit_reason(log, log_offset) or "it gave no reason"
        return f"CometBFT ended with code {code}: {reason}; see {log}"

    async def _check_release(self) -> None:
        # The operator may have replaced the executable since the last start.
        warning = await asyncio.to_thread(describe_vulnerability, self._program)
        if warning and warning != self.vulnerability:
            _log.warning("CometBFT is vulnerable", reason=warning)
        self.vulnerability = warning

    async def _terminate_on_restart(self) -> None:
        await self._restart.wait()
        await self._terminate()

    async def _spawn(self, log: Path, overrides: Mapping[str, str]) -> asyncio.subprocess.Process:
        settings = {f"CMT_{key.replace('.', '_').upper()}": overrides[key] for key in overrides}
        # CometBFT ignores its `temp_dir` setting, and would leave the parts of a snapshot, which
        # are personal data, in the system's folder if it were killed.
        temporary = self._home.absolute() / "tmp"
        shutil.rmtree(temporary, ignore_errors=True)
        temporary.mkdir(mode=0o700)
        # CometBFT cannot bind while the socket file of a killed instance exists.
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
                f"unix://{self._relative_path(self._app_socket)}",
                "--priv_validator_laddr",
                f"unix://{self._relative_path(self._signer_socket)}",
                cwd=self._home,
                env=_GO_DEFAULTS | os.environ | settings | {"TMPDIR": str(temporary)},
                stdin=asyncio.subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def _relative_path(self, socket: Path) -> str:
        return os.path.relpath(socket, self._home)

    async def _watch(self) -> None:
        """Mark CometBFT as available, and reset the backoff once it has run stably."""
        await self._answers()
        self.trouble = ""
        await asyncio.sleep(STEADY_S)
        self._ends = 0


def kill_leftovers(home: Path) -> None:
    """Kill every CometBFT that a node has started in this folder. This needs Linux's `/proc`."""
    processes = Path("/proc")
    for entry in processes.iterdir() if processes.is_dir() else ():
        with contextlib.suppress(OSError):  # The process has ended, or is another user's.
            is_here = entry.name.isdecimal() and (entry / "cwd").samefile(home)
            if is_here and b"\0start\0--home\0" in (entry / "cmdline").read_bytes():
                _log.warning("killing the CometBFT of an earlier start", pid=int(entry.name))
                os.kill(int(entry.name), signal.SIGKILL)


def pause_after(ends: int) -> float:
    """Return the restart backoff in seconds, given the number of earlier exits."""
    return min(PAUSE_S * 2.0 ** min(ends, 10), PAUSE_MAX_S)


def read_exit_reason(log: Path, start: int) -> str:
    """Return the cause of CometBFT's exit from its log: the first error, or the last line.

    Args:
        start: the size of the log when CometBFT was started.
    """
    try:
        size = log.stat().st_size
        with log.open("rb") as file:
            # A log that was truncated in the meantime is read from its beginning.
            file.seek(max(start if start <= size else 0, size - LAST_WORDS_BYTES))
            lines = [line.strip() for line in file.read().decode(errors="replace").splitlines()]
    except OSError:
        return ""  # a missing log must not prevent the restart
    fatal = [line for line in lines if line.startswith(("ERROR: ", "panic: "))]
    return next(iter(fatal or [line for line in reversed(lines) if line]), "")
