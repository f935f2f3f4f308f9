"""The amounts on members' accounts that can be set off, and the set-offs that follow from them."""

from __future__ import annotations

import json
import math
from collections import Counter
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.set_offs import Position, SetOff, Terms, choose_set_offs
from gridpact.community.database.invoices import select_awaited, select_latest_document
from gridpact.community.database.journal import select_latest_postings
from gridpact.community.database.opening_balances import make_opening_reference
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.invoicing.references import parse_issuer

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence
    from sqlite3 import Connection

    from gridpact.community.invoicing.types import Document

_REFERENCES = (
    "SELECT reference FROM payment_references WHERE member_id IN (SELECT value FROM json_each(?))"
)


def plan_set_offs(
    db: Connection, members: Collection[str], drafts: Sequence[tuple[str, Document]] = ()
) -> list[SetOff]:
    """Return the changes that some members' set-offs need.

    Args:
        drafts: documents that count as issued, each with its member's id.
    """
    ids = json.dumps(list(members))
    rows = db.execute(
        f"SELECT debt, credit, sum(cents), max(day) FROM set_offs WHERE debt IN ({_REFERENCES})"  # noqa: S608
        " GROUP BY debt, credit ORDER BY min(id)",
        (ids,),
    )
    stored = [
        SetOff(debt, credit, cents, date.fromisoformat(day)) for debt, credit, cents, day in rows
    ]
    ranked = sorted(_list_positions(db, ids, drafts), key=lambda pair: pair[0])
    return list(choose_set_offs([position for _, position in ranked], stored))


def _list_positions(
    db: Connection, members: str, drafts: Sequence[tuple[str, Document]]
) -> Iterator[tuple[float, Position]]:
    """Yield each amount with the id of the posting by which it last grew; a draft's is last."""
    owners, balances, lost = {}, Counter[str](), Counter[str]()
    for reference, member, cents, lost_cents in db.execute(
        "SELECT reference, member_id, sum(cents), -sum(iif(type = 'write_off', cents, 0))"  # noqa: S608
        " FROM account_entries JOIN payment_references USING (reference)"
        f" WHERE reference IN ({_REFERENCES}) GROUP BY reference",
        (members,),
    ):
        owners[reference], balances[reference], lost[reference] = member, cents, lost_cents
    for member, draft in drafts:
        owners.pop(draft.reference, None)  # This puts drafts into the order of their numbers.
        owners[draft.reference] = member
        balances[draft.reference] += draft.sign * (draft.owed_cents + draft.withheld_cents)
        balances[draft.reference] -= draft.netted_cents
    sent = db.execute(
        "SELECT reference, sum(cents) FROM orders JOIN sepa_items USING (batch_id, reference)"  # noqa: S608
        " WHERE state IN ('written', 'returned') AND booking_id IS NULL"
        f" AND reference IN ({_REFERENCES}) GROUP BY reference",
        (members,),
    )
    underway, awaited = dict(sent.fetchall()), select_awaited(db)
    drafted = {draft.reference: draft for _, draft in drafts}
    for reference, member in owners.items():
        cents = compute_free_cents(balances[reference], underway.get(reference, 0), lost[reference])
        if not cents or reference == make_sales_reference(member):
            continue
        if document := drafted.get(reference):
            rank, day = math.inf, document.issued
        elif reference in awaited:  # The replacement may bill most of the amount again.
            continue
        else:
            document = select_latest_document(db, reference)
            postings = select_latest_postings(db, reference)
            # A document that lowers a write-off can be due although all its postings are credits.
            fallback = math.inf, document.issued if document else date.min
            rank, day = postings.get(cents > 0) or postings.get(cents < 0) or fallback
        terms = Terms("invoice" if reference == make_opening_reference(member) else "", day, day)
        if document:
            terms = Terms(document.kind, document.issued, document.due)
        parties = member, parse_issuer(document.number) if document else ""
        yield rank, Position(reference, cents, parties, terms, day)


def compute_free_cents(balance_cents: int, sent_cents: int, written_off_cents: int) -> int:
    """Return the part of a reference's balance that can be set off."""
    cents = balance_cents - sent_cents
    # A transaction at the bank may still fail, so nothing that it would leave over counts yet.
    if cents * sent_cents < 0:
        return 0
    # A debt that was written off was never received, and so pays nothing.
    return cents if cents > 0 else min(0, cents + max(0, written_off_cents))
