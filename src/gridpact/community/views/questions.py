"""The office's open questions, from all sources, and their place among an action's findings."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.database.answers import LEAVE, read_answers
from gridpact.community.findings import Finding, Level
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import command_line
from gridpact.community.payments.diverted_transfers import ask_about_transfers
from gridpact.community.question_types import Question
from gridpact.community.readings.checks.gross_values import ask_about_overlaps
from gridpact.community.views.billing.grid_price_questions import ask_about_grid_prices
from gridpact.community.views.billing.price_change_questions import ask_about_price_changes
from gridpact.community.views.books.shares import ask_about_shares
from gridpact.community.views.corrections.questions import list_timeline_questions
from gridpact.community.views.members.fee_questions import ask_about_fees
from gridpact.community.views.members.questions import (
    ask_about_columns,
    ask_about_fuels,
    ask_about_plants,
    ask_about_terms,
)
from gridpact.community.views.members.shared_ibans import ask_about_shared_ibans
from gridpact.community.views.members.table_questions import ask_about_reversals
from gridpact.community.views.readings.devices.questions import ask_about_devices
from gridpact.community.views.readings.devices.replacement import (
    ask_about_differences,
    find_differences,
)
from gridpact.community.views.readings.eda import ask_about_points
from gridpact.community.views.readings.questions import (
    ask_about_membership_gaps,
    ask_about_totals,
    ask_about_unknown_messages,
)
from gridpact.core.text.translation import join_messages, verbatim

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from datetime import date

    from gridpact.community.office import Office

LASTING = {"retail_without_vat": "retail-vat", "supplier_duties": "supplier-duties"}
"""The id of the question for each warning that actions give themselves, by its code.

An answer covers the warning with any values, as the setting `acknowledged` does.
"""


def list_questions(office: Office) -> list[Question]:
    """Return all open questions."""
    return [*list_timeline_questions(office), *list_plain_questions(office)]


def list_plain_questions(office: Office) -> list[Question]:
    """Return the open questions that `leave` answers, unless their cause is removed."""
    people = [person for person in read_people(office.folder) if not person.is_forgotten]
    questions = (
        *ask_about_reversals(office),
        *ask_about_terms(office, [person.member for person in people]),
        *ask_about_shared_ibans(office, people),
        *ask_about_columns(office),
        *ask_about_fees(office),
        *ask_about_grid_prices(office),
        *ask_about_price_changes(office),
        *ask_about_plants(office, people),
        *ask_about_fuels(office, people),
        *ask_about_overlaps(office.folder, people),
        *ask_about_devices(office, people),
        *ask_about_differences(office, find_differences(office, people)),
        *ask_about_totals(office, people),
        *ask_about_membership_gaps(office, people),
        *ask_about_points(office, people),
        *ask_about_unknown_messages(office),
        *ask_about_shares(office, people),
        *ask_about_transfers(office),
        *_ask_about_lasting_warnings(office),
    )
    return select_open(office, questions)


def select_open(office: Office, questions: Iterable[Question]) -> list[Question]:
    """Return the questions that nobody has answered, each ending with the command for that."""
    return [_add_command(office, item) for item in questions if not is_answered(office, item)]


def is_answered(office: Office, question: Question) -> bool:
    """Return whether somebody has chosen to leave a question's present values as they are."""
    answer = read_answers(office.folder).get(question.id)
    return answer is not None and (answer.answer, answer.value) == (LEAVE, question.value)


def check_questions(office: Office, period: str) -> list[Finding]:
    """Return the findings of the open questions that can change a period's documents."""
    last_day = office.settings.days_of(period)[1]
    # The other plain questions change no document, and some are slow to find.
    people = [person for person in read_people(office.folder) if not person.is_forgotten]
    plain = (
        *ask_about_reversals(office),
        *ask_about_terms(office, [person.member for person in people]),
        *ask_about_shared_ibans(office, people),
        *ask_about_columns(office),
        *ask_about_fees(office),
        *ask_about_grid_prices(office),
        *ask_about_price_changes(office),
        *ask_about_fuels(office, people),
        *ask_about_differences(office, find_differences(office, people)),
        *ask_about_totals(office, people),
        *ask_about_membership_gaps(office, people),
        *ask_about_points(office, people),
    )
    # A replacement has the values of its period, and `check_facts` names those that differ.
    dated = [] if period in office.issued_periods() else list_timeline_questions(office)
    return [
        question.finding
        for question in (*dated, *select_open(office, plain))
        if question.changes_documents and question.first_day <= last_day
    ]


def apply_answers(office: Office, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Leave out the lasting warnings that were answered, and say how to answer the others."""
    for finding in findings:
        if finding.code in LASTING and finding.level is not Level.NOTE:
            question = Question(LASTING[finding.code], finding)
            yield from (item.finding for item in select_open(office, [question]))
        else:
            yield finding


def ask_about_retail_vat(office: Office, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Turn the unanswered warning about a retail price into a question."""
    for finding in apply_answers(office, findings):
        question = Finding("retail_without_vat", Level.CONFIRM, finding.message)
        is_open = finding.code == question.code and finding.level is not Level.NOTE
        yield question if is_open else finding


def ask_before_first_vat(office: Office, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Apply the answers, and ask about the retail price unless the last invoices had VAT too."""
    # VAT that was entered in `community.toml` has passed no action that could ask.
    for finding in ask_about_retail_vat(office, findings):
        is_open = finding.code == "retail_without_vat" and finding.level is Level.CONFIRM
        if is_open and _had_vat(office):
            yield Finding("retail_without_vat", Level.WARNING, finding.message)
        else:
            yield finding


def _had_vat(office: Office) -> bool:
    period = max(office.issued_periods(), key=office.settings.days_of, default="")
    bills = read_closed_bills(office).get(period, ())
    invoices = (item for bill in bills for item in bill.documents if item.kind == "invoice")
    return any(line.vat.rate_permille for item in invoices for line in item.lines)


def _ask_about_lasting_warnings(office: Office) -> Iterator[Question]:
    mode = get_mode(office)
    for finding in mode.check_prices():
        if finding.level is not Level.NOTE:
            yield Question(LASTING[finding.code], finding, changes_documents=False)
    code = "supplier_duties"
    # Without an answer, this takes a pass over the producers' readings.
    if code in office.settings.acknowledged or LASTING[code] in read_answers(office.folder):
        return
    days = _list_recent_days(office)
    # Where many producers would make all days slow, a few days show the duties already. Without
    # days, today's registered plants count, and sellers are always checked in one way.
    spans = [days[-3:], days, []] if days and mode.issuer == "community" else [[]]
    if texts := next(filter(None, map(mode.warn_about_duties, spans)), None):
        # An organiser's market has a paragraph for each seller, which its own page lists.
        text = join_messages(" ", *texts[:2], "…" if texts[2:] else "")
        finding = Finding("supplier_duties", Level.WARNING, text)
        yield Question(LASTING[code], finding, changes_documents=False)


def _list_recent_days(office: Office) -> list[date]:
    """Return the days with readings from the start of the last invoiced period on."""
    starts = [office.settings.days_of(name)[0] for name in office.issued_periods()]
    first_day = max(starts, default=None)
    return [day for day in office.entries.list_days("energy") if not first_day or day >= first_day]


def _add_command(office: Office, question: Question) -> Question:
    command, text = (
        command_line("answer", office.folder, question.id, LEAVE),
        question.finding.message,
    )
    advice = verbatim(f"To leave it as it is, run `{command}`.")
    message = join_messages(" ", text, advice).in_browser(text)
    return replace(question, finding=replace(question.finding, message=message))
