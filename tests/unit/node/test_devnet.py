"""Validator processes: which of them run, and the logging of their unhandled exceptions."""

import asyncio
import gc
import sys

import pytest

from gridpact.node.devnet import Devnet, report_uncaught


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


def test_a_validator_may_be_killed_while_the_running_ones_are_listed(tmp_path, monkeypatch):
    homes = [tmp_path / "first", tmp_path / "second"]
    for home in homes:
        home.mkdir()
    devnet = Devnet(homes)
    devnet.program = (sys.executable, "-c", "import sys; sys.stdin.read()")
    devnet.start()
    # Another thread gets its turn while a process is polled.
    monkeypatch.setattr(devnet._processes["first"], "poll", lambda: devnet.kill("second"))
    assert devnet.running == ["first"]
    devnet.kill()
