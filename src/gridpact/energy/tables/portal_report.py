"""Multi-row header of the Austrian data exchange's report.

The rows `MeteringpointID`, `Name`, `Energy direction`, the period and `Metercode` together identify
each column.
"""

import re
from collections import Counter
from typing import TYPE_CHECKING

from gridpact.energy.tables.timestamps import looks_like_a_time

if TYPE_CHECKING:
    from collections.abc import Sequence


def portal_header(
    rows: Sequence[tuple[int, list[str]]],
) -> tuple[int, list[str], list[str]] | None:
    """Build column names from the multi-row header of an EDA report; None for other files.

    Args:
        rows: the first rows of a file, each with its line number.
    Returns:
        the index of the last row before the readings, the name of each column, and the metering
        point of each column.

    >>> rows = [["MeteringpointID", "AT1"], ["Name", "ada"], ["Metercode", "Verbrauch (a) [KWH]"]]
    >>> portal_header(list(enumerate(rows, start=1)))
    (2, ['Metercode', 'ada Verbrauch [KWH]'], ['', 'AT1'])
    """
    places = {row[0].strip().lower(): place for place, (_, row) in enumerate(rows) if row}
    if not {"meteringpointid", "metercode"} <= places.keys():
        return None
    last = named = places["metercode"]
    # Rows with column totals and completeness may precede the first timestamp.
    while last + 1 < len(rows) and not looks_like_a_time(rows[last + 1][1][0]):
        last += 1
    codes = [re.sub(r" *\(.*?\)", "", code).strip() for code in rows[named][1]]
    points = rows[places["meteringpointid"]][1]
    members = rows[places["name"]][1] if "name" in places else points
    names = [
        f"{member.strip() or point.strip()} {code}"
        for member, point, code in zip(members, points, codes, strict=False)
    ]
    twice = Counter(names)
    # Columns of a member with two meters are distinguished by metering point.
    found = [
        name if twice[name] == 1 else f"{point.strip()} {code}"
        for name, point, code in zip(names, points, codes, strict=False)
    ]
    return last, [codes[0], *found[1:]], ["", *(point.strip() for point in points[1:])]
