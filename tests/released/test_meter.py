"""Meter stores of released versions return their readings and go on counting."""

from __future__ import annotations

import json
import shutil

import pytest
from tests.released.meter import count_after_return, count_next_hour, open_store, read_contents
from tests.released.recordings import list_recordings, name_recording
from tests.unit.apps.cli.small_run import call


@pytest.fixture(params=list_recordings("meter"), ids=name_recording)
def folder(request, tmp_path):
    return shutil.copytree(request.param, tmp_path / "meter")


def test_store_returns_its_contents_and_counts_from_its_registers(folder):
    expected = json.loads((folder / "expected.json").read_bytes())
    with open_store(folder) as store:
        assert read_contents(store) == expected["contents"]
        assert count_next_hour(store) == expected["next_hour"]
        if "after_return" in expected:  # Releases before 0.6.0 store no replaced register.
            assert count_after_return(store) == expected["after_return"]


def test_show_prints_the_energy_of_the_last_day(folder):
    outcome = call("meter", "show", folder / "meter.toml")
    assert outcome.code == 0, outcome.err
    assert "12.0" in outcome.out  # Export in kWh: 480 minutes of 25.017 Wh.
