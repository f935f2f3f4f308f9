"""Recognition of files that repeat a detected format, such as the daily files of a month."""

from __future__ import annotations

import re
from statistics import median
from typing import TYPE_CHECKING

from gridpact.energy.metering.profile import Role

if TYPE_CHECKING:
    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.tables.table import Table

SCALE_RATIO_MAX = 10
"""Factor by which the typical values of two days may differ. Another unit makes it 1,000."""
ROW_STEP = 4
"""Every fourth row gives the scale as well as all do."""
_POSITIVE = re.compile(r"(?=.*[1-9])\d+(?:[.,]\d+)?")


def is_reusable(table: Table, profile: FormatProfile) -> bool:
    """Test whether a detected profile can serve for later files with the same header.

    Every column must hold the interval energy of a meter that it names. Decisions about sums,
    parts, registers and file names rest on one file's evidence, and are made anew for each file.
    """
    return (
        not profile.recognise.files
        and len(profile.time.columns) + len(profile.columns) == len(table.header)
        and all(
            rule.meter and not rule.where and rule.values == "interval" for rule in profile.columns
        )
        and not any(rule.role in {Role.UNUSED, Role.NET} for rule in profile.columns)
    )


def is_repetition(first: Table, later: Table) -> bool:
    """Test whether two tables have the same header and values of the same order of magnitude."""
    if (first.header, first.preamble) != (later.header, later.preamble):
        return False
    low, high = sorted(map(_estimate_scale, (first, later)))
    return high < SCALE_RATIO_MAX * low


def _estimate_scale(table: Table) -> float:
    """Return the median of the distinct positive numbers in the first rows, or 0 without any."""
    cells = filter(_POSITIVE.fullmatch, set().union(*table.sample[::ROW_STEP]))
    return median([float(cell.replace(",", ".")) for cell in cells] or [0.0])
