"""Reference of a run's tables, from their definitions and the docstrings below them."""

import re
from collections.abc import Iterator

from tools.reference.markdown import format_table, read_constant_docstrings

from gridpact.simulation.reports.export import (
    bill_columns,
    carbon_columns,
    columns,
    consensus_columns,
    device_columns,
)
from gridpact.simulation.reports.export.table_files import TABLES

_ENTRY = re.compile(r"(?m)^    (?=\S)")
"""Start of an entry under `Columns:`, such as `cuts, violations: ...`."""


def describe_run_tables() -> Iterator[str]:
    """Yield a section for each table, with all its columns and the meanings that it gives."""
    docstrings = {}
    for module in (columns, bill_columns, carbon_columns, device_columns, consensus_columns):
        docstrings |= read_constant_docstrings(module)
    for table in (*TABLES, columns.ORDERS):
        summary, _, entries = docstrings[table.name.upper()].partition("\n\nColumns:\n")
        names = [column.name for column in table.columns]
        rows = []
        for entry in _ENTRY.split(entries)[1:]:
            subject, _, meaning = entry.partition(":")
            explained = re.findall(r"\w+", subject)
            if unknown := set(explained) - set(names):
                raise ValueError(f"The table {table.name} has no columns {sorted(unknown)}.")
            rows.append((", ".join(f"`{name}`" for name in explained), meaning))
        yield f"### `{table.name}`"
        yield " ".join(summary.split())
        yield f"Columns: `{', '.join(names)}`."
        yield format_table(("Columns", "Meaning"), rows)
