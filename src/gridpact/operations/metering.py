"""The metering operator's duty: slot readings from files, and estimates for missing ones."""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from typing import cast

from gridpact.core.model import Phase, SlotReadings, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.derived_readings import (
    BILLED,
    FILES_WAIT_S,
    MeterDay,
    compute_estimates_due_s,
    get_day_terms,
    list_meter_days,
    waits_for_files,
)
from gridpact.ledger.days.device_gaps import (
    awaits_files,
    list_deadline_batches,
    list_early_estimates,
    list_file_owners,
)
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import position_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.timetable import DayPlan, estimates_early, list_plans
from gridpact.ledger.rules.transactions import BatchPayload, Kind, ReportBatch
from gridpact.operations.duty import Context, OverdueWork, Request, Step, Wake
from gridpact.operations.goods import read_rules_version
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
    """Report each delivered day from its file, and estimate the readings that are overdue."""
    owners = list_owners(context.view)
    for plan in context.view.list_plans(context.market):
        steps = list(_report_day(context, plan, owners))
        yield from steps
        # The loop sends one day in a round, but a rejected day must not hold up the later ones.
        if any(isinstance(step, Request) and not context.is_held(step) for step in steps):
            return


def has_unreported_files(view: LedgerView, plan: DayPlan) -> bool:
    """Return whether a settled day's readings must stay open until its files are reported."""
    if not _estimates_early(view, plan):
        return False
    name = ("unreported files", plan.market.market, plan.day.day)
    return view.recall(name, awaits_files, plan, list_owners(view))


def _estimates_early(view: LedgerView, plan: DayPlan) -> bool:
    return estimates_early(view, plan.market.market, plan.day.start_s, read_rules_version(view))


def _report_day(context: Context, plan: DayPlan, owners: list[str]) -> Iterator[Step]:
    view, now_s = context.view, context.now_s
    is_delivered = plan.day.count(Phase.DELIVERED) == plan.day.slots
    is_late = is_delivered and now_s >= plan.readings_deadline_s
    is_early = _estimates_early(view, plan)
    if is_early and not is_late:
        yield from _estimate_silent_devices(context, plan, owners)
    if not is_delivered:
        return
    name = (plan.market.market, plan.day.day)
    wait_end_s = view.recall(("files", *name), _compute_wait_end_s, plan, owners, is_late)
    if now_s < wait_end_s:
        yield Wake(wait_end_s)
    # The allocation of carbon closes a day's readings; later files correct only its bills.
    elif view.value(slot_carbon_key(plan.market.market, plan.day.start_s)) is None:
        yield Wake(plan.readings_deadline_s)
        yield from view.recall(("reports", *name), _list_reports, plan, owners, is_late, is_early)


def _estimate_silent_devices(context: Context, plan: DayPlan, owners: list[str]) -> Iterator[Step]:
    """Estimate the slots that have waited long enough; this reads no meter until one has."""
    waiting = plan.list_waiting(Phase.METERED)
    count = bisect_right(waiting, context.now_s, key=plan.compute_estimate_due_s)
    if count < len(waiting):
        yield Wake(plan.compute_estimate_due_s(waiting[count]))
    for meter in list_meter_days(context.view, plan, owners) if count else ():
        for first_s, batch in list_early_estimates(meter, waiting[:count]):
            due_s = plan.compute_estimate_due_s(first_s)
            yield build_report(meter, first_s, batch, "estimate", due_s)


def _compute_wait_end_s(state: StateReader, plan: DayPlan, owners: list[str], is_late: bool) -> int:
    """Return the time until which a day has nothing to report, unless the state changes."""
    deadline_s = plan.readings_deadline_s
    if is_late:
        return compute_estimates_due_s(state, plan, owners, deadline_s)
    return 0 if any(list_file_owners(state, plan, owners)) else deadline_s


def _list_reports(
    state: StateReader, plan: DayPlan, owners: list[str], is_late: bool, is_early: bool
) -> list[Request]:
    list_batches = list_deadline_batches if is_early else MeterDay.list_late_batches
    reporting = owners if is_late else list_file_owners(state, plan, owners)
    reports = []
    for meter in list_meter_days(state, plan, reporting):
        if (file := meter.find_billed_file()) is not None and not meter.awaits_witness():
            if not meter.is_reported(file):
                batch = meter.build_file_batch(file)
                reports.append(build_report(meter, plan.day.start_s, batch, "report", None))
        elif is_late:
            reports += [
                build_report(meter, first_s, batch, "estimate", plan.readings_deadline_s)
                for first_s, batch in list_batches(meter)
            ]
    return reports


def list_missing_readings(context: Context) -> Iterator[OverdueWork]:
    """Yield the meters that are late with their readings, before estimates replace them."""
    for plan in list_plans(context.view, context.market):
        if _estimates_early(context.view, plan):  # No work waits for a silent device.
            continue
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
