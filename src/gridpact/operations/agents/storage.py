"""Integer battery model: single steps, trajectories, and minimum levels for reaching targets.

Stored energy is counted in drawable micro-Wh (`gridpact.core.model.assets`). All limits are
integers, so no step can violate a limit or create energy, whatever a plan requests. This module
knows nothing of prices or loads.
"""

from dataclasses import dataclass
from itertools import repeat
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InvariantError
from gridpact.core.units import PERMILLE, PPM, SECONDS_PER_HOUR, UWH_PER_WH, ceil_divide

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.assets import Battery, ElectricVehicle

UWH_PER_CELL_WH = UWH_PER_WH // PERMILLE
"""Drawable micro-Wh of one Wh in the cells, per permille of discharging efficiency."""


@dataclass(frozen=True, slots=True)
class Storage:
    """Integer limits of a battery for one slot length, in the units that `step` uses."""

    charge_max_wh: int
    """Maximum charging energy in one slot, measured at the terminals."""
    discharge_max_wh: int
    gain_uwh: int
    """Drawable energy that one charged Wh adds: the round-trip efficiency in millionths."""
    min_uwh: int
    """Drawable energy at the lowest allowed state of charge; `max_uwh` is that at the highest."""
    max_uwh: int
    kept: int
    """`kept` / `kept_of` is the share of usable energy left after one slot of self-discharge."""
    kept_of: int
    cell_uwh: int
    """Drawable energy of one Wh in the cells."""

    def level_uwh(self, stored_wh: int) -> int:
        """Convert energy in the cells to drawable energy."""
        return stored_wh * self.cell_uwh

    def after_rest_uwh(self, stored_uwh: int) -> int:
        """Return the energy that self-discharge leaves after one slot, rounded down."""
        return self.min_uwh + (stored_uwh - self.min_uwh) * self.kept // self.kept_of


class Step(NamedTuple):
    """A battery's energy flows in one slot.

    In micro-Wh, charged energy equals discharged energy plus losses plus the change of the level.
    """

    charged_wh: int
    discharged_wh: int
    """Discharged energy; at most one of this and `charged_wh` is positive."""
    stored_uwh: int
    """Drawable energy at the end of the slot."""
    self_discharge_uwh: int
    conversion_loss_uwh: int
    """Round-trip conversion loss, booked in full when charging."""


class Path(NamedTuple):
    """Trajectory of a battery over T slots."""

    battery_wh: list[int]
    """Energy in each slot; positive for charging, negative for discharging."""
    stored_uwh: list[int]
    """Drawable energy at the end of each slot."""


def storage_of(battery: Battery, slot_length_s: int) -> Storage:
    """Return a battery's limits for this slot length; power limits round down to whole Wh.

    Source: [CESDT23], eq. (7)-(10). Ours: stored energy is counted as drawable energy, and
    self-discharge acts only on the energy above the minimum.
    """
    denominator = PPM * SECONDS_PER_HOUR
    lost = min(denominator, battery.self_discharge_ppm_per_hour * slot_length_s)
    cell_uwh = battery.discharge_permille * UWH_PER_CELL_WH
    return Storage(
        charge_max_wh=battery.charge_w * slot_length_s // SECONDS_PER_HOUR,
        discharge_max_wh=battery.discharge_w * slot_length_s // SECONDS_PER_HOUR,
        gain_uwh=battery.charge_permille * battery.discharge_permille,
        min_uwh=battery.stored_min_wh * cell_uwh,
        max_uwh=battery.stored_max_wh * cell_uwh,
        kept=denominator - lost,
        kept_of=denominator,
        cell_uwh=cell_uwh,
    )


def storage_of_vehicle(vehicle: ElectricVehicle, slot_length_s: int) -> Storage:
    """Return a vehicle battery's limits in slots of this length, without self-discharge."""
    cell_uwh = vehicle.discharge_permille * UWH_PER_CELL_WH
    return Storage(
        charge_max_wh=vehicle.charge_w * slot_length_s // SECONDS_PER_HOUR,
        discharge_max_wh=vehicle.discharge_w * slot_length_s // SECONDS_PER_HOUR,
        gain_uwh=vehicle.charge_permille * vehicle.discharge_permille,
        min_uwh=0,
        max_uwh=vehicle.capacity_wh * cell_uwh,
        kept=1,
        kept_of=1,
        cell_uwh=cell_uwh,
    )


