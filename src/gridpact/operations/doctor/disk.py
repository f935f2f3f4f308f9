"""Checks of the free disk space against the ledger's size and growth, and of damaged files."""

import shlex
import shutil
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from gridpact.core.files import walk_files
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.node.engine import clock
from gridpact.node.membership.layout import LEDGER
from gridpact.node.office_copy.store import CopyStore
from gridpact.operations.doctor.facts import LedgerFacts
from gridpact.operations.doctor.findings import Finding

FREE_BYTES_MIN = 500 * 10**6
"""Free space below which the disk counts as full, as in the alert GridpactDiskFull."""
DAYS_ERROR, DAYS_WARNING = 14, 90
_REMEDY = "Enlarge the disk, or move logs and backups to another one."


def check_disk(folder: Path, ledger: LedgerFacts | None) -> Iterator[Finding]:
    """Check the free space, and estimate how long it lasts."""
    free, size = shutil.disk_usage(folder).free, _measure_bytes(folder)
    message = f"{_format_bytes(free)} are free, and the folder has {_format_bytes(size)}."
    if free < FREE_BYTES_MIN:
        yield Finding("space", "error", f"{message} A full disk stops the node.", _REMEDY)
    elif free < (needed := 2 * _measure_bytes(folder / LEDGER)):
        message += f" An erasure needs {_format_bytes(needed)} to rewrite the ledger."
        yield Finding("space", "warning", message, _REMEDY)
    else:
        yield Finding("space", "ok", message)
    age_days = 0 if ledger is None else _compute_age_days(ledger)
    if age_days < 1:
        yield Finding("growth", "ok", "The growth is unknown until a dated block is a day old.")
        return
    days = free * age_days / size
    duration = "more than ten years" if days > 3653 else f"{days:.0f} days"
    message = (
        f"The folder has grown by {_format_bytes(size / age_days)} a day over {age_days:.0f} days, "
        f"so the free space lasts {duration}."
    )
    if days >= DAYS_WARNING:
        yield Finding("growth", "ok", message)
    else:
        yield Finding("growth", "error" if days < DAYS_ERROR else "warning", message, _REMEDY)


def check_office_files(folder: Path) -> Iterator[Finding]:
    """Report the office's files that failed their check when they were to go to the partners."""
    if names := CopyStore(folder, b"").read_damage():
        files = ", ".join(names[:5]) + (", …" if names[5:] else "")
        message = f"These files are damaged, changed or missing: {files}."
        remedy = f"`gridpact community copy {shlex.quote(str(folder))}` shows the remedy."
        yield Finding("damaged-files", "warning", message, remedy)


def _compute_age_days(ledger: LedgerFacts) -> float:
    """Return the real time since the oldest dated block."""
    rehearsal = ledger.genesis.rehearsal
    if ledger.first_block_s is None or clock.is_stepped(ledger.genesis):
        return 0
    now_s = clock.compute_market_time_s(ledger.genesis, clock.read_wall_s())
    return (now_s - ledger.first_block_s) / (rehearsal.speed if rehearsal else 1) / SECONDS_PER_DAY


def _measure_bytes(folder: Path) -> int:
    total = 0
    for path in walk_files(folder):
        with suppress(OSError):  # a running node deletes temporary files
            total += path.lstat().st_size
    return total


def _format_bytes(count: float) -> str:
    """Format a size with a decimal unit.

    >>> _format_bytes(12_345_678_900), _format_bytes(2_400)
    ('12.3 GB', '2.4 kB')
    """
    unit, size = next(
        ((unit, size) for unit, size in (("GB", 1e9), ("MB", 1e6)) if count >= size), ("kB", 1e3)
    )
    return f"{count / size:,.1f} {unit}"
