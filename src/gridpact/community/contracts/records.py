"""Queries on the offers and contracts in an organiser's ledger."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.days.types import Membership, membership_key
from gridpact.markets.sharing.days.contracts import list_deliveries

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import SupplyContract
    from gridpact.markets.sharing.days.contracts import Delivery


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


def find_holding(office: Office, person: Person, point: str) -> Holding | None:
    """Return the latest row of a member's metering point, given its id on the ledger."""
    holdings = [
        row for row in person.member.holdings if ledger_point_id(office, row.point) == point
    ]
    return max(holdings, key=lambda row: row.last_day, default=None)


def list_day_deliveries(
    office: Office, contracts: Sequence[SupplyContract], day: date
) -> list[Delivery]:
    """Return a `Delivery` for each of the given contracts that the ledger settles on a day."""
    members = {member for contract in contracts for member in (contract.seller, contract.buyer)}
    stored = {name: office.value(membership_key(name, MARKET), Membership) for name in members}
    memberships = {name: terms for name, terms in stored.items() if terms is not None}
    return list_deliveries(contracts, memberships, day.isoformat())
