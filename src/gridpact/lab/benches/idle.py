"""Benchmark of the processor time that a trading community's validators use without work.

It needs Linux, whose kernel accounts each process's processor time in nanoseconds.
"""

import subprocess
import sys
import time
from contextlib import ExitStack, closing, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple

from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.errors import GridpactError
from gridpact.core.files import walk_files
from gridpact.core.scratch import scratch_folder
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.lab.benches.community import write_members
from gridpact.lab.benches.day import Figures
from gridpact.node.devnet import LEDGER, LOG
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.storage.store import LedgerStore

ENGINES = ("pbft", "raft")
VALIDATORS = 4
MEMBERS = 20
SETTLE_S = 45
"""Time without a block before the measurement, in which the protocols suspend their timers."""
_GRIDPACT = (sys.executable, "-m", "gridpact")


class _Usage(NamedTuple):
    """CPU time, wake-ups and disk usage of a node, including its child processes."""

    processor_s: float
    wake_ups: int
    """Voluntary context switches of all threads."""
    folder_bytes: int


def bench_idle(minutes: int = 1) -> dict[str, Figures]:
    """Measure `gridpact node` on the four validators of an auction with one open day.

    Returns:
        For each engine: the processor seconds of the busiest validator and the mean of all, scaled
        to a day; the busiest one's wake-ups; and the blocks and bytes that were added meanwhile.
    """
    return {f"{name}, {VALIDATORS} validators": measure_idle(name, minutes) for name in ENGINES}


def measure_idle(engine: str, minutes: int) -> Figures:
    """Return the CPU time, wake-ups and ledger growth of idle validators of a consensus engine."""
    with scratch_folder() as temporary, ExitStack() as stack:
        office, members = temporary / "office", temporary / "members.csv"
        # The first day is open for orders, and its first gate is more than a day away.
        start = datetime.now(UTC) + timedelta(days=3)
        options = ["--market", "auction", "--start", f"{start:%Y-%m-%d}", "--term", "opening=72h"]
        options += ["--local-validators", str(VALIDATORS), "--engine", engine]
        _run("init", office, "--name", "Idle", "--unsealed", "--time-zone", "UTC", *options)
        homes = [office, *sorted(locate_local_validators(office).glob("validator-*"))]
        nodes = {home: _start_node(home, stack) for home in homes}
        while not all(is_listening(rpc_socket_path(home)) for home in homes):
            _check_running(nodes)
            time.sleep(0.2)
        write_members(members, MEMBERS)
        _run("members", office, members)
        height = -1
        while height != (height := _read_height(office)):
            time.sleep(SETTLE_S)
        before = [_read_usage(home, node.pid) for home, node in nodes.items()]
        time.sleep(60 * minutes)
        after = [_read_usage(home, node.pid) for home, node in nodes.items()]
        _check_running(nodes)
        blocks = _read_height(office) - height
    used = [
        _Usage(new[0] - old[0], new[1] - old[1], new[2] - old[2])
        for old, new in zip(before, after, strict=True)
    ]
    daily_s = [usage.processor_s * SECONDS_PER_DAY / (60 * minutes) for usage in used]
    return {
        "max_cpu_s_per_day": max(daily_s),
        "mean_cpu_s_per_day": sum(daily_s) / len(daily_s),
        "wake_ups_per_minute": max(used).wake_ups / minutes,
        "blocks": blocks,
        "folder_growth_bytes": sum(usage.folder_bytes for usage in used),
    }


def _run(*arguments: object) -> None:
    command = [*_GRIDPACT, "community", *map(str, arguments)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)  # noqa: S603


def _start_node(home: Path, stack: ExitStack) -> subprocess.Popen[bytes]:
    """Start a node in a new process session, whose id identifies the node's child processes."""
    with (home / LOG).open("ab") as log:
        command = [*_GRIDPACT, "node", str(home)]
        node = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)  # noqa: S603
    stack.callback(node.wait)
    stack.callback(node.terminate)
    return node


def _check_running(nodes: dict[Path, subprocess.Popen[bytes]]) -> None:
    for home, node in nodes.items():
        if node.poll() is not None:
            raise GridpactError(f"{home.name} stopped: {(home / LOG).read_text()[-500:]}")


def _read_height(home: Path) -> int:
    with closing(LedgerStore.open(home / LEDGER, writable=False)) as store:
        return store.height()


def _read_usage(home: Path, session: int) -> _Usage:
    processor_s, wake_ups = 0.0, 0
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # another program's process has exited
            if int((process / "stat").read_text().rpartition(")")[2].split()[3]) != session:
                continue
            # The id that clock_getcpuclockid(3) returns. Its clock includes threads that ended.
            processor_s += time.clock_gettime((~int(process.name) << 3) | 2)
            for status in process.glob("task/*/status"):
                counter = status.read_text().partition("\nvoluntary_ctxt_switches:")[2]
                wake_ups += int(counter.split()[0])
    size = 0
    for path in walk_files(home):
        with suppress(FileNotFoundError):  # A running node replaces files.
            size += path.stat().st_size
    return _Usage(processor_s, wake_ups, size)
