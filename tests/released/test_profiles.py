"""Format profiles that were written for a released version give the same readings."""

import json

import pytest
from tests.released.profiles import read_layouts
from tests.released.recordings import list_recordings


@pytest.mark.parametrize("recording", list_recordings("profiles"))
def test_profiles_give_the_recorded_energies(released):
    assert read_layouts(released) == json.loads((released / "expected.json").read_bytes())
