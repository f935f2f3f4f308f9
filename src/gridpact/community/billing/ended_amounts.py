"""The amounts that correct days which have ended, calculated from the ledger's bill lines.

A bill line names no metering point. It belongs to those of its member's points that had its price,
and can be corrected if they all get the same holder and the same price.
"""

from collections import Counter, defaultdict
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.bill_items import get_day, get_energy_wh
from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.documents import ENERGY_KINDS
from gridpact.community.billing.ended_holdings import select_held
from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.billing.series import Series
from gridpact.community.member_types import key_of
from gridpact.community.readings.day_prices import get_settled_prices
from gridpact.community.tariffs.steps import get_tariff_price
from gridpact.core.units import money_nano
from gridpact.markets.sharing.days.pricing import GRID_KINDS, get_window_name

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Holding
    from gridpact.community.office import Office
    from gridpact.community.readings.day_prices import DayPrices
    from gridpact.community.tariffs.steps import TariffSteps
    from gridpact.core.model import LineKind
    from gridpact.markets.sharing.days.pricing import Rate


class Parcel(NamedTuple):
    """A member's energy of one day at one price, as the ledger has settled it."""

    day: date
    kind: LineKind
    window: str
    """The key of its price by time of day, or empty."""
    price_micro: int


class EndedTerms:
    """The members' holdings, the tariffs and the common prices by which ended days are billed."""

    def __init__(
        self,
        holdings: Mapping[str, Sequence[Holding]],
        tariffs: Mapping[str, TariffSteps],
        prices: Mapping[date, DayPrices],
    ) -> None:
        self.tariffs, self.prices = tariffs, prices
        self._holders: dict[str, list[tuple[str, Holding]]] = defaultdict(list)
        for member, items in holdings.items():
            for holding in items:
                self._holders[key_of(holding.point)].append((member, holding))

    def list_holders(self, point: str, day: date, kind: LineKind) -> list[tuple[str, int | None]]:
        """Return a point's holders on a day, each with its price; None is the common price."""
        holders = [
            (member, get_tariff_price(self.tariffs.get(h.tariff, ()), day) if own is None else own)
            for member, h in self._holders[key_of(point)]
            for own in (h.price_micro_per_kwh,)
            if h.first_day <= day <= h.last_day
        ]
        return [(member, None) for member, _ in holders] if kind in GRID_KINDS else holders


class EndedAmounts(NamedTuple):
    """The changes of members' documents."""

    net_nano: Counter[tuple[Series, date]]
    """The amounts by which the documents' totals rise, by series and day."""
    unknown: set[tuple[Series, date]]
    """The series and days whose amounts the bill lines do not tell."""


def compare_terms(
    office: Office,
    settled: Mapping[str, Sequence[Holding]],
    before: EndedTerms,
    after: EndedTerms,
) -> EndedAmounts:
    """Return the amounts that other terms change on the days of their prices.

    Args:
        settled: the holdings as the ledger has settled them, for the members to compare.
    """
    amounts = EndedAmounts(Counter(), set())
    common = {day: prices for day in before.prices if (prices := get_settled_prices(office, day))}
    for member, parcel, energy_wh in _read_parcels(office, settled, common) if common else ():
        day, held = parcel.day, select_held(settled[member], parcel.day)
        kind, rate = ENERGY_KINDS[parcel.kind], common[day].get_rate(parcel.kind)
        sources = _find_sources(held, parcel, rate)
        old, new = (
            [terms.list_holders(h.point, day, parcel.kind) for h in sources or held]
            for terms in (before, after)
        )
        rates = [terms.prices[day].get_rate(parcel.kind) for terms in (before, after)]
        if not sources:
            # An earlier release has changed the member without correcting this day.
            if rates[0] != rates[1] or old != new:
                amounts.unknown.add((Series(member, kind), day))
            continue
        uses_common = any(price is None for holders in new for _, price in holders)
        if old == new and not (uses_common and rates[0] != rates[1]):
            continue
        results = [
            _choose_payer(parcel, sources, holders, rate, own)
            for holders, own in zip((old, new), rates, strict=True)
        ]
        if results[0] and results[1]:
            for sign, (payer, price) in ((-1, results[0]), (1, results[1])):
                amounts.net_nano[Series(payer, kind), day] += sign * money_nano(price, energy_wh)
        else:
            payers = {payer for holders in (*old, *new) for payer, _ in holders}
            amounts.unknown.update((Series(payer, kind), day) for payer in payers)
    holdings = [holding for own in settled.values() for holding in own]
    amounts.unknown.update(_list_unpriced(holdings, common, before, after))
    return amounts


