"""The workbook in which the Austrian data exchange hands energies to a community."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from pathlib import Path

from xlsxwriter import Workbook

TAKEN = "Gesamtverbrauch lt. Messung (bei Teilnahme gem. Erzeugung) [KWH]"
TAKEN_PART = "Verbrauch lt. Messung entsprechend dem Teilnahmefaktor je ZP und EC-ID [KWH]"
SHARE = "Anteil gemeinschaftliche Erzeugung [KWH]"
ALLOCATED = "Eigendeckung gemeinschaftliche Erzeugung [KWH]"
GIVEN = "Gesamte gemeinschaftliche Erzeugung [KWH]"
GIVEN_PART = "Erzeugung lt. Messung entsprechend dem Teilnahmefaktor und EC-ID [KWH]"
SURPLUS = "Gesamt/Überschusserzeugung, Gemeinschaftsüberschuss [KWH]"
SURPLUS_PART = "Restüberschuss bei EG und je ZP [KWH]"

Column = tuple[str, str, str]
"""Metering point, name of its owner, and what is counted."""


def write_report(
    path: Path,
    columns: Mapping[Column, Sequence[float | None]],
    first: datetime = datetime(2025, 6, 1),  # noqa: DTZ001 - a wall clock
    minutes: int = 15,
) -> Path:
    """Write an overview, then energies: a column of numbers and one of qualities for each."""
    with Workbook(path) as book:
        overview = book.add_worksheet("Übersicht")
        overview.write_column(0, 0, ["Zeitraum von", "Zeitraum bis"])
        overview.write_column(0, 1, ["01.06.2025", "30.06.2025"])
        sheet = book.add_worksheet("Energiedaten")
        sheet.write(
            0, 0, "Die Informationen in den Reports werden auf Basis der Datensätze erzeugt"
        )
        names = ["MeteringPointId", "Name", "Energydirection", "Period start", "MeterCode"]
        sheet.write_column(1, 0, [*names, "Data Completeness", "Spaltensumme"])
        rows = max(map(len, columns.values()))
        for row in range(rows):
            sheet.write(8 + row, 0, f"{first + timedelta(minutes=minutes * row):%d.%m.%Y %H:%M}")
        totals = {("TOTAL", "", code): [7.0] * rows for _, _, code in columns}
        for place, ((point, name, code), values) in enumerate({**columns, **totals}.items()):
            column = 1 + 2 * place
            way = (
                "GENERATION"
                if code in {GIVEN, GIVEN_PART, SURPLUS, SURPLUS_PART}
                else "CONSUMPTION"
            )
            sheet.write_column(
                1, column, [point, name, way, "01.06.2025 00:00:00", code, "100 %", 7.0]
            )
            sheet.write(1, column + 1, "MM")
            sheet.write_column(8, column, values)
            sheet.write_column(8, column + 1, ["L1" for _ in values])
    return path
