"""The current plan of a member's battery: a market's, or one at a sharing community's prices."""

from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from gridpact.apps.web.data.expected_prices import ExpectedPrices
from gridpact.community.database.supplier_prices import SupplierHistory, read_supplier_history
from gridpact.community.members.battery_plans import find_planned_battery, shares_at_common_prices
from gridpact.community.members.battery_reports import find_current_report, list_battery_reports
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.views.energy_history.battery_days import list_battery_days
from gridpact.community.views.energy_history.market_plan import find_mode_plan
from gridpact.community.views.energy_history.visible_days import find_slot_start, read_visible_days
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_DAY
from gridpact.operations.agents.battery_planner import (
    DAYS_MAX,
    DAYS_MIN,
    HORIZON_S,
    ModePlan,
    align_days,
    plan_modes,
)
from gridpact.operations.agents.cautious_schedule import Cases, SlotTerms
from gridpact.operations.agents.slot_costs import SlotMarket

if TYPE_CHECKING:
    from gridpact.apps.web.data.folder import MarketFolder
    from gridpact.community.views.energy_history.service import History
    from gridpact.community.views.snapshot import Snapshot
    from gridpact.operations.agents.battery import BatteryReport, HomeBattery


def find_battery_plan(folder: MarketFolder, member: str, now: datetime) -> ModePlan | None:
    """Return a battery's current plan, or None if the battery is to follow the meter."""
    now_s = int(now.timestamp())
    with folder.read_ledger() as view:
        if not shares_at_common_prices(view):
            return find_mode_plan(folder.path, view, member, now_s)
        battery = find_planned_battery(folder.path, view, member)
        length_s = view.genesis.markets[0].slot_length_s
    report = find_current_report(folder.path, member, now_s)
    if not (battery and report and folder.community) or folder.history.is_far_behind():
        return None
    supplier = read_supplier_history(folder.path)[member]
    return folder.history.remember(
        ("battery plan", member, battery, supplier, now_s // length_s, report.at_s // length_s),
        partial(
            _plan_sharing,
            folder.history,
            folder.community.read(),
            member,
            now,
            battery=battery,
            report=report,
            supplier=supplier,
        ),
    )


def _plan_sharing(
    history: History,
    snapshot: Snapshot,
    member: str,
    now: datetime,
    *,
    battery: HomeBattery,
    report: BatteryReport,
    supplier: SupplierHistory,
) -> ModePlan | None:
    reports = list_battery_reports(snapshot.office.folder, member)
    visible = read_visible_days(history, member, now.date(), DAYS_MAX)
    complete = list(list_battery_days(visible, battery, reports))
    # The plan has the interval of the latest readings, which a grid operator may change.
    days = [day for day in complete if len(day) == len(complete[-1])]
    if len(days) < DAYS_MIN:
        return None
    length_s = SECONDS_PER_DAY // len(days[0])
    first_s = int(find_slot_start(now, length_s).timestamp())
    starts = range(first_s, first_s + HORIZON_S, length_s)
    times = [datetime.fromtimestamp(start_s, now.tzinfo) for start_s in starts]
    office = snapshot.office
    prices = ExpectedPrices(
        office.view, office.billed_settings, member, shows_everything=False, supplier=supplier
    )
    priced = [
        slot for time in times if (slot := _price_slot(snapshot, prices, battery, time, length_s))
    ]
    if len(priced) < len(times):
        return None
    terms, purchase_margins, sale_margins = zip(*priced, strict=True)
    surplus_wh, demand_wh, supply_wh, _ = np.array(list(align_days(days, times, length_s))).T
    cases = Cases(
        surplus_wh,
        demand_wh,
        supply_wh,
        np.broadcast_to(purchase_margins, surplus_wh.shape),
        np.broadcast_to(sale_margins, surplus_wh.shape),
    )
    # The plan covers the whole of the current slot, so it starts from that slot's first report.
    start = next((early for early in reports if early.at_s >= first_s), report)
    return plan_modes(battery, start, starts, list(terms), cases)


def _price_slot(
    snapshot: Snapshot, prices: ExpectedPrices, battery: HomeBattery, time: datetime, length_s: int
) -> tuple[SlotTerms, int, int] | None:
    """Return a slot's terms with its purchase and sale margin; None if a price is unknown."""
    office = snapshot.office
    if (tariff := prices.predict(time, None, length_s)) is None:
        return None
    holdings = snapshot.people[prices.member].member.holdings
    points = [point for point in holdings if point.first_day <= time.date() <= point.last_day]
    plants = [ledger_point_id(office, point.point) for point in points if point.gives]
    may_buy = battery.allow_grid_charging and any(point.takes for point in points)
    terms = SlotTerms(
        SlotMarket(tariff.retail, min(tariff.retail, tariff.feed_in), None),
        import_max_wh=QUANTITY_MAX if may_buy else 0,
        export_max_wh=QUANTITY_MAX if plants else 0,
    )
    sale_price = prices.get_sale_price(office.billed_settings, time, plants)
    return terms, tariff.retail - tariff.local, sale_price - tariff.feed_in
