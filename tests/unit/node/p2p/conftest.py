"""Fixtures for all tests of peer connections."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from structlog.testing import capture_logs
from structlog.typing import EventDict


@pytest.fixture(autouse=True)
def logged(tmp_path: Path) -> Iterator[list[EventDict]]:
    """Capture the log, which must not contain any part of a private key."""
    with capture_logs() as entries:
        yield entries
    said = repr(entries)
    assert "PRIVATE" not in said
    for path in tmp_path.rglob("*.pem"):
        secret = path.read_text().splitlines()[1]
        assert secret not in said
