"""A market on four validators that bills real meter programs, whose devices fail.

Half of the programs read MQTT and half HTTP. Each trades with its member's key, and publishes the
outlook. The last member's device never connects, and the fourth always counts too little, which
only the office can correct. At full size, 20 programs run for three days, and each day a fifth of
them fail. In CI, four programs have all five faults on one day.

The clock runs by itself, so only the full size requires that slots settle within two hours. In CI
the first slot must settle before its day's deadline, which is more than a market day later.
"""

import json
import os
import socket
import time
from collections import Counter
from contextlib import ExitStack, closing
from functools import partial

import pytest
from tests.support.clock import clock_at, move_clock
from tests.support.contract_days import list_accepted
from tests.support.daemons import find_free_port, run_broker
from tests.support.failing_devices import (
    FAILURE_S,
    Device,
    Failure,
    Fault,
    Household,
    connect_publisher,
    create_http_source,
    write_member_table,
    write_operator_file,
)
from tests.support.node_runs import HOUR_S, at, count_verdicts, read_phase, read_value
from tests.support.request_counter import RequestCounter, serve_in_thread
from tests.support.running_community import Processes, set_up_meter
from tests.support.searches import IS_FULL, search, sized
from tests.support.trading_community import admit, day, init, run

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.store import MeterStore
from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.codec import decode
from gridpact.core.model import Phase, Quality, Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.corrections import divide_day
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import MemberDay, member_day_key
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.kernel.memory_state import PlainState
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node.engine.clock import compute_market_time_s
from gridpact.operations.view import read_ledger

