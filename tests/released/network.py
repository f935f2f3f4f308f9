"""Recorder of the folders of stopped validators.

Each network has a `next.json` with signed orders for its next block. The keys are for tests only.
"""

import asyncio
from collections.abc import Sequence
from pathlib import Path

import msgspec

from gridpact.core.model import Verdict
from gridpact.lab.workload import Signed, Workload, send
from gridpact.node.devnet import Devnet

SLOTS = 2
ORDERS = 6


async def decide(network: Devnet, *batches: Sequence[Signed]) -> int:
    """Run a network until these are in everybody's ledger; returns the height."""
    network.start()
    try:
        engine = await network.connect()
        for batch in batches:
            verdicts = await send(engine, batch)
            assert set(verdicts) == {Verdict.ACCEPTED}, verdicts
        height = (await engine.status()).height
        await engine.close()
        return (await network.until_equal(height=height)).height
    finally:
        network.stop()


def record(folder: Path, engine: str, validators: int) -> None:
    """Write the folders of one network."""
    names = tuple(f"validator-{number + 1}" for number in range(validators))
    members = Workload(1, 3, validators=names)
    network = Devnet.create(folder, members.genesis, engine)
    asyncio.run(decide(network, *members.opening(SLOTS), members.orders(ORDERS)))
    (folder / "next.json").write_bytes(msgspec.json.encode(members.orders(ORDERS)))
