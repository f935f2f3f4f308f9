"""Actions on a period's documents: closing, cancelling and delivering them."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from itertools import filterfalse
from pathlib import Path
from typing import NamedTuple

from gridpact.community.actions.billing.accepted_timeline import (
    accept_corrected_values,
    list_adopted_facts,
)
from gridpact.community.actions.billing.correction_checks import (
    check_corrected_drafts,
    check_missing_replacements,
    check_unknown_rows,
)
from gridpact.community.actions.billing.issuance.cancellation import (
    cancel,
    find_document,
    plan_cancellation,
)
from gridpact.community.actions.billing.issuance.close import close, preview
from gridpact.community.actions.billing.issuance.issue import plan_issue, require_unused_numbers
from gridpact.community.actions.billing.issuance.outdated_days import check_outdated_days, plan_days
from gridpact.community.actions.billing.issuance.period_facts import check_facts
from gridpact.community.actions.billing.issuance.receivables import (
    check_cancelled_account,
    check_late_payments,
)
from gridpact.community.actions.types import (
    Action,
    ActionOutcome,
    DirectAction,
    Plan,
    Session,
    compute_digest,
)
from gridpact.community.backups.restore import ask_about_latest_state
from gridpact.community.billing.design import Design, save_design
from gridpact.community.billing.issue_log import DOCUMENTS, read_bills, read_closed_bills
from gridpact.community.billing.mail import Letter, by_hand, hand_over, letters_of, send_letters
from gridpact.community.billing.tax_checks import check_taxes
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.governance.vat_checks import project_vat_declaration
from gridpact.community.invoicing import Document
from gridpact.community.ledger_days import settled_day
from gridpact.community.mail.server.failures import MailFailure
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import LEDGER, Office, command_line
from gridpact.community.payments.approvals import check_limit, has_limit
from gridpact.community.payments.balances import dues
from gridpact.community.payments.blocked_debits import DebitForecast
from gridpact.community.trading.market_days import project_billing
from gridpact.community.trading.terms import check_low_prices
from gridpact.community.trading.unconfirmed_days import check_billed_days, check_released_days
from gridpact.community.views.backups.office_copy import check_copied, read_status, require_copied
from gridpact.community.views.billing.checks import STATEMENT_CODES, check_drafts
from gridpact.community.views.billing.price_change_questions import describe_new_amounts
from gridpact.community.views.questions import ask_before_first_vat, check_questions
from gridpact.core.text.translation import DayRange, Message, Money, Plain
from gridpact.core.units import NANO_PER_CENT
from gridpact.energy.tables.calendar import days_between
from gridpact.node.client.submission import runs_by_itself


class IssuedFiles(NamedTuple):
    """The PDFs of a closed period."""

    paths: list[Path]
    new: list[str]
    """The numbers of those that were written now."""


@dataclass(frozen=True)
class ClosePeriod(Action[list[ClosedBill], IssuedFiles]):
    """Issue a period's documents, or its replacements and missing files if it is closed."""

    period: str
    issue_date: date | None = None
    name = "close"
    waits_for_copy = True
    finishes_first = True
    outdated = Message("The documents have changed since your preview. Look at the preview again.")

    @property
    def title(self) -> Message:
        return Message("Billing {period}", period=self.period)

    def plan(self, office: Office, today: date) -> Plan[list[ClosedBill]]:
        """Draft the documents."""
        bills = preview(office, self.period, today, self.issue_date)
        require_unused_numbers(office, bills)
        documents = [document for bill in bills for document in bill.documents]
        findings = [
            *ask_before_first_vat(office, self._check(office, documents)),
            *check_drafts(office, self.period, bills, today),
            *check_corrected_drafts(office, self.period, bills),
            *check_missing_replacements(office, bills),
            *check_unknown_rows(office, bills),
            *check_late_payments(office, bills),
            *DebitForecast(office).check(bills),
            *list_findings("no_replacement", Level.NOTE, _explain_empty_replacements(bills)),
        ]
        if documents:
            findings += ask_about_latest_state(office)
            changes = describe_new_amounts(office.settings, self.period)
            findings += list_findings("new_price", Level.NOTE, changes)
        if bills or not read_bills(office, self.period):
            findings += check_questions(office, self.period)
            findings += [*check_billed_days(office), *check_released_days(office, self.period)]
        else:  # It only writes missing files, which no answer can change.
            findings = list(map(_drop_question, findings))
        findings += check_outdated_days(office, self.period)
        if has_limit(office):
            billed, _ = project_billing(office, plan_days(office, self.period))
            tasks = plan_issue(billed, self.period, bills)
            findings += check_limit(project_vat_declaration(billed), tasks)
        deferred = [item for item in findings if item.code in STATEMENT_CODES]
        return Plan(bills, findings, hash_documents(documents), deferred=deferred)

    def apply(self, session: Session, preview: list[ClosedBill]) -> ActionOutcome[IssuedFiles]:
        """Issue the documents."""
        office = session.office
        before = {path.name for path in (office.folder / DOCUMENTS / self.period).glob("*.pdf")}
        adopted = list_adopted_facts(office, self.period) if preview else []
        paths = close(
            *(office, self.period, session.key, session.today, session.progress),
            issue_date=self.issue_date,
            drafted=preview,
        )
        accept_corrected_values(office, self.period, adopted, session.author, session.today)
        new = [path.stem for path in paths if path.name not in before]
        summary = Message("{count} document issued.", "{count} documents issued.", count=len(new))
        advice = Message(
            "Make a backup now: older ones lack invoices that the validators now have."
        )
        lacks_copy = runs_by_itself(office.folder / LEDGER) and read_status(office.folder) is None
        texts = [advice] if lacks_copy else []
        findings = list_findings("backup_needed", Level.WARNING, texts)
        return ActionOutcome(IssuedFiles(paths, new), summary, findings)

    def _check(self, office: Office, documents: list[Document]) -> Iterator[Finding]:
        settings, mode = office.settings, get_mode(office)
        yield from mode.check_documents(self.period, documents)
        yield from check_taxes(documents, settings)
        yield from check_facts(office, self.period)
        # No action's plan sees the terms with which a market is founded.
        days = filterfalse(settings.has_own_prices, days_between(*settings.days_of(self.period)))
        terms = (office.terms.on(day.isoformat()) for day in days)
        low = {str(item): item for own in terms for item in check_low_prices(own, ["retail"])}
        yield from low.values()
        day_before = settings.days_of(self.period)[0] - timedelta(1)
        earlier = settings.period(day_before)
        is_settled = settings.bills_day(day_before) and settled_day(office, day_before) is not None
        if is_settled and not (
            earlier in read_closed_bills(office) or mode.is_before_start(earlier)
        ):
            text = Message(
                "{period} is not billed yet. Usually the earlier period comes first.",
                period=DayRange(*settings.days_of(earlier)),
            )
            yield Finding("earlier_period_open", Level.CONFIRM, text)


