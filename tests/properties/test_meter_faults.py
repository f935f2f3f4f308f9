"""A known series reaches the meter's store through a device that fails, and a program that dies.

The four bounds follow from the invariant in `apps/meter/tracking.py`. A seed that breaks one shows
a bug, or breaks an assumption of that module.
"""

from bisect import bisect_left
from functools import cached_property
from itertools import accumulate, pairwise
from random import Random
from typing import NamedTuple

from tests.support.searches import seeds

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import MeterStore
from gridpact.core.model import Quality
from gridpact.operations.agents.history import Direction

START_S = 1_699_999_200
SLOT_S, HOUR_S = 900, 3600
END_S = 24 * HOUR_S
KWH = 1_000_000
HIGHEST_W = 100_000
NOISE_MILLIWH = 10_000
DAY, NIGHT = Register(Direction.IMPORT, "T1"), Register(Direction.IMPORT, "T2")
EXPORT = Register(Direction.EXPORT, "out")
REGISTERS = (DAY, NIGHT, EXPORT)


class Home:
    """The true power of each minute: import at one of two tariffs, export, or nothing at all."""

    def __init__(self, rng, charger_w=11_000):
        has_plant = rng.random() < 0.6
        self.first = {DAY: 8000 * KWH + 123_456, NIGHT: 5000 * KWH + 654_321}
        self.first[EXPORT] = has_plant * (700 * KWH + 111_111)
        self.watts = {register: [] for register in REGISTERS}
        while len(self.watts[DAY]) < END_S // 60 + 120:
            active = rng.choice([DAY, DAY, NIGHT, EXPORT if has_plant else NIGHT, None])
            level_w = rng.choice([40, 300, 1000, 4000, charger_w])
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

    def find_range_w(self, direction, start_s, end_s):
        """Return by how much the power varies, summed over a direction's registers."""
        minutes = slice(max(0, start_s // 60), end_s // 60 + 1)
        loads = [watts[minutes] for key, watts in self.watts.items() if key.direction is direction]
        return sum(max(watts) - min(watts) for watts in loads)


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
        self.steps, self.high_values = [], {}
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

    def report_late(self, rng, period_s):
        """Report at this period, and let each message be a little late."""
        self.period_s = period_s
        times_s = range(period_s, END_S + 1, period_s)
        self.delays_ms = {at_s: rng.randint(1, 900) for at_s in times_s}

    def add_high_value(self, rng):
        """Let one register show too much in one message, which no load could reach."""
        at_s = rng.randrange(21 * HOUR_S, 23 * HOUR_S, self.period_s)
        at_s -= at_s % self.period_s
        reach_milliwh = 50_000 + HIGHEST_W * (self.period_s + 1) * 1000 // HOUR_S
        self.high_values[at_s] = rng.choice(REGISTERS), reach_milliwh * rng.choice([2, 10, 1000])

    def add_events(self, rng):
        """Add a restart, or a change of the source and back; half of them meet a fault."""
        if self.period_s == 50:
            self.report_late(rng, 60)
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
            if rng.random() < 0.4:  # Equal parts in consecutive readings look like a load.
                parts = rng.randint(2, 5)
                for part in range(parts):
                    self.steps.append(Step(at_s + part * self.period_s, event, 1 / parts))
                at_s += rng.randint(1500, HOUR_S)
                continue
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
        return self._faults_by_time.get(at_s)

    @cached_property
    def _faults_by_time(self):
        """The fault at the time of each message that has one; an outage hides the others."""
        outages = [(event.start_s, event.end_s, "dropout") for event in self.events]
        return {
            at_s: kind
            for start_s, end_s, kind in [*reversed(self.faults), *outages]
            for at_s in range(start_s + -start_s % self.period_s, end_s, self.period_s)
        }

    @cached_property
    def true_times_s(self):
        return [at_s for at_s in range(0, END_S + 1, self.period_s) if not self.find_fault(at_s)]

    @cached_property
    def shown(self):
        """The time and the values of each message."""
        messages, values = [], {}
        for at_s in range(0, END_S + 1, self.period_s):
            fault = self.find_fault(at_s)
            if fault is None:
                values = {register: self.read_counter(register, at_s) for register in REGISTERS}
            if fault != "dropout":
                messages.append((at_s, dict.fromkeys(REGISTERS, 0) if fault == "zeros" else values))
        return messages

    def list_messages(self):
        for at_s, values in self.shown:
            shown = dict(values)
            if at_s in self.high_values:
                register, excess_milliwh = self.high_values[at_s]
                shown[register] += excess_milliwh
            if sum(event.kind == "source" and event.end_s <= at_s for event in self.events) == 1:
                shown = {key._replace(name=f"other/{key.name}"): shown[key] for key in shown}
            at_ms = (START_S + at_s) * 1000 + self.delays_ms.get(at_s, 0)
            if self.has_topics:
                yield from ((at_ms, {register: shown[register]}) for register in reversed(shown))
            else:
                yield at_ms, shown


def open_store(path):
    store = MeterStore(path, Limits(SLOT_S, HIGHEST_W))
    store._database.execute("PRAGMA synchronous = OFF")
    return store


def draw_kills(device, rng):
    """Return the moments during some faults at which the program is killed."""
    kills_s = [rng.randint(start_s, end_s + 60) for start_s, end_s, _ in device.faults]
    return sorted(rng.sample(kills_s, rng.randint(0, len(kills_s))))


def run_reader(path, device, kills_s=(), stops_s=()):
    """Return the stored slots by their start; the program starts again after each kill or stop."""
    pending_s = list(kills_s)
    changes_s = [event.end_s for event in device.events if event.kind == "source"]
    changes_s = sorted([*changes_s, *stops_s])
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


@seeds(36, 1500)
def test_energy_is_never_invented_and_measured_slots_are_true(seed, tmp_path):
    rng = Random(seed)
    home = Home(rng)
    device = Device(rng, home)
    if seed % 3 == 1:
        device.add_events(rng)
    elif seed % 3 == 2:
        device.add_steps(rng)
    if rng.random() < 0.5:
        device.add_high_value(rng)
    kills_s = draw_kills(device, rng)
    slots = run_reader(tmp_path / "meter.sqlite", device, kills_s)
    measured = {at_s: slot for at_s, slot in slots.items() if slot.quality is Quality.MEASURED}

    check_total(home, device, slots)
    invisible = []
    for event in list_lags(device):
        if fall_s := find_visible_fall(device, event, kills_s):
            # Bound 3. The day of the test ends less than 24 hours after any fall.
            assert all(at_s + SLOT_S <= fall_s for at_s in measured)
        else:
            invisible.append(event)
    check_measured_slots(home, device, measured, invisible)


@seeds(8, 500)
def test_healthy_device_has_every_slot_measured(seed, tmp_path):
    """Bound 4, across restarts of the reader."""
    rng = Random(seed)
    # A load above 12 kW that ends a standstill sends the messages of a frozen device. This one
    # stays below, also if it is a tenth higher and a late message shortens an interval by 3 %.
    home = Home(rng, charger_w=10_500)
    device = Device(rng, home)
    device.faults, device.exchange_s = [], None
    device.resolution = rng.choice([100, 1000, 10_000])
    device.report_late(rng, rng.choice([10, 30, 60]))
    stops_s = [rng.randrange(END_S) for _ in range(3)]
    slots = run_reader(tmp_path / "meter.sqlite", device, stops_s=stops_s)

    assert sorted(slots) == list(range(0, END_S, SLOT_S))
    assert {slot.quality for slot in slots.values()} == {Quality.MEASURED}
    for direction in Direction:
        error_wh = sum_wh(slots, direction) - home.count_wh(direction, 0, END_S)
        # A reading that is 0.9 s late dates 3 Wh wrongly at 12 kW, and each of two registers
        # is stored in whole Wh.
        assert abs(error_wh) <= 2 * device.resolution / 1000 + 3 + 2
    check_measured_slots(home, device, slots, invisible=[])


def sum_wh(slots, direction):
    energies_wh = [getattr(slot, f"{direction}_wh") for slot in slots.values()]
    assert min(energies_wh) >= 0
    return sum(energies_wh)


def find_interval(device, at_s):
    """Return the times of the true readings that enclose a moment."""
    index = bisect_left(device.true_times_s, at_s)
    return device.true_times_s[index - 1], device.true_times_s[index]


def check_total(home, device, slots):
    """Bound 1: the total is at most the truth up to the next true reading."""
    _, end_s = find_interval(device, max(slots) + SLOT_S)
    # Two registers of two meters are each rounded down to their last digit.
    tolerance_wh = 4 * max(1, device.resolution / 1000)
    for direction in Direction:
        registers = sum(register.direction is direction for register in REGISTERS)
        steps_wh = 50 * len(device.steps) * registers
        true_wh = home.count_wh(direction, 0, end_s)
        assert sum_wh(slots, direction) <= true_wh + tolerance_wh + steps_wh


def check_measured_slots(home, device, measured, invisible):
    """Bound 2: a measured slot is true, apart from the last digit and interpolation."""
    exempt = [find_interval(device, event.end_s) for event in invisible]
    exempt += [find_interval(device, step.at_s) for step in device.steps if step.event in invisible]
    standstills = [
        find_standstill(device, *fault[:2]) for fault in device.faults if fault[2] == "frozen"
    ]
    exempt += [(start_s, END_S) for start_s, end_s in standstills if end_s is None]
    for at_s, slot in measured.items():
        if touches(at_s, exempt):
            continue
        for direction in Direction:
            range_w = home.find_range_w(direction, at_s - 70, at_s + SLOT_S + 70)
            tolerance_wh = 2 * device.resolution / 1000 + 11 + range_w * 35 / HOUR_S
            if touches(at_s, standstills):
                registers = sum(register.direction is direction for register in REGISTERS)
                tolerance_wh += registers * (12_000 * 70 / HOUR_S + 10)
            true_wh = home.count_wh(direction, at_s, at_s + SLOT_S)
            assert abs(getattr(slot, f"{direction}_wh") - true_wh) <= tolerance_wh, at_s


def touches(slot_s, periods):
    return any(start_s <= slot_s + SLOT_S and slot_s <= end_s for start_s, end_s in periods)


def find_standstill(device, start_s, end_s):
    """Return the true readings with a rise that enclose a period; the second may be None."""
    true = [(at_s, values) for at_s, values in device.shown if not device.find_fault(at_s)]
    rises_s = [at_s for (_, before), (at_s, after) in pairwise(true) if has_risen(before, after)]
    before_s = max((at_s for at_s in rises_s if at_s < start_s), default=0)
    return before_s, next((at_s for at_s in rises_s if at_s >= end_s), None)


def has_risen(before, after):
    return any(after[register] > before[register] for register in REGISTERS)


def has_fallen(before, after):
    return any(after[register] < before[register] - NOISE_MILLIWH for register in REGISTERS)


def list_lags(device):
    """Return the events that may set a register back."""
    lags = [event for event in device.events if event.kind != "source"]
    if device.exchange_s is not None:
        lags.append(Event(device.exchange_s, device.exchange_s, "exchange"))
    return lags


def find_visible_fall(device, event, kills_s):
    """Return when a fall began, if two messages in a row show it and the meter counts on.

    Otherwise the register makes the fall up while the reader has no news of it.
    """
    # A kill loses the readings of up to a minute, and the reader compares no two sources.
    lost = [(kill_s - 60 - device.period_s, kill_s) for kill_s in kills_s]
    changes_s = [change.end_s for change in device.events if change.kind == "source"]
    stored = [
        (at_s, values)
        for at_s, values in device.shown
        if at_s < event.start_s and not device.find_fault(at_s)
        if not any(start_s <= at_s < end_s for start_s, end_s in lost)
    ]
    stored_s, old = stored[-1]
    for (before_s, before), (at_s, after) in pairwise(device.shown):
        if any(stored_s < change_s <= at_s for change_s in changes_s):
            return None
        if before_s < event.end_s or device.find_fault(before_s) or device.find_fault(at_s):
            continue
        is_interrupted = any(before_s < kill_s <= at_s for kill_s in kills_s)
        # A meter does not count on by a rise that no load explains, or by one from zero.
        reach_milliwh = KWH + HIGHEST_W * (at_s - before_s) * 1000 // HOUR_S
        is_leap = any(
            after[key] - before[key] > (reach_milliwh if before[key] else 50_000)
            for key in REGISTERS
        )
        if has_risen(before, after) and not (is_interrupted or is_leap):
            return event.start_s if has_fallen(old, after) else None
    return None
