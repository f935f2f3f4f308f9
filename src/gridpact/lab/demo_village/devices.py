"""The village's home automation, which follows battery plans, schedules and spare power."""

from contextlib import closing
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.members.battery_reports import save_battery_history, save_battery_report
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import read_all_preferences
from gridpact.community.office import INTERVAL_S, LEDGER, MARKET
from gridpact.community.views.energy_history.market_plan import find_mode_plan
from gridpact.community.views.energy_history.service import History
from gridpact.community.views.energy_history.spare_power import DAYS, divide_surplus_w
from gridpact.community.views.energy_history.visible_days import VisibleDay, read_visible_days
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.model import Agreement
from gridpact.core.units import PERMILLE, SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import midnight_s
from gridpact.lab.demo_village.device_log import DeviceSlot, store_device_slots
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.village import (
    FIRST_TRADING_DAY,
    FORECAST_DAYS,
    ZONE,
    match_households,
    measure_wh,
)
from gridpact.ledger.rules.keys import position_key
from gridpact.operations.agents.battery import BatteryReport, BatterySize
from gridpact.operations.agents.contract import has_schedule
from gridpact.operations.agents.controller import compute_setpoints_wh
from gridpact.operations.agents.storage import step, storage_of
from gridpact.operations.duty import Wake
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.lab.demo_village.village import Household
    from gridpact.operations.duty import Context
    from gridpact.operations.view import LedgerView

CAR_DAILY_WH = 8000
CAR_SLOT_WH = 925
"""The most that a car draws in a quarter-hour, at 3.7 kW."""
MORNING_HOUR = 6
EVENING_HOUR = 19


