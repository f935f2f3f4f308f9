"""Queries on the offers and contracts in an organiser's ledger."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING

from msgspec import structs

from gridpact.community.membership.terms import point_id
from gridpact.community.office import MARKET
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.days.types import Membership, membership_key
from gridpact.ledger.supply.types import Supplies, supply_key
from gridpact.markets.sharing.days.contracts import list_deliveries

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.membership.types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import SupplyContract
    from gridpact.markets.sharing.days.contracts import Delivery


def list_contracts(office: Office, seller: str = "") -> list[SupplyContract]:
    """Return the open offers and the contracts of one seller or of all, by seller and number."""
    if seller:
        keys = [supply_key(seller, MARKET)]
    else:
        keys = sorted(key for key in office.entries if key.startswith("supply/"))
    stored = (office.value(key, Supplies) for key in keys)
    return [contract for supplies in stored if supplies for contract in supplies.contracts]


def find_contract(office: Office, contract_id: str) -> SupplyContract:
    """Return an offer or contract by its id, such as `m12.3`.

    Raises:
        InputError: there is none.
    """
    for contract in list_contracts(office, contract_id.partition(".")[0]):
        if contract.id == contract_id:
            return contract
    text = Message("There is no offer or contract {id}. It may be withdrawn.", id=contract_id)
    raise InputError([Problem("contract", text)])


def find_holding(person: Person, point: str) -> Holding | None:
    """Return the latest row of a member's metering point, given its id on the ledger."""
    holdings = [row for row in person.member.holdings if point_id(row.point) == point]
    return max(holdings, key=lambda row: row.last_day, default=None)


def list_day_deliveries(
    office: Office, contracts: Sequence[SupplyContract], day: date
) -> list[Delivery]:
    """Return a `Delivery` for each of the given contracts that the ledger settles on a day."""
    members = {member for contract in contracts for member in (contract.seller, contract.buyer)}
    stored = {name: office.value(membership_key(name, MARKET), Membership) for name in members}
    memberships = {name: terms for name, terms in stored.items() if terms is not None}
    return list_deliveries(contracts, memberships, day.isoformat())


def restrict_to_contracts(office: Office, people: Sequence[Person]) -> Sequence[Person]:
    """Return the members with only those metering points and days whose readings are needed.

    A grid operator sends readings only once a contract is registered, so a member without one
    must not hold up an organiser's market. Other markets need the readings of all members.
    """
    if not office.settings.has_contracts:
        return people
    holdings = defaultdict(list)
    for person in people:
        for holding in person.member.holdings:
            holdings[person.id, point_id(holding.point)].append(holding)
    spans: dict[tuple[str, Holding], list[tuple[date, date]]] = defaultdict(list)
    for contract in list_contracts(office):
        first_day, last_day = map(date.fromisoformat, (contract.first_day, contract.last_day))
        for plant in holdings[contract.seller, contract.terms.plant]:
            for point in holdings[contract.buyer, contract.point]:
                first = max(first_day, plant.first_day, point.first_day)
                last = min(last_day, plant.last_day, point.last_day)
                if first <= last:
                    spans[contract.seller, plant].append((first, last))
                    spans[contract.buyer, point].append((first, last))

    def restrict(person: Person) -> Person:
        rows = tuple(
            replace(holding, first_day=first, last_day=last)
            for holding in person.member.holdings
            for first, last in _join_spans(spans[person.id, holding])
        )
        return structs.replace(person, member=replace(person.member, holdings=rows))

    return [restrict(person) for person in people]


def _join_spans(spans: Sequence[tuple[date, date]]) -> list[tuple[date, date]]:
    joined: list[tuple[date, date]] = []
    for first, last in sorted(spans):
        if joined and first - joined[-1][1] <= timedelta(days=1):
            joined[-1] = joined[-1][0], max(joined[-1][1], last)
        else:
            joined.append((first, last))
    return joined


def precedes_contracts(office: Office, name: str) -> bool:
    """Return whether a month of an organiser's market ends before its first contract begins.

    Such a month is best left open: once it is closed, the energy of a contract that is recorded
    later can only be billed as corrections.
    """
    last_day = office.settings.days_of(name)[1].isoformat()
    return office.settings.has_contracts and not any(
        contract.accepted and contract.first_day <= last_day for contract in list_contracts(office)
    )
