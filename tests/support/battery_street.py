"""A real community on a stepped clock, whose simulated batteries follow the served plans."""

from datetime import UTC, datetime, timedelta

import numpy as np
from tests.support.contract_days import instruct
from tests.support.trading_community import found, run

from gridpact.community.actions.trading.battery_reports import report_battery
from gridpact.community.office import LEDGER
from gridpact.community.views.energy_history.market_plan import find_mode_plan
from gridpact.core.model import Bill
from gridpact.operations.agents.controller import compute_setpoints_wh
from gridpact.operations.view import read_ledger

CAPACITY_WH, POWER_W, EFFICIENCY = 6400, 5000, 0.95
BATTERY = "battery={capacity_kwh=6.4, power_kw=5}"
START = datetime(2026, 5, 27, tzinfo=UTC)


class Street:
    """Homes m1, m2, ... with hourly slots, and the grid operator's file at midnight."""

    def __init__(self, parent, market, homes, owners, *, battery=BATTERY, wait="2h", terms=()):
        """Give each home in `owners`, counted from 0, a battery; it plans unless that is None."""
        self.points = [f"AT{number + 1:031}" for number in range(2 * homes)]
        table = "Name;Zählpunkt;Richtung\n" + "".join(
            f"Home {number // 2 + 1:02};{point};{'Erzeugung' if number % 2 else 'Verbrauch'}\n"
            for number, point in enumerate(self.points)
        )
        options = "--start", START.date(), "--time-zone", "UTC", "--term", f"wait={wait}"
        options += tuple(f"--term={term}" for term in terms)
        self.folder = found(parent, market, *options, table=table).folder
        self.now, self.plans, self.rows = START, battery is not None, []
        self.net_wh = []
        """The homes' export minus import in each hour so far."""
        self.stored_wh = dict.fromkeys(owners, 0.0)
        for home in owners if self.plans else ():
            instruct(self.folder, f"m{home + 1}", battery)
        self._report()

    def live(self, surplus_wh):
        """Go through some hours, given as rows of the homes' surplus, and let the ledger follow."""
        self.run_batteries(surplus_wh)
        run("community", "advance", self.folder, f"{self.now:%Y-%m-%dT%H:%M}")
        if self.now.hour == 0:
            path = self.folder.parent / f"until-{self.now:%m%d}.csv"
            path.write_text("\n".join([";".join(["Zeit", *self.points]), *self.rows]))
            run("community", "import", self.folder, path)
            self.rows = []

    def run_batteries(self, surplus_wh):
        """Go through some hours without the ledger, which is much quicker."""
        for row in surplus_wh:
            net_wh = list(row)
            with read_ledger(self.folder / LEDGER) as view:
                for home in self.stored_wh:
                    net_wh[home] -= self._run_battery(view, home, row[home])
            self.net_wh.append(net_wh)
            values = (f"{max(0, sign * wh) / 1000:.3f}" for wh in net_wh for sign in (-1, 1))
            self.rows.append(f"{self.now:%d.%m.%Y %H:%M};{';'.join(values).replace('.', ',')}")
            self.now += timedelta(hours=1)
            self._report()

    def read_cost(self, home, day):
        """Return a day's cost without VAT: the ledger's bill, and the supplier's and the fee."""
        with read_ledger(self.folder / LEDGER) as view:
            bill = view.get(f"bill/m{home + 1}/{START.date() + timedelta(day)}", Bill)
        others = 0.32 * bill.grid_import_wh - 0.08 * bill.grid_export_wh + 0.05 * bill.bought_wh
        return others / 1000 - bill.total_nano / 1e9

    def _report(self):
        with read_ledger(self.folder / LEDGER) as view:
            for home, stored_wh in self.stored_wh.items() if self.plans else ():
                percent, now_s = round(100 * stored_wh / CAPACITY_WH), int(self.now.timestamp())
                report_battery(self.folder, view, f"m{home + 1}", percent, now_s)

    def _run_battery(self, view, home, surplus_wh):
        now_s, wanted_wh, stored_wh = int(self.now.timestamp()), surplus_wh, self.stored_wh[home]
        if plan := find_mode_plan(self.folder, view, f"m{home + 1}", now_s):
            wanted_wh = int(compute_setpoints_wh(*np.array([*plan.slots[now_s][:3], surplus_wh])))
        taken_wh = min(wanted_wh, POWER_W, (CAPACITY_WH - stored_wh) / EFFICIENCY)
        taken_wh = int(max(taken_wh, -POWER_W, -stored_wh * EFFICIENCY))
        self.stored_wh[home] += taken_wh * EFFICIENCY if taken_wh > 0 else taken_wh / EFFICIENCY
        return taken_wh


SUNNY_DAY = [(4000 if 8 <= hour < 16 else -100, -2000) for hour in range(24)]
"""The first home needs a quarter of its battery at night. The second has no plant."""


def found_sunny_street(parent, market="auction"):
    """Return two homes at 7:00 after five sunny days, when the first sells what it has left."""
    street = Street(parent, market, 2, [0], wait="6d")
    street.live(SUNNY_DAY * 5)
    street.live(SUNNY_DAY[:7])
    return street
