"""CSV files that spreadsheets open as text."""

import csv
import io
from collections.abc import Iterable


def csv_bytes(rows: Iterable[Iterable[object]], separator: str = ",") -> bytes:
    """Return rows as CSV in UTF-8 with a byte order mark, so that Excel reads umlauts correctly."""
    stream = io.StringIO()
    csv.writer(stream, delimiter=separator).writerows(rows)
    return stream.getvalue().encode("utf-8-sig")
