"""What a decision costs while nothing goes wrong: messages, bytes and simulated time."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from random import Random
from statistics import median

from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import Decide, Finality
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.network import NetworkPlan, delays, slowest_us
from gridpact.lab.simulator.schedule import Plan, pace_of
from gridpact.lab.simulator.trial import Trial
from gridpact.lab.simulator.world import World

DELAY_US = 10_000
"""Mean time of a message on its way; each takes from half to one and a half times as long."""
DISK_US = 1000
"""Mean time of a write."""
CLIENTS = 4
PAYLOAD_BYTES = 1000
"""Of a request; each is decided by itself."""
THINK_US = 1000
"""Mean pause of a client between two requests."""
WARM_DECISIONS = 2
"""Not counted: the first leader is being elected."""
DECISIONS_MIN, DECISIONS_MAX = 2, 40
"""That are measured: the most, unless that takes more messages than the next line allows."""
MESSAGES_MAX = 40_000
STEP_US = 5000
LIMIT_US = 60_000_000
"""A run without enough decisions ends here."""


@dataclass(frozen=True, slots=True)
class Cost:
    """A protocol with so many members; times are simulated."""

    protocol: str
    members: int
    decisions: int
    """That were measured."""
    messages: float
    """Per decision, between all members."""
    sent_kb: float
    """Per decision, between all members."""
    latency_ms: float
    """Median, from the request until the member that took it has executed it."""
    everywhere_ms: float
    """Median, from the request until all members have executed it."""
    per_s: float
    """Decisions a second."""
    finality: Finality | None
    """What a decision is worth; None without one."""


class Recorder:
    """Notes when decisions are executed, and what was sent until then."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.sent_bytes = 0
        self.marks: list[tuple[int, int, int]] = []
        """(time in microseconds, messages, bytes) at each decision, when the first host has it."""
        self.executed: dict[bytes, list[int]] = {}
        """Times at which hosts executed a payload, in microseconds."""
        self.finality: Finality | None = None
        world.executed, world.sent = self._executed, self._sent

    def _sent(self, _at_us: int, _sender: str, _receiver: str, data: bytes) -> None:
        self.sent_bytes += len(data)

    def _executed(self, _: Host, effect: Decide) -> None:
        world = self._world
        times = self.executed.setdefault(effect.payload, [])
        if not times:
            self.marks.append((world.now_us, world.messages, self.sent_bytes))
        times.append(world.now_us)
        self.finality = effect.finality


def plan_for(protocol: str, members: int, seed: int) -> Plan:
    """Return a run without faults: the network and the workload are the same for all protocols.

    Members of weighted Raft have 1, 2 or 3 votes. Flexible Raft decides with a quarter of them.
    """
    tables = delays("uniform", DELAY_US, members, Random(f"{seed}/{members}/network"))
    one_way_ms = -(-(slowest_us(tables) + 3 * DISK_US) // 1000)
    rules, unit_ms = pace_of(protocol, Profile.HARDENED, one_way_ms, members // 4 + 1)
    weighted = protocol == "weighted-raft"
    return Plan(
        protocol,
        Profile.HARDENED,
        seed,
        {f"n{place}": 1 + place % 3 * weighted for place in range(members)},
        spare=0,
        rules=rules,
        unit_ms=unit_ms,
        network=NetworkPlan("uniform", tables, ordered=False, lost=0.0, duplicated=0.0),
        disk_us=DISK_US,
        ppm=(0,) * members,
        clients=CLIENTS,
        reads=0.0,
        payload_bytes=PAYLOAD_BYTES,
        think_us=THINK_US,
        compact_every=0,
        actions=(),
        active_us=LIMIT_US,
    )


def measure(protocol: str, members: int, seed: int) -> Cost:
    """Let a group decide some requests, and return what a decision took.

    Raises:
        Violation: a property of the protocol does not hold.
    """
    trial = Trial(plan_for(protocol, members, seed))
    world = trial.world
    recorder = Recorder(world)
    trial.start()
    while world.now_us < LIMIT_US:
        world.run(world.now_us + STEP_US)
        measured = len(recorder.marks) - WARM_DECISIONS - 1
        is_long = world.messages >= MESSAGES_MAX
        if measured >= (DECISIONS_MIN if is_long else DECISIONS_MAX):
            break
    last = len(recorder.marks) - 1
    marks = recorder.marks[WARM_DECISIONS:]
    payloads = set(list(recorder.executed)[WARM_DECISIONS:last])
    while (
        any(len(recorder.executed[each]) < members for each in payloads) and world.now_us < LIMIT_US
    ):
        world.run(world.now_us + STEP_US)
    asked = [each for each in trial.clients.operations if each.payload in payloads]
    count = len(marks) - 1
    if count < 1:
        return Cost(protocol, members, 0, inf, inf, inf, inf, 0.0, None)
    (first_us, first_messages, first_bytes), (last_us, messages, sent_bytes) = marks[0], marks[-1]
    everywhere = [
        max(times) - each.began_us if len(times) >= members else inf
        for each in asked
        for times in [recorder.executed[each.payload]]
    ]
    return Cost(
        protocol,
        members,
        count,
        messages=(messages - first_messages) / count,
        sent_kb=(sent_bytes - first_bytes) / count / 1000,
        latency_ms=median(each.ended_us - each.began_us for each in asked) / 1000,
        everywhere_ms=median(everywhere) / 1000,
        per_s=count * 1_000_000 / max(1, last_us - first_us),
        finality=recorder.finality,
    )
