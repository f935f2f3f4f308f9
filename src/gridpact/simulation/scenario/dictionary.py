"""Scenarios given as dictionaries, whose profiles and prices may be polars or pandas data frames.

A dictionary is converted to the content of a scenario file, in which a frame takes the place of a
path, so that both pass the same checks as files do.
"""

import hashlib
import math
import os
from collections.abc import Mapping
from contextlib import suppress
from datetime import date, datetime
from pathlib import Path
from typing import Any

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.named_frame import NamedFrame
from gridpact.energy.metering.file_format import UNITS
from gridpact.energy.tables.data_frames import convert_frame
from gridpact.simulation.scenario.tariffs import SERIES_KEYS

DICTIONARY = Path("scenario")
"""Placeholder file name of a dictionary in messages. Its paths start at the current folder."""
FRAME = "profiles.frame"
"""The key of the data frame, and its name in messages and manifests."""
DATE_KEYS = frozenset({"first_day", "from", "to", "commissioned"})
FILE_KEYS = ("source", "file", "profile", "delimiter", "decimal", "dates")


def convert_dictionary(scenario: Mapping[str, Any]) -> dict[str, Any]:
    """Return a dictionary as the content of a scenario file, with frames as `NamedFrame`.

    Raises:
        InputError: the frame's unit or time zone is not stated, or it has no time column.
    """
    content: dict[str, Any] = _convert_value("", scenario)
    profiles = content.get("profiles")
    if isinstance(profiles, dict) and "frame" in profiles:
        content["profiles"] = _convert_profiles(profiles)
    elif hasattr(profiles, "columns"):
        message = 'is a data frame without a unit; write {"frame": FRAME, "unit": "kwh"}'
        raise InputError([Problem(f"{DICTIONARY}: profiles", message)])
    owners = {"": content, "population.": content.get("population")}
    if isinstance(rows := content.get("participant"), list):
        owners |= {f"participant[{number}].": row for number, row in enumerate(rows, 1)}
    for prefix, owner in owners.items():
        tariff = owner.get("tariff") if isinstance(owner, dict) else None
        for key in SERIES_KEYS:
            series = tariff.get(key) if isinstance(tariff, dict) else None
            if isinstance(series, dict) and "frame" in series:
                _convert_prices(series, f"{prefix}tariff.{key}.frame")
    return content


def _convert_prices(table: dict[str, Any], name: str) -> None:
    """Put a price series' frame in the place of its file; a pandas `Series` is one column."""
    if "file" in table:
        raise InputError([Problem(f"{DICTIONARY}: {name}", "replaces file; remove one")])
    given = table.pop("frame")
    given = given.to_frame("price") if hasattr(given, "to_frame") else given
    frame = convert_frame(given, f"{DICTIONARY}: {name}")
    zoned = pl.col(pl.Datetime(time_zone="*"))
    times = zoned.dt.convert_time_zone("UTC").dt.strftime("%Y-%m-%d %H:%M:%S%.fZ")
    table["file"] = _name_frame(name, frame.with_columns(times), given)


def _name_frame(name: str, frame: pl.DataFrame, given: Any) -> NamedFrame:
    text = frame.write_csv(float_scientific=False)
    labels = range(len(frame)) if isinstance(given, pl.DataFrame) else given.index
    return NamedFrame(name, hashlib.sha256(text.encode()).hexdigest(), frame, labels)


def _convert_value(key: str, value: Any) -> Any:
    """Convert a scenario dictionary's value to the plain types that a TOML parser would return."""
    if isinstance(value, Mapping):
        return {str(name): _convert_value(str(name), item) for name, item in value.items()}
    if isinstance(value, list | tuple):
        return [_convert_value(key, item) for item in value]
    if isinstance(value, np.generic):
        value = value.item()
    if isinstance(value, float) and math.isclose(value, round(value, 6), rel_tol=1e-14):
        return round(value, 6)  # 0.1 * 3 is 0.30000000000000004, but a price has six decimals.
    if key in DATE_KEYS and isinstance(value, datetime):
        if value.hour or value.minute or value.second:
            message = f"{value} is not at midnight; pass a day, such as its .date()"
            raise InputError([Problem(f"{DICTIONARY}: {key}", message)])
        return value.date()
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if key in DATE_KEYS and isinstance(value, str):
        with suppress(ValueError):  # The loader reports other texts, or reads a time of day.
            return date.fromisoformat(value) if "-" in value else value
    return value


def _convert_profiles(table: dict[str, Any]) -> dict[str, Any]:
    """Return a [profiles] table with its frame in the place of a file."""
    problems = {
        key: "applies only to files, not to a data frame; remove it"
        for key in FILE_KEYS
        if key in table
    }
    if "unit" not in table:
        problems["unit"] = f"is missing, and is never guessed; add one of: {', '.join(UNITS)}"
    given = table.pop("frame")
    frame = convert_frame(given, f"{DICTIONARY}: {FRAME}")
    times = {name: kind for name, kind in frame.schema.items() if isinstance(kind, pl.Datetime)}
    column = table.get("time_column", next(iter(times)) if len(times) == 1 else None)
    if not isinstance(column, str) or column not in times:
        problems["time_column"] = (
            f"must name a column of datetimes; the frame has: {', '.join(times) or 'none'}; "
            "convert a column of text with str.to_datetime or pandas.to_datetime"
        )
    elif times[column].time_zone is None and "time_zone" not in table:
        problems["time_zone"] = (
            f"is missing, and the times in column {column} have none; add it, such as "
            '"Europe/Berlin" or "UTC", or give the column a time zone'
        )
    if problems:
        raise InputError([Problem(f"{DICTIONARY}: profiles.{k}", v) for k, v in problems.items()])
    column = str(column)
    time, offset = pl.col(column), ""
    if times[column].time_zone is not None:
        time, offset = time.dt.convert_time_zone("UTC"), "Z"
    frame = frame.with_columns(
        time.dt.strftime(f"%Y-%m-%d %H:%M:%S%.f{offset}"),
        pl.col(pl.Float32, pl.Float64).fill_nan(None),  # pandas marks a gap with NaN
    )
    notation = {"decimal": ".", "time_column": column}
    return {
        "label": "start",
        **table,
        **notation,
        "source": "csv",
        "file": _name_frame(FRAME, frame, given),
    }
