"""Simulation campaigns: run many seeds in parallel, shrink failures and give replay commands."""

from collections.abc import Callable, Collection, Sequence
from concurrent.futures import as_completed
from dataclasses import dataclass, field, replace
from time import perf_counter

from gridpact.consensus.raft import Profile
from gridpact.lab.simulator.byzantine import with_twins
from gridpact.lab.simulator.faults import IDLE
from gridpact.lab.simulator.idle import IdleTrial, has_idle_timers, with_idle_spells
from gridpact.lab.simulator.levels import LevelsTrial
from gridpact.lab.simulator.rollbacks import RollbackOutcome, RollbackTrial, with_rollbacks
from gridpact.lab.simulator.schedule import (
    CHAINS_NAME,
    KEYS_NAME,
    SEATS_NAME,
    Plan,
    plan_of,
    traits_of,
)
from gridpact.lab.simulator.seats import SeatsTrial
from gridpact.lab.simulator.seats.raft import RaftSeatsTrial
from gridpact.lab.simulator.subjects import MakeReplica
from gridpact.lab.simulator.trial import LIVENESS, Trial, TrialOutcome, run_plan
from gridpact.node.runtime.workers import worker_pool

CHUNK = 10
"""Number of seeds per worker task."""
TRIALS_MAX = 60
"""Maximum number of runs spent on shrinking one schedule."""
SHRUNK_MAX = 5
"""Number of findings per category that are shrunk; the rest are only listed."""


@dataclass(frozen=True, slots=True)
class Request:
    """A protocol to simulate and the faults to inject."""

    protocol: str
    profile: Profile
    kinds: tuple[str, ...] | None = None
    """Kinds of faults to inject; None means all."""
    keep: tuple[int, ...] | None = None
    """Indices of the scheduled actions to keep; None means all."""
    stop_ms: int | None = None
    """End of the fault period, in simulated milliseconds."""
    twins: bool = False
    """Whether one voter runs twice with the same key."""
    rollbacks: bool = False
    """Whether four validators run with signing guards, and one of them is rolled back."""
    seats: bool = False
    """Whether a ledger admits and removes validators, and changes their weights and keys."""

    def plan(self, seed: int) -> Plan:
        """Return the group, network, workload and faults that a seed determines."""
        plan = plan_of(self.protocol, self.profile, seed, self.kinds, seats=self.seats)
        if self._has_idle_spells(seed):
            return with_idle_spells(plan)
        return with_rollbacks(plan) if self.rollbacks else plan

    def _has_idle_spells(self, seed: int) -> bool:
        """Return whether a seed ends idle. The even seeds are healed under load instead."""
        is_plain = not (self.twins or self.rollbacks or self.seats)
        is_wanted = seed % 2 == 1 and (self.kinds is None or IDLE in self.kinds)
        return is_plain and is_wanted and has_idle_timers(self.protocol, self.profile)

    def run(self, seed: int, replica: MakeReplica | None = None) -> TrialOutcome:
        """Simulate the protocol under the faults that a seed determines, and return the outcome."""
        plan = with_twins(self.plan(seed)) if self.twins else self.plan(seed)
        kinds = {CHAINS_NAME: LevelsTrial, SEATS_NAME: SeatsTrial, KEYS_NAME: SeatsTrial}
        kind = RollbackTrial if self.rollbacks else kinds.get(self.protocol, Trial)
        if self.seats:
            kind = SeatsTrial if plan.rules is None else RaftSeatsTrial
        elif self._has_idle_spells(seed):
            kind = IdleTrial
        return run_plan(plan, self.keep, self.stop_ms, replica, kind)

    def replay(
        self, seed: int, keep: Collection[int] | None = None, stop_ms: int | None = None
    ) -> str:
        """Return the command that reproduces a run."""
        words = ["gridpact lab consensus", self.protocol, "--profile", self.profile.value]
        words += ["--seeds", f"{seed}:{seed + 1}"]
        if self.kinds is not None:
            words += ["--faults", ",".join(self.kinds)]
        if self.twins:
            words.append("--twins")
        if self.rollbacks:
            words.append("--rollbacks")
        if self.seats:
            words.append("--seats")
        keep = self.keep if keep is None else keep
        if keep is not None:
            words += ["--keep", ",".join(map(str, keep)) or "none"]
        stop_ms = self.stop_ms if stop_ms is None else stop_ms
        if stop_ms is not None:
            words += ["--stop-ms", str(stop_ms)]
        return " ".join(words)


@dataclass(frozen=True, slots=True)
class Finding:
    """A violated property and the commands that reproduce it."""

    seed: int
    property: str
    words: str
    replay: str
    shrunk: str
    """Command with the shortest failing schedule found; empty if shrinking was skipped."""
    schedule: tuple[str, ...]
    """Faults of the shrunk schedule."""


