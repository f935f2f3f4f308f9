"""Documents in place of cancelled ones, and which lines of the ledger each document has."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING

from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing.validation import check_document
from gridpact.community.membership.directory import read_people
from gridpact.community.payments.balances import paid_and_sent
from gridpact.community.periods.documents import KINDS, documents_of, list_billed_fees
from gridpact.community.periods.issue_log import document_count, list_unreplaced, plans
from gridpact.core.codec import decode
from gridpact.core.model import BillLine
from gridpact.ledger.rules.keys import bill_key
from gridpact.markets.sharing.days.types import issued_key, midnight_s

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.node.storage.store import LedgerStore


def lines_of(
    store: LedgerStore, known: Mapping[str, Sequence[ClosedBill]], member: str, period: str
) -> list[BillLine]:
    """Return the lines that a member's documents of a period have.

    They are those of its bill. A document in place of another one also has the corrections that
    waited on later bills, which leave these.

    Args:
        known: what was issued so far, by period.
    """
    moved = {
        name: [line for one in papers if one.member == member for line in one.moved]
        for name, papers in known.items()
    }
    gone = [line for lines in moved.values() for line in lines]
    own = [decode(BillLine, line.data) for line in store.documents(bill_key(member, period))]
    return [*(line for line in own if line not in gone), *moved.get(period, ())]


def replacements(
    store: LedgerStore, office: Office, period: str, today: date
) -> Iterator[ClosedBill]:
    """Write what takes the place of cancelled documents of a period.

    Each has the energy as it is known today, and today's address, taxes and fee. It is paid by the
    reference of the old one, so what was paid counts.
    """
    known, number = plans(office), document_count(office) + 1
    persons = {one.id: one for one in read_people(office.folder) if not one.is_forgotten}
    billed_fees = list_billed_fees(known)
    first_s, last_s = (midnight_s(day.isoformat()) for day in office.settings.days_of(period))
    for papers, old in list_unreplaced(known, period):
        member, bill = papers.member, f"{period}.replaced-{old.number}"
        if member not in persons:
            continue
        names = [key.split("/")[2] for key in office.entries if key.startswith(f"bill/{member}/")]
        moved = [
            line
            for name in names
            if issued_key(member, name) not in office.entries
            for line in lines_of(store, known, member, name)
            if first_s <= line.slot_start_s <= last_s and KINDS.get(line.kind) == old.kind
        ]
        lines = [*lines_of(store, known, member, period), *moved]
        lines = [line for line in lines if KINDS.get(line.kind) == old.kind]
        sign = 1 if old.kind == "invoice" else -1
        paid_cents, sent_cents = paid_and_sent(office, old.reference)
        new = [
            dataclasses.replace(
                one,
                number=f"{today.year}-{number:04}",
                replaces=old.number,
                paid_cents=sign * paid_cents,
                sent_cents=sign * sent_cents,
                reference=old.reference,
                check_code=old.check_code,
            )
            for one in documents_of(
                office, persons[member], period, lines, today, billed_fees[member]
            )
            if one.kind == old.kind
        ]
        for one in new:  # who was to get money may have to pay some back
            check_document(one, office.settings.tax)
        yield ClosedBill(member, number, new, papers.proof, bill, moved)
        number += len(new)
