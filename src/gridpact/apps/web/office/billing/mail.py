"""Delivery of a period's documents by e-mail or on paper."""

from typing import TYPE_CHECKING, NamedTuple

from litestar import post
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import perform, report, start
from gridpact.apps.web.framework.addresses import own_path
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.billing.periods import PATH, Period
from gridpact.community.actions.billing.documents import MarkDelivered, SendDocuments
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.billing.mail import (
    SENT,
    DeliveryRecord,
    Letter,
    by_hand,
    letters_of,
    list_paper_members,
)
from gridpact.community.json_lists import read_list
from gridpact.community.mail.server import address_of
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.views.snapshot import Snapshot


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
    records = read_list(office.folder / DOCUMENTS / period.name / SENT, DeliveryRecord)
    on_paper = list_paper_members(office)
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
            if has_server and bill.member not in on_paper
            if (address := address_of(snapshot.people[bill.member].member.party))
            for document in bill.documents
        },
    )


@post("/closing/{name:str}/letters", sync_to_thread=True)
def send_documents(
    request: WebRequest, name: FromPath[str], again: FromQuery[str] = ""
) -> Redirect:
    """E-mail a period's unsent documents, or send one document again."""
    get_context(request).community.read().office.settings.days_of(name)  # rejects an invalid name
    action = SendDocuments(name, [again] if again else [], only_again=bool(again), needs_copy=True)
    nothing = JobResult(Message("There is nothing to send by e-mail."))
    back = _read_back(request, name)
    return start(request, action, back, "", lambda sent: report(sent) if sent.result else nothing)


@post("/closing/{name:str}/handed", sync_to_thread=True)
def mark_delivered(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Record that the documents that cannot be e-mailed were delivered on paper."""
    summary = perform(request, MarkDelivered(name)).summary
    return redirect(request, _read_back(request, name), summary)


def _read_back(request: WebRequest, period: str) -> str:
    return own_path(get_form(request).values.get("back") or f"{PATH}/{period}")