@dataclass(slots=True)
class Report:
    """Totals and violations of a simulation campaign over a range of seeds."""

    request: Request
    first: int
    end: int
    """First seed not run."""
    messages: int = 0
    seconds: float = 0.0
    elections: int = 0
    decided: int = 0
    acknowledged: int = 0
    violations: list[Finding] = field(default_factory=list)
    liveness_failures: list[Finding] = field(default_factory=list)
    outside_model: list[Finding] = field(default_factory=list)
    """Violations outside the protocol's fault model, due to Byzantine replicas or late messages."""
    healed_units_max: float = 0.0
    """Longest recovery time after healing, in minimum election timeouts."""
    joins: int = 0
    removals: int = 0
    rotations: int = 0
    reweightings: int = 0
    seeds_with_both: int = 0
    """Number of seeds in which a validator joined and one was removed."""
    rollbacks: int = 0
    """Number of times that a rolled-back validator fell silent."""


def shrink(request: Request, seed: int, rule: str, replica: MakeReplica | None = None) -> Request:
    """Return a request that still violates `rule`, with fewer actions and a shorter run."""
    plan = request.plan(seed)
    tries = 0

    def still_fails(candidate: Request) -> bool:
        nonlocal tries
        tries += 1
        return tries <= TRIALS_MAX and candidate.run(seed, replica).rule == rule

    kept = list(range(len(plan.actions)) if request.keep is None else request.keep)
    size = max(1, len(kept) // 2)
    while size:
        index = 0
        while index < len(kept):
            fewer = kept[:index] + kept[index + size :]
            if still_fails(replace(request, keep=tuple(fewer))):
                kept = fewer
            else:
                index += size
        size //= 2
    shortest = replace(request, keep=tuple(kept))
    stop_ms = plan.active_us // 1000
    while stop_ms > 1 and still_fails(shorter := replace(shortest, stop_ms=stop_ms // 2)):
        shortest, stop_ms = shorter, stop_ms // 2
    return shortest


def _run_chunk(request: Request, seeds: Sequence[int]) -> list[TrialOutcome]:
    """Run seeds in a process of the pool."""
    return [request.run(seed) for seed in seeds]


def simulate(
    request: Request,
    first: int,
    end: int,
    *,
    workers: int | None = None,
    progress: Callable[[int, int], None] = lambda _done, _total: None,
) -> Report:
    """Run every seed in the range from `first` to `end`, excluding `end`.

    Args:
        workers: number of worker processes; None means one per core, 0 runs in this process.
    """
    started = perf_counter()
    report = Report(request, first, end)
    chunks = [range(at, min(at + CHUNK, end)) for at in range(first, end, CHUNK)]
    outcomes: list[TrialOutcome] = []
    if workers == 0 or len(chunks) == 1:
        for chunk in chunks:
            outcomes += _run_chunk(request, chunk)
            progress(len(outcomes), end - first)
    else:
        with worker_pool(workers) as pool:
            for task in as_completed([pool.submit(_run_chunk, request, c) for c in chunks]):
                outcomes += task.result()
                progress(len(outcomes), end - first)
    for outcome in sorted(outcomes, key=lambda outcome: outcome.seed):
        report.messages += outcome.messages
        report.elections += outcome.elections
        report.decided += outcome.decided
        report.acknowledged += outcome.acknowledged
        report.healed_units_max = max(report.healed_units_max, outcome.healed_units)
        report.rollbacks += outcome.rollbacks if isinstance(outcome, RollbackOutcome) else 0
        report.joins += outcome.joins
        report.removals += outcome.removals
        report.rotations += outcome.rotations
        report.reweightings += outcome.reweightings
        report.seeds_with_both += bool(outcome.joins and outcome.removals)
        if outcome.rule:
            _record_finding(report, outcome)
    report.seconds = perf_counter() - started
    return report


def _record_finding(report: Report, outcome: TrialOutcome) -> None:
    request, plan = report.request, report.request.plan(outcome.seed)
    forks_late = traits_of(request.protocol, request.profile).forks_late
    if (request.twins and not plan.tolerates_byzantine) or (forks_late and plan.is_late):
        findings = report.outside_model
    elif outcome.rule == LIVENESS:
        findings = report.liveness_failures
    else:
        findings = report.violations
    shrunk, schedule = "", tuple[str, ...]()
    if len(findings) < SHRUNK_MAX and request.keep is None:
        shorter = shrink(request, outcome.seed, outcome.rule)
        shrunk = shorter.replay(outcome.seed)
        schedule = tuple(str(plan.actions[number]) for number in shorter.keep or ())
    findings.append(
        Finding(
            outcome.seed,
            outcome.rule,
            outcome.words,
            request.replay(outcome.seed),
            shrunk,
            schedule,
        )
    )
