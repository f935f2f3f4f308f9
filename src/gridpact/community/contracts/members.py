"""The rules for members of an organiser's market, whose shares and prices are in contracts."""

from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community import clock
from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.supply.bills import parse_seller

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Member, Person
    from gridpact.community.members.table import TableEntry
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import SupplyContract


def add_seller_details(entry: TableEntry) -> TableEntry:
    """Copy plant power and household status from a member table entry's `site` to `member`."""
    site = entry.site
    member = replace(entry.member, plant_w=site.plant_w, is_household=site.is_household)
    return entry._replace(member=member)


def check_contract_members(
    office: Office, known: Sequence[Person], people: Sequence[Person]
) -> None:
    """Reject members' own shares, tariffs and prices, and changes that cut a contract short."""
    problems = [
        Problem(
            person.member.name,
            Message(
                "A share, tariff or price has no effect here, because each contract sets its own. "
                "Leave these columns empty."
            ),
        )
        for person in people
        if any(
            row.share_ppm or row.tariff or row.price_micro_per_kwh is not None
            for row in person.member.points
        )
    ]
    own = Message(
        "With contracts, every seller and buyer needs invoices, so nothing can be community-owned. "
        "Enter it as an ordinary member."
    )
    problems += (Problem(person.member.name, own) for person in people if person.member.is_own)
    if problems := [*problems, *_check_metering_points(office, known, people)]:
        raise InputError(problems)


def list_contract_obstacles(office: Office, person: Person) -> Iterator[Message]:
    """Yield the offers, contracts and unissued invoices that prevent a member's erasure."""
    today = clock.today(office).isoformat()
    for contract in list_contracts(office):
        has_days_left = contract.last_day >= max(today, contract.first_day)
        if person.id not in (contract.seller, contract.buyer) or not has_days_left:
            continue
        if contract.accepted:
            yield Message(
                "Contract {id} has not ended. End it, and wait until its last day has passed.",
                id=contract.id,
            )
        else:
            yield Message("Offer {id} is open. Withdraw it first.", id=contract.id)
    periods = {
        key.period
        for key in office.entries.bills
        if parse_seller(key.name) == person.id and key not in office.entries.issued
    }
    if periods := set(filter(office.settings.bills_period, periods)):
        yield Message(
            "The member's sales of {periods} are not invoiced. Close these months first.",
            periods=", ".join(sorted(periods)),
        )


def _check_metering_points(
    office: Office, known: Sequence[Person], people: Sequence[Person]
) -> Iterator[Problem]:
    """Yield a problem for each offer or contract whose metering point now ends too early."""
    before, after = ({person.id: person.member for person in side} for side in (known, people))
    first_correctable = find_first_correctable_day(office)
    for contract in list_contracts(office):
        for member_id in {contract.seller, contract.buyer} & before.keys():
            old, new = (
                _find_last_day(office, contract, side, member_id) for side in (before, after)
            )
            if new >= old or old < first_correctable:
                continue
            text = Message(
                "The metering point is part of offer {id}. Withdraw the offer first.",
                id=contract.id,
            )
            if contract.accepted:
                text = Message(
                    "The metering point would leave while contract {id} runs. End the contract "
                    "first, no later than the point's last day. If both parties agree, that can "
                    "be a day in the past.",
                    id=contract.id,
                )
            yield Problem(before[member_id].name, text)


def _find_last_day(
    office: Office, contract: SupplyContract, members: dict[str, Member], member_id: str
) -> date:
    """Return the last day of a contract on which a party has its metering point, or `date.min`."""
    is_seller = member_id == contract.seller
    point = contract.terms.plant if is_seller else contract.point
    first, last = map(date.fromisoformat, (contract.first_day, contract.last_day))
    days = (
        min(row.last_day, last)
        for row in members[member_id].holdings
        if ledger_point_id(office, row.point) == point
        and (row.gives if is_seller else row.takes)
        and max(row.first_day, first) <= min(row.last_day, last)
    )
    return max(days, default=date.min)
