"""The e-mails that call the treasurer to the monthly run or to requests. None names a member."""

from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.monthly_run.approval import Proposal, is_recent
from gridpact.community.actions.monthly_run.steps import MAIL_ATTEMPTS_MAX
from gridpact.community.actions.types import compute_digest
from gridpact.community.billing.mail import letters_of
from gridpact.community.findings import Level
from gridpact.community.invoicing import Party
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.mail.server import Mailer
from gridpact.community.payments.balances import batches_of
from gridpact.community.views.billing.monthly_run import NEGATIVE_BALANCE
from gridpact.community.views.billing.periods import State, list_open_days
from gridpact.community.views.payments.bank_files import check_files
from gridpact.community.views.payments.finances import read_finances
from gridpact.core.text.translation import DayRange, Message, Translator, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date, datetime

    from gridpact.community.actions.types import Plan
    from gridpact.community.billing.run_log import Run
    from gridpact.community.mail.server.failures import MailFailure
    from gridpact.community.office import Office
    from gridpact.community.views.snapshot import Snapshot

NOTICES = "monthly-notices.json"
"""The keys of the notices that were sent."""
HELD_AFTER = timedelta(days=10)
"""The time after a period's end in which its readings usually arrive."""
NEWS_AGE_MAX = timedelta(days=14)
"""The age up to which a run is reported, so that a new mail server sends no old news."""


class Notice(NamedTuple):
    """An e-mail to the treasurer about a period, or about requests."""

    keys: Sequence[str]
    """The events that it reports. It is sent unless the first of them was reported before."""
    period: str
    """Empty for a notice about requests."""
    subject: Message
    text: Message


def describe_ready(office: Office, ready: Sequence[str], plan: Plan[Proposal] | None) -> Notice:
    """Ask for the approval of the first ready period, whose plan is None if it cannot be made."""
    period, name = ready[0], _name(office, ready[0])
    if plan is None:
        text = Message(
            "All readings are there, but something else holds up the invoices, such as a missing "
            "address or setting. The page says what it is."
        )
        return Notice([f"blocked {period}"], period, _title_held(office, period), text)
    count = len(plan.preview.documents)
    findings = sum(
        item.level is not Level.NOTE or item.code == NEGATIVE_BALANCE for item in plan.findings
    )
    sentences = [
        Message(
            "The readings are final, and {count} document waits for your approval.",
            "The readings are final, and {count} documents wait for your approval.",
            count=count,
        ),
        Message("{count} finding needs a look.", "{count} findings need a look.", count=findings)
        if findings
        else Message("The checks found nothing unusual."),
    ]
    if later := len(ready) - 1:
        sentences.append(
            Message(
                "{count} later period has all its readings too.",
                "{count} later periods have all their readings too.",
                count=later,
            )
        )
    subject = Message("{period} is ready to bill", period=name)
    return Notice([f"ready {p}" for p in ready], period, subject, join_messages(" ", *sentences))


def describe_held(snapshot: Snapshot, states: Mapping[str, State], today: date) -> Iterator[Notice]:
    """Say what is missing for the recent periods that should be ready by now."""
    office = snapshot.office
    for period, state in states.items():
        is_late = today > office.settings.days_of(period)[1] + HELD_AFTER
        if state is State.READY or not is_late or not is_recent(office, period, today):
            continue
        if state is State.PROVISIONAL:
            text = Message(
                "Some readings are still provisional. Import the grid operator's definitive "
                "readings."
            )
        elif state is State.UNCONFIRMED:
            text = Message(
                "The witness has not confirmed all readings. The page says who must act."
            )
        elif state is State.NOT_FINAL:
            text = Message("The market has not finished all days. Check that it is running.")
        else:
            days = list_open_days(snapshot, period)
            text = Message(
                "Readings are missing for {count} day: {days}. Upload them, or fill the gaps.",
                "Readings are missing for {count} days within {days}. Upload them, or fill the "
                "gaps.",
                count=len(days),
                days=DayRange(days[0], days[-1]),
            )
        yield Notice([f"held {period}"], period, _title_held(office, period), text)


