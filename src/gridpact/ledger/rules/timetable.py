"""When the phases of a market with a timetable are due.

The ledger keeps a `Schedule` of each market's unfinished days. The slots of a day pass every phase
in chronological order, so one count per phase describes the whole day. Block validation, the phase
handler and the operator's duty all take their times from `DayPlan`.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from gridpact.core.codec import Name, Natural, PositiveQuantity, Wire
from gridpact.core.model import OPEN_PHASES, Phase, SlotCarbon
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.grid_limits import awaits_grid_check
from gridpact.ledger.rules.keys import slot_carbon_key
from gridpact.ledger.rules.terms import (
    ReadingSource,
    StateReader,
    TermsHistory,
    Timetable,
    terms_key,
)

CARBON_WAIT_S = SECONDS_PER_DAY
"""Time for which a day without its carbon allocation is kept from becoming final."""
EARLY_ESTIMATES_SINCE = 10
"""First version of the rules that estimates a silent device before the readings deadline."""
DEVICE_WAIT_S = SECONDS_PER_HOUR
"""Time after a slot's end for which its settlement waits for the devices."""
DEVICE_WAIT_MIN_S = DEVICE_WAIT_S // 2
"""Part of that time that devices keep if the slot is marked as delivered late."""


class TradingDay(Wire, frozen=True):
    """The progress of a day that has its tariff and is not yet final."""

    day: Name
    start_s: Natural
    end_s: Natural
    slots: PositiveQuantity
    reached: list[Natural]
    """For each of `OPEN_PHASES`, the number of slots that have reached it."""
    moved_s: list[Natural]
    """For each of `OPEN_PHASES`, the header time at which a slot last entered it; 0 before.

    With grid limits, the time of the day's tariff stands for that of `open` until the day opens.
    Two more times follow on a day with a `late_delivery`, because the entry cannot gain a field.
    """

    def count(self, phase: Phase) -> int:
        """Return how many of the day's slots, counted from the first, have reached a phase."""
        return self.reached[OPEN_PHASES.index(phase)]

    def get_moved_s(self, phase: Phase) -> int:
        """Return the header time at which a slot last entered a phase; 0 before."""
        return self.moved_s[OPEN_PHASES.index(phase)]

    @property
    def late_delivery(self) -> tuple[int, int]:
        """The first slot's start and the header time of the latest late `delivered`, or zeros."""
        first_start_s, time_s = self.moved_s[len(OPEN_PHASES) :] or (0, 0)
        return first_start_s, time_s


class Schedule(Wire, frozen=True):
    """The unfinished days of a market with a timetable."""

    next_start_s: Natural
    """Start of the first day without a tariff, in Unix seconds."""
    last_day: str
    """Latest day with a tariff; empty before the first."""
    days: list[TradingDay]


class Lapse(Wire, frozen=True):
    """The record of a slot that was not cleared before its delivery began."""

    time_s: Natural
    """Header time of the late `cleared` phase."""


def schedule_key(market: str) -> str:
    """Return the state key of a market's `Schedule`; it is absent without a timetable."""
    return f"schedule/{market}"


def lapse_key(market: str, start_s: int) -> str:
    """Return the state key of a slot's `Lapse`."""
    return f"lapse/{market}/{start_s}"


def has_lapsed(state: StateReader, market: str, start_s: int) -> bool:
    """Return whether a slot missed its clearing, so that nothing was traded in it."""
    return state.get(lapse_key(market, start_s), Lapse) is not None


@dataclass(frozen=True, slots=True)
class DayPlan:
    """An unfinished day with the timetable that applies to it."""

    market: Market
    day: TradingDay
    timetable: Timetable

    @property
    def starts(self) -> range:
        """Starts of the day's slots."""
        length_s = self.market.slot_length_s
        return range(self.day.start_s, self.day.start_s + self.day.slots * length_s, length_s)

    @property
    def readings_deadline_s(self) -> int:
        """Time from which estimates replace missing readings, once the whole day is delivered."""
        # Meters are rejected until `delivered`, so a late operator must leave them time to report.
        return max(
            self.day.end_s + self.timetable.readings_s,
            self.day.get_moved_s(Phase.DELIVERED) + self.timetable.grace_s,
        )

    @property
    def grid_deadline_s(self) -> int:
        """Time at which a day opens without its grid limits: a quarter of the way to its gate."""
        # The check needs the tariff. If that is late, a standby must not open the day at once.
        since_s = max(
            self.compute_due_s(Phase.OPEN, self.day.start_s), self.day.get_moved_s(Phase.OPEN)
        )
        gate_s = self.compute_gate_s(self.day.start_s)
        until_s = gate_s if since_s < gate_s else self.starts[-1]
        return since_s + max(0, until_s - since_s) // 4

    def compute_lapse_s(self, start_s: int) -> int:
        """Return the Unix time from which a slot lapses unless it has been cleared.

        This is the start of the slot, or the start of its day in a day-ahead market.
        """
        return self.day.start_s if self.timetable.day_ahead else start_s

    def compute_gate_s(self, start_s: int) -> int:
        """Return the time from which orders for a slot are rejected."""
        return self.compute_lapse_s(start_s) - self.timetable.gate_s

    def compute_due_s(self, phase: Phase, start_s: int) -> int:
        """Return the earliest time at which a slot may enter a phase."""
        if phase == Phase.OPEN:
            return self.day.start_s - self.timetable.open_s
        if phase == Phase.CLOSED:
            return self.compute_gate_s(start_s)
        if phase == Phase.CLEARED:
            # The window counts from the actual gate closure, so a late closure does not shorten it.
            closed_s = max(self.compute_gate_s(start_s), self.day.get_moved_s(Phase.CLOSED))
            return min(closed_s + self.timetable.clearing_s, self.compute_lapse_s(start_s))
        if phase == Phase.FINAL:
            return self.readings_deadline_s
        is_last = start_s == self.starts[-1]
        return self.day.end_s if is_last else start_s + self.market.slot_length_s

    def compute_estimate_due_s(self, start_s: int) -> int:
        """Return the time from which a delivered slot's silent devices are estimated early."""
        due_s = self.compute_due_s(Phase.DELIVERED, start_s) + DEVICE_WAIT_S
        late_from_s, delivered_s = self.day.late_delivery
        return max(due_s, delivered_s + DEVICE_WAIT_MIN_S) if start_s >= late_from_s else due_s

    def moves_whole_day(self, phase: Phase) -> bool:
        """Return whether all slots of the day must enter a phase together."""
        at_gate = phase in {Phase.CLOSED, Phase.CLEARED}
        return phase in {Phase.OPEN, Phase.FINAL} or (at_gate and bool(self.timetable.day_ahead))

    def list_waiting(self, phase: Phase) -> range:
        """Return the starts of the slots whose next phase is `phase`, due or not."""
        index = OPEN_PHASES.index(phase)
        ready = self.day.reached[index - 1] if index else self.day.slots
        if self.moves_whole_day(phase) and ready < self.day.slots:
            return self.starts[:0]
        return self.starts[self.day.reached[index] : ready]


