"""Meter stores of released versions return their readings and go on counting."""

import json
import shutil

import pytest
from tests.released.meter import count_after_return, count_next_hour, open_store, read_contents
from tests.released.recordings import list_recordings, unpack_recording
from tests.unit.apps.cli.small_run import call

from gridpact.core.model import Quality


@pytest.fixture(params=list_recordings("meter"))
def folder(request, tmp_path):
    return shutil.copytree(unpack_recording(request.param), tmp_path / "meter")


def test_store_returns_its_contents_and_counts_from_its_registers(folder):
    expected = json.loads((folder / "expected.json").read_bytes())
    with open_store(folder) as store:
        assert read_contents(store) == expected["contents"]
        # Releases before 0.6.0 did not store that the register fell nine hours ago.
        if "after_return" in expected:
            for energy, _, _ in expected["next_hour"]:
                energy[-1] = Quality.ESTIMATED
        assert count_next_hour(store) == expected["next_hour"]
        if "after_return" in expected:
            totals_wh = count_after_return(store)
            assert totals_wh["export"] == expected["after_return"]["export"]
            # The return is a restart. It loses two minutes, and so did the exchange before it.
            assert 0 <= expected["after_return"]["import"] - totals_wh["import"] <= 4 * 7.321 + 1e-6


def test_show_prints_the_energy_of_the_last_day(folder):
    outcome = call("meter", "show", folder / "meter.toml")
    assert outcome.code == 0, outcome.err
    assert "12.0" in outcome.out  # Export in kWh: 480 minutes of 25.017 Wh.
