"""Comparison of all consensus protocols: runs them in parallel and builds the report."""

from collections.abc import Callable, Sequence
from concurrent.futures import Future, as_completed
from typing import Any

from gridpact.consensus.state_machine import Finality
from gridpact.lab.simulator.schedule import DPOS_NAME, PROTOCOLS
from gridpact.node.runtime.workers import worker_pool
from gridpact.papers.page import Progress, Study, Table, short
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.protocols import faults, steady_state
from gridpact.papers.protocols.faults import FaultTolerance, measure_fault_tolerance
from gridpact.papers.protocols.steady_state import Cost, measure

SIZES = (4, 7, 31, 100)
PLAIN_MAX = 31
"""Largest group for `dpos`, which needs two full rotations to commit and is too slow beyond it."""
SEED = 1
NUMBERS = "consensus.json"
COLOURS = "abcde"
COST_HEAD = ("protocol", "members", "messages", "kB", "ms", "ms to all", "per s")
COST_NOTES = (
    "Messages and kB are totals of all members per decision. ms: median simulated latency from a "
    "request until the member that received it has executed it; ms to all: until all members have. "
    "per s: decisions per simulated second, with one request each, while "
    f"{steady_state.CLIENTS} clients send {steady_state.PAYLOAD_BYTES:,} bytes each. Members of "
    "weighted-raft have 1, 2 or 3 votes; flexible-raft commits with a quarter of its members. dpos "
    f"runs with up to {PLAIN_MAX} members, because it commits only after two full rotations."
)
FAULT_HEAD = ("protocol", "final", "crashes", "Byzantine", "delay", "partition")
FAULT_NOTES = (
    "final: when a commit becomes irreversible. crashes: the number that the group survives, "
    "starting with the leader. Byzantine: the number of members, a minority, that can send "
    "conflicting messages to two halves of the others without causing a fork; in Raft, the leader "
    "does so. delay: the outcome with the same Byzantine members if messages between the halves "
    f"take {faults.LATE_TIMES} times as long; sdbft assumes bounded delays. partition: the outcome "
    f"if the leader and {faults.MEMBERS // 2 - 1} others are cut off. The group goes on, waits "
    "until the fault ends, stops permanently, or forks."
)
FINAL: dict[Finality | None, str] = {
    Finality.CRASH: "at once",
    Finality.BYZANTINE: "at once",
    Finality.SYNCHRONOUS: "after 2 delta",
    Finality.PROBABILISTIC: f"after {2 * faults.MEMBERS} blocks",
}


def build_report(costs: Sequence[Cost], tolerances: Sequence[FaultTolerance]) -> Study:
    """Build the report; both arguments are in the order of `PROTOCOLS`."""
    finality = {cost.protocol: cost.finality for cost in costs}
    cost_rows = [
        (
            cost.protocol,
            str(cost.members),
            short(cost.messages),
            short(cost.sent_kb),
            short(cost.latency_ms),
            short(cost.everywhere_ms),
            short(cost.per_s),
        )
        for cost in costs
    ]
    fault_rows = [
        (
            result.protocol,
            FINAL.get(finality.get(result.protocol), "n/a"),
            str(result.crashes),
            str(result.liars),
            result.late,
            result.partition,
        )
        for result in tolerances
    ]
    return Study(
        "consensus",
        "Consensus protocols on one network",
        "",
        [
            Table(
                f"Faults that {faults.MEMBERS} members tolerate",
                FAULT_HEAD,
                fault_rows,
                FAULT_NOTES,
            ),
            Table("Cost of a decision", COST_HEAD, cost_rows, COST_NOTES),
            _plot(costs, "messages", "Messages per decision", lambda cost: cost.messages),
            _plot(costs, "bytes", "Kilobytes per decision", lambda cost: cost.sent_kb),
            _plot(costs, "latency", "Milliseconds to a decision", lambda cost: cost.latency_ms),
            _plot(costs, "throughput", "Decisions per second", lambda cost: cost.per_s),
        ],
        {
            "seed": SEED,
            "costs": costs,
            "faults_members": faults.MEMBERS,
            "faults": tolerances,
        },
        numbers_file=NUMBERS,
    )


def _plot(costs: Sequence[Cost], name: str, title: str, value: Callable[[Cost], float]) -> Plot:
    lines = []
    for index, protocol in enumerate(PROTOCOLS):
        series = [cost for cost in costs if cost.protocol == protocol]
        cycle, colour = divmod(index, len(COLOURS))
        xs, ys = [cost.members for cost in series], [value(cost) for cost in series]
        lines.append(Line(protocol, xs, ys, COLOURS[colour], dashed=bool(cycle), marks=True))
    return draw_lines(name, title, "", ("members", title.lower()), lines, log_y=True)


def compare_protocols(progress: Progress) -> Study:
    """Measure all protocols, with one task per protocol and group size."""
    runs = [
        (protocol, size)
        for size in sorted(SIZES, reverse=True)  # the longest first
        for protocol in PROTOCOLS
        if protocol != DPOS_NAME or size <= PLAIN_MAX
    ]
    with worker_pool() as pool:
        costs = [pool.submit(measure, protocol, size, SEED) for protocol, size in runs]
        tolerances = [pool.submit(measure_fault_tolerance, protocol) for protocol in PROTOCOLS]
        tasks: list[Future[Any]] = [*costs, *tolerances]
        for number, task in enumerate(as_completed(tasks), 1):
            task.result()
            progress(number, len(tasks))
    order = {protocol: index for index, protocol in enumerate(PROTOCOLS)}
    ordered = sorted(
        (future.result() for future in costs), key=lambda cost: (order[cost.protocol], cost.members)
    )
    return build_report(ordered, [future.result() for future in tolerances])
