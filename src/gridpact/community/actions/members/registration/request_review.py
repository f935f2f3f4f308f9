"""The edit that approves a change request, and the findings that the office reads first."""

from collections.abc import Iterator
from datetime import date

from gridpact.community.actions.members.registration.editing import end_membership
from gridpact.community.database.batches import select_batches
from gridpact.community.database.connection import read_database
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.member_types import Member, Person
from gridpact.community.members.change_requests import SENSITIVE_KINDS, ChangeRequest
from gridpact.community.members.fields import format_member
from gridpact.community.members.mandates import read_debited_mandates
from gridpact.community.members.requested_values import (
    is_in_effect,
    read_values,
    resolve_values,
)
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.payments.balances import read_owners
from gridpact.community.payments.debit_history import DebitHistory
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message


def fill_fields(office: Office, request: ChangeRequest, person: Person) -> dict[str, str]:
    """Return all of a member's present fields, with the requested ones replaced.

    Raises:
        InputError: a new mandate could not be told from an earlier one.
    """
    site = get_mode(office).read_sites([person])[person.id]
    if request.kind == "notice":
        ended = end_membership(person, date.fromisoformat(request.new["to"]))
        return format_member(ended.member, site)
    values = resolve_values(request, person.member)
    if request.consent and not values["mandate"]:
        _require_distinct_date(office, person, request.received.date())
    return format_member(person.member, site) | values


def check_request(office: Office, request: ChangeRequest, person: Person) -> Iterator[Finding]:
    """Yield the findings on a request, beyond those of any edit of a member."""
    if is_in_effect(request, person.member):
        text = Message(
            "The office's database already has these values. Approve to complete the request."
        )
        yield Finding("request_in_effect", Level.NOTE, text)
    elif read_values(person.member, request.kind) != request.old:
        text = Message(
            "These details were changed after the member sent the request. Approval replaces the "
            "present values."
        )
        yield Finding("changed_since_request", Level.CONFIRM, text)
    yield from _check_report(request)
    if request.kind == "bank":
        yield from _check_mandate(request, person.member)
        yield from _check_payments(office, request, person)


def _require_distinct_date(office: Office, person: Person, signed: date) -> None:
    """Stop if a debited mandate has this date, since the date identifies a mandate."""
    debited = read_debited_mandates(office.folder).get(person.id, ())
    if any(mandate.signed == signed for mandate in debited):
        text = Message(
            "An earlier mandate of {day} was debited already, and a new one needs another date. "
            "Reject the request, and ask the member to send it again on a later day.",
            day=signed,
        )
        raise build_stop("mandate_date_used", [Problem("", text)])


def _check_report(request: ChangeRequest) -> Iterator[Finding]:
    if request.kind not in SENSITIVE_KINDS:
        return
    if not request.recipients:
        text = Message(
            "The member had no e-mail address, and so was not told of this request. Ask the "
            "member in another way before you approve."
        )
        yield Finding("request_not_reported", Level.CONFIRM, text)
    elif missing := [item for item in request.recipients if item not in request.reported_to]:
        text = Message(
            "The e-mail that reports this request could not be sent to {addresses}. Send it "
            "again, or ask the member in another way before you approve.",
            addresses=", ".join(missing),
        )
        yield Finding("request_not_reported", Level.CONFIRM, text)


def _check_mandate(request: ChangeRequest, member: Member) -> Iterator[Finding]:
    values = resolve_values(request, member)
    if request.consent and not values["mandate"]:
        text = Message("The member gives a new mandate, which replaces any earlier one.")
        yield Finding("mandate_new", Level.NOTE, text)
    elif request.consent and values["iban"] != member.party.iban:
        text = Message("The mandate continues, and the next direct debit names the new account.")
        yield Finding("mandate_amended", Level.NOTE, text)
    elif member.mandate and not request.consent:
        text = Message(
            "The mandate ends. Open invoices are no longer debited, even if they announce a debit, "
            "so the member has to transfer them."
        )
        yield Finding("mandate_ended", Level.WARNING, text)


def _check_payments(office: Office, request: ChangeRequest, person: Person) -> Iterator[Finding]:
    """Name the payments that approval no longer reaches."""
    with read_database(office.folder) as db:
        batches = select_batches(db)
    owners, iban = read_owners(office), request.new["iban"]
    days = [
        attempt.day
        for reference, attempts in DebitHistory(office, batches).attempts.items()
        for attempt in attempts
        if owners[reference] == person.id and not (attempt.is_booked or attempt.returned)
        if attempt.item.iban != iban or (attempt.item.cents > 0 and not request.consent)
    ]
    if days:
        text = Message(
            "A bank file already has a payment for {day} with the old details. If the bank does "
            "not have that file yet, approve, withdraw the file under Payments, and create it "
            "again.",
            day=max(days),
        )
        yield Finding("payment_under_way", Level.WARNING, text)
    sells = any(holding.gives for holding in person.member.holdings)
    if get_mode(office).issuer == "seller" and sells and iban != person.member.party.iban:
        text = Message(
            "Issued invoices that buyers pay directly to this member still name the old account."
        )
        yield Finding("invoices_name_old_account", Level.NOTE, text)
