"""The day client's transactions are accepted, and each day changes the voting weights."""

import asyncio
from itertools import islice
from pathlib import Path
from random import Random

import pytest

from gridpact.core.model import Verdict
from gridpact.lab.faults.clients import SLOTS
from gridpact.lab.faults.days import DayClient
from gridpact.lab.faults.history import History
from gridpact.lab.workload import Workload, send
from gridpact.node import EmbeddedEngine
from gridpact.node.devnet import Devnet

BATCHES_A_DAY = 9


@pytest.mark.parametrize("voting", ["turns", "elected"])
def test_each_day_changes_the_weights(tmp_path: Path, voting: str) -> None:
    async def trade() -> None:
        workload = Workload(1, 3, validators=list("abcde"), voting=voting)
        days = DayClient(Devnet([]), workload, History(), Random(1))
        engine = await EmbeddedEngine.create(tmp_path / "ledger", workload.genesis)
        try:
            await workload.open_market(engine, SLOTS)
            for epoch in (1, 2, 3):
                assert engine.application.engine_state.epoch == epoch - 1
                for batch in islice(days.steps, BATCHES_A_DAY):
                    assert set(await send(engine, batch)) == {Verdict.ACCEPTED}
                assert engine.application.engine_state.epoch == epoch
        finally:
            await engine.close()

    asyncio.run(trade())
