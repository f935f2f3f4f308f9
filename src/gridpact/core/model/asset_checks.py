"""Validation of a household's assets, which reports all problems at once with their remedies."""

from typing import TYPE_CHECKING

from gridpact.core.errors import Problem
from gridpact.core.model.assets import (
    Battery,
    DeferrableLoad,
    ElectricVehicle,
    FlexibleLoad,
    Home,
    PvPlant,
    Stay,
    Window,
    charge_needed_wh,
    room_wh,
    utc_text,
    whole_slots,
)
from gridpact.core.model.slots import row_of
from gridpact.core.units import PERMILLE, PPM, QUANTITY_MAX, SECONDS_PER_HOUR, ceil_divide

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model.slots import Slot, SlotRow


def home_problems(home: Home, slots: Slot | SlotRow) -> list[Problem]:
    """Return all problems of a household's assets; an empty list means that it can be scheduled.

    Args:
        slots: the slots of the run, or any one slot if all have the same length.
    """
    row = row_of(slots)
    where = home.participant_id
    problems = _ProblemCollector()
    if home.export_max_w is not None:
        problems.between(where, "export_max_w", home.export_max_w, 0, QUANTITY_MAX, "W")
    if home.battery is not None:
        _check_battery(problems, f"{where}: battery", home.battery)
    for load in home.deferrable:
        _check_deferrable(problems, f"{where}: {load.name}", load, row)
    for flexible in home.flexible:
        _check_flexible(problems, f"{where}: {flexible.name}", flexible)
    for vehicle in home.vehicles:
        _check_vehicle(problems, f"{where}: {vehicle.name}", vehicle, row)
    names = [load.name for load in home.deferrable]
    names += [flexible.name for flexible in home.flexible]
    names += [vehicle.name for vehicle in home.vehicles]
    for name in sorted({name for name in names if names.count(name) > 1 or name == "battery"}):
        problems.add(f"{where}: {name}", "is reserved or used by another asset; rename it")
    return problems.found


def plant_problems(plant: PvPlant) -> list[Problem]:
    """Return all problems of a photovoltaic plant."""
    problems = []
    for field, low, high, unit in (
        ("latitude_deg", -90.0, 90.0, "degrees, + north"),
        ("longitude_deg", -180.0, 180.0, "degrees, + east"),
        ("tilt_deg", 0.0, 90.0, "degrees from horizontal"),
        ("azimuth_deg", 0.0, 360.0, "degrees, 180 is south"),
        ("peak_kw", 0.0, 1e6, "kW"),
        ("altitude_m", -500.0, 9000.0, "m"),
    ):
        problems += real_problems(field, getattr(plant, field), low, high, unit)
    return problems


def real_problems(field: str, value: float, low: float, high: float, unit: str) -> list[Problem]:
    """Return one problem if a float is NaN or out of range, otherwise none."""
    if low <= value <= high:
        return []
    return [Problem(field, f"{value:g} is out of range; allowed: {low:g} to {high:g} {unit}")]


class _ProblemCollector:
    """Collector of validation problems."""

    def __init__(self) -> None:
        self.found: list[Problem] = []

    def add(self, where: str, message: str) -> None:
        self.found.append(Problem(where, message))

    def between(self, where: str, field: str, value: int, low: int, high: int, unit: str) -> bool:
        """Return whether a value is within low..high, and record a problem if it is not."""
        if low <= value <= high:
            return True
        self.add(
            f"{where}.{field}",
            f"{value} {unit} is out of range; allowed: {low} to {high}; give a value in this range",
        )
        return False


def _check_battery(problems: _ProblemCollector, where: str, battery: Battery) -> None:
    def check(field: str, low: int, high: int, unit: str) -> bool:
        return problems.between(where, field, getattr(battery, field), low, high, unit)

    capacity_valid = check("capacity_wh", 0, QUANTITY_MAX, "Wh")
    for field in ("charge_w", "discharge_w"):
        check(field, 0, QUANTITY_MAX, "W")
    for field in ("charge_permille", "discharge_permille"):
        check(field, 1, PERMILLE, "permille")
    check("self_discharge_ppm_per_hour", 0, PPM, "ppm per hour")
    check("wear_micro_per_kwh", 0, QUANTITY_MAX, "micro-currency per kWh")
    if (
        capacity_valid
        and check("stored_max_wh", 0, battery.capacity_wh, "Wh")
        and check("stored_min_wh", 0, battery.stored_max_wh, "Wh")
    ):
        if battery.stored_initial_wh is not None:
            check("stored_initial_wh", battery.stored_min_wh, battery.stored_max_wh, "Wh")
        check("stored_final_wh", 0, battery.stored_max_wh, "Wh")


