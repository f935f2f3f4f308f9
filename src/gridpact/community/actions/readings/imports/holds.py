"""The reasons for which the inbox leaves files to a person."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.readings.imports import importer
from gridpact.community.actions.readings.imports.checks import check_import
from gridpact.community.eda.answers import HEAD_BYTES, SIGNATURE
from gridpact.community.findings import Level
from gridpact.community.readings.inbox import Reason
from gridpact.core.errors import InputError, Problem
from gridpact.energy.metering.messages.content import Cause
from gridpact.energy.metering.types import AmbiguousFormatError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.actions.readings.imports.types import Import
    from gridpact.community.office import Office
    from gridpact.energy.metering.messages.content import Content

_REJECTIONS = {
    Cause.FAULT: Reason.FAULTY,
    Cause.CANCELLATION: Reason.CANCELLATION,
    Cause.TEST: Reason.TEST,
}


class Hold(NamedTuple):
    """The reason why some files wait for a person."""

    reason: Reason
    details: list[str]
    days: tuple[date, date] | None = None
    """The first and the last day in the files, if they could be read."""
    concerns_all: bool = False
    """Whether the reason would be overlooked if each metering point were checked alone."""


def explain_rejection(path: Path, content: Content) -> Hold | None:
    """Return the reason to hold a file that is faulty, or that only tests or cancels."""
    for cause, reason in _REJECTIONS.items():
        texts = content.list_texts(cause)
        if texts and (cause is Cause.FAULT or not (content.curves or content.totals)):
            return Hold(reason, [str(Problem(path.name, texts[0]))])
    return None


def is_eda_message(path: Path) -> bool:
    """Tell whether a file is an answer to an EDA request, or an error report of EDA's gateway."""
    try:
        with path.open("rb") as file:
            head = file.read(HEAD_BYTES)
            # An uncompressed ZIP archive shows its first message, but may also have readings.
            return not head.startswith(b"PK") and bool(SIGNATURE.search(head))
    except OSError:  # The reader of tables reports why the file cannot be opened.
        return False


def examine_files(
    office: Office, paths: Sequence[Path], today: date, parsed: Mapping[Path, Content]
) -> Import | Hold:
    """Return the import of some files, or the reason to hold them."""
    try:
        result = importer.import_of(office, paths, {}, estimates=False, parsed=parsed)
        importer.require_past(result, today, paths)
    except InputError as error:
        reason = Reason.FORMAT if isinstance(error, AmbiguousFormatError) else Reason.UNREADABLE
        return Hold(reason, str(error).splitlines())
    unconfirmed = [
        str(file_format.description)
        for file_format in result.formats
        if file_format.basis not in {"bundled", "confirmed"}
    ]
    issued = office.issued_periods()
    invoiced = [day for day in result.days if office.settings.period(day) in issued]
    findings = check_import(office, result)

    def describe(*codes: str) -> list[str]:
        return [str(finding) for finding in findings if finding.code in codes]

    # Every question holds the files. Those that are not named below are about the amounts.
    questions = {finding.code for finding in findings if finding.level is Level.CONFIRM}
    for reason, details in (
        (Reason.FORMAT, unconfirmed),
        (Reason.DOUBT, describe("other_community", "gross_values", "energy_miscounted")),
        (Reason.DOUBT, describe("longer_intervals", "membership_gap")),
        (Reason.OUTLIER, describe(*questions - {"unknown_age", "allocation_unbalanced"})),
        (Reason.DOUBT, describe("doubtful_readings")),
        (Reason.GAPS, describe("readings_replaced") if result.may_be_cut_off else []),
        (Reason.OVERTAKEN, describe("unknown_age")),
        (
            Reason.INVOICED,
            describe("correction", "allocation_unbalanced") or list(map(str, invoiced)),
        ),
    ):
        if details:
            is_shifted = any("factor" in item.parameters for item in result.comparison.outliers[:1])
            return Hold(reason, details, result.span, concerns_all=is_shifted)
    return result
