"""The contracts' shares as a table for the grid operator. It has no prices.

Source: [ELWG], § 70 (2), which lists what the grid operator must be told.
"""

from collections import Counter, defaultdict
from datetime import date, timedelta
from decimal import Decimal
from itertools import accumulate, pairwise, product
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.views.books.tables import Table
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import LAST_DATE
from gridpact.ledger.supply.types import WHOLE_PPM

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.community.views.books.tables import Cell

_DAY = timedelta(days=1)
_HEADER = (
    Message("Metering point of the plant"),
    Message("Metering point of the buyer"),
    Message("Static share in %"),
    Message("First day"),
    Message("Last day"),
    Message("Seller"),
    Message("Buyer"),
    Message("Seller's plants in kW"),
    Message("Participation of the plant in %"),
    Message("Participation of the buyer in %"),
)


class _Pair(NamedTuple):
    """A plant and a consumer, with their holders' ids and their participation factors."""

    plant: str
    point: str
    seller: str
    buyer: str
    plant_percent: int
    point_percent: int


def tabulate_shares(office: Office, people: Sequence[Person]) -> Table:
    """Return a row for each span of days in which a plant supplies a consumer with one share.

    The shares of a pair's contracts are added. Open offers are left out, and so are days on which
    a party does not hold its metering point.
    """
    members = {person.id: person.member for person in people}
    holdings: dict[tuple[str, str], list[Holding]] = defaultdict(list)
    for person in people:
        for holding in person.member.holdings:
            holdings[person.id, ledger_point_id(office, holding.point)].append(holding)
    steps: dict[_Pair, Counter[date]] = defaultdict(Counter)
    for contract in list_contracts(office):
        seller, buyer = contract.seller, contract.buyer
        plants, points = holdings[seller, contract.terms.plant], holdings[buyer, contract.point]
        for plant, point in product(plants, points if contract.accepted else ()):
            first_day = max(
                date.fromisoformat(contract.first_day), plant.first_day, point.first_day
            )
            last_day = min(date.fromisoformat(contract.last_day), plant.last_day, point.last_day)
            if first_day <= last_day:
                pair = _Pair(plant.point, point.point, seller, buyer, plant.percent, point.percent)
                steps[pair][first_day] += contract.terms.share_ppm
                steps[pair][last_day + _DAY] -= contract.terms.share_ppm
    rows: list[Sequence[Cell]] = [
        (
            pair.plant,
            pair.point,
            Decimal(100 * share_ppm) / WHOLE_PPM,
            first_day,
            "" if last_day >= LAST_DATE else last_day,
            members[pair.seller].name,
            members[pair.buyer].name,
            Decimal(plant_w) / 1000 if (plant_w := members[pair.seller].plant_w) else "",
            Decimal(pair.plant_percent),
            Decimal(pair.point_percent),
        )
        for pair in steps
        for first_day, last_day, share_ppm in _list_spans(steps[pair])
    ]
    rows.sort(key=lambda row: (row[0], row[1], row[3]))
    return Table(Message("Shares"), _HEADER, rows)


def _list_spans(steps: Counter[date]) -> Iterator[tuple[date, date, int]]:
    """Yield the first day, last day and share of each span, given the share's change by day."""
    days = sorted(day for day, change in steps.items() if change)
    shares = accumulate(steps[day] for day in days)
    for (first_day, next_day), share_ppm in zip(pairwise(days), shares, strict=False):
        if share_ppm:
            yield first_day, next_day - _DAY, share_ppm
