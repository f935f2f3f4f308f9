"""Live markets of released versions resume with their limits and devices."""

import json
import shutil

import pytest
from tests.released.live_market import NEXT_READING_WH, resume_market
from tests.released.recordings import list_recordings

from gridpact.core.model import Quality
from gridpact.node import audit_ledger


@pytest.mark.parametrize("recording", list_recordings("live"))
def test_market_resumes_with_its_limits_and_device(released, tmp_path):
    folder = shutil.copytree(released, tmp_path / "live")
    expected = json.loads((folder / "expected.json").read_bytes())
    members = resume_market(folder, expected["reading"])
    assert members["stopped"] == expected["stopped"]
    resumed = members["resumed"]
    assert resumed["home-1"]["prices"][-3:] == [110_000] * 3
    assert resumed["home-2"]["prices"][-3:] == [250_000] * 3
    assert [NEXT_READING_WH, 0, Quality.MEASURED] in resumed["home-0"]["readings"]
    assert resumed == expected["resumed"]
    for name, record_hash in expected["record_hashes"].items():
        report = audit_ledger(folder / "small.live" / name, expected_root=record_hash)
        assert report.ok, report.violations