def _list_unpriced(
    holdings: Sequence[Holding],
    settled: Mapping[date, DayPrices],
    before: EndedTerms,
    after: EndedTerms,
) -> Iterator[tuple[Series, date]]:
    """Yield the changes of grid energy that was settled without a price, and so has no lines."""
    for day, kind in product(settled, GRID_KINDS):
        rate = settled[day].get_rate(kind)
        rates = [terms.prices[day].get_rate(kind) for terms in (before, after)]
        hours = set(_list_hours(rate))
        if rate.price_micro_per_kwh or not any(
            other.price_micro_per_kwh or set(_list_hours(other)) - hours for other in rates
        ):
            continue
        for holding in _select_side(select_held(holdings, day), kind):
            old, new = (terms.list_holders(holding.point, day, kind) for terms in (before, after))
            if old != new or rates[0] != rates[1]:
                yield from ((Series(payer, ENERGY_KINDS[kind]), day) for payer, _ in (*old, *new))


def _read_parcels(
    office: Office, members: Collection[str], days: Collection[date]
) -> Iterator[tuple[str, Parcel, int]]:
    """Yield the members' settled energy of some days, in Wh."""
    settings, closed = office.settings, read_closed_bills(office)
    # Corrections of these days may be on any later bill.
    later = [name for name in closed if settings.days_of(name)[1] >= min(days)]
    periods = set(map(settings.period, days))
    with office.ledger() as store:
        index = BillLines(store, office, closed)
        for member in members:
            lines = [line for name in later for line in index.list_invoiced(member, name)]
            lines += (line for name in periods for line in index.list_corrections(member, [name]))
            # A reversal must cancel its line first, since both may have a price that is gone.
            energies: Counter[Parcel] = Counter()
            for line in lines:
                if line.kind in ENERGY_KINDS and (day := get_day(line)) in days:
                    price = line.price_sum_micro_per_kwh // 2
                    parcel = Parcel(day, line.kind, get_window_name(line), price)
                    energies[parcel] += get_energy_wh(line)
            yield from ((member, parcel, wh) for parcel, wh in energies.items() if wh)


def _select_side(holdings: Sequence[Holding], kind: LineKind) -> list[Holding]:
    return [h for h in holdings if (h.takes if ENERGY_KINDS[kind] == "invoice" else h.gives)]


def _get_own_price(holding: Holding, kind: LineKind) -> int | None:
    return None if kind in GRID_KINDS else holding.price_micro_per_kwh


def _find_sources(holdings: Sequence[Holding], parcel: Parcel, common: Rate) -> list[Holding]:
    """Return those of a day's metering points from which a parcel's energy can come."""
    is_common = parcel.price_micro == _list_prices(common).get(parcel.window)
    return [
        holding
        for holding in _select_side(holdings, parcel.kind)
        for own in (_get_own_price(holding, parcel.kind),)
        if (own is None and is_common) or (own == parcel.price_micro and not parcel.window)
    ]


def _choose_payer(
    parcel: Parcel,
    sources: Sequence[Holding],
    holders: Sequence[Sequence[tuple[str, int | None]]],
    settled: Rate,
    rate: Rate,
) -> tuple[str, int] | None:
    """Return the member and the price for a parcel, or None if it would have to be divided."""
    choices = set()
    for source, own in zip(sources, holders, strict=True):
        if len(own) != 1:  # Without this point, all others would have got different shares.
            return None
        [(member, price)] = own
        if price is None:
            # Energy at an own price is not divided by time of day.
            hours = _list_hours(settled) if _get_own_price(source, parcel.kind) is None else []
            if rate.windows and _list_hours(rate) != hours:
                return None
            price = _list_prices(rate)[parcel.window if rate.windows else ""]
        choices.add((member, price))
    return choices.pop() if len(choices) == 1 else None


def _list_prices(rate: Rate) -> dict[str, int]:
    """Return a day's prices by time window; the empty name stands for all other hours."""
    return {"": rate.price_micro_per_kwh} | {w.name: w.price_micro_per_kwh for w in rate.windows}


def _list_hours(rate: Rate) -> list[tuple[str, int, int]]:
    return [(item.name, item.start_s, item.end_s) for item in rate.windows]
