"""The writer process of the kill test: it appends to a ledger and prints each acknowledgement.

Run as `python -m gridpact.lab.faults.kill_writer FOLDER SEED`. It prints one unbuffered line per
event: `starting` before it touches the folder, `ready` once the engine runs, then `<transaction id>
<verdict>` after each receipt. It runs until it is killed.
"""

import asyncio
import os
import sys
from pathlib import Path

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, invariant
from gridpact.core.model import Verdict
from gridpact.lab.workload import Workload
from gridpact.node import EmbeddedEngine, LedgerStore

STARTING, READY = "starting", "ready"
MEMBERS = 4
SLOTS, ORDERS = 1, 8
"""Slots per window and orders per batch; both are small so that phases change often."""


def workload_of(seed: int) -> Workload:
    """Return the workload that writes to the ledger of this seed."""
    return Workload(seed, MEMBERS)


def write(folder: Path, seed: int, store_type: type[LedgerStore]) -> None:
    """Open or create the ledger in `folder` and write to it forever."""
    asyncio.run(_write(folder, seed, store_type))


async def _write(folder: Path, seed: int, store_type: type[LedgerStore]) -> None:
    workload = workload_of(seed)
    _print_line(STARTING)
    try:
        store = store_type.open(folder)
    except InputError:
        store = store_type.create(folder, workload.genesis)
    engine = await EmbeddedEngine.start(store)
    _print_line(READY)
    async for batch in workload.batches(engine, slots=SLOTS, size=ORDERS):
        ids = []
        for envelope, sealed in batch:
            verdict = await engine.submit(envelope, sealed)
            invariant(verdict == Verdict.ACCEPTED, f"a valid transaction got {verdict.name}")
            ids.append(sha256(envelope))
        for id_ in ids:
            (outcome,) = await engine.receipts([id_])
            _print_line(f"{id_.hex()} {int(outcome.verdict)}")


def _print_line(line: str) -> None:
    """Print a line with a single write, so that it reaches the pipe atomically."""
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


if __name__ == "__main__":
    write(Path(sys.argv[1]), int(sys.argv[2]), LedgerStore)
