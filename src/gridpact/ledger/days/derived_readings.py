"""The slot readings that follow from the ledger: those of the office's files, and estimates.

The nodes' duty sends exactly these batches, and a ledger that separates duties accepts no others
from a duty key. So every billed value was signed by the office or by a meter, or is zero.
"""

from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import NamedTuple, cast

from gridpact.core.model import Phase, Quality, Reading, SlotReadings, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.checks import read_check
from gridpact.ledger.days.day_files import DayFile, find_reference_points, read_day_file, sum_points
from gridpact.ledger.days.overrides import is_device_overridden
from gridpact.ledger.days.types import MarkedPoint
from gridpact.ledger.rules.keys import UNBILLED, position_key, slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.terms import (
    MarketTerms,
    ReadingSource,
    StateReader,
    TermsHistory,
    terms_key,
)
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.rules.transactions import BatchPayload, SlotReading
from gridpact.ledger.rules.witness import get_witness

BILLED = "readings"
FILES_WAIT_S = 50 * SECONDS_PER_DAY
"""Time after a day for which `waits_for_files` holds it: a month, and most of the next one."""
_EMPTY = DayFile(0, [], [])


class MeterDay(NamedTuple):
    """One meter on one day for which it must report readings."""

    state: StateReader
    plan: DayPlan
    owner: str
    meter: str
    is_main: bool
    """Whether it is the member's first meter, under which its imported readings are reported."""

    @property
    def bills_files(self) -> bool:
        """Whether the day's terms bill the office's files, and not the meter's own readings."""
        return get_day_terms(self.state, self.plan).readings == ReadingSource.METERING_OPERATOR

    @property
    def is_overridden(self) -> bool:
        """Whether the office has replaced the member's devices by a file that is complete."""
        member = (self.state, self.plan.market.market, self.owner, self.plan.day.day)
        file = read_day_file(*member) if is_device_overridden(*member) else None
        return file is not None and file.is_complete

    def list_readings(self, namespace: str, start_s: int) -> list[Reading]:
        """Return the meter's billed or unbilled readings of a slot."""
        key = position_key(namespace, self.owner, self.plan.market.market, start_s)
        stored = self.state.get(key, SlotReadings)
        return [] if stored is None else [r for r in stored.readings if r.meter == self.meter]

    def list_gaps(self) -> list[int]:
        """Return the starts of the delivered slots that lack a billed reading."""
        waiting = self.plan.list_waiting(Phase.METERED)
        return [start_s for start_s in waiting if not self.list_readings(BILLED, start_s)]

    def read_file(self) -> DayFile | None:
        """Return the meter's part of the member's imported readings, if there are any."""
        file = read_day_file(self.state, self.plan.market.market, self.owner, self.plan.day.day)
        if file is None or self.is_main:
            return file
        return _EMPTY if self.bills_files or self.is_overridden else None

    def find_billed_file(self) -> DayFile | None:
        """Return the imported readings if they are complete, and are to be billed."""
        file = self.read_file() if self.bills_files or self.is_overridden else None
        return file if file is not None and file.is_complete else None

    def is_reported(self, file: DayFile) -> bool:
        """Return whether the slots have the readings of a complete file."""
        # A file is reported for the whole day at once, so the last slot shows whether it was.
        return any(
            reading.sender != self.meter and reading.version >= compute_file_version(file)
            for namespace in (BILLED, UNBILLED)
            for reading in self.list_readings(namespace, self.plan.starts[-1])
        )

    def awaits_witness(self) -> bool:
        """Return whether there is a witness, and the member's readings are not accepted yet."""
        if not get_witness(self.state):
            return False
        member = read_check(self.state, self.plan.market.market, self.owner, self.plan.day.day)
        return member.file is not None and not member.is_accepted

    def build_file_batch(self, file: DayFile) -> BatchPayload:
        """Return the readings of all slots of the day, from a complete file."""
        return BatchPayload(compute_file_version(file), self._sum_by_slot(file.points))

    def list_late_batches(self) -> list[tuple[int, BatchPayload]]:
        """Return the batches that fill the gaps after the wait: the file, or else estimates."""
        if (file := self.find_billed_file()) is None:
            return self.list_estimates()
        return [(self.plan.day.start_s, self.build_file_batch(file))] if self.list_gaps() else []

    def list_estimates(self) -> list[tuple[int, BatchPayload]]:
        """Return the first slot's start and the estimates for each run of slots without reading."""
        return self.build_estimates(self.list_gaps())

    def build_estimates(self, starts: list[int]) -> list[tuple[int, BatchPayload]]:
        """Return the first slot's start and the estimates for each run of the given slots."""
        if not (gaps := set(starts)):
            return []
        file = self.read_file()
        version = 1 if file is None else compute_file_version(file) - 1
        estimates = dict(zip(self.plan.starts, self._estimate_day(file), strict=True))
        runs = (list(run) for is_gap, run in groupby(estimates, key=gaps.__contains__) if is_gap)
        return [(run[0], BatchPayload(version, [estimates[s] for s in run])) for run in runs]

    def _estimate_day(self, file: DayFile | None) -> list[SlotReading]:
        """Return the best available value of each slot.

        In order of preference: the file's own values, the member's device, an earlier day's file,
        and zero, with which the member neither buys nor sells until its readings arrive.
        """
        if file is not None and not file.missing:
            return self._sum_by_slot(file.points)
        points = []
        if file is not None:
            member = (self.plan.market.market, self.owner, self.plan.day.day)
            points = [*file.points, *find_reference_points(self.state, *member, file.missing)]
        estimates = []
        for start_s, fallback in zip(self.plan.starts, self._sum_by_slot(points), strict=True):
            of_device = [r for r in self.list_readings(UNBILLED, start_s) if r.sender == self.meter]
            source: Reading | SlotReading = of_device[0] if of_device else fallback
            estimates.append(SlotReading(Quality.SUBSTITUTED, source.import_wh, source.export_wh))
        return estimates

    def _sum_by_slot(self, points: list[MarkedPoint]) -> list[SlotReading]:
        day = self.plan.day
        is_first = _get_history(self.state, self.plan).terms[0].first_day == day.day
        return sum_points(
            points, range(day.start_s, day.end_s), self.plan.starts, is_first=is_first
        )


