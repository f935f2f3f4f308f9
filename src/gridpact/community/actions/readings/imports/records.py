"""The files beside the ledger in which an import records its other results."""

from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.actions.readings.imports.late_readings import has_ended
from gridpact.community.actions.readings.imports.types import Import
from gridpact.community.csv_files import csv_bytes
from gridpact.community.readings.deliveries import archive_cancellation, archive_messages
from gridpact.community.readings.formats import remember_formats
from gridpact.community.readings.import_log import record_imported
from gridpact.community.readings.operator_points import keep_points
from gridpact.community.readings.operator_report import Difference
from gridpact.community.readings.partial_days import keep_partial_days
from gridpact.community.readings.register_ends import keep_ends
from gridpact.community.readings.register_sums import keep_sums
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.office import Office


def differences_file(office: Office, plan: Import) -> Path:
    """Return the path of the CSV file that lists differences from the operator's allocation."""
    return office.folder / "differences" / f"{plan.differences[0].start[:10]}.csv"


def keep_findings(office: Office, plan: Import) -> list[Path]:
    """Save the results of an import that the ledger does not hold; return the new formats."""
    for cancellation in plan.cancellations:
        archive_cancellation(office.folder, cancellation)
    archive_messages(office.folder, plan.formats)
    plan.unbilled.save(office.folder)
    plan.overlaps.save(office.folder)
    keep_partial_days(office, plan.parts, partial(has_ended, office))
    keep_sums(office.folder, plan.register_sums)
    keep_ends(office.folder, plan.register_ends)
    if plan.differences:
        path = differences_file(office, plan)
        make_folder(path.parent)
        write_atomically(path, csv_bytes([Difference._fields, *plan.differences]), OWNER_ONLY)
    if plan.operator_points is not None:
        keep_points(office.folder, plan.operator_points)
    new_formats = remember_formats(office.folder, plan.formats)
    record_imported(office.folder, plan.digests)  # last, because the inbox then skips the files
    return new_formats
