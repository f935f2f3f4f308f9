"""The metering operator's duty: slot readings from files, and estimates after the deadline."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import cast

from gridpact.core.model import Phase, SlotReadings, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.day_files import DayFile
from gridpact.ledger.days.derived_readings import (
    BILLED,
    FILES_WAIT_S,
    MeterDay,
    compute_estimates_due_s,
    compute_file_version,
    get_day_terms,
    list_meter_days,
    waits_for_files,
)
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import UNBILLED, position_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.timetable import DayPlan, list_plans
from gridpact.ledger.rules.transactions import BatchPayload, Kind, ReportBatch
from gridpact.operations.duty import Context, OverdueWork, Request, Step, Wake
from gridpact.operations.view import LedgerView

FILES_OVERDUE_S = FILES_WAIT_S - 7 * SECONDS_PER_DAY


def build_report(
    meter: MeterDay, first_s: int, payload: BatchPayload, verb: str, due_s: int | None
) -> Request:
    """Return the request that reports a meter's readings of consecutive slots."""
    body = ReportBatch(meter.plan.market.market, first_s, meter.owner, meter.meter)
    what = f"{verb} the readings of {meter.meter} for {meter.plan.day.day}"
    return Request(Kind.READING_BATCH, body, payload, what, due_s, settles_day=meter.plan.day.day)


def has_all_readings(
    view: LedgerView, market: str, start_s: int, owners: Sequence[str] = ()
) -> bool:
    """Return whether every meter that owes a reading for a slot has a billed one.

    Args:
        owners: the result of `list_owners`, if the caller has it.
    """
    return _has_readings(view, market, start_s, owners or list_owners(view))


def is_unreported(view: LedgerView, plan: DayPlan, owners: Sequence[str]) -> bool:
    """Return whether a delivered day can take no step until more readings are reported."""
    day, market = plan.day, plan.market.market
    if day.count(Phase.DELIVERED) < day.slots or day.count(Phase.METERED):
        return False
    # Weeks of such days wait, and each round would examine them again.
    return not view.recall(
        ("readings", market, day.day), _has_readings, market, day.start_s, owners
    )


def _has_readings(state: StateReader, market: str, start_s: int, owners: Sequence[str]) -> bool:
    slot = cast("SlotState", state.get(slot_key(market, start_s), SlotState))
    for owner in owners:
        stored = state.get(position_key(BILLED, owner, market, start_s), SlotReadings)
        if len(stored.readings if stored else ()) < len(active_meters(state, owner, slot)):
            return False
    return True


def report_readings(context: Context) -> Iterator[Step]:
    """Report each delivered day from its file, and fill the gaps that remain at its deadline."""
    view, now_s = context.view, context.now_s
    owners = list_owners(view)
    for plan in view.list_plans(context.market):
        if plan.day.count(Phase.DELIVERED) < plan.day.slots:
            continue
        is_late = now_s >= plan.readings_deadline_s
        name = ("files", plan.market.market, plan.day.day)
        wait_end_s = view.recall(name, _compute_wait_end_s, plan, owners, is_late)
        if now_s < wait_end_s:
            yield Wake(wait_end_s)
            continue
        # The allocation of carbon closes a day's readings; later files correct only its bills.
        if view.value(slot_carbon_key(plan.market.market, plan.day.start_s)) is not None:
            continue
        yield Wake(plan.readings_deadline_s)
        reports = list(_list_reports(view, plan, owners, is_late=is_late))
        yield from reports
        # The loop sends one day in a round, but a rejected day must not hold up the later ones.
        if not all(map(context.is_held, reports)):
            return


def _compute_wait_end_s(state: StateReader, plan: DayPlan, owners: list[str], is_late: bool) -> int:
    """Return the time until which a day has nothing to report, unless the state changes."""
    deadline_s = plan.readings_deadline_s
    if is_late:
        return compute_estimates_due_s(state, plan, owners, deadline_s)
    return 0 if any(_has_file(state, plan, owner) for owner in owners) else deadline_s


def _list_reports(
    view: LedgerView, plan: DayPlan, owners: list[str], *, is_late: bool
) -> Iterator[Request]:
    owners = [owner for owner in owners if is_late or _has_file(view, plan, owner)]
    for meter in list_meter_days(view, plan, owners):
        if (file := meter.find_billed_file()) is not None and not meter.awaits_witness():
            if not _is_reported(meter, file):
                batch = meter.build_file_batch(file)
                yield build_report(meter, plan.day.start_s, batch, "report", None)
        elif is_late:
            for first_s, batch in meter.list_late_batches():
                yield build_report(meter, first_s, batch, "estimate", plan.readings_deadline_s)


def list_missing_readings(context: Context) -> Iterator[OverdueWork]:
    """Yield the meters that are late with their readings, before estimates replace them."""
    for plan in list_plans(context.view, context.market):
        # Daily files normally take a day or two, so they count as late from half the period.
        files_due_s = plan.day.end_s + plan.timetable.readings_s // 2
        if waits_for_files(get_day_terms(context.view, plan)):
            files_due_s = plan.day.end_s + FILES_OVERDUE_S
            if context.now_s < files_due_s:  # Searching a month's slots for gaps is slow.
                continue
        for meter in list_meters(context.view, plan) if plan.list_waiting(Phase.METERED) else ():
            gaps, file = meter.list_gaps(), meter.read_file()
            if not gaps or (file is not None and file.is_complete):
                continue
            if meter.bills_files:
                yield OverdueWork(f"import the readings of {plan.day.day}", files_due_s, "office")
            else:
                since_s = plan.compute_due_s(Phase.DELIVERED, gaps[0]) + plan.timetable.grace_s
                yield OverdueWork(f"send the readings of {plan.day.day}", since_s, meter.meter)


def list_meters(view: LedgerView, plan: DayPlan) -> Iterator[MeterDay]:
    """Yield all meters that owe readings for an opened day."""
    return list_meter_days(view, plan, list_owners(view))


def list_owners(view: LedgerView) -> list[str]:
    """Return the members that have a list of meters."""
    return [owner_of(key) for key in view.keys("metering/")]


def _has_file(state: StateReader, plan: DayPlan, owner: str) -> bool:
    return state.get(energy_key(owner, plan.market.market, plan.day.day), DayEnergy) is not None


def _is_reported(meter: MeterDay, file: DayFile) -> bool:
    # A file is reported for the whole day at once, so the last slot shows whether that was done.
    return any(
        reading.sender != meter.meter and reading.version >= compute_file_version(file)
        for namespace in (BILLED, UNBILLED)
        for reading in meter.list_readings(namespace, meter.plan.starts[-1])
    )
