"""The findings on an import, which commands and pages show and for which the inbox holds a file."""

from gridpact.community.actions.billing.changed_amounts import note_further_corrections
from gridpact.community.actions.readings.imports.devices import check_differences, note_replacements
from gridpact.community.actions.readings.imports.records import differences_file
from gridpact.community.actions.readings.imports.types import Import
from gridpact.community.database.requests import select_requests
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.office import MARKET, Office, command_line
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.trading.unconfirmed_days import note_new_readings
from gridpact.core.text.translation import DayRange, Message
from gridpact.ledger.days.derived_readings import waits_for_files
from gridpact.ledger.days.trading import day_prices_key


def check_import(office: Office, plan: Import) -> list[Finding]:
    """Return the findings on a planned import."""
    # A new file that replaces readings is an ordinary correction, which must not stop `--strict`.
    replacement_level = Level.CONFIRM if plan.repeats else Level.NOTE
    devices = plan.device_differences
    return [
        *list_findings("unusual_amount", Level.CONFIRM, plan.comparison.outliers),
        *plan.shapes,
        *plan.unbilled.findings,
        *plan.intensities.findings,
        *list_findings("other_community", Level.CONFIRM, plan.foreign),
        *list_findings("readings_replaced", replacement_level, plan.replacements),
        *list_findings("repeated_file", Level.WARNING, plan.repeats),
        *list_findings("doubtful_readings", Level.WARNING, plan.doubts),
        *list_findings("unknown_age", Level.CONFIRM, plan.unknown_age),
        *list_findings("allocation_unbalanced", Level.CONFIRM, plan.imbalance),
        *list_findings("gross_values", Level.CONFIRM, plan.overlaps.questions),
        *list_findings("energy_miscounted", Level.CONFIRM, plan.miscounts),
        *list_findings("longer_intervals", Level.CONFIRM, plan.longer_intervals),
        *list_findings("membership_gap", Level.CONFIRM, plan.membership_gaps),
        *list_findings("readings_skipped", Level.NOTE, plan.without_member),
        *list_findings("incomplete_days", Level.NOTE, plan.skipped_days),
        *list_findings("marked_values", Level.WARNING, plan.quality),
        *list_findings("allocation_differs", Level.WARNING, [_describe_differences(office, plan)]),
        *(
            note_replacements(devices)
            if plan.replaces_devices
            else check_differences(office, devices)
        ),
        *list_findings("after_deadline", Level.NOTE, [_describe_late_days(office, plan)]),
        *list_findings("correction", Level.NOTE, (item.describe() for item in plan.changes)),
        *note_further_corrections(office, plan.tasks),
        *list_findings("estimated_days", Level.NOTE, plan.estimates),
        *list_findings("waiting_days", Level.NOTE, plan.waits),
        *note_new_readings(office, plan.days),
    ]


def note_doubts(plan: Import) -> list[Finding]:
    """Return a note on the confirmed doubts about amounts, which the history keeps."""
    shapes = (item.message for item in plan.shapes if item.level is Level.CONFIRM)
    texts = (
        Message(
            "The readings of {days} were imported despite this doubt. {doubt}",
            days=DayRange(*plan.span),
            doubt=doubt,
        )
        for doubt in (*plan.comparison.outliers, *shapes)
        if plan.span
    )
    return list_findings("doubt_confirmed", Level.NOTE, texts)


def recall_doubts(office: Office, period: str) -> list[Finding]:
    """Return the notes of `note_doubts` from the imports that had readings of a period."""
    first_day, last_day = office.settings.days_of(period)
    findings = (item for row in select_requests(office.folder) for item in row.findings)
    # A monthly run logs the notes that it has recalled, so they can be stored twice.
    doubts = {
        str(item): item
        for item in findings
        if item.code == "doubt_confirmed"
        and isinstance(days := item.message.parameters["days"], DayRange)
        and days[0] <= last_day
        and first_day <= days[1]
    }
    return list(doubts.values())


def _describe_late_days(office: Office, plan: Import) -> Message | None:
    """Point out a fixed `wait`, if the market estimated days before their first file."""
    read = set(office.entries.list_days("energy"))
    late = [
        day
        for day in plan.days
        if day not in read
        and day_prices_key(MARKET, day.isoformat()) in office.entries
        and awaits_files(office, day)
    ]
    if not late or waits_for_files(office.terms.terms[-1]):
        return None
    return Message(
        "The market has already estimated {count} of these days. The readings correct the bills. "
        "{remedy}",
        count=len(late),
        remedy=Message(
            "To let later days wait for their files, run `{command}`.",
            command=command_line("terms", office.folder, "wait=files"),
        ).in_browser(Message("To let later days wait, set the market's waiting time to “files”.")),
    )


def _describe_differences(office: Office, plan: Import) -> Message | None:
    if not plan.differences:
        return None
    return Message(
        "the grid operator's allocation is billed; the {key} sharing key would allocate {count} "
        "reading differently, see {file}",
        "the grid operator's allocation is billed; the {key} sharing key would allocate {count} "
        "readings differently, see {file}",
        count=len(plan.differences),
        key=office.sharing_key,
        file=str(differences_file(office, plan)),
    ).in_browser(
        Message(
            "The grid operator's allocation is billed. The community's sharing key would allocate "
            "{count} reading differently.",
            "The grid operator's allocation is billed. The community's sharing key would allocate "
            "{count} readings differently.",
            count=len(plan.differences),
        )
    )
