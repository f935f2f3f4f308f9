"""A member's past days as they would have been without its battery.

The meter shows the home and its battery together. The change of the reported state of charge gives
the battery's part, so a forecast does not mistake earlier plans for the home's habits.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from datetime import date, datetime, time, timedelta, tzinfo
from typing import NamedTuple

from gridpact.core.model import FeePayer, SharedEnergy, SlotState
from gridpact.core.units import PERMILLE, SECONDS_PER_DAY, WH_PER_KWH
from gridpact.ledger.days.day_files import read_day_file, sum_points
from gridpact.ledger.days.trading import TradedDay, TradedSlot, traded_key
from gridpact.ledger.days.types import CommunityDay, day_key
from gridpact.ledger.rules.keys import shared_key, slot_key
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.battery import REPORT_AGE_MAX_S, BatteryReport, BatterySize
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.duty import Context


class PastSlot(NamedTuple):
    """A home and its neighbours in a settled slot."""

    surplus_wh: int
    """The home's net energy without its battery; positive for a surplus."""
    demand_wh: int
    """Import of all other members; `supply_wh` is their export."""
    supply_wh: int
    price_permille: int = PERMILLE // 2
    """Position of the local price in the price band, which carries over to other tariffs."""


def list_past_days(
    context: Context,
    zone: tzinfo,
    payer: FeePayer,
    battery: BatterySize,
    reports: Sequence[BatteryReport],
) -> Iterator[list[PastSlot]]:
    """Yield the days of 24 hours that have readings and reports throughout, the latest first."""
    today = datetime.fromtimestamp(context.now_s, zone).date()
    length_s = context.market.slot_length_s
    for day in (today - timedelta(days=age) for age in range(1, HISTORY_DAYS)):
        traded = context.view.get(
            traded_key(context.party, context.market.market, str(day)), TradedDay
        )
        if traded is None:
            metered = _read_shared_day(context, day, zone)
        elif len(traded.slots) * length_s == SECONDS_PER_DAY:
            metered = ((own.start_s, _read_slot(context, payer, own)) for own in traded.slots)
        else:
            continue
        slots = []
        for start_s, slot in metered:
            battery_wh = measure_battery_wh(battery, reports, start_s, start_s + length_s)
            if battery_wh is None or slot is None:
                break
            slots.append(slot._replace(surplus_wh=slot.surplus_wh + battery_wh))
        if len(slots) * length_s == SECONDS_PER_DAY:
            yield slots


def _read_shared_day(
    context: Context, day: date, zone: tzinfo
) -> Iterator[tuple[int, PastSlot | None]]:
    """Yield the starts and the metered slots of a day that was shared before trading began."""
    view, market, member, *_ = context
    start_s, end_s = (
        int(datetime.combine(day + timedelta(n), time(), zone).timestamp()) for n in (0, 1)
    )
    starts = range(start_s, end_s, market.slot_length_s)
    totals = view.get(day_key(market.market, str(day)), CommunityDay)
    if totals is None or len(totals.taken_wh) != len(starts) or end_s - start_s != SECONDS_PER_DAY:
        return
    file = read_day_file(view, market.market, member, str(day))
    if not file or not file.points or file.missing or any(point.estimated for point in file.points):
        return
    readings = sum_points(file.points, range(start_s, end_s), starts)
    for at_s, own, need_wh, surplus_wh in zip(
        starts, readings, totals.taken_wh, totals.given_wh, strict=True
    ):
        demand_wh = max(0, need_wh - own.import_wh)
        supply_wh = max(0, surplus_wh - own.export_wh)
        yield at_s, PastSlot(own.export_wh - own.import_wh, demand_wh, supply_wh)


def measure_battery_wh(
    battery: BatterySize, reports: Sequence[BatteryReport], start_s: int, end_s: int
) -> int | None:
    """Return the energy that a battery took, negative if it gave; None in a gap of the reports."""
    before, after = _interpolate_permille(reports, start_s), _interpolate_permille(reports, end_s)
    if before is None or after is None:
        return None
    change_wh = (after - before) * battery.capacity_kwh * WH_PER_KWH / PERMILLE
    efficiency = battery.efficiency_percent / 100
    return round(change_wh / efficiency if change_wh > 0 else change_wh * efficiency)


def _interpolate_permille(reports: Sequence[BatteryReport], at_s: int) -> float | None:
    index = bisect_left(reports, at_s, key=lambda report: report.at_s)
    if index == len(reports):
        return None
    before, after = reports[max(0, index - 1)], reports[index]
    if after.at_s == at_s:
        return after.charge_permille
    if index == 0 or max(at_s - before.at_s, after.at_s - at_s) > REPORT_AGE_MAX_S:
        return None
    part = (at_s - before.at_s) / (after.at_s - before.at_s)
    return before.charge_permille + part * (after.charge_permille - before.charge_permille)


def _read_slot(context: Context, payer: FeePayer, own: TradedSlot) -> PastSlot | None:
    view, market = context.view, context.market.market
    totals = view.get(shared_key(market, own.start_s), SharedEnergy)
    slot = view.get(slot_key(market, own.start_s), SlotState)
    if own.estimated or totals is None or slot is None:
        return None
    lowest, highest = price_limits(payer, slot.tariff)
    price_permille = PERMILLE // 2  # Without trades, energy is shared at the middle of the band.
    if totals.shared_wh and lowest < highest:
        price = totals.turnover_nano // totals.shared_wh
        price_permille = PERMILLE * (price - lowest) // (highest - lowest)
    return PastSlot(
        own.export_wh - own.import_wh,
        max(0, totals.need_wh - own.import_wh),
        max(0, totals.surplus_wh - own.export_wh),
        price_permille,
    )
