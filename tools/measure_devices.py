"""Measure the server's processor time for each meter program and slot.

    python -m tools.measure_devices [--older SRC]

Each configuration gets its own copy of one auction, on this version's server. The time of a server
without devices is subtracted. With `--older`, the program in that source folder is measured too,
and founds the ledger, so that its agent knows the rules.

The clock runs at speed 60. That is the highest speed at which earlier programs, which pause for at
least one real second, make as many requests in each slot as in real time.
"""

import argparse
import os
import shutil
import socket
import subprocess
import sys
import time
from collections import Counter
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import httpx
from tests.support.request_counter import RequestCounter, serve_in_thread
from tests.support.running_community import count_energy
from tests.support.trading_community import admit, run

from gridpact.node.runtime.ports import free_ports

SPEED, LENGTH_S = 60, 900
HOMES = 10
SLOTS = 8
"""Two hours, in which every request of a device recurs, except those of a day's opening."""
SOURCE = Path(__file__).parents[1] / "src"
SETTINGS = """
device = "device.toml"
[source]
kind = "file"
path = "{registers}"
every_s = 0.25
[mqtt]
host = "127.0.0.1"
port = {broker}
"""
CONFIGURATIONS = {
    "reader": "publish = false\n",
    "reader with MQTT": "publish = true\n",
    "trader": 'publish = false\n[orders]\nkey = "member.key"\n',
}
RUN_METERS = """
import asyncio, sys
from pathlib import Path
from gridpact.apps.meter.service import run_meter
from gridpact.apps.meter.settings import read_meter

async def main():
    meters = [read_meter(Path(path), signing=True) for path in sys.argv[1:]]
    await asyncio.gather(*(run_meter(meter, print) for meter in meters))

asyncio.run(main())
"""


class Case(NamedTuple):
    """A running server, with the relay through which its devices reach it."""

    folder: Path
    server: subprocess.Popen[bytes]
    port: int
    counter: RequestCounter


def start(stack: ExitStack, source: Path, log: Path, *arguments: object) -> subprocess.Popen[bytes]:
    """Run Python with the gridpact of a source folder, until the stack closes."""
    with log.open("wb") as output:
        process = subprocess.Popen(
            [sys.executable, "-u", *map(str, arguments)],
            env=os.environ | {"PYTHONPATH": str(source)},
            stdout=output,
            stderr=output,
        )
    stack.callback(process.wait)
    stack.callback(process.terminate)
    return process


def create_auction(template: Path, source: Path) -> None:
    """Create an auction whose members each have a device and their own key."""
    office = template / "office"
    options = ["--name", "Sonnfeld", "--market", "auction", "--readings", "devices", "--unsealed"]
    options += ["--start", "2026-06-01", "--term", "opening=45min", "--rehearsal", str(SPEED)]
    command = [sys.executable, "-m", "gridpact", "community", "init", str(office), *options]
    environment = os.environ | {"PYTHONPATH": str(source)}
    subprocess.run(command, env=environment, check=True, stdout=subprocess.DEVNULL)
    rows = [
        f"Home {number},AT003{number:028},{'generation,5' if number % 2 else 'consumption,'}\n"
        for number in range(1, HOMES + 1)
    ]
    admit(office, "".join(["Name,metering point,direction,plant kW\n", *rows]))
    for number in range(1, HOMES + 1):
        home = template / f"m{number}"
        home.mkdir()
        (home / "registers.log").touch()
        device, key = home / "device.toml", home / "member.key"
        run("community", "meter", office, home.name, "--server", "http://127.0.0.1:1", "-o", device)
        run("meter", "key", key)
        run("community", "key", office, "--member", home.name, "--public-key", key)


def start_server(stack: ExitStack, template: Path, folder: Path, settings: str) -> Case:
    """Start a server on a copy of the template, and write the settings of its homes."""
    shutil.copytree(template, folder)
    (port,) = free_ports("127.0.0.1", 1)
    serve = "-m", "gridpact", "serve", folder / "office", "--port", port
    server = start(stack, SOURCE, folder / "serve.log", *serve)
    counter = RequestCounter(port)
    relay = stack.enter_context(serve_in_thread(counter))
    # The requests do not depend on the broker, so a port that accepts no connection will do.
    broker = stack.enter_context(socket.socket())
    broker.bind(("127.0.0.1", 0))
    for home in folder.glob("m[0-9]*"):
        device = home / "device.toml"
        device.write_text(device.read_text().replace("127.0.0.1:1", f"127.0.0.1:{relay}"))
        registers = template / home.name / "registers.log"
        common = SETTINGS.format(registers=registers, broker=broker.getsockname()[1])
        (home / "meter.toml").write_text(common + settings)
    return Case(folder, server, port, counter)


