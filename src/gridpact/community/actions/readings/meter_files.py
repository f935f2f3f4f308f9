"""Actions on meter readings: imports, estimates, the inbox and remembered formats."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path

from gridpact.community.actions.billing.changed_amounts import note_further_corrections
from gridpact.community.actions.readings.imports.checks import check_import, note_doubts
from gridpact.community.actions.readings.imports.eda_answers import read_answers
from gridpact.community.actions.readings.imports.gap_filling import GapFilling, plan_gap_filling
from gridpact.community.actions.readings.imports.importer import (
    import_of,
    require_past,
)
from gridpact.community.actions.readings.imports.inbox import InboxReport, process_inbox
from gridpact.community.actions.readings.imports.records import keep_findings
from gridpact.community.actions.readings.imports.types import Import
from gridpact.community.actions.types import (
    Action,
    ActionOutcome,
    DirectAction,
    Plan,
    Session,
    compute_digest,
)
from gridpact.community.findings import Level, list_findings
from gridpact.community.office import Office
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.community.readings.formats import forget_format
from gridpact.community.readings.gaps import describe_waiting
from gridpact.community.readings.inbox import MIN_AGE_S, reject_file
from gridpact.community.views.billing.checks import check_statements
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.metering.profile import FormatProfile


@dataclass(frozen=True)
class ImportReadings(Action[Import, list[Path]]):
    """Import meter files. The result lists the formats that are remembered from now on."""

    files: Sequence[Path]
    estimate: bool = False
    """Whether gaps and missing days are filled from the week before."""
    settings: Mapping[str, str] = field(default_factory=dict)
    """Format details that the files do not state, such as `{"unit": "wh"}`."""
    profiles: Sequence[FormatProfile] = ()
    replace_devices: bool = False
    """Whether the files replace the readings of members' devices, in a market that bills these."""
    name = "import"
    finishes_first = True
    title = Message("Importing readings")

    def plan(self, office: Office, today: date) -> Plan[Import]:
        """Compare the files with the ledger."""
        plan = import_of(
            office,
            self.files,
            self.settings,
            estimates=self.estimate,
            mapped=self.profiles,
            replaces_devices=self.replace_devices,
        )
        require_past(plan, today, self.files)
        findings = check_import(office, plan)
        replaced = [item.days for item in plan.device_differences if self.replace_devices]
        digest = compute_digest(
            (plan.digests, plan.days, plan.changes, *plan.intensities.days, *replaced)
        )
        return Plan(plan, findings, digest, needs_key=bool(plan.tasks))

    def apply(self, session: Session, preview: Import) -> ActionOutcome[list[Path]]:
        """Write the readings, and settle the days that are complete."""
        if preview.tasks:
            session.office.write(preview.tasks, session.key, session.progress)
        summary = Message(
            "Readings imported. {count} day is complete.",
            "Readings imported. {count} days are complete.",
            count=len(preview.settled),
        )
        if preview.replaces_devices and preview.device_differences:
            replaced = Message("The imported readings replace those of the devices.")
            summary = join_messages(" ", summary, replaced)
        if preview.intensities.findings:
            signed = Message(
                "Carbon intensities imported for {count} day.",
                "Carbon intensities imported for {count} days.",
                count=len(preview.intensities.days),
            )
            summary = join_messages(" ", summary if preview.span else "", signed)
        return ActionOutcome(keep_findings(session.office, preview), summary, note_doubts(preview))


@dataclass(frozen=True)
class FillGaps(Action[GapFilling, None]):
    """Estimate the missing readings of a range of days, both included."""

    first_day: date
    last_day: date
    name = "fill-gaps"
    finishes_first = True
    title = Message("Filling gaps")

    def plan(self, office: Office, today: date) -> Plan[GapFilling]:
        """Estimate the readings."""
        if self.last_day >= today:
            raise InputError([Problem("last", Message("Choose days that are over."))])
        if self.last_day < self.first_day:
            text = Message("The last day must not be before the first.")
            raise InputError([Problem("last", text)])
        plan = plan_gap_filling(office, self.first_day, self.last_day)
        findings = list_findings("unusual_amount", Level.CONFIRM, plan.outliers)
        findings += list_findings(
            "correction", Level.NOTE, (item.describe() for item in plan.changes)
        )
        findings += note_further_corrections(office, plan.tasks)
        findings += list_findings("waiting_days", Level.NOTE, describe_waiting(plan.waiting))
        return Plan(plan, findings, compute_digest((plan.settled, plan.changes)))

    def apply(self, session: Session, preview: GapFilling) -> ActionOutcome[None]:
        """Write the estimates, and settle the days that they complete."""
        session.office.write(preview.tasks, session.key, session.progress)
        summary = Message(
            "Gaps filled. {count} day is complete.",
            "Gaps filled. {count} days are complete.",
            count=len(preview.settled),
        )
        return ActionOutcome(None, summary)


@dataclass(frozen=True)
class ProcessInbox(DirectAction[InboxReport]):
    """Import the inbox's meter files and statements that need no decision, and hold the others."""

    now_s: float
    """The wall clock in Unix seconds, with which the files' times are compared."""
    min_age_s: int = MIN_AGE_S
    name = "inbox"
    needs_key = False  # An empty inbox needs no passphrase.
    title = Message("Checking the inbox")

    def apply(self, session: Session, preview: None) -> ActionOutcome[InboxReport]:
        """Process the files."""
        answers, remarks = read_answers(session.office, self.now_s, self.min_age_s)
        known = list_discrepancies(session.office)
        report = process_inbox(
            session.office, lambda: session.key, self.now_s, self.min_age_s, remarks
        )
        findings = [*remarks.values(), *report.warnings]
        summary = Message(
            "Inbox checked. Imported: {imported}. Waiting for you: {held}. Still arriving: {new}.",
            imported=len(report.imported) + len(report.booked),
            held=len(report.held),
            new=len(report.arriving),
        )
        if report.booked:
            booked = Message(
                "{count} bank statement was booked.",
                "{count} bank statements were booked.",
                count=len(report.booked),
            )
            summary = join_messages(" ", summary, booked)
            findings += check_statements(session.office, known)
        if answers:
            recorded = Message("EDA messages read: {number}.", number=answers)
            summary = join_messages(" ", summary, recorded)
        is_idle = not (report.imported or report.booked or report.unbilled or answers)
        return ActionOutcome(report, summary, findings, is_idle=is_idle)


@dataclass(frozen=True)
class RejectInboxFile(DirectAction[None]):
    """Move a held file out of the inbox without importing it."""

    file: str
    name = "reject-file"
    needs_key = False
    title = Message("Rejecting a file of the inbox")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Move the file."""
        reject_file(session.office.folder, self.file)
        return ActionOutcome(None, Message("The file was moved to inbox/rejected."))


@dataclass(frozen=True)
class ForgetFormat(DirectAction[None]):
    """Delete a remembered format of meter files."""

    format_name: str
    name = "forget-format"
    needs_key = False
    title = Message("Deleting a file format")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Delete the format."""
        forget_format(session.office.folder, self.format_name)
        return ActionOutcome(None, Message("The format was deleted. Imported readings are kept."))
