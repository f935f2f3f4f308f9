"""The stations' files, which an operator publishes. They have intensities, and no powers."""

from datetime import UTC, datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import StoreError
from gridpact.core.files import write_durably
from gridpact.core.output_files import replace_output

if TYPE_CHECKING:
    from pathlib import Path

    import polars as pl

    from gridpact.energy.carbon.stations.table import Station
    from gridpact.energy.carbon.stations.tracing import StationCarbon

FOLDER = "stations"
COLUMNS = ("start", "incoming (g CO2/kWh)", "street (g CO2/kWh)")


def name_file(station: Station) -> str:
    """Return the path of a station's file within the output folder."""
    return f"{FOLDER}/{station.file_stem}.csv"


def write_station_files(folder: Path, result: StationCarbon) -> Path:
    """Write the period's rows into each station's file, and return the files' folder.

    Rows of other periods stay, because a community may import a file only once a month.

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
                frame = _add_published_rows(frame, folder / name_file(station))
                write_durably(aside / name_file(station), frame.write_csv().encode())
        except OSError as error:
            raise StoreError(f"{folder}: cannot be written: {error.strerror}") from error
    return folder / FOLDER


def _add_published_rows(frame: pl.DataFrame, path: Path) -> pl.DataFrame:
    """Return the new rows together with those of the published file outside their period."""
    import polars as pl

    try:
        published = pl.read_csv(path.read_bytes(), schema_overrides=frame.schema).select(COLUMNS)
    except FileNotFoundError, pl.exceptions.PolarsError:
        return frame  # `replace_output` keeps a foreign file under another name.
    starts = frame["start"]  # All are in UTC, so they sort as text.
    others = published.filter(~pl.col("start").is_between(pl.lit(starts[0]), pl.lit(starts[-1])))
    return pl.concat([others, frame]).sort("start")
