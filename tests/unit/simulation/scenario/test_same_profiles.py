"""Scenarios that predate per-day slot lengths still give identical profiles.

The array digests were recorded with version 0.1.0; changing one needs a reason.
"""

import hashlib
from pathlib import Path

import pytest
from tests.unit.energy.metering.meter_files import HOUR, Village, instants, stamp, wide

from gridpact.core.model import Profiles
from gridpact.simulation.scenario import builtin_scenario, load_profiles


def digest(profiles: Profiles) -> str:
    """Hash the energies, qualities, slots and days, but not the remarks."""
    hasher = hashlib.sha256()
    for array in (profiles.load_wh, profiles.pv_wh, profiles.quality):
        hasher.update(repr(array.shape).encode() + array.tobytes())
    times = [(slot.start_s, slot.length_s) for slot in profiles.slots]
    hasher.update(repr((times, profiles.days, profiles.history, ())).encode())
    return hasher.hexdigest()[:16]


def test_the_built_in_day() -> None:
    assert digest(load_profiles(builtin_scenario())) == "44313b1fffc1e62f"


@pytest.mark.parametrize(
    ("zone", "step_s", "slot_s", "keys", "expected"),
    [
        ("Europe/Berlin", 900, HOUR, {}, "f2659ee37c972dd9"),
        ("Europe/Berlin", HOUR, 900, {"split": '"even"'}, "86bf0499d3c35afb"),
        (
            "Europe/Berlin",
            900,
            900,
            {"gaps": '"substitute"', "absurd": '"substitute"'},
            "39a77cb20a56a592",
        ),
        (
            "+05:30",
            1800,
            HOUR,
            {"gaps": '"substitute"', "absurd": '"substitute"'},
            "9b68d8036b176fb6",
        ),
    ],
)
def test_days_from_a_file(
    tmp_path: Path, zone: str, step_s: int, slot_s: int, keys: dict[str, str], expected: str
) -> None:
    """Ten days of decimals in UTC; with gap filling, some rows are missing or implausible."""
    mended = "gaps" in keys
    starts = instants("2020-05-01 00:00", 10 * 24 * HOUR // step_s, step_s)
    kept = [i for i in range(len(starts)) if not (mended and i % 97 == 55)]
    loads = ["n/a" if mended and i % 89 == 13 else f"{(i * 37 % 500) / 7:.4f}" for i in kept]
    made = Village(tmp_path, zone=zone, first_day="2020-05-08", days=2, slot_s=slot_s)
    made.members = [("load_a", "pv_a")]
    made.keys |= {"time_zone": '"UTC"', "unit": '"kwh"', **keys}
    text = wide(
        [stamp(starts[i]) for i in kept], loads, [i % 24 for i in kept], names="load_a,pv_a"
    )
    assert digest(made.load(text)) == expected
