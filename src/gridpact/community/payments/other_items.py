"""Open items without a document: opening balances, payments on account, shares and sales."""

from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.community.banking.items import BankRow, OpenItem
from gridpact.community.banking.mentions import compact
from gridpact.community.database.cache import cache_query
from gridpact.community.database.connection import read_database
from gridpact.community.database.opening_balances import (
    make_account_reference,
    make_opening_reference,
    name_account,
    name_opening_balance,
    select_accounts,
    select_opening_balances,
)
from gridpact.community.database.sales import make_sales_reference, select_credited
from gridpact.community.database.shares import make_share_reference, name_share, select_shares
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.members.directory import read_people

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from datetime import date

    from gridpact.community.database.shares import Shares
    from gridpact.community.invoicing.types import Document
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

SHARE_TERM = timedelta(days=14)
"""The time for the transfer of a share that no invoice collects."""
read_shares = cache_query(select_shares)
read_opening_balances = cache_query(select_opening_balances)
_read_accounts = cache_query(select_accounts)


def list_balances(office: Office) -> list[OpenItem]:
    """Return the opening balances, payments on account and shares, without what is paid on them.

    They have no mandate, because a direct debit must be announced by an invoice.
    """
    balances, accounts = read_opening_balances(office.folder), _read_accounts(office.folder)
    shares = read_shares(office.folder)
    if not (balances or accounts or shares):
        return []
    people = {person.id: person for person in read_people(office.folder)}
    items = [
        OpenItem(
            reference=make_opening_reference(member),
            member=people[member].member.party,
            documents=(name_opening_balance(member),),
            due=day,
            owed_cents=cents,
            balance_type="opening_balance",
        )
        for member, (cents, day) in balances.items()
    ]
    for member, own in shares.items():
        items += _list_share_items(people[member], own)
    return items + [make_account_item(people[member], day) for member, day in accounts.items()]


def _list_share_items(person: Person, shares: Shares) -> Iterator[OpenItem]:
    for kind, day in shares.days.items():
        if kind != "earlier":  # Such a share leaves nothing open.
            yield OpenItem(
                reference=make_share_reference(person.id, kind),
                member=person.member.party,
                documents=(name_share(person.id, kind),),
                due=day + SHARE_TERM if kind == "new" else day,
                owed_cents=shares.totals[kind] * (1 if kind == "new" else -1),
                balance_type="share" if kind == "new" else "repayment",
            )


def can_book_on_account(row: BankRow) -> bool:
    """Tell whether a row can be a payment on account. A returned debit belongs on its invoice."""
    return row.net_cents > 0 or (row.net_cents < 0 and not row.reason)


def suggest_accounts(office: Office, row: BankRow) -> tuple[OpenItem, ...]:
    """Return the payments on account of the members whose IBAN a transfer has."""
    if row.reason or not row.net_cents:
        return ()
    # Many tables repeat the community's own IBAN in every row.
    text = compact(row.iban or row.text).replace(compact(office.settings.sender.iban), "")
    return tuple(
        make_account_item(person, row.day)
        for person in read_people(office.folder)
        if not (person.is_forgotten or person.member.is_own)
        and (iban := compact(person.member.party.iban))
        and iban in text
    )


def make_account_item(person: Person, day: date) -> OpenItem:
    """Return the empty item on which a member's payments on account are booked."""
    return OpenItem(
        reference=make_account_reference(person.id),
        member=person.member.party,
        documents=(name_account(person.id),),
        due=day,
        owed_cents=0,
        balance_type="payment_on_account",
    )


def list_sales_accounts(office: Office, documents: Iterable[Document]) -> list[OpenItem]:
    """Return an item for the money that was collected for each seller, without its payouts."""
    sellers = {parse_issuer(item.number): item.seller for item in documents if item.organiser}
    with read_database(office.folder) as db:
        return [
            OpenItem(
                reference=(reference := make_sales_reference(seller)),
                member=party,
                documents=(reference,),
                due=credited.day,
                owed_cents=-credited.cents,
                is_sales_account=True,
            )
            for seller, party in sellers.items()
            if (credited := select_credited(db, seller))
        ]
