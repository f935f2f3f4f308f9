"""Format profiles that were written for a released version give the same readings."""

import json

import pytest
from tests.released.profiles import read_layouts
from tests.released.recordings import list_recordings, name_recording


@pytest.mark.parametrize("folder", list_recordings("profiles"), ids=name_recording)
def test_profiles_give_the_recorded_energies(folder):
    assert read_layouts(folder) == json.loads((folder / "expected.json").read_bytes())
