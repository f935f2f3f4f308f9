"""Measure the memory and processor time with which the inbox imports grid operators' messages.

    python -m tools.measure_messages [DAYS]

A new community has 100 metering points, a tenth of them plants. Its inbox gets one Austrian message
with the allocation for each point and day, by default for a year, and `community inbox` runs once.
"""

import json
import resource
import subprocess
import sys
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.community_folder import new_office
from tests.support.operator_messages import consumption_record, invent_day

POINTS = {f"AT{number:031}": number % 10 == 0 for number in range(1, 101)}
"""Whether each metering point feeds in."""
FIRST, CREATED = date(2025, 1, 1), datetime(2026, 1, 1, 6, tzinfo=UTC)


def write_day(inbox: Path, day: date) -> None:
    """Write a day's messages. All consumers have the same values, and so have all plants."""
    # Large consumers, because Python needs more memory for integers above 256.
    taken, given = (
        {start: 4 * wh for start, wh in invent_day("", day, feeds_in=feeds_in).items()}
        for feeds_in in (False, True)
    )
    allocated = {start: min(wh, given[start] // 9) for start, wh in taken.items()}
    sold = {start: 9 * wh for start, wh in allocated.items()}
    consumer = consumption_record("POINT", taken, CREATED, shared=allocated)
    plant = consumption_record("POINT", given, CREATED, feeds_in=True, shared=sold)
    for point, feeds_in in POINTS.items():
        message = (plant if feeds_in else consumer).replace(b"POINT", point.encode())
        (inbox / f"{day}-{point}.xml").write_bytes(message)


def main(day_count: int = 365) -> None:
    """Print the cost of one run of the inbox."""
    rows = [
        f"Member {point[-3:]};{point};{'generation' if feeds_in else 'consumption'}"
        for point, feeds_in in POINTS.items()
    ]
    with TemporaryDirectory() as parent:
        folder = new_office(
            Path(parent), "\n".join(["name;metering point;direction", *rows])
        ).folder
        (folder / "inbox").mkdir()
        for number in range(day_count):
            write_day(folder / "inbox", FIRST + timedelta(number))
        command = [sys.executable, "-m", "gridpact", "community", "inbox", str(folder)]
        output = subprocess.check_output([*command, "--min-age", "0", "--json"])
    report, usage = json.loads(output), resource.getrusage(resource.RUSAGE_CHILDREN)
    settled = {day for item in report["imported"] for day in item["settled"]}
    print(f"{len(settled)} of {day_count} days settled, {len(report['held'])} messages held")
    print(f"peak memory: {usage.ru_maxrss * 1024 // 10**6} MB")  # Linux counts in KiB.
    print(f"processor time: {usage.ru_utime + usage.ru_stime:.0f} s")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
