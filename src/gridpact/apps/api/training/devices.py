"""The additional observations, actions and costs of members that steer cars, loads and heating."""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.apps.api.training.encoding import Observation, decode_action
from gridpact.core.errors import InputError, Problem
from gridpact.core.model.devices import MC_PER_C
from gridpact.core.units import SECONDS_PER_HOUR, UWH_PER_WH, WH_PER_KWH, ceil_divide
from gridpact.simulation.agents.commands import Commands
from gridpact.simulation.agents.weather import measure_outdoor_mc

if TYPE_CHECKING:
    from gridpact.apps.api.training.encoding import MemberView
    from gridpact.apps.api.training.episode import Episode
    from gridpact.apps.api.training.steering import Decision
    from gridpact.core.model import Slot
    from gridpact.simulation.agents.home_state import HomeState

ACTION_NAMES = ("price", "quantity", "battery", "vehicles", "deferrable", "heat_pump")
_ORDER_MAX = Observation._fields.index("order_max_kw")


class DeviceObservation(NamedTuple):
    """The fields that follow those of `Observation`; 0 for devices that a member lacks."""

    vehicles_max_kw: float = 0
    """Charging power when the action's value for vehicles is 1."""
    deferrable_max_kw: float = 0
    heat_pump_max_kw: float = 0
    vehicles_connected: float = 0
    vehicles_missing_kwh: float = 0
    vehicles_hours_left: float = 0
    """Time until the first connected vehicle leaves."""
    deferrable_missing_kwh: float = 0
    deferrable_hours_left: float = 0
    indoor_c: float = 0
    comfort_share: float = 0
    """Position in the comfort band: 0 at its lower end, 1 at its upper end."""
    outdoor_c: float = 0
    """Outdoor temperature in the last slot."""


def add_devices(episode: Episode, row: int, view: MemberView) -> tuple[MemberView, Commands]:
    """Extend a member's view by its devices; also return their energy for an action of 1."""
    loop = episode.loop
    slot = loop.profiles.slots[min(loop.index, len(loop.profiles.slots) - 1)]
    observation, planned, scales = DeviceObservation(), Commands(0, 0, 0), Commands(0, 0, 0)
    if (planner := loop.population.get_planner(row)) is not None:
        home = planner.home
        powers_w = (
            sum(max(vehicle.charge_w, vehicle.discharge_w) for vehicle in home.vehicles),
            sum(load.power_w for load in home.deferrable),
            home.heat_pump.power_w if home.heat_pump else 0,
        )
        scales = Commands(*(power_w * slot.length_s // SECONDS_PER_HOUR for power_w in powers_w))
        observation = _observe_devices(planner.state, slot, powers_w)
        if not loop.is_over:
            planned = planner.get_commands(slot.start_s)
    # An order must be able to cover all devices at full power.
    order_max_wh = view.order_max_wh + sum(scales)
    values = np.array([*view.observation, *observation], np.float32)
    values[_ORDER_MAX] *= order_max_wh / view.order_max_wh
    price, quantity, battery = view.default_action.tolist()
    default = [price, round(quantity * view.order_max_wh) / order_max_wh, battery]
    default += [min(1, wh / max(1, scale)) for wh, scale in zip(planned, scales, strict=True)]
    extended = view._replace(
        observation=values, default_action=np.array(default, np.float32), order_max_wh=order_max_wh
    )
    return extended, scales


def _observe_devices(
    state: HomeState, slot: Slot, powers_w: tuple[int, int, int]
) -> DeviceObservation:
    """Describe the cars that are connected and the load windows that are open in a slot."""
    now_s = state.next_s
    stays = [parked.stay for parked in state.parked if parked.stay.arrival_s < slot.end_s]
    ends_s = [run.window.end_s for run in state.runs if run.window.start_s < slot.end_s]
    departure_s = min((stay.departure_s for stay in stays), default=now_s)
    vehicles_wh, runs_wh, _ = state.sum_unfinished_wh(slot.end_s)
    observation = DeviceObservation(
        vehicles_max_kw=powers_w[0] / WH_PER_KWH,
        deferrable_max_kw=powers_w[1] / WH_PER_KWH,
        heat_pump_max_kw=powers_w[2] / WH_PER_KWH,
        vehicles_connected=len(stays),
        vehicles_missing_kwh=vehicles_wh / WH_PER_KWH,
        vehicles_hours_left=(departure_s - now_s) / SECONDS_PER_HOUR,
        deferrable_missing_kwh=runs_wh / WH_PER_KWH,
        deferrable_hours_left=(min(ends_s, default=now_s) - now_s) / SECONDS_PER_HOUR,
    )
    if (building := state.building) is None:
        return observation
    low_mc, high_mc = building.pump.comfort_min_mc, building.pump.comfort_max_mc
    return observation._replace(
        indoor_c=building.indoor_mc / MC_PER_C,
        comfort_share=(building.indoor_mc - low_mc) / max(1, high_mc - low_mc),
        outdoor_c=measure_outdoor_mc(building.weather, now_s - state.row.length_s, now_s)
        / MC_PER_C,
    )


def decode_device_action(
    member: str, action: object, view: MemberView, scales: Commands
) -> Decision:
    """Convert an action with the values of `ACTION_NAMES` to integers.

    Raises:
        InputError: the action is not six numbers from -1 to 1.
    """
    try:
        values = np.asarray(action)
    except ValueError:  # rows of different lengths
        values = np.empty(0)
    is_numeric = values.shape == (len(ACTION_NAMES),) and values.dtype.kind in "fiu"
    if not is_numeric or not (abs(values) <= 1).all():
        text = f"{action!r} is not six numbers from -1 to 1; give {', '.join(ACTION_NAMES)}"
        raise InputError([Problem(f"action of {member}", text)])
    shares = values[3:].tolist()
    commands = Commands(*(round(share * wh) for share, wh in zip(shares, scales, strict=True)))
    return decode_action(member, values[:3], view)._replace(commands=commands)


class UnservedEnergy:
    """Charges a member for energy that its cars, loads and building needed and did not get.

    The price is the highest tariff of the episode so far. No slot in which the energy could have
    been drawn was dearer, so withholding it never pays.
    """

    def __init__(self) -> None:
        self._charged_wh = 0
        self._price_micro_per_kwh = 0

    def charge_nano(self, episode: Episode, row: int) -> int:
        """Return the charge for the slot that has just been settled."""
        loop = episode.loop
        state = loop.population.get_home_state(row)
        if state is None or state.next_s != loop.profiles.slots[loop.index - 1].end_s:
            return 0  # The home took no part in that slot.
        prices = loop.prices[loop.index - 1]
        self._price_micro_per_kwh = max(
            self._price_micro_per_kwh, prices.retail_micro_per_kwh, prices.feed_in_micro_per_kwh
        )
        total_wh = state.missed_wh
        if (building := state.building) is not None:
            # A cold house loses less heat. That saving counts as if from a resistance heater.
            pump = building.pump
            total_wh += ceil_divide(
                building.cold_uwh_s * pump.heat_loss_w_per_k,
                pump.capacity_wh_per_k * SECONDS_PER_HOUR * UWH_PER_WH,
            )
        # After a day's last slot the loop has begun the next day, without the members who left.
        if loop.is_over or loop.population.get_planner(row) is None:
            total_wh += sum(state.sum_unfinished_wh())
        new_wh, self._charged_wh = total_wh - self._charged_wh, total_wh
        return new_wh * self._price_micro_per_kwh
