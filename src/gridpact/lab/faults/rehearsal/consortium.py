"""The organisations of a rehearsal. Each runs `gridpact` commands and a node on its own host."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from time import monotonic

from gridpact.core.errors import GridpactError
from gridpact.lab.faults.network import LOG_BAD
from gridpact.lab.faults.rehearsal.namespaces import Switch
from gridpact.node.devnet import request_status
from gridpact.node.rpc import NodeStatus

RECEIPTS = "receipts.csv"
LAUNCHER = (sys.executable, "-m", "gridpact.lab.faults.rehearsal.receipts")
TIMEOUT_S = 240
"""Real time after which a command or a wait counts as hung."""
POLL_S = 0.5
STOP_S = 30
"""Real time in seconds that a node has to exit after SIGTERM."""


class RehearsalError(GridpactError):
    """A command failed, a node exited unexpectedly, or the network did not recover."""


class Consortium:
    """Runs the processes of all organisations, whose folders and logs are in one folder."""

    def __init__(self, folder: Path, switch: Switch, show: Callable[[str], None]) -> None:
        self.folder, self.switch, self._show = folder, switch, show
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        """The nodes that should be running, by validator name."""
        self._started_s = monotonic()
        (folder / "logs").mkdir()

    def log(self, text: str) -> None:
        """Show an action, and append it to `actions.txt` with the seconds since the start."""
        line = f"{monotonic() - self._started_s:6.1f} s  {text}"
        with (self.folder / "actions.txt").open("a", encoding="utf-8") as file:
            file.write(line + "\n")
        self._show(line)

    def _spawn(self, name: str, log: Path, *arguments: object) -> subprocess.Popen[bytes]:
        command = self.switch.wrap(name, [*LAUNCHER, RECEIPTS, *map(str, arguments)])
        with log.open("ab") as file:
            file.write(f"$ gridpact {' '.join(map(str, arguments))}\n".encode())
            file.flush()
            return subprocess.Popen(  # noqa: S603 - this program
                command,
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
                start_new_session=True,
            )

    async def run(self, name: str, *arguments: object) -> str:
        """Run a command on an organisation's host, and return its output.

        Raises:
            RehearsalError: it failed or hung.
        """
        log = self.folder / "logs" / f"{name}-{arguments[0]}.log"
        offset = log.stat().st_size if log.exists() else 0
        process, deadline_s = self._spawn(name, log, *arguments), monotonic() + TIMEOUT_S
        try:
            while process.poll() is None and monotonic() < deadline_s:  # noqa: ASYNC110
                await asyncio.sleep(0.05)
        finally:
            _kill_group(process)
        command, _, output = log.read_bytes()[offset:].decode(errors="replace").partition("\n")
        if process.returncode:
            text = f"`{command[2:]}` ended with code {process.returncode}: {output[-500:].strip()}"
            raise RehearsalError(text)
        return output

    def start(self, name: str) -> None:
        """Start an organisation's node."""
        self.nodes[name] = self._spawn(name, self._locate_log(name), "node", name)

    def kill(self, name: str) -> None:
        """Send SIGKILL to a node and its signer."""
        _kill_group(self.nodes.pop(name))

    async def stop(self, name: str) -> None:
        """Stop a node with SIGTERM."""
        process = self.nodes.pop(name)
        process.terminate()
        try:
            await asyncio.to_thread(process.wait, STOP_S)
        except subprocess.TimeoutExpired as error:
            raise RehearsalError(f"{name} did not end within {STOP_S} s of SIGTERM") from error
        finally:
            _kill_group(process)

    def close(self) -> None:
        """Kill all nodes."""
        for name in list(self.nodes):
            self.kill(name)

    async def read_statuses(self) -> dict[str, NodeStatus]:
        """Return the status of each node that responds, also across a partition."""
        names = list(self.nodes)
        statuses = await asyncio.gather(*(request_status(self.folder / name) for name in names))
        return {name: status for name, status in zip(names, statuses, strict=True) if status}

    async def wait_until(self, what: str, condition: Callable[[], Awaitable[object]]) -> None:
        """Wait for a condition.

        Raises:
            RehearsalError: the wait timed out, or a node exited unexpectedly.
        """
        deadline_s = monotonic() + TIMEOUT_S
        while not await condition():
            for name, process in self.nodes.items():
                if process.poll() is not None:
                    tail = self._locate_log(name).read_text("utf-8")[-500:].strip()
                    raise RehearsalError(f"{name} ended with code {process.returncode}: {tail}")
            if monotonic() > deadline_s:
                raise RehearsalError(f"timed out after {TIMEOUT_S} s of waiting until {what}")
            await asyncio.sleep(POLL_S)

    async def wait_until_caught_up(self) -> dict[str, NodeStatus]:
        """Wait until all nodes follow one leader and have every block that existed at the call."""
        statuses: dict[str, NodeStatus] = {}
        heights: list[int] = []

        async def check() -> bool:
            nonlocal statuses
            statuses = await self.read_statuses()
            if statuses.keys() != self.nodes.keys():
                return False
            heights.append(max(status.height for status in statuses.values()))
            leaders = {status.leader for status in statuses.values()}
            is_level = all(status.height >= heights[0] for status in statuses.values())
            return is_level and len(leaders) == 1 and leaders <= statuses.keys()

        await self.wait_until("all validators have caught up and follow one leader", check)
        return statuses

    def scan_logs(self) -> list[str]:
        """Return an excerpt of each log that has a traceback."""
        logs = ((path, path.read_bytes()) for path in sorted(self.folder.glob("logs/*")))
        return [
            f"{path.name}: {data[match.start() :][:1000].decode(errors='replace')}"
            for path, data in logs
            if (match := LOG_BAD.search(data))
        ]

    def _locate_log(self, name: str) -> Path:
        return self.folder / "logs" / f"{name}-node.log"


def _kill_group(process: subprocess.Popen[bytes]) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
