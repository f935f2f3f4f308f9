"""Throughput and commit latency benchmarks of validator networks on this machine."""

import asyncio
import subprocess
import sys
from collections import defaultdict
from collections.abc import Mapping
from os import getpid, sysconf
from pathlib import Path
from time import perf_counter

from gridpact.consensus.engines import NETWORK_ENGINES, REPLICA_ENGINES
from gridpact.core.errors import InputError, invariant
from gridpact.core.scratch import scratch_folder
from gridpact.lab.load import load_network, put_load, workload_of
from gridpact.lab.workload import Signed, Workload
from gridpact.node import EmbeddedEngine, EnginePort
from gridpact.node.cometbft import find_program
from gridpact.node.devnet import Devnet

ORDERS = 20_000
CLIENTS = 4
BATCH = 500
VALIDATORS = 4
REQUESTS = 500
REPLICAS = 3
_TICKS_PER_S = sysconf("SC_CLK_TCK")
"""Clock ticks per second, the unit of CPU times in /proc/PID/stat."""

Figures = dict[str, dict[str, float | int | str]]


def bench_network() -> Figures:
    """Measure the durable orders per second of four local validators, for each engine.

    Returns:
        Orders per second, their ratio to the embedded engine in the same run, and CPU seconds per
        program; `client` is the submitting process.
    """
    embedded = asyncio.run(_embedded_rate())
    figures: Figures = {"embedded": {"orders_per_s": embedded, "ratio": 1.0}}
    for engine in _engines():
        with scratch_folder() as folder:
            network = load_network(folder / "network", engine, VALIDATORS)
            figures[f"{engine}, {VALIDATORS} validators"] = asyncio.run(_rate(network, embedded))
    return figures


def bench_latency() -> Figures:
    """Measure the commit latency of sequential orders on three replicas, in milliseconds.

    Returns:
        Percentiles for submission to the leader and to a follower. For comparison, the same for
        PySyncObj, whose client runs in the leader's process and whose journal is not synced to
        disk.
    """
    figures: Figures = {}
    for engine in _engines():
        with scratch_folder() as folder:
            network = load_network(folder / "network", engine, REPLICAS)
            figures.update(asyncio.run(_latency(network, engine)))
    figures["PySyncObj, in the leader"] = _pysyncobj()
    return figures


def _engines() -> list[str]:
    """Return the names of the usable consensus engines; CometBFT only if it is installed."""
    try:
        find_program()
    except InputError:
        return list(REPLICA_ENGINES)
    return list(NETWORK_ENGINES)


async def _embedded_rate() -> float:
    with scratch_folder() as folder:
        workload = Workload(seed=1, members=250)
        engine = await EmbeddedEngine.create(folder / "ledger", workload.genesis)
        try:
            await workload.open_market(engine)
            return await _orders_per_s(engine, workload.orders(ORDERS))
        finally:
            await engine.close()


async def _orders_per_s(engine: EnginePort, orders: list[Signed]) -> float:
    result = await put_load(engine, orders, clients=CLIENTS, batch=BATCH)
    invariant(result.refused == 0, f"{result.refused} orders were rejected")
    return result.per_s


async def _rate(network: Devnet, embedded: float) -> dict[str, float | int | str]:
    network.start()
    try:
        engine = await network.connect(await _leader(network))
        workload = await workload_of(network, engine)
        orders = workload.orders(ORDERS)
        before = _cpu_s(network)
        began = perf_counter()
        rate = await _orders_per_s(engine, orders)
        status = await engine.status()
        await engine.close()
        await network.until_equal(height=status.height)
        elapsed = perf_counter() - began
        used = _cpu_s(network)
    finally:
        network.stop()
    spent = {f"{name}_cpu_s": used[name] - before[name] for name in sorted(used)}
    return {
        "orders_per_s": rate,
        "ratio": rate / embedded,
        "blocks": status.height,
        "until_all_equal_s": elapsed,
        **spent,
    }


async def _leader(network: Devnet) -> str:
    """Return the leader, or the first validator if the engine has no stable leader."""
    first = next(iter(network.homes))
    engine = await network.connect(first)
    try:
        status = await engine.status()
        while status.engine in REPLICA_ENGINES and not status.leader:
            await asyncio.sleep(0.05)
            status = await engine.status()
        return status.leader or first
    finally:
        await engine.close()


async def _latency(network: Devnet, name: str) -> Figures:
    network.start()
    try:
        leader = await _leader(network)
        other = next(home for home in network.homes if home != leader)
        figures: Figures = {}
        for title, validator in (("sent to the leader", leader), ("sent to a follower", other)):
            await network.until_equal()  # CometBFT reads come from one ledger, which may lag.
            engine = await network.connect(validator)
            workload = await workload_of(network, engine)
            result = await put_load(engine, workload.orders(REQUESTS), clients=1, batch=1)
            await engine.close()
            invariant(result.refused == 0, f"{result.refused} orders were rejected")
            figures[f"{name}, {title}"] = _percentiles(result.latencies_ms)
        return figures
    finally:
        network.stop()


def _percentiles(took_ms: list[float]) -> dict[str, float | int | str]:
    ordered = sorted(took_ms)
    return {
        f"p{percent}_ms": ordered[min(len(ordered) - 1, len(ordered) * percent // 100)]
        for percent in (50, 90, 99)
    }


def _cpu_s(network: Devnet) -> Mapping[str, float]:
    """Return the CPU seconds of a network's processes by program, and of this one as `client`."""
    sessions = {network.pid(name) for name in network.running}
    seconds: defaultdict[str, float] = defaultdict(float)
    for path in Path("/proc").glob("[0-9]*/stat"):
        try:
            text = path.read_text()
        except OSError:
            continue  # The process has exited.
        name = text[text.index("(") + 1 : text.rindex(")")]
        fields = text[text.rindex(")") + 2 :].split()
        if int(fields[3]) in sessions:
            program = "cometbft" if name == "cometbft" else "python"
            seconds[program] += (int(fields[11]) + int(fields[12])) / _TICKS_PER_S
        elif path.parent.name == str(getpid()):
            seconds["client"] += (int(fields[11]) + int(fields[12])) / _TICKS_PER_S
    return seconds


def _pysyncobj() -> dict[str, float | int | str]:
    """Measure the latency of PySyncObj, if it is installed."""
    command = [sys.executable, "-m", "gridpact.lab.benches.pysyncobj_peer", str(REQUESTS)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    if done.returncode:
        return {"left_out": done.stderr.strip().splitlines()[-1] if done.stderr else "failed"}
    return _percentiles([float(line) for line in done.stdout.split()])
