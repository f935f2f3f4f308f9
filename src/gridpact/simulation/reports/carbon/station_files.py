"""The stations' files, which an operator publishes. They have intensities, and no powers."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import StoreError
from gridpact.core.files import write_durably
from gridpact.core.output_files import replace_output

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.energy.carbon.stations.table import Station
    from gridpact.energy.carbon.stations.tracing import StationCarbon

FOLDER = "stations"
COLUMNS = ("start", "incoming (g CO2/kWh)", "street (g CO2/kWh)")


def name_file(station: Station) -> str:
    """Return the path of a station's file within the output folder."""
    return f"{FOLDER}/{station.file_stem}.csv"


def write_station_files(folder: Path, result: StationCarbon) -> Path:
    """Write a file for each station in place of the earlier ones, and return their folder.

    Raises:
        StoreError: the write failed; the earlier files are unchanged.
    """
    import polars as pl

    starts = pl.Series(
        [datetime.fromtimestamp(start_s, UTC).isoformat() for start_s in result.starts_s.tolist()]
    )
    with replace_output(folder, "carbon stations", is_served=True) as aside:
        try:
            (aside / FOLDER).mkdir()
            for column, station in enumerate(result.stations):
                grams = (
                    pl.Series(np.rint(values[:, column]), nan_to_null=True).cast(pl.Int32)
                    for values in (result.incoming, result.street)
                )
                frame = pl.DataFrame(dict(zip(COLUMNS, (starts, *grams), strict=True)))
                write_durably(aside / name_file(station), frame.write_csv().encode())
        except OSError as error:
            raise StoreError(f"{folder}: cannot be written: {error.strerror}") from error
    return folder / FOLDER
