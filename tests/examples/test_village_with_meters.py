"""The example with real meter programs passes its own check, however fast the market runs."""

import os
import runpy
import shutil
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import write_scenario

EXAMPLE = Path(__file__).parents[2] / "examples" / "village_with_meters.py"


def test_bills_equal_the_batch_run_if_a_day_passes_while_a_meter_starts(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "/usr/sbin:/usr/local/sbin", prepend=os.pathsep)
    if shutil.which("mosquitto") is None:
        pytest.skip("no mosquitto: apt-get install mosquitto")
    main = runpy.run_path(str(EXAMPLE))["main"]
    monkeypatch.setitem(main.__globals__, "PAUSE_S", 0.05)
    main(write_scenario(tmp_path), 2, 86_400)  # exits if a reading is missing or a bill differs
