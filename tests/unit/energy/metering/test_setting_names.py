"""Advice names a setting as its caller takes it, and leaves the user's own texts alone."""

import pytest

from gridpact.core.errors import InputError
from gridpact.core.model.profiles import SettingNames
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import ReadOptions


@pytest.mark.parametrize(
    ("names", "advice"),
    [(SettingNames.OPTIONS, "--set absurd=substitute"), (SettingNames.KEYS, "profiles.absurd")],
)
def test_advice_has_the_callers_spelling_and_a_cell_its_own(tmp_path, names, advice):
    rows = [f"2024-06-01T{hour:02}:00Z,0.{hour + 11}" for hour in range(24)]
    rows[9] = "2024-06-01T09:00Z,profiles.csv"
    path = tmp_path / "ada.csv"
    path.write_text("\n".join(["start,import_kwh", *rows, ""]))
    with pytest.raises(InputError) as caught:
        read_meter_files([path], ReadOptions("UTC", names=names))
    assert advice in str(caught.value)
    assert "profiles.csv" in str(caught.value)
