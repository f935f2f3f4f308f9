"""The organisations of a rehearsal. Each runs `gridpact` commands and a node on its own host."""

import asyncio
import json
import os
import secrets
import signal
import subprocess
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from time import monotonic
from typing import Any

from gridpact.core.errors import GridpactError
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.lab.faults.network import LOG_BAD
from gridpact.node.devnet import request_status
from gridpact.node.engine.identity import COMETBFT
from gridpact.node.rpc import NodeStatus

RECEIPTS = "receipts.csv"
PASSPHRASE = "passphrase"  # noqa: S105 - a file name
"""File with the passphrase of all keys."""
LAUNCHER = (sys.executable, "-m", "gridpact.lab.faults.rehearsal.receipts")
TIMEOUT_S = 240
"""Real time after which a command or a wait counts as hung."""
POLL_S = 0.5
WEB_PORT = 8420
STOP_S = 30
"""Real time in seconds that a node has to exit after SIGTERM."""
Wrap = Callable[[str, Sequence[str]], list[str]]
"""Returns the command line that runs a command on an organisation's host."""


class RehearsalError(GridpactError):
    """A command failed, a node exited unexpectedly, or the network did not recover."""


class Consortium:
    """Runs the processes of all organisations, whose folders and logs are in one folder."""

    def __init__(self, folder: Path, wrap: Wrap, engine: str, show: Callable[[str], None]) -> None:
        self.folder, self._wrap, self.engine, self._show = folder, wrap, engine, show
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        """The nodes that should be running, by validator name."""
        self.calm = asyncio.Lock()
        """Held during a fault, and by any step that no fault may overlap."""
        self._started_s = monotonic()
        passphrase = secrets.token_hex()
        write_atomically(folder / PASSPHRASE, passphrase.encode(), OWNER_ONLY)
        self._environment = os.environ | {"GRIDPACT_PASSPHRASE": passphrase}
        (folder / "logs").mkdir()

    def log(self, text: str) -> None:
        """Show an action, and append it to `actions.txt` with the seconds since the start."""
        line = f"{monotonic() - self._started_s:6.1f} s  {text}"
        with (self.folder / "actions.txt").open("a", encoding="utf-8") as file:
            file.write(line + "\n")
        self._show(line)

    def _spawn(self, name: str, log: Path, *arguments: object) -> subprocess.Popen[bytes]:
        command = self._wrap(name, [*LAUNCHER, RECEIPTS, *map(str, arguments)])
        with log.open("ab") as file:
            return subprocess.Popen(  # noqa: S603 - this program
                command,
                cwd=self.folder,
                env=self._environment,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
                start_new_session=True,
            )

    def _start_server(self, name: str, log: Path, *arguments: object) -> subprocess.Popen[bytes]:
        _note_command(log, arguments)
        return self._spawn(name, log, *arguments)

    async def run(self, name: str, *arguments: object) -> str:
        """Run a command on an organisation's host, and return its output.

        Raises:
            RehearsalError: it failed or hung.
        """
        log = self.folder / "logs" / f"{name}-{arguments[0]}.log"
        command = _note_command(log, arguments)
        offset = log.stat().st_size
        code = await self._execute(name, log, arguments)
        output = log.read_bytes()[offset:].decode(errors="replace")
        if code:
            raise RehearsalError(f"`{command}` ended with code {code}: {output[-500:].strip()}")
        return output

    async def _execute(self, name: str, log: Path, arguments: Sequence[object]) -> int:
        process, deadline_s = self._spawn(name, log, *arguments), monotonic() + TIMEOUT_S
        try:
            while process.poll() is None and monotonic() < deadline_s:  # noqa: ASYNC110
                await asyncio.sleep(0.05)
        finally:
            _kill_group(process)
        return process.returncode

    async def run_json(self, name: str, *arguments: object) -> Any:
        """Run a command with `--json`, and return its result without any warnings around it."""
        output = "\n" + await self.run(name, *arguments, "--json")
        return json.JSONDecoder().raw_decode(output, output.index("\n{") + 1)[0]

    async def pass_proposal(self, author: str, *change: object) -> None:
        """Make a proposal, and let just enough other validators approve it to enact it."""
        await self.wait_until_caught_up()
        [proposal] = (await self.run_json(author, "validator", "proposal", "new", author, *change))[
            "proposals"
        ]
        # There are four seats, also while one validator is lost.
        for name in sorted(self.nodes.keys() - {author})[:2]:
            await self.wait_until_caught_up()
            await self.run(name, "validator", "proposal", "approve", name, proposal["number"])
        await self.wait_until_caught_up()

    @asynccontextmanager
    async def serve(self, name: str, port: int = WEB_PORT) -> AsyncIterator[None]:
        """Run an organisation's web app."""
        log = self.folder / "logs" / f"{name}-serve.log"
        process = self._start_server(name, log, "serve", name, "--port", port)

        async def is_listening() -> bool:
            if process.poll() is not None:
                raise RehearsalError(f"the web app ended: {log.read_text('utf-8')[-500:].strip()}")
            # This table lists the sockets of the process's namespace; 0A means listening.
            table = Path(f"/proc/{process.pid}/net/tcp").read_text("ascii")  # noqa: ASYNC240
            return f":{port:04X} 00000000:0000 0A" in table

        try:
            await self.wait_until("the web app listens", is_listening)
            yield
        finally:
            _kill_group(process)

    def start(self, name: str) -> None:
        """Start an organisation's node."""
        self.nodes[name] = self._start_server(name, self._locate_log(name), "node", name)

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
        """Wait until all nodes have every block that existed at the call, and agree on a leader.

        CometBFT reports no leader.
        """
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
            is_led = len(leaders) == 1 and leaders <= statuses.keys()
            return is_level and (is_led or self.engine == COMETBFT)

        await self.wait_until("all validators have caught up and follow one leader", check)
        return statuses

    async def wait_for_blocks(self, count: int) -> None:
        """Wait until the network has committed some more blocks."""
        heights: list[int] = []

        async def check() -> bool:
            if statuses := await self.read_statuses():
                heights.append(max(status.height for status in statuses.values()))
            return bool(heights) and heights[-1] >= heights[0] + count

        await self.wait_until(f"{count} more blocks are committed", check)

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


def _note_command(log: Path, arguments: Sequence[object]) -> str:
    command = f"gridpact {' '.join(map(str, arguments))}"
    with log.open("a", encoding="utf-8") as file:
        file.write(f"$ {command}\n")
    return command


def _kill_group(process: subprocess.Popen[bytes]) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
