"""A known series reaches the meter's store through a device that fails, and a program that dies."""

from __future__ import annotations

from itertools import accumulate
from random import Random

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


class Device:
    """A device that reads the home's meter, with two series of faults and perhaps an exchange."""

    def __init__(self, rng, home):
        self._home = home
        self.period_s = rng.choice([20, 20, 30, 50, 300, HOUR_S])
        self.resolution = rng.choice([100, 1000, 1000, 10_000, KWH])
        self.has_topics = rng.random() < 0.3
        self.faults = []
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

    def _read_meter(self, register, at_s):
        milliwh = self._home.count_milliwh(register, at_s)
        if self.exchange_s is not None and at_s >= self.exchange_s:
            milliwh += self._new[register] - self._home.count_milliwh(register, self.exchange_s)
        else:
            milliwh += self._home.first[register]
        return milliwh - milliwh % self.resolution

    def list_messages(self):
        values = {}
        for at_s in range(0, END_S + 1, self.period_s):
            fault = next((kind for start, end, kind in self.faults if start <= at_s < end), None)
            if fault is None:
                values = {register: self._read_meter(register, at_s) for register in REGISTERS}
            if fault == "dropout":
                continue
            shown = dict.fromkeys(REGISTERS, 0) if fault == "zeros" else values
            at_ms = (START_S + at_s) * 1000
            if self.has_topics:
                yield from (
                    (at_ms, {register: shown[register]}) for register in reversed(REGISTERS)
                )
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
    pending_s, versions = list(kills_s), {}
    store = open_store(path)
    for at_ms, readings in device.list_messages():
        if pending_s and at_ms >= (START_S + pending_s[0]) * 1000:
            del pending_s[0]
            store.close()  # without a flush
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
)


@cases("seed", [*range(12), *RARE_SEEDS], sorted(set(range(12, 500)).difference(RARE_SEEDS)))
def test_energy_is_never_invented_and_measured_slots_are_true(seed, tmp_path):
    rng = Random(seed)
    home = Home(rng)
    device = Device(rng, home)
    slots = run_reader(tmp_path / "meter.sqlite", device, rng)
    end_s = max(slots) + SLOT_S
    assert list(slots) == list(range(0, end_s, SLOT_S))
    step_wh = max(10, device.resolution // 1000)
    period_s = device.period_s

    for direction in Direction:
        by_start = {at_s: getattr(slot, f"{direction}_wh") for at_s, slot in slots.items()}
        assert min(by_start.values()) >= 0
        # Two registers of two meters are each rounded down to their last digit.
        total_wh = sum(by_start.values())
        assert total_wh <= home.count_wh(direction, 0, end_s + period_s) + 4 * step_wh
        if device.exchange_s is None:
            assert total_wh >= home.count_wh(direction, 0, end_s - period_s) - 2 * step_wh

        for at_s, slot in slots.items():
            if slot.quality is Quality.MEASURED:
                # A catch-up hides behind a load that starts at the same moment, up to one message.
                ends_s = [end for start, end, _ in device.faults if start <= at_s + SLOT_S < end]
                peak_w = home.find_peak_w(at_s - 60, max([at_s + SLOT_S, *ends_s]) + 60)
                true_wh = home.count_wh(direction, at_s, at_s + SLOT_S)
                assert abs(by_start[at_s] - true_wh) <= 2 * step_wh + peak_w / 60, at_s

    if device.resolution < KWH:
        assert end_s >= END_S - 2 * period_s - 2 * SLOT_S
    if period_s <= 60:
        for at_s in list_healthy_slots(home, device):
            assert at_s >= end_s or slots[at_s].quality is Quality.MEASURED, at_s


def list_healthy_slots(home, device):
    """Return the slots that are separated from every fault by a few steps of a register."""

    def has_counted(start_s, end_s):
        if end_s - start_s < 180:
            return False
        rise_wh = sum(home.count_wh(direction, start_s + 90, end_s - 90) for direction in Direction)
        return rise_wh > 9 * max(10, device.resolution // 1000)

    return [
        at_s
        for at_s in range(0, END_S, SLOT_S)
        if all(
            has_counted(at_s + SLOT_S, start_s) or has_counted(end_s, at_s)
            for start_s, end_s, _ in device.faults
        )
    ]
