"""Fixtures shared by the tests of validators."""

import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.support.waiting import extend_deadlines

from gridpact.node.cometbft import process as cometbft_process
from gridpact.node.cometbft import rpc
from gridpact.node.health import metrics
from gridpact.node.signer import privval, service
from gridpact.node.signer import process as signer_process


@pytest.fixture
def short_folder() -> Iterator[Path]:
    """A temporary folder with a short path, as Unix socket addresses require."""
    with tempfile.TemporaryDirectory() as folder:
        yield Path(folder)


@pytest.fixture(autouse=True)
def _generous_deadlines() -> Iterator[None]:
    """Extend timeouts, so that slow threads and processes fail no test."""
    with extend_deadlines(
        (cometbft_process, "STOP_WAITS_S"),
        (rpc, "ANSWER_WAITS_S"),
        (metrics, "REQUEST_WAITS_S"),
        (privval, "ANSWER_WAITS_S"),
        (service, "REST_WAITS_S"),
        (signer_process, "STOP_WAITS_S"),
    ):
        yield
