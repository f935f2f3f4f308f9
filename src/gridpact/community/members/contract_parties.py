"""The contracts of an organiser's market, and the metering points and days that they cover."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta

from msgspec import structs

from gridpact.community.member_types import Holding, Person
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET, Office
from gridpact.ledger.supply.types import Supplies, SupplyContract, supply_key


def list_contracts(office: Office, seller: str = "") -> list[SupplyContract]:
    """Return the open offers and the contracts of one seller or of all, by seller and number."""
    keys = [supply_key(seller, MARKET)] if seller else office.view.keys("supply/")
    stored = (office.value(key, Supplies) for key in keys)
    return [contract for supplies in stored if supplies for contract in supplies.contracts]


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
            holdings[person.id, ledger_point_id(office, holding.point)].append(holding)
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
