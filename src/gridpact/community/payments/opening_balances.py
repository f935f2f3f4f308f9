"""Opening balances in the form of invoices, so that they are matched and set off like those."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.community.database.opening_balances import (
    OPENING_BALANCE,
    make_opening_reference,
    name_opening_balance,
    select_opening_balances,
)
from gridpact.community.invoicing.types import Document, Line, Vat
from gridpact.community.membership.directory import read_people
from gridpact.community.periods.documents import community_of
from gridpact.community.periods.issue_log import MemberDocument

if TYPE_CHECKING:
    from gridpact.community.office import Office

read_opening_balances = cache_query(select_opening_balances)


def list_opening_documents(office: Office) -> list[MemberDocument]:
    """Return a stand-in for each opening balance, which is never issued and has no period.

    It has no mandate, because a direct debit must be announced by a real invoice.
    """
    if not (balances := read_opening_balances(office.folder)):
        return []
    parties = {person.id: person.member.party for person in read_people(office.folder)}
    documents = []
    for member, (cents, day) in balances.items():
        line = Line(
            what=OPENING_BALANCE, quantity_milli=0, price_micro=0, net_cents=cents, vat=Vat("O")
        )
        document = Document(
            number=name_opening_balance(member),
            reference=make_opening_reference(member),
            kind="invoice",
            issued=day,
            due=day,
            first_day=day,
            last_day=day,
            seller=community_of(office),
            buyer=parties[member],
            lines=(line,),
            carried_forward=cents > 0,
        )
        documents.append(MemberDocument("", member, document))
    return documents