def start_programs(stack: ExitStack, case: Case, source: Path) -> None:
    """Start the homes' programs in one process, once their server responds."""
    while read_elapsed_s(case.port) is None:
        if case.server.poll() is not None:
            sys.exit((case.folder / "serve.log").read_text())
        time.sleep(0.5)
    paths = case.folder.glob("m[0-9]*/meter.toml")
    start(stack, source, case.folder / "programs.log", "-c", RUN_METERS, *paths)


def wait_for_lines(case: Case, prefix: str, count: int) -> None:
    """Wait until the programs have logged a number of lines; stop if that takes five minutes."""
    log, deadline_s = case.folder / "programs.log", time.monotonic() + 300
    while sum(line.startswith(prefix) for line in log.read_text().splitlines()) < count:
        if time.monotonic() > deadline_s:
            sys.exit(f"{case.folder.name} did not start:\n{log.read_text()}")
        time.sleep(0.5)


def read_elapsed_s(port: int) -> int | None:
    """Return the market time since trading began; None while the server starts."""
    with suppress(httpx.HTTPError):
        market = httpx.get(f"http://127.0.0.1:{port}/api/market").raise_for_status().json()
        return int(market["now_s"] - market["start_s"])
    return None


def read_processor_s(pid: int) -> float:
    """Return the processor time of a process and all its children."""
    folder = Path(f"/proc/{pid}")
    ticks = (folder / "stat").read_text().rpartition(")")[2].split()[11:15]
    children = " ".join(path.read_text() for path in folder.glob("task/*/children")).split()
    own_s = sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")
    return own_s + sum(read_processor_s(int(child)) for child in children)


def measure(cases: dict[str, Case]) -> dict[str, tuple[float, Counter[str]]]:
    """Return the processor time and the requests of each case, over the same time span."""
    before = {
        name: (read_processor_s(case.server.pid), case.counter.count_requests())
        for name, case in cases.items()
    }
    time.sleep(SLOTS * LENGTH_S / SPEED)
    return {
        name: (
            read_processor_s(case.server.pid) - before[name][0],
            case.counter.count_requests() - before[name][1],
        )
        for name, case in cases.items()
    }


def main() -> None:
    """Print the time and the requests of each configuration."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--older", type=Path, help="the folder src of an earlier version")
    older = parser.parse_args().older
    sources = {"older": older, "this": SOURCE} if older else {"this": SOURCE}
    with TemporaryDirectory() as temporary, ExitStack() as stack:
        root = Path(temporary)
        template = root / "template"
        create_auction(template, older or SOURCE)
        powers_kw = {
            template / f"m{number}": (0, 1) if number % 2 else (1, 0)
            for number in range(1, HOMES + 1)
        }
        stack.enter_context(count_energy(powers_kw, SPEED))
        idle = start_server(stack, template, root / "idle", "")
        cases, programs = {}, {}
        for configuration, settings in CONFIGURATIONS.items():
            for version, source in sources.items():
                name = f"{configuration}, {version} version"
                cases[name] = start_server(stack, template, root / name, settings)
                programs[name] = source
        for name, case in cases.items():
            start_programs(stack, case, programs[name])
        # The first readings and the day's orders cost more than the later slots.
        for name, case in cases.items():
            wait_for_lines(case, "readings:", HOMES)
            wait_for_lines(case, "orders:", HOMES if name.startswith("trader") else 0)
        time.sleep(LENGTH_S / SPEED)
        results = measure({"idle": idle} | cases)
    idle_s, _ = results.pop("idle")
    print(f"without devices: {1000 * idle_s / SLOTS:.0f} ms per slot")
    for name, (processor_s, requests) in results.items():
        print(f"{name}: {1000 * (processor_s - idle_s) / HOMES / SLOTS:.1f} ms per device and slot")
        for route, count in sorted(requests.items()):
            print(f"  {count / HOMES / SLOTS:5.2f} {route}")


if __name__ == "__main__":
    main()
