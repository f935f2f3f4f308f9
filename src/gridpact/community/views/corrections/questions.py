"""The questions about the timeline: first days that are missing, and differences to invoices."""

from datetime import date
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.community.database.timeline import read_timeline
from gridpact.community.database.versions import read_version
from gridpact.community.facts.differences import find_differences
from gridpact.community.facts.kinds import get_kind
from gridpact.community.facts.timeline import get_timeline, list_undated_entries
from gridpact.community.findings import Finding, Level
from gridpact.community.members.directory import read_people
from gridpact.community.members.timeline import list_dates
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import command_line
from gridpact.community.question_types import Question
from gridpact.community.readings.day_prices import describe_by_day
from gridpact.community.views.corrections.plan import CorrectionPlan, plan_correction
from gridpact.community.views.corrections.value_changes import list_value_changes, name_days
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, Money, join_messages, verbatim
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.database.timeline import Value
    from gridpact.community.facts.base import Difference
    from gridpact.community.members.timeline import Entry
    from gridpact.community.office import Office

CORRECTION, FIRST_DAY = "correction", "first-day:"
"""The id of the question about differences, and the prefix of those about first days."""
ENDED_DAYS_ONLY = Message(
    "For a change of a member, this question covers only the days that have ended. Later days were "
    "corrected when you entered the change, whatever you answer."
)
_MEMBER_DAYS_MAX = 20_000
"""The members times the days of a correction whose amounts take a few seconds."""
Steps = list[tuple[date, float | str | None]]
"""Values of the settings with their first days; None stands for no fee or no tariff."""


class UndatedChange(NamedTuple):
    """A value that has changed without a first day."""

    key: str
    entry: Entry
    accepted: Steps
    present: Steps
    first_day: date | None
    """The likely answer, such as the first date that the new value names."""


def list_undated_changes(office: Office) -> list[UndatedChange]:
    """Return the values whose first day is missing."""
    timeline = get_timeline(office)
    return [
        UndatedChange(
            *(key, entry, _list_steps(entry, timeline.values[key])),
            *(_list_steps(entry, entry.value), entry.likely_day or _find_first_named(entry)),
        )
        for key, entry in timeline.undated.items()
    ]


def list_open_differences(office: Office) -> dict[str, list[Difference[Any]]]:
    """Return the differences of the question, by period.

    Those that depend on a missing first day wait for it, since it decides which periods differ. A
    folder of an earlier release has none until its first change accepts those that it has.
    """
    if not read_timeline(office.folder):
        return {}
    return find_differences(get_mode(office).read_facts(), list_undated_entries(office))


def list_timeline_questions(office: Office) -> list[Question]:
    """Return the open questions about prices, tariffs, fees, VAT statuses and handovers."""
    inputs = office.settings, read_version(office.folder)
    latest = office.entries.results.get("timeline_questions")
    if latest is None or latest[0] != inputs:
        questions = [*list_first_day_questions(office), *_ask_about_differences(office)]
        latest = office.entries.results["timeline_questions"] = inputs, questions
    return list(latest[1])


def list_first_day_questions(office: Office) -> list[Question]:
    """Return a question for each value that has changed without a first day."""
    questions = []
    for change in list_undated_changes(office):
        name = f"{FIRST_DAY}{change.key}"
        present: str | Message = _write_steps(change.present)
        if change.accepted[1:] and not change.present[1:]:
            present = Message("{value} for all days", value=present)
        text = Message(
            "{subject}: {accepted} so far, and {present} now. From which day does that hold?",
            subject=change.entry.subject,
            accepted=_write_steps(change.accepted),
            present=present,
        )
        kind = get_kind(change.entry.fact)
        note = kind.first_day_note or ""
        command = command_line("answer", office.folder, name, change.first_day or "YYYY-MM-DD")
        remedy = (
            f"Answer with `{command}`. "
            "Without an answer, the new value holds for whatever is settled or invoiced next."
        )
        message = join_messages(" ", text, note, remedy).in_browser(
            Message(
                "{subject}: From which day does the new value hold?", subject=change.entry.subject
            )
        )
        finding = Finding("first_day_missing", Level.CONFIRM, message)
        questions.append(Question(name, finding))
    return questions


def describe_differences(
    office: Office, differences: Mapping[str, Sequence[Difference[Any]]]
) -> Iterator[Message]:
    """Describe each difference once for the consecutive periods that have it."""
    for change in list_value_changes(office.settings, differences):
        yield Message(
            "{subject}, {days}: invoiced with {billed}, but {present} now.",
            subject=change.subject,
            days=change.days,
            billed=change.billed.text,
            present=change.present.text,
        )


