"""Logging of unhandled exceptions in a validator process."""

from __future__ import annotations

import asyncio
import gc

import pytest

from gridpact.node.devnet import report_uncaught


@pytest.mark.parametrize(
    ("error", "is_told"), [(BrokenPipeError(), False), (RuntimeError("odd"), True)]
)
def test_peers_that_hang_up_are_not_reported(
    error: Exception, is_told: bool, caplog: pytest.LogCaptureFixture
) -> None:
    async def leave() -> None:
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(report_uncaught)
        loop.create_future().set_exception(error)
        gc.collect()

    asyncio.run(leave())
    assert ("odd" in caplog.text) == is_told
