"""The rehearsal's steps fail if their commands do not have the promised effect."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from gridpact.lab.faults.rehearsal import rollback, rotations
from gridpact.lab.faults.rehearsal.consortium import Consortium, RehearsalError


@pytest.fixture
def consortium(tmp_path):
    """Organisations whose commands succeed without doing anything."""
    (tmp_path / "coop").mkdir()
    return AsyncMock(Consortium, folder=tmp_path)


def test_a_rolled_back_validator_that_signs_is_detected(consortium, monkeypatch):
    positions = [SimpleNamespace(position=SimpleNamespace(height=height)) for height in (7, 8, 8)]
    monkeypatch.setattr(rollback, "show", Mock(side_effect=positions))
    with pytest.raises(RehearsalError, match="has signed"):
        asyncio.run(rollback.roll_back(consortium, "coop", "standby"))


def test_a_rotation_that_leaves_the_old_key_is_detected(consortium, monkeypatch):
    monkeypatch.setattr(rotations, "_read_key", Mock(return_value=b"key"))
    with pytest.raises(RehearsalError, match="old signing key"):
        asyncio.run(rotations.rotate_keys(Mock(consortium=consortium), "coop", "m1"))
