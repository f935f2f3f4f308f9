"""Cost of a commit in fault-free operation: messages, bytes and simulated time."""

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
"""Mean message delay; individual delays range from 0.5 to 1.5 times the mean."""
DISK_US = 1000
"""Mean duration of a disk write."""
CLIENTS = 4
PAYLOAD_BYTES = 1000
"""Size of a request; requests are not batched."""
THINK_US = 1000
"""Mean pause of a client between two requests."""
WARM_DECISIONS = 2
"""Warm-up commits, which are excluded because they include the first election."""
DECISIONS_MIN, DECISIONS_MAX = 2, 40
"""Bounds of the number of measured commits; runs stop early after `MESSAGES_MAX` messages."""
MESSAGES_MAX = 40_000
STEP_US = 5000
LIMIT_US = 60_000_000
"""A run without enough decisions ends here."""


@dataclass(frozen=True, slots=True)
class Cost:
    """Cost of a protocol at one group size; times are simulated."""

    protocol: str
    members: int
    decisions: int
    """Number of measured commits."""
    messages: float
    """Messages per commit, between all members."""
    sent_kb: float
    """Traffic per commit, between all members."""
    latency_ms: float
    """Median time from a request until the member that received it has executed it."""
    everywhere_ms: float
    """Median time from a request until all members have executed it."""
    per_s: float
    """Commits per second."""
    finality: Finality | None
    """Finality guarantee of a commit; None if nothing was committed."""


class Recorder:
    """Records when commits are executed and the traffic up to each."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.sent_bytes = 0
        self.marks: list[tuple[int, int, int]] = []
        """(time in microseconds, messages, bytes) at the first execution of each commit."""
        self.executed: dict[bytes, list[int]] = {}
        """Times at which hosts executed a payload, in microseconds."""
        self.finality: Finality | None = None
        world.executed, world.sent = self._on_execute, self._on_send

    def _on_send(self, _at_us: int, _sender: str, _receiver: str, data: bytes) -> None:
        self.sent_bytes += len(data)

    def _on_execute(self, _: Host, effect: Decide) -> None:
        world = self._world
        times = self.executed.setdefault(effect.payload, [])
        if not times:
            self.marks.append((world.now_us, world.messages, self.sent_bytes))
        times.append(world.now_us)
        self.finality = effect.finality


def plan_for(protocol: str, members: int, seed: int) -> Plan:
    """Return a fault-free plan, with the same network and workload for all protocols.

    Members of weighted Raft have 1, 2 or 3 votes. Flexible Raft commits with a quarter of the
    members.
    """
    tables = delays("uniform", DELAY_US, members, Random(f"{seed}/{members}/network"))
    one_way_ms = -(-(slowest_us(tables) + 3 * DISK_US) // 1000)
    rules, unit_ms = pace_of(protocol, Profile.HARDENED, one_way_ms, members // 4 + 1)
    weighted = protocol == "weighted-raft"
    return Plan(
        protocol,
        Profile.HARDENED,
        seed,
        {f"n{index}": 1 + index % 3 if weighted else 1 for index in range(members)},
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
    """Let a group commit a series of requests, and return the cost per commit.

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
        any(len(recorder.executed[payload]) < members for payload in payloads)
        and world.now_us < LIMIT_US
    ):
        world.run(world.now_us + STEP_US)
    requests = [request for request in trial.clients.operations if request.payload in payloads]
    count = len(marks) - 1
    if count < 1:
        return Cost(protocol, members, 0, inf, inf, inf, inf, 0.0, None)
    (first_us, first_messages, first_bytes), (last_us, messages, sent_bytes) = marks[0], marks[-1]
    everywhere = [
        max(times) - request.began_us if len(times) >= members else inf
        for request in requests
        for times in [recorder.executed[request.payload]]
    ]
    return Cost(
        protocol,
        members,
        count,
        messages=(messages - first_messages) / count,
        sent_kb=(sent_bytes - first_bytes) / count / 1000,
        latency_ms=median(request.ended_us - request.began_us for request in requests) / 1000,
        everywhere_ms=median(everywhere) / 1000,
        per_s=count * 1_000_000 / max(1, last_us - first_us),
        finality=recorder.finality,
    )
