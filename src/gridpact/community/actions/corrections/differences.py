"""The two answers to differences between the timeline and what was invoiced: bill them, or not."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import date

from msgspec.structs import replace

from gridpact.community.actions.billing.correction_checks import check_correction
from gridpact.community.actions.corrections.manual_rows import CENTS_MAX
from gridpact.community.actions.settings.settings_file import (
    has_outdated_days,
    settle_outdated_days,
)
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.database.answers import LEAVE, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.database.correction_reasons import save_reason
from gridpact.community.database.ended_holdings import save_ended_holdings
from gridpact.community.database.manual_rows import insert_manual_row, read_manual_rows
from gridpact.community.database.period_facts import (
    read_period_facts,
    save_period_facts,
)
from gridpact.community.database.timeline import save_tariffs
from gridpact.community.facts.differences import BILL, build_answers
from gridpact.community.facts.replacements import record_earlier_edits
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.invoicing.printable import is_printable
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET, Office
from gridpact.community.readings.staleness import describe_waiting_days, simulate
from gridpact.community.trading.unconfirmed_days import require_confirmed
from gridpact.community.views.corrections.plan import CorrectionPlan, plan_correction
from gridpact.community.views.corrections.questions import (
    list_first_day_questions,
    list_open_differences,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange, Message, Money, join_messages, verbatim
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.oversight.pending import list_pending_days

REASON_MAX = 200


@dataclass(frozen=True)
class AnswerDifferences(Action[CorrectionPlan, None]):
    """Bill all open differences with the next documents, or leave their periods as invoiced."""

    is_billed: bool
    reason: str = ""
    """The reason that members read beside the correction."""
    amounts: Mapping[str, int] = field(default_factory=dict)
    """Net amounts in cents that the bill lines do not tell, by the key that the question names."""
    name = "answer-differences"
    finishes_first = True

    @property
    def title(self) -> Message:
        if self.is_billed:
            return Message("Correcting invoiced periods")
        return Message("Leaving periods as invoiced")

    def plan(self, office: Office, today: date) -> Plan[CorrectionPlan]:
        """List the amount that changes for each member."""
        require_confirmed_restore(office)
        require_issued(office)
        if not (differences := list_open_differences(office)):
            text = Message("No difference to an invoiced period waits for an answer.")
            texts = [item.finding.message for item in list_first_day_questions(office)] or [text]
            raise build_stop("question_not_open", [Problem("", text) for text in texts])
        plan, findings = CorrectionPlan(differences), []
        if self.is_billed:
            plan = plan_correction(office, differences, today, self.amounts)
            self._require_input(office, plan)
            findings = check_plan(office, plan)
        needs_key = bool(plan.enrolment or plan.settlement) or has_outdated_days(office)
        return Plan(plan, findings, hash_differences(plan), needs_key=needs_key)

    def apply(self, session: Session, preview: CorrectionPlan) -> ActionOutcome[None]:
        """Store the answer, and settle the days that get another price."""
        office, periods = session.office, ", ".join(preview.differences)
        if self.is_billed:
            apply_correction(session, preview, " ".join(self.reason.split()))
            summary = Message(
                "The next documents bill the difference for {periods}.", periods=periods
            )
        else:
            _leave_periods(session, preview)
            summary = Message("These periods stay as invoiced: {periods}.", periods=periods)
        # The same edit usually reaches days that are settled, but not invoiced.
        if has_outdated_days(office):
            settle_outdated_days(office, session.key, session.progress)
        return ActionOutcome(None, summary)

    def _require_input(self, office: Office, plan: CorrectionPlan) -> None:
        problems, reason = [], " ".join(self.reason.split())
        if len(reason) > REASON_MAX or not (reason.isprintable() and is_printable(reason)):
            text = Message(
                "Give the reason in up to {limit} printable characters.", limit=REASON_MAX
            )
            problems.append(Problem("reason", text))
        for item in plan.missing:
            if item.key not in self.amounts:
                option = verbatim(f"Enter it with `--amount {item.key}=AMOUNT`.").in_browser(
                    verbatim("")
                )
                text = join_messages(" ", item.describe(), option)
                problems.append(Problem(item.key, text, "amount_missing"))
        limit = Money(CENTS_MAX * NANO_PER_CENT, office.settings.currency)
        for key, cents in self.amounts.items():
            if key not in {item.key for item in plan.missing}:
                problems.append(Problem(key, Message("The question asks for no such amount.")))
            elif abs(cents) > CENTS_MAX:
                problems.append(Problem(key, Message("Enter up to {limit}.", limit=limit)))
        if problems:
            raise InputError(problems)


def hash_differences(plan: CorrectionPlan) -> str:
    """Return the digest of the differences that a person answers."""
    return compute_digest([(d.period, d.fact, d.values) for d in plan.list_differences()])


def check_plan(office: Office, plan: CorrectionPlan) -> list[Finding]:
    """Return each member's amount, and the findings on billing some differences.

    Raises:
        InputError: the validators have not agreed to the fees or the VAT, or the witness has not
            confirmed a day that would be settled again.
    """
    for item in plan.list_differences():
        item.kind.require_agreement(office, item)
    if office.witness and plan.settlement:
        # Nothing would remember the corrected prices until the day is confirmed.
        _, days = simulate(office, [*plan.enrolment, *plan.settlement])
        require_confirmed(office, "", list_pending_days(office.view, MARKET, map(str, days)))
    unapproved = office.list_unapproved_prices(plan.enrolment)
    findings = [
        *list_findings("correction", Level.NOTE, _describe_amounts(office, plan)),
        *list_findings("waiting_days", Level.CONFIRM, describe_waiting_days(plan.waiting)),
        *list_findings("approval_needed", Level.WARNING, (item.describe() for item in unapproved)),
        *list_findings("rows_entered", Level.CONFIRM, _describe_entered_rows(office, plan)),
    ]
    facts = get_mode(office).read_facts()
    if periods := sorted({period for _, period in facts.unreplaced} & plan.facts.keys()):
        text = Message(
            "The amounts leave out fees and VAT on the cancelled documents of {periods}. Their "
            "replacements get the corrected values.",
            periods=", ".join(periods),
        )
        findings.append(Finding("replacement_waits", Level.NOTE, text))
    for period in filter(plan.facts.__contains__, plan.differences):
        own = check_correction(facts, period, plan.differences[period])
        findings += (finding for finding in own if finding not in findings)
    return findings


def apply_correction(session: Session, plan: CorrectionPlan, reason: str = "") -> None:
    """Store a correction and settle its open days. After a crash, the rest is asked again."""
    office = session.office
    if plan.enrolment or plan.settlement:
        office.require_node()
    office.require_approved_prices(plan.enrolment, session.key)
    tariffs = plan.merge_tariffs(office)
    with write_database(office.folder) as db:
        save_period_facts(db, plan.facts)
        save_ended_holdings(db, plan.holdings)
        if plan.tariffs:
            save_tariffs(db, tariffs)
        for row in plan.rows:
            insert_manual_row(db, row)
        save_reason(db, sorted({(item.member, item.period) for item in plan.amounts}), reason)
        insert_answers(db, build_answers(plan.differences, BILL, session.author, session.today))
    # A day is settled by the terms that have taken effect in an earlier block.
    for tasks in filter(None, (plan.enrolment, plan.settlement)):
        office.write(tasks, session.key, session.progress)


def _leave_periods(session: Session, plan: CorrectionPlan) -> None:
    office, facts = session.office, {}
    for period, recorded in read_period_facts(office.folder).items():
        # A replacement would otherwise adopt what was edited after the cancellation.
        if recorded.cancelled and period in plan.differences:
            state = record_earlier_edits(office, recorded.cancelled, plan.differences[period])
            facts[period] = replace(recorded, cancelled=state)
    with write_database(office.folder) as db:
        save_period_facts(db, facts)
        insert_answers(db, build_answers(plan.differences, LEAVE, session.author, session.today))


def _describe_amounts(office: Office, plan: CorrectionPlan) -> Iterator[Message]:
    owed_cents: Counter[tuple[str, str]] = Counter()
    for item in plan.amounts:
        owed_cents[item.member, item.name] += item.cents if item.kind == "invoice" else -item.cents
    for (_, name), cents in owed_cents.items():
        amount = Money(abs(cents) * NANO_PER_CENT, office.settings.currency)
        if cents > 0:
            yield Message(
                "{name} owes {amount} on the next document, including any VAT.",
                name=name,
                amount=amount,
            )
        elif cents:
            yield Message(
                "{name} gets {amount} on the next document, including any VAT.",
                name=name,
                amount=amount,
            )


def _describe_entered_rows(office: Office, plan: CorrectionPlan) -> Iterator[Message]:
    """Name the manual rows that may have corrected the same ended days, as earlier releases did."""
    corrected = {(row.period, row.member, row.kind) for row in plan.rows}
    names = {item.member: item.name for item in plan.amounts}
    for row in read_manual_rows(office.folder):
        if row.days is None and (row.period, row.member, row.kind) in corrected:
            yield Message(
                "{name} already has the manual row “{text}” of {amount} for {period}. If that "
                "has corrected the same mistake, it would be billed twice.",
                name=names.get(row.member, row.member),
                text=row.text,
                amount=Money(row.cents * NANO_PER_CENT, office.settings.currency),
                period=DayRange(*office.settings.days_of(row.period)),
            )
