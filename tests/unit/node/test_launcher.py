"""A run on a network of validators, one of which stops by itself."""

import asyncio
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.ledger_harness import genesis_with

from gridpact.core.errors import GridpactError
from gridpact.node import SimulatedKeys, devnet
from gridpact.node.launcher import NETWORK, run_engine


def test_a_validator_that_stops_ends_the_run_with_its_reason(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        devnet, "PROGRAM", (sys.executable, "-c", "print('ready', flush=True); undefined")
    )

    async def run() -> None:
        async with run_engine("sdbft", tmp_path / "ledger", genesis_with(SimulatedKeys(7))):
            pytest.fail("nobody answers")

    with pytest.raises(GridpactError) as failure:
        asyncio.run(run())
    first, *log = str(failure.value).splitlines()
    assert first.partition(" ")[2] == "stopped: NameError: name 'undefined' is not defined"
    assert "Traceback (most recent call last):" in log
    assert not (tmp_path / "ledger").exists()
    assert (tmp_path / NETWORK).is_dir()


def test_validator_exits_with_its_parent() -> None:
    """This holds even if the parent is killed, because the pipe on standard input still closes."""
    code = "from gridpact.node.__main__ import end_with_parent as wait; wait()"
    child = subprocess.Popen([sys.executable, "-c", code], stdin=subprocess.PIPE)
    assert child.stdin is not None
    child.stdin.close()
    assert child.wait() == -signal.SIGTERM