@dataclass(frozen=True, slots=True)
class DuePhase:
    """A phase of consecutive slots of one day, with the time from which it may be sent."""

    market: str
    day: str
    phase: Phase
    starts: range
    due_s: int


def list_plans(state: StateReader, market: Market) -> list[DayPlan]:
    """Return a market's unfinished days in chronological order; empty without a timetable."""
    schedule = state.get(schedule_key(market.market), Schedule)
    history = state.get(terms_key(market.market), TermsHistory)
    if schedule is None or history is None:
        return []
    timetables = ((day, history.at(day.start_s).timetable) for day in schedule.days)
    return [DayPlan(market, day, timetable) for day, timetable in timetables if timetable]


def find_plan(state: StateReader, market: Market, start_s: int) -> DayPlan | None:
    """Return the unfinished day that has a slot with this start, or None."""
    schedule = state.get(schedule_key(market.market), Schedule)
    history = state.get(terms_key(market.market), TermsHistory)
    if schedule is None or history is None:
        return None
    # Orders and gates concern the latest days, while weeks of earlier ones may wait for readings.
    day = next((day for day in reversed(schedule.days) if day.start_s <= start_s), None)
    if day is None or not (timetable := history.at(day.start_s).timetable):
        return None
    plan = DayPlan(market, day, timetable)
    return plan if start_s in plan.starts else None


def estimates_early(state: StateReader, market: str, start_s: int, rules_version: int) -> bool:
    """Return whether a slot's silent devices are estimated before the readings deadline."""
    history = state.get(terms_key(market), TermsHistory)
    return (
        rules_version >= EARLY_ESTIMATES_SINCE
        and history is not None
        and history.at(start_s).readings == ReadingSource.DEVICES
    )


def find_next_tariff(state: StateReader, market: str) -> tuple[int, int] | None:
    """Return the start of the first day without a tariff and the time at which it is due."""
    schedule = state.get(schedule_key(market), Schedule)
    history = state.get(terms_key(market), TermsHistory)
    timetable = history.at(schedule.next_start_s).timetable if schedule and history else None
    if schedule is None or timetable is None:
        return None
    return schedule.next_start_s, schedule.next_start_s - timetable.open_s


def compute_phase_due_s(state: StateReader, plan: DayPlan, phase: Phase, start_s: int) -> int:
    """Return `DayPlan.compute_due_s`, but wait a while for a day's grid limits and its carbon."""
    due_s = plan.compute_due_s(phase, start_s)
    if phase == Phase.OPEN and awaits_grid_check(state, plan.market.market, plan.day.day):
        return plan.grid_deadline_s
    if phase != Phase.FINAL or plan.market.carbon is None:
        return due_s
    keys = (slot_carbon_key(plan.market.market, slot_s) for slot_s in plan.starts)
    if all(state.get(key, SlotCarbon) is not None for key in keys):
        return due_s
    # `final` removes the readings, without which carbon can no longer be allocated.
    return max(due_s, plan.day.get_moved_s(Phase.SETTLED)) + CARBON_WAIT_S


def list_day_phases(
    state: StateReader, plan: DayPlan, now_s: int, has_readings: Callable[[int], bool]
) -> Iterator[DuePhase]:
    """Yield the phases that can come next on one day; those with `due_s <= now_s` are due.

    A due phase covers all slots of its day that are due, so a day of backlog takes one transaction
    per phase. Slots that still wait for readings are not listed.

    Args:
        has_readings: returns whether every meter has reported for the slot with a given start.
    """
    reached = plan.day.reached
    for phase, ready, done in zip(OPEN_PHASES, (plan.day.slots, *reached), reached, strict=False):
        if done >= ready:
            continue
        waiting = plan.list_waiting(phase)
        if not waiting or (phase == Phase.METERED and not has_readings(waiting[0])):
            continue
        count = len(waiting) if plan.moves_whole_day(phase) else 1
        while (
            count < len(waiting)
            and plan.compute_due_s(phase, waiting[count]) <= now_s
            and (phase != Phase.METERED or has_readings(waiting[count]))
        ):
            count += 1
        due_s = compute_phase_due_s(state, plan, phase, waiting[count - 1])
        yield DuePhase(plan.market.market, plan.day.day, phase, waiting[:count], due_s)
