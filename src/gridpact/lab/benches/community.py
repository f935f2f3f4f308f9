"""Benchmark of running a community: meter imports, monthly invoices and a final audit."""

import csv
import dataclasses
import re
import subprocess
import sys
from collections import defaultdict
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.scratch import scratch_folder
from gridpact.lab.benches.day import Figures, through_the_year
from gridpact.lab.invoice_sender import fill_in_sender
from gridpact.lab.resource_usage import processor_s
from gridpact.simulation.scenario import builtin_scenario, load_profiles

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

START = datetime(2025, 1, 1)  # noqa: DTZ001 (as files have it)
"""The profiles are from 2016, but a full year of them must start on the first of a month."""
SLOT = timedelta(minutes=15)
ANSWER = re.compile(r"--accept unusual_amount\S*")
"""Many homes of the village have the same profile, which looks like a copied column."""


def bench_community(days: int = 31) -> dict[str, Figures]:
    """Run the built-in village as a community through the CLI, one process per command.

    Args:
        days: 1..365; a month is closed once all of its days are imported.

    Returns:
        CPU seconds of each command over all days, where one `import` takes all of a month's files
        except the last; the longest import of such a last file, which represents a daily import;
        and the disk usage of the input files, the ledger and the whole folder.
    """
    # A fixed offset avoids DST days.
    village = dataclasses.replace(builtin_scenario(), time_zone="+01:00")
    profiles = load_profiles(through_the_year(village, days))
    net_wh = profiles.load_wh - profiles.pv_wh
    spent: defaultdict[str, float] = defaultdict(float)
    a_day_s = 0.0
    with scratch_folder() as here:
        folder, files = here / "community", here / "files"
        files.mkdir()

        def run(name: str, *rest: object) -> float:
            before = processor_s()
            command = map(str, (sys.executable, "-m", "gridpact", "community", name, folder, *rest))
            done = subprocess.run(list(command), check=False, capture_output=True, text=True)  # noqa: S603
            if "--accept" not in rest and (answer := ANSWER.search(done.stderr)):
                return run(name, *rest, *answer[0].split())
            sys.stderr.write(done.stderr)
            done.check_returncode()
            spent[f"{name}_s"] += (seconds := processor_s() - before)
            return seconds

        run("init", "--name", "Village", "--unsealed", "--time-zone", "UTC")
        fill_in_sender(folder / "community.toml")
        write_members(here / "members.csv", len(net_wh))
        run("members", here / "members.csv")
        paths = []
        for number, (first, end) in enumerate(profiles.days):
            day = START + timedelta(days=number)
            tomorrow = day + timedelta(days=1)
            paths.append(files / f"{day:%Y-%m-%d}.csv")
            write_day(paths[-1], day, net_wh[:, first:end])
            if tomorrow.day == 1 or number == days - 1:
                if before_last := paths[:-1]:
                    run("import", *before_last)
                a_day_s = max(a_day_s, run("import", paths[-1]))
                paths.clear()
            if tomorrow.day == 1:
                run("close", f"{day:%Y-%m}", "--date", f"{tomorrow:%Y-%m-%d}")
        before = processor_s()
        command = [sys.executable, "-m", "gridpact", "ledger", "audit", str(folder / "ledger")]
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


def _point(home: int, direction: int) -> str:
    return f"AT00300000000000000000000{home:07}{direction}"


def write_members(path: Path, homes: int) -> None:
    """Write a member table in which each home has a consumption and a generation point."""
    rows = [
        (f"Home {home}", _point(home, way), ("consumption", "generation")[way])
        for home in range(1, homes + 1)
        for way in (0, 1)
    ]
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file, delimiter=";").writerows([("name", "metering point", "direction"), *rows])


def write_day(path: Path, day: datetime, net_wh: IntArray) -> None:
    """Write one day of meter readings, in which a household either imports or exports."""
    points = [_point(home, direction) for home in range(1, len(net_wh) + 1) for direction in (0, 1)]
    with path.open("w", newline="", encoding="utf-8") as file:
        table = csv.writer(file, delimiter=";")
        table.writerow(["time", *points])
        for slot, energies_wh in enumerate(net_wh.T.tolist()):
            cells = (f"{max(0, side) / 1000:.3f}" for wh in energies_wh for side in (wh, -wh))
            table.writerow([f"{day + slot * SLOT:%Y-%m-%d %H:%M}", *cells])


def _size_mb(folder: Path) -> float:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file()) / 2**20
