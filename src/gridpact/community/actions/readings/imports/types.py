"""The plan of an import, which commands, pages and the inbox show before they apply it."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.findings import Finding
from gridpact.community.readings.gaps import (
    describe_estimated,
    describe_incomplete,
    describe_waiting,
)
from gridpact.community.readings.quality import Marks, describe_ignored
from gridpact.community.trading.intensities import IntensityImport

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.actions.billing.changed_amounts import Correction
    from gridpact.community.actions.readings.imports.unbilled import Unbilled
    from gridpact.community.office import Task
    from gridpact.community.readings.checks.amounts import Comparison
    from gridpact.community.readings.checks.day_totals import DayTotals
    from gridpact.community.readings.checks.gross_values import Overlaps
    from gridpact.community.readings.operator_points import OperatorPoints
    from gridpact.community.readings.operator_report import Difference
    from gridpact.community.readings.partial_days import PartialDay
    from gridpact.community.readings.series import RegisterReading, RegisterSum
    from gridpact.community.views.readings.devices.replacement import DeviceDifference
    from gridpact.core.text.translation import Message
    from gridpact.energy.metering.types import FileFormat


class Import(NamedTuple):
    """Result of comparing meter files with the ledger."""

    days: list[date]
    """Days with new or changed readings."""
    taken_wh: int
    """Total consumption in the new or changed readings; `fed_in_wh` is their total feed-in."""
    fed_in_wh: int
    settled: list[date]
    waiting: dict[date, list[str]]
    """Names of members without readings, by day."""
    silent: list[date]
    """Days without any readings that lie between days with readings."""
    estimated: dict[date, list[str]]
    """Names of members whose readings have estimates, by day."""
    marks: Marks
    """Substitute and provisional values on the files' days, as they will be after the import."""
    ignored: dict[date, list[str]]
    """Names of members whose provisional values were ignored in favour of final ones, by day."""
    about_files: list[str | Message]
    """Notes on how the files were read, one line per note."""
    gaps: dict[date, list[str]]
    """Names of members whose readings wait for the rest of their day, by day."""
    doubts: list[str | Message]
    """Warnings about other skipped readings and about questionable metering points."""
    foreign: list[Message]
    """Warnings about messages that name another energy community."""
    overlaps: Overlaps
    differences: list[Difference]
    """Intervals in which the grid operator's allocation differs from the sharing key's."""
    tasks: list[Task]
    operator_points: OperatorPoints | None
    """Metering points in the grid operator's reports; None for other meter files."""
    changes: list[Correction]
    """Credits and charges that result for days that were already invoiced."""
    comparison: Comparison
    """Each member's new or changed readings beside the usual amount."""
    shapes: list[Finding]
    """Findings on the shape of those readings."""
    totals: DayTotals
    """The new or changed readings and the estimates, by metering point and day."""
    replaces: bool
    """Whether any stored readings change."""
    awaits_rest: bool
    """Whether the files have a part of a member's day, which is kept for a later import."""
    unknown_age: list[Message]
    """Warnings about stored readings that may be newer than the messages that change them."""
    replacements: list[Message]
    """Sentences on the stored readings that tables replace."""
    repeats: list[Message]
    """Warnings about files that were imported before, and that may now undo a correction."""
    imbalance: list[Message]
    """Warnings about invoiced days whose allocation the import leaves unbalanced."""
    span: tuple[date, date] | None
    """The first and the last day of the files' readings; None if they have none."""
    formats: Sequence[FileFormat]
    digests: list[str]
    """SHA-256 digests of the files."""
    cancellations: list[Path]
    """The files with cancellations, among the messages or in another folder's archive."""
    unbilled: Unbilled
    intensities: IntensityImport = IntensityImport()
    """The part for series of carbon intensities, whose transactions are among `tasks`."""
    device_differences: Sequence[DeviceDifference] = ()
    """The days on which a market bills a device whose readings are not those of the files."""
    replaces_devices: bool = False
    """Whether `tasks` let the files replace the devices' readings on those days."""
    parts: Sequence[PartialDay] = ()
    """The measured parts of incomplete days, if they are new or changed."""
    may_be_cut_off: bool = False
    """Whether a series ends within a day, and its last value differs from the stored one."""
    register_sums: Sequence[RegisterSum] = ()
    """The energy that cumulative registers counted across their gaps."""
    register_ends: Sequence[RegisterReading] = ()
    """The first and the last reading of each point that has only cumulative registers."""
    miscounts: Sequence[Message] = ()
    """Questions about members' energy that seems to count twice or not at all."""
    longer_intervals: Sequence[Message] = ()
    """The question about readings that make the intervals of shared days longer."""
    membership_gaps: Sequence[Message] = ()
    """Questions about readings that are skipped between two memberships."""
    without_member: Sequence[Message] = ()
    """Notes on all readings that are skipped because they lie outside a membership."""

    @property
    def left_out(self) -> list[str]:
        """Warnings about skipped or questionable readings."""
        of_files = *self.doubts, *self.miscounts, *self.longer_intervals, *self.overlaps.questions
        warnings = *of_files, *self.membership_gaps, *self.comparison.outliers, *self.shapes
        of_messages = *self.foreign, *self.unknown_age, *self.imbalance
        return list(map(str, (*warnings, *of_messages, *self.repeats, *self.skipped_days)))

    @property
    def skipped_days(self) -> list[Message]:
        """One sentence per span of days that wait for the rest of their readings."""
        return list(describe_incomplete(self.gaps))

    @property
    def estimates(self) -> list[Message]:
        """One sentence per span of estimated days."""
        return list(describe_estimated(self.estimated, self.silent))

    @property
    def quality(self) -> list[Message]:
        """Describe the substitute and provisional values."""
        return [*self.marks.describe(), *describe_ignored(self.ignored)]

    @property
    def waits(self) -> list[Message]:
        """One sentence per span of days that cannot be settled yet."""
        return list(describe_waiting(self.waiting, self.silent))

    @property
    def corrections(self) -> list[str]:
        """One sentence per correction of invoiced days."""
        return list(map(str, self.changes))
