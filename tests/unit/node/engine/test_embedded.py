"""The embedded engine under load."""

import asyncio
from pathlib import Path

from gridpact.core.model import Verdict
from gridpact.lab.workload import Workload, send
from gridpact.node import EmbeddedEngine


def test_concurrent_submissions_form_one_block(tmp_path: Path) -> None:
    """Signatures are verified in many batches, yet runs of a scenario must have the same blocks."""

    async def run() -> int:
        load = Workload(1, 10)
        engine = await EmbeddedEngine.create(tmp_path / "ledger", load.genesis)
        try:
            await load.open_market(engine, 20)
            height = engine.application.height
            assert set(await send(engine, load.orders(600))) == {Verdict.ACCEPTED}
            return engine.application.height - height
        finally:
            await engine.close()

    assert asyncio.run(run()) == 1
