"""The folder of the recording by which a test is parametrized."""

from pathlib import Path

import pytest
from tests.released.recordings import unpack_recording


@pytest.fixture
def released(recording: str) -> Path:
    """The unpacked recording, which other tests share, so that none may write to it."""
    return unpack_recording(recording)
