"""Repairs of member records in folders of format 1, applied while they are imported.

That format identified members by name and numbered them by their row. It could give two members one
id or one number, and it changed the numbers whenever the table was sorted.
"""

from collections import Counter
from dataclasses import replace
from itertools import count
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.invoices import ClosedBill
from gridpact.community.member_types import count_unused_numbers, normalize_number

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.types import Document
    from gridpact.community.member_types import Person

Bills = list[tuple[str, ClosedBill]]
"""Pairs of a billing period and a bill, in the order of their document numbers."""


def separate_members(people: Sequence[Person]) -> list[Person]:
    """Give a new id to each member that shares its id with an earlier one."""
    new_ids = count(max((int(person.id[1:]) for person in people), default=0) + 1)
    separated: dict[str, Person] = {}
    for person in people:
        member_id = f"m{next(new_ids)}" if person.id in separated else person.id
        separated[member_id] = msgspec.structs.replace(person, id=member_id)
    return list(separated.values())


def cancel_duplicate_bills(bills: Bills, people: Sequence[Person]) -> Bills:
    """Add a cancellation for each document that billed a shared id a second time.

    The ledger rejected such a document and all later ones. It keeps its number and reference,
    because SEPA files may name it, and goes to the member it was addressed to.
    """
    ids_by_name = {person.member.name: person.id for person in people}
    sequence = max((bill.first_number + len(bill.documents) for _, bill in bills), default=1)
    seen: Counter[str] = Counter()
    kept: Bills = []
    added: Bills = []
    for period, bill in bills:
        seen[bill.issued_as(period)] += 1
        if seen[bill.issued_as(period)] == 1:
            kept.append((period, bill))
        elif bill.documents:
            member = ids_by_name.get(bill.documents[0].member.name, bill.member)
            name = f"{period}.duplicate-{bill.documents[0].number}"
            kept.append((period, msgspec.structs.replace(bill, member=member, bill=name)))
            for document in bill.documents:
                number = f"{document.issued.year}-{sequence:04}"
                cancellation = replace(document, number=number, cancels=document.number, notes=())
                # An empty replacement marks the document as cancelled for good.
                for kind, documents in (("cancelled", [cancellation]), ("replaced", [])):
                    name = f"{period}.{kind}-{document.number}"
                    added.append(
                        (period, ClosedBill(member, sequence, documents, bill.proof, name))
                    )
                    sequence += len(documents)
    return kept + added


def fix_member_numbers(people: Sequence[Person], bills: Bills) -> list[Person]:
    """Give each member one permanent number, and let default mandate references follow it.

    A member that was numbered by row, or erased, gets the number on its first document. Of two
    members with one number the first keeps it.
    """
    active = [person for person in people if not person.is_forgotten]
    # Erased members keep their place in the list until the next table is read.
    is_by_row = any(
        all(
            person.is_forgotten or person.member.party.id == str(row)
            for row, person in enumerate(rows, 1)
        )
        for rows in (people, active)
    )
    printed = [(bill.member, doc.member.id) for _, bill in bills for doc in bill.documents]
    stored = [(person.id, person.member.party.id) for person in active]
    numbers: dict[str, str] = {}
    taken = set()
    for member_id, number in printed + stored if is_by_row else stored + printed:
        if member_id not in numbers and normalize_number(number) not in taken:
            numbers[member_id] = number
            taken.add(normalize_number(number))
    unused = count_unused_numbers(number for _, number in printed + stored)
    return [_renumber(person, numbers.get(person.id) or next(unused)) for person in people]


def with_member_number(document: Document, number: str) -> Document:
    """Return a document under its member's permanent number, which payments are matched by."""
    if document.member.id == number:
        return document
    party = replace(document.member, id=number)
    if document.kind == "invoice":
        return replace(document, buyer=party)
    return replace(document, seller=party)


def set_country(person: Person, country: str) -> Person:
    """Correct a member's country, which format 1 stored as "AT" regardless of the real one."""
    member = replace(person.member, party=replace(person.member.party, country=country))
    return msgspec.structs.replace(person, member=member)


def _renumber(person: Person, number: str) -> Person:
    member = person.member
    if member.mandate and member.mandate.reference == member.party.id:
        member = replace(member, mandate=replace(member.mandate, reference=number))
    return msgspec.structs.replace(person, member=member.with_number(number))
