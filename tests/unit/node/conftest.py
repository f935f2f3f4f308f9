"""What tests of validators share."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.support.waiting import extend_deadlines

from gridpact.node.cometbft import process as cometbft_process
from gridpact.node.cometbft import rpc
from gridpact.node.runtime import metrics
from gridpact.node.signer import privval, service
from gridpact.node.signer import process as signer_process


@pytest.fixture
def short_folder() -> Iterator[Path]:
    """A folder for temporary files, as short as those of users: sockets have short paths."""
    with tempfile.TemporaryDirectory() as folder:
        yield Path(folder)


@pytest.fixture(autouse=True)
def _generous_deadlines() -> Iterator[None]:
    """Wait for other threads and processes however slow they are."""
    with extend_deadlines(
        (cometbft_process, "STOP_WAITS_S"),
        (rpc, "ANSWER_WAITS_S"),
        (metrics, "REQUEST_WAITS_S"),
        (privval, "ANSWER_WAITS_S"),
        (service, "REST_WAITS_S"),
        (signer_process, "STOP_WAITS_S"),
    ):
        yield
