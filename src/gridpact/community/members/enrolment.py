"""Transactions that bring the ledger's members and terms in line with the office's database."""

from typing import TYPE_CHECKING

from msgspec.structs import replace
from nacl.utils import random

from gridpact.community.findings import build_stop
from gridpact.community.members.terms import terms_of
from gridpact.community.office import MARKET, Task, command_line
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import AccountMode
from gridpact.core.text.translation import Message
from gridpact.ledger.days.types import Membership, SetMembership, membership_key
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, ParticipantPayload, RegisterParticipant
from gridpact.markets.sharing.rules import MIDDLE, SharingKey, SharingRules, rule_problems

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

SECRET_BYTES = 32
_NO_TERMS = Membership([], [], [])


def plan_enrolment(office: Office, people: Sequence[Person]) -> list[Task]:
    """Return the transactions that register members and update their days, shares and prices.

    Raises:
        InputError: shares sum to more than 100 %, or two metering points have the same ledger id.
    """
    people = [person for person in people if not person.is_forgotten]
    terms = {person.id: terms_of(person, office) for person in people}
    combined = SharingRules(
        SharingKey.STATIC,
        MIDDLE,
        [term for membership in terms.values() for term in membership.participations],
        [share for membership in terms.values() for share in membership.shares],
    )
    if problems := rule_problems(combined):
        if not rule_problems(replace(combined, shares=[])):
            advice = Message(
                "Shares must fit on every day. A lower share has to begin by the first day of the "
                "member who gets the rest. A higher share needs a new row with its own first day."
            )
            problems.append(advice)
        raise InputError(
            [
                Problem(Message("members", context="the member table"), problem)
                for problem in problems
            ]
        )
    releases, tasks = [], []
    for person in people:
        name, new = person.member.name, terms[person.id]
        if party_key(person.id) not in office.entries:
            account = RegisterParticipant(person.id, bytes.fromhex(person.public_key), 0)
            payload = ParticipantPayload(random(SECRET_BYTES), AccountMode.POSTPAID, 0)
            tasks.append(Task(Kind.REGISTER_PARTICIPANT, account, payload, name))
        old = read_terms(office, person)
        if old is not None and _ignore_order(old) == _ignore_order(new):
            continue
        body = SetMembership(MARKET, person.id, 0)
        tasks.append(Task(Kind.MEMBERSHIP, body, new, name))
        # The ledger checks overlaps and the sum of shares after each member. Releasing the old
        # terms first keeps every step valid, even if two members swap their metering points.
        if old is not None and (old.participations, old.shares) != (new.participations, new.shares):
            releases.append(Task(Kind.MEMBERSHIP, body, _NO_TERMS, name))
    return releases + tasks if len(tasks) > 1 else tasks


def list_unenrolled(office: Office, people: Sequence[Person]) -> list[Person]:
    """Return the members to whom the ledger gives other metering points or days."""
    return [
        person
        for person in people
        if set((read_terms(office, person) or _NO_TERMS).participations)
        != set(terms_of(person, office).participations)
    ]


def require_enrolled(office: Office, people: Sequence[Person]) -> None:
    """Raise InputError unless the ledger gives each member the same metering points and days."""
    if unenrolled := list_unenrolled(office, people):
        name = unenrolled[0].member.name
        text = Message(
            "The ledger lacks the latest change to {name}. Read the member table again: {command}",
            name=name,
            command=command_line("members", office.folder, "FILE"),
        ).in_browser(
            Message(
                "The ledger lacks the latest change to {name}. Export the table on the "
                "Members page and import it again.",
                name=name,
            )
        )
        raise build_stop("members_interrupted", [Problem(str(office.folder), text)])


def _ignore_order(terms: Membership) -> set[object]:
    """Return a member's participations, shares and prices as a set; their order has no effect."""
    return {*terms.participations, *terms.shares, *terms.prices}


def read_terms(office: Office, person: Person) -> Membership | None:
    """Return a member's terms on the ledger, if it has any."""
    return office.value(membership_key(person.id, MARKET), Membership)
