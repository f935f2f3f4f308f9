"""A small run, made once."""

from collections.abc import Iterator

import pytest
from tests.support.waiting import extend_deadlines
from tests.unit.apps.cli.small_run import Run, call_apart, write_scenario

from gridpact.apps.cli.validators import node
from gridpact.node import devnet
from gridpact.node.client import outages, submission


@pytest.fixture(scope="session")
def finished_run(tmp_path_factory: pytest.TempPathFactory) -> Run:
    """The small scenario, run once."""
    folder = tmp_path_factory.mktemp("run")
    scenario = write_scenario(folder)
    done = call_apart("run", scenario, "--out", folder / "out", "--json")
    assert done.code == 0, done.err
    return Run(scenario, folder / "out", done.json)


@pytest.fixture(autouse=True)
def _generous_deadlines() -> Iterator[None]:
    """Let commands wait for validators however slow they are."""
    with extend_deadlines(
        (node, "CONNECT_TIMEOUT_S"),
        (devnet, "STOP_WAITS_S"),
        (submission, "ANSWER_S"),
        (outages, "QUORUM_S"),
        (outages, "STOPPED_S"),
    ):
        yield
