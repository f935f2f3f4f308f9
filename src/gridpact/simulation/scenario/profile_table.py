"""The [profiles] table of a scenario file: the source and format of load and generation data.

`docs/reference/meter-files.md` explains the keys.
"""

from dataclasses import replace
from glob import glob
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, shown
from gridpact.core.model import (
    DataPolicy,
    IntervalLabel,
    LongColumns,
    ProfileLayout,
    ProfileSource,
    ProfileUnit,
)
from gridpact.core.model.named_frame import NamedFrame
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.metering.catalogue import find_profile
from gridpact.energy.metering.file_format import UNITS
from gridpact.energy.metering.folders import files_in
from gridpact.energy.metering.series import list_known_columns
from gridpact.energy.metering.series_names import EXPORT, IMPORT, SUM
from gridpact.energy.metering.settings import DELIMITERS, REPEATS
from gridpact.energy.metering.stated_zone import choose_zone
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.table import missing_columns

if TYPE_CHECKING:
    from gridpact.energy.tables.table import Table
    from gridpact.energy.tables.toml_table import TableReader

SIMBENCH, CSV, PARQUET = "simbench", "csv", "parquet"
LAYOUTS = {
    "wide": ProfileLayout.WIDE,
    "long": ProfileLayout.LONG,
    "uci": ProfileLayout.UCI,
    "ausgrid": ProfileLayout.AUSGRID,
}
PUBLISHED = {
    ProfileLayout.UCI: ProfileSource(
        files=(),
        time_column="",
        time_zone="Europe/Lisbon",
        unit=ProfileUnit.KW,
        layout=ProfileLayout.UCI,
        label=IntervalLabel.END,
        delimiter=";",
        decimal=",",
        month_first=False,
    ),
    ProfileLayout.AUSGRID: ProfileSource(
        files=(),
        time_column="date",
        time_zone="Australia/Sydney",
        unit=ProfileUnit.KWH,
        layout=ProfileLayout.AUSGRID,
        label=IntervalLabel.END,
        decimal=".",
        month_first=False,
    ),
}
"""Published data sets with a fixed format."""
COLUMN_KEYS = (
    "meter_column",
    "value_column",
    "import_column",
    "export_column",
    "quality_column",
)
TEXT_KEYS = ("delimiter", "decimal")
FORM_KEYS = ("time_column", "dates", "unit", "values", "label", *TEXT_KEYS, *COLUMN_KEYS)
"""Keys that describe a file's format, for layouts that do not fix it."""
POLICY_KEYS = ("split", "gaps", "duplicates", "absurd", "highest_w")
FILE_KEYS = ("file", "profile", "move_plants", "format", "time_zone", *FORM_KEYS, *POLICY_KEYS)
DECIMALS = {".": ".", ",": ","}
LABELS = {"start": IntervalLabel.START, "end": IntervalLabel.END}
DATES = {"day_first": False, "month_first": True}
VALUES = {"interval": False, "total": True}
GAPS = ("refuse", "substitute", "leave")
REFUSE_OR_SUBSTITUTE = {"refuse": False, "substitute": True}
DEFAULT_VALUE, DEFAULT_IMPORT, DEFAULT_EXPORT = "energy_wh", "import_wh", "export_wh"


def read_zone(table: TableReader, default: str | None) -> str:
    """Read the name of a time zone; return UTC if it is invalid."""
    key = "time_zone"
    text = table.text(key, "an IANA name or an offset such as '+01:00'", default=default)
    try:
        parse_zone(text)
    except ValueError as error:
        if not table.faulty(key):
            table.problem(key, str(error))
        return "+00:00"
    return text


