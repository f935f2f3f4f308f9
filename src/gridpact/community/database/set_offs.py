"""The amounts on members' accounts that can be set off, and the set-offs that follow from them."""

import json
import math
from collections import Counter
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.set_offs import Position, SetOff, Terms, choose_set_offs
from gridpact.community.database.invoices import select_awaited, select_latest_document
from gridpact.community.database.journal import select_latest_postings
from gridpact.community.database.opening_balances import make_opening_reference
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.database.shares import make_share_reference
from gridpact.community.invoicing.references import parse_issuer

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Mapping, Sequence
    from sqlite3 import Connection

    from gridpact.community.invoicing.types import Document

_REFERENCES = (
    "SELECT reference FROM payment_references WHERE member_id IN (SELECT value FROM json_each(?))"
)


class AccountView(NamedTuple):
    """The inputs of the set-off rule, besides the stored entries."""

    sent_cents: Mapping[str, int]
    """The amounts that are with the bank, by payment reference."""
    held: Container[str]
    """The references of cancelled documents, whose replacement may bill most of the amount."""
    until: date = date.max
    """The day of the last entries that count."""
    drafts: Sequence[tuple[str, Document]] = ()
    """Documents that count as issued, each with its member's id."""


def plan_set_offs(
    db: Connection, members: Collection[str], drafts: Sequence[tuple[str, Document]] = ()
) -> list[SetOff]:
    """Return the changes that some members' set-offs need, also for drafts with their members."""
    ids = json.dumps(list(members))
    rows = db.execute(
        f"SELECT debt, credit, sum(cents), max(day) FROM set_offs WHERE debt IN ({_REFERENCES})"  # noqa: S608
        " GROUP BY debt, credit ORDER BY min(id)",
        (ids,),
    )
    stored = [
        SetOff(debt, credit, cents, date.fromisoformat(day)) for debt, credit, cents, day in rows
    ]
    sent = db.execute(
        "SELECT reference, sum(cents) FROM orders JOIN sepa_items USING (batch_id, reference)"  # noqa: S608
        " WHERE state IN ('written', 'returned') AND booking_id IS NULL"
        f" AND reference IN ({_REFERENCES}) GROUP BY reference",
        (ids,),
    )
    view = AccountView(dict(sent.fetchall()), select_awaited(db), drafts=drafts)
    return list(choose_set_offs(select_positions(db, members, view), stored))


def select_positions(db: Connection, members: Collection[str], view: AccountView) -> list[Position]:
    """Return some members' amounts, in the order in which they last grew; drafts come last."""
    owners, balances, lost = {}, Counter[str](), Counter[str]()
    for reference, member, cents, lost_cents in db.execute(
        "SELECT reference, member_id, sum(cents), -sum(iif(type = 'write_off', cents, 0))"  # noqa: S608
        " FROM account_entries JOIN payment_references USING (reference)"
        f" WHERE reference IN ({_REFERENCES}) AND day <= ? GROUP BY reference",
        (json.dumps(list(members)), str(view.until)),
    ):
        owners[reference], balances[reference], lost[reference] = member, cents, lost_cents
    for member, draft in view.drafts:
        owners.pop(draft.reference, None)  # This puts drafts into the order of their numbers.
        owners[draft.reference] = member
        balances[draft.reference] += draft.sign * (draft.owed_cents + draft.withheld_cents)
        balances[draft.reference] -= draft.netted_cents
    drafted, ranked = {draft.reference: draft for _, draft in view.drafts}, []
    for reference, member in owners.items():
        sent_cents = view.sent_cents.get(reference, 0)
        cents = _compute_free_cents(balances[reference], sent_cents, lost[reference])
        whole_cents = _compute_free_cents(balances[reference], 0, lost[reference])
        ordered_cents = whole_cents - cents if whole_cents * sent_cents > 0 else 0
        if not (cents or ordered_cents) or reference == make_sales_reference(member):
            continue
        if document := drafted.get(reference):
            rank, day = math.inf, document.issued
        elif reference in view.held:
            continue
        else:
            document = select_latest_document(db, reference, view.until)
            postings = select_latest_postings(db, reference, view.until)
            # A document that lowers a write-off can be due although all its postings are credits.
            fallback = math.inf, document.issued if document else date.min
            rank, day = postings.get(cents > 0) or postings.get(cents < 0) or fallback
        terms = Terms("invoice" if reference == make_opening_reference(member) else "", day, day)
        if reference == make_share_reference(member):  # A credit note of the same day deducts it.
            terms = Terms("invoice", day, day - timedelta(days=1))
        if document:
            terms = Terms(document.kind, document.issued, document.due)
        parties = member, parse_issuer(document.number) if document else ""
        ranked.append((rank, Position(reference, cents, parties, terms, day, ordered_cents)))
    return [position for _, position in sorted(ranked, key=lambda pair: pair[0])]


def _compute_free_cents(balance_cents: int, sent_cents: int, written_off_cents: int) -> int:
    """Return the part of a reference's balance that can be set off."""
    cents = balance_cents - sent_cents
    # A transaction at the bank may still fail, so nothing that it would leave over counts yet.
    if cents * sent_cents < 0:
        return 0
    # A debt that was written off was never received, and so pays nothing.
    return cents if cents > 0 else min(0, cents + max(0, written_off_cents))
