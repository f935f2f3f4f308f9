"""Tables with the header and the delimiter that their format profile states."""

from contextlib import suppress
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError
from gridpact.energy.metering.catalogue import find_profile, fits
from gridpact.energy.metering.settings import DELIMITERS
from gridpact.energy.tables.csv_table import CsvTable

if TYPE_CHECKING:
    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table


def apply_stated_header(table: Table, options: ReadOptions) -> Table:
    """Return the table as its chosen or confirmed profile describes it.

    Raises:
        InputError: the chosen profile is invalid, or the table lacks a row that it states.
    """
    if name := options.settings.get("profile"):
        return restate(table, find_profile(name))
    # Most profiles state nothing of this, and then none needs to be tried here.
    if any(p.header_row is not None or p.first_row or p.delimiter for p in options.confirmed):
        for profile in options.confirmed:
            with suppress(InputError):
                if fits(profile, restated := restate(table, profile)):
                    return restated
    return table


def restate(table: Table, profile: FormatProfile) -> Table:
    """Return the table with a profile's delimiter, header and first row."""
    if profile.delimiter and isinstance(table, CsvTable):
        table = CsvTable(table.path, DELIMITERS.get(profile.delimiter, " "), ())
    if profile.header_row is None and profile.first_row is None:
        return table
    return table.with_header(profile.header_row, profile.first_row)
