"""State machine of outsourced trace jobs, advanced at barriers by market time.

Transactions only record a package, result or judgement in their sender's own field. All
consequences follow here, so the order of transactions within a phase does not matter.

The ledger stores the inputs of `ledger.settlement.arbitration`, not its state. Each barrier replays
all inputs in hiring order and executes only the new effects. Recorded inputs never change, so the
effects of an earlier replay are always a prefix of those of a later one.

Source: [SUN23], section 4.3. Ours: the deadlines; a provider that is blacklisted when its turn
comes counts as absent; a grid operator that fails to judge pays every provider that responded.
"""

from collections.abc import Sequence
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Clock
from gridpact.core.model.trace_jobs import (
    ProviderStanding,
    TraceJob,
    TraceMode,
    TraceNeed,
    TracePayment,
    TraceRun,
    TraceState,
    TraceTerms,
)
from gridpact.core.units import INT64_MAX, SECONDS_PER_DAY
from gridpact.ledger.kernel import AmountOverflowError, Draft, Leg, account_key
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import CLOCK, ended_job_key, provider_key
from gridpact.ledger.settlement.arbitration import (
    CENTRE,
    GRID,
    Effect,
    Hire,
    Job,
    Mode,
    Pay,
    ProviderResponse,
    ProviderTimeout,
    Stage,
    Strike,
    exposure,
    start,
    step,
)
from gridpact.ledger.settlement.provider_reputation import Standings

CYCLE_S = SECONDS_PER_DAY
"""Length of a blacklist cycle: one UTC day of market time."""
_MODES = {TraceMode.DOUBLE: Mode.DOUBLE, TraceMode.RESIDUAL: Mode.RESIDUAL}
_STATES = {
    Stage.FIRST: TraceState.FIRST,
    Stage.AGAIN: TraceState.AGAIN,
    Stage.THIRD: TraceState.THIRD,
    Stage.CENTRE: TraceState.CENTRE,
    Stage.ACCEPTED: TraceState.ACCEPTED,
    Stage.TIMED_OUT: TraceState.NO_RESULT,
}


class BarrierState(NamedTuple):
    """The market time and provider standings at a barrier."""

    closed_s: int
    """Market time: start of the latest slot of the job's market whose gate has closed."""
    phase: int
    """Number of the barrier."""
    standings: Standings
    """Strikes and blacklisting of the job's providers."""
    cycle: int


class ReplayResult(NamedTuple):
    """The result of replaying the arbitration over the recorded inputs."""

    job: Job[int]
    effects: tuple[Effect, ...]
    judged: bool
    """False if the arbitration stopped at a judgement that has not been submitted."""


def escrow_nano(terms: TraceTerms) -> int:
    """Return the maximum cost of a job to the grid operator."""
    return exposure(_MODES[terms.mode], terms.fee_nano, terms.centre_cost_nano)


def cycle_of(clock: Clock) -> int:
    """Return the current blacklist cycle, according to the market that is furthest ahead."""
    return max(clock.closed_s) // CYCLE_S


def standings_of(draft: Draft, providers: Sequence[str]) -> Standings:
    """Return strikes and blacklisting of some providers."""
    stored = {
        name: standing
        for name in providers
        if (standing := draft.get(provider_key(name), ProviderStanding)) is not None
    }
    return Standings(
        {name: standing.strikes for name, standing in stored.items() if standing.strikes},
        {
            name: standing.back_in_cycle
            for name, standing in stored.items()
            if standing.back_in_cycle
        },
    )


def move_jobs(draft: Draft, rules: Rules) -> None:
    """Advance every open job as far as possible, in key order.

    A job whose payments would overflow 64 bits is left unchanged until the next barrier, so that no
    account balance can block a phase.
    """
    clock = draft.require(CLOCK, Clock)
    cycle = cycle_of(clock)
    for key in draft.group("tracing"):
        job = draft.require(key, TraceJob)
        standings = standings_of(draft, job.terms.providers)
        closed_s = clock.closed_s[rules.places[job.market]]
        moved = advance(job, BarrierState(closed_s, draft.phase, standings, cycle))
        if moved == job:
            continue
        _, grid_company, nonce = key.split("/")
        try:
            draft.post(*_legs(grid_company, job, moved))
        except AmountOverflowError:
            continue
        for name in moved.strikes[len(job.strikes) :]:
            standings = standings.struck(name, cycle)
            standing = ProviderStanding(
                standings.strikes.get(name, 0), standings.back_in_cycle.get(name, 0)
            )
            draft.put(provider_key(name), standing)
        if moved.need is TraceNeed.NOTHING:
            draft.delete(key)
            draft.put(ended_job_key(grid_company, int(nonce)), moved)
        else:
            draft.put(key, moved)


def advance(job: TraceJob, now: BarrierState) -> TraceJob:
    """Return the job after a barrier; the caller applies the appended payments and strikes."""
    late = now.closed_s > job.due_s
    match job.need:
        case TraceNeed.PACKAGES if all(job.packages):
            return _arbitrate(replace(job, packaged_phase=now.phase), now)
        case TraceNeed.PACKAGES if late:
            return _end_job(job, TraceState.NO_PACKAGES, now)
        case TraceNeed.RESULTS if late or not any(map(_is_open, job.runs)):
            runs = [replace(run, absent=1) if _is_open(run) else run for run in job.runs]
            return _arbitrate(replace(job, runs=runs), now)
        case TraceNeed.JUDGEMENT if replay_arbitration(job).judged:
            return _arbitrate(job, now)
        case TraceNeed.JUDGEMENT if late:
            return _end_job(_pay_unjudged(job), TraceState.NOT_JUDGED, now)
        case TraceNeed.RATES if job.rates:
            return _end_job(job, TraceState.DONE, now)
        case TraceNeed.RATES if late:
            return _end_job(job, TraceState.NOT_PUBLISHED, now)
    return job


