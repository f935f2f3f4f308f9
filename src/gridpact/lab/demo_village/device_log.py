"""The record of the village's batteries, cars and generators, and the readings that follow."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.side_tables import SideTable
from gridpact.community.office import INTERVAL_S
from gridpact.energy.tables.calendar import midnight_s
from gridpact.lab.demo_village.outages import measure_with_outages_wh
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.village import TRADING_DAY, ZONE, list_households

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from gridpact.lab.demo_village.village import Household

_TABLE = SideTable(
    "demo-devices.sqlite",
    "slots",
    """
    CREATE TABLE IF NOT EXISTS slots (
        number, start_s, battery_wh, car_wh, usual_car_wh, generator_wh, usual_battery_wh,
        PRIMARY KEY (start_s, number)
    );
    """,
)


class DeviceSlot(NamedTuple):
    """The energy of one home's devices in a slot."""

    number: int
    start_s: int
    battery_wh: int
    """Positive for charging."""
    car_wh: int
    usual_car_wh: int
    """The energy that the car would have drawn without spare power."""
    generator_wh: int
    usual_battery_wh: int = 0
    """The energy that the battery would have taken if it had only ever followed the meter."""


def store_device_slots(folder: Path, slots: Iterable[DeviceSlot]) -> None:
    """Record slots for the demo's other processes."""
    with _TABLE.write(folder) as db:
        db.executemany("INSERT INTO slots VALUES (?, ?, ?, ?, ?, ?, ?)", slots)


def list_device_slots(folder: Path, first_s: int, end_s: int) -> list[DeviceSlot]:
    """Return all homes' slots that have begun in a period, in chronological order."""
    query = "SELECT * FROM slots WHERE start_s >= ? AND start_s < ? ORDER BY start_s, number"
    return [DeviceSlot(*row) for row in _TABLE.select(folder, query, first_s, end_s)]


def read_meter_wh(
    folder: Path, household: Household, start_s: int, end_s: int
) -> tuple[list[int], list[int]]:
    """Return a home's import and export in each quarter-hour of a period, with its devices."""
    preset = read_preset(folder)
    import_wh, export_wh = measure_with_outages_wh(household, start_s, end_s, preset.failing)
    if plant := preset.fuel_plants.get(household.number):
        import_wh, export_wh = plant.add_output(import_wh, export_wh, start_s)
    if not preset.has_devices(household.number):
        return import_wh, export_wh
    for slot in list_device_slots(folder, start_s, end_s):
        if slot.number == household.number:
            index = (slot.start_s - start_s) // INTERVAL_S
            drawn_wh = slot.battery_wh + slot.car_wh - slot.generator_wh
            net_wh = import_wh[index] - export_wh[index] + drawn_wh
            import_wh[index] = max(net_wh, 0)
            export_wh[index] = max(-net_wh, 0)
    return import_wh, export_wh


def read_registers_wh(folder: Path, load_name: str, time_s: int) -> tuple[int, int]:
    """Return a household's import and export from the start of the trading day until a time."""
    household = next(home for home in list_households() if home.load.name == load_name)
    start_s = midnight_s(TRADING_DAY, ZONE)
    elapsed_s = (time_s - start_s) % INTERVAL_S
    end_s = time_s - elapsed_s + INTERVAL_S
    import_wh, export_wh = read_meter_wh(folder, household, start_s, end_s)

    def add_up(slots_wh: list[int]) -> int:
        return sum(slots_wh[:-1]) + sum(slots_wh[-1:]) * elapsed_s // INTERVAL_S

    return add_up(import_wh), add_up(export_wh)