OTHER_PROGRAM = os.environ.get("GRIDPACT_METER_PROGRAM")
"""The `gridpact` of another release, whose meter program runs against this server."""
SPEED = int(os.environ.get("GRIDPACT_METER_SPEED", sized(2400, 600)))
PROGRAMS, DAYS, FAILURES_PER_DAY = sized((4, 1, 5), (20, 3, 4))
MESSAGE_S = sized(HOUR_S, HOUR_S // 4)
"""Market time between two messages. An HTTP source is polled at most once in a real second."""
OPENING_H, WAIT_H, IDLE_H = sized((4, 3, 1), (8, 4, 4))
"""Market hours for the start of all processes, for late readings, and without any device."""
SLOTS = range(at(1), at(1 + DAYS), HOUR_S)

SETTINGS = """
device = "device.toml"
slot_minutes = 60
[mqtt]
host = "127.0.0.1"
port = {broker_port}
[orders]
key = "member.key"
[source]
import = ["taken"]
export = ["given"]
unit = "Wh"
time = "at"
"""
MQTT_SOURCE = 'topic = "devices/{member}"\n'
HTTP_SOURCE = 'kind = "http"\nurl = "http://127.0.0.1:{source_port}/{member}"\nevery_s = 1\n'


def plan_households():
    """Return the households with their failures. At full size, each fault hits both sources."""
    households = [Household(number) for number in range(1, PROGRAMS + 2)]
    faults = list(Fault)
    for index in range(DAYS * FAILURES_PER_DAY):
        start_s = at(1 + index // FAILURES_PER_DAY, 2 + 4 * (index % FAILURES_PER_DAY))
        households[index % PROGRAMS].failures.append(Failure(faults[index % len(faults)], start_s))
    return households


class Story:
    """The community's folders and processes."""

    def __init__(self, parent, stack):
        self.households = plan_households()
        times = range(SLOTS.start - HOUR_S, SLOTS.stop + 24 * HOUR_S, MESSAGE_S)
        self.devices = {home.member: Device(home, times) for home in self.households[:-1]}
        options = ["--rehearsal", SPEED, "--readings", "devices", "--local-validators", 4]
        options += ["--term", f"opening={OPENING_H}h", "--term", f"wait={WAIT_H}h"]
        # The rehearsal's clock stands still until its start, so the set-up may take any time.
        with clock_at(time.time() + HOUR_S):
            self.office = init(parent, "auction", *options)
        self.genesis = Office.open(self.office).genesis
        self.nodes = {path.name: path for path in locate_local_validators(self.office).iterdir()}
        self.nodes["operator"] = self.office
        self._web_port = find_free_port()
        self.relay = RequestCounter(self._web_port)
        http_source = create_http_source(self.devices, self.read_now_s)
        self._ports = {
            "relay_port": stack.enter_context(serve_in_thread(self.relay)),
            "source_port": stack.enter_context(serve_in_thread(http_source)),
            "broker_port": stack.enter_context(run_broker(parent)),
        }
        self._publisher = stack.enter_context(connect_publisher(self._ports["broker_port"]))
        self.processes = stack.enter_context(closing(Processes(parent)))
        self._running, self._subscribed, self._starts = set(), set(), Counter()

    def read_now_s(self):
        return compute_market_time_s(self.genesis, time.time())

    def set_up(self):
        """Admit the members and give each a device, then start the clock and the servers."""
        for name, folder in self.nodes.items():
            self.processes.start(name, "node", folder)
        admit(self.office, write_member_table(self.households))
        for home in self.households:
            port = self._ports["relay_port"]
            folder = set_up_meter(self.office, home.member, port, has_own_key=True)
            settings = SETTINGS + (MQTT_SOURCE if home.uses_mqtt else HTTP_SOURCE)
            (folder / "meter.toml").write_text(settings.format(member=home.member, **self._ports))
        for name in self.nodes:
            self.processes.stop(name)
        move_clock(self.genesis.rehearsal.wall_start_s)  # Only new processes follow this.
        for name in self.nodes:
            self.processes.start(name)
        self.processes.start("serve", "serve", self.office, "--port", self._web_port)
        self.processes.wait_until(self._is_serving)

    def run_devices_until(self, condition):
        """Run the meter programs and publish their messages until a condition holds."""

        def step():
            for member, device in self.devices.items():
                self._step(member, device, self.read_now_s())
            return condition()

        self.processes.wait_until(step)

    def stop_devices(self):
        while self._running:
            self.processes.kill(self._running.pop())

    def measure_work(self):
        """Return the market time, and the processor seconds and requests so far."""
        read = self.processes.read_processor_s
        work = {"serve_s": read("serve"), "validators_s": sum(map(read, self.nodes))}
        requests = self.relay.count_requests()
        return self.read_now_s(), Counter({**work, "requests": requests.total(), **requests})

    def list_stored(self, member):
        """Return the slots that a member's meter program has stored, by their start."""
        if "first reading" not in self.processes.read_log(member):
            return {}  # Otherwise this process and the program would race to create the store.
        path = self.office.parent / member / "meter.sqlite"
        with closing(MeterStore(path, Limits(HOUR_S, 100_000))) as store:
            return {slot.energy.start_s: slot for slot in store.since(0)}

    def _step(self, member, device, now_s):
        if device.household.find_fault(now_s) is Fault.KILL:
            if member in self._running:
                self._running.remove(member)
                self._subscribed.discard(member)
                self.processes.kill(member)
        elif member not in self._running:
            self._running.add(member)
            self._starts[member] = self._count_first_readings(member)
            settings = self.office.parent / member / "meter.toml"
            self.processes.start(member, "meter", "run", settings, program=OTHER_PROGRAM)
        elif member in self._subscribed:
            while device.advance(now_s):
                self._publisher.publish(f"devices/{member}", device.latest, qos=1)
        elif device.household.uses_mqtt:
            # The broker drops messages until the program has subscribed, so repeat the last one.
            self._publisher.publish(f"devices/{member}", device.latest)
            if self._count_first_readings(member) > self._starts[member]:
                self._subscribed.add(member)

    def _count_first_readings(self, member):
        has_log = (self.office.parent / f"{member}.log").exists()
        return self.processes.read_log(member).count("first reading") if has_log else 0

    def _is_serving(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self._web_port)) == 0


def compute_slot_costs(before, after):
    """Return the work per device and slot between two results of `Story.measure_work`."""
    device_slots = PROGRAMS * (after[0] - before[0]) / HOUR_S
    return {name: round(work / device_slots, 4) for name, work in (after[1] - before[1]).items()}


def read_phase_times(folder, phase):
    """Return the time of the block in which each slot entered a phase, by the slot's start."""
    times_s = {}
    with read_ledger(folder / LEDGER) as view:
        for row in view.store.all_transactions():
            envelope = decode(Envelope, row.envelope)
            is_move = (envelope.kind, row.verdict) == (Kind.PHASE, Verdict.ACCEPTED)
            if is_move and (body := decode(MovePhase, envelope.public)).phase == phase:
                starts = (body.first_start_s + index * HOUR_S for index in range(body.slots))
                times_s |= dict.fromkeys(starts, view.store.record(row.height).time_s)
    return times_s


def read_signed(folder, member):
    """Return the latest reading that the ledger has accepted from a device, by the slot's start."""
    accepted = list_accepted(folder, Kind.READING, f"{member}-meter1")
    return {body.slot_start_s: reading for body, reading in accepted if body.slot_start_s in SLOTS}


def read_billed_wh(folder):
    """Return the import and export that each member is billed for in each slot."""
    state, billed = PlainState(LEAVES.values()), {}
    with read_ledger(folder / LEDGER) as view:
        (market,) = view.genesis.markets
        for key in view.keys(""):
            state.put(key, Entry(view.value(key), b"", 0, b""))
    draft = state.draft(0)
    for number in range(1, DAYS + 1):
        prices = draft.require(day_prices_key(MARKET, str(day(number))), DayPrices)
        divided = divide_day(draft, market, DayReadings.read(draft, MARKET, prices))
        for member, shares in divided.corrected.items():
            billed.setdefault(member, []).extend(tuple(share.energy[:2]) for share in shares)
    return billed


def add_up(pairs):
    """Return the total import and the total export."""
    return tuple(map(sum, zip((0, 0), *pairs, strict=True)))


def check_device(story, home):
    """Check that a device has invented no energy, and that its measured slots are true."""
    stored = {s: slot for s, slot in story.list_stored(home.member).items() if s in SLOTS}
    assert list(stored) == list(SLOTS)
    energies = {s: (slot.energy.import_wh, slot.energy.export_wh) for s, slot in stored.items()}
    truth = {start_s: home.compute_counted_wh(start_s) for start_s in SLOTS}
    measured = {s for s, slot in stored.items() if slot.energy.quality == Quality.MEASURED}
    assert {s: energies[s] for s in measured} == {s: truth[s] for s in measured}
    # A fault may spoil the slot before it, and lasts until a second message confirms its end.
    spoiled = {
        start_s
        for start_s in SLOTS
        for failure in home.failures
        if start_s - failure.start_s >= -HOUR_S
        # A new meter's register is lower, so the day after it is in doubt too.
        if start_s - failure.start_s - 24 * HOUR_S * (failure.fault is Fault.EXCHANGE)
        <= FAILURE_S + MESSAGE_S
    }
    assert set(SLOTS) - spoiled <= measured
    counted_wh, true_wh = add_up(energies.values()), add_up(truth.values())
    if any(failure.fault is Fault.EXCHANGE for failure in home.failures):
        assert all(counted <= true for counted, true in zip(counted_wh, true_wh, strict=True))
    else:
        assert counted_wh == true_wh
    signed = read_signed(story.office, home.member)
    for start_s in (s for s, slot in stored.items() if slot.outcome == "sent"):
        assert (signed[start_s].import_wh, signed[start_s].export_wh) == energies[start_s]


def count_wrong_slots(billed, households):
    """Return the number of slots in which a member is not billed for the true energy."""
    return +Counter(
        {
            home.member: sum(
                energy_wh != home.compute_energy_wh(start_s)
                for start_s, energy_wh in zip(SLOTS, billed[home.member], strict=True)
            )
            for home in households
        }
    )


def show(**figures):
    print(json.dumps(figures))  # noqa: T201 - shown with -s, and after a failure


@pytest.fixture
def story(tmp_path):
    with ExitStack() as stack:
        yield Story(tmp_path, stack)


@search
def test_slots_settle_although_devices_fail_and_the_file_makes_every_bill_true(story, tmp_path):
    office, households = story.office, story.households

    def has_come(time_s):
        return story.read_now_s() >= time_s

    story.set_up()
    story.run_devices_until(partial(has_come, SLOTS.start))
    first_work = story.measure_work()
    for start_s in SLOTS:
        story.run_devices_until(partial(has_come, start_s + HOUR_S))
    show(with_devices=compute_slot_costs(first_work, story.measure_work()))
    story.run_devices_until(lambda: read_phase(office, SLOTS[-1]) == Phase.FINAL)
    if not OTHER_PROGRAM:  # Opening its store would migrate it.
        story.run_devices_until(
            lambda: all(SLOTS.stop in story.list_stored(m) for m in story.devices)
        )
    story.stop_devices()
    first_work = story.measure_work()
    story.processes.wait_until(partial(has_come, first_work[0] + IDLE_H * HOUR_S))
    show(without_devices=compute_slot_costs(first_work, story.measure_work()))
    billed_before = read_billed_wh(office)

    run(
        "community", "import", office, write_operator_file(tmp_path / "grid.csv", households, SLOTS)
    )
    run("community", "answer", office, "device-readings", "replace")
    story.processes.close()

    settled_s = read_phase_times(office, Phase.SETTLED)
    delays_min = sorted((settled_s[start_s] - start_s - HOUR_S) // 60 for start_s in SLOTS)
    signed = {home.member: read_signed(office, home.member) for home in households}
    show(
        settled_after_min={"median": delays_min[len(SLOTS) // 2], "max": delays_min[-1]},
        signed=Counter(r.quality.name for slots in signed.values() for r in slots.values()),
        wrong_before_file=count_wrong_slots(billed_before, households),
        verdicts={verdict.name: count for verdict, count in count_verdicts(office).items()},
    )
    delivered_s = read_phase_times(office, Phase.DELIVERED)
    assert settled_s[SLOTS[0]] < max(at(2, WAIT_H), delivered_s[at(1, 23)] + HOUR_S)
    if IS_FULL:
        assert all(settled_s[start_s] <= start_s + 3 * HOUR_S for start_s in SLOTS)
        assert all(len(signed[member]) >= 0.9 * len(SLOTS) for member in story.devices)
    assert any(signed.values())
    assert not signed[households[-1].member]
    for home in households:
        # Whatever the market estimated in the meantime, the device's last word is billed.
        for start_s, reading in signed[home.member].items():
            billed_wh = billed_before[home.member][SLOTS.index(start_s)]
            assert billed_wh == (reading.import_wh, reading.export_wh), (home.member, start_s)
        if not OTHER_PROGRAM and home.member in story.devices:
            check_device(story, home)

    assert count_wrong_slots(billed_before, households)
    assert not count_wrong_slots(read_billed_wh(office), households)
    for home in households:
        for number in range(1, DAYS + 1):
            key = member_day_key(home.member, MARKET, str(day(number)))
            points = read_value(office, key, MemberDay).points
            true_wh = map(home.compute_energy_wh, range(at(number), at(number + 1), HOUR_S))
            assert add_up((p.taken_wh, p.given_wh) for p in points) == add_up(true_wh)
    assert json.loads(run("ledger", "audit", office / LEDGER, "--json"))["ok"]