def replay_arbitration(job: TraceJob) -> ReplayResult:
    """Replay the arbitration over all finished runs."""
    terms, verifier = job.terms, _RecordedVerifier(job)
    machine: Job[int]
    machine, effects = start(
        _MODES[terms.mode], terms.providers, terms.fee_nano, terms.centre_cost_nano
    )
    for index, run in enumerate(job.runs):
        if _is_open(run):
            break
        name = run.provider
        event = ProviderTimeout(name) if run.absent else ProviderResponse(name, index)
        try:
            machine, more = step(machine, event, verifier)
        except _UnjudgedError:
            return ReplayResult(machine, effects, judged=False)
        effects += more
    return ReplayResult(machine, effects, judged=True)


class _UnjudgedError(Exception):
    """The arbitration needs a judgement that has not been submitted."""


class _RecordedVerifier:
    """A judge that looks up the judgements submitted by the grid operator."""

    def __init__(self, job: TraceJob) -> None:
        self._same = {(check.one, check.other): bool(check.same) for check in job.same}
        self._right = {check.run: bool(check.right) for check in job.right}

    def same(self, one: int, other: int) -> bool:
        if one == other:
            return True
        return self._require(self._same.get((min(one, other), max(one, other))))

    def right(self, answer: int) -> bool:
        return self._require(self._right.get(answer))

    def _require(self, judgement: bool | None) -> bool:
        if judgement is None:
            raise _UnjudgedError
        return judgement


def _arbitrate(job: TraceJob, now: BarrierState) -> TraceJob:
    """Execute the arbitration's new effects (hires, payments, strikes) and set the next state."""
    while True:
        replay_result = replay_arbitration(job)
        job = _apply_effects(job, replay_result.effects[job.steps :], now)
        if not replay_result.judged:
            return replace(job, need=TraceNeed.JUDGEMENT, due_s=_next_deadline_s(job, now))
        state = _STATES[replay_result.job.stage]
        job = replace(job, state=state)
        if state is TraceState.NO_RESULT:
            return _end_job(job, state, now)
        if state is TraceState.ACCEPTED:
            run = -1 if replay_result.job.accepted is None else replay_result.job.accepted
            accepted = replace(
                job, need=TraceNeed.RATES, due_s=_next_deadline_s(job, now), stands=run
            )
            return replace(accepted, escrow_nano=0)
        if any(map(_is_open, job.runs)):
            return replace(job, need=TraceNeed.RESULTS, due_s=_next_deadline_s(job, now))


def _apply_effects(job: TraceJob, effects: Sequence[Effect], now: BarrierState) -> TraceJob:
    runs, payments, strikes = list(job.runs), list(job.payments), list(job.strikes)
    for effect in effects:
        match effect:
            case Hire(name):
                blacklisted = not now.standings.may_hire(name, now.cycle)
                runs.append(TraceRun(name, b"", b"", int(blacklisted)))
            case Pay(payer, payee, amount):
                payments.append(TracePayment(payer, payee, amount))
            case Strike(name):
                strikes.append(name)
    done = job.steps + len(effects)
    return replace(job, runs=runs, payments=payments, strikes=strikes, steps=done)


def _pay_unjudged(job: TraceJob) -> TraceJob:
    """Pay providers without a strike one fee per result, as the grid operator failed to judge."""
    fee = job.terms.fee_nano
    owed = [
        TracePayment(GRID, run.provider, fee)
        for run in job.runs
        if run.result and run.provider not in (CENTRE, *job.strikes) and fee
    ]
    return replace(job, payments=[*job.payments, *owed])


def _end_job(job: TraceJob, state: TraceState, now: BarrierState) -> TraceJob:
    need = TraceNeed.NOTHING
    return replace(job, state=state, need=need, ended_phase=now.phase, escrow_nano=0)


def _next_deadline_s(job: TraceJob, now: BarrierState) -> int:
    """Return a trace job's next deadline, with as much time as providers had for first results."""
    length_s = job.terms.results_by_s - job.terms.packages_by_s
    return min(max(job.terms.results_by_s, now.closed_s + length_s), INT64_MAX)


def _is_open(run: TraceRun) -> bool:
    return not run.result and not run.absent


def _legs(grid_company: str, before: TraceJob, after: TraceJob) -> list[Leg]:
    """Return the legs for a job's new payments and for the release of unused escrow.

    The grid operator pays from escrow, and a provider from its balance, which may become negative.
    The data centre belongs to the grid operator, so its fees return to that account.
    """
    operator_account = account_key(grid_company)
    legs, freed = [], before.escrow_nano - after.escrow_nano
    for payment in after.payments[len(before.payments) :]:
        amount = payment.amount_nano
        if payment.payer == GRID:
            freed -= amount
            legs.append(Leg(operator_account, 0, -amount))
        else:
            legs.append(Leg(account_key(payment.payer), -amount, 0))
        legs.append(
            Leg(
                operator_account if payment.payee == CENTRE else account_key(payment.payee),
                amount,
                0,
            )
        )
    if freed:
        legs.append(Leg(operator_account, freed, -freed))
    return legs