class _Car:
    """A car that takes spare power by day, and the rest of its daily energy in the evening."""

    def __init__(self, folder: Path, member: str) -> None:
        self._folder = folder
        self._member = member
        self._missing_wh = self._usually_missing_wh = self._takers = 0
        self._days: list[VisibleDay] = []

    def charge(self, time: datetime, load_wh: int) -> tuple[int, int]:
        """Return the energy of a slot, and the energy that it would have without spare power."""
        if (time.hour, time.minute) == (MORNING_HOUR, 0):
            self._begin_day(time)
        usual_wh = allowed_wh = 0
        if time.hour >= EVENING_HOUR:
            usual_wh = min(CAR_SLOT_WH, self._usually_missing_wh)
            allowed_wh = CAR_SLOT_WH
        elif self._days:
            spare_w = divide_surplus_w(self._days, time, self._takers)
            allowed_wh = max(0, spare_w * INTERVAL_S // SECONDS_PER_HOUR - load_wh)
        car_wh = min(allowed_wh, CAR_SLOT_WH, self._missing_wh)
        self._missing_wh -= car_wh
        self._usually_missing_wh -= usual_wh
        return car_wh, usual_wh

    def _begin_day(self, time: datetime) -> None:
        self._missing_wh = self._usually_missing_wh = CAR_DAILY_WH
        choices = read_all_preferences(self._folder)
        takers = [member for member in choices if choices[member].automation.spare_power]
        self._takers = len(takers)
        self._days = []
        if self._member in takers and time.date() >= FIRST_TRADING_DAY:
            ledger = self._folder / LEDGER
            source = CommunitySource(self._folder)
            history = History(ledger, partial(read_ledger, ledger), source, is_demo=True)
            with closing(history):
                self._days = read_visible_days(history, self._member, time.date(), DAYS)


class _Battery:
    """A battery that reports its state of charge at the start of each slot."""

    def __init__(self, folder: Path, member: str, size: BatterySize) -> None:
        self._folder = folder
        self._member = member
        self._storage = storage_of(size.build_battery(), INTERVAL_S)
        self._stored_uwh = self._usually_stored_uwh = self._storage.max_uwh // 2
        self._reports: list[BatteryReport] = []

    def report(self, start_s: int, *, is_current: bool) -> None:
        """Note the state of charge. Those of past slots are sent along with the current one."""
        report = BatteryReport(start_s, self._stored_uwh * PERMILLE // self._storage.max_uwh)
        self._reports.append(report)
        if is_current:
            save_battery_history(self._folder, self._member, self._reports)
            save_battery_report(self._folder, self._member, report)
            self._reports = []

    def choose_setpoint_wh(self, view: LedgerView, start_s: int, surplus_wh: int) -> int:
        """Return the energy that the plan asks for; without one, the battery follows the meter."""
        plan = find_mode_plan(self._folder, view, self._member, start_s)
        if plan is None:
            return surplus_wh
        slot = plan.slots[start_s]
        arguments = np.array([[slot.mode], [slot.battery_wh], [slot.net_wh], [surplus_wh]])
        return int(compute_setpoints_wh(*arguments)[0])

    def charge(self, wanted_wh: int) -> int:
        """Charge for one slot, or discharge if negative; return the energy that was possible."""
        result = step(self._storage, self._stored_uwh, wanted_wh)
        self._stored_uwh = result.stored_uwh
        return result.charged_wh - result.discharged_wh

    def follow_meter(self, surplus_wh: int) -> int:
        """Return the energy that the same battery takes in a home that has no market."""
        result = step(self._storage, self._usually_stored_uwh, surplus_wh)
        self._usually_stored_uwh = result.stored_uwh
        return result.charged_wh - result.discharged_wh


class SimulatedDevices:
    """The duty that runs all homes' devices. It fixes their energy when a slot begins."""

    def __init__(self, folder: Path) -> None:
        preset = read_preset(folder)
        self._folder = folder
        self._has_schedule = has_schedule(preset.market)
        self._next_s = midnight_s(FORECAST_DAYS[0], ZONE)
        self._homes: dict[str, Household] = {}
        self._cars: dict[str, _Car] = {}
        self._batteries: dict[str, _Battery] = {}
        for person, home in match_households(read_people(folder)):
            if preset.has_devices(home.number):
                self._homes[person.id] = home
            if home.number in preset.cars:
                self._cars[person.id] = _Car(folder, person.id)
            if size := preset.instructions.get(home.number, {}).get("battery"):
                self._batteries[person.id] = _Battery(folder, person.id, BatterySize(**size))

    def __call__(self, context: Context) -> Iterator[Wake]:
        """Run the slots that have begun."""
        self.advance(context.view, context.now_s)
        yield Wake(self._next_s)

    def advance(self, view: LedgerView, now_s: int) -> None:
        """Run all slots up to the one that includes `now_s`."""
        starts = range(self._next_s, now_s + 1, INTERVAL_S)
        slots = [
            self._run_slot(view, member, start_s, is_current=start_s == starts[-1])
            for start_s in starts
            for member in self._homes
        ]
        if slots:
            store_device_slots(self._folder, slots)
        self._next_s += len(starts) * INTERVAL_S

    def _run_slot(
        self, view: LedgerView, member: str, start_s: int, *, is_current: bool
    ) -> DeviceSlot:
        home = self._homes[member]
        (import_wh,), (export_wh,) = measure_wh(home, start_s, start_s + INTERVAL_S)
        agreed = view.get(position_key("agreements", member, MARKET, start_s), Agreement)
        generator_wh = min(agreed.turbine_wh, import_wh) if agreed else 0
        battery_wh = usual_battery_wh = car_wh = usual_wh = 0
        if car := self._cars.get(member):
            car_wh, usual_wh = car.charge(datetime.fromtimestamp(start_s, ZONE), import_wh)
        if battery := self._batteries.get(member):
            battery.report(start_s, is_current=is_current)
            wanted_wh = export_wh - import_wh - car_wh
            if self._has_schedule:
                wanted_wh = agreed.charge_wh - agreed.discharge_wh if agreed else 0
            elif is_current:
                wanted_wh = battery.choose_setpoint_wh(view, start_s, wanted_wh)
            battery_wh = battery.charge(wanted_wh)
            usual_battery_wh = battery.follow_meter(export_wh - import_wh - usual_wh)
        return DeviceSlot(
            home.number, start_s, battery_wh, car_wh, usual_wh, generator_wh, usual_battery_wh
        )
