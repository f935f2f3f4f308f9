"""Benchmark of a market's monthly steps, with default terms, quarter hours and monthly files.

Each step is a command in a process of its own. A child's peak memory is at least that of its
parent, so this module imports little.
"""

import math
import os
import subprocess
import sys
from collections.abc import Iterator
from datetime import date, timedelta
from pathlib import Path
from random import Random
from tempfile import TemporaryFile

from gridpact.core.errors import GridpactError
from gridpact.core.scratch import scratch_folder
from gridpact.lab.invoice_sender import fill_in_sender
from gridpact.lab.resource_usage import peak_memory_mb

START = date(2016, 4, 1)
FILE_DAY = 10
"""Day of the month on which the previous month's readings arrive."""
MEMBERS_PER_PLANT = 4
_SLOTS, _SUNRISE, _SUNSET = 96, 24, 76


def bench_market_life(members: int = 100, months: int = 2) -> dict[str, dict[str, float]]:
    """Run an auction month by month, and then back up, snapshot, restore and audit its ledger.

    Returns:
        The CPU seconds and peak MiB of each step and the sizes on disk, by month and at the end.

    Raises:
        GridpactError: a step failed, for example on a full disk.
    """
    results = {}
    with scratch_folder() as parent:
        folder = parent / "office"
        _found(folder, members)
        first = START
        for month in range(1, months + 1):
            end = (first + timedelta(days=32)).replace(day=1)
            results[f"{members} members, month {month}"] = _run_month(folder, members, first, end)
            first = end
        results[f"{members} members, at the end"] = _measure_upkeep(folder)
    return results


def _found(folder: Path, members: int) -> None:
    options = ("--name", "Village", "--language", "en", "--unsealed", "--market", "auction")
    clock = ("--start", START, "--time-zone", "UTC", "--rehearsal", "stepped")
    _measure("init", "community", "init", folder, *options, *clock)
    fill_in_sender(folder / "community.toml")
    table = folder.with_name("members.csv")
    table.write_text("".join(generate_members(members)), "utf-8")
    _measure("members", "community", "members", folder, table)
    # The agents forecast from this week until the first month's file arrives.
    _import_readings(folder, members, START - timedelta(days=9), START - timedelta(days=2))


def _run_month(folder: Path, members: int, first: date, end: date) -> dict[str, float]:
    arrival = end.replace(day=FILE_DAY)
    return {
        **_measure("trade", "community", "advance", folder, arrival),
        **_measure("status", "community", "status", folder),
        **_import_readings(folder, members, first, end),
        **_measure("settle", "community", "advance", folder, f"{arrival}T06:00"),
        **_measure("close", "community", "close", folder, f"{first:%Y-%m}"),
        "ledger_mb": sum(path.stat().st_size for path in folder.glob("ledger/**/*")) / 2**20,
    }


def _measure_upkeep(folder: Path) -> dict[str, float]:
    snapshot = folder.with_name("last.snapshot")
    return {
        **_measure("backup", "community", "backup", folder, folder.with_name("backups")),
        **_measure("snapshot", "ledger", "snapshot", folder / "ledger", "-o", snapshot),
        "snapshot_mb": snapshot.stat().st_size / 2**20,
        **_measure("restore", "ledger", "from-snapshot", snapshot, folder.with_name("restored")),
        **_measure("audit", "ledger", "audit", folder / "ledger"),
    }


def _import_readings(folder: Path, members: int, first: date, end: date) -> dict[str, float]:
    path = folder.with_name("readings.csv")
    with path.open("w", encoding="utf-8") as file:
        file.writelines(generate_readings(members, first, end))
    return _measure("import", "community", "import", folder, path)


def generate_members(members: int) -> Iterator[str]:
    """Yield the lines of a member table."""
    yield "Name,metering point,direction,plant kW,street,postcode,town\n"
    for number in range(1, members + 1):
        role = "consumption," if number % MEMBERS_PER_PLANT else "generation,5"
        yield f"Home {number},{_name_point(number)},{role},Weg {number},4020,Linz\n"


def generate_readings(members: int, first: date, end: date) -> Iterator[str]:
    """Yield the lines of a meter file. It has no seasons, so that all months trade alike."""
    rng = Random(first.toordinal())
    yield "meter,start,import_wh,export_wh\n"
    for day in map(date.fromordinal, range(first.toordinal(), end.toordinal())):
        sky = rng.uniform(0.3, 1)
        for slot in range(_SLOTS):
            start = f"{day}T{slot // 4:02}:{slot % 4 * 15:02}:00+00:00"
            sun = sky * max(0, math.sin((slot - _SUNRISE) / (_SUNSET - _SUNRISE) * math.pi))
            for number in range(1, members + 1):
                if number % MEMBERS_PER_PLANT:
                    cells = f"{rng.randint(30, 200)},"
                else:
                    cells = f",{round(900 * sun * rng.uniform(0.8, 1))}"
                yield f"{_name_point(number)},{start},{cells}\n"


def _name_point(number: int) -> str:
    return f"AT003{number:028}"


def _measure(step: str, *arguments: object) -> dict[str, float]:
    """Run a command, and return its CPU time and peak memory under the step's name."""
    with (
        TemporaryFile("w+", encoding="utf-8", errors="replace") as output,
        subprocess.Popen(  # noqa: S603
            [sys.executable, "-m", "gridpact", *map(str, arguments)],
            env=os.environ | {"OPENBLAS_NUM_THREADS": "1"},  # Idle threads would count as work.
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
        ) as child,
    ):
        _, status, usage = os.wait4(child.pid, 0)
        if code := os.waitstatus_to_exitcode(status):
            output.seek(0)
            raise GridpactError(
                f"The step `{step}` ended with code {code}: {output.read()[-1500:]}"
            )
    return {f"{step}_s": usage.ru_utime + usage.ru_stime, f"{step}_peak_mb": peak_memory_mb(usage)}