def _check_deferrable(
    problems: _ProblemCollector, where: str, load: DeferrableLoad, row: SlotRow
) -> None:
    valid = problems.between(where, "energy_wh", load.energy_wh, 1, QUANTITY_MAX, "Wh")
    valid &= problems.between(where, "power_w", load.power_w, 1, QUANTITY_MAX, "W")
    _check_order(problems, f"{where}.windows", load.windows)
    if not valid:
        return
    slot_wh = load.power_w * row.length_s // SECONDS_PER_HOUR
    slots_needed = ceil_divide(load.energy_wh, slot_wh) if slot_wh else 0
    short = [
        window
        for window in load.windows
        if window.start_s < window.end_s
        and (
            room_wh(window if load.interruptible else whole_slots(window, row), load.power_w, row)
            < load.energy_wh
        )
    ]
    if short:
        run = (
            "" if load.interruptible else f", in {max(1, slots_needed)} whole slots without a break"
        )
        problems.add(
            f"{where}.windows",
            f"{short[0]} is too short for {load.energy_wh} Wh at {load.power_w} W{run}"
            f"{_and_more(short)}; widen the window, raise power_w or lower energy_wh",
        )


def _check_flexible(problems: _ProblemCollector, where: str, load: FlexibleLoad) -> None:
    if problems.between(where, "power_max_w", load.power_max_w, 0, QUANTITY_MAX, "W"):
        max_w = load.power_max_w
        if problems.between(where, "power_min_w", load.power_min_w, 0, max_w, "W"):
            min_w = load.power_min_w
            problems.between(where, "power_nominal_w", load.power_nominal_w, min_w, max_w, "W")
    problems.between(
        where,
        "disutility_micro_per_kw2h",
        load.disutility_micro_per_kw2h,
        1,
        QUANTITY_MAX,
        "micro-currency per kW^2 and hour",
    )


def _check_vehicle(
    problems: _ProblemCollector, where: str, vehicle: ElectricVehicle, row: SlotRow
) -> None:
    capacity_valid = problems.between(
        where, "capacity_wh", vehicle.capacity_wh, 1, QUANTITY_MAX, "Wh"
    )
    valid = problems.between(where, "charge_w", vehicle.charge_w, 1, QUANTITY_MAX, "W")
    problems.between(where, "discharge_w", vehicle.discharge_w, 0, QUANTITY_MAX, "W")
    for field in ("charge_permille", "discharge_permille"):
        value = getattr(vehicle, field)
        valid &= problems.between(where, field, value, 1, PERMILLE, "permille")
    _check_order(problems, f"{where}.stays", [stay.window for stay in vehicle.stays])
    short = []
    for number, stay in enumerate(vehicle.stays):
        stay_field = f"{where}.stays[{number}]"
        for field in ("arrival_wh", "needed_wh") if capacity_valid else ():
            value = getattr(stay, field)
            valid &= problems.between(stay_field, field, value, 0, vehicle.capacity_wh, "Wh")
        # A drawn stay may be too short by chance, which the run reports as a shortfall.
        if valid and stay.usual is None and stay.arrival_s < stay.departure_s:
            needed_wh = charge_needed_wh(vehicle, stay)
            if room_wh(stay.window, vehicle.charge_w, row) < needed_wh:
                short.append(stay)
    if short:
        first = short[0]
        problems.add(
            f"{where}.stays",
            f"{first.window} is too short to charge {charge_needed_wh(vehicle, first)} Wh at "
            f"{vehicle.charge_w} W, from {first.arrival_wh} to {first.needed_wh} Wh at "
            f"{vehicle.charge_permille} permille{_and_more(short)}; allow a longer stay, raise "
            "charge_w or lower needed_wh",
        )


def _check_order(problems: _ProblemCollector, where: str, windows: Iterable[Window]) -> None:
    """Record a problem for each time window that is empty, overlapping or out of order."""
    previous: Window | None = None
    for number, window in enumerate(windows):
        if window.end_s <= window.start_s:
            problems.add(
                f"{where}[{number}]",
                f"ends at {utc_text(window.end_s)}, which is not after its start at "
                f"{utc_text(window.start_s)}; the departure must be after the arrival",
            )
        elif previous is not None and window.start_s < previous.end_s:
            problems.add(
                f"{where}[{number}]",
                f"{window} begins before {previous} has ended; put them in order, without overlap",
            )
        previous = window


def _and_more(short: list[Window] | list[Stay]) -> str:
    return f" (and {len(short) - 1} more like it)" if len(short) > 1 else ""
