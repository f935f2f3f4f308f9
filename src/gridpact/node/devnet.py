"""A development network for trials, tests and studies: one process per validator on one machine."""

import asyncio
import contextlib
import os
import signal
import subprocess
import sys
import weakref
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from gridpact.consensus.engines import NETWORK_ENGINES, REPLICA_ENGINES
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import written_aside
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node import cometbft, replica
from gridpact.node.engine.identity import COMETBFT, stored_engine
from gridpact.node.health.conditions import Monitor
from gridpact.node.health.metrics import Address, OverdueWork
from gridpact.node.membership.settings import NODE
from gridpact.node.rpc import NodeStatus, RemoteEngine, rpc_socket_path
from gridpact.node.runtime.private_files import check_private_files
from gridpact.node.storage.store import LedgerStore

LOG = "validator.log"
LEDGER = "ledger"
PROGRAM = (sys.executable, "-m", "gridpact.node")
CHILD = "--child"
"""Flag that makes a validator exit when its standard input closes."""
STOP_WAITS_S = 15.0
"""Grace period after SIGTERM, before a validator is killed."""
LOG_LINES = 3
"""Log lines shown per validator when none is running."""
LOOK_S = 0.1
"""Polling interval for the validator processes."""


def report_uncaught(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Report an unhandled exception, unless it is a connection closed by a peer."""
    if not isinstance(context.get("exception"), ConnectionError):
        loop.default_exception_handler(context)


async def serve_home(
    home: Path, overdue: OverdueWork = list, metrics: Address | None = None
) -> None:
    """Run the validator of a home folder until SIGTERM or SIGINT; raise any fatal error."""
    asyncio.get_running_loop().set_exception_handler(report_uncaught)
    check_private_files(home)
    conditions = Monitor(home).list_conditions
    if (home / COMETBFT).is_dir():
        await cometbft.serve(home, overdue, metrics, conditions)
    else:
        await replica.serve(home, overdue, metrics, conditions)


def find_engine(store: LedgerStore) -> str:
    """Return the engine named in a ledger's last block or, if it has none, the node's settings."""
    home = store.folder.parent
    if store.height() or not (home / NODE).is_file():
        return stored_engine(store)
    return COMETBFT if (home / COMETBFT).is_dir() else replica.read_settings(home).engine


async def request_status(home: Path, wait_s: float = 2.0) -> NodeStatus | None:
    """Return the status of a folder's validator, or None if it does not respond in time."""
    try:
        async with asyncio.timeout(wait_s):
            engine = await RemoteEngine.connect([rpc_socket_path(home)])
            try:
                return await engine.status()
            finally:
                await engine.close()
    except TimeoutError, GridpactError:
        return None


class Devnet:
    """Validator processes, each in its own session so that its children can be killed with it."""

    def __init__(self, homes: Sequence[Path]) -> None:
        """Manage the validators of these home folders; `start` runs them."""
        self.homes = {home.name: home for home in homes}
        self.program: Sequence[str] = PROGRAM
        """Command that `start` runs, with the home folder appended."""
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        # Nothing is written to this pipe; it closes when this process ends for any reason.
        self._standard_input, write_end = os.pipe()
        weakref.finalize(self, os.close, write_end)
        weakref.finalize(self, os.close, self._standard_input)

    @classmethod
    def create(cls, folder: Path, genesis: Genesis, engine: str, *, trace: bool = False) -> Devnet:
        """Write a home folder for each validator of a genesis.

        Args:
            folder: an empty or absent folder.
            genesis: the chain's genesis.
            engine: one of `NETWORK_ENGINES`.
            trace: whether replicas record traces for `gridpact.lab.simulator.replay`.

        Raises:
            InputError: the engine is unknown, the folder is not empty, or CometBFT is not
                installed.
        """
        if engine not in NETWORK_ENGINES:
            known = ", ".join(NETWORK_ENGINES)
            raise InputError([Problem("engine", f"{engine!r} is not one of: {known}")])
        if folder.exists() and any(folder.iterdir()):
            raise InputError([Problem(str(folder), "is not empty; choose a new folder")])
        if engine == COMETBFT:
            cometbft.find_program()
        with written_aside(folder) as aside:  # a partial network would block a retry
            if engine in REPLICA_ENGINES:
                homes = replica.write_homes(aside, genesis, engine=engine, trace=trace)
            else:
                homes = cometbft.write_homes(aside, genesis)
        return cls([folder / home.name for home in homes])

    @property
    def engine(self) -> str:
        """The engine configured in the first validator's folder."""
        home = next(iter(self.homes.values()))
        return COMETBFT if (home / COMETBFT).is_dir() else replica.read_settings(home).engine

    @property
    def traces(self) -> bool:
        """Whether all validators record traces; not applicable to CometBFT."""
        return all(replica.read_settings(home).trace for home in self.homes.values())

    @property
    def sockets(self) -> list[Path]:
        """The RPC sockets of all validators, in order."""
        return [rpc_socket_path(home) for home in self.homes.values()]

    def ledger(self, name: str = "") -> Path:
        """Return the ledger folder of a validator, by default the first."""
        return self.homes[name or next(iter(self.homes))] / LEDGER

    def start(self, *names: str) -> None:
        """Start these validators, or all."""
        for name in names or self.homes:
            home = self.homes[name]
            with (home / LOG).open("ab") as log:
                self._processes[name] = subprocess.Popen(  # noqa: S603 (our own validator)
                    [*self.program, str(home), CHILD],
                    stdin=self._standard_input,
                    stdout=log,
                    stderr=log,
                    start_new_session=True,
                )

    @property
    def running(self) -> list[str]:
        """Names of the validators whose process is running."""
        return [name for name, code in self._poll().items() if code is None]

    @property
    def stopped(self) -> list[str]:
        """Names of the validators that exited on their own."""
        return [name for name, code in self._poll().items() if code is not None]

    def _poll(self) -> dict[str, int | None]:
        # A copy, because `kill` and `stop` block, and so remove processes in another thread.
        return {name: process.poll() for name, process in self._processes.copy().items()}

    async def until_one_stops(self) -> str:
        """Wait until a validator exits on its own, and return its name."""
        while True:
            if stopped := self.stopped:
                return stopped[0]
            await asyncio.sleep(LOOK_S)

    def log_end(self, name: str, lines: int = 1) -> list[str]:
        """Return the last lines of a validator's log, which end with the cause of an exit."""
        path = self.homes[name] / LOG
        text = path.read_text(errors="replace") if path.is_file() else ""
        return [line for line in text.splitlines() if line.strip()][-lines:]

    def why_stopped(self, name: str) -> str:
        """Return a one-line explanation of a validator's exit."""
        code = self._processes[name].poll() if name in self._processes else None
        if code is not None and code < 0:
            return f"{name} stopped: it was killed ({signal.Signals(-code).name})"
        reason = "".join(self.log_end(name)) or "it logged nothing"
        return f"{name} stopped: {reason}"

    def pid(self, name: str) -> int:
        """Return a validator's process ID, which is also its process group ID."""
        return self._processes[name].pid

    def signal(self, name: str, number: signal.Signals) -> None:
        """Send a signal to a validator's process group."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._processes[name].pid, number)

    def kill(self, *names: str) -> None:
        """Kill these validators, or all, with SIGKILL."""
        for name in names or tuple(self._processes):
            self.signal(name, signal.SIGKILL)
            self._processes.pop(name).wait()

    def stop(self, *names: str) -> dict[str, int]:
        """Stop these validators, or all, killing them after a timeout; return the exit codes."""
        chosen = names or tuple(self._processes)
        for name in chosen:
            with contextlib.suppress(ProcessLookupError):
                self._processes[name].terminate()
        codes = {}
        for name in chosen:
            try:
                codes[name] = self._processes[name].wait(STOP_WAITS_S)
            except subprocess.TimeoutExpired:
                self.signal(name, signal.SIGKILL)
                codes[name] = self._processes[name].wait()
            del self._processes[name]
        return codes

    def wait(self, name: str, wait_s: float) -> int | None:
        """Wait for a validator to exit; return its exit code, or None on timeout."""
        try:
            return self._processes[name].wait(wait_s)
        except subprocess.TimeoutExpired:
            return None

    async def connect(self, *names: str) -> RemoteEngine:
        """Connect to these validators, or to all.

        Raises:
            GridpactError: all have exited; the message quotes their last log lines.
        """
        sockets = [rpc_socket_path(self.homes[name]) for name in names or self.homes]
        connecting = asyncio.create_task(RemoteEngine.connect(sockets))
        try:
            while not (await asyncio.wait({connecting}, timeout=0.2))[0]:
                if not self.running:
                    raise GridpactError(f"no validator is up: {self._log_tails()}")
        except BaseException:
            connecting.cancel()
            await asyncio.gather(connecting, return_exceptions=True)
            raise
        return connecting.result()

    async def status(self, name: str, wait_s: float = 2.0) -> NodeStatus | None:
        """Ask a validator for its status; None when it does not answer."""
        return await request_status(self.homes[name], wait_s) if name in self.running else None

    async def until_equal(self, *names: str, height: int = 0, wait_s: float = 60.0) -> NodeStatus:
        """Wait until these validators, or all, are at the same height of at least `height`.

        Returns:
            The status of the first validator.

        Raises:
            GridpactError: the wait timed out, or their block hashes differ.
        """
        chosen = names or tuple(self.homes)
        statuses: list[NodeStatus | None] = []
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(wait_s):
                while True:
                    statuses = [await self.status(name) for name in chosen]
                    responses = [status for status in statuses if status is not None]
                    heights = {status.height for status in responses}
                    if (
                        len(responses) == len(chosen)
                        and len(heights) == 1
                        and min(heights) >= height
                    ):
                        if len({status.record for status in responses}) > 1:
                            raise GridpactError(f"block hashes differ at height {heights.pop()}")
                        return responses[0]
                    await asyncio.sleep(0.1)
        heights_text = ", ".join(
            f"{name} {'away' if status is None else status.height}"
            for name, status in zip(chosen, statuses, strict=False)
        )
        raise GridpactError(
            f"the validators did not reach the same height within {wait_s:.0f} s: {heights_text}"
        )

    def _log_tails(self) -> str:
        tails = (f"{name}: {' | '.join(self.log_end(name, LOG_LINES))}" for name in self.homes)
        return "; ".join(tails)
