"""The metering operator's duty: slot readings from files, and estimates after the deadline."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import date
from itertools import groupby
from typing import NamedTuple, cast

from gridpact.core.model import Phase, Quality, Reading, SlotCarbon, SlotReadings, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.types import MarkedPoint, energy_key
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import position_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.terms import MarketTerms, ReadingSource, get_terms
from gridpact.ledger.rules.timetable import DayPlan, list_plans
from gridpact.ledger.rules.transactions import BatchPayload, Kind, ReportBatch, SlotReading
from gridpact.operations.day_files import DayFile, find_reference_points, read_day_file, sum_points
from gridpact.operations.duty import Context, Overdue, Request, Step, Wake
from gridpact.operations.tariffs import compute_day_bounds_s
from gridpact.operations.view import LedgerView

_BILLED, _UNBILLED = "readings", "unbilled"
_EMPTY = DayFile(0, [], [])
FILES_WAIT_S = 50 * SECONDS_PER_DAY
"""Time after a day for which `waits_for_files` holds it: a month, and most of the next one."""
FILES_OVERDUE_S = FILES_WAIT_S - 7 * SECONDS_PER_DAY


class MeterDay(NamedTuple):
    """One meter on one day for which it must report readings."""

    view: LedgerView
    plan: DayPlan
    owner: str
    meter: str
    is_main: bool
    """Whether it is the member's first meter, under which its imported readings are reported."""

    @property
    def terms(self) -> MarketTerms:
        """The market terms in force on the day; a simulation has none."""
        return _get_terms(self.view, self.plan)

    def list_readings(self, namespace: str, start_s: int) -> list[Reading]:
        """Return the meter's billed or unbilled readings of a slot."""
        key = position_key(namespace, self.owner, self.plan.market.market, start_s)
        stored = self.view.get(key, SlotReadings)
        return [] if stored is None else [r for r in stored.readings if r.meter == self.meter]

    def list_gaps(self) -> list[int]:
        """Return the starts of the delivered slots that lack a billed reading."""
        waiting = self.plan.list_waiting(Phase.METERED)
        return [start_s for start_s in waiting if not self.list_readings(_BILLED, start_s)]

    def read_file(self) -> DayFile | None:
        """Return the meter's part of the member's imported readings, if there are any."""
        file = read_day_file(self.view, self.terms.market, self.owner, self.plan.day.day)
        if file is None or self.is_main:
            return file
        return _EMPTY if self.terms.readings == ReadingSource.METERING_OPERATOR else None

    def sum_by_slot(self, points: list[MarkedPoint]) -> list[SlotReading]:
        """Return the summed readings of metering points for each slot of the day."""
        bounds_s = compute_day_bounds_s(date.fromisoformat(self.plan.day.day), self.terms.time_zone)
        return sum_points(points, range(*bounds_s), self.plan.starts)

    def report(self, first_s: int, payload: BatchPayload, verb: str, due_s: int | None) -> Request:
        """Return the request that reports the meter's readings of consecutive slots."""
        body = ReportBatch(self.plan.market.market, first_s, self.owner, self.meter)
        what = f"{verb} the readings of {self.meter} for {self.plan.day.day}"
        return Request(Kind.READING_BATCH, body, payload, what, due_s)

    def fill_gaps(self, estimates: Mapping[int, SlotReading], version: int) -> Iterator[Request]:
        """Report the estimates, given by consecutive slot starts, where a reading is missing."""
        gaps = set(self.list_gaps())
        for is_gap, group in groupby(estimates, key=gaps.__contains__):
            if is_gap:
                starts = list(group)
                payload = BatchPayload(version, [estimates[start_s] for start_s in starts])
                yield self.report(starts[0], payload, "estimate", self.plan.readings_deadline_s)


def waits_for_files(terms: MarketTerms) -> bool:
    """Return whether a missing file is awaited beyond the readings deadline.

    The ledger's deadline is too short for monthly files, and a day cannot be final before it.
    So these terms keep a short deadline, and state the longer wait as a `grace_s` of 0, which the
    commands store for no fixed wait that is longer than 0.
    """
    times, has_files = terms.timetable, terms.readings == ReadingSource.METERING_OPERATOR
    return has_files and times is not None and times.grace_s == 0 < times.readings_s


def has_all_readings(view: LedgerView, market: str, start_s: int) -> bool:
    """Return whether every meter that owes a reading for a slot has a billed one."""
    slot = cast("SlotState", view.value(slot_key(market, start_s)))
    for owner in _list_owners(view):
        stored = view.get(position_key(_BILLED, owner, market, start_s), SlotReadings)
        if len(stored.readings if stored else ()) < len(active_meters(view, owner, slot)):
            return False
    return True


