"""Throughput benchmark of the embedded ledger, in durable signed orders per second."""

import asyncio
from pathlib import Path
from time import perf_counter

from gridpact.core.codec import sha256
from gridpact.core.errors import invariant
from gridpact.core.model import Verdict
from gridpact.core.scratch import scratch_folder
from gridpact.lab.benches.verify_rate import verify_rate
from gridpact.lab.workload import Workload
from gridpact.node import EmbeddedEngine

ORDERS = 20_000
MEMBERS = 250
BURST = 2_000
"""Number of orders per burst, which models many concurrent clients."""


def bench_ledger() -> dict[str, dict[str, float | int]]:
    """Send signed orders from many members and wait until each is durable.

    Returns:
        Orders per second, including signature checks, execution, state tree and disk; the number of
        blocks; and as baseline the time that one core needs just to verify as many signatures.
        `ratio` is that time divided by the ledger's.
    """
    before = verify_rate()
    with scratch_folder() as folder:
        seconds, execution_s, blocks = asyncio.run(_measure(folder / "ledger"))
    rate = max(before, verify_rate())
    baseline_s = ORDERS / rate
    return {
        f"{ORDERS} orders of {MEMBERS} members": {
            "orders_per_s": ORDERS / seconds,
            "verify_per_s_one_core": rate,
            "blocks": blocks,
            "execution_and_disk_s": execution_s,
            "baseline_s": baseline_s,
            "ours_s": seconds,
            "ratio": baseline_s / seconds,
        }
    }


async def _measure(folder: Path) -> tuple[float, float, int]:
    """Return (total seconds, seconds of execution and storage, number of blocks)."""
    workload = Workload(seed=1, members=MEMBERS)
    engine = await EmbeddedEngine.create(folder, workload.genesis)
    try:
        await workload.open_market(engine)
        orders = workload.orders(ORDERS)
        height, execution_s = engine.application.height, engine.execution_s
        started = perf_counter()
        for first in range(0, ORDERS, BURST):
            burst = orders[first : first + BURST]
            for envelope, sealed in burst:
                await engine.submit(envelope, sealed)
        receipts = await engine.receipts([sha256(envelope) for envelope, _ in orders])
        seconds = perf_counter() - started
        accepted = sum(receipt.verdict == Verdict.ACCEPTED for receipt in receipts)
        invariant(accepted == ORDERS, f"only {accepted} of {ORDERS} orders were accepted")
        return seconds, engine.execution_s - execution_s, engine.application.height - height
    finally:
        await engine.close()