def read_profile_source(
    table: TableReader, folder: Path, time_zone: str
) -> tuple[ProfileSource, list[Table] | None]:
    """Read the profile source, and open its files if members refer to their columns.

    Paths are relative to `folder`.
    """
    kind = table.choice(
        "source",
        {word: word for word in (SIMBENCH, CSV, PARQUET)},
        default=CSV if table.has("file") else None,
    )
    if table.faulty("source"):
        # Without a valid source, it is unknown which other keys apply, so accept them all.
        for key in FILE_KEYS:
            table.has(key)
        kind = SIMBENCH
    elif kind == SIMBENCH:
        table.refuse(FILE_KEYS, 'it applies only to source = "csv" or "parquet"')
    if kind == SIMBENCH:
        table.finish()
        return ProfileSource((), "", "", ProfileUnit.RELATIVE), None
    files = _expand_files(table, folder)
    if table.has("profile"):
        source = _read_source_with_profiles(table, files, folder)
        table.finish()
        return source, None
    table.refuse(["move_plants"], "only a format profile says that a plant is modelled")
    layouts = LAYOUTS if kind == CSV else {word: LAYOUTS[word] for word in ("wide", "long")}
    layout = table.choice("format", layouts, default="wide")
    if layout in PUBLISHED:
        word = next(word for word, choice in LAYOUTS.items() if choice is layout)
        table.refuse(FORM_KEYS, f'format = "{word}" defines it')
        source = replace(
            PUBLISHED[layout],
            files=files,
            time_zone=read_zone(table, PUBLISHED[layout].time_zone),
            policy=_read_data_policy(table),
        )
    else:
        source = _read_custom_source(
            table, files, time_zone, parquet=kind == PARQUET, layout=layout
        )
    tables = []
    try:
        tables = [open_table(file, source.delimiter, list_known_columns(source)) for file in files]
    except InputError as error:
        for problem in error.problems:
            table.problem("file", str(problem))
    if tables:
        source = _with_values(table, source, tables[0])
        if layout not in PUBLISHED and not table.has("time_zone"):
            source = _with_stated_zone(table, source, tables)
    table.finish()
    known = tables and source.layout in {ProfileLayout.WIDE, ProfileLayout.UCI}
    return source, tables if known else None


def _expand_files(table: TableReader, folder: Path) -> tuple[Path | NamedFrame, ...]:
    """Expand a path, folder, glob pattern or list of these into files, sorted by name."""
    if table.has("file") and isinstance(frame := table.get_raw("file"), NamedFrame):
        return (frame,)
    files: dict[Path, None] = {}
    allowed = "a path relative to the scenario file, or a list of paths"
    named = table.text("file", allowed, joined="\0")
    for text in named.split("\0") if named else ():
        path = folder / text
        try:
            if not text:
                raise ValueError("a path cannot contain a NUL character")
            if path.is_dir():
                matches = files_in(path)
            elif any(sign in text for sign in "*?["):
                matches = sorted(map(Path, glob(str(path), recursive=True)))  # noqa: PTH207
            else:
                matches = [path]
        except (OSError, ValueError) as error:
            table.problem("file", f"{shown(text)} cannot be read: {error}; check the path")
            continue
        if not matches:
            message = f"{shown(text)} matches no file in {folder.resolve()}; check the path"
            table.problem("file", message)
        files |= dict.fromkeys(matches)
    return tuple(files)


def _read_source_with_profiles(
    table: TableReader, files: tuple[Path | NamedFrame, ...], folder: Path
) -> ProfileSource:
    """Read a source whose files are described by format profiles, which other keys override."""
    table.refuse(("format", "time_column", *COLUMN_KEYS), "the profile describes the columns")
    allowed = "the name of a bundled format profile, the path of a .toml file, or a list of these"
    names = table.text("profile", allowed, joined="\0").split("\0")
    formats = tuple(str(folder / n) if n.lower().endswith(".toml") else n for n in names)
    for name in () if table.faulty("profile") else formats:
        try:
            find_profile(name)
        except InputError as error:
            for problem in error.problems:
                table.problem(
                    "profile", problem.message if problem.where == "profile" else str(problem)
                )
    zone = read_zone(table, None) if table.has("time_zone") else ""
    move_plants = table.boolean("move_plants", default=False)
    source = ProfileSource(files, "", zone, None, formats=formats, move_plants=move_plants)
    return _read_notation(table, source)


def _read_custom_source(
    table: TableReader,
    files: tuple[Path | NamedFrame, ...],
    time_zone: str,
    *,
    parquet: bool,
    layout: ProfileLayout,
) -> ProfileSource:
    """Read the format of custom files; settings that are absent are detected from the files."""
    long = layout is ProfileLayout.LONG
    if not long:
        table.refuse(COLUMN_KEYS, 'it applies only to format = "long"')
    if parquet:
        table.refuse(TEXT_KEYS, "Parquet files have no delimiter or decimal mark")
    a_column = "the name of a column of the file"
    source = ProfileSource(
        files=files,
        time_column=table.text("time_column", a_column, default="", joined=SUM),
        time_zone=read_zone(table, time_zone),
        unit=None,
        layout=layout,
        long=LongColumns(
            meter=table.text("meter_column", a_column, default="meter"),
            values=(),
            quality=table.text("quality_column", a_column, default=""),
        )
        if long
        else None,
    )
    return _read_notation(table, source)


