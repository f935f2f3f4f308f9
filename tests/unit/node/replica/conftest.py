"""Fixtures for the tests of the replica engine."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest
from tests.support.ledger_harness import Bench
from tests.support.waiting import HANG_S, run_on_idle_clock
from tests.unit.node.replica.engine_rig import Rig, Run
from tests.unit.node.replica.ledgers import new_ledger


@pytest.fixture
def bench() -> Bench:
    return Bench()


@pytest.fixture
def run(tmp_path: Path, bench: Bench) -> Run:
    def run_test(work: Callable[[Rig], Awaitable[None]]) -> None:
        async def whole() -> None:
            rig = Rig(new_ledger(tmp_path / "ledger", bench), bench)
            try:
                async with asyncio.timeout(HANG_S):
                    await work(rig)
            finally:
                await rig.engine.close()
                rig.ledger.close()

        run_on_idle_clock(whole())

    return run_test