def report_readings(context: Context) -> Iterator[Step]:
    """Report each delivered day from its file, and fill the gaps that remain at its deadline."""
    view = context.view
    for plan in list_plans(view, context.market):
        carbon = view.get(slot_carbon_key(plan.market.market, plan.day.start_s), SlotCarbon)
        # The allocation of carbon closes a day's readings; later files correct only its bills.
        if plan.day.count(Phase.DELIVERED) < plan.day.slots or carbon is not None:
            continue
        yield Wake(plan.readings_deadline_s)
        is_late = context.now_s >= plan.readings_deadline_s
        if is_late and _is_held(view, plan, context.now_s):
            yield Wake(plan.day.end_s + FILES_WAIT_S)
            continue
        owners = [owner for owner in _list_owners(view) if is_late or _has_file(view, plan, owner)]
        for meter in list_meters(view, plan, owners):
            has_files = meter.terms.readings == ReadingSource.METERING_OPERATOR
            file = meter.read_file() if has_files else None
            if file is not None and file.is_complete:
                yield from _report_file(meter, file)
            elif is_late:
                yield from _estimate_gaps(meter)


def list_missing_readings(context: Context) -> Iterator[Overdue]:
    """Yield the meters that are late with their readings, before estimates replace them."""
    for plan in list_plans(context.view, context.market):
        # Daily files normally take a day or two, so they count as late from half the period.
        files_due_s = plan.day.end_s + plan.timetable.readings_s // 2
        if waits_for_files(_get_terms(context.view, plan)):
            files_due_s = plan.day.end_s + FILES_OVERDUE_S
            if context.now_s < files_due_s:  # Searching a month's slots for gaps is slow.
                continue
        for meter in list_meters(context.view, plan) if plan.list_waiting(Phase.METERED) else ():
            gaps, file = meter.list_gaps(), meter.read_file()
            if not gaps or (file is not None and file.is_complete):
                continue
            if meter.terms.readings == ReadingSource.METERING_OPERATOR:
                yield Overdue(f"import the readings of {plan.day.day}", files_due_s, "office")
            else:
                since_s = plan.compute_due_s(Phase.DELIVERED, gaps[0]) + plan.timetable.grace_s
                yield Overdue(f"send the readings of {plan.day.day}", since_s, meter.meter)


def _get_terms(view: LedgerView, plan: DayPlan) -> MarketTerms:
    return cast("MarketTerms", get_terms(view, plan.market.market, plan.day.start_s))


def _is_held(view: LedgerView, plan: DayPlan, now_s: int) -> bool:
    """Return whether a day that has no estimates yet still waits for a metering point's file."""
    if not waits_for_files(_get_terms(view, plan)) or now_s >= plan.day.end_s + FILES_WAIT_S:
        return False
    if plan.day.count(Phase.METERED) == plan.day.slots:
        return False
    files = (meter.read_file() for meter in list_meters(view, plan))
    return any(file is not None and file.missing for file in files)


def _list_owners(view: LedgerView) -> list[str]:
    return [owner_of(key) for key in view.keys("metering/")]


def _has_file(view: LedgerView, plan: DayPlan, owner: str) -> bool:
    return view.value(energy_key(owner, plan.market.market, plan.day.day)) is not None


def list_meters(
    view: LedgerView, plan: DayPlan, owners: list[str] | None = None
) -> Iterator[MeterDay]:
    """Yield the meters that owe readings for an opened day, of some members or of all."""
    market, start_s = plan.market.market, plan.day.start_s
    # All slots of a day open together, so they need the same meters.
    slot = cast("SlotState", view.value(slot_key(market, start_s)))
    for owner in _list_owners(view) if owners is None else owners:
        for index, meter in enumerate(active_meters(view, owner, slot)):
            yield MeterDay(view, plan, owner, meter.meter, index == 0)


def _report_file(meter: MeterDay, file: DayFile) -> Iterator[Request]:
    # A complete file outranks the estimates that were made from the same or an earlier version.
    version = 2 * file.version + 2
    plan = meter.plan
    # A file is reported for the whole day at once, so the last slot shows whether that was done.
    for namespace in (_BILLED, _UNBILLED):
        for reading in meter.list_readings(namespace, plan.starts[-1]):
            if reading.sender != meter.meter and reading.version >= version:
                return
    payload = BatchPayload(version, meter.sum_by_slot(file.points))
    yield meter.report(plan.day.start_s, payload, "report", None)


def _estimate_gaps(meter: MeterDay) -> Iterator[Request]:
    if meter.list_gaps():
        file = meter.read_file()
        estimates = dict(zip(meter.plan.starts, _estimate_day(meter, file), strict=True))
        yield from meter.fill_gaps(estimates, 1 if file is None else 2 * file.version + 1)


def _estimate_day(meter: MeterDay, file: DayFile | None) -> list[SlotReading]:
    """Return the best available value of each slot.

    In order of preference: the file's own values, the member's device, an earlier day's file, and
    zero, with which the member neither buys nor sells until its readings arrive.
    """
    plan = meter.plan
    if file is not None and not file.missing:
        return meter.sum_by_slot(file.points)
    points = []
    if file is not None:
        member = (meter.terms.market, meter.owner, plan.day.day)
        points = [*file.points, *find_reference_points(meter.view, *member, file.missing)]
    estimates = []
    for start_s, fallback in zip(plan.starts, meter.sum_by_slot(points), strict=True):
        of_device = [r for r in meter.list_readings(_UNBILLED, start_s) if r.sender == meter.meter]
        source: Reading | SlotReading = of_device[0] if of_device else fallback
        estimates.append(SlotReading(Quality.SUBSTITUTED, source.import_wh, source.export_wh))
    return estimates