def compute_file_version(file: DayFile) -> int:
    """Return the version of a complete file's readings; estimates from it have the one before."""
    return 2 * file.version + 2


def get_day_terms(state: StateReader, plan: DayPlan) -> MarketTerms:
    """Return the terms of a day of a real market."""
    return _get_history(state, plan).at(plan.day.start_s)


def _get_history(state: StateReader, plan: DayPlan) -> TermsHistory:
    return cast("TermsHistory", state.get(terms_key(plan.market.market), TermsHistory))


def list_meter_days(state: StateReader, plan: DayPlan, owners: Iterable[str]) -> Iterator[MeterDay]:
    """Yield the meters of some members that owe readings for an opened day."""
    # All slots of a day open together, so they need the same meters.
    slot = cast("SlotState", state.get(slot_key(plan.market.market, plan.day.start_s), SlotState))
    for owner in owners:
        for index, meter in enumerate(active_meters(state, owner, slot)):
            yield MeterDay(state, plan, owner, meter.meter, index == 0)


def waits_for_files(terms: MarketTerms) -> bool:
    """Return whether a missing file is awaited beyond the readings deadline.

    The timetable's deadline is too short for monthly files, and a day cannot be final before it.
    So these terms keep a short deadline, and state the longer wait as a `grace_s` of 0, which the
    commands store for no fixed wait that is longer than 0.
    """
    times, has_files = terms.timetable, terms.readings == ReadingSource.METERING_OPERATOR
    return has_files and times is not None and times.grace_s == 0 < times.readings_s


def compute_estimates_due_s(
    state: StateReader, plan: DayPlan, owners: Iterable[str], now_s: int
) -> int:
    """Return the time from which a delivered day's gaps are estimated, as it stands at `now_s`.

    Args:
        owners: all members, since one missing or unconfirmed file holds the whole day.
    """
    deadline_s, last_s = plan.readings_deadline_s, plan.day.end_s + FILES_WAIT_S
    may_wait = deadline_s <= now_s < last_s and plan.day.count(Phase.METERED) < plan.day.slots
    if not (may_wait and waits_for_files(get_day_terms(state, plan))):
        return deadline_s
    for meter in list_meter_days(state, plan, owners):
        if ((file := meter.read_file()) is not None and file.missing) or meter.awaits_witness():
            return last_s
    return deadline_s
