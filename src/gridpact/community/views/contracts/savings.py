"""The amount that an offer would have saved a buyer, on its own and the plant's past readings."""

from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.contracts.records import list_day_deliveries
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.ledger_days import energy_of
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.days.types import PointEnergy
from gridpact.ledger.supply.types import Signature
from gridpact.markets.sharing.days.contracts import allocate_deliveries

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import SupplyContract
    from gridpact.markets.sharing.days.contracts import Delivery

DAYS_MIN, DAYS_MAX = 7, 56
"""Minimum and maximum number of days with readings on which an estimate is based."""
AGE_DAYS_MAX = 366
_Readings = dict[str, PointEnergy]


class Estimate(NamedTuple):
    """The energy and money that an offer would have meant for a buyer, summed over past days.

    Only totals are given, because finer figures would show when the seller is at home.
    """

    days: list[date]
    """The days whose readings were used, in order."""
    consumed_wh: int
    supplied_wh: int
    """Energy that the offer would have supplied."""
    displaced_wh: int
    """The part of `supplied_wh` that the buyer's other contracts would have supplied anyway."""
    saved_nano: int
    """The buyer's costs without the offer less those with it, with VAT; negative for a loss."""


def get_vat_permille(office: Office, seller: Person, buyer: Person | None, day: date) -> int:
    """Return the VAT rate on a seller's energy. An unknown buyer counts as a household.

    Raises:
        InputError: the tax profile has no rate.
    """
    settings, seller_status = office.settings, seller.member.get_vat_status(day)
    buyer_status = buyer.member.get_vat_status(day) if buyer else DEFAULT_STATUS
    vat = settings.general_profile.get_vat(seller_status, buyer_status, day, settings.language)
    return vat.rate_permille


def add_vat(net: int, rate_permille: int) -> int:
    """Return a price or an amount with VAT."""
    return floor_divide(net * (1000 + rate_permille) + 500, 1000)


def estimate_saving(
    office: Office,
    people: Mapping[str, Person],
    offer: SupplyContract,
    buyer: tuple[Person, Holding],
    start: date,
    today: date,
) -> Estimate | None:
    """Allocate past days with and without an offer, as the ledger would.

    The buyer's other contracts, all prices and the VAT are those of `start`.

    Args:
        buyer: the member and its metering point.
        start: the day on which the contract would begin.

    Returns:
        None if fewer than `DAYS_MIN` days have readings of all the metering points involved.

    Raises:
        InputError: the tax profile has no VAT rate for a seller.
    """
    member, point = buyer[0].id, ledger_point_id(office, buyer[1].point)
    signature = Signature(member, today.isoformat(), offer.offered.transaction)
    accepted = replace(offer, accepted=signature, point=point)
    existing = [c for c in list_contracts(office) if (c.buyer, c.point) == (member, point)]
    without = list_day_deliveries(office, existing, start)
    with_offer = list_day_deliveries(office, [*existing, accepted], start)
    if len(with_offer) == len(without):  # a party does not hold its metering point on that day
        return None
    owners = {point: member} | {d.contract.terms.plant: d.contract.seller for d in with_offer}
    if len(days := _read_days(office, owners, today)) < DAYS_MIN:
        return None
    before_wh, after_wh = (_allocate(deliveries, days) for deliveries in (without, with_offer))
    # Windows are left out, since by varying them a buyer could read the seller's single intervals.
    own_prices = read_supplier_history(office.folder)[member].on(start)
    comparison = own_prices.apply(office.settings.get_comparison(start)).get_price(delivered=False)
    saved_nano = 0
    for contract, _, _ in with_offer:
        change_wh = after_wh[contract.id] - before_wh.get(contract.id, 0)
        net_nano = money_nano(contract.get_price(start.isoformat()), abs(change_wh))
        rate_permille = get_vat_permille(office, people[contract.seller], buyer[0], start)
        gross_nano = add_vat(net_nano, rate_permille)
        gain_nano = money_nano(comparison, abs(change_wh)) - gross_nano
        saved_nano += gain_nano if change_wh >= 0 else -gain_nano
    return Estimate(
        sorted(days),
        sum(sum(readings[point].taken_wh) for readings in days.values()),
        after_wh[offer.id],
        max(0, sum(wh - after_wh[contract_id] for contract_id, wh in before_wh.items())),
        saved_nano,
    )


def _read_days(office: Office, owners: Mapping[str, str], today: date) -> dict[date, _Readings]:
    """Return the latest days on which each metering point has readings that are not estimated."""
    days: dict[date, _Readings] = {}
    week_end = None
    for age in range(1, AGE_DAYS_MAX):
        day, readings = today - timedelta(days=age), {}
        for point, owner in owners.items():
            energy = energy_of(office, owner, day)
            for item in energy.points if energy else ():
                if item.point == point and not item.estimated:
                    readings[point] = PointEnergy(point, item.taken_wh, item.given_wh, [], [], [])
        lengths = {len(item.taken_wh or item.given_wh) for item in readings.values()}
        if len(readings) < len(owners) or len(lengths) != 1:
            continue
        # The days advance by whole weeks. Otherwise the difference between the estimates of two
        # mornings would reveal the seller's feed-in of a single day.
        week_end = week_end or day - timedelta(days=day.isoweekday() % 7)
        if day <= week_end:
            days[day] = readings
        if len(days) == DAYS_MAX:
            break
    return days


def _allocate(deliveries: Sequence[Delivery], days: Mapping[date, _Readings]) -> dict[str, int]:
    """Return the Wh that each contract supplies in total, given the readings of past days."""
    totals = {delivery.contract.id: 0 for delivery in deliveries}
    for readings in days.values():
        energies = allocate_deliveries(deliveries, readings, stated=False)
        for contract_id, energy_wh in zip(totals, energies, strict=True):
            totals[contract_id] += sum(energy_wh)
    return totals
