"""The estimates for silent devices, which let a slot settle before the readings deadline.

An early estimate ranks below any reading of the device. The office's file could outrank one, so it
takes the place of the remaining estimates only at the deadline.
"""

from collections.abc import Iterable, Iterator

from gridpact.core.model import Quality, SlotCarbon
from gridpact.ledger.days.derived_readings import (
    BILLED,
    MeterDay,
    compute_file_version,
    list_meter_days,
)
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.ledger.rules.keys import slot_carbon_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.rules.transactions import BatchPayload, SlotReading

EARLY_VERSION = 1
"""Version of an early estimate, which is below that of any values from the day's file."""


def list_early_estimates(meter: MeterDay, starts: range) -> list[tuple[int, BatchPayload]]:
    """Return the first slot's start and the estimates for each run of gaps among some slots."""
    gaps = [start_s for start_s in starts if not meter.list_readings(BILLED, start_s)]
    batches = []
    for first_s, batch in meter.build_estimates(gaps):
        readings = [
            SlotReading(Quality.SUBSTITUTED, item.import_wh, item.export_wh)
            for item in batch.readings
        ]
        batches.append((first_s, BatchPayload(EARLY_VERSION, readings)))
    return batches


def list_deadline_batches(meter: MeterDay) -> list[tuple[int, BatchPayload]]:
    """Return the batches that fill the gaps at the deadline, or replace estimates by a file."""
    if (billed := meter.find_billed_file()) is not None:
        is_reported = meter.is_reported(billed)
        return [] if is_reported else [(meter.plan.day.start_s, meter.build_file_batch(billed))]
    file = meter.read_file()
    if file is None or not file.version:
        return meter.list_estimates()
    version = compute_file_version(file) - 1

    def is_open(start_s: int) -> bool:
        return all(
            item.sender != meter.meter
            and item.quality == Quality.SUBSTITUTED
            and item.version < version
            for item in meter.list_readings(BILLED, start_s)
        )

    return meter.build_estimates(list(filter(is_open, meter.plan.starts)))


def awaits_files(state: StateReader, plan: DayPlan, owners: Iterable[str]) -> bool:
    """Return whether imported files must be reported before a settled day's readings close."""
    if state.get(slot_carbon_key(plan.market.market, plan.day.start_s), SlotCarbon) is not None:
        return False
    meters = list_meter_days(state, plan, list_file_owners(state, plan, owners))
    return any(map(list_deadline_batches, meters))


def list_file_owners(state: StateReader, plan: DayPlan, owners: Iterable[str]) -> Iterator[str]:
    """Yield the members for which the office has imported readings of a day."""
    for owner in owners:
        if state.get(energy_key(owner, plan.market.market, plan.day.day), DayEnergy) is not None:
            yield owner
