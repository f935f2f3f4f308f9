"""Actions on the folder as a whole: its settings, and the confirmation of a restore."""

from dataclasses import dataclass, field
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.actions.settings.settings_file import (
    SettingsText,
    check_settings,
    find_changes,
    save_settings,
)
from gridpact.community.actions.types import Action, ActionOutcome, DirectAction, Plan, Session
from gridpact.community.backups import restore
from gridpact.community.findings import Finding, Level
from gridpact.community.governance.fee_checks import check_fees
from gridpact.community.governance.price_checks import check_agreed_prices
from gridpact.community.governance.vat_checks import check_vat
from gridpact.community.mail.password import store_mail_password
from gridpact.community.members.payee_checks import check_own_account
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import command_line
from gridpact.community.payments.ledger_balances import begin_tracking
from gridpact.community.readings.deliveries import ARCHIVE
from gridpact.community.trading.own_price_checks import check_lost_prices, check_self_signed_prices
from gridpact.community.views.billing.price_change_questions import ask_about_price_changes
from gridpact.community.views.questions import ask_about_retail_vat, select_open
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.office import Office


@dataclass(frozen=True)
class SaveSettings(Action[list[str], int]):
    """Replace `community.toml`. The result is the number of days that were settled again."""

    settings: SettingsText
    mail_password: str = field(default="", repr=False)
    mailbox_password: str = field(default="", repr=False)
    name = "settings"
    title = Message("Saving the settings")

    def plan(self, office: Office, today: date) -> Plan[list[str]]:
        """Check the settings, and list the keys that change."""
        before = office.settings.first_billed_day
        changed = check_settings(office, self.settings)
        after = changed.settings.first_billed_day
        findings = []
        if before and (after or date.min) < before:
            text = Message(
                "Periods before {day} will be offered for billing. Continue only if the other "
                "program has not billed them.",
                day=before,
            )
            findings.append(Finding("earlier_periods_offered", Level.CONFIRM, text))
        if not get_mode(office).check_prices():  # The market's prices have all taxes so far.
            findings += ask_about_retail_vat(office, get_mode(changed).check_prices())
        findings += check_own_account(office.settings.sender, changed.settings.sender)
        return Plan(list(find_changes(office.folder, self.settings)), findings)

    def apply(self, session: Session, preview: list[str]) -> ActionOutcome[int]:
        """Store the settings, and settle the unbilled days that get another price."""
        office = session.office
        days = save_settings(office, self.settings, session.key, session.progress)
        keys = list(preview)
        for table, password in (("mail", self.mail_password), ("mailbox", self.mailbox_password)):
            if password:
                account = getattr(office.settings, table)
                store_mail_password(office.folder, account, password, session.key.public)
                keys.append(f"{table}.password")
        summary = Message("Changed: {fields}.", fields=", ".join(keys))
        has_new_vat = any(key.partition(".")[0] == "vat" for key in keys)
        findings: list[Finding] = []
        if has_new_vat:
            findings += check_vat(office)
            findings += check_self_signed_prices(office)
            findings += check_lost_prices(office)
        if any(key.startswith(("fees.", "prices.fee_per_month")) for key in keys):
            findings = [*findings, *check_fees(office)]
        if any(key.startswith(("prices.", "time_of_day.")) for key in keys):
            findings += check_agreed_prices(office)
        if any(key.startswith(("prices.", "time_of_day.", "tariffs.", "fees.")) for key in keys):
            questions = select_open(office, ask_about_price_changes(office))
            findings += [question.finding for question in questions]
        return ActionOutcome(days, summary if keys else Message("Nothing has changed."), findings)


@dataclass(frozen=True)
class ConfirmRestore(DirectAction[None]):
    """Let a restored backup issue documents and SEPA files again."""

    last_number: str | None = None
    no_lost_cancellations: bool = False
    name = "confirm-restore"
    needs_key = False
    title = Message("Confirming a restore")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Remove the guard, and skip the numbers that were issued after the backup."""
        office, findings = session.office, []
        is_unconfirmed = (office.folder / restore.MARK).exists()
        # Confirming a second time would make unmatched bank entries block SEPA files again.
        if self.last_number or is_unconfirmed or not self.no_lost_cancellations:
            restore.confirm_restore(office, self.last_number)
            findings.append(Finding("repeat_changes", Level.NOTE, restore.REPEAT_CHANGES))
            findings.append(Finding("access_ended", Level.NOTE, restore.ENDED_ACCESS))
            for item in restore.LOST_DECISIONS:
                text = Message("Check what happened since the backup: {item}", item=item)
                findings.append(Finding("repeat_decisions", Level.NOTE, text))
            if (office.folder / ARCHIVE).exists():
                text = Message(
                    "The grid operator's messages and cancellations since the backup are missing "
                    "too. Import the folder {archive} of the lost community if you still have it. "
                    "Otherwise put those files into the inbox again.",
                    archive=ARCHIVE,
                )
                findings.append(Finding("repeat_messages", Level.NOTE, text))
        if office.has_partners:
            begin_tracking(office)
            text = Message(
                "When the node has caught up, `{command}` lists the documents, bookings and "
                "members that the backup lacks.",
                command=command_line("unrecorded", office.folder),
            )
            findings.append(Finding("check_unrecorded", Level.NOTE, text))
        elif self.last_number:
            text = Message(
                "Periods that were closed after the backup get new documents when you close them "
                "again. Tell the members that these replace the earlier ones."
            )
            findings.append(Finding("numbers_skipped", Level.NOTE, text))
        if self.no_lost_cancellations:
            restore.confirm_cancellations(office)
        elif not office.has_partners:
            text = Message(
                "If you cancelled a document after the backup, cancel it again and close its "
                "period before you close a later one."
            )
            findings.append(Finding("repeat_cancellations", Level.NOTE, text))
        summary = Message("The restore is confirmed.")
        if self.last_number:
            summary = Message(
                "The restore is confirmed, and numbers continue after {number}.",
                number=self.last_number,
            )
        return ActionOutcome(None, summary, findings)


@dataclass(frozen=True)
class ReviewRestore(DirectAction[None]):
    """State that the decisions since a restored backup were repeated, which ends the reminder."""

    name = "review-restore"
    needs_key = False
    title = Message("Checking a restore")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Record the statement."""
        folder = session.office.folder
        if not restore.read_restore(folder).is_confirmed:
            text = Message(
                "Confirm the restore first, with `{command}` on the server.",
                command=command_line("confirm-restore", folder),
            )
            raise InputError([Problem("", text)])
        restore.mark_as_reviewed(folder)
        return ActionOutcome(None, Message("The restore is marked as checked."))