def _drop_question(finding: Finding) -> Finding:
    return replace(finding, level=Level.WARNING) if finding.level is Level.CONFIRM else finding


def _explain_empty_replacements(bills: Sequence[ClosedBill]) -> Iterator[Message]:
    for bill in bills:
        if (cancelled := bill.replaced_number) and not bill.documents:
            yield Message(
                "{number} gets no replacement, because its amount is now zero.", number=cancelled
            )


def hash_documents(documents: Sequence[Document]) -> str:
    """Hash documents without their check code, which changes with every block."""
    return compute_digest([replace(item, check_code="") for item in documents])


class Cancellation(NamedTuple):
    """The PDF of a cancellation, and the period of its document."""

    path: Path
    period: str


@dataclass(frozen=True)
class CancelDocument(Action[None, Cancellation]):
    """Cancel an invoice or a credit note, given by its number or its payment reference."""

    number: str
    name = "cancel"
    waits_for_copy = True

    @property
    def title(self) -> Message:
        return Message("Cancelling {number}", number=self.number)

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Find the document, and the SEPA files that have its amount."""
        _, bill, document = find_document(office, self.number)
        texts = (
            Message(
                "{amount} for it is in the file {file} of {day}. If the bank does not have that "
                "file yet, run `{command}` now. Otherwise `bank sepa` settles the difference "
                "once the bank has booked it.",
                amount=amount,
                file=file,
                day=Plain(due.sent),
                command=command_line("bank withdraw", office.folder, file),
            ).in_browser(
                Message(
                    "{amount} for this document is in the bank file {file}. If the bank does not "
                    "have the file yet, withdraw it under Payments. Otherwise the difference is "
                    "settled later.",
                    amount=amount,
                    file=due.file,
                )
            )
            for due in dues(office)
            if due.sent and document.number in due.item.documents
            for amount in (Money(abs(due.cents) * NANO_PER_CENT, document.currency),)
            for file in (due.file or "FILE",)
        )
        findings = list_findings("in_bank_file", Level.WARNING, texts)
        findings += [*ask_about_latest_state(office), *check_cancelled_account(office, document)]
        findings += check_limit(office, plan_cancellation(office, self.number))
        return Plan(None, findings, member=bill.member)

    def apply(self, session: Session, preview: None) -> ActionOutcome[Cancellation]:
        """Issue the cancellation."""
        path, period = cancel(session.office, self.number, session.key, session.today)
        summary = Message("{number} is cancelled by {other}.", number=self.number, other=path.stem)
        return ActionOutcome(Cancellation(path, period), summary)


@dataclass(frozen=True)
class SendDocuments(Action[list[Letter], list[tuple[Letter, MailFailure | None]]]):
    """E-mail a period's unsent documents. The result has each letter with the server's error."""

    period: str
    again: Sequence[str] = ()
    """The numbers of documents to send a second time."""
    only_again: bool = False
    """Whether members who get none of those documents are left for later."""
    only: Collection[str] | None = None
    """The numbers of the documents that may be sent, if not all may."""
    needs_copy: bool = False
    """Whether documents that are not copied stop the action, because nobody could be asked."""
    name = "send"
    hands_out_files = True

    @property
    def title(self) -> Message:
        return Message("Sending the documents of {period}", period=self.period)

    def plan(self, office: Office, today: date) -> Plan[list[Letter]]:
        """List the letters that can be e-mailed."""
        letters = [
            letter
            for letter in letters_of(office, self.period, self.again)
            if not self.only_again or any(item.number in self.again for item in letter.documents)
        ]
        if (only := self.only) is not None:
            letters = [
                letter._replace(
                    documents=[item for item in letter.documents if item.number in only]
                )
                for letter in letters
            ]
        unconfirmed = (
            Message(
                "{number} to {name}: its delivery is not confirmed; ask the member, and if it "
                "is missing add --again {number}",
                number=number,
                name=letter.name,
            )
            for letter in letters
            for number in letter.unanswered
        )
        printed = (
            Message(
                "print for {name}, who chose paper: {numbers}",
                name=letter.name,
                numbers=letter.numbers,
            )
            if letter.wants_paper
            else Message(
                "print for {name}, who has no valid e-mail address: {numbers}",
                name=letter.name,
                numbers=letter.numbers,
            )
            for letter in letters
            if letter.documents and not letter.address
        )
        findings = [
            *list_findings("mail_unconfirmed", Level.WARNING, unconfirmed),
            *list_findings("no_mail_address", Level.NOTE, printed),
        ]
        mailed = [letter for letter in letters if letter.documents and letter.address]
        folder = office.folder / DOCUMENTS / self.period
        paths = [folder / f"{item.number}.pdf" for letter in mailed for item in letter.documents]
        if self.needs_copy:
            require_copied(office.folder, paths)
        return Plan(mailed, [*findings, *check_copied(office.folder, paths)], needs_key=False)

    def apply(
        self, session: Session, preview: list[Letter]
    ) -> ActionOutcome[list[tuple[Letter, MailFailure | None]]]:
        """Send the letters."""
        results = []
        if preview:
            password = session.read_mail_password()
            for result in send_letters(session.office, self.period, preview, password, session.now):
                results.append(result)
                session.progress(len(results), len(preview))
        findings = [failure.to_finding(letter.name) for letter, failure in results if failure]
        count = len(results) - len(findings)
        summary = Message("{count} e-mail sent.", "{count} e-mails sent.", count=count)
        return ActionOutcome(results, summary, findings, is_idle=not preview)


@dataclass(frozen=True)
class MarkDelivered(DirectAction[int]):
    """Record that the documents that cannot be e-mailed were delivered on paper."""

    period: str
    name = "mark-delivered"
    needs_key = False

    @property
    def title(self) -> Message:
        return Message("Delivering the documents of {period} on paper", period=self.period)

    def apply(self, session: Session, preview: None) -> ActionOutcome[int]:
        """Record the delivery, and return the number of documents."""
        letters = by_hand(session.office, letters_of(session.office, self.period))
        folder = session.office.folder / DOCUMENTS / self.period
        paths = (folder / f"{item.number}.pdf" for letter in letters for item in letter.documents)
        require_copied(session.office.folder, (path for path in paths if path.is_file()))
        hand_over(session.office, self.period, letters, session.now)
        count = sum(len(letter.documents) for letter in letters)
        summary = Message(
            "{count} document marked as delivered.",
            "{count} documents marked as delivered.",
            count=count,
        )
        return ActionOutcome(count, summary)


@dataclass(frozen=True)
class SaveDesign(DirectAction[None]):
    """Store the logo and the texts of new documents."""

    design: Design
    logo: bytes = b""
    name = "design"
    needs_key = False
    title = Message("Changing the logo and texts of invoices and credit notes")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the design."""
        save_design(session.office.folder, self.design, self.logo)
        return ActionOutcome(None, Message("Saved. It applies to all new documents."))
