"""A known series reaches the meter's store through a device that fails, and a program that dies."""

from __future__ import annotations

from bisect import bisect_left
from functools import cached_property
from itertools import accumulate, product
from random import Random
from typing import NamedTuple

from tests.support.searches import cases

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import MeterStore
from gridpact.core.model import Quality
from gridpact.operations.agents.history import Direction

START_S = 1_699_999_200
SLOT_S, HOUR_S = 900, 3600
END_S = 24 * HOUR_S
KWH = 1_000_000
DAY, NIGHT = Register(Direction.IMPORT, "T1"), Register(Direction.IMPORT, "T2")
EXPORT = Register(Direction.EXPORT, "out")
REGISTERS = (DAY, NIGHT, EXPORT)


class Home:
    """The true power of each minute: import at one of two tariffs, export, or nothing at all."""

    def __init__(self, rng):
        has_plant = rng.random() < 0.6
        self.first = {DAY: 8000 * KWH + 123_456, NIGHT: 5000 * KWH + 654_321}
        self.first[EXPORT] = has_plant * (700 * KWH + 111_111)
        self.watts = {register: [] for register in REGISTERS}
        while len(self.watts[DAY]) < END_S // 60 + 120:
            active = rng.choice([DAY, DAY, NIGHT, EXPORT if has_plant else NIGHT, None])
            level_w = rng.choice([40, 300, 1000, 4000, 11_000])
            for _ in range(rng.randint(20, 200)):
                for register, watts in self.watts.items():
                    watts.append(level_w * rng.uniform(0.9, 1.1) if register == active else 0)
        self._sums = {name: [0, *accumulate(watts)] for name, watts in self.watts.items()}

    def count_milliwh(self, register, at_s):
        minute, second = divmod(at_s, 60)
        watt_seconds = 60 * self._sums[register][minute] + second * self.watts[register][minute]
        return int(watt_seconds / 3.6)

    def count_wh(self, direction, start_s, end_s):
        names = [register for register in REGISTERS if register.direction is direction]
        rises = (
            self.count_milliwh(name, end_s) - self.count_milliwh(name, start_s) for name in names
        )
        return sum(rises) / 1000

    def find_peak_w(self, start_s, end_s):
        minutes = slice(max(0, start_s // 60), end_s // 60 + 1)
        return max(max(watts[minutes]) for watts in self.watts.values())


class Event(NamedTuple):
    """A restart of the device's counters, or a change of the source, while no message arrives."""

    start_s: int
    end_s: int
    kind: str
    unsaved_s: int = 0
    """Age of the values from which the counters restart."""


class Step(NamedTuple):
    """A step back up, which undoes a share of what an event's restart has lost."""

    at_s: int
    event: Event
    share: float


class Device:
    """A device that reads the home's meter, with two series of faults and perhaps an exchange."""

    def __init__(self, rng, home):
        self._home = home
        self.period_s = rng.choice([20, 20, 30, 50, 300, HOUR_S])
        self.resolution = rng.choice([100, 1000, 1000, 10_000, KWH])
        self.has_topics = rng.random() < 0.3
        self.faults, self.events, self.delays_ms = [], [], {}
        self.steps = []
        for hour in (2, 12):
            at_s = hour * HOUR_S + rng.randint(0, HOUR_S)
            for _ in range(rng.randint(1, 3)):
                end_s = at_s + rng.choice([45, 200, 700, 2500, 2 * HOUR_S])
                self.faults.append((at_s, end_s, rng.choice(["dropout", "zeros", "frozen"])))
                at_s = end_s + rng.choice([0, 0, 30, 400])
        self.exchange_s = None
        if rng.random() < 0.4:
            self.exchange_s = rng.randint(*rng.choice(self.faults)[:2])
            # A value that the old meter could have reached cannot be told from consumption.
            first_kwh = rng.choice([0, 0.4, 30, 3000, 20_000])
            self._new = {register: int(first_kwh * KWH) for register in REGISTERS}
            self._new[EXPORT] = rng.choice([0, self._new[EXPORT]])

    def add_events(self, rng):
        """Add a restart, or a change of the source and back; half of them meet a fault."""
        if self.period_s == 50:  # Once a minute, and each message is a little late.
            self.period_s = 60
            self.delays_ms = {at_s: rng.randint(1, 900) for at_s in range(60, END_S + 1, 60)}
        kind = rng.choice(["saved", "saved", "zero", "source", "source"])
        start_s = rng.randint(2 * HOUR_S, 16 * HOUR_S)
        if rng.random() < 0.5:
            start_s = rng.randint(*rng.choice(self.faults)[:2])
        for _ in range(2 if kind == "source" else 1):
            end_s = start_s + rng.choice([5, 120, 1000])
            self.events.append(Event(start_s, end_s, kind, rng.choice([60, 900, 2 * HOUR_S])))
            start_s = end_s + rng.choice([200, HOUR_S, 3 * HOUR_S])
        if kind != "source":  # With an exchange, the total would have no lower bound.
            self.exchange_s = None

    def add_steps(self, rng):
        """Replace the faults by one or two restarts, each undone in parts, perhaps in silence."""
        self.period_s, self.resolution = rng.choice([20, 30, 60]), rng.choice([100, 1000, 10_000])
        self.faults, self.exchange_s = [], None
        at_s = rng.randint(3 * HOUR_S, 8 * HOUR_S)
        for _ in range(rng.randint(1, 2)):
            event = Event(at_s, at_s + rng.choice([5, 120]), "saved", rng.choice([900, HOUR_S]))
            self.events.append(event)
            at_s = event.end_s + rng.randint(HOUR_S, 2 * HOUR_S)
        for event in rng.sample(self.events, len(self.events)):
            for share in rng.choice([[1], [2 / 3, 1 / 3], [0.4, 0.3, 0.3]]):
                self.steps.append(Step(at_s, event, share))
                if rng.random() < 0.3:
                    self.faults.append((at_s - rng.choice([400, 1000]), at_s, "dropout"))
                at_s += rng.randint(1500, HOUR_S)

    def count_lag_milliwh(self, register, event):
        """Return how far a restart from a saved value sets a register back."""
        saved = self.read_meter(register, event.start_s - event.unsaved_s)
        return self.read_meter(register, event.end_s) - saved

    def read_meter(self, register, at_s):
        """Return a register's value as it would be without any restart."""
        milliwh = self._home.count_milliwh(register, at_s)
        if self.exchange_s is not None and at_s >= self.exchange_s:
            milliwh += self._new[register] - self._home.count_milliwh(register, self.exchange_s)
        else:
            milliwh += self._home.first[register]
        return milliwh - milliwh % self.resolution

    def read_counter(self, register, at_s):
        milliwh = self.read_meter(register, at_s)
        for event in self.events:
            if event.kind != "source" and at_s >= event.end_s:
                milliwh -= self.read_meter(register, event.end_s)
                if event.kind == "saved":
                    milliwh += self.read_meter(register, event.start_s - event.unsaved_s)
        for step in self.steps:
            if at_s >= step.at_s:
                milliwh += int(step.share * self.count_lag_milliwh(register, step.event))
        return milliwh - milliwh % self.resolution

    def find_fault(self, at_s):
        if any(event.start_s <= at_s < event.end_s for event in self.events):
            return "dropout"
        return next((kind for start, end, kind in self.faults if start <= at_s < end), None)

    @cached_property
    def true_times_s(self):
        return [at_s for at_s in range(0, END_S + 1, self.period_s) if not self.find_fault(at_s)]

    def list_messages(self):
        values = {}
        for at_s in range(0, END_S + 1, self.period_s):
            fault = self.find_fault(at_s)
            if fault is None:
                values = {register: self.read_counter(register, at_s) for register in REGISTERS}
            if fault == "dropout":
                continue
            shown = dict.fromkeys(REGISTERS, 0) if fault == "zeros" else values
            if sum(event.kind == "source" and event.end_s <= at_s for event in self.events) == 1:
                shown = {key._replace(name=f"other/{key.name}"): shown[key] for key in shown}
            at_ms = (START_S + at_s) * 1000 + self.delays_ms.get(at_s, 0)
            if self.has_topics:
                yield from ((at_ms, {register: shown[register]}) for register in reversed(shown))
            else:
                yield at_ms, shown


def open_store(path):
    store = MeterStore(path, Limits(SLOT_S, 100_000))
    store._database.execute("PRAGMA synchronous = OFF")
    return store


def run_reader(path, device, rng):
    """Return the stored slots by their start; the program is killed during some faults."""
    kills_s = [rng.randint(start_s, end_s + 60) for start_s, end_s, _ in device.faults]
    kills_s = sorted(rng.sample(kills_s, rng.randint(0, len(kills_s))))
    pending_s = list(kills_s)
    changes_s = [event.end_s for event in device.events if event.kind == "source"]
    versions = {}
    store = open_store(path)
    for at_ms, readings in device.list_messages():
        if pending_s and at_ms >= (START_S + pending_s[0]) * 1000:
            del pending_s[0]
            store.close()  # without a flush
            store = open_store(path)
        while changes_s and at_ms >= (START_S + changes_s[0]) * 1000:
            del changes_s[0]
            store.flush()
            store.close()
            store = open_store(path)
        for energy in store.take(at_ms, readings):
            versions[energy.start_s] = versions.get(energy.start_s, 0) + 1
    slots = store.since(0)
    store.close()
    assert {slot.energy.start_s: slot.version for slot in slots} == versions
    return {slot.energy.start_s - START_S: slot.energy for slot in slots}


RARE_SEEDS = (
    20,  # a kill between two topics, just before a frozen value
    170,  # zeros just after an exchange
    1272,  # one message between a frozen value and a long dropout
    80_774,  # a meter of whole kWh catches up, and happens to step again in the next message
)
RARE_RESTART_SEEDS = (
    40_939,  # a register rests at its saved value, and passes its former one during an outage
    60_901,  # an hourly meter sends zeros just after a register's first rise at a new source
    80_062,  # a load starts during zeros, which a meter of whole kWh does not show at once
    91_298,  # an hourly meter's load ends with a rise of the size of its fall
)


@cases("seed", [*range(12), *RARE_SEEDS], sorted(set(range(12, 500)).difference(RARE_SEEDS)))
def test_energy_is_never_invented_and_measured_slots_are_true(seed, tmp_path):
    rng = Random(seed)
    home = Home(rng)
    device = Device(rng, home)
    slots = run_reader(tmp_path / "meter.sqlite", device, rng)
    check_slots(home, device, slots)


@cases("seed", [*range(20), *RARE_RESTART_SEEDS], range(20, 500))
def test_restarts_and_changes_of_source_lose_only_their_outage(seed, tmp_path):
    rng = Random(seed)
    home = Home(rng)
    device = Device(rng, home)
    device.add_events(rng)
    check_slots(home, device, run_reader(tmp_path / "meter.sqlite", device, rng))


@cases("seed", [*range(12), 76, 103], range(200, 400))
def test_steps_back_up_are_not_counted_or_else_not_measured(seed, tmp_path):
    rng = Random(seed)
    home = Home(rng)
    device = Device(rng, home)
    device.add_steps(rng)
    slots = run_reader(tmp_path / "meter.sqlite", device, rng)
    check_slots(home, device, slots)


def find_outage(device, event):
    """Return the times of the true readings that enclose an event."""
    times_s = device.true_times_s
    # A reading in doubt needs the next one, and a kill loses the readings of the last minute.
    before_s = [at_s for at_s in times_s if at_s < event.start_s][-2]
    return before_s - 60, next(at_s for at_s in times_s if at_s >= event.end_s)


def find_first_rise(device, event, register):
    """Return the times around a register's first rise after an event, if it proves nothing.

    A rise from zero, or from a saved value to beyond the old one, may come from a device that has
    just found its meter. So may a new source's first rise.
    """
    _, end_s = find_outage(device, event)
    first = device.read_counter(register, end_s)
    old = device.read_meter(register, find_interval(device, event.start_s)[0])
    for at_s in device.true_times_s:
        if at_s > end_s and (value := device.read_counter(register, at_s)) > first:
            is_certain = event.kind == "saved" and not first < old <= value + 10_000
            return None if is_certain else (end_s, at_s)
    return None


def check_slots(home, device, slots):
    end_s = max(slots) + SLOT_S
    outages = [find_outage(device, event) for event in device.events]
    changes = outages if any(event.kind == "source" for event in device.events) else []
    healthy = list_healthy_slots(home, device)
    # Around a change, a slot has no reading until one source has counted all of it.
    missing = set(range(0, end_s, SLOT_S)).difference(slots)
    # The new source's first message may be due at a slot's start, and arrive just after it.
    changed = set(
        list_overlapping_slots((start, end + (end in device.delays_ms)) for start, end in changes)
    )
    assert (missing - changed).isdisjoint(healthy) if changes else not missing
    step_wh = max(10, device.resolution // 1000)
    period_s = device.period_s
    unnoticed = list_overlapping_slots(
        find_outage(device, event) for event in device.events if is_hidden(device, event)
    )
    unnoticed += list_overlapping_slots(
        find_interval(device, step.at_s) for step in device.steps if lacks_fall(device, step.event)
    )

    for direction in Direction:
        by_start = {at_s: getattr(slot, f"{direction}_wh") for at_s, slot in slots.items()}
        assert min(by_start.values()) >= 0
        # Two registers of two meters are each rounded down to their last digit.
        total_wh = sum(by_start.values())
        most_wh = home.count_wh(direction, 0, end_s + period_s) + 4 * step_wh
        assert total_wh <= most_wh + count_load_like_wh(home, device, direction)
        if device.exchange_s is None:
            least_wh = home.count_wh(direction, 0, end_s - period_s) - 2 * step_wh
            assert total_wh >= least_wh - count_outage_wh(device, direction, changed)

        for at_s, slot in slots.items():
            if slot.quality is Quality.MEASURED and at_s not in unnoticed:
                # A catch-up hides behind a load that starts at the same moment, up to one message.
                ends_s = [end for start, end, _ in device.faults if start <= at_s + SLOT_S < end]
                peak_w = home.find_peak_w(at_s - 60, max([at_s + SLOT_S, *ends_s]) + 60)
                true_wh = home.count_wh(direction, at_s, at_s + SLOT_S)
                hidden_wh = max(peak_w / 60, count_hidden_catch_up_wh(home, device, at_s))
                assert abs(by_start[at_s] - true_wh) <= 2 * step_wh + hidden_wh, at_s

    if device.resolution < KWH and not rests_after_reset(home, device):
        assert end_s >= END_S - 2 * period_s - 2 * SLOT_S
    if period_s <= 60:
        for at_s in healthy:
            assert at_s >= end_s or slots[at_s].quality is Quality.MEASURED, at_s


def count_hidden_catch_up_wh(home, device, at_s):
    """Return a catch-up that a device of five minutes shows exactly as it shows a starting load."""
    for start_s, end_s, kind in device.faults:
        before_s, after_s = find_interval(device, start_s)[0], find_interval(device, end_s)[1]
        if device.period_s == 300 and kind == "frozen" and before_s - SLOT_S < at_s < after_s:
            rises_wh = [
                sum(home.count_wh(direction, *period) for direction in Direction)
                for period in ((before_s, after_s), (after_s, after_s + 300))
            ]
            if rises_wh[0] <= 1.5 * rises_wh[1]:
                return rises_wh[0]
    return 0


def rests_after_reset(home, device):
    """Return whether the meter never counts from its new values, so that its slots must wait."""
    resets_s = [event.end_s for event in device.events if event.kind == "zero"]
    return any(
        not any(
            home.count_wh(direction, at_s, END_S - 2 * device.period_s) for direction in Direction
        )
        for at_s in filter(None, [*resets_s, device.exchange_s])
    )


def list_overlapping_slots(periods):
    return [
        at_s
        for start_s, end_s in periods
        for at_s in range(start_s // SLOT_S * SLOT_S, end_s, SLOT_S)
    ]


def is_hidden(device, event):
    """Return whether a restart leaves no trace, because no register is lower afterwards."""
    start_s, end_s = find_outage(device, event)
    return event.kind == "saved" and all(
        device.read_counter(register, end_s) >= device.read_counter(register, start_s) - 10_000
        for register in REGISTERS
    )


def find_interval(device, at_s):
    """Return the times of the true readings that enclose a moment."""
    index = bisect_left(device.true_times_s, at_s)
    return device.true_times_s[index - 1], device.true_times_s[index]


def lacks_fall(device, event):
    """Return whether a register lags without having fallen, because it rose in the outage."""
    times_s = [at_s for at_s in device.true_times_s if at_s < event.start_s]
    before_s, after_s = times_s[-1], find_outage(device, event)[1]
    return any(
        device.count_lag_milliwh(register, event) > 10_000
        and device.read_counter(register, after_s)
        >= device.read_counter(register, before_s) - 10_000
        for register in REGISTERS
    )


def count_load_like_wh(home, device, direction):
    """Return the size of the steps that may be a load, or the catch-up of a frozen device."""
    total_wh = 0
    for step, register in product(device.steps, REGISTERS):
        start_s, end_s = find_interval(device, step.at_s)
        rises = [
            at_s
            for at_s in range(end_s - 1700, start_s, device.period_s)
            if any(
                device.read_meter(name, at_s + device.period_s) > device.read_meter(name, at_s)
                for name in REGISTERS
            )
        ]
        size_wh = step.share * device.count_lag_milliwh(register, step.event) / 1000
        # The home's load may vary by half, and a kettle may run between two readings.
        load_w = max(3700, 0.75 * home.find_peak_w(start_s - 1800, end_s + 60))
        is_small = bool(rises) and size_wh <= 20 + load_w * (end_s - rises[-1]) / HOUR_S
        if register.direction is direction and (is_small or not rises):
            total_wh += size_wh
    return total_wh


def count_outage_wh(device, direction, changed):
    """Return by how much the registers rose in outages and in the slots of a change."""
    milliwh = 0
    for register in REGISTERS:
        if register.direction is direction:
            periods = [(at_s, at_s + SLOT_S) for at_s in changed]
            periods += [find_outage(device, event) for event in device.events]
            periods += filter(
                None, (find_first_rise(device, event, register) for event in device.events)
            )
            counted_s = 0
            for start_s, end_s in sorted(periods):
                if end_s > counted_s:
                    milliwh += device.read_meter(register, end_s)
                    milliwh -= device.read_meter(register, max(start_s, counted_s))
                    counted_s = end_s
            milliwh += sum(count_spread_milliwh(device, register, at_s) for at_s in changed)
    return milliwh / 1000


def count_spread_milliwh(device, register, at_s):
    """Return the earlier energy that is spread into the slot of a change, after a gap in it."""
    before_s, after_s = find_interval(device, at_s)
    if not any(after_s < event.start_s <= at_s + SLOT_S + 60 for event in device.events):
        return 0
    before, true, after = (device.read_meter(register, time) for time in (before_s, at_s, after_s))
    interpolated = before + (after - before) * (at_s - before_s) / (after_s - before_s)
    return max(0, true - interpolated)


def list_healthy_slots(home, device):
    """Return the slots that are separated from every fault by a few steps of a register."""

    def has_counted(start_s, end_s):
        if end_s - start_s < 180:
            return False
        rise_wh = sum(home.count_wh(direction, start_s + 90, end_s - 90) for direction in Direction)
        return rise_wh > 9 * max(10, device.resolution // 1000)

    periods = [fault[:2] for fault in device.faults + device.events]
    periods += [(step.at_s, step.at_s) for step in device.steps]
    for event in device.events:
        rises = filter(None, (find_first_rise(device, event, register) for register in REGISTERS))
        rises_s = sorted(end_s for _, end_s in rises)
        # A restart from zero looks like a lost meter until the first of the registers counts.
        breaks_s = {"saved": rises_s, "zero": rises_s[:1], "source": []}[event.kind]
        periods += [(at_s, at_s) for at_s in breaks_s]
    return [
        at_s
        for at_s in range(0, END_S, SLOT_S)
        if all(
            has_counted(at_s + SLOT_S, start_s) or has_counted(end_s, at_s)
            for start_s, end_s in periods
        )
    ]
