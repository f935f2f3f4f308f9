"""Recorder of format profiles that users write, each with a file in the layout that it states."""

import json
from pathlib import Path
from typing import Any

from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import Flag, ReadOptions

HOURS = range(24)
USED = 'name = "used", role = "import", unit = "wh"'
TIMED = 'time.columns = ["time"]\n'
LAYOUTS = {
    "rows": (
        'header_row = 2\nfirst_row = 4\ndelimiter = "space"\ntime.columns = ["y", "m", "d", "h"]',
        USED,
        ["export", "y m d h used", "- - - - Wh"]
        + [f"2024 6 3 {hour} {300 + 7 * hour}" for hour in HOURS],
    ),
    "counted": (
        'header_row = 0\ntime.first = "2024-06-03 00:00"\ntime.seconds = 3600',
        'name = "column 1", role = "import", unit = "mw"',
        [f"0.000{310 + hour}" for hour in HOURS],
    ),
    "pattern": (
        TIMED + 'time.pattern = "%d.%m.%Y * %H:%M"',
        USED,
        ["time,used", *(f"03.06.2024 E {hour:02}:00,{320 + 3 * hour}" for hour in HOURS)],
    ),
    "down": (
        TIMED + 'time.kind = "down"\nheader_row = 1',
        'name = "2024-*", role = "import", unit = "wh"',
        ["time,2024-06-03,2024-06-04"]
        + [f"{hour:02}:00,{330 + hour},{430 + 2 * hour}" for hour in HOURS],
    ),
    "irregular": (
        TIMED + "time.irregular = true\ntime.minutes = 60",
        USED,
        ["time,used"]
        + [
            f"2024-06-03 {hour:02}:{at:02},{90 + hour + at}" for hour in HOURS for at in (0, 22, 41)
        ],
    ),
    "daylight": (
        TIMED + "time.omits_zeros = true",
        'name = "made", file = "day*", role = "export", unit = "wh"',
        ["time,made"]
        + [f"2024-06-0{day} {hour:02}:00,{90 * hour}" for day in (3, 4) for hour in range(6, 20)],
    ),
    "spring": (
        TIMED + 'time.fixed_day = "drop"',
        USED,
        ["time,used", *(f"2024-03-31 {hour:02}:00,{350 + hour}" for hour in HOURS)],
    ),
}
"""The keys, the column rule and the rows of each layout."""


def read_layouts(folder: Path) -> dict[str, Any]:
    """Return the first slot and the energies that each profile gives for its file."""
    results = {}
    for path in sorted(folder.glob("*.toml")):
        options = ReadOptions("Europe/Vienna", {"profile": str(path)})
        data = read_meter_files([path.with_suffix(".csv")], options)
        (series,) = data.series
        energies = series.energy_wh[series.flags != Flag.MISSING].tolist()
        results[path.stem] = {"start_s": int(data.starts_s[0]), "energy_wh": energies}
    return results


def record(folder: Path) -> None:
    for name, (keys, rule, rows) in LAYOUTS.items():
        profile = f'sender = "{name}"\n{keys}\ncolumns = [{{ {rule}, meter = "home" }}]\n'
        (folder / f"{name}.toml").write_text(profile, "utf-8")
        (folder / f"{name}.csv").write_text("\n".join(rows) + "\n", "utf-8")
    (folder / "expected.json").write_text(json.dumps(read_layouts(folder)) + "\n")
