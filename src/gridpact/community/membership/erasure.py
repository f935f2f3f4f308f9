"""Erasure of a member that has left. Invoices and bank records stay, as the law requires."""

from __future__ import annotations

import re
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.connection import compact_database, write_database
from gridpact.community.database.members import erase_member
from gridpact.community.database.migration import erase_archived_member
from gridpact.community.database.requests import erase_findings
from gridpact.community.membership.applications import erase_applications
from gridpact.community.membership.contract_members import list_contract_obstacles
from gridpact.community.membership.copies import erase_copies, list_remaining
from gridpact.community.membership.directory import person_named, read_people
from gridpact.community.membership.export import list_own_documents
from gridpact.community.office import LEDGER, MARKET, Task
from gridpact.community.periods.issue_log import list_unreplaced, plans
from gridpact.community.succession.personal_data import erase_from_predecessors
from gridpact.community.trading.connections import remove_bus
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Phase, SlotState
from gridpact.core.text.translation import Message, Money
from gridpact.ledger.days.types import issued_key
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.erasures import NameErasure, erasure_key
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.ledger.supply.bills import parse_seller
from gridpact.node.client.submission import erase_closed, runs_by_itself
from gridpact.node.storage.store import delete_cache
from gridpact.operations.erasures import list_outstanding, read_requests
from gridpact.operations.view import EntriesView

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.community.membership.types import Person
    from gridpact.community.office import Office
    from gridpact.node.privacy.erasure import Forgotten
    from gridpact.node.signer.keyfile import SigningKey


class Erasure(NamedTuple):
    """The records of a member that were removed, and the documents that are retained."""

    member: str
    """The member's id on the ledger."""
    removed: Forgotten | None
    """The data removed from the ledger.

    None if it runs on validators, each of which erases its own files; see `describe_erasures`.
    """
    documents: list[Path]
    until: date | None
    """The day from which the last of the documents may be deleted."""


def find_person(people: list[Person], name: str) -> Person:
    """Find a member to erase. An erased one is found by its id, to complete an interrupted run."""
    person = next((person for person in people if person.id == name), None)
    return person or person_named(people, name, name)


def forget(office: Office, name: str, key: SigningKey) -> Erasure:
    """Close a member's account and remove its data from the ledger and the office's records.

    Raises:
        InputError: there is no such member, or it has open days or an open amount.
    """
    office.finish(key)
    people = read_people(office.folder)
    person = find_person(people, name)
    if closure_key(person.id) not in office.entries:
        if obstacles := [
            Problem(person.member.name, text) for text in list_obstacles(office, person)
        ]:
            raise InputError(obstacles)
        office.write([Task(Kind.CLOSE_ACCOUNT, CloseAccount(person.id, 0), None, name)], key)
    ledger = office.folder / LEDGER
    removed = None if runs_by_itself(ledger) else erase_closed(ledger, person.id)
    if removed is None and erasure_key(person.id) not in office.entries:
        office.write([Task(Kind.REQUEST_ERASURE, NameErasure(person.id), None, name)], key)
    delete_cache(ledger)  # also where validators erase their ledgers later
    erase_copies(office, person, people)
    erase_from_predecessors(office, person.id)
    remove_bus(office.folder, person.id)
    erase_applications(office.folder, person)
    erase_findings(office.folder)
    office.read()
    with write_database(office.folder) as db:
        erase_archived_member(office.folder, person.id)
        erase_member(db, person.id)
    compact_database(office.folder)
    documents = list_own_documents(office, person.id)
    paths = [
        path
        for period, _, document in documents
        for path in office.folder.glob(f"*/{period}/{document.number}.pdf")
    ]
    if not documents:
        return Erasure(person.id, removed, paths, None)
    last_year = max(issued.document.issued.year for issued in documents)
    years = office.settings.general_profile.retention_years
    return Erasure(person.id, removed, paths, date(last_year + years + 1, 1, 1))


def describe_erasures(office: Office, member: str = "") -> Iterator[Message]:
    """Yield the outstanding steps of all erasures, or the full status of one member's erasure."""
    view = EntriesView(office.genesis, office.entries)
    former = [seat.name for seat in get_seats(office.genesis, view).former]
    requests = read_requests(view)
    # A backup from before the erasure brings the member back into the office's records.
    for person in read_people(office.folder) if requests and not member else ():
        if person.id in requests and not person.is_forgotten:
            yield Message(
                "{member} was erased on the ledger, but is still in the office's records. "
                "Erase the member again.",
                member=person.id,
            )
    for erased, request in requests.items():
        outstanding = list_outstanding(view, request)
        if member != erased and (member or not outstanding):
            continue
        yield Message(
            "Erasure of {member}: confirmed by {confirmed}; outstanding: {outstanding}.",
            member=erased,
            confirmed=", ".join(request.confirmed) or Message("nobody"),
            outstanding=", ".join(outstanding) or Message("nobody"),
        )
        if removed := [name for name in former if name not in request.confirmed]:
            yield Message(
                "Former validators receive no request. Ask them to delete their folders: {names}.",
                names=", ".join(removed),
            )
    for item in list_remaining(office.folder):
        if member in ("", item.member):
            yield Message(
                "{file} may still have readings of {member}. Delete it, or remove them from it.",
                file=item.path,
                member=item.member,
            )


def list_obstacles(office: Office, person: Person) -> Iterator[Message]:
    """Yield the reasons why a member cannot be erased yet."""
    view = EntriesView(office.genesis, office.entries)
    yield from list_contract_obstacles(office, person)
    slots = view.scan("slot/", SlotState).values()
    if open_days := [
        slot.tariff.billing_day
        for slot in slots
        if slot.phase < Phase.FINAL and active_meters(view, person.id, slot)
    ]:
        yield Message(
            "The member takes part on {day}, which is not final yet. End the membership, "
            "and wait until that day has been invoiced.",
            day=date.fromisoformat(max(open_days)),
        )
    prefixes = tuple(
        f"{what}/{person.id}/{MARKET}/" for what in ("energy", "member-day", "traded-day")
    )
    if days := [key.split("/")[3] for key in office.entries if key.startswith(prefixes)]:
        last_day = date.fromisoformat(max(days))
        yield Message(
            "The energy of {day} can still be corrected. On or after {end}, close any billing "
            "period, and then erase the member.",
            day=last_day,
            end=last_day + timedelta(days=office.settings.correction_days + 1),
        )
    closed = plans(office)
    for period in closed:
        for bill, document in list_unreplaced(closed, period):
            if person.id in (bill.member, parse_seller(bill.bill)):
                yield Message(
                    "{number} is cancelled and has no replacement yet. Close {period} again first.",
                    number=document.number,
                    period=period,
                )
    account = office.value(account_key(person.id), Account)
    bills = {key.split("/")[2] for key in office.entries if key.startswith(f"bill/{person.id}/")}
    if office.is_trading:  # slots post to daily bills, which are copied onto those of periods
        bills = {name for name in bills if not re.fullmatch(r"\d{4}-\d\d-\d\d", name)}
    if periods := sorted(
        name for name in bills if issued_key(person.id, name) not in office.entries
    ):
        names = ", ".join(dict.fromkeys(name.partition(".from-")[0] for name in periods))
        yield Message("The member has a bill for {periods}. Close it first.", periods=names)
    elif account is not None and account.available_nano:
        yield Message(
            "The member's account has a balance of {amount}. Book the payment first, or write off "
            "a small remainder (on the command line: `gridpact community pay --write-off`).",
            amount=Money(account.available_nano, office.settings.currency),
        )