def _read_notation(table: TableReader, source: ProfileSource) -> ProfileSource:
    """Add the keys that say how times and numbers are written, and the policy for faulty data."""
    source = replace(
        source,
        unit=table.choice("unit", UNITS, default="kwh") if table.has("unit") else None,
        label=table.choice("label", LABELS, default="start") if table.has("label") else None,
        delimiter=_explicit_separator(
            table, "delimiter", table.choice("delimiter", DELIMITERS, default=",")
        ),
        decimal=_explicit_separator(
            table, "decimal", table.choice("decimal", DECIMALS, default=".")
        ),
        month_first=table.choice("dates", DATES, default="day_first")
        if table.has("dates")
        else None,
        total=table.choice("values", VALUES, default="interval"),
        policy=_read_data_policy(table),
    )
    if source.delimiter and source.delimiter == source.decimal:
        table.problem(
            "decimal",
            "',' is also the field delimiter; use two different characters; files with a "
            'decimal comma usually have delimiter = ";"',
        )
    return source


def _explicit_separator(table: TableReader, key: str, sign: str) -> str | None:
    """Return a separator that the scenario sets, or None if it is to be detected."""
    return sign if table.has(key) and not table.faulty(key) else None


def _with_values(table: TableReader, source: ProfileSource, file: Table) -> ProfileSource:
    """Add the value columns of a long-format file, and report missing columns."""
    if source.time_column and source.layout is not ProfileLayout.AUSGRID:
        times = [source.time_column]
        if file.column_index(source.time_column) < 0:
            times = source.time_column.split(SUM)
        for message in missing_columns(file, times).values():
            table.problem("time_column", str(message))
    if source.long is None:
        return source
    a_column = "the name of a column of the file"
    value = table.text("value_column", a_column, default="")
    imported = table.text("import_column", a_column, default="")
    exported = table.text("export_column", a_column, default="")
    if value and (imported or exported):
        table.problem(
            "value_column",
            "conflicts with import_column or export_column; allowed: one value per meter, or "
            "import and export; remove one of them",
        )
    if not (value or imported or exported):
        if file.column_index(DEFAULT_VALUE) >= 0:
            value = DEFAULT_VALUE
        else:
            imported, exported = DEFAULT_IMPORT, DEFAULT_EXPORT
            if file.column_index(DEFAULT_IMPORT) < 0 and file.column_index(DEFAULT_EXPORT) < 0:
                table.problem(
                    "value_column",
                    f"is missing, and {file.path.name} has neither {DEFAULT_VALUE} nor "
                    f"{DEFAULT_IMPORT} and {DEFAULT_EXPORT}; name the column with the values",
                )
                return source
    columns = {
        "value_column": value,
        "import_column": imported,
        "export_column": exported,
        "meter_column": source.long.meter,
        "quality_column": source.long.quality,
    }
    for key, column in columns.items():
        if column and not table.faulty(key):
            for message in missing_columns(file, [column]).values():
                table.problem(key, str(message))
    pairs = (("", value), (IMPORT, imported), (EXPORT, exported))
    values = tuple((suffix, column) for suffix, column in pairs if column)
    return replace(source, long=replace(source.long, values=values))


def _with_stated_zone(
    table: TableReader, source: ProfileSource, files: list[Table]
) -> ProfileSource:
    """Use the zone that the files state instead of the scenario's."""
    try:
        zones = {choose_zone(file, source): file.name for file in files}
    except InputError as error:
        table.problem("file", str(error.problems[0]))
        return source
    if len(zones) > 1:
        examples = " and ".join(f"{name} is in {zone}" for zone, name in zones.items())
        message = f"is missing, and {examples}; give the zone of all times without an offset"
        table.problem("time_zone", message)
    return replace(source, time_zone=next(iter(zones)))


def _read_data_policy(table: TableReader) -> DataPolicy:
    highest_w = table.integer("highest_w", 0, QUANTITY_MAX, default=0)
    gaps = table.choice("gaps", {name: name for name in GAPS}, default="refuse")
    return DataPolicy(
        substitute_gaps=gaps != "refuse",
        leave_gaps=gaps == "leave",
        substitute_absurd=table.choice("absurd", REFUSE_OR_SUBSTITUTE, default="refuse"),
        highest_w=highest_w if table.has("highest_w") else None,
        repeats=table.choice("duplicates", REPEATS, default="refuse"),
        split_evenly=table.choice("split", {"refuse": False, "even": True}, default="refuse"),
    )
