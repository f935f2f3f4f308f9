"""Cooperative shares, which are entries on members' accounts and equity in the journal.

A subscription is a debt, and a repayment is a credit with a reference of its own. A share that was
paid before the books began is a subscription together with its payment, so nothing is open.
"""

from collections import Counter, defaultdict
from datetime import date
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.database.accounts import (
    AccountEntry,
    EntryType,
    insert_entries,
    insert_reference,
)
from gridpact.community.database.carried_amounts import select_carried_amounts
from gridpact.community.database.journal import Account, post
from gridpact.community.invoicing.references import make_reference

if TYPE_CHECKING:
    from sqlite3 import Connection

ShareKind = Literal["new", "earlier", "repaid"]
SHARE, EARLIER_SHARE, REPAYMENT = "share", "opening share", "repayment"
"""The texts of the journal's rows."""


class Shares(NamedTuple):
    """A member's shares, in cents."""

    totals: dict[ShareKind, int]
    """The amounts that the office has entered; none is negative."""
    days: dict[ShareKind, date]
    """The day of each kind's latest entry."""
    unpaid: dict[str, int]
    """The unpaid part of the subscription, by the payment reference on which it is open now."""
    invoiced_paid_cents: int
    """The part that was paid together with invoices."""
    repaying_cents: int
    """The part of the repayment that is neither paid out nor set off yet."""

    @property
    def subscribed_cents(self) -> int:
        """All that the member has ever subscribed."""
        return self.totals["new"] + self.totals["earlier"]

    @property
    def unpaid_cents(self) -> int:
        """The part of the subscription that the member still owes."""
        return sum(self.unpaid.values())

    @property
    def held_cents(self) -> int:
        """The member's part of the equity."""
        return self.subscribed_cents - self.totals["repaid"]


def name_share(member: str, kind: ShareKind = "new") -> str:
    """Return the name that stands for a subscription or repayment in place of a number."""
    return f"{REPAYMENT if kind == 'repaid' else SHARE}-{member}"


def make_share_reference(member: str, kind: ShareKind = "new") -> str:
    """Return the payment reference of a member's subscription or repayment."""
    return make_reference(name_share(member, kind))


def post_share(db: Connection, member: str, kind: ShareKind, change_cents: int, day: date) -> None:
    """Change one of a member's totals."""
    postings = {
        "new": [(EntryType.SHARE, Account.SHARES, change_cents, SHARE)],
        "earlier": [
            (EntryType.SHARE, Account.SHARES, change_cents, EARLIER_SHARE),
            (EntryType.SHARE_PAID_EARLIER, Account.NEUTRAL, -change_cents, EARLIER_SHARE),
        ],
        "repaid": [(EntryType.SHARE_REPAYMENT, Account.SHARES, -change_cents, REPAYMENT)],
    }
    reference = make_share_reference(member, kind)
    insert_reference(db, reference, member)
    for entry_type, account, cents, text in postings[kind]:
        insert_entries(db, [AccountEntry(entry_type, reference, day, cents)])
        post(db, day, Account.MEMBERS, account, cents, reference=reference, text=text)


def select_shares(db: Connection, until: date = date.max) -> dict[str, Shares]:
    """Return the shares at the end of a day by member id, also those that are zero again."""
    sums: dict[str, Counter[ShareKind]] = defaultdict(Counter)
    days: dict[str, dict[ShareKind, date]] = defaultdict(dict)
    for member, kind, cents, day in db.execute(
        "SELECT member_id, CASE type WHEN 'share' THEN 'new' WHEN 'share_repayment' THEN 'repaid'"
        " ELSE 'earlier' END, sum(cents), max(day)"
        " FROM account_entries JOIN payment_references USING (reference)"
        " WHERE type LIKE 'share%' AND day <= :until GROUP BY 1, 2 ORDER BY min(id)",
        {"until": str(until)},
    ):
        sums[member][kind], days[member][kind] = cents, date.fromisoformat(day)
    if not sums:
        return {}
    amounts, shares = select_carried_amounts(db, until), {}
    for member, own in sums.items():
        new_cents = own["new"] + own["earlier"]
        # The share is paid last, so that none is repaid with money that was meant for energy.
        unpaid, invoiced_paid_cents = amounts.trace(make_share_reference(member), new_cents)
        shares[member] = Shares(
            {"new": new_cents, "earlier": -own["earlier"], "repaid": -own["repaid"]},
            days[member],
            dict(unpaid),
            invoiced_paid_cents,
            max(0, -amounts.open_cents[make_share_reference(member, "repaid")]),
        )
    return shares
