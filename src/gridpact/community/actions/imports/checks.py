"""The findings on an import, which commands and pages show and for which the inbox holds a file."""

from __future__ import annotations

from gridpact.community.actions.imports.importer import Import, differences_file
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.office import Office
from gridpact.core.text.translation import Message


def check_import(office: Office, plan: Import) -> list[Finding]:
    """Return the findings on a planned import."""
    return [
        *list_findings("unusual_amount", Level.CONFIRM, plan.comparison.outliers),
        *list_findings("doubtful_readings", Level.WARNING, plan.doubts),
        *list_findings("gross_values", Level.WARNING, plan.gross_values),
        *list_findings("incomplete_days", Level.WARNING, plan.skipped_days),
        *list_findings("marked_values", Level.WARNING, plan.quality),
        *list_findings("allocation_differs", Level.WARNING, [_describe_differences(office, plan)]),
        *list_findings("correction", Level.NOTE, (item.describe() for item in plan.changes)),
        *list_findings("estimated_days", Level.NOTE, plan.estimates),
        *list_findings("waiting_days", Level.NOTE, plan.waits),
    ]


def _describe_differences(office: Office, plan: Import) -> Message | None:
    if not plan.differences:
        return None
    return Message(
        "the grid operator's allocation is billed; the {key} key would allocate {count} reading "
        "differently, see {file}",
        "the grid operator's allocation is billed; the {key} key would allocate {count} readings "
        "differently, see {file}",
        count=len(plan.differences),
        key=office.sharing_key,
        file=str(differences_file(office, plan)),
    ).in_browser(
        Message(
            "The grid operator's allocation is billed. The community's key would allocate {count} "
            "reading differently.",
            "The grid operator's allocation is billed. The community's key would allocate {count} "
            "readings differently.",
            count=len(plan.differences),
        )
    )
