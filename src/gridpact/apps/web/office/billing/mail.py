"""Delivery of a period's documents by e-mail or on paper."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from litestar import post
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.office.billing.periods import PATH, Period
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.rendering import redirect
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.json_lists import read_list
from gridpact.community.periods.issue_log import DOCUMENTS
from gridpact.community.periods.mail import (
    SENT,
    Letter,
    Sent,
    address_of,
    by_hand,
    hand_over,
    letters_of,
    send_letters,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


class Delivery(NamedTuple):
    """The state of a period's delivery. Documents are given by their numbers."""

    has_server: bool
    mail: list[Letter]
    paper: list[Letter]
    pending: set[str]
    delivered: set[str]
    unanswered: set[str]
    """Documents that the mail server neither accepted nor rejected."""
    addresses: dict[str, str]
    """The e-mail address for each document that can be sent."""


def describe_delivery(snapshot: Snapshot, period: Period) -> Delivery:
    """Find out which documents have reached their members, and how the others will."""
    office = snapshot.office
    letters, has_server = letters_of(office, period.name), bool(office.settings.mail.server)
    records = read_list(office.folder / DOCUMENTS / period.name / SENT, Sent)
    return Delivery(
        has_server,
        [letter for letter in letters if has_server and letter.documents and letter.address],
        by_hand(office, letters),
        {document.number for letter in letters for document in letter.documents},
        {record.number for record in records if record.accepted},
        {number for letter in letters for number in letter.unanswered},
        {
            document.number: address
            for bill in period.bills
            if has_server and (address := address_of(snapshot.people[bill.member].member.party))
            for document in bill.documents
        },
    )


@post("/closing/{name:str}/letters", sync_to_thread=True)
def send_documents(
    request: WebRequest, name: FromPath[str], again: FromQuery[str] = ""
) -> Redirect:
    """E-mail a period's unsent documents, or send one document again."""
    context = get_context(request)
    community, now = context.community, context.now
    days = DayRange(*community.read().office.settings.days_of(name))

    def work(office: Office, _: SigningKey, report: Callable[[int, int], None]) -> JobResult:
        letters = [
            letter
            for letter in letters_of(office, name, [again] if again else [])
            if letter.address and any(again in {"", item.number} for item in letter.documents)
        ]
        if not letters:
            raise InputError([Problem("", Message("There is nothing to send by e-mail."))])
        failures = []
        results = send_letters(office, name, letters, community.mail_password, now)
        for done, (letter, error) in enumerate(results, start=1):
            if error:
                failures.append(Problem(letter.name, error))
            report(done, len(letters))
        count = len(letters) - len(failures)
        summary = Message("{count} e-mail sent.", "{count} e-mails sent.", count=count)
        return JobResult(summary, failures)

    title = Message("Sending the documents of {period}", period=days)
    community.jobs.begin(title, f"{PATH}/{name}", work)
    return to_job()


@post("/closing/{name:str}/handed", sync_to_thread=True)
def mark_delivered(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Record that the documents that cannot be e-mailed were delivered on paper."""
    context = get_context(request)

    def work(office: Office, _: SigningKey) -> int:
        letters = by_hand(office, letters_of(office, name))
        hand_over(office, name, letters, context.now)
        return sum(len(letter.documents) for letter in letters)

    confirmation = Message(
        "{count} document marked as delivered.",
        "{count} documents marked as delivered.",
        count=context.community.jobs.run_now(work),
    )
    return redirect(request, f"{PATH}/{name}", confirmation)
