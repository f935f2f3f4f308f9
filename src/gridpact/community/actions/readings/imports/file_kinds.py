"""The choice between the two readers of an imported file: meter readings or carbon intensities."""

from typing import TYPE_CHECKING

from gridpact.community.members.directory import read_people
from gridpact.community.readings.formats import load_formats
from gridpact.community.readings.meter_files import names_member
from gridpact.community.trading.intensities import read_series
from gridpact.core.errors import InputError, Problem
from gridpact.energy.carbon.io.intensity_series import is_intensity_series
from gridpact.energy.metering.types import AmbiguousFormatError, ReadOptions

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.office import Office

_SERIES_BYTES_MAX = 2_000_000
"""Size up to which a community without carbon looks for a series, only to explain its refusal."""


def is_series_file(office: Office, path: Path, options: ReadOptions | None = None) -> bool:
    """Tell whether a file goes to the reader of intensities, and so has no readings.

    Args:
        options: those of the meter reader; by default it has only the stored formats.
    """
    if not path.is_file():
        return False
    if office.market.carbon is None:
        # The test opens the table, which takes long for a grid operator's large workbook.
        return path.stat().st_size <= _SERIES_BYTES_MAX and is_intensity_series(path)
    return is_intensity_series(path, lambda: _has_readings(office, path, options))


def add_series_faults(
    office: Office, paths: Sequence[Path], options: ReadOptions, error: InputError
) -> InputError:
    """Add to the meter reader's error why the first file without a member's meter is no series."""
    if office.market.carbon is None:
        return error
    path = next((p for p in paths if p.is_file() and not _has_readings(office, p, options)), None)
    try:
        if path is not None:
            read_series(path)
    except InputError as other:
        added = [problem for problem in other.problems if problem not in error.problems]
        if not isinstance(error, AmbiguousFormatError):
            return InputError([*error.problems, *added])
        # The question stays, because a person can still assign the file to a member.
        question = error.problems[0]
        text = "\n".join([question.message, *map(str, added)])
        return AmbiguousFormatError(Problem(question.where, text), error.interpretations)
    return error


def _has_readings(office: Office, path: Path, options: ReadOptions | None) -> bool:
    if options is None:
        profiles = list(load_formats(office.folder).values())
        options = ReadOptions(office.settings.time_zone, {}, profiles, fill_whole_days=False)
    return names_member(path, [person.member for person in read_people(office.folder)], options)
