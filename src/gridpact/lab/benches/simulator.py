"""Benchmark of the simulator's messages per second on one core, with all checkers enabled."""

from time import process_time

from gridpact.consensus.raft import Profile
from gridpact.core.errors import invariant
from gridpact.lab.simulator import PROTOCOLS, Plan, Trial, plan_of

SEEDS = 40
ROUNDS = 5
"""Number of repetitions; the fastest counts, because other processes share the machine."""


def bench_simulator() -> dict[str, dict[str, float | int]]:
    """Run seeds of every protocol in this process, with faults, clients and checkers.

    Returns:
        For each protocol, messages per second and seeds per minute of CPU time. The baseline runs
        the same worlds without checkers, and `ratio` is the share of its rate that remains.
    """
    return {f"{protocol}, {SEEDS} seeds": _measure(protocol) for protocol in PROTOCOLS}


def _measure(protocol: str) -> dict[str, float | int]:
    plans = [plan_of(protocol, Profile.HARDENED, seed) for seed in range(SEEDS)]
    best, bare = (
        min(run(plans) for _ in range(ROUNDS))
        for run in (_time_with_checkers, _time_without_checkers)
    )
    per_message_s, messages, seconds = best
    baseline_s = bare[0] * messages
    return {
        "messages": messages,
        "messages_per_s": 1 / per_message_s,
        "seeds_per_min": 60 * SEEDS / seconds,
        "baseline_messages_per_s": 1 / bare[0],
        "baseline_s": baseline_s,
        "ours_s": seconds,
        "ratio": baseline_s / seconds,
    }


def _time_with_checkers(plans: list[Plan]) -> tuple[float, int, float]:
    """Time complete runs and return (seconds per message, messages, seconds)."""
    started, messages = process_time(), 0
    for plan in plans:
        outcome = Trial(plan).run()
        invariant(outcome.rule == "", f"seed {plan.seed}: {outcome.rule}")
        messages += outcome.messages
    seconds = process_time() - started
    return seconds / messages, messages, seconds


def _time_without_checkers(plans: list[Plan]) -> tuple[float, int, float]:
    """Time each plan's fault period with the invariant checkers switched off."""
    started, messages = process_time(), 0
    for plan in plans:
        world = Trial(plan).world
        world.checker = None
        for host in world.hosts:
            world.start(host)
        world.run(plan.active_us)
        messages += world.messages
    seconds = process_time() - started
    return seconds / messages, messages, seconds
