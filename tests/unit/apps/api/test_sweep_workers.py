"""Sweeps on several processes, of which one is killed while it works."""

import os
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress

import polars as pl
import psutil
import pytest
from polars.testing import assert_frame_equal
from tests.unit.apps.cli.small_run import write_scenario

import gridpact
from gridpact.apps.api.sweep_table import FILE
from gridpact.core.errors import GridpactError, InputError

# A second gate keeps the runs off the array path, on which they would end before a kill.
GATES = {"market.gates": [2]}
GRID = {**GATES, "market.mechanism": ["auction", "uniform"], "seed": range(1, 9)}


@pytest.fixture(scope="module")
def scenario(tmp_path_factory):
    return write_scenario(tmp_path_factory.mktemp("small"))


@pytest.fixture(scope="module")
def expected(scenario):
    return gridpact.sweep(scenario, GRID, jobs=1)


@contextmanager
def cluster_of(workers, failures=3):
    """A scheduler with workers, one of which `kill` ends while it works."""
    import dask
    from distributed import Client, LocalCluster  # Importing it takes half a second.

    with (
        dask.config.set({"distributed.scheduler.allowed-failures": failures}),
        LocalCluster(
            n_workers=workers,
            threads_per_worker=1,
            host="127.0.0.1",
            dashboard_address="127.0.0.1:0",  # None would still take port 8787 in every worker.
            scheduler_kwargs={"dashboard": False},
        ) as cluster,
        Client(cluster) as client,
    ):
        processes = client.run(os.getpid)

        def kill() -> None:
            busy = [worker for worker, tasks in client.processing().items() if tasks]
            os.kill(processes[busy[0]], signal.SIGKILL)

        yield cluster.scheduler_address, kill


def test_a_cluster_that_loses_a_worker_comes_to_the_same(scenario, expected):
    with cluster_of(2) as (address, kill):
        results = gridpact.sweep(
            scenario, GRID, dask=address, progress=lambda done, _: done == 3 and kill()
        )
    assert_frame_equal(results, expected)


def test_a_run_that_kills_its_workers_is_named_and_the_others_are_kept(scenario, tmp_path):
    with (
        cluster_of(2, failures=0) as (address, kill),
        pytest.raises(InputError, match=r"seed = \d: the workers died during this run"),
    ):
        gridpact.sweep(
            scenario,
            {**GATES, "seed": range(1, 9)},
            out=tmp_path,
            dask=address,
            progress=lambda done, _: done == 1 and kill(),
        )
    assert 4 <= len(pl.read_parquet(tmp_path / FILE)) < 8


def test_finished_runs_outlive_a_killed_process(scenario, expected, tmp_path):
    """First a worker is killed, then the sweep itself, then it runs to its end."""

    def kill_a_worker(done: int, total: int) -> None:
        if done == 3:
            for child in psutil.Process().children():
                # The pool ends its other workers as soon as one has died.
                with suppress(psutil.NoSuchProcess):
                    if "LokyProcess" in " ".join(child.cmdline()):
                        child.kill()

    with pytest.raises(GridpactError, match="finished runs are kept: continue with fewer --jobs"):
        gridpact.sweep(scenario, GRID, out=tmp_path, jobs=2, progress=kill_a_worker)
    kept = len(pl.read_parquet(tmp_path / FILE))
    assert 3 <= kept < 16
    code = (
        "import gridpact, os\n"
        f"gridpact.sweep({str(scenario)!r}, {GRID!r}, out={str(tmp_path)!r}, jobs=1,\n"
        f"    progress=lambda done, total: done == {kept + 2} and os.kill(os.getpid(), 9))\n"
    )
    ended = subprocess.run([sys.executable, "-c", code], check=False)
    assert ended.returncode == -signal.SIGKILL
    assert len(pl.read_parquet(tmp_path / FILE)) == kept + 2
    told = []
    results = gridpact.sweep(
        scenario, GRID, out=tmp_path, jobs=2, progress=lambda done, _: told.append(done)
    )
    assert told == list(range(kept + 2, 17))
    assert_frame_equal(results, expected)
