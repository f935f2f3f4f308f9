"""The figures of a member's energy page: the latest power, and a day, month or year."""

from collections import defaultdict
from contextlib import AbstractContextManager, nullcontext
from datetime import UTC, date, datetime, timedelta
from typing import NamedTuple

from gridpact.apps.web.charts.plot import Plot
from gridpact.apps.web.data.period_saving import (
    PeriodCost,
    PeriodSaving,
    sum_ledger_cost,
    sum_ledger_saving,
    sum_office_cost,
    sum_office_saving,
)
from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.member.energy_chart import draw_day, draw_days, sum_slots
from gridpact.apps.web.member.periods import Length, Period
from gridpact.apps.web.member.prices import read_charges, read_slot_charges
from gridpact.community.billing.carbon_sources import GridSources, read_grid_sources
from gridpact.community.billing.grid_factor import read_grid_factor
from gridpact.community.billing.member_carbon import Footprint, compute_footprint
from gridpact.community.office import INTERVAL_S
from gridpact.community.views.energy.types import Slot, SlotQuality, Totals, add_totals
from gridpact.core.model import Side
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import midnight_s
from gridpact.operations.view import LedgerView

LIVE_SLOTS = 2
"""A reading counts as current for this many slot lengths after its end."""


class Share(NamedTuple):
    """A part of the bar that splits power or energy by source; positions are in percent."""

    source: str
    amount: int
    left: float
    width: float


class Split(NamedTuple):
    """The member's latest use or feed-in, by source or destination."""

    amount: int
    """Mean power of the latest slot in W or, without a recent reading, a day's energy in Wh."""
    is_export: bool
    shares: list[Share]
    """The parts by source; empty for a device's reading, which is not allocated yet."""
    day: date
    time: datetime | None
    """End of the slot; None for a whole day."""
    price_micro_per_kwh: int | None
    """The price between neighbours, on the basis of `PeriodView`."""
    is_estimated: bool


class PeriodView(NamedTuple):
    """A period with its sums and chart."""

    period: Period
    totals: Totals
    plot: Plot | None
    """The chart; None if there are no readings."""
    earlier: Period | None
    later: Period | None
    is_divided: bool
    """Whether the energy is split by source. A device's own readings are never split."""
    estimated: int
    """Number of a day's slots, or of a longer period's days, whose readings may still change."""
    is_seller: bool
    """Whether the key figures describe the member's feed-in rather than the consumption."""
    footprint: Footprint | None
    grid_sources: GridSources
    """The source of the grid's intensity in the traced carbon."""
    grid_mg_per_kwh: int | None
    """The office's factor for carbon that is not traced; None unless all days have the same one."""
    traces_carbon: bool
    saving: PeriodSaving | None
    """None if the saving is known only on the office's server."""
    price_micro_per_kwh: int | None
    """The mean price of energy from neighbours, with VAT and the network fee."""
    sale_price_micro_per_kwh: int | None
    """The mean price that the member received from neighbours, without VAT."""
    cost: PeriodCost
    days: list[date]
    """The days that the figures cover, in order."""


class _Prices(NamedTuple):
    purchase: int | None
    sale: int | None


