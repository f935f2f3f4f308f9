"""Locating the CometBFT executable, its pinned version, and restarting it.

A script stands in for the executable. It reports its arguments and then exits or keeps running.
"""

import asyncio
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from gridpact.core.errors import InputError
from gridpact.node.cometbft import process as process_module
from gridpact.node.cometbft.process import (
    PAUSE_MAX_S,
    SETTING,
    VERSION,
    CometbftProcess,
    find_program,
    pause_after,
    read_exit_reason,
)

ROOT = Path(__file__).resolve().parents[4]


def test_make_builds_the_supported_version() -> None:
    text = (ROOT / "Makefile").read_text(encoding="utf-8")
    assert re.findall(r"^COMETBFT := (\S+)$", text, re.MULTILINE) == [VERSION]


def test_missing_program_is_reported_with_a_remedy(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv(SETTING, str(tmp_path / "nothing"))
    with pytest.raises(InputError, match="nothing: not found; `make cometbft` builds"):
        find_program()
    there = tmp_path / "there"
    there.touch()
    monkeypatch.setenv(SETTING, str(there))
    assert find_program() == there


ENDS = """#!/bin/sh
echo "called with $*"
echo "ERROR: app block height (6) is higher than core (4)"
exit 1
"""
STAYS = """#!/bin/sh
echo "peers: $CMT_P2P_PERSISTENT_PEERS"
exec sleep 60
"""


class Supervisor:
    """A supervised program, with the callbacks that its supervisor made."""

    def __init__(self, folder: Path, script: str) -> None:
        self.program = folder / "cometbft"
        self.use(script)
        self.starts = 0
        self.enough = asyncio.Event()
        self.is_up = asyncio.Event()
        app, signer = folder / "app.sock", folder / "signer.sock"
        self.process = CometbftProcess(
            self.program, folder, app, signer, prepare=self.count, answers=self.answers
        )

    def use(self, script: str) -> None:
        new = self.program.with_suffix(".new")
        new.write_text(script, encoding="utf-8")
        new.chmod(0o700)
        new.replace(self.program)

    async def count(self) -> dict[str, str]:
        self.starts += 1
        if self.starts == 3:
            self.enough.set()
        return {"p2p.persistent_peers": f"start {self.starts}"}

    async def answers(self) -> None:
        await self.is_up.wait()


def test_program_is_unavailable_until_it_responds(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process_module, "PAUSE_S", 0.0)

    async def run() -> None:
        started = Supervisor(tmp_path, ENDS)
        process = started.process
        assert process.trouble == "CometBFT is starting"
        process.start()
        await started.enough.wait()
        reason = "CometBFT ended with code 1: ERROR: app block height (6) is higher than core (4)"
        assert process.trouble == f"{reason}; see {tmp_path / 'cometbft.log'}"
        started.program.chmod(0o600)
        while "cannot be started" not in process.trouble:  # noqa: ASYNC110
            await asyncio.sleep(0)
        started.use(STAYS)
        started.is_up.set()
        while process.trouble:  # noqa: ASYNC110
            await asyncio.sleep(0)
        await process.stop()

    asyncio.run(run())
    log = (tmp_path / "cometbft.log").read_text(encoding="utf-8")
    sockets = "--proxy_app unix://app.sock --priv_validator_laddr unix://signer.sock"
    assert f"called with start --home {tmp_path} {sockets}\n" in log


def test_backoff_grows_up_to_a_minute() -> None:
    pauses = [pause_after(ends) for ends in range(9)]
    assert pauses == [0.5, 1, 2, 4, 8, 16, 32, 60, 60]
    assert pause_after(10**6) == PAUSE_MAX_S


@pytest.mark.parametrize(
    ("said", "reason"),
    [
        ("", ""),
        ("E[2026-12-23] no peers\n\n", "E[2026-12-23] no peers"),
        ("one\npanic: no space\n\ngoroutine 1:\nmain.go:7\n", "panic: no space"),
    ],
)
def test_exit_reason_comes_from_the_log_since_the_last_start(
    tmp_path: Path, said: str, reason: str
) -> None:
    log, before = tmp_path / "cometbft.log", "ERROR: long ago\n"
    log.write_text(before + said, encoding="utf-8")
    assert read_exit_reason(log, len(before)) == reason


def test_truncated_or_deleted_log_is_tolerated(tmp_path: Path) -> None:
    log = tmp_path / "cometbft.log"
    assert read_exit_reason(log, 5) == ""
    log.write_text("ERROR: now\n", encoding="utf-8")
    assert read_exit_reason(log, 10**6) == "ERROR: now"


def test_a_restart_applies_new_settings_without_a_pause(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process_module, "PAUSE_S", PAUSE_MAX_S)
    log = tmp_path / "cometbft.log"

    async def run() -> None:
        process = Supervisor(tmp_path, STAYS).process
        process.start()
        for number in (1, 2):
            while not log.exists() or f"start {number}" not in log.read_text():  # noqa: ASYNC110
                await asyncio.sleep(0)
            process.restart()
        await process.stop()

    asyncio.run(run())
    assert log.read_text().startswith("peers: start 1\npeers: start 2\n")


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_a_program_that_an_earlier_node_left_in_the_folder_is_killed(tmp_path):
    async def start_once():
        supervisor = Supervisor(tmp_path, ENDS)
        supervisor.process.start()
        while not supervisor.starts:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        await supervisor.process.stop()

    def start(folder, *arguments):
        script = "read line; exit 0"
        command = ["/bin/sh", "-c", script, "cometbft", *arguments, "--home", folder]
        return subprocess.Popen(command, cwd=folder, stdin=subprocess.PIPE)

    (other := tmp_path / "other").mkdir()
    programs = [start(tmp_path, "start"), start(other, "start"), start(tmp_path, "inspect")]
    asyncio.run(start_once())
    for program in programs:
        program.communicate()
    assert [program.returncode for program in programs] == [-signal.SIGKILL, 0, 0]