def describe_run(snapshot: Snapshot, run: Run, now: datetime) -> Iterator[Notice]:
    """Report what a run has done, or has given up, while nobody was watching."""
    office, period = snapshot.office, run.period
    name, event = _name(office, period), f"{period} {run.approved.isoformat()}"
    if now - run.approved > NEWS_AGE_MAX:
        return
    if run.is_withdrawn and period not in snapshot.closed_bills:
        text = Message("The approved documents could not be issued. Please approve them again.")
        yield Notice([f"lapsed {event}"], period, _title_held(office, period), text)
    elif "issue" in run.pending and run.failures:
        text = Message("Issuing the documents has failed. The server keeps trying.")
        yield Notice([f"failing {event}"], period, _title_held(office, period), text)
    elif run.is_automatic and period in snapshot.closed_bills and set(run.pending) <= {"send"}:
        subject = Message("{period} was billed automatically", period=name)
        text = join_messages(" ", *_summarize(snapshot, run, now.date()))
        yield Notice([f"closed {event}"], period, subject, text)
    if not run.pending and run.failures + 1 >= MAIL_ATTEMPTS_MAX and _count_unsent(office, run):
        text = Message(
            "Some invoices could not be sent for days. The page says why; send them there."
        )
        subject = Message("Invoices of {period} are not sent", period=name)
        yield Notice([f"unsent {event}"], period, subject, text)


def describe_due_files(snapshot: Snapshot, run: Run, today: date) -> Iterator[Notice]:
    """Report payments that have become possible since a run, such as payouts after the debits."""
    if run.pending or run.is_withdrawn or run.issue_date >= today or snapshot.office.is_rehearsal:
        return
    if batches := read_finances(snapshot, today).next_files.batches:
        text = Message("Create the bank files, and upload them in your online banking.")
        subject = Message("Payments are ready for the bank")
        yield Notice([f"due {batches[0].id}"], run.period, subject, text)


def read_reported(office: Office) -> list[str]:
    """Return the keys of the events that were reported."""
    return read_list(office.folder / NOTICES, str)


def send_notice(
    office: Office, mailer: Mailer, notice: Notice, addresses: Sequence[str], link: str
) -> list[MailFailure]:
    """Send a notice to the addresses that do not have it yet, and return the failures.

    An address is recorded before its message leaves, so that a crash never sends one twice.
    """
    settings, path = office.settings, office.folder / NOTICES
    translator = Translator(settings.language, settings.country, settings.currency)
    subject = f"{settings.name}: {translator.render(notice.subject)}"
    body = f"{translator.render(notice.text)}\n\n{link}\n\n{settings.name}\n"
    marks = {address: compute_digest([notice.keys[0], address]) for address in addresses}
    failures = []
    for address, mark in marks.items():
        if mark in (before := read_reported(office)):
            continue
        record = partial(write_list, path, [*before, mark])
        party = Party(id="", name="", email=address)
        if failure := mailer.send(party, subject, body, before_data=record):
            failures.append(failure)
            if failure.status == "deferred":
                write_list(path, before)
    if not any(failure.status == "deferred" for failure in failures):
        others = [key for key in read_reported(office) if key not in marks.values()]
        write_list(path, [*others, *notice.keys])
    return failures


def _summarize(snapshot: Snapshot, run: Run, today: date) -> Iterator[Message]:
    office, day = snapshot.office, run.issue_date.isoformat()
    yield Message("{count} document issued.", "{count} documents issued.", count=len(run.numbers))
    if count := _count_unsent(office, run):
        yield Message(
            "{count} member does not have them yet.",
            "{count} members do not have them yet.",
            count=count,
        )
    waiting = read_finances(snapshot, today).next_files
    if check_files(office):
        yield Message("Read the warnings on the page before you upload a bank file.")
    elif any(batch.file >= day for batch in batches_of(office)):  # A name begins with its date.
        yield Message("Download the bank files, and upload them in your online banking.")
    if waiting.batches or waiting.left_out:
        yield Message("Some payments are in no bank file yet; the page says why.")
    if not run.is_backed_up:
        yield Message("No backup was made.")


def _count_unsent(office: Office, run: Run) -> int:
    return len(letters_of(office, run.period)) if run.numbers else 0


def _name(office: Office, period: str) -> DayRange:
    return DayRange(*office.settings.days_of(period))


def _title_held(office: Office, period: str) -> Message:
    return Message("Billing {period} is held up", period=_name(office, period))