class EnergyReader:
    """Reads the signed-in member's settled energy, and the later readings of their own device."""

    def __init__(self, context: RequestContext) -> None:
        self._context, self._history, self._member = context, context.folder.history, context.member
        self._settled = self._history.find_span(self._member)
        # It hides documents that wait for the copy.
        self._snapshot = context.community.read() if context.folder.community else None
        self._device_days = self._read_device_days()
        days = [*(self._settled or ()), *self._device_days]
        self._span = (min(days), max(days)) if days else None

    def _read_device_days(self) -> dict[date, list[Slot]]:
        days: dict[date, list[Slot]] = defaultdict(list)
        community, zone = self._context.folder.community, self._context.now.tzinfo or UTC
        since_s = midnight_s(self._settled[1] + timedelta(days=1), zone) if self._settled else 0
        readings = community.devices.list_readings(self._member, since_s) if community else []
        for start_s, import_wh, export_wh in readings:
            day = datetime.fromtimestamp(start_s, zone).date()
            end_s, quality = start_s + INTERVAL_S, SlotQuality.MEASURED
            days[day].append(Slot(start_s, end_s, import_wh, export_wh, 0, 0, 0, 0, 0, quality))
        return dict(days)

    def read_split(self) -> Split | None:
        """Return the current power if a reading is recent, or else the last settled day."""
        if self._span is None:
            return None
        day, now = self._span[1], self._context.now
        slots = self._device_days.get(day) or self._history.read_slots(self._member, day)
        if slots:
            slot = slots[-1]
            length_s = slot.end_s - slot.start_s
            # An estimate without energy only stands in for a missing reading.
            is_missing = slot.quality is SlotQuality.ESTIMATED and not (
                slot.import_wh or slot.export_wh
            )
            if not is_missing and now.timestamp() <= slot.end_s + LIVE_SLOTS * length_s:
                end = datetime.fromtimestamp(slot.end_s, now.tzinfo)
                prices = self._compute_slot_prices(slot)
                split = _split(sum_slots([slot]), day, length_s, prices)._replace(time=end)
                return split._replace(shares=[]) if day in self._device_days else split
        if self._settled is None:
            return None
        day = self._settled[1]
        totals = self._history.sum_member(self._member, day, day)
        saving = self._read_saving(Period("day", day), {day: totals})
        return _split(totals, day, SECONDS_PER_HOUR, self._compute_prices(totals, day, saving))

    def read_period(self, length: Length, day: date | None) -> PeriodView | None:
        """Return a period, by default the last settled one; None before the first reading."""
        if self._span is None:
            return None
        context = self._context
        period = Period(length, day or (self._settled or self._span)[1])
        days = self._history.list_days(self._member, period.first, period.last)
        totals, plot = add_totals(days.values()), None
        estimated, is_divided = totals.estimated_days, True
        if length != "day":
            plot = draw_days(context.translator, period, days) if days else None
        elif days or period.day in self._device_days:
            is_divided = bool(days)
            slots = (
                self._history.read_slots(self._member, period.day)
                if days
                else self._device_days[period.day]
            )
            plot = draw_day(context.translator, period.day, slots, context.now) if slots else None
            estimated = sum_slots(slots).estimated_days
            totals = totals if days else sum_slots(slots)
        earlier, later = period.find_neighbours(self._span)
        only_feeds_in = totals.export_wh > 0 and not (totals.import_wh or totals.own_solar_wh)
        is_seller = totals.sold_wh > totals.bought_wh or only_feeds_in
        saving = self._read_saving(period, days)
        return PeriodView(
            *(period, totals, plot, earlier, later, is_divided, estimated, is_seller),
            *self._read_carbon(days),
            saving,
            *self._compute_prices(totals, max(days, default=period.day), saving),
            self._read_cost(period, days),
            sorted(days),
        )

    def _compute_prices(self, totals: Totals, day: date, saving: PeriodSaving | None) -> _Prices:
        """Return the mean prices. A saving knows the charges as they were invoiced."""

        def add_charges(side: Side, amount_nano: int, energy_wh: int) -> int | None:
            if not energy_wh:
                return None
            return read_charges(self._context, day, side).add(amount_nano // energy_wh)

        sale = add_charges(Side.OFFER, totals.earned_nano - totals.transfer_nano, totals.sold_wh)
        if saving and saving.comparison:
            return _Prices(saving.price_micro_per_kwh, sale)
        if self._context.folder.lacks_office:
            is_known = totals.bought_wh and not totals.uncompared_days
            cost_nano = totals.paid_nano + totals.network_fee_nano
            return _Prices(cost_nano // totals.bought_wh if is_known else None, sale)
        return _Prices(add_charges(Side.BID, totals.paid_nano, totals.bought_wh), sale)

    def _compute_slot_prices(self, slot: Slot) -> _Prices:
        def add_charges(side: Side, price: int | None) -> int | None:
            if price is None:
                return None
            return read_slot_charges(self._context, [slot.start_s], side)[slot.start_s].add(price)

        purchase = add_charges(Side.BID, slot.price_micro_per_kwh)
        return _Prices(purchase, add_charges(Side.OFFER, slot.sale_price_micro_per_kwh))

    def _read_saving(self, period: Period, days: dict[date, Totals]) -> PeriodSaving | None:
        if self._snapshot is None:
            totals = add_totals(days.values())
            return sum_ledger_saving(totals, is_simulated=not self._context.folder.lacks_office)
        return sum_office_saving(self._snapshot, self._member, period.first, period.last, days)

    def _read_cost(self, period: Period, days: dict[date, Totals]) -> PeriodCost:
        if self._snapshot is None:
            totals = add_totals(days.values())
            return sum_ledger_cost(totals, is_simulated=not self._context.folder.lacks_office)
        return sum_office_cost(self._snapshot, self._member, period.first, period.last, days)

    def _read_carbon(
        self, days: dict[date, Totals]
    ) -> tuple[Footprint | None, GridSources, int | None, bool]:
        factor = read_grid_factor(self._snapshot.office) if self._snapshot else None
        energies = [(day, own.bought_wh, own.grid_import_wh) for day, own in days.items()]
        factors = set(map(factor, days)) if factor else set()
        common = factors.pop() if len(factors) == 1 else None
        with self._read_ledger() as view:
            footprint = compute_footprint(view, self._member, energies, factor)
            traced = footprint.traced_days if footprint else []
            market = view.genesis.markets[0]
            sources = read_grid_sources(view, market.market, self._member, traced)
            return footprint, sources, common, market.carbon is not None

    def _read_ledger(self) -> AbstractContextManager[LedgerView]:
        if self._snapshot is None:
            return self._context.folder.read_ledger()
        return nullcontext(self._snapshot.office.view)


def _split(totals: Totals, day: date, length_s: int, prices: _Prices) -> Split:
    """Split the import or export, whichever is larger, by source, as mean power over `length_s`."""
    parts = {
        "solar": totals.own_solar_wh,
        "community": totals.bought_wh,
        "grid": totals.grid_import_wh,
    }
    if is_export := totals.export_wh > sum(parts.values()):
        parts = {"community": totals.sold_wh, "grid": totals.grid_export_wh}
    total_wh, shares, left = sum(parts.values()), [], 0.0
    for source, energy_wh in parts.items():
        if energy_wh or source != "solar":
            width = round(100 * energy_wh / max(1, total_wh), 1)
            shares.append(
                Share(source, energy_wh * SECONDS_PER_HOUR // length_s, round(left, 1), width)
            )
            left += width
    price = prices.sale if is_export else prices.purchase
    amount = total_wh * SECONDS_PER_HOUR // length_s
    return Split(amount, is_export, shares, day, None, price, bool(totals.estimated_days))
