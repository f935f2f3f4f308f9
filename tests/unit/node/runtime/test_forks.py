"""Forked workers: those of Gymnasium, which inherit Polars' pool, and those of a command."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import gridpact
from gridpact.core.errors import InputError
from gridpact.energy.tables.toml_file import read_toml
from gridpact.node.runtime.forks import call_in_new_process

PROGRAM = """
import functools, sys, gymnasium, gridpact
make = functools.partial(gridpact.member_env, sys.argv[1], "ben")
results = []
for envs in (
    gymnasium.vector.SyncVectorEnv([make]),
    gymnasium.vector.AsyncVectorEnv([make], context="fork"),
):
    envs.reset(seed=1)
    steps = [envs.step([[0.0, 0.5, 0.0]])[:2] for _ in range(14)]
    results.append([[values.tolist() for values in step] for step in steps])
    envs.close()
assert results[0] == results[1]
"""
WORKERS = """
import os, signal, sys, time
from concurrent.futures.process import BrokenProcessPool
from gridpact.node.runtime.forked_workers import can_fork, fork_workers, map_on_forks
assert can_fork()
with fork_workers(2):
    assert sorted(map_on_forks(abs, [-1, -2, 3])) == [1, 2, 3]
    if sys.argv[1] == "command killed":
        os.kill(os.getpid(), signal.SIGKILL)
    if sys.argv[1] == "interrupted":
        next(map_on_forks(time.sleep, [0, 3600, 3600]))
        sys.exit(2)
    try:
        list(map_on_forks(os._exit, [1]))
    except BrokenProcessPool:
        sys.exit(3)
"""
HANG_S = 120


def run_to_end(program: str, argument: object) -> int:
    """Return a program's exit code once it and all its workers have closed their output."""
    command = [sys.executable, "-c", program, str(argument)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True) as process:
        try:
            process.communicate(timeout=HANG_S)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    return process.returncode


def test_forked_environment_steps_like_its_parent() -> None:
    village = Path(gridpact.__file__).parent / "data/templates/village/scenario.toml"
    assert run_to_end(PROGRAM, village) == 0


@pytest.mark.skipif(sys.platform != "linux", reason="commands fork only on Linux")
@pytest.mark.parametrize(
    ("event", "code"), [("command killed", -9), ("interrupted", 2), ("worker killed", 3)]
)
def test_no_worker_outlives_its_command(event: str, code: int) -> None:
    assert run_to_end(WORKERS, event) == code


def test_new_process_reports_the_same_problems(tmp_path: Path) -> None:
    with pytest.raises(InputError) as here:
        read_toml(tmp_path / "missing.toml")
    with pytest.raises(InputError) as there:
        call_in_new_process(read_toml, tmp_path / "missing.toml")
    assert there.value.problems == here.value.problems
