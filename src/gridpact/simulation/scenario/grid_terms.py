"""The tables [grid_charges] and [[import_limit]] of a scenario file."""

from typing import TYPE_CHECKING

from gridpact.core.model.grid_terms import DEVICE_MIN_W, GridCharges, ImportLimit, LimitSchedule
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_MINUTE
from gridpact.energy.tables.calendar import parse_zone
from gridpact.simulation.scenario.daily_windows import read_daily_window
from gridpact.simulation.scenario.homes import RunDays

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Member, Scenario, SlotRow
    from gridpact.energy.tables.toml_table import TableReader

CAPACITY = "capacity_per_kw_month_micro"
DISTANCE = "distance_per_ohm_micro_per_kwh"
REGIONAL = "regional_micro_per_kwh"


def read_grid_charges(
    table: TableReader, members: Sequence[Member], *, has_network: bool
) -> GridCharges | None:
    """Read the [grid_charges] table; None if it charges nothing."""
    charges = GridCharges(
        *(table.integer(key, 0, QUANTITY_MAX, default=0) for key in (CAPACITY, DISTANCE, REGIONAL))
    )
    if charges.distance_per_ohm_micro_per_kwh and not has_network:
        table.refuse((DISTANCE,), "distances need a network, and there is no network.reference")
    without_area = [member.participant_id for member in members if not member.preference.area]
    if charges.regional_micro_per_kwh and not has_network and without_area:
        table.problem(
            REGIONAL,
            f"needs each member's low-voltage grid, and that of {without_area[0]} is unknown; "
            "give network.reference, or an area for every participant",
        )
    table.finish()
    return None if charges == GridCharges() else charges


def has_one_local_grid(scenario: Scenario) -> bool:
    """Return whether all members share a low-voltage grid, so that none pays a regional fee."""
    members, policy = scenario.members, scenario.network
    if policy is None:
        return len({member.preference.area for member in members}) == 1
    from gridpact.energy.grid import load_network
    from gridpact.simulation.scenario.distances import find_local_pairs

    network = load_network(policy.reference, policy.folder)
    return bool(find_local_pairs(network, [member.bus for member in members]).all())


def read_import_limits(rows: Sequence[TableReader], slot_length_s: int) -> tuple[ImportLimit, ...]:
    """Read the [[import_limit]] tables."""
    limits = []
    for row in rows:
        window = read_daily_window(row)
        for key, minute in (("from", window.from_minute), ("to", window.to_minute)):
            if minute * SECONDS_PER_MINUTE % slot_length_s:
                message = f"is inside a slot of {slot_length_s} s; move it to a slot boundary"
                row.problem(key, f"{row.get_raw(key)} {message}")
        announced = row.boolean("announced", default=True)
        power_w = row.integer("power_w", 0, QUANTITY_MAX, default=DEVICE_MIN_W)
        limits.append(ImportLimit(window, announced, power_w))
        row.finish()
    return tuple(limits)


def build_limit_schedule(scenario: Scenario, row: SlotRow) -> LimitSchedule | None:
    """Return the limits of a run's slots; None if the scenario has none."""
    if not scenario.import_limits:
        return None
    # Cars plan for stays that end after the run, so the windows continue for two more days.
    run = RunDays(scenario.first_day, scenario.days + 2, parse_zone(scenario.time_zone), row)
    schedule = LimitSchedule({}, {})
    # Where windows overlap, the lowest limit is written last.
    for limit in sorted(scenario.import_limits, key=lambda limit: -limit.power_w):
        for window in run.windows(limit.window):
            for slot in row.until(max(window.start_s, row.start_s), window.end_s):
                schedule.actual_w[slot.start_s] = limit.power_w
                if limit.announced:
                    schedule.announced_w[slot.start_s] = limit.power_w
    return schedule