def step(
    storage: Storage,
    stored_uwh: int,
    wanted_wh: int,
    *,
    charge_limit_wh: int | None = None,
    discharge_limit_wh: int | None = None,
    floor_uwh: int = 0,
) -> Step:
    """Simulate one slot, following the requested energy as far as the limits allow.

    Self-discharge is applied first. Charging stops at the maximum, and discharging at the higher of
    the minimum and the floor. Below the floor, the battery charges towards it regardless of the
    request, limited by its power and `charge_limit_wh`.

    Args:
        stored_uwh: drawable energy at the start of the slot, between minimum and maximum.
        wanted_wh: requested energy at the terminals; positive to charge, negative to discharge.
        charge_limit_wh: energy available for charging, >= 0; if None, only power limits it.
        discharge_limit_wh: maximum energy that may be discharged, >= 0.
        floor_uwh: target minimum of drawable energy at the end of the slot.

    Raises:
        InvariantError: the stored energy is outside the limits.

    Source: [CESDT23], eq. (7)-(10).
    """
    min_uwh, max_uwh, gain_uwh = storage.min_uwh, storage.max_uwh, storage.gain_uwh
    if not min_uwh <= stored_uwh <= max_uwh:
        raise InvariantError(f"a battery holds {stored_uwh} uWh, outside {min_uwh}..{max_uwh}")
    rested_uwh = (
        stored_uwh if storage.kept == storage.kept_of else storage.after_rest_uwh(stored_uwh)
    )
    floor_uwh = floor_uwh if floor_uwh > min_uwh else min_uwh  # noqa: FURB136 - `max` is slower
    if rested_uwh < floor_uwh:
        wanted_wh = max(wanted_wh, ceil_divide(floor_uwh - rested_uwh, gain_uwh))
    charged_wh = discharged_wh = 0
    if wanted_wh > 0:
        charged_wh = min(wanted_wh, storage.charge_max_wh, (max_uwh - rested_uwh) // gain_uwh)
        if charge_limit_wh is not None and charge_limit_wh < charged_wh:
            charged_wh = charge_limit_wh
    elif wanted_wh < 0:
        drawable_wh = (rested_uwh - floor_uwh) // UWH_PER_WH
        discharged_wh = min(-wanted_wh, storage.discharge_max_wh, drawable_wh)
        if discharge_limit_wh is not None and discharge_limit_wh < discharged_wh:
            discharged_wh = discharge_limit_wh
    return Step(
        charged_wh,
        discharged_wh,
        rested_uwh + charged_wh * gain_uwh - discharged_wh * UWH_PER_WH,
        stored_uwh - rested_uwh,
        charged_wh * (UWH_PER_WH - gain_uwh),
    )


def path(
    storages: Sequence[Storage],
    stored_uwh: int,
    wanted_wh: Sequence[int],
    *,
    charge_limit_wh: Sequence[int] | None = None,
    discharge_limit_wh: Sequence[int] | None = None,
    floor_uwh: Sequence[int] | None = None,
) -> Path:
    """Simulate consecutive slots; the arguments are those of `step`, with one value per slot.

    Args:
        storages: the battery's limits in each slot.
    """
    slots = len(wanted_wh)
    battery_wh: list[int] = []
    states_uwh: list[int] = []
    for storage, wanted, charge, discharge, floor in zip(
        storages,
        wanted_wh,
        repeat(None, slots) if charge_limit_wh is None else charge_limit_wh,
        repeat(None, slots) if discharge_limit_wh is None else discharge_limit_wh,
        repeat(0, slots) if floor_uwh is None else floor_uwh,
        strict=True,
    ):
        if not wanted and stored_uwh >= floor and storage.kept == storage.kept_of:
            # A car is idle in most slots.
            battery_wh.append(0)
            states_uwh.append(stored_uwh)
            continue
        charged_wh, discharged_wh, stored_uwh, _, _ = step(
            storage,
            stored_uwh,
            wanted,
            charge_limit_wh=charge,
            discharge_limit_wh=discharge,
            floor_uwh=floor,
        )
        battery_wh.append(charged_wh - discharged_wh)
        states_uwh.append(stored_uwh)
    return Path(battery_wh, states_uwh)


def floors_uwh(
    storages: Sequence[Storage], charge_limit_wh: Sequence[int], due_uwh: Sequence[int]
) -> list[int]:
    """Compute the minimum level after each slot from which all targets are still reachable.

    The recursion runs backwards: the level before a slot is the level required after it, minus the
    slot's maximum charge, plus self-discharge. A battery at or above the floor in one slot can
    reach the next floor by charging, which `step` enforces.

    Args:
        storages: the battery's limits in each slot.
        charge_limit_wh: energy available for charging in each slot, >= 0.
        due_uwh: drawable energy required at the end of each slot; 0 if there is no target.

    Returns:
        Drawable energy for the end of each slot, between minimum and maximum. It is capped one
        charged Wh below the maximum, which steps of whole Wh may be unable to reach exactly.

    Source: [CESDT23], eq. (11). Ours: the paper leaves open how the end of the day is reached.
    """
    if not any(due_uwh):
        return [storage.min_uwh for storage in storages]
    floors: list[int] = []
    needed_uwh = 0
    for storage, due, charge in zip(
        reversed(storages), reversed(due_uwh), reversed(charge_limit_wh), strict=True
    ):
        if not due and needed_uwh <= storage.min_uwh:
            floors.append(storage.min_uwh)
            continue
        top_uwh = max(storage.min_uwh, storage.max_uwh - storage.gain_uwh + 1)
        needed_uwh = min(max(needed_uwh, due, storage.min_uwh), top_uwh)
        floors.append(needed_uwh)
        charge_wh = min(charge, storage.charge_max_wh)
        above_uwh = needed_uwh - storage.min_uwh - charge_wh * storage.gain_uwh
        if above_uwh <= 0:
            needed_uwh = storage.min_uwh
        elif storage.kept == 0:
            needed_uwh = top_uwh
        else:
            needed_uwh = storage.min_uwh + ceil_divide(above_uwh * storage.kept_of, storage.kept)
    floors.reverse()
    return floors


def missing_cell_wh(storage: Storage, stored_uwh: int, due_uwh: int) -> int:
    """Return how many Wh the cells are short of the target `due_uwh`, rounded up.

    A shortfall that is smaller than the gain from charging 1 Wh counts as 0.
    """
    missing_uwh = due_uwh - stored_uwh
    return ceil_divide(missing_uwh, storage.cell_uwh) if missing_uwh >= storage.gain_uwh else 0
