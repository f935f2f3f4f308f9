"""The allocation of a day's energy to supply contracts, and their bill lines."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import BillLine, LineKind
from gridpact.core.units import floor_divide, money_nano, split_by_largest_remainder
from gridpact.ledger.days.types import WHOLE_PERCENT, Membership, PointEnergy, midnight_s
from gridpact.ledger.supply.bills import contract_reference
from gridpact.ledger.supply.types import SupplyContract
from gridpact.markets.sharing.keys import PairShare, by_pair_shares, group_rows, offer_pair_shares


class Delivery(NamedTuple):
    """A supply contract in force on a day, with the plant's and buyer's participation factors."""

    contract: SupplyContract
    plant_percent: int = WHOLE_PERCENT
    point_percent: int = WHOLE_PERCENT


def list_deliveries(
    contracts: Iterable[SupplyContract], memberships: Mapping[str, Membership], day: str
) -> list[Delivery]:
    """Return the contracts that supply energy on a day, in the order that breaks rounding ties.

    A contract is suspended on days on which either party does not hold its metering point.
    """
    at_s = midnight_s(day)
    percents = {
        (member, term.meter): term.percent
        for member, membership in memberships.items()
        for term in membership.participations
        if term.since_s <= at_s < term.until_s
    }
    return [
        Delivery(contract, plant_percent, point_percent)
        for contract in sorted(contracts, key=lambda c: (c.terms.plant, c.point, c.number))
        if contract.supplies_on(day)
        and (plant_percent := percents.get((contract.seller, contract.terms.plant)))
        and (point_percent := percents.get((contract.buyer, contract.point)))
    ]


def list_points(deliveries: Iterable[Delivery]) -> set[str]:
    """Return the plants and the buyers' metering points, whose readings the deliveries need."""
    return {
        name for contract, _, _ in deliveries for name in (contract.terms.plant, contract.point)
    }


def allocate_deliveries(
    deliveries: Sequence[Delivery], readings: Mapping[str, PointEnergy], *, stated: bool
) -> list[list[int]]:
    """Return each delivery's energy in Wh, for each interval of a day.

    Args:
        readings: of the deliveries' metering points, all with the same number of intervals.
        stated: whether the grid operator's allocation in the readings replaces the shares.
    """
    shares = [PairShare(c.terms.plant, c.point, c.terms.share_ppm) for c, _, _ in deliveries]
    plants = {d.contract.terms.plant: d.plant_percent for d in deliveries}
    points = {d.contract.point: d.point_percent for d in deliveries}
    used = [readings[name] for name in (*plants, *points)]
    count = max((len(energy.taken_wh or energy.given_wh) for energy in used), default=0)
    energies = [[0] * count for _ in deliveries]
    for index in range(count):
        fed_in = {
            name: floor_divide(_get(readings[name].given_wh, index) * percent, WHOLE_PERCENT)
            for name, percent in plants.items()
        }
        if stated:
            sold = {name: _get(readings[name].sold_wh, index) for name in plants}
            allocated = {name: _get(readings[name].allocated_wh, index) for name in points}
            parts = _split_stated(offer_pair_shares(fed_in, shares), sold, allocated, shares)
        elif any(fed_in.values()):
            taken = {
                name: floor_divide(_get(readings[name].taken_wh, index) * percent, WHOLE_PERCENT)
                for name, percent in points.items()
            }
            parts = by_pair_shares(fed_in, taken, shares)
        else:
            continue
        for row, part in zip(energies, parts, strict=True):
            row[index] = part
    return energies


def _get(energies: Sequence[int], index: int) -> int:
    return energies[index] if energies else 0


def _split_stated(
    offered_wh: Sequence[int],
    sold_wh: Mapping[str, int],
    allocated_wh: Mapping[str, int],
    shares: Sequence[PairShare[str]],
) -> list[int]:
    """Split the energy that the grid operator allocated to each buyer among the buyer's contracts.

    The split follows the shares, as far as the operator's figures for the plants allow. Energy that
    none of a buyer's plants delivered belongs to no contract, and is left out.
    """
    contracts = Counter(share.plant for share in shares)
    # The operator rounds each buyer's figure, so their sum may exceed the plant's by 1 Wh each.
    room_wh = {plant: wh and wh + contracts[plant] for plant, wh in sold_wh.items()}
    rows_by_point = group_rows([share.meter for share in shares])
    parts = [0] * len(shares)

    def assign(row: int, wanted_wh: int) -> None:
        energy_wh = min(wanted_wh, room_wh[shares[row].plant])
        room_wh[shares[row].plant] -= energy_wh
        parts[row] += energy_wh

    for point, rows in rows_by_point.items():
        if any(weights := [offered_wh[row] for row in rows]):
            wanted = split_by_largest_remainder(allocated_wh[point], weights)
            for row, wanted_wh in zip(rows, wanted, strict=True):
                assign(row, wanted_wh)
    for point, rows in rows_by_point.items():
        for row in rows:
            assign(row, allocated_wh[point] - sum(parts[other] for other in rows))
    return parts


def price_deliveries(
    market: str, day: str, deliveries: Sequence[Delivery], energies: Sequence[Sequence[int]]
) -> dict[str, list[BillLine]]:
    """Return each member's lines of a day: a purchase and a sale for every contract with energy."""
    lines = defaultdict(list)
    for (contract, _, _), energy_wh in zip(deliveries, map(sum, energies), strict=True):
        if not energy_wh:
            continue
        price, reference = contract.get_price(day), contract_reference(market, day, contract.id)
        amount_nano = money_nano(price, energy_wh)
        for member, kind, signed_nano in (
            (contract.buyer, LineKind.PURCHASE, -amount_nano),
            (contract.seller, LineKind.SALE, amount_nano),
        ):
            line = BillLine(midnight_s(day), kind, 0, reference, energy_wh, 2 * price, signed_nano)
            lines[member].append(line)
    return lines
