"""What a community in operation costs: meter files, documents each month, an audit at the end."""

from __future__ import annotations

import csv
import dataclasses
import subprocess
import sys
import tempfile
from collections import defaultdict
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.lab.benches.day import Figures, processor_s, through_the_year
from gridpact.simulation.scenario import builtin_scenario, load_profiles

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

START = datetime(2025, 1, 1)  # noqa: DTZ001 (as files have it)
"""The profiles are of 2016, but a year of them has to begin with a month."""
SENDER = {
    "street": "Hauptplatz 1",
    "town": "Wien",
    "tax_number": "12 345/6789",
    "iban": "AT611904300234573201",
}
"""What documents need."""
SLOT = timedelta(minutes=15)


def bench_community(days: int = 31) -> dict[str, Figures]:
    """Run a community of the homes of the built-in village by its commands, a process for each.

    Args:
        days: 1..365; a month is closed when all of its days are in.
    Returns:
        processor seconds of each command over all days, with one `import` for a month's files but
        the last; most that a last one took, as each does where they are imported daily; and what
        lies on the disk: the files that came in, the ledger, the whole folder.
    """
    village = dataclasses.replace(builtin_scenario(), time_zone="+01:00")  # without long days
    profiles = load_profiles(through_the_year(village, days))
    net_wh = profiles.load_wh - profiles.pv_wh
    spent: defaultdict[str, float] = defaultdict(float)
    a_day_s = 0.0
    with tempfile.TemporaryDirectory() as place:
        here = Path(place)
        folder, files = here / "community", here / "files"
        files.mkdir()

        def run(name: str, *rest: object) -> float:
            before = processor_s()
            command = map(str, (sys.executable, "-m", "gridpact", "community", name, folder, *rest))
            subprocess.run(list(command), check=True, stdout=subprocess.DEVNULL)  # noqa: S603
            spent[f"{name}_s"] += (seconds := processor_s() - before)
            return seconds

        run("init", "--name", "Village", "--unsealed", "--time-zone", "UTC")
        settings = (folder / "community.toml").read_text("utf-8")
        for field, value in SENDER.items():
            settings = settings.replace(f'{field} = ""', f'{field} = "{value}"')
        (folder / "community.toml").write_text(settings, "utf-8")
        _write_members(here / "members.csv", len(net_wh))
        run("members", here / "members.csv")
        paths = []
        for number, (first, end) in enumerate(profiles.days):
            day = START + timedelta(days=number)
            tomorrow = day + timedelta(days=1)
            paths.append(files / f"{day:%Y-%m-%d}.csv")
            _write_day(paths[-1], day, net_wh[:, first:end])
            if tomorrow.day == 1 or number == days - 1:
                if before_last := paths[:-1]:
                    run("import", *before_last)
                a_day_s = max(a_day_s, run("import", paths[-1]))
                paths.clear()
            if tomorrow.day == 1:
                run("close", f"{day:%Y-%m}", "--date", f"{tomorrow:%Y-%m-%d}")
        before = processor_s()
        command = [sys.executable, "-m", "gridpact", "audit", str(folder / "ledger")]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)  # noqa: S603
        audit_s = processor_s() - before
        figures = {
            **spent,
            "all_commands_s": sum(spent.values()),
            "import_of_a_day_s": a_day_s,
            "audit_s": audit_s,
            "files_mb": _size_mb(files),
            "ledger_mb": _size_mb(folder / "ledger"),
            "folder_mb": _size_mb(folder),
        }
    return {f"{len(net_wh)} homes x {days} days": figures}


def _point(home: int, way: int) -> str:
    return f"AT00300000000000000000000{home:07}{way}"


def _write_members(path: Path, homes: int) -> None:
    rows = [
        (f"Home {home}", _point(home, way), ("consumption", "generation")[way])
        for home in range(1, homes + 1)
        for way in (0, 1)
    ]
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file, delimiter=";").writerows([("name", "metering point", "direction"), *rows])


def _write_day(path: Path, day: datetime, net_wh: IntArray) -> None:
    """Write what meters saw on a day: each home either takes energy or gives it."""
    points = [_point(home, way) for home in range(1, len(net_wh) + 1) for way in (0, 1)]
    with path.open("w", newline="", encoding="utf-8") as file:
        table = csv.writer(file, delimiter=";")
        table.writerow(["time", *points])
        for slot, energies_wh in enumerate(net_wh.T.tolist()):
            seen = (f"{max(0, side) / 1000:.3f}" for wh in energies_wh for side in (wh, -wh))
            table.writerow([f"{day + slot * SLOT:%Y-%m-%d %H:%M}", *seen])


def _size_mb(folder: Path) -> float:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file()) / 2**20
