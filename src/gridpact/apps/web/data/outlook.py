"""Collect a member's schedule, grid limits and expected prices."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING

from gridpact.apps.client.outlook import (
    HourPrices,
    Outlook,
    ScheduleEntry,
    StateOfCharge,
)
from gridpact.apps.web.data.forecast import forecast_prices
from gridpact.community.views.batteries import find_current_report
from gridpact.core.units import SECONDS_PER_HOUR, WH_PER_KWH
from gridpact.operations.agents.contract import has_schedule, list_schedule

if TYPE_CHECKING:
    from gridpact.apps.web.folder import MarketFolder
    from gridpact.operations.view import LedgerView


def build_outlook(folder: MarketFolder, member: str, now: datetime, currency: str) -> Outlook:
    """Return a member's outlook at a market time, which is given in the members' time zone."""
    now_s, localize = int(now.timestamp()), partial(datetime.fromtimestamp, tz=now.tzinfo)
    schedule = limits = None
    if folder.node is not None:
        with folder.read_ledger() as view:
            if has_schedule(view.genesis.markets[0].mechanism):
                schedule = list(_list_entries(view, member, now))
    prices = [
        HourPrices(
            localize(hour.start_s),
            localize(hour.end_s),
            _convert_price(hour.price_micro_per_kwh),
            None
            if hour.neighbours_micro_per_kwh is None
            else _convert_price(hour.neighbours_micro_per_kwh),
            _convert_price(hour.export_micro_per_kwh),
        )
        for hour in forecast_prices(folder, now, member)
    ]
    report = find_current_report(folder.path, member, now_s)
    charge = StateOfCharge(localize(report.at_s), report.charge_permille / 10) if report else None
    return Outlook(now, currency, schedule, limits, prices, charge)


def _list_entries(view: LedgerView, member: str, now: datetime) -> Iterator[ScheduleEntry]:
    for entry in list_schedule(view, member, int(now.timestamp())):
        yield ScheduleEntry(
            datetime.fromtimestamp(entry.start_s, now.tzinfo),
            datetime.fromtimestamp(entry.end_s, now.tzinfo),
            entry.action,
            entry.energy_wh / WH_PER_KWH,
            _compute_power_kw(entry.energy_wh, entry.end_s - entry.start_s),
        )


def _compute_power_kw(energy_wh: int, length_s: int) -> float:
    # Rounding down keeps a home that follows the value within its limit.
    return energy_wh * SECONDS_PER_HOUR // length_s / WH_PER_KWH


def _convert_price(micro_per_kwh: int) -> float:
    return round(micro_per_kwh / 1e6, 4)