def describe_totals(office: Office, plan: CorrectionPlan) -> Iterator[Message]:
    """Say how much the next invoices and credit notes change in total."""
    for kind in ("invoice", "self_billed"):
        amounts = [item for item in plan.amounts if item.kind == kind]
        cents, count = sum(item.cents for item in amounts), len({item.member for item in amounts})
        amount = Money(abs(cents) * NANO_PER_CENT, office.settings.currency)
        if amounts:
            members = Message("{count} member", "{count} members", count=count)
            yield {
                ("invoice", True): Message(
                    "Invoices of {members}: {amount} too low.", members=members, amount=amount
                ),
                ("invoice", False): Message(
                    "Invoices of {members}: {amount} too high.", members=members, amount=amount
                ),
                ("self_billed", True): Message(
                    "Credit notes of {members}: {amount} too low.", members=members, amount=amount
                ),
                ("self_billed", False): Message(
                    "Credit notes of {members}: {amount} too high.", members=members, amount=amount
                ),
            }[kind, cents > 0]
    if plan.leaves_out_open_days:
        yield ENDED_DAYS_ONLY
    if count := len(plan.missing):
        yield Message(
            "You have to calculate {count} amount for days that have ended.",
            "You have to calculate {count} amounts for days that have ended.",
            count=count,
        )


def _ask_about_differences(office: Office) -> Iterator[Question]:
    try:
        if not (differences := list_open_differences(office)):
            return
        totals = _list_totals(office, differences)
    except InputError as error:  # For example, the tax profile has no rate for a new status.
        text = Message(
            "The invoiced periods cannot be compared with the settings: {reason}", reason=str(error)
        )
        yield Question(CORRECTION, Finding("invoiced_differently", Level.WARNING, text))
        return
    bill, leave = (command_line("answer", office.folder, CORRECTION, a) for a in ("bill", "leave"))
    remedy = verbatim(
        f"Bill the difference with the next documents with `{bill} --reason TEXT`, or leave these "
        f"periods as invoiced with `{leave}`."
    )
    message = join_messages(" ", *describe_differences(office, differences), *totals, remedy)
    question = Message("Do you want to bill the difference?")
    message.in_browser(join_messages(" ", _summarize(office, differences), *totals, question))
    yield Question(CORRECTION, Finding("invoiced_differently", Level.WARNING, message))


def _list_totals(
    office: Office, differences: Mapping[str, Sequence[Difference[Any]]]
) -> list[Message]:
    """Return the totals, unless calculating them would hold up every status and overview."""
    spans = map(office.settings.days_of, differences)
    days = sum((last_day - first_day).days + 1 for first_day, last_day in spans)
    if days * len(read_people(office.folder)) > _MEMBER_DAYS_MAX:
        return [
            verbatim("Add `--dry-run` to the answer `bill` to see the amounts.").in_browser(
                verbatim("")
            )
        ]
    return list(describe_totals(office, plan_correction(office, differences, date.max)))


def _summarize(office: Office, differences: Mapping[str, Sequence[Difference[Any]]]) -> Message:
    """Name the values and the periods in one line, for a list that links to the details."""
    changes = list_value_changes(office.settings, differences)
    subjects = list(dict.fromkeys(change.subject for change in changes))
    return Message(
        "{subjects}: {days}.",
        subjects=join_messages(", ", *subjects[:2], "…" if subjects[2:] else ""),
        days=name_days(min(c.first_day for c in changes), max(c.last_day for c in changes)),
    )


def _find_first_named(entry: Entry) -> date | None:
    """Return a value's first date. Any row of a metering point may have been overwritten."""
    return None if entry.question else min(list_dates(entry.value), default=None)


def _list_steps(entry: Entry, value: Value) -> Steps:
    """Return a value as it applies to the days for which the new one names no first day."""
    since, first_named = entry.since or date.min, _find_first_named(entry) or date.max
    days = sorted({since, *(day for day in list_dates(value) if since < day < first_named)})
    return [(day, entry.get_value(value, day)) for day in days]


def _write_steps(steps: Steps) -> str:
    """Write values as the settings have them."""
    return describe_by_day(
        (day, f"{item:g}" if isinstance(item, float) else item or "-") for day, item in steps
    )
